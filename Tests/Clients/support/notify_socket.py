"""The socket on which systemd hears that a service is ready: sd_notify(3)."""

from __future__ import annotations

import socket

from support.node import START_SECONDS


class NotifySocket(socket.socket):
    def __init__(self, name: str) -> None:
        super().__init__(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.bind(name.replace("@", "\0"))
        self.settimeout(START_SECONDS)
        self.environment = {"NOTIFY_SOCKET": name}

    def receive(self) -> dict[str, str]:
        message = dict(line.split("=", 1) for line in self.recv(4096).decode().splitlines())
        assert message.keys() <= {"READY", "STATUS"}
        return message

    def wait_until_ready(self) -> str:
        """Returns the status that comes with readiness."""
        while (message := self.receive()).get("READY") != "1":
            pass
        return message["STATUS"]

    def wait_for_status(self, prefix: str) -> None:
        while not self.receive()["STATUS"].startswith(prefix):
            pass
