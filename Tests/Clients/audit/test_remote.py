"""Read-only admin commands run from another machine: they use the API and need their own permissions."""

from __future__ import annotations

import base64
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import records
from support.identities import client_with_credentials
from support.keys import Identity, user
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import conclave, refusal
from support.remote import READ_FILTER, call, json_lines, remote_environment, run_local, run_remote
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")

EXPLAIN = ("access", "explain", "--principal", "ann", *READ_FILTER, "--resource", "prod/payments/db")
ACTION_BY_COMMAND = {
    ("status",): "GetStatus",
    ("cluster", "status"): "GetClusterStatus",
    ("audit", "search", *READ_FILTER): "SearchAuditRecords",
    ("audit", "export", *READ_FILTER): "SearchAuditRecords",
    ("audit", "verify"): "VerifyAuditTrail",
    ("audit", "cost"): "GetAuditCost",
    ("secret", "usage"): "GetSecretUsage",
    EXPLAIN: "ExplainAccess",
    ("access", "who-can", "prod/web"): "ListSecretAccess",
    ("region", "list"): "ListRegions",
    ("operator", "snapshot", "list"): "ListSnapshots",
}


def test_auditor_sees_who_read_a_secret_but_cannot_read_values(deployment):
    node = deployment.cluster.nodes[2]
    auditor = deployment.auditor
    done = run_remote(
        node,
        auditor,
        "audit",
        "search",
        "--secret",
        "prod/payments/*",
        "--action",
        "get-secret-value",
        "--since",
        "yesterday",
    )
    assert done.returncode == 0, done.stderr
    rows = [line.split() for line in done.stdout.splitlines()[1:]]
    assert [(row[2], row[-1]) for row in rows] == [
        (deployment.ann.arn, "prod/payments/db"),
        (deployment.ann.arn, "prod/payments/api"),
    ]
    [use] = json_lines(run_remote(node, auditor, "secret", "usage", "prod/payments/db", "--format", "json"))[0][
        "secrets"
    ]
    assert use["readers"] == [deployment.ann.arn]
    parameters = client_with_credentials(node, auditor.credentials, "ssm")
    node.client(service="ssm").put_parameter(Name="/prod/host", Type="String", Value=deployment.value)
    listed = parameters.describe_parameters()["Parameters"]
    assert [each["Name"] for each in listed] == ["/prod/host"] and deployment.value not in str(listed)
    for attempt in (
        lambda: parameters.get_parameter(Name="/prod/host"),
        lambda: parameters.get_parameter_history(Name="/prod/host"),
        lambda: auditor.sm.get_secret_value(SecretId="prod/payments/api"),
        lambda: auditor.sm.batch_get_secret_value(SecretIdList=["prod/payments/api"]),
        lambda: parameters.get_parameter(Name="/aws/reference/secretsmanager/prod/payments/api", WithDecryption=True),
        lambda: auditor.sm.put_secret_value(SecretId="prod/payments/api", SecretString="x"),
    ):
        with pytest.raises(Exception, match="AccessDenied"):
            attempt()
    assert deployment.value not in run_remote(node, auditor, "audit", "export").stdout
    search_record = records(node, "--action", "SearchAuditRecords", "--principal", "auditor")[0]
    assert (search_record["requestParameters"]["secret"], search_record["readOnly"]) == ("prod/payments/*", True)


@LONG
@pytest.mark.parametrize("command", ACTION_BY_COMMAND, ids=lambda command: " ".join(command[:3]))
def test_command_needs_its_permission_and_matches_the_local_output(deployment, command):
    node = deployment.node
    right = f"conclave:{ACTION_BY_COMMAND[command]}"
    others = {f"conclave:{name}" for name in ACTION_BY_COMMAND.values()} - {right}
    error = refusal(run_remote(node, user(node, *others, "cloudtrail:*", "conclave:DescribeCluster"), *command))
    assert f"not authorized to perform: {right}" in error
    entitled = user(node, right, *(["secretsmanager:DescribeSecret"] if "who-can" in command else []))

    def stable_output(done: subprocess.CompletedProcess):
        """Returns the result without the counters that change with every call."""
        assert done.stdout, done.stderr
        if command[-1] == "verify":
            return done.returncode, [
                (row["node"], row["state"], row["first_record"]) for row in json.loads(done.stdout)["nodes"]
            ]
        if command[0] == "cluster":
            return done.returncode, [(row["id"], row["role"], sorted(row)) for row in json.loads(done.stdout)["nodes"]]
        return done.returncode, done.stdout.replace(f"--data-dir {node.data}", "--data-dir DIRECTORY"), done.stderr

    # Comparing JSON is enough, since the text output is rendered from the same answer.
    arguments = (*command, "--format", "json")
    wait_for(
        lambda: stable_output(run_remote(node, entitled, *arguments)) == stable_output(run_local(node, *arguments)),
        20,
        "the same over both ways",
    )


@LONG
def test_audit_search_accepts_patterns_and_informal_names(deployment):
    def found(*options: str) -> list[str]:
        return [
            record["requestParameters"]["secretId"]
            for record in records(deployment.node, *READ_FILTER, "--outcome", "ok", *options)
            if record["eventName"] != "BatchGetSecretValue"
        ]

    everything = list(deployment.arns)
    assert found("--secret", "prod/*/??") == found("--secret", deployment.node.arn("*/db")) == everything[:1]
    assert found("--secret", "PROD/*") == found("--secret", "prod/payments") == found("--until", "yesterday") == []
    assert found("--principal", "ANN") == found("--principal", "user/ann") == found("--principal", "a*") == everything
    assert found("--principal", deployment.ann.credentials["AccessKeyId"]) == everything
    for name in ("deployer", "role/DEPLOYER", "deployer/job", "JOB"):
        assert found("--principal", name) == ["prod/web"], name
    assert found("--principal", "role/ann") == found("--principal", "root") == []
    for action in ("createsecret", "SecretsManager:CREATESECRET", "create-secret", "secretsmanager:Create*"):
        assert len(records(deployment.node, "--action", action, "--principal", "root")) == 4, action
    assert (
        records(deployment.node, "--action", "setclusteraccount", "--since", "Yesterday")[0]["additionalEventData"][
            "account"
        ]
        == ACCOUNT
    )
    assert "not a time" in refusal(run_local(deployment.node, "audit", "search", "--since", "tomorrow"))
    assert "too long" in refusal(run_local(deployment.node, "audit", "search", "--secret", "*" * 300))
    uses = json_lines(run_local(deployment.node, "secret", "usage", "prod/payments/*", "--format", "json"))[0][
        "secrets"
    ]
    assert [use["name"] for use in uses] == sorted(everything[:2])


def test_pagination_returns_each_record_once_with_opaque_tokens(deployment):
    for order in ("oldest", "newest"):
        query = {"action": "GetSecretValue", "order": order, "limit": 1}
        found = []
        page = json.loads(call(deployment.node, deployment.auditor, "SearchAuditRecords", query).body)
        token = page["next_token"]
        while True:
            found += [record["event_id"] for record in page["records"]]
            if "next_token" not in page:
                break
            # Every node accepts a token that another node issued.
            more = {**query, "next_token": page["next_token"]}
            page = json.loads(
                call(deployment.cluster.nodes[len(found) % 3], deployment.auditor, "SearchAuditRecords", more).body
            )
        assert found[:: 1 if order == "oldest" else -1] == [
            record["eventID"] for record in records(deployment.node, *READ_FILTER)
        ]
    assert b"positions" not in base64.b64decode(token)
    for who, members, code in (
        (deployment.tenant, {**query, "next_token": token}, "InvalidNextToken"),
        (deployment.auditor, {"next_token": token}, "InvalidNextToken"),
        (deployment.auditor, {"Secret": "x"}, "no member 'Secret'"),
        (deployment.auditor, {"limit": "1"}, "ValidationException"),
        (deployment.auditor, {"limit": 0}, "InvalidRequest"),
        (deployment.auditor, {"secret": "a" * 20_000}, "ValidationException"),
    ):
        answer = call(deployment.node, who, "SearchAuditRecords", members)
        assert answer.status == 400 and code.encode() in answer.body, answer.body


def test_audit_tail_follows_without_looping_on_its_own_records(deployment, tmp_path):
    output = tmp_path / "shown"
    node = deployment.node
    follower = user(node, "conclave:SearchAuditRecords")
    environment = {**node.client_environment(), **remote_environment(node, follower)}
    with (
        output.open("w") as file,
        subprocess.Popen([node.binary, "audit", "tail"], stdout=file, env=environment) as tail,
    ):
        try:
            wait_for(lambda: len(output.read_text().splitlines()) >= 10, 30, "the last ten records")
            deployment.cluster.nodes[1].client().get_random_password()
            wait_for(lambda: "GetRandomPassword" in output.read_text(), 30, "the new record")
        finally:
            tail.terminate()
    assert output.read_text().count("GetRandomPassword") == 1
    query = {"order": "follow", "principal": follower.arn}
    pages = [json.loads(call(node, follower, "SearchAuditRecords", query).body)]
    for _ in range(3):
        pages.append(
            json.loads(
                call(node, follower, "SearchAuditRecords", {**query, "next_token": pages[-1]["next_token"]}).body
            )
        )
    assert [len(page["records"]) for page in pages] == [0, 1, 0, 0]


def test_a_finding_about_a_secret_needs_the_right_to_describe_it(deployment):
    node = deployment.node
    arn = deployment.other.sm.create_secret(
        Name="dated", SecretString="x", Tags=[{"Key": "conclave:expires", "Value": "not a date"}]
    )["ARN"]

    def subjects(who: Identity) -> list[str]:
        return [
            finding["subject"]
            for finding in json.loads(run_remote(node, who, "status", "--format", "json").stdout)["findings"]
        ]

    try:
        wait_for(lambda: subjects(deployment.tenant) == [arn], 30, "the finding")
        assert (
            arn in subjects(deployment.auditor)
            and subjects(user(node, "conclave:GetStatus", of=deployment.other)) == []
        )
    finally:
        deployment.other.sm.delete_secret(SecretId=arn, ForceDeleteWithoutRecovery=True)


def test_denials_can_be_explained_over_the_api(deployment):
    unauthorized = user(deployment.node)
    with pytest.raises(Exception, match="AccessDenied"):
        unauthorized.sm.describe_secret(SecretId="prod/web")
    command = ("access", "explain", "--last-denied", "--principal", unauthorized.arn)
    done = run_remote(deployment.node, deployment.auditor, *command)
    assert "REFUSED" in done.stdout and done.stdout == run_local(deployment.node, *command).stdout


@LONG
def test_expensive_queries_of_one_caller_are_queued_not_rejected(deployment):
    node = deployment.node
    greedy = user(deployment.node, "conclave:*")
    with ThreadPoolExecutor(11) as pool:
        calls = [pool.submit(call, node, greedy, "SearchAuditRecords", {"limit": 2_000}) for _ in range(11)]
        assert call(node, deployment.tenant, "GetAuditCost", {}).status == 200
        assert [each.result().status for each in calls] == [200] * 11


def test_flags_override_variables_and_data_dir_overrides_endpoint(deployment, tmp_path):
    node = deployment.node
    command = ("region", "list")
    unauthorized = {**remote_environment(node, user(node)), "CONCLAVE_DATA_DIR": str(node.data)}
    assert conclave(*command, **unauthorized).returncode == 0
    assert "not authorized" in refusal(conclave(*command, "--endpoint-url", node.endpoint, **unauthorized))
    assert "only one of them" in refusal(conclave(*command, "--endpoint-url", node.endpoint, "--data-dir", node.data))
    assert "--endpoint-url" in refusal(conclave(*command))
    file = tmp_path / "credentials"
    key = deployment.auditor.credentials
    file.write_text(
        f"[audit]\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
    )
    file.chmod(0o600)
    assert (
        conclave(*command, "--profile", "audit", AWS_SHARED_CREDENTIALS_FILE=str(file), **unauthorized).returncode == 0
    )
    assert len(records(node, "--action", "ListRegions", "--principal", "auditor", "--outcome", "ok")) >= 1


@pytest.mark.parametrize(
    "command",
    [
        "audit disable",
        "audit repair",
        "cluster remove --node 3",
        "cluster account unset",
        "operator rotate-keys",
        "operator snapshot save file",
        "operator seal list",
        "operator account create",
    ],
)
def test_local_only_commands_reject_an_endpoint(deployment, command):
    for done in (
        conclave(*command.split(), "--endpoint-url", deployment.node.endpoint),
        run_remote(deployment.node, deployment.auditor, *command.split()),
    ):
        assert done.returncode != 0 and "does not work over the API" in done.stderr, done.stderr


@LONG
def test_status_works_without_a_quorum(deployment):
    """Must be the last test in this file, because it leaves the shared cluster without a quorum."""
    node, *others = deployment.cluster.nodes
    for other in others:
        other.kill()
    with ThreadPoolExecutor() as pool:
        status, cluster = pool.map(
            lambda command: run_remote(node, deployment.auditor, *command, "--format", "json"),
            [("status",), ("cluster", "status")],
        )
    assert status.returncode == 1 and json.loads(status.stdout)["findings"][0]["severity"] == "critical", status.stderr
    assert cluster.returncode == 2 and json.loads(cluster.stdout)["health"] == "no quorum", cluster.stderr
    assert [
        run_remote(others[0], deployment.auditor, *command).returncode
        for command in (("status",), ("cluster", "status"))
    ] == [3, 3]
