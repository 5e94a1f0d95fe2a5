"""The manual's configuration for nginx, in Debian's nginx."""

from __future__ import annotations

import re
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from botocore.config import Config

from harness.network import free_ports
from support.balancers import NGINX_FRAME
from support.certificates import Authority
from support.debian import nginx_command
from support.marks import LONG
from support.node import REPOSITORY, new_value
from support.operator import conclave
from support.waiting import wait_for
from support.watch import Watcher, asking_for_heartbeats
from support.wire import Connection, tls_context

pytestmark = [pytest.mark.about("kernel"), LONG]


@contextmanager
def port_that_drops_packets() -> Iterator[int]:
    """Like a machine that is off: Linux ignores connection requests while a listener's queue is full."""
    with (
        socket.create_server(("127.0.0.1", 0), backlog=0) as listener,
        socket.create_connection(listener.getsockname()),
    ):
        with pytest.raises(TimeoutError):
            socket.create_connection(listener.getsockname(), timeout=0.2)
        yield listener.getsockname()[1]


def test_nginx_of_the_manual_answers_every_call_while_a_machine_is_off(make_node, tmp_path):
    node = make_node(options=["--tls-names", "secrets.example.org"]).start()
    authority = Authority(tmp_path)
    certificate, key = authority.issue()
    [port] = free_ports(1)
    [text] = re.findall(r"```nginx\n(.*?)```", (REPOSITORY / "docs/run/proxies.md").read_text(), re.S)
    with port_that_drops_packets() as dead_port:
        for printed, local in {
            "listen 443": f"listen 127.0.0.1:{port}",
            "node-1.example.org:8443": f"127.0.0.1:{dead_port}",
            "node-2.example.org:8443": node.host,
            "/etc/conclave/ca.pem": node.ca_file,
            "/etc/nginx/secrets.example.org.crt": str(certificate),
            "/etc/nginx/secrets.example.org.key": str(key),
        }.items():
            assert printed in text
            text = text.replace(printed, local)
        (tmp_path / "nginx.conf").write_text(NGINX_FRAME % text)
        log = tmp_path / "nginx.log"
        with log.open("w") as output, subprocess.Popen(nginx_command(tmp_path), stderr=output) as nginx:
            try:
                wait_for(lambda: (tmp_path / "nginx.pid").exists() or nginx.poll(), 30, "nginx")
                assert nginx.poll() is None, log.read_text()
                client = node.client(
                    endpoint_url=f"https://127.0.0.1:{port}",
                    verify=str(authority.file),
                    config=Config(retries={"total_max_attempts": 1}, read_timeout=12, proxies={}),
                )
                value = new_value("x" * 60_000)
                client.create_secret(Name="app/db", SecretString=value)
                for _ in range(8):
                    assert client.get_secret_value(SecretId="app/db")["SecretString"] == value
                assert "upstream timed out" in log.read_text()
                assert "temporary file" not in log.read_text()
                through_nginx = {"AWS_ENDPOINT_URL": f"https://127.0.0.1:{port}", "AWS_CA_BUNDLE": str(authority.file)}
                done = conclave("secret", "set", "app/key", "--generate", **node.client_environment() | through_nginx)
                assert done.returncode == 0, done.stderr
                # nginx cannot forward heartbeats, and removes the option that asks for them.
                request = Watcher(node, Prefixes=[""]).request(WaitSeconds=10, ExtendedWaitSeconds=300)
                with Connection(("127.0.0.1", port), tls_context(str(authority.file))) as connection:
                    connection.send(asking_for_heartbeats(request))
                    assert connection.read_any_answer().status == 200
            finally:
                nginx.kill()
