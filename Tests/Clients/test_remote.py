"""Read-only admin commands run from another machine: they use the API, need their own permissions, and see only the
caller's account.
"""

from __future__ import annotations

import base64
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from support.audit import records, wait_for_records
from support.cluster import Cluster
from support.identities import client_with_credentials, document
from support.keys import Identity, allow_statement, new_account_root, user
from support.marks import LONG
from support.node import ACCOUNT, Node, new_value, with_options
from support.operator import conclave, refusal
from support.release import previous_executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")

AUDITOR_POLICY = "arn:aws:iam::aws:policy/ConclaveAuditor"
READ_FILTER = ("--action", "GetSecretValue")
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


def remote_environment(node: Node, who: Identity) -> dict:
    return {
        "AWS_ENDPOINT_URL": node.endpoint,
        "AWS_CA_BUNDLE": node.ca_file,
        "AWS_REGION": node.region,
        "AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"],
    }


def run_remote(node: Node, who: Identity, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, **remote_environment(node, who))


def run_local(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    return conclave(*arguments, "--data-dir", node.data)


def json_lines(done: subprocess.CompletedProcess) -> list[dict]:
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def call(node: Node, who: Identity, operation: str, members: dict):
    key = who.credentials
    by = with_options(
        node.signer, service="conclave", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
    )
    return node.call(None, members, by=by, signed=[("X-Amz-Target", f"Conclave.{operation}")])


def create_named_user(node: Node, name: str, *actions: str, of: Identity | None = None) -> Identity:
    """Creates a user who is allowed these actions. Without actions, the user gets only the auditor policy."""
    iam = client_with_credentials(node, of.credentials, "iam") if of else node.client(service="iam")
    arn = iam.create_user(UserName=name, Path="/people/")["User"]["Arn"]
    if actions:
        iam.put_user_policy(
            UserName=name, PolicyName=f"work-of-{name}", PolicyDocument=document(list(actions), Resource="*")
        )
    else:
        iam.attach_user_policy(UserName=name, PolicyArn=AUDITOR_POLICY)
    return Identity(node, arn, iam.create_access_key(UserName=name)["AccessKey"])


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    """A three-node cluster with two accounts. The first is the cluster account. The second shares a secret with it, and
    has its own auditor.
    """
    shared = tmp_path_factory.mktemp("snapshots")
    cluster = Cluster(tmp_path_factory.mktemp("remote"), options=["--snapshot-directory", str(shared)])
    try:
        node = cluster.start().nodes[0]
        sm = node.client()
        iam = node.client(service="iam")
        value = new_value()
        arns = {
            name: sm.create_secret(Name=name, SecretString=value)["ARN"]
            for name in ("prod/payments/db", "prod/payments/api", "prod/web")
        }
        ann = create_named_user(node, "Ann", "secretsmanager:*", "kms:Decrypt", "sts:AssumeRole")
        auditor = create_named_user(node, "auditor")
        role = iam.create_role(
            RoleName="Deployer", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
        )["Role"]["Arn"]
        iam.put_role_policy(
            RoleName="Deployer",
            PolicyName="read",
            PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"),
        )
        session = client_with_credentials(node, ann.credentials, "sts").assume_role(
            RoleArn=role, RoleSessionName="job"
        )["Credentials"]
        for each, name in zip(cluster.nodes, arns):
            client_with_credentials(each, ann.credentials).get_secret_value(SecretId=name)
        client_with_credentials(node, session).get_secret_value(SecretId="prod/web")

        other = new_account_root(node)
        key = other.kms.create_key(
            Policy=json.dumps(
                {
                    "Version": "2012-10-17",
                    "Statement": [allow_statement(other.arn, "kms:*"), allow_statement(ACCOUNT, "kms:Decrypt")],
                }
            )
        )["KeyMetadata"]["Arn"]
        theirs = other.sm.create_secret(Name="theirs", SecretString=new_value(), KmsKeyId=key)["ARN"]
        sharing = document("secretsmanager:GetSecretValue", Principal={"AWS": ACCOUNT}, Resource="*")
        other.sm.put_resource_policy(SecretId=theirs, ResourcePolicy=sharing)
        # This call writes one audit record that names secrets of both accounts.
        assert len(ann.sm.batch_get_secret_value(SecretIdList=[theirs, arns["prod/web"]])["SecretValues"]) == 2
        assert run_local(node, "cluster", "account", "set", ACCOUNT).returncode == 0
        assert run_local(node, "operator", "snapshot", "schedule", "--every", "1d").returncode == 0
        wait_for(lambda: list(shared.glob("*.snapshot")), 30, "a snapshot")
        yield SimpleNamespace(
            cluster=cluster,
            node=node,
            arns=arns,
            value=value,
            ann=ann,
            auditor=auditor,
            other=other,
            theirs=theirs,
            shared=shared,
            tenant=create_named_user(node, "tenant", of=other),
        )
    finally:
        cluster.end()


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


def test_a_second_account_sees_nothing_of_the_first(deployment):
    node = deployment.node
    tenant = deployment.tenant
    number = deployment.other.arn.split(":")[4]
    reports = {}
    for command in (
        "status",
        "cluster status",
        "region list",
        "secret usage",
        "audit cost",
        "audit verify",
        "audit export",
    ):
        done = run_remote(node, tenant, *command.split(), "--format", "json")
        reports[command] = json_lines(done)[0]
        for word in ("prod/", "Ann", "Deployer", "auditor", "state_hash", "_record", '"conclave":{', str(node.data)):
            assert word not in done.stdout + done.stderr, (command, word)

    def export(*options: str) -> list[dict]:
        return json_lines(run_remote(node, tenant, "audit", "export", *options))

    [read] = export("--action", "BatchGetSecretValue", "--secret", "th*")
    events = client_with_credentials(node, tenant.credentials, "cloudtrail").lookup_events(
        LookupAttributes=[{"AttributeKey": "EventName", "AttributeValue": "BatchGetSecretValue"}]
    )["Events"]
    assert [read] == [json.loads(event["CloudTrailEvent"]) for event in events] and read["userIdentity"][
        "type"
    ] == "AWSAccount"
    # Filters must not match the fields that are redacted for this account.
    assert export("--secret", "prod/*") == export("--secret", "prod/web") == []
    assert export("--principal", "ann") == export("--principal", deployment.ann.arn) == []
    table = (
        run_remote(node, tenant, "audit", "search", "--action", "BatchGetSecretValue").stdout.splitlines()[1].split()
    )
    assert table[1:] == ["-", "account", ACCOUNT, "127.0.0.1", "BatchGetSecretValue", "ok", "theirs"]
    [use] = reports["secret usage"]["secrets"]
    assert (use["arn"], use["readers"]) == (deployment.theirs, [f"arn:aws:iam::{ACCOUNT}:root"])
    assert {row["account"] for row in reports["audit cost"]["months"]} == {number}
    assert {row["state"] for row in reports["audit verify"]["nodes"]} == {"intact"}
    report = reports["status"]
    assert "cluster" not in report and report["findings"] == [] and "cluster account set" in report["notice"]
    assert "cluster account set" in refusal(run_remote(node, tenant, "operator", "snapshot", "list"))
    assert all(
        b"cluster account set" in call(node, tenant, operation, {}).body
        for operation in ("DescribeBackups", "ListSeals")
    )

    def error_of(*arguments: str) -> str:
        return refusal(run_remote(node, tenant, *arguments))

    def explain(principal: str, resource: str, action: str = "GetSecretValue") -> str:
        return error_of("access", "explain", "--principal", principal, "--action", action, "--resource", resource)

    # The error is the same whether or not the principal or resource exists.
    assert explain("ann", "theirs").replace("ann", "none") == explain("none", "theirs")
    assert error_of("secret", "usage", "prod/web").replace("prod/web", "none") == error_of("secret", "usage", "none")
    reference = (
        f"arn:aws:ssm:{node.region}:{number}:parameter/aws/reference/secretsmanager/{deployment.arns['prod/web']}"
    )
    assert (
        len(
            {
                explain(deployment.ann.arn, "theirs"),
                explain(deployment.ann.arn + "x", "theirs"),
                explain("tenant", deployment.arns["prod/web"]),
                explain("tenant", node.arn("none")),
            }
        )
        == 1
    )
    # As in the real call, the secret name in a reference ends at the first colon, so it cannot address another
    # account's secret.
    output = run_remote(
        node,
        tenant,
        "access",
        "explain",
        "--principal",
        "root",
        "--action",
        "ssm:GetParameter",
        "--resource",
        reference,
    ).stdout
    assert f"secretsmanager:GetSecretValue on arn:aws:secretsmanager:{node.region}:{number}:secret:arn-" in output


def test_only_the_cluster_account_sees_other_accounts(deployment):
    node = deployment.node
    explain_command = ("access", "explain", "--principal", "ann", *READ_FILTER, "--format", "json", "--resource")
    foreign = deployment.other.sm.describe_secret(SecretId="theirs")["KmsKeyId"]
    deployment.other.kms.put_key_policy(
        KeyId=foreign,
        PolicyName="default",
        Policy=json.dumps(
            {
                "Version": "2012-10-17",
                "Statement": [
                    allow_statement(deployment.other.arn, "kms:*"),
                    allow_statement(ACCOUNT, "kms:*"),
                    allow_statement(deployment.ann.arn, "kms:Decrypt", Effect="Deny", Sid="TheirStatement"),
                ],
            }
        ),
    )
    node.client().create_secret(Name="lent", SecretString=new_value(), KmsKeyId=foreign)

    def sees_all() -> list[bool]:
        return [
            "theirs" in run_remote(node, deployment.auditor, "secret", "usage").stdout,
            "tenant" in run_remote(node, deployment.auditor, "audit", "export").stdout,
            "TheirStatement" in run_remote(node, deployment.auditor, *explain_command, "lent").stdout,
            run_remote(node, deployment.auditor, "operator", "snapshot", "list").returncode == 0,
        ]

    try:
        assert sees_all() == [True] * 4
        [listed] = json_lines(run_remote(node, deployment.auditor, "operator", "snapshot", "list", "--format", "json"))[
            0
        ]["snapshots"]
        assert (deployment.shared / listed["file"]).stat().st_size == listed["bytes"]
        assert listed["saved_at"].replace("-", "").replace(":", "") in listed["file"]
        backups = call(node, deployment.auditor, "DescribeBackups", {}).json
        assert (
            backups == json_lines(run_local(node, "operator", "snapshot", "schedule", "--format", "json"))[0]
            and backups["saved_at"]
        )
        seals = call(node, deployment.auditor, "ListSeals", {}).json["seals"]
        assert [(seal["node"], seal["kind"]) for seal in seals] == [("1", "file"), ("2", "file"), ("3", "file")]
        assert "no account 000000000009" in refusal(run_local(node, "cluster", "account", "set", "000000000009"))
        assert "twelve digits" in refusal(run_local(node, "cluster", "account", "set", "ann"))
        assert json_lines(
            run_local(deployment.cluster.nodes[1], "cluster", "account", "unset", "--format", "json")
        ) == [{}]
        assert sees_all() == [False] * 4
        assert (
            json_lines(run_remote(node, deployment.auditor, *explain_command, "lent"))[0]["decision"] == "explicit_deny"
        )
        assert wait_for_records(node, "UnsetClusterAccount")[0]["userIdentity"]["type"] == "Operator"
    finally:
        assert ACCOUNT in run_local(node, "cluster", "account", "set", ACCOUNT).stdout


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
        "audit off",
        "audit repair",
        "cluster remove --node 3",
        "cluster account unset",
        "operator rotate-keys",
        "operator snapshot save file",
        "operator seal list",
        "account create",
    ],
)
def test_local_only_commands_reject_an_endpoint(deployment, command):
    for done in (
        conclave(*command.split(), "--endpoint-url", deployment.node.endpoint),
        run_remote(deployment.node, deployment.auditor, *command.split()),
    ):
        assert done.returncode != 0 and "does not work over the API" in done.stderr, done.stderr


@LONG
def test_search_patterns_work_against_an_older_node(make_node):
    node = make_node(binary=previous_executable("--0.8"))
    node.start(options=["--audit", "true"])
    for name in ("prod/a", "dev/a"):
        node.client().create_secret(Name=name, SecretString=new_value())
    found = records(node, "--secret", "prod/*", "--action", "createsecret", "--principal", "ROOT")
    assert [record["requestParameters"]["name"] for record in found] == ["prod/a"]
    assert "upgrade its node" in refusal(conclave("audit", "search", **node.client_environment()))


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
