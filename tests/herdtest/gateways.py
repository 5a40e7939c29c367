"""A cluster whose user `app` connects through the gateways."""
import contextlib
import pathlib

from . import wire
from .local import LocalHerd
from .waiting import wait_for

PASSWORD = "secret"


class GatewayHerd(LocalHerd):
    def begin(self, users=None, **document):
        password = pathlib.Path(self.parent, "password")
        password.write_text(PASSWORD)
        users = {name: {"password_file": str(password), **user} for name, user in {"app": {}, **(users or {})}.items()}
        super().begin(**{"gateway": True, "databases": {"app": {"owner": "app"}}, "users": users, **document})
        wait_for("the accounts", lambda: set(users) <= set(self.duty("accounts")["users"]), 120)
        return self

    def port(self, member="member-1", kind="gateway_port"):
        return self.ports[member][kind]

    def session(self, member="member-1", kind="gateway_port", tls="request", source="127.0.0.1", user="app", password=PASSWORD, **more):
        client = wire.Client(self.port(member, kind), tls, source)
        try:
            return client.log_in(user, password, **{"database": "app", **more})
        except BaseException:
            client.close()
            raise

    def app_dsn(self, member="member-1", kind="gateway_port", more=""):
        return f"host=127.0.0.1 port={self.port(member, kind)} user=app dbname=app password={PASSWORD} {more}"

    def wait_for_voters(self):
        """Until a switchover can begin."""
        wait_for("synchronous standbys", lambda: all(row["Role"] in ("Leader", "Quorum Standby") for row in self.members().values()))
        return self.wait_healthy()

    def switchover(self):
        self.wait_for_voters()
        self.ctl("switchover", "--force")


@contextlib.contextmanager
def cluster(**document):
    with contextlib.closing(GatewayHerd()) as herd:
        yield herd.begin(**document)
