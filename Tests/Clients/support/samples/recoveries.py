"""Makes a sample's folder `recoveries`: regions that were stopped while a recovery's temporary rows existed."""

from __future__ import annotations

import json
from pathlib import Path

from support.admin import admin_output, run_admin
from support.findings import findings_with_code
from support.node import Node
from support.regions import AWAY, HOME, THIRD
from support.samples import reports
from support.samples.nodes import BACKUP, INITIAL_STATE, region_nodes, restore, save_initial_state
from support.samples.two_regions import (
    TIMEOUT_SECONDS,
    compact_and_stop,
    create_access_key,
    hash_state,
    pair_regions,
    wait_until_delivered,
)
from support.standby import wait_for_value
from support.waiting import wait_for


def wait_for_code(node: Node, code: str) -> None:
    wait_for(lambda: findings_with_code(node, code), TIMEOUT_SECONDS, f"the finding {code}", every=0.5)


def save_snapshot(node: Node) -> None:
    admin_output(node, "operator", "snapshot", "save", node.directory / "snapshot")


def restore_snapshot(node: Node) -> None:
    assert node.stop() == 0
    restore(node, node, node.directory / "snapshot")
    save_initial_state(node)
    node.start()


def held_resume(home: Node, away: Node, third: Node) -> None:
    """The restored primary has taken a value and a user from one standby. The other is down, and has a newer value."""
    save_snapshot(home)
    home.client().put_secret_value(SecretId="db", SecretString="second")
    create_access_key(home, "taken")
    wait_until_delivered(home)
    assert away.stop() == 0
    home.client().put_secret_value(SecretId="db", SecretString="third")
    wait_for_value(third, "db", "third")
    assert third.stop() == 0
    restore_snapshot(home)
    away.start()
    done = run_admin(home, "operator", "resume", "--yes")
    assert json.loads(done.stdout)["held_regions"] == [third.region], done
    create_access_key(home, "during-hold")


def promotion(home: Node, away: Node) -> None:
    """The former primary has deleted a secret that the promoted region has, and has not rejoined."""
    assert away.stop() == 0
    home.client().delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    assert home.stop() == 0
    admin_output(away.start(), "region", "promote", "--from", home.region, "--accept-data-loss")
    wait_for_code(home.start(), "region-rejoin-needed")
    wait_for_code(away, "region-not-rejoined")
    admin_output(home, "region", "rejoin", away.region, "--dry-run")


def unfinished_rejoin(home: Node, away: Node) -> None:
    """The former primary has rejoined while the promoted region was down."""
    promotion(home, away)
    assert away.stop() == 0
    admin_output(home, "region", "rejoin", away.region, "--accept-data-loss")


def accounts_without_home(home: Node, away: Node) -> None:
    """The target of a switch-over was restored to the time before it, so each region follows the other."""
    save_snapshot(away)
    admin_output(home, "region", "switch-over", "--to", away.region)
    restore_snapshot(away)
    admin_output(away, "operator", "resume", "--yes")
    wait_for_code(home, "region-accounts-without-home")


def stopped_sharing(home: Node, away: Node) -> None:
    """The standby has stopped following the accounts, and then deleted one of two access keys."""
    key, _ = (create_access_key(home, name) for name in ("revoked", "kept"))
    wait_until_delivered(home)
    admin_output(away, "region", "accounts", "leave")
    away.client(service="iam").delete_access_key(UserName="revoked", AccessKeyId=key["AccessKeyId"])


# Each scenario with its regions. Its name is a folder in the samples, so it never changes.
SCENARIOS = {
    "held-resume": (held_resume, (HOME, AWAY, THIRD)),
    "promotion": (promotion, (HOME, AWAY)),
    "unfinished-rejoin": (unfinished_rejoin, (HOME, AWAY)),
    "accounts-without-home": (accounts_without_home, (HOME, AWAY)),
    "stopped-sharing": (stopped_sharing, (HOME, AWAY)),
}


def start_with_standbys(home: Node, *standbys: Node) -> None:
    for node in (home, *standbys):
        node.init("--peer-listen", node.peer_address)
        node.start()
    home.client().create_secret(Name="db", SecretString="first")
    for node in standbys:
        pair_regions(home, node)
        admin_output(home, "region", "standby", "add", node.region, "--prefix", "db")
        wait_for_value(node, "db", "first")
    wait_until_delivered(home)


def record(nodes: list[Node]) -> dict:
    """Returns each region's report and state hash. Only one runs at a time, so that the recovery cannot proceed."""
    for node in nodes:
        node.end()
    recorded = {}
    for node in nodes:
        recorded[node.region] = {"recovery": reports.recovery(node.start())} | hash_state(node)
        compact_and_stop(node)
    return recorded


def make_recoveries(folder: Path, scenarios: dict) -> list[Path]:
    """Returns the paths that belong in the sample."""
    for name, (run, regions) in scenarios.items():
        with region_nodes(folder / name, regions) as nodes:
            start_with_standbys(*nodes)
            run(*nodes)
            (folder / name / "told.json").write_text(json.dumps(record(nodes)))
    parts = ("told.json", "*/data", f"*/{INITIAL_STATE}", f"*/{BACKUP}")
    return sorted(path for part in parts for path in folder.glob(f"*/{part}"))
