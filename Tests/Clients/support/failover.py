"""A primary and its standby behind real HAProxy, set up and operated by the commands of the standby guide."""

from __future__ import annotations

import os
import re
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from harness.network import free_ports
from harness.process import pause_group
from harness.proxy import LinkProxies
from harness.system import die_with_parent
from support.debian import haproxy_command
from support.manual import Terminal, blocks, commands_of
from support.node import START_SECONDS, Node
from support.regions import Regions, share_accounts
from support.transcripts import screen, steps
from support.waiting import wait_for

GUIDE = "docs/run/standby.md"
FAILOVER = "docs/run/failover.md"
ROUND_TRIP_SECONDS = 0.15
# In the certificates of both regions, for tests that move a name in a hosts file.
PUBLIC_NAME = "secrets.test"
BALANCER_ADDRESS = "127.0.0.9"


def start_process(stack: ExitStack, command: Sequence[object], log: Path, **options: Any) -> subprocess.Popen:
    """Starts a process group that ends with `stack`."""
    with log.open("w") as output:
        process = subprocess.Popen(
            list(map(str, command)),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
            preexec_fn=die_with_parent,
            **options,
        )

    @stack.callback
    def kill() -> None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    return process


def ops_address(node: Node) -> str:
    return (node.data / "ops-address").read_text().strip()


class FailoverSite:
    """HAProxy and the clients are beside the primary, and a long round trip from the standby."""

    def __init__(self, directory: Path, stack: ExitStack, existing_secrets: Sequence[str] = ()) -> None:
        self.directory = directory
        options = ("--tls-names", f"{PUBLIC_NAME},127.0.0.1", "--proxy-protocol-from", BALANCER_ADDRESS)
        self.regions = Regions(directory, options=options, round_trip_seconds=ROUND_TRIP_SECONDS)
        stack.callback(self.regions.end)
        self.primary, self.standby = self.regions.nodes
        self.terminals = {}
        for node in self.regions.nodes:
            stack.callback(node.kill)
            self.terminals[node] = Terminal(node.directory / "operator", CONCLAVE_DATA_DIR=str(node.data))
        share_accounts(self.regions)
        for name in existing_secrets:
            self.primary.client().create_secret(Name=name, SecretString="existing")
        self.rule_output = self.terminals[self.primary].run(commands_of(blocks(GUIDE, "Add a rule")[0]))
        self.ca_file = directory / "ca.pem"
        self.ca_file.write_text(self.terminals[self.primary].run("conclave cluster authority"))
        (self._port,) = free_ports(1)
        self.endpoint = f"https://127.0.0.1:{self._port}"
        self._config = directory / "haproxy.cfg"
        self._log = directory / "haproxy.log"
        self._balancer = Terminal(directory / "balancer")
        self._start_haproxy(stack)

    def _start_haproxy(self, stack: ExitStack) -> None:
        distance = LinkProxies(ROUND_TRIP_SECONDS / 2, source=BALANCER_ADDRESS)
        stack.callback(distance.stop)
        (text,) = blocks(GUIDE, "One name for both regions")
        for zone, node, address in (
            ("us", self.primary, self.primary.host),
            ("eu", self.standby, distance.add(1, self.standby.host)),
        ):
            server = f"{address} source {BALANCER_ADDRESS} port {ops_address(node).rpartition(':')[2]}"
            text = re.sub(rf"node-\d\.{zone}\.example\.org:8443", server, text)
        assert "example.org" not in text and "bind :443" in text
        self._config.write_text(text.replace("bind :443", f"bind 127.0.0.1:{self._port}"))
        haproxy = start_process(stack, [*haproxy_command(), "-W", "-f", self._config], self._log)
        self._haproxy_group = haproxy.pid
        # Debian's unit reloads HAProxy with this signal.
        scripts = {"sudo": 'exec "$@"', "systemctl": f'[ "$*" = "reload haproxy" ] && kill -USR2 {haproxy.pid}'}
        for name, script in scripts.items():
            (self._balancer.programs / name).write_text(f"#!/bin/sh\n{script}\n")
            (self._balancer.programs / name).chmod(0o755)
        wait_for(lambda: self._load_count() or haproxy.poll(), START_SECONDS, "HAProxy to start")
        assert haproxy.poll() is None, self._log.read_text()

    def _load_count(self) -> int:
        return self._log.read_text().count("Loading success")

    def wait_for_log(self, text: str) -> None:
        wait_for(lambda: text in self._log.read_text(), START_SECONDS, f"HAProxy to log: {text}")

    @contextmanager
    def frozen_balancer(self) -> Iterator[None]:
        pause_group(self._haproxy_group)
        yield
        os.killpg(self._haproxy_group, signal.SIGCONT)

    @property
    def connection_variables(self) -> dict[str, str]:
        return {
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_CA_BUNDLE": str(self.ca_file),
            "AWS_DEFAULT_REGION": self.primary.region,
            "NO_PROXY": "*",
        }

    def client(self, **settings: Any) -> Any:
        """Returns a boto3 client that calls HAProxy, and signs for the first primary."""
        return self.primary.client(endpoint_url=self.endpoint, verify=str(self.ca_file), **settings)

    def move_name(self, target: Node) -> None:
        block = blocks(FAILOVER, "Fail over")[0] if target is self.standby else blocks(FAILOVER, "Fail back")[2]
        count = self._load_count()
        self._balancer.run(block.replace("/etc/haproxy/haproxy.cfg", str(self._config)))
        wait_for(lambda: self._load_count() > count, START_SECONDS, "HAProxy to reload")

    def promote(self) -> str:
        """Promotes the standby by the guide's command, and returns what a terminal shows."""
        (step,) = steps(f"{FAILOVER}#fail-over")
        output, status = screen(self.terminals[self.standby], step)
        assert status == 0, output
        return output
