"""A cluster that rotates logins on a server of each engine."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from support.admin import admin_json
from support.audit import AUDITED
from support.certificates import Authority
from support.cluster import Cluster
from support.databases import MariaDB, PostgreSQL, running_database
from support.keys import SHORT
from support.runner import running_runner
from support.sign_in import ScriptedProvider, enable
from support.snapshots import schedule
from support.stored_logins import Engine, MariaDBEngine, PostgreSQLEngine, RedisEngine
from support.valkey import Servers
from support.waiting import wait_for


@dataclass
class Site:
    """Three nodes with a backup and sign-in, a runner, and a server of each engine."""

    cluster: Cluster
    engines: list[Engine]
    provider: ScriptedProvider
    trust_file: Path
    stack: ExitStack

    def start_runner(self) -> None:
        options = ("--trust-file", self.trust_file)
        self.runner = self.stack.enter_context(
            running_runner(self.cluster, self.cluster.directory, *options, uses_test_python=False)
        )


@contextmanager
def running_site(folder: Path, provider: ScriptedProvider) -> Iterator[Site]:
    (folder / "backups").mkdir()
    with ExitStack() as stack:
        databases = [stack.enter_context(running_database(server)) for server in (PostgreSQL, MariaDB)]
        caches = Servers("redis", folder, Authority(folder))
        stack.callback(caches.end)
        engines = [PostgreSQLEngine(databases[0]), MariaDBEngine(databases[1]), RedisEngine(caches.start(tls=False))]
        (folder / "trust.pem").write_text("".join(Path(database.authority.file).read_text() for database in databases))

        cluster = Cluster(folder, options=[*AUDITED, *SHORT, "--snapshot-directory", str(folder / "backups")])
        stack.callback(cluster.end)
        node = cluster.start().nodes[0]
        enable(node, provider)
        schedule(node, "--every", "1h")
        listing = ("operator", "snapshot", "list", "--format", "json")
        wait_for(lambda: any(row.get("ranges") for row in admin_json(node, *listing)), 60, "the backup")
        started = Site(cluster, engines, provider, folder / "trust.pem", stack)
        started.start_runner()
        yield started
