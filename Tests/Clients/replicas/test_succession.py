"""A paired region accepts one cluster at a time: never a copy, and a successor only once its original is silent."""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.copies import command_output, run
from support.findings import WATCHED, wait_for_finding, warnings
from support.marks import LONG, long_cases
from support.metrics import metrics
from support.node import ACCOUNT, Node
from support.regions import AWAY, HOME, THIRD
from support.release import FIXTURES, unpack
from support.samples.nodes import sample_nodes
from support.standby import secret_value, wait_for_value
from support.succession import Scene, put, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

ANY_DIALER = pytest.mark.parametrize("dialer", ["both", *long_cases(HOME, AWAY)])


def resume(node: Node) -> None:
    command_output(node, "operator", "resume", "--yes")


def override(text: str) -> list[str]:
    """Returns the arguments of the command that a refusal advises for the other region."""
    return re.findall(r"'conclave (region resume \S+ --accept-timeline \w+)'", text)[0].split()


@pytest.mark.parametrize("dialer", ["both", pytest.param(HOME, marks=LONG), pytest.param(AWAY, marks=LONG)])
def test_no_command_makes_a_copy_the_successor_of_a_living_primary(scene: Scene, dialer: str) -> None:
    scene.start(dialer)
    copy = scene.restore(scene.home)
    put(copy, "practice")
    for command in (("region", "resume", AWAY), ("rotation", "resume"), ("operator", "resume", "--yes")):
        assert "still answers" in refusal(copy, *command)
        assert metrics(copy)["conclave_rotations_paused"] == 1
    assert secret_value(scene.away, "db") == "1"
    scene.assert_replicates(scene.home)


@LONG
def test_copy_advises_only_the_command_that_asks_and_changes_no_region(scene: Scene) -> None:
    scene.start()
    copy = scene.restore(scene.home)

    def paired_region() -> dict:
        row = json.loads(command_output(scene.away, "region", "list", "--format", "json"))["regions"][0]
        return {name: row[name] for name in ("state", "endpoints")}

    wait_for_finding(copy, "cluster-is-copy")
    command_output(copy, "operator", "resume", "--dry-run")
    assert all("conclave operator resume" in finding["advice"] for finding in warnings(copy))
    refusal(copy, "operator", "resume")
    assert paired_region() == {"state": "linked", "endpoints": [scene.home.peer_address]}
    scene.assert_replicates(scene.home)


def test_copy_of_a_standby_receives_nothing_until_it_succeeds(scene: Scene) -> None:
    scene.start()
    snapshot = scene.save(scene.away)
    assert "still answers" in refusal(scene.restore(scene.away, snapshot), "region", "resume", HOME)
    scene.away.kill()
    scene.addresses[3] = scene.away.peer_address
    copy = scene.restore(scene.away, snapshot)
    put(scene.home, "2")
    assert "restored copy" in wait_for_finding(scene.home, "region-unreachable")["text"]
    assert secret_value(copy, "db") == "1"
    command_output(copy, "region", "resume", HOME)
    wait_for_value(copy, "db", "2")


@ANY_DIALER
def test_returning_original_is_fenced_and_can_take_over_again(scene: Scene, dialer: str) -> None:
    scene.start(dialer)
    original = scene.home
    successor = scene.restore(original)
    original.client().create_secret(Name="late", SecretString="only here")
    original.kill()
    resume(successor)
    scene.assert_replicates(successor)

    original.start()
    finding = wait_for_finding(original, "cluster-superseded")
    for write in (
        lambda: put(original, "stale"),
        lambda: original.client().create_secret(Name="new"),
        lambda: original.client(service="ssm").put_parameter(Name="new", Value="1", Type="String"),
        lambda: original.client(service="iam").create_user(UserName="new"),
        lambda: original.client(service="kms").create_key(),
    ):
        with pytest.raises(ClientError, match="superseded"):
            write()
    assert metrics(original)["conclave_rotations_paused"] == 1
    assert secret_value(original, "late", is_stale=True) == "only here"
    command_output(successor, "operator", "snapshot", "restore-secret", "late", "--from", scene.save(original))
    assert secret_value(successor, "late") == "only here"
    # The original's nodes may be stolen, so they get no comparison.
    plan = json.loads(command_output(original, "operator", "resume", "--dry-run", "--format", "json"))
    assert plan["regions"][0]["state"] != "compared"
    assert "has accepted a successor" in refusal(original, "rotation", "resume")
    scene.away.kill()
    assert "stays superseded" in refusal(original, "rotation", "resume")
    assert "SuccessionDeclared" not in command_output(original, "audit", "export")
    scene.away.start()

    command_output(scene.away, *override(finding["text"]))
    resume(original)
    if dialer == AWAY:
        # A cluster that cannot dial is compared only once it is accepted, so the first plan could not list anything.
        wait_for(
            lambda: "no plan has listed" in wait_for_finding(original, "region-paused")["text"], 30, "the comparison"
        )
        resume(original)
    scene.assert_replicates(original)
    wait_for_finding(successor, "cluster-superseded")


@LONG
def test_advice_of_a_fenced_original_lists_its_last_writes_and_revocations(scene: Scene) -> None:
    scene.start()
    original = scene.home
    iam = original.client(service="iam")
    iam.create_user(UserName="leaver")
    key = iam.create_access_key(UserName="leaver")["AccessKey"]["AccessKeyId"]
    root_key_command = ("operator", "account", "root-key", ACCOUNT)
    root_key = json.loads(command_output(original, *root_key_command, "--format", "json"))["access_key_id"]
    successor = scene.restore(original)
    since = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    original.client().create_secret(Name="late-secret", SecretString="only here")
    original.client(service="ssm").put_parameter(Name="late-parameter", Value="only here", Type="SecureString")
    iam.delete_access_key(UserName="leaver", AccessKeyId=key)
    command_output(original, *root_key_command, "--disable", root_key)
    assert secret_value(original, "db") == "1"
    original.kill()
    resume(successor)

    advice = wait_for_finding(original.start(), "cluster-superseded")["advice"]
    ((command, pattern),) = re.findall(r"'conclave ([^']+) \| grep (\S+)'", advice)
    search = run(original, *command.replace("TIME", since).split())
    # The standby no longer answers the original, so the search says that it has only the original's records.
    assert search.returncode == 2 and f"Records of region {AWAY} may be missing" in search.stderr
    records = search.stdout.splitlines()
    writes = "\n".join(record for record in records if re.search(pattern, record))
    assert [name for name in ("late-secret", "late-parameter", key, root_key) if name not in writes] == []
    assert "GetSecretValue" not in writes and "CreateUser" not in writes
    snapshot = scene.save(original)
    for name in ("late-secret", "late-parameter"):
        command_output(successor, "operator", "snapshot", "restore-secret", name, "--from", snapshot)
    parameter = successor.client(service="ssm").get_parameter(Name="late-parameter", WithDecryption=True)["Parameter"]
    assert secret_value(successor, "late-secret") == parameter["Value"] == "only here"


@LONG
def test_restored_standby_does_not_fence_a_primary_that_has_returned(scene: Scene) -> None:
    scene.start()
    original, mistake = scene.home, scene.restore(scene.home)
    original.kill()
    resume(mistake)
    snapshot = scene.save(scene.away)
    mistake.kill()
    approval = override(wait_for_finding(original.start(), "cluster-superseded")["text"])
    command_output(scene.away, *approval)
    resume(original)

    scene.away.kill()
    scene.addresses[3] = scene.away.peer_address
    scene.away = scene.restore(scene.away, snapshot)
    resume(scene.away)
    command_output(original, "region", "list")
    put(original, "still writable")
    assert approval[-1] in scene.away.log.read_text()
    command_output(scene.away, *approval)
    scene.assert_replicates(original)


@LONG
def test_operator_of_the_standby_overrules_a_refusal(scene: Scene) -> None:
    scene.start()
    copy, other_copy = scene.restore(scene.home), scene.restore(scene.home)
    assert "16 hexadecimal" in refusal(scene.away, "region", "resume", HOME, "--accept-timeline", "latest")
    command_output(scene.away, *override(refusal(copy, "operator", "resume", "--yes")))
    assert "still answers" in refusal(other_copy, "operator", "resume", "--yes")
    resume(copy)
    scene.assert_replicates(copy)
    wait_for_finding(scene.home, "cluster-superseded")


@LONG
@ANY_DIALER
def test_successor_becomes_a_copy_when_a_returning_region_finds_the_original(scene: Scene, dialer: str) -> None:
    scene.start(dialer)
    copy = scene.restore(scene.home)
    scene.away.kill()
    command_output(copy, "rotation", "resume")
    assert metrics(copy)["conclave_rotations_paused"] == 0
    scene.away.start()
    wait_for(lambda: metrics(copy)["conclave_rotations_paused"] == 1, 30, "the refusal")
    wait_for(lambda: "refused" in wait_for_finding(copy, "cluster-is-copy")["text"], 30, "the finding")
    scene.assert_replicates(scene.home)


@LONG
@pytest.mark.parametrize("has_new_backup", [False, True])
def test_second_successor_replaces_a_frozen_first_one(scene: Scene, has_new_backup: bool) -> None:
    scene.start()
    snapshot = scene.save(scene.home)
    scene.home.kill()
    first = scene.restore(scene.home, snapshot)
    resume(first)
    scene.assert_replicates(first)
    second = scene.restore(first, None if has_new_backup else snapshot)
    first.pause()
    resume(second)
    scene.assert_replicates(second)
    first.resume()
    wait_for_finding(first, "cluster-superseded")


@LONG
def test_region_that_accepted_a_refused_successor_takes_the_original_back(scene: Scene) -> None:
    scene.start()
    original, third = scene.home, scene.add_node(THIRD)
    third.init("--peer-listen", third.peer_address)
    scene.pair(original, third.start(), third.peer_address)
    copy = scene.restore(original)
    original.kill()
    third.kill()
    command_output(copy, "rotation", "resume")
    scene.away.kill()
    original.start()
    third.start()
    wait_for(lambda: metrics(copy)["conclave_rotations_paused"] == 1, 30, "the refusal")
    original.kill()
    assert "restored copy" in wait_for_finding(scene.away.start(), "region-unreachable")["text"]
    scene.assert_replicates(original.start())


@LONG
def test_copy_from_before_the_removal_of_a_node_needs_an_approval(scene: Scene) -> None:
    scene.start()
    copy = scene.restore(scene.home)
    scene.join(scene.home)
    command_output(scene.home, "cluster", "remove", "--node", "2")
    command_output(scene.home, "region", "list")
    scene.home.kill()
    command_output(scene.away, *override(refusal(copy, "rotation", "resume")))
    resume(copy)
    scene.assert_replicates(copy)


@LONG
def test_node_without_a_quorum_does_not_block_a_recovered_cluster(scene: Scene) -> None:
    scene.start()
    survivor, other = scene.home, scene.join(scene.home)
    wait_for(lambda: other.peer_address in command_output(scene.away, "region", "list"), 30, "the new address", every=1)
    # A node is announced while it is still a learner, which leaves no majority to lose.
    members = ("cluster", "members", "--format", "json")
    wait_for(lambda: all(node["voter"] for node in json.loads(run(survivor, *members).stdout)["nodes"]), 30, "a voter")
    survivor.kill()
    other.kill()
    command_output(survivor, "cluster", "recover", "--accept-data-loss")
    other.start(wait=False)
    scene.assert_replicates(survivor.start())
    assert metrics(survivor)["conclave_rotations_paused"] == 0


@LONG
def test_copy_of_0_10_0_stays_a_copy_after_an_upgrade(tmp_path: Path) -> None:
    unpack(FIXTURES / "0.10.0.tar.xz", tmp_path)
    with sample_nodes(tmp_path / "regions") as nodes:
        standby, original, copy = (node.start(options=WATCHED) for node in nodes.values())

        def assert_replicates(primary: Node) -> None:
            primary.client().put_secret_value(SecretId="prod/db", SecretString=primary.directory.name)
            wait_for_value(standby, "prod/db", primary.directory.name)

        wait_for_finding(copy, "cluster-is-copy")
        assert "still answers" in refusal(copy, "operator", "resume", "--yes")
        assert_replicates(original)
        original.kill()
        resume(copy)
        assert_replicates(copy)
