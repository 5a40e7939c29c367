"""OpenLDAP's server over TLS, with the user alice. Only its administrator can search."""
import subprocess

from . import cache, debian
from .servers import Server

BASE = "dc=example,dc=org"
ADMINISTRATOR = f"cn=admin,{BASE}"
_PROGRAMS = {"slapd": "/usr/sbin/slapd"}
_ENTRIES = f"""dn: {BASE}
objectClass: dcObject
objectClass: organization
o: example

dn: {ADMINISTRATOR}
objectClass: person
sn: admin
userPassword: {{password}}

dn: cn=alice,{BASE}
objectClass: person
sn: alice
userPassword: wonderland
"""


def root():
    return cache.folder("slapd", cache.digest(*_PROGRAMS), lambda into: debian.unpack_other(into, "bookworm", _PROGRAMS))


class LdapServer(Server):
    def __init__(self, folder, password):
        super().__init__(folder)
        self.password = password

    def command(self):
        (self.folder / "entries").mkdir()
        slapd = [root() + _PROGRAMS["slapd"]]
        settings = self.write("slapd.conf", f"""include {root()}/etc/ldap/schema/core.schema
TLSCertificateFile {self.certificate}
TLSCertificateKeyFile {self.key}
database ldif
suffix {BASE}
directory {self.folder}/entries
access to * by dn.exact={ADMINISTRATOR} read by * auth""")
        subprocess.run([*slapd, "-T", "add", "-f", settings], input=_ENTRIES.format(password=self.password), text=True, check=True)
        return [*slapd, "-d", "0", "-f", settings, "-h", f"ldaps://127.0.0.1:{self.port}"]

    def options(self):
        """For a rule of pg_hba.conf."""
        return (f'ldapscheme=ldaps ldapserver=127.0.0.1 ldapport={self.port} ldapbasedn="{BASE}" ldapbinddn="{ADMINISTRATOR}" '
                "ldapsearchattribute=cn")
