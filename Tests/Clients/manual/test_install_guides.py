"""The first steps of docs/run/install.md and docs/run/proxies.md print what those pages show."""

from __future__ import annotations

import re
import subprocess

import pytest

from harness.network import free_ports
from support.audit import AUDITED
from support.debian import haproxy_command
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import REPOSITORY
from support.packaged import Site
from support.transcripts import Step, check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel"), LONG]

INSTALL = "docs/run/install.md"
PROXIES = "docs/run/proxies.md"
BALANCER = "127.0.0.2"


def fenced_blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", (REPOSITORY / page).read_text(), re.S)


@checks_transcripts("docs/run/install.md")
def test_a_new_node_stores_a_first_secret(tmp_path, request):
    """Tests/Deploy runs the same commands with the real package."""
    site = Site(tmp_path)
    request.addfinalizer(site.end)
    machine = site.machine(1).with_addresses()
    _, init, start = blocks(INSTALL, "Debian")[0].splitlines()
    printed = machine.run(f"{init} --listen node-1.example.org:8443 --peer-listen node-1.example.org:8444\n")
    key_id, secret = (re.search(f"{name} +(.+)", printed)[1] for name in ("access_key_id", "secret_access_key"))
    (shown,) = fenced_blocks(INSTALL, "text")
    shown = machine.local(shown).replace("AKIA...", key_id)
    Step(INSTALL, -1, init, shown).assert_matches(printed.replace(secret, "SECRET"))
    machine.run(f"{start}\n")
    machine.wait_until("ok")

    for step in steps(INSTALL):
        if "=..." in step.command:
            step.assert_matches(machine.run_with_key(f"{step.command}\n", key_id, secret))
        else:
            machine.check(step.rewritten(lambda text: text.replace("127.0.0.1", machine.address)))


@checks_transcripts("docs/run/proxies.md")
def test_a_call_through_haproxy_is_recorded_with_the_clients_address(make_node, tmp_path):
    node = make_node(options=["--proxy-protocol-from", BALANCER, "--ops-listen", "127.0.0.1:0", *AUDITED]).start()
    (port,) = free_ports(1)
    ops_port = (node.data / "ops-address").read_text().strip().rpartition(":")[2]
    config = fenced_blocks(PROXIES, "haproxy")[0].replace("bind :443", f"bind 127.0.0.1:{port}")
    config = re.sub(r"node-\d.example.org:8443", f"{node.host} source {BALANCER}", config)
    config = config.replace("port 9100", f"port {ops_port}")
    (tmp_path / "haproxy.cfg").write_text(config + "    option log-health-checks\n")
    settings = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    client, on_node = Terminal(tmp_path / "client", **settings), Terminal(tmp_path / "on-node")
    del on_node.environment["AWS_ENDPOINT_URL"]
    on_node.environment["CONCLAVE_DATA_DIR"] = str(node.data)

    call, search = steps(PROXIES)
    log = tmp_path / "haproxy.log"
    command = [*haproxy_command(), "-f", "haproxy.cfg"]
    with log.open("w") as output, subprocess.Popen(command, cwd=tmp_path, stderr=output) as haproxy:
        try:
            wait_for(lambda: "succeeded" in log.read_text() or haproxy.poll(), 60, "a health check")
            check(client, call.rewritten(lambda text: text.replace("secrets.example.org", f"127.0.0.1:{port}")))
        finally:
            haproxy.kill()
    check(on_node, search.rewritten(lambda text: text.replace("10.0.2.17", "127.0.0.1")), retry_seconds=10)
