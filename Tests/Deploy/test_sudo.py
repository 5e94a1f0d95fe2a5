"""On a packaged node, `sudo conclave COMMAND` is enough."""

from __future__ import annotations

import json
import re

import pytest

from installation import output_of, wait_until_serving
from machine import Machine
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "seals", "backups")

# Values for required arguments, by name. Most name nothing that exists, so the node refuses them.
VALUES = {
    "node": "9",
    "with": "8",
    "since": "1s",
    "kind": "slack",
    "account": "123456789012",
    "id": "123456789012",
    "endpoint": "127.0.0.1:1",
    "token-file": "/root/file",
    "url-file": "/root/file",
    **dict.fromkeys(("issuer", "public-url", "endpoint-url"), "https://127.0.0.1:1"),
}
ARGUMENTS = {
    "apply": "/root/cluster.yaml --yes",
    "cluster upgrade": "--activate",
    "operator seal add file": "/etc/conclave/second.key --name second",
    "operator snapshot save": "/root/snapshot",
    "operator snapshot restore-secret": "absent --from /root/snapshot",
}
# These never end, or end the node.
EXCLUDED = {"serve", "audit tail", "operator close"}
WRONG_USER = (
    r"no data directory|another user|ermission denied|does not run in|with sudo|seal\.key'(?!, is on the same disk)"
)


@pytest.fixture
def node(make_machine, installed) -> Machine:
    machine = make_machine(installed)
    machine.boot()
    shell(machine, "mkdir /srv/backups; useradd --create-home ann; echo 'ann ALL=(ALL) NOPASSWD: ALL' >>/etc/sudoers")
    assert "sudo conclave setup" in as_ann(machine, "sudo conclave status", check=False)
    as_ann(machine, "sudo conclave setup --create --region r --host 127.0.0.1 --snapshot-directory /srv/backups")
    return machine


def shell(machine: Machine, script: str, check: bool = True) -> str:
    return machine.run("sh", "-ec", script, check=check).stdout


def as_ann(machine: Machine, script: str, check: bool = True) -> str:
    return machine.run("sudo", "--user=ann", "sh", "-ec", f"cd; {script}", check=check).stdout


def node_commands(command: dict, path: str = ""):
    """Yields each command that takes `--data-dir`, with values for what it requires."""
    arguments = command.get("arguments", [])
    if any(name["name"] == "data-dir" for argument in arguments for name in argument.get("names", [])):
        words = []
        for argument in (argument for argument in arguments if not argument["isOptional"]):
            name = argument.get("preferredName", {}).get("name")
            words += [f"--{name}"] * bool(name) + [VALUES.get(name or argument["valueName"], "other")]
        yield path, ARGUMENTS.get(path, " ".join(words))
    for child in command.get("subcommands", []):
        yield from node_commands(child, f"{path} {child['commandName']}".strip())


def assert_service_owns_its_files(node: Machine) -> None:
    assert not shell(node, "find /var/lib/conclave /srv/backups ! -user conclave")
    shell(node, "systemctl restart conclave")
    wait_until_serving(node)
    as_ann(node, "sudo conclave operator seal check")


def test_every_command_finds_the_node_and_leaves_only_files_of_the_service(node: Machine) -> None:
    shell(
        node,
        "umask 077; echo x >/root/file; echo '{name: n, snapshot-schedule: {every: 6h, keep: 2}}' >/root/cluster.yaml",
    )
    commands = dict(node_commands(json.loads(output_of(node, "conclave", "--experimental-dump-help"))["command"]))
    assert {*ARGUMENTS, *EXCLUDED} <= commands.keys()
    faults = {}
    for command in (command for command in commands if command not in EXCLUDED):
        said = as_ann(
            node,
            f"sudo conclave {command} {commands[command]}",
            check=command in ARGUMENTS.keys() - {"operator snapshot restore-secret"},
        )
        if re.search(WRONG_USER, said):
            faults[command] = said
    assert not faults
    assert "Whole" in as_ann(node, "sudo conclave operator snapshot inspect /root/snapshot")
    assert_service_owns_its_files(node)

    as_ann(node, "sudo conclave operator snapshot save saved; sudo conclave operator snapshot save /srv/backups/mine")
    as_ann(
        node,
        "sudo systemctl stop conclave; sudo conclave cluster upgrade --hold; sudo conclave cluster recover --dry-run",
    )
    assert "sudo systemctl enable --now conclave" in as_ann(node, "sudo conclave cluster members", check=False)
    as_ann(node, "sudo mv /var/lib/conclave /var/lib/conclave-damaged")
    said = as_ann(node, "sudo conclave operator snapshot restore --salvage /var/lib/conclave-damaged")
    assert "sudo conclave operator resume\n" in said and "--data-dir" not in said
    assert_service_owns_its_files(node)


def test_package_is_the_default_only_if_nothing_names_a_cluster(node: Machine) -> None:
    wait_for(
        lambda: "Fix: sudo conclave cluster add\n" in as_ann(node, "sudo conclave status", check=False), 30, "advice"
    )
    for command in ("status", "cluster members", "operator seal list"):
        assert "with sudo" in as_ann(node, f"conclave {command}", check=False)
    assert "calls the API" in as_ann(node, "sudo conclave access list", check=False)
    for variable in ("AWS_ENDPOINT_URL=https://127.0.0.1:1", "CONCLAVE_PROFILE=staging", "AWS_PROFILE=staging"):
        assert "give --data-dir" in shell(node, f"{variable} conclave operator close", check=False)
        assert "nodes answer" not in shell(node, f"{variable} conclave status", check=False)

    shell(node, "echo 'no-such-setting: 1' >>/etc/conclave/conclave.yaml")
    assert "no-such-setting" in as_ann(node, "sudo conclave operator check", check=False)
    assert "127.0.0.1:8444" in as_ann(node, "sudo conclave cluster members")
    shell(node, "echo '[' >>/etc/conclave/conclave.yaml")
    assert "give --data-dir" in as_ann(node, "sudo conclave cluster members", check=False)


def test_links_that_the_service_plants_gain_it_nothing(node: Machine) -> None:
    shell(node, "umask 077; echo mine >/etc/precious")
    links = {
        "/srv/backups/file": "/etc/precious",
        "/srv/backups/folder": "/etc",
        "/var/lib/conclave/tls/ca.pem": "/etc/precious",
    }
    for link, target in links.items():
        shell(node, f"sudo -u conclave ln -sf {target} {link}")
    for path in ("/srv/backups/file", "/srv/backups/folder/precious"):
        as_ann(node, f"sudo conclave operator snapshot save {path}", check=False)
    assert (node.root / "etc/precious").read_text() == "mine\n"
    assert "mine" not in as_ann(node, "sudo conclave cluster authority", check=False)


def test_check_sees_the_files_as_the_service_does(node: Machine) -> None:
    new = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=node"
    shell(node, f"cd /etc/conclave; {new} -keyout tls.key -out tls.pem; chmod 600 tls.key")
    node.append("/etc/conclave/conclave.yaml", "tls-certificate-file: /etc/conclave/tls.pem\n")
    node.append("/etc/conclave/conclave.yaml", "tls-key-file: /etc/conclave/tls.key\n")
    assert "Permission denied" in as_ann(node, "sudo conclave operator check", check=False)
    shell(node, "chgrp conclave /etc/conclave/tls.key; chmod 640 /etc/conclave/tls.key")
    assert "lacks its advertised name" in as_ann(node, "sudo conclave operator check", check=False)
