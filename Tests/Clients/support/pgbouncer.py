"""Runs PgBouncer in transaction mode, in front of a PostgreSQL server."""

from __future__ import annotations

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from harness.network import free_ports
from support.databases import AS_USER, Database, Login
from support.debian import unpack_packages
from support.waiting import wait_for


@contextmanager
def pgbouncer(database: Database, superuser: Login, listed: Login) -> Iterator[int]:
    """Runs a PgBouncer whose auth_file has the passwords of `superuser` and `listed`. It looks up other users in the
    database.
    """
    root = unpack_packages("pgbouncer", "libc-ares2", "libevent-2.1-7")
    (port,) = free_ports(1)
    users = database.folder / "users.txt"
    settings = database.folder / "pgbouncer.ini"
    users.write_text("".join(f'"{login["username"]}" "{login["password"]}"\n' for login in (superuser, listed)))
    settings.write_text(
        f"[databases]\nshop = host=127.0.0.1 port={database.port}\n[pgbouncer]\nlisten_addr = "
        f"127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
        f"auth_type = scram-sha-256\nauth_file = {users}\nauth_user = "
        f"{superuser['username']}\npool_mode = transaction\n"
    )
    environment = {"LD_LIBRARY_PATH": ":".join(map(str, root.glob("usr/lib/*-linux-gnu")))}
    process = subprocess.Popen([root / "usr/sbin/pgbouncer", "--quiet", settings], env=environment, **AS_USER)

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    try:
        wait_for(listens, 30, "PgBouncer to start")
        yield port
    finally:
        process.kill()
        process.wait()
