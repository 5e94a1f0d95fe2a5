"""The Debian package on a machine that has neither Swift nor a checkout."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from typing import Callable

import boto3

from installation import MANUAL_SETUP, START_SECONDS, blocks, output_of, wait_until_serving
from machine import ENVIRONMENT, Machine, run
from support.contents import all_secrets, as_json
from support.node import ACCESS_KEY_ID, REGION, executable
from support.release import FIXTURES, previous_executable, unpack
from support.waiting import wait_for

DATA = "/var/lib/conclave"


def nodes(machine: Machine) -> list[dict]:
    """Returns the nodes that `cluster status` lists, even if the cluster is not healthy yet."""
    return json.loads(
        output_of(
            machine, "sudo", "--user=conclave", "conclave", "cluster", "status", f"--data-dir={DATA}", "--format=json"
        )
    )["nodes"]


def test_manual_leads_to_a_first_secret_and_purge_keeps_data_unless_confirmed(
    make_machine: Callable[[], Machine], package: Path
) -> None:
    machine = make_machine()
    machine.install(package)
    machine.boot()
    commands, client = blocks("Debian")[:2]
    install, *others = commands.splitlines()
    assert install == "sudo apt install ./conclave_*.deb"
    output = machine.run("sh", "-c", "\n".join(["set -e", *others])).stdout

    def run_client(script: str) -> str:
        # The keys that replace the manual's "..." come from the environment, so that a failure never prints them.
        names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
        pasted = {
            f"PASTED_{name}": re.search(f"{name.removeprefix('AWS_').lower()} +(.+)", output)[1] for name in names
        }
        for name in names:
            script = script.replace(f"{name}=...", f"{name}=$PASTED_{name}")
        sudo = f'sudo() {{ chroot {machine.root} "$@"; }}'
        environment = {"PATH": f"{Path(executable()).parent}:{ENVIRONMENT['PATH']}", **pasted}
        with machine.network():
            return run("bash", "-ec", f"{sudo}\n{script}", cwd=machine.root.parent, env=environment).stdout

    assert "something to hide" in run_client(client)
    reading = "\n".join(line for line in client.splitlines() if "secret set" not in line)

    # NotifyAccess=all accounts for 0.2 of the exposure.
    assert float(re.search(r"([\d.]+) OK", output_of(machine, "systemd-analyze", "security", "conclave"))[1]) < 1.7
    assert machine.run("systemd-analyze", "verify", "--man=no", "conclave.service").stdout == ""
    machine.run("systemctl", "reload", "conclave")
    process = output_of(machine, "systemctl", "show", "--property=MainPID", "--value", "conclave")
    assert output_of(machine, "stat", "--format=%U", f"/proc/{process}") == "conclave"

    machine.run("apt-get", "remove", "--yes", "conclave")
    assert output_of(machine, "systemctl", "is-active", "conclave") == "inactive"
    assert "The data stays" in machine.run("apt-get", "purge", "--yes", "conclave").stdout
    machine.install(package)
    machine.run("systemctl", "enable", "--now", "conclave")
    wait_until_serving(machine)
    assert "something to hide" in run_client(reading)

    machine.run("sh", "-c", "echo conclave conclave/delete-data boolean true | debconf-set-selections")
    machine.run("apt-get", "purge", "--yes", "conclave")
    assert [name for name in machine.files() if "conclave" in name] == []
    assert machine.run("getent", "passwd", "conclave", check=False).returncode != 0


def test_another_machine_joins_as_the_manual_says(make_machine: Callable[[], Machine], package: Path) -> None:
    settings, make_cluster = blocks("1. Start three nodes", MANUAL_SETUP)
    make_token, take_token, settings_to_join, start = blocks("Add a node", MANUAL_SETUP)
    first = make_machine()
    second = make_machine()

    def prepare(machine: Machine, number: int, text: str) -> None:
        """Installs and configures a machine. Both machines share one loopback network, with a different
        address each.
        """
        machine.install(package)
        with (machine.root / "etc/hosts").open("a") as hosts:
            hosts.write("127.0.0.1 node-1.example.org\n127.0.0.2 node-2.example.org\n")
        with (machine.root / "etc/conclave/conclave.yaml").open("a") as file:
            file.write(text.replace("0.0.0.0", f"127.0.0.{number}"))

    prepare(first, 1, settings)
    first.boot()
    first.run("sh", "-ec", make_cluster)
    token = first.run("sh", "-ec", make_token).stdout

    prepare(second, 2, settings.replace("node-1", "node-2") + settings_to_join)
    second.boot(beside=first)
    second.run("sh", "-ec", take_token, typed=token)
    second.run("sh", "-ec", start)
    wait_until_serving(second)
    wait_for(
        lambda: [node["voter"] for node in nodes(first)] == [True, True],
        START_SECONDS,
        "the second node to get its vote",
    )


def test_an_upgrade_restarts_the_node_once_and_keeps_everything(
    make_machine: Callable[[], Machine], package: Path, released_packages: Path, tmp_path: Path
) -> None:
    release = run(previous_executable(), "--version").stdout.split()[0]
    (released,) = released_packages.glob("conclave_*.deb")
    machine = make_machine()
    machine.install(released)
    recorded = unpack(FIXTURES / f"{release}.tar.xz", tmp_path)
    shutil.copytree(tmp_path / "data", machine.root / DATA[1:], dirs_exist_ok=True)
    (machine.root / DATA[1:] / "seal.key").replace(machine.root / "etc/conclave/seal.key")
    machine.run("chown", "--recursive", "conclave:", DATA, "/etc/conclave/seal.key")
    machine.boot()
    machine.run("systemctl", "enable", "--now", "conclave")
    wait_until_serving(machine)

    def contents() -> dict:
        client = boto3.client(
            "secretsmanager",
            endpoint_url="https://127.0.0.1:8443",
            verify=str(machine.root / DATA[1:] / "tls/ca.pem"),
            region_name=REGION,
            aws_access_key_id=ACCESS_KEY_ID,
            aws_secret_access_key=(tmp_path / "access-key").read_text(),
        )
        with machine.network():
            return {
                name: secret
                for name, secret in as_json(all_secrets(client)).items()
                if "DeletedDate" not in secret["description"]
            }

    assert nodes(machine)[0]["version"] == release
    before = contents()
    assert before and before.items() <= recorded["contents"].items()
    machine.install(package)
    wait_until_serving(machine)
    assert nodes(machine)[0]["version"] == run(executable(), "--version").stdout.split()[0]
    assert contents() == before
    log = output_of(machine, "journalctl", "--unit=conclave", "--output=cat", "--no-pager")
    assert log.count("Started conclave.service") == 2 and "leadership is handed over" in log


def test_no_package_has_a_conffile(files: Path) -> None:
    """dpkg asks at an upgrade if both the package and the machine have changed one."""
    packages = list(files.glob("*.deb"))
    assert len(packages) == 2
    for package in packages:
        assert "conffiles" not in run("dpkg-deb", "--info", package).stdout
