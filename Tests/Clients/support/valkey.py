"""Real Redis and Valkey servers on loopback, each in its own folder."""

from __future__ import annotations

import hashlib
import secrets
import socket
import ssl
import subprocess
from pathlib import Path
from typing import IO, Any

from harness.network import free_ports
from support.certificates import Authority
from support.databases import Login
from support.node import new_value
from support.programs import conda, system_program
from support.waiting import wait_for

SECONDS = 60
# The permissions that docs/use/databases.md requires.
RIGHTS = [
    "+info",
    "+config|get",
    "+client|list",
    "+cluster|nodes",
    "+acl|getuser",
    "+acl|setuser",
    "+acl|save",
    "+acl|dryrun",
]


class Refusal(Exception):
    pass


def digest(password: str) -> str:
    return hashlib.sha256(password.encode()).hexdigest()


def read_reply(stream: IO[bytes]) -> Any:
    line = stream.readline().decode()
    if not line:
        raise ConnectionResetError
    kind = line[0]
    rest = line[1:-2]
    if kind == "-":
        raise Refusal(rest)
    if kind == "$" and rest != "-1":
        return stream.read(int(rest) + 2)[:-2].decode()
    return [read_reply(stream) for _ in range(int(rest))] if kind == "*" else rest


class Servers:
    """Starts servers of one engine, all with the same administrator and certificate."""

    def __init__(self, engine: str, folder: Path, authority: Authority) -> None:
        self.engine = engine
        self.folder = folder
        self.authority = authority
        # Debian's redis-server is a link to this program, but comes in a package that starts a service.
        program = (
            system_program("redis-check-rdb", "redis-tools")
            if engine == "redis"
            else conda("valkey-server=9.1") / "bin" / "valkey-server"
        )
        self.program = folder / f"{engine}-server"
        self.program.symlink_to(program)
        self.certificate, self.key = authority.issue(engine)
        self.root = new_value()
        self.keeper = new_value()
        self.started: list[Server] = []

    def start(self, *settings: str, tls: bool = True, aclfile: bool = True, is_sentinel: bool = False) -> Server:
        self.started.append(Server(self, settings, tls, aclfile, is_sentinel))
        self.started[-1].start()
        return self.started[-1]

    def end(self) -> None:
        while self.started:
            self.started.pop().stop()


class Server:
    """A server with two users: `root` for the test itself, and `keeper` as the administrator for rotation."""

    def __init__(
        self, servers: Servers, settings: tuple[str, ...], tls: bool, aclfile: bool, is_sentinel: bool
    ) -> None:
        self.servers = servers
        self.tls = tls
        self.options = ["--sentinel"] if is_sentinel else []
        self.port, self.bus = free_ports(2)
        self.address = f"127.0.0.1:{self.port}"
        self.folder = servers.folder / secrets.token_hex(4)
        self.users = self.folder / "acl" / "users.acl"
        self.users.parent.mkdir(parents=True)
        users = [
            f"user root on #{digest(servers.root)} ~* &* +@all",
            f"user keeper on #{digest(servers.keeper)} {' '.join(RIGHTS)}",
        ]
        # Omit `keeper` on a Sentinel, which lacks some of the commands in RIGHTS.
        self.users.write_text("\n".join(users[:1] if is_sentinel else users) + "\n")
        lines = [
            "bind 127.0.0.1",
            'save ""',
            f"dir {self.folder}",
            f"cluster-port {self.bus}",
            "repl-diskless-sync-delay 0",
        ]
        lines += [f"aclfile {self.users}"] if aclfile else users
        if tls:
            lines += [
                "port 0",
                f"tls-port {self.port}",
                f"tls-cert-file {servers.certificate}",
                f"tls-key-file {servers.key}",
                f"tls-ca-cert-file {servers.authority.file}",
                "tls-auth-clients optional",
                "tls-replication yes",
            ]
        else:
            lines.append(f"port {self.port}")
        (self.folder / "server.conf").write_text("\n".join([*lines, *settings]) + "\n")

    def start(self) -> None:
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                [self.servers.program, self.folder / "server.conf", *self.options],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

        def answers() -> bool:
            assert self.process.poll() is None, (self.folder / "log").read_text()[-600:]
            try:
                return bool(self.run("PING") == "PONG")
            except (OSError, Refusal):
                return False

        wait_for(answers, SECONDS, f"{self.servers.engine} to start", every=0.05)

    def stop(self) -> None:
        """Kills the server, so that it cannot save anything."""
        self.process.kill()
        self.process.wait(SECONDS)

    def restart(self) -> None:
        self.stop()
        self.start()

    def run(self, *words: object, login: dict | None = None) -> Any:
        connection = socket.create_connection(("127.0.0.1", self.port), SECONDS)
        if self.tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(self.servers.authority.file)
            connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
        with connection, connection.makefile("rb") as stream:
            for command in (
                ("AUTH", login["username"], login["password"]) if login else ("AUTH", "root", self.servers.root),
                words,
            ):
                parts = [str(word).encode() for word in command]
                connection.sendall(
                    b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
                )
                reply = read_reply(stream)
            return reply

    def login(self, user: str, password: str | None = None) -> Login:
        return Login(
            engine=self.servers.engine,
            host="127.0.0.1",
            port=self.port,
            username=user,
            password=password or new_value(),
            ssl=self.tls,
        )

    @property
    def administrator(self) -> Login:
        return self.login("keeper", self.servers.keeper)

    def add(self, login: Login, *rules: str) -> Login:
        self.run(
            "ACL",
            "SETUSER",
            login["username"],
            "on",
            "#" + digest(login["password"]),
            "~app:*",
            "+ping",
            "+get",
            *rules,
        )
        return login

    def new_user(self, *rules: str) -> Login:
        return self.add(self.login("u" + secrets.token_hex(4)), *rules)

    def definition(self, login: dict) -> dict:
        members = self.run("ACL", "GETUSER", login["username"])
        return dict(zip(members[::2], members[1::2]))

    def rights(self, login: dict) -> dict:
        """Returns the user's ACL without passwords. Sorts the commands, since Redis 7.0 orders them differently after
        each start.
        """
        definition = self.definition(login)
        return {**definition, "passwords": None, "commands": sorted(definition["commands"].split())}

    def accepts(self, login: dict) -> bool:
        try:
            return bool(self.run("PING", login=login) == "PONG")
        except Refusal as refusal:
            assert str(refusal).startswith("WRONGPASS")
            return False

    def refusals(self) -> list:
        """Returns the logins and commands that the server has refused since the last call."""
        entries: list = self.run("ACL", "LOG")
        self.run("ACL", "LOG", "RESET")
        return entries
