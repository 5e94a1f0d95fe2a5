"""Operating Parameter Store: encryption at rest, snapshots, key rotation, upgrades, findings, audit sinks, `access
explain` and the watch API.
"""

from __future__ import annotations

import json
import shutil
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from support import findings
from support.admin import admin_output
from support.audit import AUDITED, records, wait_for_records
from support.audit_sink import running_sink
from support.certificates import Authority
from support.costs import signer
from support.explain import explain
from support.files import read_files
from support.keys import Identity, make_key, outcome, user
from support.marks import LONG
from support.metrics import metrics
from support.node import MARKER, Node, new_name
from support.operator import conclave
from support.parameters import (
    User,
    all_pages,
    arn,
    describe_parameter,
    get,
    history,
    new_path,
    parameter_policy,
    put,
    statement,
    tag_list,
    tags,
)
from support.running import running_node
from support.waiting import wait_for
from support.watch import Watcher

pytestmark = pytest.mark.about("parameterstore")


@pytest.fixture(scope="module")
def sink(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sink")
    authority = Authority(folder)
    (folder / "header").write_text("Bearer word\n")
    with running_sink(authority) as receiver:
        receiver.accepting.set()
        receiver.options = [
            "--audit-sink",
            f"https://{receiver.address}/in",
            "--audit-sink-authorization-file",
            str(folder / "header"),
            "--audit-ca-file",
            str(authority.file),
        ]
        yield receiver


@pytest.fixture(scope="module")
def node(tmp_path_factory, sink):
    with running_node(
        tmp_path_factory.mktemp("parameters"), options=[*AUDITED, *sink.options], log_level="info"
    ) as node:
        yield node


@pytest.fixture(scope="module")
def ssm(node):
    return node.client(service="ssm")


def expiration(**delay: float) -> dict:
    return parameter_policy(
        "Expiration", Timestamp=(datetime.now(UTC) + timedelta(**delay)).isoformat(timespec="milliseconds")
    )


def create_sample_parameters(node: Node) -> str:
    """Creates parameters of every kind, each with older versions, and returns their common path."""
    ssm = node.client(service="ssm")
    path = new_path()
    kinds: dict[str, dict] = {
        "plain": {},
        "list": {"Type": "StringList"},
        "secure": {"Type": "SecureString"},
        "long" * 200: {},
        "keyed": {
            "Type": "SecureString",
            "KeyId": make_key(node),
            "Tier": "Advanced",
            "Policies": json.dumps([expiration(days=400)]),
        },
    }
    for name, members in kinds.items():
        put(ssm, f"{path}/{name}", Tags=tag_list(team=MARKER), **members)
        ssm.label_parameter_version(Name=f"{path}/{name}", Labels=["first"])
        for _ in range(2):
            put(ssm, f"{path}/{name}", Description=MARKER, **members)
    put(ssm, f"{path}/gone")
    ssm.delete_parameter(Name=f"{path}/gone")
    return path


def dump_parameters(node: Node, path: str) -> list[Any]:
    """Returns each parameter with its history and tags. Ciphertexts are included, since tools such as Terraform keep
    them in their state.
    """
    ssm = node.client(service="ssm")
    found = all_pages(ssm, "get_parameters_by_path", Path=path)
    assert len(found) == 5
    return [(one, history(ssm, one["Name"]), tags(ssm, one["Name"])) for one in found]


def test_versions_survive_key_rotation_and_restore_and_are_encrypted_at_rest(node, tmp_path):
    path = create_sample_parameters(node)
    expected = dump_parameters(node, path)
    assert "destroyed the old ones" in admin_output(node, "operator", "rotate-keys")
    assert dump_parameters(node, path) == expected
    admin_output(node, "operator", "snapshot", "save", tmp_path / "snapshot")
    has_marker = {
        file: MARKER.encode() in content
        for file, content in read_files(node.data, tmp_path / "snapshot", node.log)
        if "audit" not in file.parts
    }
    assert len(has_marker) > 5 and not [file for file in has_marker if has_marker[file]]

    seal_key = shutil.copy(node.data / "seal.key", tmp_path / "seal.key")
    restored = Node(tmp_path / "restored", options=["--seal-key-file", str(seal_key), *findings.WATCHED])
    restored.secret_access_key = node.secret_access_key
    try:
        admin_output(restored, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", seal_key)
        assert dump_parameters(restored.start(), path) == expected
        counts = [
            {name: count for name, count in metrics(one).items() if name.startswith("conclave_parameters")}
            for one in (node, restored)
        ]
        assert counts[0] == counts[1] and counts[0]['conclave_parameters{tier="Advanced"}'] >= 1
        assert (
            restored.client(service="ssm").put_parameter(Name=f"{path}/plain", Value="v", Overwrite=True)["Version"]
            == 4
        )
    finally:
        restored.end()


@LONG
def test_notification_raises_a_finding_and_an_event_and_expiration_deletes(node, ssm, sink):
    warned = new_path()
    expiring = new_path()
    put(ssm, expiring, Tier="Advanced", Policies=json.dumps([expiration(seconds=4)]))
    put(
        ssm,
        warned,
        Tier="Advanced",
        Policies=json.dumps([expiration(days=1), parameter_policy("ExpirationNotification", Before="2", Unit="Days")]),
    )
    ssm.label_parameter_version(Name=warned, Labels=["stable"])
    finding = findings.wait_for_finding(node, "parameter-expires-soon", arn(node, warned), confidential=True)
    assert (finding["severity"], finding["resource"]) == ("warning", arn(node, warned))

    def sees_finding(*actions: str) -> bool:
        caller = signer(node, user(node, "conclave:GetStatus", *actions).credentials, "conclave")
        return warned.encode() in node.call(None, {}, by=caller, signed=[("X-Amz-Target", "Conclave.GetStatus")]).body

    assert (sees_finding("ssm:DescribeParameters"), sees_finding("ssm:GetParameter")) == (True, False)
    for action, name in (("NotifyParameterPolicy", warned), ("ExpireParameter", expiring)):
        [record] = wait_for_records(node, action)
        assert (record["eventSource"], record["resources"][0]["ARN"]) == ("ssm.amazonaws.com", arn(node, name))
        assert set(record["additionalEventData"]) == {"policy", "policyType", "type"}
    assert outcome(ssm.get_parameter, Name=expiring) == "ParameterNotFound"
    assert [policy["PolicyStatus"] for policy in describe_parameter(ssm, warned)["Policies"]] == ["Pending", "Finished"]
    put(ssm, warned, Policies="[{}]")
    ssm.delete_parameter(Name=warned)

    def events(name: str) -> list[str]:
        details = [
            line["detail"]
            for line in sink.posted
            if line.get("source") == "aws.ssm" and line["resources"] == [arn(node, name)]
        ]
        assert all(name in (detail.get("name"), detail.get("parameter-name")) for detail in details)
        return sorted(detail.get("operation") or detail["policy-type"] for detail in details)

    wait_for(lambda: len(events(warned)) >= 5 and len(events(expiring)) >= 3, 60, "the events", every=0.2)
    assert events(warned) == ["Create", "Delete", "ExpirationNotification", "LabelParameterVersion", "Update"]
    assert events(expiring) == ["Create", "Delete", "Expiration"]
    wait_for(
        lambda: not findings.findings_with_code(node, "parameter-expires-soon"),
        findings.SECONDS,
        "the finding to end",
        every=0.5,
    )


@LONG
def test_imminent_expiration_raises_a_finding_without_a_notification_policy(node, ssm):
    soon = new_path()
    distant = new_path()
    put(ssm, distant, Tier="Advanced", Policies=json.dumps([expiration(days=1)]))
    # The finding appears in the last quarter of the version's lifetime.
    put(ssm, soon, Tier="Advanced", Policies=json.dumps([expiration(seconds=20)]))
    [finding] = wait_for(
        lambda: findings.findings_with_code(node, "parameter-expires-soon", arn(node, soon)),
        findings.SECONDS,
        "the finding",
        every=0.5,
    )
    assert finding["severity"] == "warning" and "will be deleted at" in finding["text"]
    assert not findings.findings_with_code(node, "parameter-expires-soon", arn(node, distant))
    ssm.delete_parameters(Names=[soon, distant])


def test_explain_considers_the_tags_and_kms_key_of_a_parameter(node, ssm):
    name = new_path()
    key = make_key(node)
    put(ssm, name, Tags=tag_list(team="blue"))
    reader = User(node, statement("Allow", "GetParameter PutParameter", StringEquals={"ssm:resourceTag/team": "blue"}))
    assert explain(node, reader.arn, "GetParameter", name)["decision"] == "allowed"
    assert explain(node, reader.arn, "GetParameter", f"ssm:{name}")["decision"] == "allowed"
    assert "has no parameter" in str(explain(node, reader.arn, "ssm:GetParameter", name + "x")["notes"])
    put(ssm, name, Type="SecureString", KeyId=key)
    for action, needed in (("ssm:GetParameter", "kms:Decrypt"), ("ssm:PutParameter", "kms:Encrypt")):
        answer = explain(node, reader.arn, action, arn(node, name))
        assert answer["decision"] != "allowed" and f"{needed} on the parameter's key, {key}" in answer["reason"]


def test_audit_search_finds_a_parameter_by_name(node, ssm):
    path = new_path()
    for name in (f"{path}/a", f"{path}/ab"):
        put(ssm, name)
        get(ssm, name)
    wait_for(
        lambda: len(records(node, "--secret", f"ssm:{path}/*", "--action", "GetParameter")) == 2,
        60,
        "both reads",
        every=0.3,
    )
    assert len(records(node, "--secret", f"ssm:{path}/a", "--action", "GetParameter")) == 1
    found = node.client(service="cloudtrail").lookup_events(
        LookupAttributes=[{"AttributeKey": "ResourceName", "AttributeValue": f"{path}/a"}]
    )
    assert [event["EventName"] for event in found["Events"]].count("GetParameter") == 1
    assert "write ssm: before its name" in admin_output(node, "audit", "search", "--secret", f"{path}/a")


def test_secret_only_commands_give_a_hint_for_parameters(node):
    for command, words in [
        (("run", "--prefix", f"{new_path()}/", "--", "true"), "write ssm: before the path"),
        (("secret", "watch", "ssm:/a/"), "give it with --prefix"),
    ]:
        assert words in conclave(*command, **node.client_environment()).stderr


def test_one_watch_cursor_covers_secrets_and_readable_parameters(node, ssm):
    path = new_path()
    secret = new_name()
    reader = User(
        node,
        statement("Allow", "GetParametersByPath", arn(node, path)),
        statement("Deny", "GetParameter", arn(node, f"{path}/hidden")),
    )
    key = {
        "AccessKeyId": reader.variables["AWS_ACCESS_KEY_ID"],
        "SecretAccessKey": reader.variables["AWS_SECRET_ACCESS_KEY"],
    }
    root = Watcher(node, SecretIds=[secret], ParameterPaths=[path], ParameterNames=[f"{path}-beside"])
    limited = Watcher(node, Identity(node, reader.arn, key), ParameterPaths=["/"])
    with limited.begin() as connection:
        for name in ("/hidden", "-beside", "-other", "/deep/one"):
            put(ssm, path + name)
        answer = connection.read_answer()
    assert limited.read_changes(answer) == [] and [change["Name"] for change in answer.json["ParameterChanges"]] == [
        f"{path}/deep/one"
    ]

    node.client().create_secret(Name=secret, SecretString="x")
    ssm.label_parameter_version(Name=f"{path}/deep/one", Labels=["stable"])
    ssm.delete_parameter(Name=f"{path}/hidden")
    assert "ParameterChanges" in (answer := limited.poll()).json and limited.read_changes(answer) == []
    assert [change["Labels"] for change in answer.json["ParameterChanges"]] == [{"stable": 1}]
    # After a restart the node has no changes in memory, and must find them in the stored state.
    node.stop()
    node.start(same_port=True)
    answer = root.poll()
    assert [change["Name"] for change in root.read_changes(answer)] == [secret]
    assert [
        (change["Name"].removeprefix(path), change.get("Version"), change.get("Deleted"))
        for change in answer.json["ParameterChanges"]
    ] == [("-beside", 1, None), ("/deep/one", 1, None), ("/hidden", None, True)]
    assert "ParameterChanges" not in root.poll().json
    for members in (
        {"ParameterNames": [f"{path}:1"]},
        {"ParameterNames": ["/aws/reference/secretsmanager/a"]},
        {"ParameterPaths": ["a"]},
    ):
        assert root.poll(**members).code == "InvalidParameterException"


@LONG
def test_string_list_whose_pattern_requires_a_comma_stays_writable_after_upgrade(stored_case):
    ssm = stored_case("without-checksums").nodes[0].start().client(service="ssm")
    pair = "^[0-9]+,[0-9]+$"
    mismatch = "ParameterPatternMismatchException"
    put(ssm, "/pair", Type="StringList", Value="81,444")
    # Terraform sends the pattern with each write.
    put(ssm, "/pair", Type="StringList", Value="82,445", AllowedPattern=pair)
    assert outcome(ssm.put_parameter, Name="/pair", Value="82,x", Overwrite=True) == mismatch
    assert outcome(ssm.put_parameter, Name="/new", Type="StringList", Value="80,443", AllowedPattern=pair) == mismatch
    assert [one["Value"] for one in history(ssm, "/pair")] == ["80,443", "81,444", "82,445"]
