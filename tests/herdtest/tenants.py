"""A cluster with a pooler, as the users of its document see it."""
import contextlib

from .local import LocalHerd
from .waiting import wait_for


class TenantHerd(LocalHerd):
    def write_document(self, **document):
        super().write_document(**{"pooler": True, **document})

    def direct(self, user, database, more=""):
        return self.primary_dsn(f"user={user} dbname={database} connect_timeout=20 {more}")

    def pooled(self, user, database, more="", member="member-1", readers=False):
        port = self.ports[member]["pooler_port"] + readers
        return f"host=127.0.0.1 port={port} user={user} dbname={database} passfile={self.directory}/pgpass connect_timeout=20 {more}"

    def wait_served(self, user="postgres", database="postgres"):
        """Until the document is in force, and each pooler serves this user."""
        wait_for("the accounts", lambda: user == "postgres" or user in self.duty("accounts")["users"], 120)
        for member in self.ports:
            for readers in (False, True):
                dsn = self.pooled(user, database, member=member, readers=readers)
                wait_for(dsn, lambda dsn=dsn: self.psql(dsn, "select 1"))
        return self


@contextlib.contextmanager
def cluster(**document):
    with contextlib.closing(TenantHerd()) as herd:
        yield herd.begin(**document)
