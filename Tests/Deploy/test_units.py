"""Under systemd, a unit that has started is ready."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Callable

import boto3
import pytest

from installation import START_SECONDS, blocks, output_of
from machine import ENVIRONMENT, Machine, run
from support.node import executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "runner", "agent")

AGENT = "docs/use/agent.md"
ENDPOINT = "https://127.0.0.1:8443"
CA_FILE = "var/lib/conclave/tls/ca.pem"


@pytest.fixture
def machine(make_machine: Callable[[], Machine], files: Path, package: Path) -> Machine:
    made = make_machine()
    for one in (package, *files.glob("conclave-runner_*.deb")):
        made.install(one)
    made.boot()
    return made


def credentials(key_id: str, secret: str) -> str:
    return f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n"


def initialize(machine: Machine, init: str | None = None) -> dict:
    """Creates a cluster, and gives the runner its root key. Returns the output of `init`."""
    init = init or blocks("Debian")[0].splitlines()[1]
    cluster = json.loads(machine.run("sh", "-ec", f"{init} --format json 2>/dev/null").stdout)
    machine.append(
        "/etc/conclave-runner/credentials", credentials(cluster["access_key_id"], cluster["secret_access_key"])
    )
    machine.append("/etc/conclave-runner/ca.pem", (machine.root / CA_FILE).read_text())
    return cluster


def show(machine: Machine, unit: str, name: str) -> str:
    return output_of(machine, "systemctl", "show", f"--property={name}", "--value", unit)


def wait_for_status(machine: Machine, unit: str, status: str) -> None:
    wait_for(lambda: status in show(machine, unit, "StatusText"), START_SECONDS, f"{unit}: {status}", every=0.2)


def test_outage_and_seal_block_no_start_but_a_port_conflict_fails_it(machine: Machine) -> None:
    def conclave(*words: str) -> None:
        machine.run("sudo", "--user=conclave", "conclave", *words, "--data-dir=/var/lib/conclave")

    initialize(machine)
    machine.run("systemctl", "start", "conclave-runner")
    wait_for_status(machine, "conclave-runner", "cannot fetch invocations")
    machine.run("systemctl", "start", "conclave")
    conclave("cluster", "token", "create")
    wait_for_status(machine, "conclave-runner", "running functions")

    conclave("operator", "close")
    wait_for_status(machine, "conclave", "sealed")
    assert show(machine, "conclave", "NRestarts") == "0"
    machine.run("systemctl", "restart", "conclave")
    conclave("operator", "open")
    wait_for_status(machine, "conclave", "serving")

    machine.append("/etc/conclave/conclave.yaml", "ops-listen: 127.0.0.1:8443\n")
    assert machine.run("systemctl", "restart", "conclave", check=False).returncode != 0


def test_application_of_the_agents_page_starts_after_its_files_exist(machine: Machine) -> None:
    cluster = initialize(machine)
    machine.run("systemctl", "start", "conclave")
    environment = {
        "PATH": f"{Path(executable()).parent}:{Path(sys.executable).parent}:{ENVIRONMENT['PATH']}",
        "AWS_ENDPOINT_URL": ENDPOINT,
        "AWS_DEFAULT_REGION": cluster["region"],
        "AWS_CA_BUNDLE": str(machine.root / CA_FILE),
        **{f"AWS_{name.upper()}": cluster[name] for name in ("access_key_id", "secret_access_key")},
    }
    session = boto3.Session(cluster["access_key_id"], cluster["secret_access_key"], region_name=cluster["region"])
    secrets = session.client("secretsmanager", endpoint_url=ENDPOINT, verify=environment["AWS_CA_BUNDLE"])

    def local(text: str) -> str:
        text = text.replace("node-1.example.org", "127.0.0.1").replace("node-2.example.org", "localhost")
        return text.replace("123456789012", cluster["account"]).replace("eu-central-1", cluster["region"])

    with machine.network():
        output = run("sh", "-ec", local(blocks("Give an application credentials", AGENT)[0]), env=environment).stdout
    (token,) = [line for line in output.splitlines() if line.startswith("conclave-app-v1.")]
    agent_unit, application_unit = blocks("On a virtual machine", AGENT)
    application = (
        "grep -c pl41n /run/app-agent/password /run/app-agent/app.yaml ${AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE}"
    )
    machine.run("useradd", "--system", "app")
    machine.append("/etc/app/agent.env", f"CONCLAVE_APP_TOKEN={token}\n")
    machine.append("/etc/app/agent.yaml", local(blocks("Settings", AGENT)[0]))
    machine.append("/etc/app/app.yaml.template", "password: {{secret:prod/shop/db#password|yaml}}\n")
    machine.append("/etc/systemd/system/app-agent.service", agent_unit)
    machine.append("/etc/systemd/system/app.service", f"{application_unit}Type=oneshot\nExecStart={application}\n")

    machine.run("systemctl", "start", "--no-block", "app")
    wait_for_status(machine, "app-agent", "cannot write /run/app-agent/password")
    assert show(machine, "app", "ActiveState") == "inactive"
    with machine.network():
        secrets.create_secret(Name="prod/shop/db", SecretString='{"password": "pl41n"}')
    machine.run("systemctl", "start", "app")

    machine.run("systemctl", "stop", "conclave", "app-agent")
    machine.run("systemctl", "start", "app")
