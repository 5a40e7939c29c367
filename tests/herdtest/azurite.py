"""Azurite, Microsoft's emulator of Azure Storage, with one container."""
import base64
import hashlib
import hmac
import os
import ssl
import subprocess
import urllib.parse
import urllib.request

from . import cache, drivers
from .servers import Server

ACCOUNT, KEY = "shop", base64.b64encode(b"the key of the storage account").decode()


def program():
    package, node = "azurite@3.35.0", drivers.program("node")
    with_node = {**os.environ, "PATH": os.pathsep.join([os.path.dirname(node), os.environ["PATH"]])}
    install = ["npm", "install", "--silent", "--ignore-scripts", package, "--prefix"]
    folder = cache.folder("azurite", cache.digest(package), lambda into: subprocess.run([*install, into], env=with_node, check=True))
    return [node, f"{folder}/node_modules/.bin/azurite-blob"]


def shared_access_signature():
    fields = {"sp": "rwdlac", "ss": "b", "srt": "sco", "st": "", "se": "2099-01-01T00:00:00Z", "sip": "", "spr": "", "sv": "2019-12-12"}
    signed = "\n".join([ACCOUNT, *fields.values(), ""])
    fields["sig"] = base64.b64encode(hmac.digest(base64.b64decode(KEY), signed.encode(), hashlib.sha256)).decode()
    return urllib.parse.urlencode({name: value for name, value in fields.items() if value})


class Azurite(Server):
    def command(self):
        return ["env", f"AZURITE_ACCOUNTS={ACCOUNT}:{KEY}", *program(), "--disableTelemetry", "--inMemoryPersistence", "--silent",
                "--skipApiVersionCheck", "--disableProductStyleUrl", "--blobHost", "127.0.0.1", "--blobPort", str(self.port),
                "--cert", self.certificate, "--key", self.key]

    def __enter__(self):
        super().__enter__()
        url = f"https://localhost:{self.port}/{ACCOUNT}/backups?restype=container&{shared_access_signature()}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca_file)))
        opener.open(urllib.request.Request(url, method="PUT"), timeout=30).close()
        return self

    def repository(self, sas=False):
        login = {"credentials": "sas", "secret_file": self.write("sas", "?" + shared_access_signature())} if sas else {
            "secret_file": self.write("key", KEY)}
        return {"type": "azure", "account": ACCOUNT, "bucket": "backups", "endpoint": f"localhost:{self.port}", "ca_file": self.ca_file,
                **login}
