"""Causes each emergency of docs/run/emergencies.md on the guide's cluster, and runs the page's commands as printed."""

from __future__ import annotations

import re
import shutil
from dataclasses import dataclass
from pathlib import Path

from guide import NODES, RUNNER, SETTLE_SECONDS, Site, assert_printed, join, steps, token_in
from laptop import Laptop, Shop, access_key_in
from support.undo import moment
from support.waiting import wait_for

PAGE = "docs/run/emergencies.md"
TOKEN = "prod/shop/API_TOKEN"
FIRST, SECOND, THIRD = NODES


@dataclass
class Cluster:
    site: Site
    laptop: Laptop
    shop: Shop
    shares: list[str]
    # The folder with this build's packages.
    packages: Path

    def read(self, name: str = TOKEN, key: tuple[str, str] | None = None) -> str:
        return self.laptop.run(f"conclave secret get {name}", key, check=False).strip()

    def assert_rotates(self, command: str = f"conclave secret rotate {TOKEN}") -> None:
        before = self.read()
        self.laptop.run(command)
        wait_for(lambda: self.read() != before, SETTLE_SECONDS, "the rotation", every=1)

    def wait_until_served(self) -> None:
        """Waits until the balancer has noticed a node that is back."""
        wait_for(lambda: self.read("prod/shop/DATABASE_URL").startswith("postgres:"), SETTLE_SECONDS, "a read", every=1)


def filled(block: str, **words: str) -> str:
    return re.sub(rf"\b({'|'.join(words)})\b", lambda placeholder: words[placeholder[0]], block)


def damaged_audit_file(cluster: Cluster, verify: str, repair: str, verify_again: str, accept_loss: str) -> None:
    site = cluster.site
    site.shell(FIRST, "sudo conclave cluster token create --valid-for 4711s")
    evidence = b"4711"

    def files_with_evidence(host: str, folder: str) -> list[Path]:
        files = (site.machines[host].root / "var/lib/conclave" / folder).rglob("*.records")
        return [file for file in files if evidence in file.read_bytes()]

    wait_for(lambda: all(files_with_evidence(host, "audit-copies") for host in NODES[1:]), 60, "the copies", every=0.5)
    file = max(files_with_evidence(FIRST, "audit"))
    with file.open("r+b") as opened:
        opened.seek(file.read_bytes().rindex(evidence))
        opened.write(b"0815")
    assert "status 1" in site.shell(FIRST, f"{verify.strip()} || echo status $?")
    for step in (repair, verify_again, accept_loss):
        site.shell(FIRST, step)


def damaged_secrets(cluster: Cluster, search: str, undo: str) -> None:
    script = cluster.laptop.new_user("script", "--write 'prod/payments/*'")
    cluster.laptop.run("printf good | conclave secret set prod/payments/url")
    since = moment()
    cluster.laptop.run("printf bad | conclave secret set prod/payments/url", script)
    assert "user/script" in cluster.site.shell(SECOND, search)
    arn = re.search(r"arn:\S+:user/script", cluster.laptop.run("conclave whoami", script))[0]
    cluster.site.confirm(SECOND, filled(undo.strip(), TIME=since, ARN=arn), "undo")
    assert cluster.read("prod/payments/url") == "good"


def leaked_value(cluster: Cluster, find: str, search: str, rotate: str) -> None:
    leaked = cluster.read() + "\n"
    assert re.search(rf"{TOKEN} .* yes", cluster.site.shell(THIRD, find, leaked))
    assert "user/shop" in cluster.site.shell(THIRD, filled(search, NAME=TOKEN))
    cluster.assert_rotates(filled(rotate, NAME=TOKEN))
    assert not re.search(rf"{TOKEN} .* yes", cluster.site.shell(THIRD, find, leaked))


def stolen_access_key(
    cluster: Cluster, deactivate: str, new_root_key: str, new_key: str, search: str, rotate: str
) -> None:
    laptop = cluster.laptop
    stolen = laptop.new_user("billing", "--read 'prod/shop/*'")
    assert cluster.read(key=stolen) == cluster.read()
    laptop.run(filled(deactivate, USER="billing", KEY_ID=stolen[0]))
    assert "UnrecognizedClient" in cluster.read(key=stolen)
    assert cluster.read(key=access_key_in(laptop.run(filled(new_key, USER="billing")))) == cluster.read()
    assert TOKEN in cluster.site.shell(FIRST, filled(search, USER="billing"))

    account = re.search(r"\b\d{12}\b", laptop.run("conclave whoami"))[0]
    printed = cluster.site.shell(FIRST, filled(new_root_key, ACCOUNT=account, KEY_ID=laptop.root_key[0]))
    assert "UnrecognizedClient" in cluster.read()
    laptop.root_key = re.search(r"access_key_id +(\S+).*secret_access_key +(\S+)", printed, flags=re.S).groups()
    cluster.assert_rotates(filled(rotate, SECRET_NAME=TOKEN))


def attack(cluster: Cluster, close: str, open_node: str, search: str) -> None:
    assert cluster.site.shell(SECOND, close).count("is closed") == len(NODES)
    assert cluster.read("prod/shop/DATABASE_URL").startswith("Error")
    for host in NODES:
        cluster.site.wait_for_output(host, open_node, "is open")
    cluster.wait_until_served()
    assert "user/shop" in cluster.site.shell(SECOND, search)


def lost_seal(cluster: Cluster, put_back: str, start_sealed: str, enter_shares: str, replace: str, check: str) -> None:
    site = cluster.site
    lose = "systemctl stop conclave; mv /etc/conclave/seal.key seal.key.copy"
    site.shell(THIRD, f"{lose}\n{put_back}")
    site.wait_until_green(THIRD)
    site.shell(THIRD, f"{lose}\n{start_sealed}")
    for share in cluster.shares[:3]:
        site.shell(THIRD, enter_shares, share)
    site.wait_for_output(THIRD, "sudo conclave cluster status && echo ready", "ready")
    site.shell(THIRD, replace + check)
    site.reboot(THIRD)


def stolen_seal_key(
    cluster: Cluster, look: str, replace: str, rotate: str, new_ca: str, drop_ca: str, save: str
) -> None:
    site = cluster.site

    def hand_out_ca() -> None:
        file = site.machines[FIRST].root / "root/conclave-ca.pem"
        shutil.copyfile(file, cluster.laptop.home / "ca.pem")
        shutil.copyfile(file, site.machines[RUNNER].root / "etc/conclave-runner/ca.pem")
        for host in NODES:
            shutil.copyfile(file, site.machines[host].root / "etc/conclave/ca.pem")

    site.shell(FIRST, f"cp /etc/conclave/seal.key stolen.key; chmod 600 stolen.key\n{look}")
    for host in NODES:
        site.shell(host, replace)
    site.shell(FIRST, rotate + new_ca)
    hand_out_ca()
    site.shell(FIRST, drop_ca)
    hand_out_ca()
    site.shell(FIRST, save)
    inspect = "sudo conclave operator snapshot inspect /mnt/conclave/after-new-keys"
    assert "Whole" in site.shell(FIRST, inspect)
    assert "does not open" in site.shell(FIRST, f"{inspect} --seal-key-file stolen.key", check=False)
    site.reboot(FIRST)


def lost_majority(cluster: Cluster, inspect: str, recover: str, wipe: str, status: str) -> None:
    site = cluster.site
    for host in (SECOND, THIRD):
        site.shell(host, "systemctl mask --runtime conclave; systemctl kill --signal=KILL conclave")
    assert re.search(r"index \d+ of term", site.shell(FIRST, inspect))
    site.shell(FIRST, recover)
    cluster.wait_until_served()
    output = site.shell(FIRST, steps("Add a node")[0])
    for host in (SECOND, THIRD):
        site.shell(host, f"{wipe}systemctl unmask --runtime conclave")
        output = join(site, host, token_in(output))
    site.wait_for_output(THIRD, status, "3 of 3 nodes answer")


def lost_nodes(cluster: Cluster, restore: str, resume: str) -> None:
    site = cluster.site
    cluster.laptop.run("printf last | conclave secret set prod/payments/url")
    site.wait_for_output(FIRST, "sudo conclave operator snapshot schedule --format json", r'"seconds":0\b')
    for host in NODES:
        site.add_machine(host, cluster.packages)
    site.shell(FIRST, steps("One uid for the share")[0])

    commands_before = site.command_count
    output = site.enter(FIRST, restore, "y", "\n".join(cluster.shares[2:]))
    assert "Restored the state of" in output and resume.strip() in output
    outputs = site.outputs
    site.reboot(FIRST)
    cluster.wait_until_served()
    cluster.shop.assert_serves()
    assert cluster.read("prod/payments/url") == "last"
    assert "Nothing is wrong" not in site.shell(FIRST, "sudo conclave status", check=False), "it is a copy"
    files_before = set(site.share.rglob("*"))
    assert_printed(f"{PAGE}#all-nodes-are-lost", [*outputs, site.confirm(FIRST, resume.strip(), "resume")])
    assert site.command_count - commands_before + len(resume.splitlines()) == 3

    cluster.assert_rotates()
    site.wait_for_output(FIRST, "sudo conclave operator snapshot drill && echo proven", "proven")
    assert {file.parent.name for file in set(site.share.rglob("*")) - files_before} >= {"changes"}
    for host in (SECOND, THIRD):
        site.shell(host, steps("One uid for the share")[0])
        output = join(site, host, token_in(output))


# By heading, in the order in which they run. Each function gets the blocks below its heading.
PROCEDURES = {
    "An audit file is damaged": damaged_audit_file,
    "A script has damaged secrets": damaged_secrets,
    "A value has leaked": leaked_value,
    "An access key is stolen": stolen_access_key,
    "An attack is under way": attack,
    "A seal is lost": lost_seal,
    "A seal key is stolen": stolen_seal_key,
    "A majority of the nodes is lost": lost_majority,
    "All nodes are lost": lost_nodes,
}
# Its steps are in docs/run/failover.md, which Tests/Clients/manual runs.
NEED_TWO_REGIONS = {"A region is lost"}
