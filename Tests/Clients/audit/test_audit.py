"""What the audit trail records, and how its records are searched."""

from __future__ import annotations

import functools
import json
import re
import subprocess
import time
from urllib.parse import urlencode

import pytest
from botocore.exceptions import ClientError
from botocore.serialize import create_serializer

from support.admin import admin_json, run_admin
from support.audit import AUDITED, assert_not_stored, records, wait_for_records
from support.functions import Invocation, register, user_clients
from support.identities import client_with_credentials, document
from support.marks import LONG
from support.metrics import metrics
from support.node import ACCOUNT, new_name, new_token, new_value, with_options
from support.operator import conclave, refusal
from support.regions import Regions
from support.running import running_node
from support.waiting import wait_for
from support.web_identity import Platform

pytestmark = pytest.mark.about("audit")

# Operations that need no permission, or that decide for themselves which callers to accept.
NO_PERMISSION_NEEDED = {
    "SearchParameters",
    "ListAccessRequests",
    "ListRequestableAccess",
    "ListRequestableNames",
    "DescribeOwnAccess",
    "GetCallerIdentity",
    "GetSessionToken",
    "GetConsoleSession",
    "ListMissingRights",
    "CompareSecretAccess",
    "ConfirmRevocation",
    "SearchSecrets",
}
READ_ONLY_PREFIXES = (
    "Get",
    "List",
    "Describe",
    "BatchGet",
    "Hold",
    "Validate",
    "Simulate",
    "Lookup",
    "Encrypt",
    "Decrypt",
    "ReEncrypt",
    "Generate",
)
READ_ONLY_PREFIXES += ("Check", "Compare", "Confirm", "Search", "Sign", "Verify", "Explain", "Watch", "Plan")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("audited"), options=AUDITED, log_level="info") as node:
        yield node


def example(shape, name=""):
    """Returns an example value that fits a shape of AWS's service model."""
    if shape.type_name == "structure":
        return {member: example(shape.members[member], member) for member in shape.required_members}
    if shape.type_name == "list":
        return [example(shape.member, name)]
    if shape.type_name != "string":
        return {"map": {}, "boolean": False, "blob": b"x"}.get(shape.type_name, 1)
    if shape.enum:
        return shape.enum[0]
    return f"arn:aws:iam::{ACCOUNT}:role/thing" if "Arn" in name else "thing".ljust(shape.metadata.get("min", 0), "s")


def sample_requests(node, service, operation, marker):
    """Returns `Node.call` arguments for a well-formed and a malformed request. `marker` is placed in members that must
    never reach the audit trail.
    """
    model = None if service == "conclave" else node.client(service=service).meta.service_model
    if operation == "GetConsoleSession":
        return [
            (
                f"Action={operation}&Version={model.api_version}&Value={marker}".encode(),
                {"content_type": "application/x-www-form-urlencoded"},
            )
        ]
    if model is None or operation not in model.operation_names:
        options = {"signed": [("X-Amz-Target", f"{service if model else 'Conclave'}.{operation}")]}
        body = {"SecretId": "thing", "ReceiptId": new_token()}
    else:
        known = model.operation_model(operation)
        made = create_serializer(model.protocol, False).serialize_to_request(
            example(known.input_shape) if known.input_shape else {}, known
        )
        if model.protocol == "query":
            forms = [
                {**made["body"], "Value": marker},
                {"Action": operation, "Version": model.api_version, "MaxItems": marker},
            ]
            return [(urlencode(form).encode(), {"content_type": "application/x-www-form-urlencoded"}) for form in forms]
        target = [item for item in made["headers"].items() if item[0] == "X-Amz-Target"]
        options = {"method": made["method"], "path": made["url_path"], "signed": target}
        body = json.loads(made["body"] or "{}")
    return [
        ({**body, "SecretString": marker, "Plaintext": marker, "Value": marker}, options),
        (f'{{"SecretId": {marker}}}'.encode(), options),
    ]


def test_every_call_by_every_kind_of_caller_has_one_record(node):
    iam = node.client(service="iam")
    everything = document("*", Resource="*")
    keys = [
        iam.create_access_key(UserName=iam.create_user(UserName=user)["User"]["UserName"])["AccessKey"]
        for user in ("ann", "nobody")
    ]
    iam.put_user_policy(UserName="ann", PolicyName="all", PolicyDocument=everything)
    role = iam.create_role(
        RoleName="all", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
    )["Role"]["Arn"]
    iam.put_role_policy(RoleName="all", PolicyName="all", PolicyDocument=everything)
    sts = client_with_credentials(node, keys[0], "sts")
    keys += [
        sts.assume_role(RoleArn=role, RoleSessionName="job")["Credentials"],
        sts.get_federation_token(Name="guest")["Credentials"],
    ]
    keys.append({"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key})
    callers = [
        ("IAMUser", "user/ann"),
        ("IAMUser", "user/nobody"),
        ("AssumedRole", "all/job"),
        ("FederatedUser", "guest"),
        ("Root", "root"),
    ]
    # The operations come from the node's metrics, so that new ones are covered automatically.
    operations = set(re.findall(r'service="(\w+)",operation="(\w+)"', "".join(metrics(node))))
    operations -= {("other", "other"), ("sts", "AssumeRoleWithWebIdentity")}
    assert len(operations) > 130
    marker = "Marker" + new_name("")
    calls = {}
    for service, operation in sorted(operations):
        for body, options in sample_requests(node, service, operation, marker):
            for key, caller in zip(keys, callers):
                by = with_options(
                    node.signer,
                    service=service,
                    access_key_id=key["AccessKeyId"],
                    secret_access_key=key["SecretAccessKey"],
                )
                token = [("X-Amz-Security-Token", key["SessionToken"])] if "SessionToken" in key else []
                answer = node.call(None, body, by=by, **{**options, "signed": options.get("signed", []) + token})
                # A poll that finds no work is not audited.
                if answer.body != b'{"Invocations":[]}':
                    calls[answer.headers["x-amzn-requestid"]] = (service, operation, key, caller, answer)

    found = [record for record in records(node) if record["requestID"] in calls]
    assert sorted(record["requestID"] for record in found) == sorted(calls)
    for record in found:
        service, operation, key, (kind, name), answer = calls[record["requestID"]]
        who = record["userIdentity"]
        outcome = record["conclave"]["outcome"]
        assert (record["eventSource"].split(".")[0], record["eventName"], record["sourceIPAddress"]) == (
            service,
            operation,
            "127.0.0.1",
        )
        assert (who["type"], who["accessKeyId"], who["accountId"], who["arn"].endswith(name)) == (
            kind,
            key["AccessKeyId"],
            ACCOUNT,
            True,
        )
        response_text = f"{answer.headers}{answer.body!r}"
        assert outcome == (
            "ok" if answer.status < 300 else "denied" if "AccessDenied" in response_text else "failed"
        ), operation
        assert outcome != "ok" or name != "user/nobody" or operation in NO_PERMISSION_NEEDED
        assert ("errorCode" in record) == (outcome != "ok") and (
            service == "lambda" or record.get("errorCode", "") in response_text
        ), operation
        assert record["readOnly"] == operation.startswith(READ_ONLY_PREFIXES), operation
    assert_not_stored(node, marker, *(key["SecretAccessKey"] for key in keys), keys[2]["SessionToken"])


def test_every_kind_of_read_records_the_version_it_returned(node, sm, secret, name, value):
    wait_for(
        lambda: sm.get_secret_value(SecretId=name) and "LastAccessedDate" in sm.describe_secret(SecretId=name),
        60,
        "the day of the read",
    )
    reader = user_clients(node, "secretsmanager:*", "ssm:*")
    for _ in range(3):
        reader().get_secret_value(SecretId=name)
    reader().batch_get_secret_value(SecretIdList=[name, "absent"])
    reader("ssm").get_parameter(Name=f"/aws/reference/secretsmanager/{name}", WithDecryption=True)
    arn = reader("sts").get_caller_identity()["Arn"]
    reads = records(node, "--secret", secret["ARN"], "--principal", arn, "--since", "1h")
    assert [record["additionalEventData"]["versionsRead"] for record in reads] == [[secret["VersionId"]]] * 5
    assert [record["requestParameters"] for record in reads[:3]] == [{"secretId": name}] * 3
    assert_not_stored(node, value)

    sm.put_secret_value(SecretId=name, SecretString=new_value())
    sm.get_secret_value(SecretId=name)
    [use] = admin_json(node, "secret", "usage", name)[0]["secrets"]
    assert use["behind"] == [arn] and [reading["reads"] for reading in use["readings"] if reading["reader"] == arn] == [
        5
    ]
    idle = sm.create_secret(Name=new_name())["Name"]
    assert {idle, name} & {use["name"] for use in admin_json(node, "secret", "usage", "--unused")[0]["secrets"]} == {
        idle
    }
    calls = sum(count for metric, count in metrics(node).items() if metric.startswith("aws_usage_call_count"))
    assert 0 < sum(row["calls"] for row in admin_json(node, "audit", "cost")[0]["months"]) <= calls


@pytest.mark.about("parameterstore")
def test_parameter_records_contain_versions_but_no_values(node):
    ssm = user_clients(node, "ssm:*", "kms:*")("ssm")
    name = new_name("/audited/")
    values = [new_value(), new_value()]
    key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    answers = [
        ssm.put_parameter(Name=name, Value=values[0], Type="String", Tags=[{"Key": "team", "Value": "blue"}]),
        ssm.put_parameter(Name=name, Value=values[1], Type="SecureString", KeyId=key, Overwrite=True),
        ssm.label_parameter_version(Name=name, ParameterVersion=1, Labels=["old"]),
        ssm.get_parameter(Name=f"{name}:old"),
        ssm.get_parameter(Name=name),
        ssm.get_parameter_history(Name=name, WithDecryption=True),
        ssm.delete_parameters(Names=[name]),
    ]
    by_id = {record["requestID"]: record for record in records(node, "--action", "ssm:*")}
    found = [by_id[answer["ResponseMetadata"]["RequestId"]] for answer in answers]
    arn = f"arn:aws:ssm:{node.region}:{ACCOUNT}:parameter{name}"
    assert [[one["ARN"] for one in record["resources"]] for record in found] == [
        [arn],
        [arn, key],
        [arn],
        [arn],
        [arn],
        [arn, key],
        [arn],
    ]
    data = [record.get("additionalEventData", {}) for record in found]
    assert [record["responseElements"] for record in found[:3]] == [{"version": 1}, {"version": 2}, {"version": 1}]
    # A read without decryption reveals no value, so it records no version.
    assert [one.get("versionsRead") for one in data[3:6]] == [["1"], None, ["1", "2"]]
    # Every member named Value is omitted from the recorded request parameters, including a tag's value.
    assert found[0]["requestParameters"] == {"name": name, "type": "String", "tags": [{"key": "team", "value": None}]}
    assert data[0]["tag"] == "team=blue"
    assert_not_stored(node, *values)


def test_unauthenticated_requests_are_recorded_as_counts(node):
    start_time = time.monotonic()
    for _ in range(20):
        with node.connect() as connection:
            connection.exchange(
                node.sign("ListSecrets", {}, by=with_options(node.signer, secret_access_key="wrong")).render()
            )

    def counts():
        details = [record["additionalEventData"] for record in wait_for_records(node, "UnidentifiedRequests")]
        return [int(detail["InvalidSignatureException"]) for detail in details if "InvalidSignatureException" in detail]

    wait_for(lambda: sum(counts()) == 20, 60, "the sum")
    assert len(counts()) <= time.monotonic() - start_time + 1


def test_web_identity_is_recorded_without_its_token(node, tmp_path):
    platform = Platform(node, tmp_path)
    platform.register()
    token = platform.provider.token()
    session = node.client(service="sts").assume_role_with_web_identity(
        RoleArn=platform.role, RoleSessionName="pod", WebIdentityToken=token
    )
    [record] = records(node, "--action", "sts:AssumeRoleWithWebIdentity")
    assert record["userIdentity"]["userName"] == "system:serviceaccount:default:app"
    assert record["responseElements"]["credentials"] == {"accessKeyId": session["Credentials"]["AccessKeyId"]}
    identity_fields = [
        record["responseElements"][member] for member in ("subjectFromWebIdentityToken", "provider", "audience")
    ]
    assert identity_fields == ["system:serviceaccount:default:app", platform.arn, "sts.amazonaws.com"]
    page = node.client(service="cloudtrail").lookup_events(
        LookupAttributes=[{"AttributeKey": "ResourceName", "AttributeValue": platform.role}]
    )
    assert page["Events"][0]["EventName"] == "AssumeRoleWithWebIdentity"
    assert_not_stored(node, token)
    assert [record["userIdentity"]["type"] for record in records(node, "--action", "SetProviderKeys")] == ["Operator"]


def test_rotation_is_audited_without_function_data(node, sm, secret, name):
    marker = new_name("")
    function = register(node, variables={"Name": marker})
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    Invocation(node, function).end(error=marker)
    for _ in range(4):
        Invocation(node, function).perform_step(marker).end()
    node.client(service="lambda").invoke(
        FunctionName=function, InvocationType="Event", Payload=json.dumps({"Name": marker})
    )
    wait_for_records(node, "RotationSucceeded", "--secret", name)
    system_events = [
        record["eventName"] for record in records(node, "--secret", name) if record["eventType"] == "AwsServiceEvent"
    ]
    assert system_events == ["RotationStarted", "RotationFailed", "RotationSucceeded"]
    assert_not_stored(node, marker)


class AuditedRegions(Regions):
    def start(self, node):
        node.options[:0] = AUDITED
        super().start(node)


@LONG
def test_both_regions_record_a_replication(tmp_path, name, value):
    regions = AuditedRegions(tmp_path)
    try:
        regions.create_replicated(name, value)
        wait_for_records(regions.home, "ReplicationSent", "--secret", name)
        wait_for_records(regions.away, "ReplicationReceived", "--secret", name)
    finally:
        regions.end()


def test_lookup_events_shows_each_account_only_its_own_events(node, sm, secret, name):
    [account] = admin_json(node, "operator", "account", "create")
    other = functools.partial(
        client_with_credentials,
        node,
        {"AccessKeyId": account["access_key_id"], "SecretAccessKey": account["secret_access_key"]},
    )
    sm.describe_secret(SecretId=name)
    with pytest.raises(ClientError):
        other().get_secret_value(SecretId=secret["ARN"])
    query = {"LookupAttributes": [{"AttributeKey": "ResourceName", "AttributeValue": secret["ARN"]}]}
    trail = node.client(service="cloudtrail")
    events = (
        trail.get_paginator("lookup_events")
        .paginate(**query, PaginationConfig={"PageSize": 2})
        .build_full_result()["Events"]
    )
    seen = [(event["EventName"], event.get("Username")) for event in events]
    assert seen == [("GetSecretValue", None), ("DescribeSecret", "root"), ("CreateSecret", "root")]
    assert json.loads(events[0]["CloudTrailEvent"])["userIdentity"]["type"] == "AWSAccount"
    assert [event["EventName"] for event in other("cloudtrail").lookup_events(**query)["Events"]] == ["GetSecretValue"]
    assert trail.lookup_events(LookupAttributes=[{"AttributeKey": "EventId", "AttributeValue": events[1]["EventId"]}])[
        "Events"
    ] == [events[1]]
    for wrong, code in (({"NextToken": "x"}, "InvalidNextToken"), ({"StartTime": 9, "EndTime": 1}, "InvalidTimeRange")):
        with pytest.raises(ClientError, match=code):
            trail.lookup_events(**wrong)


def test_access_explain_shows_the_last_denied_request(node, name):
    with pytest.raises(ClientError) as refused:
        user_clients(node, "secretsmanager:CreateSecret")().create_secret(Name=name, Tags=[{"Key": "a", "Value": "b"}])
    last = admin_json(node, "access", "explain", "--last-denied")[0]["refusals"][0]
    assert last["request_id"] == refused.value.response["ResponseMetadata"]["RequestId"]
    assert (last["answer"]["action"], last["answer"]["decision"]) == ("secretsmanager:TagResource", "implicit_deny")


def test_search_finds_a_denial_inside_a_batch(node, secret, name):
    user_clients(node, "secretsmanager:BatchGetSecretValue")().batch_get_secret_value(SecretIdList=[secret["ARN"]])
    [record] = records(node, "--secret", name, "--outcome", "denied")
    assert record["additionalEventData"]["denied"] == [secret["ARN"]]


def test_value_sent_in_the_wrong_member_is_not_stored(node, secret, name, value):
    node.call("PutResourcePolicy", {"SecretId": name, "ResourcePolicy": value})
    node.call("ListSecrets", {"Filters": [{"Key": "name", "Values": ["a"], "Value": value}]})
    assert_not_stored(node, value)


def test_tail_prints_existing_and_new_records(node, sm, secret, name, tmp_path):
    output = tmp_path / "shown"
    with (
        output.open("w") as file,
        subprocess.Popen(
            [node.binary, "audit", "tail", "--secret", name, "--data-dir", node.data], stdout=file
        ) as tail,
    ):
        try:
            wait_for(lambda: "CreateSecret" in output.read_text(), 60, "the old record")
            sm.describe_secret(SecretId=name)
            wait_for(lambda: "DescribeSecret" in output.read_text(), 60, "the new record")
        finally:
            tail.kill()
    assert len(output.read_text().splitlines()) == 2


def test_invalid_options_get_a_clear_error(node):
    for option in ("--since", "--outcome", "--limit", "--request-id"):
        assert "'soon'" in refusal(run_admin(node, "audit", "search", option, "soon"))
    assert "'soon'" in refusal(conclave("operator", "check", "--data-dir", node.data, "--audit-keep-days", "soon"))
    # The node follows the cluster-wide audit switch, so this option does not require `audit: true`.
    assert conclave("operator", "check", "--data-dir", node.data, "--audit-keep-days", 7).returncode == 0
