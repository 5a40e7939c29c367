"""Small charms that are made of Canonical's libraries. partners.py runs this program with the Python that has them.

Each line of input is a hook of one charm, which `ops.testing` runs. Each line of output says what it has written, and what it has seen."""
import dataclasses
import datetime
import json
import sys
import typing

import ops
from charmlibs.interfaces import certificate_transfer
from charmlibs.interfaces import tls_certificates as tls
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from dpcharmlibs import interfaces as version_1
from object_storage import S3Provider
from ops import testing
from single_kernel_postgresql.lib.charms.data_platform_libs.v0 import data_interfaces as version_0

ENDPOINT = "partner"
MONTH = datetime.timedelta(days=30)


class Partner(ops.CharmBase):
    """`options` are those of the test. `seen` gets the events of the library."""
    side, interface = "requires", "postgresql_client"
    options: typing.ClassVar[dict] = {}
    seen: typing.ClassVar[list] = []


class ClientOfVersion0(Partner):
    def __init__(self, framework):
        super().__init__(framework)
        self.library = version_0.DatabaseRequires(self, ENDPOINT, **self.options)
        framework.observe(self.library.on.database_created, self.note)
        framework.observe(self.library.on.endpoints_changed, self.note)

    def note(self, event):
        fields = ("database", "username", "password", "uris", "endpoints", "tls", "tls_ca", "version")
        self.seen.append({"event": event.handle.kind, **{field: getattr(event, field) for field in fields}})


class ClientOfVersion1(Partner):
    def __init__(self, framework):
        super().__init__(framework)
        requests = [version_1.RequirerCommonModel(**request) for request in self.options["requests"]]
        self.library = version_1.ResourceRequirerEventHandler(self, ENDPOINT, requests, version_1.ResourceProviderModel)
        framework.observe(self.library.on.resource_created, self.note)
        framework.observe(self.library.on.endpoints_changed, self.note)

    def note(self, event):
        fields = ("resource", "username", "password", "uris", "endpoints", "tls", "tls_ca", "version", "prefix_resources")
        self.seen.append({"event": event.handle.kind, **{field: getattr(event.response, field) for field in fields}})


class IntermediateAuthority(Partner):
    """Signs with the second level of a CA. Vault's charm does so, and leaves the root out of its chain."""
    side, interface = "provides", "tls-certificates"
    levels: typing.ClassVar[dict] = {}

    def __init__(self, framework):
        super().__init__(framework)
        self.library = tls.TLSCertificatesProvidesV4(self, ENDPOINT)
        framework.observe(self.on[ENDPOINT].relation_changed, self.answer)

    @staticmethod
    def make_levels(name):
        root_key, key = (tls.PrivateKey.generate(key_algorithm="ecdsa") for _ in range(2))
        root = tls.Certificate.generate_self_signed_ca(tls.CertificateRequestAttributes(common_name=f"{name} root"), root_key, MONTH)
        request = tls.CertificateSigningRequest.generate(tls.CertificateRequestAttributes(common_name=name), key)
        return root, request.sign(root, root_key, MONTH, is_ca=True), key

    @staticmethod
    def sign(request, signer, key):
        """The library would name the signer's own issuer as the issuer, which is right only for a root."""
        asked, issuer = x509.load_pem_x509_csr(str(request).encode()), x509.load_pem_x509_certificate(str(signer).encode())
        builder = x509.CertificateBuilder(issuer.subject, asked.subject, asked.public_key(), x509.random_serial_number(),
                                          issuer.not_valid_before_utc, issuer.not_valid_after_utc, list(asked.extensions))
        signed = builder.sign(serialization.load_pem_private_key(str(key).encode(), None), hashes.SHA256())
        return tls.Certificate.from_string(signed.public_bytes(serialization.Encoding.PEM).decode())

    def answer(self, event):
        name = self.options["name"]
        if name not in self.levels:
            self.levels[name] = self.make_levels(name)
        root, signer, key = self.levels[name]
        self.seen.append({"root": f"{root}\n"})
        for asked in self.library.get_outstanding_certificate_requests():
            request = asked.certificate_signing_request
            if refusal := self.options.get("refusal"):
                error = tls.CertificateError(code=102, name="DOMAIN_NOT_ALLOWED", message=refusal)
                self.library.set_relation_error(tls.ProviderCertificateError(event.relation.id, request, error))
                continue
            certificate = self.sign(request, signer, key)
            chain = [certificate, signer, root] if self.options["with_root"] else [certificate, signer]
            self.library.set_relation_certificate(tls.ProviderCertificate(event.relation.id, certificate, request, signer, chain))


class SenderOfCertificates(Partner):
    side, interface = "provides", "certificate_transfer"

    def __init__(self, framework):
        super().__init__(framework)
        self.library = certificate_transfer.CertificateTransferProvides(self, ENDPOINT)
        framework.observe(self.on[ENDPOINT].relation_changed, self.send)

    def send(self, _):
        self.library.add_certificates(set(self.options["certificates"]))


class S3Integrator(Partner):
    side, interface = "provides", "s3"

    def __init__(self, framework):
        super().__init__(framework)
        self.library = S3Provider(self, ENDPOINT)
        framework.observe(self.library.on.storage_connection_info_requested, self.send)

    def send(self, event):
        self.library.set_storage_connection_info(event.relation.id, dict(self.options))


def run(hook, before):
    """`before`: the state that the partner's last hook has left."""
    charm = next(charm for charm in Partner.__subclasses__() if charm.__name__ == hook["charm"])
    Partner.options, Partner.seen = hook["options"], []
    former = before.get_relation(hook["id"]) if before.relations else testing.Relation(ENDPOINT, id=hook["id"])
    relation = dataclasses.replace(
        former, remote_app_name="pgherd", remote_app_data=hook["application"], remote_model_uuid=hook["pgherd_model"],
        remote_units_data={int(number): bag for number, bag in hook["units"].items()})
    labels = {secret.id: secret.label for secret in before.secrets}
    secrets = [testing.Secret(content, id=address, label=labels.get(address)) for address, content in hook["secrets"].items()]
    state = dataclasses.replace(before, leader=True, relations=[relation], model=testing.Model("other", uuid=hook["model"]),
                                secrets=[*secrets, *(secret for secret in before.secrets if secret.owner)])
    meta = {"name": "partner", charm.side: {ENDPOINT: {"interface": charm.interface}}}
    with testing.Context(charm, meta=meta, juju_version=hook["juju"]) as context:
        event = context.on.relation_created(relation) if hook["is_first"] else context.on.relation_changed(relation, remote_unit=0)
        return context.run(event, state)


def main():
    states = {}
    for line in sys.stdin:
        hook = json.loads(line)
        state = states[hook["id"]] = run(hook, states.get(hook["id"], testing.State()))
        granted = {secret.id: secret.latest_content for secret in state.secrets if secret.remote_grants}
        print(json.dumps({"bag": state.get_relation(hook["id"]).local_app_data, "secrets": granted, "seen": Partner.seen}), flush=True)


if __name__ == "__main__":
    main()
