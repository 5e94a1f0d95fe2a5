"""Nodes that `conclave cluster recover` gave up return, and may have the only copy of acknowledged writes."""

from __future__ import annotations

import json
import re
import shlex
import shutil

import pytest
from botocore.exceptions import ClientError

from harness.network import free_ports
from support.copies import command_output, run
from support.findings import findings_with_code, run_advice, status, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.metrics import metrics
from support.node import Node
from support.operator import conclave
from support.outdated_data import client_command, copy_secret, health, wait_for_health
from support.snapshots import schedule, wait_until_shipped
from support.standby import secret_value, wait_for_value
from support.succession import Scene, put, refusal
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel", "recovery", "replicas"), pytest.mark.timeout(300)]

RETURNED, SUPERSEDED = "former-members-returned", "cluster-superseded"


def three_nodes(scene: Scene, *, is_paired: bool = False) -> tuple[Node, Node, Node]:
    """Returns a cluster with the secret `db`. The first node is the one to recover."""
    scene.addresses += [f"127.0.0.1:{port}" for port in free_ports(3)]
    first = scene.home
    if is_paired:
        scene.start()
    else:
        first.init("--peer-listen", first.peer_address)
        first.start().client().create_secret(Name="db", SecretString="1")
    second, third = join(scene, first), join(scene, first)
    assert secret_value(first, "db") == "1"
    return first, second, third


def join(scene: Scene, member: Node) -> Node:
    node = scene.join(member)

    def all_vote() -> bool:
        done = run(member, "cluster", "status", "--format", "json")
        roles = {row.get("role") for row in json.loads(done.stdout)["nodes"]}
        return done.returncode == 0 and roles == {"leader", "follower"}

    wait_for(all_vote, 30, "the new node to vote")
    return node


def write_late(node: Node) -> None:
    node.client().create_secret(Name="late", SecretString="only here")


def restart(node: Node) -> Node:
    """Starts a node that may refuse clients, and waits until it listens."""
    node.start(same_port=True, wait=False).wait_for_start((node.data / "address").exists)
    return node


def recover(survivor: Node) -> Node:
    command_output(survivor, "cluster", "recover", "--accept-data-loss")
    return survivor.start()


def lose_and_recover(survivor: Node, *others: Node) -> None:
    """Leaves the others stopped, with a write that the survivor lacks."""
    survivor.kill()
    write_late(others[-1])
    for node in others:
        node.kill()
    recover(survivor)


def wait_for_text(node: Node, code: str, text: str) -> dict:
    def matching() -> list[dict]:
        return [finding for finding in findings_with_code(node, code) if text in finding["text"]]

    wait_for_finding(node, code)
    return wait_for(matching, 30, f"'{text}' in {code}", every=0.25)[0]


def assert_refuses_clients(node: Node) -> None:
    assert (health(node), metrics(node)["conclave_rotations_paused"]) == (503, 1)
    for call in (lambda: secret_value(node, "db"), lambda: put(node, "stale")):
        with pytest.raises(ClientError, match="superseded|no leader") as refused:
            call()
        assert refused.value.response["ResponseMetadata"]["HTTPStatusCode"] == 503


def rescue(old: Node, recovered: Node, scene: Scene) -> None:
    """Follows the advice of both findings to its end."""
    finding = wait_for_text(old, SUPERSEDED, "stale reads")
    ((command, pattern),) = re.findall(r"'conclave (audit .+) \| grep (\S+)'", finding["advice"])
    assert "--since 2" in command
    export = conclave(*shlex.split(command))
    assert export.returncode == 0 or "Records of node" in export.stderr, export.stderr
    assert any("late" in record for record in export.stdout.splitlines() if re.search(pattern, record))
    assert secret_value(old, "late", is_stale=True) == "only here"

    copy_secret(old, recovered, "late", "copied")
    command_output(recovered, "operator", "snapshot", "restore-secret", "late", "--from", scene.save(old))
    assert secret_value(recovered, "copied") == secret_value(recovered, "late") == "only here"

    assert "--accept-data-loss" in refusal(recovered, "operator", "resume", "--yes")
    command_output(recovered, "operator", "resume", "--accept-data-loss")
    wait_for_no_finding(recovered, RETURNED)


def wait_for_more_notices(node: Node) -> None:
    def count() -> int:
        return node.log.read_text().count("other side of a recovery")

    before = count()
    wait_for(lambda: count() >= before + 2, 30, "the other side to dial again")


def test_majority_that_returns_is_superseded_and_keeps_its_data(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    lose_and_recover(survivor, second, third)
    for node in (second, third):
        restart(node)
    assert "'conclave status' on node" in wait_for_text(survivor, RETURNED, "It is superseded")["advice"]
    for node in (second, third):
        wait_for_finding(node, SUPERSEDED)
        assert_refuses_clients(node)
        assert "may be deleted" not in node.log.read_text()
    assert secret_value(second, "late", is_stale=True) == "only here"


@LONG
@pytest.mark.parametrize("is_paired", [False, True])
def test_frozen_majority_is_rescued_and_the_finding_stays_away(scene: Scene, is_paired: bool) -> None:
    survivor, second, third = three_nodes(scene, is_paired=is_paired)
    survivor.kill()
    write_late(second)
    for node in (second, third):
        node.pause()
    recover(survivor)
    for node in (second, third):
        node.resume()
    wait_for_text(survivor, RETURNED, "Nodes 2, 3")
    wait_for_text(survivor, RETURNED, "It is superseded")
    rescue(second, survivor, scene)
    assert "ClusterSuperseded" in run(second, "audit", "search", "--since", "1h").stdout

    for node in (survivor, second, third):
        node.kill()
    for node in (second, third):
        restart(node)
    assert_refuses_clients(second)
    wait_for_more_notices(survivor.start())
    assert findings_with_code(survivor, RETURNED) == []
    if is_paired:
        scene.assert_replicates(survivor)


@LONG
def test_nodes_that_return_one_after_the_other_form_their_majority(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    lose_and_recover(survivor, second, third)
    newcomer = join(scene, survivor)
    restart(second)
    wait_for_text(newcomer, RETURNED, "no majority")
    assert_refuses_clients(second)
    command_output(newcomer, "operator", "resume", "--accept-data-loss")

    restart(third)
    wait_for_text(newcomer, RETURNED, "It is superseded")
    wait_for_text(second, SUPERSEDED, "stale reads")


@LONG
@pytest.mark.parametrize("has_moved", [False, True])
def test_lone_node_with_the_last_copy_of_a_write_is_rescued(scene: Scene, has_moved: bool) -> None:
    survivor, second, third = three_nodes(scene)
    if has_moved:
        survivor.peer_address = scene.addresses[-1]
    lose_and_recover(survivor, second, third)
    restart(second)
    assert "on node 2" in wait_for_text(survivor, RETURNED, "no majority")["advice"]
    (command,) = re.findall(r"'conclave (cluster [^']+)'", wait_for_text(second, SUPERSEDED, "no majority")["advice"])
    second.stop()
    command_output(second, *command.split())
    restart(second)
    assert_refuses_clients(second)
    rescue(second, survivor, scene)
    wait_for_more_notices(second)
    assert findings_with_code(survivor, RETURNED) == []
    restart(third)
    wait_for_text(survivor, RETURNED, "Node 3")


@LONG
def test_lone_node_with_nothing_more_exits(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    for node in (second, third, survivor):
        node.kill()
    recover(survivor)
    assert second.start(wait=False).process.wait(60) == 0
    assert "had all its changes" in second.log.read_text()
    assert findings_with_code(survivor, RETURNED) == []


@LONG
def test_node_that_was_removed_before_the_recovery_exits_and_raises_nothing(scene: Scene) -> None:
    survivor, second, removed = three_nodes(scene)
    removed.kill()
    command_output(survivor, "cluster", "remove", "--node", "3")
    put(survivor, "2")
    for node in (second, survivor):
        node.kill()
    recover(survivor)
    assert removed.start(wait=False).process.wait(60) == 0
    assert findings_with_code(survivor, RETURNED) == []
    put(survivor, "3")


@LONG
def test_members_that_the_survivor_never_heard_of_are_superseded(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    survivor.kill()
    write_late(second)
    newcomers = [scene.join(second), scene.join(second)]
    for number, node in ((2, second), (3, third)):
        command_output(newcomers[0], "cluster", "remove", "--node", number)
        node.process.wait(60)
    for node in newcomers:
        node.kill()
    recover(survivor)
    for node in newcomers:
        restart(node)
    wait_for_text(survivor, RETURNED, "Nodes 4, 5")
    wait_for_text(newcomers[0], SUPERSEDED, "stale reads")


@LONG
def test_new_nodes_call_the_former_members_once_the_survivor_is_gone(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    lose_and_recover(survivor, second, third)
    newcomer = join(scene, survivor)
    command_output(newcomer, "cluster", "remove", "--node", "1")
    assert survivor.process.wait(60) == 0
    for node in (second, third):
        restart(node)
    wait_for_text(newcomer, RETURNED, "It is superseded")
    wait_for_text(second, SUPERSEDED, "stale reads")


@LONG
@pytest.mark.parametrize("is_paired", [False, True])
def test_majority_serves_again_if_the_recovery_was_the_mistake(scene: Scene, is_paired: bool) -> None:
    survivor, second, third = three_nodes(scene, is_paired=is_paired)
    lose_and_recover(survivor, second, third)
    if is_paired:
        scene.assert_replicates(survivor)
    for node in (second, third):
        restart(node)
    wait_for_text(second, SUPERSEDED, "was a mistake")
    wait_for_text(survivor, RETURNED, "It is superseded")
    command_output(survivor, "operator", "resume", "--accept-data-loss")
    resume = ("operator", "resume", "--accept-data-loss")
    assert "still answers" in refusal(second, *resume)

    survivor.kill()
    assert "LOST here" in command_output(second, "operator", "resume", "--dry-run")
    assert "--accept-data-loss" in refusal(second, "operator", "resume", "--yes")
    assert "stays superseded" in refusal(second, "rotation", "resume")
    if is_paired:
        refusal(second, "region", "resume", scene.away.region)
    assert_refuses_clients(second)
    if is_paired:
        (override,) = re.findall(r"'conclave (region resume \S+ --accept-timeline \w+)'", refusal(second, *resume))
        command_output(scene.away, *override.split())
    command_output(second, *resume)
    for node in (second, third):
        wait_for_health(node, 200)
        assert secret_value(node, "late") == "only here"
    if is_paired:
        scene.assert_replicates(second)
    assert "Do not start it" in wait_for_finding(second, "node-unreachable", "node 1")["advice"]

    restart(survivor)
    wait_for_text(survivor, RETURNED, "SERVES CLIENTS")
    put(second, "still serves")
    if is_paired:
        return
    wait_for_text(survivor, RETURNED, "Nodes 2, 3")
    command_output(survivor, *resume)
    wait_for_text(survivor, RETURNED, "SERVES CLIENTS")

    # A later recovery of the resumed cluster is an ordinary one.
    for node in (survivor, second, third):
        node.kill()
    assert "stays superseded" not in command_output(third, "cluster", "recover", "--accept-data-loss")
    put(third.start(), "recovered")


@LONG
@pytest.mark.parametrize("is_mistake", [False, True])
def test_latest_backup_is_that_of_the_side_that_serves(scene: Scene, is_mistake: bool) -> None:
    backups = scene.directory / "backups"
    backups.mkdir()
    survivor, second, third = three_nodes(scene)
    for node in (survivor, second, third):
        node.kill()
        node.options += ["--snapshot-directory", str(backups)]
        node.start(same_port=True)
    schedule(survivor, "--every", "6h")
    wait_until_shipped(survivor)
    lose_and_recover(survivor, second, third)
    wait_until_shipped(survivor)
    for node in (second, third):
        restart(node)
    wait_for_text(survivor, RETURNED, "It is superseded")
    wait_for_text(second, SUPERSEDED, "stale reads")
    serving = second if is_mistake else survivor
    if is_mistake:
        survivor.kill()
    command_output(serving, "operator", "resume", "--accept-data-loss")
    if is_mistake:
        run_advice(wait_for_finding(second, "backup-foreign-writer", seen_by=[second, third]))
    put(serving, "latest")
    wait_until_shipped(serving)

    copy = scene.add_node(serving.region)
    key = serving.data / "seal.key"
    options = ("--at", "latest", "--seal-key-file", key, "--peer-listen", copy.peer_address)
    command_output(copy, "operator", "snapshot", "restore", backups, *options)
    shutil.copy(key, copy.data)
    assert secret_value(copy.start(), "db") == "latest"


@LONG
def test_recovered_cluster_that_a_region_refuses_supersedes_nobody(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene, is_paired=True)
    wait_for(lambda: third.peer_address in command_output(scene.away, "region", "list"), 30, "the addresses", every=1)
    survivor.kill()
    write_late(second)
    for node in (second, third):
        node.pause()
    command_output(survivor, "cluster", "recover", "--accept-data-loss")
    for node in (second, third):
        node.resume()
    wait_for(lambda: second.call("ListSecrets", {}).status == 200, 30, "the node to get over its pause")
    scene.assert_replicates(second)
    # At another address, the survivor reaches the region, but the majority does not reach the survivor.
    address, survivor.peer_address = survivor.peer_address, scene.addresses[-1]
    wait_for_text(survivor.start(), "cluster-is-copy", "refused")
    survivor.kill()
    survivor.peer_address = address
    wait_for_text(survivor.start(), RETURNED, "SERVES CLIENTS")
    put(second, "served")
    wait_for_value(scene.away, "db", "served")


@LONG
def test_survivor_that_the_majority_has_removed_fences_nobody_but_reports_it(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    survivor.kill()
    write_late(second)
    command_output(second, "cluster", "remove", "--node", "1")
    for node in (second, third):
        node.kill()
    recover(survivor)
    for node in (second, third):
        restart(node)
    wait_for_text(survivor, RETURNED, "SERVES CLIENTS")
    put(second, "still serves")


@LONG
def test_node_that_missed_a_removal_does_not_follow_the_removed_node(scene: Scene) -> None:
    removed, lagging, third = three_nodes(scene)
    others = [third, join(scene, third), join(scene, third)]
    removed.kill()
    write_late(lagging)
    lagging.kill()
    command_output(third, "cluster", "remove", "--node", "1")
    for node in others:
        node.kill()
    recover(removed)
    lagging.start(same_port=True, wait=False)
    wait_for(lambda: "a recovery gave this node up" in lagging.log.read_text(), 30, "the notice")
    for node in others:
        node.start(same_port=True, wait=False)
    wait_for(lambda: "notice of a recovery is ignored" in lagging.log.read_text(), 30, "the notice to be dropped")
    lagging.wait_until_serving()
    put(lagging, "still serves")
    assert findings_with_code(third, SUPERSEDED) == []


@LONG
def test_rehearsal_on_a_clone_of_one_node_supersedes_nobody(scene: Scene) -> None:
    cloned, second, third = three_nodes(scene)
    for node in (cloned, second, third):
        node.kill()
    clone = scene.add_node(cloned.region)
    shutil.copytree(cloned.data, clone.data, ignore=shutil.ignore_patterns("*.sock"))
    recover(clone)
    for node in (second, third):
        restart(node)
    wait_for_text(clone, RETURNED, "SERVES CLIENTS")
    put(second, "still serves")

    restart(cloned)
    for node in (second, third):
        wait_for(lambda node=node: "clone is ignored" in node.log.read_text(), 30, "the clone to be recognized")
    cloned.kill()
    newcomer = join(scene, clone)
    command_output(newcomer, "cluster", "remove", "--node", "1")
    assert clone.process.wait(60) == 0
    wait_for_more_notices(second)
    put(second, "serves while the cloned node is down")


@LONG
def test_restored_copy_of_a_recovered_cluster_has_no_former_members(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    lose_and_recover(survivor, second, third)
    restart(second)
    wait_for_finding(survivor, RETURNED)
    copy = scene.restore(survivor)
    assert {finding["code"] for finding in status(copy)["findings"]} & {RETURNED, "cluster-is-copy"} == {
        "cluster-is-copy"
    }


@LONG
def test_majority_outlives_a_survivor_that_0_12_0_has_recovered(stored_case) -> None:
    survivor, second, third = stored_case("recovered-survivor").nodes
    survivor.start()
    for node in (second, third):
        node.start(same_port=True, wait=False)
    for node in (second, third):
        wait_for(lambda node=node: "keep its data" in node.log.read_text(), 30, "the word of the recovery")
    # The majority cannot finish its upgrade without the survivor, so it does not serve.
    for node in (second, third):
        wait_for_finding(node, "upgrade-unfinished")
        assert node.is_running and "may be deleted" not in node.log.read_text()
        assert not (node.data / "address").exists()
    command_output(second, "cluster", "remove", "--node", "1")
    for node in (second, third):
        node.wait_for_start((node.data / "address").exists)
        wait_for_text(node, SUPERSEDED, "stale reads")
        assert_refuses_clients(node)
    assert secret_value(second, "late", is_stale=True) == "only here"


@LONG
def test_a_folder_and_a_changed_secret_are_rescued_as_the_copy_advises(scene: Scene) -> None:
    survivor, second, third = three_nodes(scene)
    survivor.client().create_secret(Name="prod/changed", SecretString="old")
    survivor.kill()
    second.client().put_secret_value(SecretId="prod/changed", SecretString="new")
    second.client().create_secret(Name="prod/late", SecretString="only here")
    for node in (second, third):
        node.kill()
    recover(survivor)
    for node in (second, third):
        restart(node)
    wait_for_text(survivor, RETURNED, "It is superseded")
    wait_for_finding(second, SUPERSEDED)

    with pytest.raises(AssertionError, match="Copy each different secret to another name"):
        copy_secret(second, survivor, "prod/", "prod/")
    copy_secret(second, survivor, "prod/changed", "rescued")
    client_command(survivor, "secret", "copy", "rescued", "prod/changed", "--overwrite")
    assert [secret_value(survivor, name) for name in ("prod/late", "prod/changed")] == ["only here", "new"]
