"""A restored copy has no access to the original cluster: sessions and rotations after a restore, and what `rotate-keys`
invalidates in an old snapshot.
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.network import free_ports
from harness.program import read_status
from support import audit
from support.cluster import Cluster
from support.copies import OldSnapshot, command_output, is_accepted, replace_seal, run
from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding
from support.functions import STEPS, Invocation, command, raw_call, receive, register, rotation
from support.identities import client_with_credentials, document
from support.identity_provider import IdentityProvider
from support.marks import LONG, long_cases
from support.metrics import metrics
from support.node import START_SECONDS, Node, new_token, new_value
from support.refusals import refusal
from support.release import FIXTURES, state_hashes_match, unpack
from support.waiting import wait_for

pytestmark = [pytest.mark.about("backups"), pytest.mark.timeout(400)]
HOUR = 3_600


@pytest.fixture
def save(tmp_path: Path) -> Iterator[Callable[..., OldSnapshot]]:
    saved: list[OldSnapshot] = []

    def make(node: Node, file: Path | None = None) -> OldSnapshot:
        saved.append(OldSnapshot(node, tmp_path / f"saved-{len(saved)}", file))
        return saved[-1]

    yield make
    for snapshot in saved:
        snapshot.end()


@pytest.fixture(params=["this release", *long_cases("0.8.0")])
def snapshot(request: pytest.FixtureRequest, make_node, save, tmp_path: Path) -> OldSnapshot:
    """A snapshot that the release has saved. Its original runs this build."""
    if request.param == "this release":
        return save(make_node().start())
    unpack(FIXTURES / f"{request.param}.tar.xz", tmp_path)
    original = Node(tmp_path)
    original.secret_access_key = (tmp_path / "access-key").read_text()
    request.addfinalizer(original.end)
    saved = save(original, tmp_path / "snapshot")
    original.start()
    return saved


def session(node: Node, seconds: int = HOUR) -> dict:
    return node.client(service="sts").get_session_token(DurationSeconds=seconds)["Credentials"]


def make_admin_role(node: Node) -> str:
    iam = node.client(service="iam")
    role = iam.create_role(
        RoleName="admin", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": node.account})
    )["Role"]["Arn"]
    iam.put_role_policy(RoleName="admin", PolicyName="all", PolicyDocument=document("*", Resource="*"))
    return role


def session_by_own_provider(copy: Node, role: str) -> dict:
    """Gets a session as the copy's operator could: with standard commands, and without any key that the original still
    has.
    """
    iam = copy.client(service="iam")
    provider = IdentityProvider(copy.directory, "copy.example.org")
    arn = iam.create_open_id_connect_provider(Url=provider.url, ClientIDList=["sts.amazonaws.com"])[
        "OpenIDConnectProviderArn"
    ]
    command_output(copy, "access", "provider-keys", arn, provider.key_set)
    iam.update_assume_role_policy(
        RoleName="admin", PolicyDocument=document("sts:AssumeRoleWithWebIdentity", Principal={"Federated": arn})
    )
    sts = copy.client(service="sts")
    return sts.assume_role_with_web_identity(RoleArn=role, RoleSessionName="copy", WebIdentityToken=provider.token())[
        "Credentials"
    ]


# -- sessions


def test_restored_cluster_shares_no_sessions_with_the_original(snapshot):
    original = snapshot.original
    role = make_admin_role(original)
    before = session(original)
    copy, other = (snapshot.restore().start() for _ in range(2))
    assert make_admin_role(copy) == role
    copy_sessions = [session(copy), session_by_own_provider(copy, role)]
    for credentials in copy_sessions:
        assert [is_accepted(node, credentials) for node in (copy, original, other)] == [True, False, False]
    assert [is_accepted(node, before) for node in (original, copy)] == [True, False]

    joiner = Node(copy.directory / "joiner")
    joiner.secret_access_key = copy.secret_access_key
    snapshot.copies.append(joiner)
    joiner.start(
        options=["--join", copy.peer_address],
        environment={"CONCLAVE_JOIN_TOKEN": command_output(copy, "cluster", "token", "create").strip()},
    )
    assert is_accepted(joiner, copy_sessions[0]) and not is_accepted(joiner, before)
    wait_for(lambda: findings_with_code(joiner, "rotation-paused"), START_SECONDS, "the pause", every=0.2)


@LONG
def test_old_snapshot_and_seal_key_cannot_forge_sessions_after_end_sessions(snapshot, tmp_path):
    production = snapshot.original
    copy = snapshot.restore().start()
    role = make_admin_role(production)
    assert make_admin_role(copy) == role
    now = time.time()
    by_commands = session_by_own_provider(copy, role)
    by_keyring = snapshot.root_session(now, now + HOUR)
    assert is_accepted(production, by_keyring), "the snapshot does hold the key"

    replace_seal(production, tmp_path / "new-seal.key")
    assert "sessions under the old keys have ended" in command_output(
        production, "operator", "rotate-keys", "--end-sessions"
    )

    for _ in ("at once", "after a restart"):
        for credentials in (
            by_commands,
            by_keyring,
            session(copy),
            snapshot.root_session(now, now + HOUR, key_number=2),
        ):
            assert not is_accepted(production, credentials)
        assert is_accepted(production, session(production))
        production.kill()
        production.start(same_port=True)


@LONG
def test_old_session_key_accepts_only_sessions_it_could_have_signed(make_node, save):
    node = make_node(options=["--audit", "true"]).start()
    iam = node.client(service="iam")
    iam.create_user(UserName="ann")
    iam.put_user_policy(UserName="ann", PolicyName="all", PolicyDocument=document("*", Resource="*"))
    sts = client_with_credentials(node, iam.create_access_key(UserName="ann")["AccessKey"], "sts")
    longest = sts.get_session_token(DurationSeconds=36 * HOUR)["Credentials"]
    snapshot = save(node)
    command_output(node, "operator", "rotate-keys")
    between = session(node)
    now = time.time()
    command_output(node, "operator", "rotate-keys")

    assert is_accepted(node, longest) and is_accepted(node, between)
    assert is_accepted(node, snapshot.root_session(now, now + HOUR))
    assert not is_accepted(node, snapshot.root_session(now, now + 37 * HOUR))
    assert not is_accepted(node, snapshot.root_session(now + HOUR, now + 2 * HOUR))
    wait_for(
        lambda: len(audit.records(node, "--action", "SessionKeyReplaced")) == 2,
        START_SECONDS,
        "both records",
        every=0.2,
    )


@LONG
def test_ended_sessions_are_rejected_by_restarted_and_new_nodes(tmp_path):
    cluster = Cluster(tmp_path)
    try:
        leader, (watcher, down) = cluster.start().leader_and_others()
        old = session(leader)
        unused = command_output(leader, "cluster", "token", "create").strip()
        assert all(is_accepted(node, old) for node in cluster.nodes)
        down.kill()
        command_output(watcher, "operator", "rotate-keys", "--end-sessions", "--no-wait")
        down.start(same_port=True)
        wait_for(
            lambda: read_status(watcher.data)["keys"]["phase"] == "idle",
            2 * START_SECONDS,
            "the rotation to end",
            every=0.2,
        )
        new = session(down)
        cluster.join()
        assert [(is_accepted(node, old), is_accepted(node, new)) for node in cluster.nodes] == [(False, True)] * 4

        late = Node(tmp_path / "late")
        cluster.nodes.append(late)
        late.start(options=["--join", leader.peer_address], environment={"CONCLAVE_JOIN_TOKEN": unused}, wait=False)
        assert late.process.wait(START_SECONDS) == 1 and "token" in late.log_tail()
        cluster.nodes.pop()

        for _ in range(64):
            leader.client().create_secret(Name=new_token())
        wait_for(lambda: state_hashes_match(read_status(leader.data)), START_SECONDS, "one state", every=0.2)
    finally:
        cluster.end()


# -- rotations


@LONG
def test_every_message_of_a_copy_gives_the_same_advice(make_node, save, tmp_path):
    options = ["--short-schedules", "true", "--snapshot-directory", str(tmp_path / "backup")]
    (tmp_path / "backup").mkdir()
    original = make_node(options=options).start()
    original.client().create_secret(Name="rotated", SecretString=new_value())
    original.client().rotate_secret(SecretId="rotated", RotationLambdaARN=register(original))
    command_output(original, "operator", "snapshot", "schedule", "--every", "6h")
    command_output(original, "notify", "add", "ops", "--kind", "webhook", "--url-file", write_url(tmp_path))
    snapshot = save(original)
    copy = snapshot.restore("--log-level", "info").start()

    def pause_in_log() -> list[str]:
        return [line for line in copy.log.read_text().splitlines() if "rotations are paused" in line]

    wait_for(lambda: findings_with_code(copy, "backup-unscheduled") and pause_in_log(), START_SECONDS, "the findings")
    report = run(copy, "status").stdout
    messages = {
        "status": report,
        "log": pause_in_log()[0],
        "TestRotation": json.loads(raw_call(copy, "TestRotation", SecretId="rotated").body)["Message"],
        "console": rotation(copy, "rotated")["ClusterPauseNotice"],
        "rotation list": command(copy, "rotation", "list").stdout,
        "rotation show": command(copy, "rotation", "show", "rotated").stdout,
        "notify list": run(copy, "notify", "list").stderr,
        "notify test": run(copy, "notify", "test", "ops").stderr,
    }
    advice = "In a rehearsal, nothing. If the original is gone for good: conclave operator resume"
    assert {name: text.count(advice) for name, text in messages.items()} == dict.fromkeys(messages, 1)
    for text in (*messages.values(), snapshot.restore_output, command_output(copy, "cluster", "status")):
        assert not re.search(r"rotation resume|snapshot schedule --every| DIRECTORY", text), text
    block = (
        r"warning cluster-is-copy: .*\nwarning backup-unscheduled: .*\nwarning rotation-paused: .*\n    This cluster"
    )
    assert re.search(block, report), report


def write_url(folder: Path) -> Path:
    """Returns a file with the URL of a receiver that does not run."""
    file = folder / "url"
    file.write_text(f"https://127.0.0.1:{free_ports(1)[0]}/hook")
    file.chmod(0o600)
    return file


@LONG
def test_a_restored_cluster_runs_no_function_until_it_is_resumed(make_node, save):
    original = make_node(options=["--short-schedules", "true"]).start()
    client = original.client()
    receipt = new_token()
    functions = {name: register(original) for name in ("claimed", "waiting", "scheduled")}
    for name, function in functions.items():
        client.create_secret(Name=name, SecretString=new_value())
        client.rotate_secret(
            SecretId=name, RotationLambdaARN=function, RotationRules={"ScheduleExpression": "rate(5 seconds)"}
        )
    assert receive(original, functions["claimed"], receipt=receipt)
    value = new_value()
    for _ in STEPS:
        Invocation(original, functions["scheduled"]).perform_step(value).end()
    snapshot = save(original)
    copy = snapshot.restore("--ops-listen", "127.0.0.1:0").start()
    restored = rotation(copy, "scheduled")

    assert "conclave operator resume --data-dir" in snapshot.restore_output
    wait_for(lambda: "conclave operator resume" in copy.log.read_text(), START_SECONDS, "the leader to say so")
    # Wait until the original starts its next rotation. By then the copy's leader has also checked the schedule.
    wait_for(
        lambda: rotation(original, "scheduled")["State"] == "waiting",
        START_SECONDS,
        "the schedule to come due",
        every=0.2,
    )
    assert not receive(copy, functions["scheduled"], wait=2)
    assert rotation(copy, "scheduled")["Events"] == restored["Events"]
    assert not receive(copy, functions["waiting"]) and not receive(copy, functions["claimed"], receipt=receipt)
    with refusal("ResourceConflictException", status=409):
        copy.client(service="lambda").invoke(FunctionName=functions["waiting"], InvocationType="Event")
    assert b"conclave operator resume" in raw_call(copy, "TestRotation", SecretId="scheduled").body
    for result in (
        command(copy, "rotation", "list"),
        command(copy, "rotation", "show", "waiting"),
    ):
        assert result.returncode == 0 and "conclave operator resume" in result.stdout
    wait_for(lambda: "rotation-paused" in run(copy, "cluster", "status").stdout, START_SECONDS, "the pause", every=0.2)
    assert (
        json.loads(raw_call(copy, "SearchSecrets", Names=["scheduled"]).body)["SecretList"][0]["ClusterPaused"] is True
    )
    assert metrics(copy)["conclave_rotations_paused"] == 1

    copy.kill()
    copy.start(same_port=True)
    assert not receive(copy, functions["waiting"])
    wait_for_finding(copy, "rotation-paused")
    for _ in ("once", "and again"):
        command_output(copy, "rotation", "resume")
    wait_for_no_finding(copy, "rotation-paused")
    for name in ("waiting", "scheduled"):
        assert Invocation(copy, functions[name]).event["Step"] == "createSecret"
    assert "cluster_paused" not in json.loads(command(copy, "rotation", "show", "waiting", "--format", "json").stdout)
    assert metrics(copy)["conclave_rotations_paused"] == 0
