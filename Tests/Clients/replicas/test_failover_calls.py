"""A standby and its primary answer each other's calls, and that gives nobody more (regions.md R31 to R33)."""

from __future__ import annotations

import json
from itertools import product

import pytest

from support.audit import wait_for_records
from support.denials import EVERYTHING
from support.explain import READ, explain
from support.failover_calls import NOT_SERVED, create, error_of, populate, promote, send, wait_for_replicas
from support.grants import Person, call, put_grant
from support.identities import client_with_credentials
from support.keys import new_account_root
from support.marks import LONG
from support.node import ACCOUNT, new_token
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, share_accounts
from support.running import running_regions
from support.sign_in import enable
from support.standby import signing_for, wait_for_value
from support.standby_access import create_key, create_user, error_code, policy
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")
DENIED = "AccessDeniedException"
TAGS = [{"Key": "a", "Value": "b"}]
POLICY = policy({**EVERYTHING, "Principal": {"AWS": ACCOUNT}})
# The operations on one secret, with their other required members.
SECRET_OPERATIONS = {
    **dict.fromkeys(
        [
            "GetSecretValue",
            "DescribeSecret",
            "ListSecretVersionIds",
            "GetResourcePolicy",
            "ListResourcePolicies",
            "UpdateSecret",
            "DeleteResourcePolicy",
            "RestoreSecret",
            "RotateSecret",
            "CancelRotateSecret",
            "conclave:DescribeRotation",
            "conclave:RetryRotation",
            "conclave:AbandonRotation",
            "conclave:TestRotation",
        ],
        {},
    ),
    "conclave:BindLogin": {"Login": {"Engine": "postgres", "Server": "db.invalid", "User": "app"}},
    "DeleteSecret": {"ForceDeleteWithoutRecovery": True},
    "PutSecretValue": {"SecretString": "x", "ClientRequestToken": new_token()},
    "UpdateSecretVersionStage": {"VersionStage": "x"},
    "TagResource": {"Tags": TAGS},
    "UntagResource": {"TagKeys": ["a"]},
    "PutResourcePolicy": {"ResourcePolicy": POLICY},
    "ValidateResourcePolicy": {"ResourcePolicy": POLICY},
}


def calls_by_id(secret, parameter):
    """Yields the calls that take a name or an ARN."""
    for operation, members in SECRET_OPERATIONS.items():
        yield operation, {"SecretId": secret, **members}
    yield "BatchGetSecretValue", {"SecretIdList": [secret]}
    tagged = {"ResourceType": "Parameter", "ResourceId": parameter}
    yield "ssm:GetParameter", {"Name": parameter}
    yield "ssm:GetParameters", {"Names": [parameter]}
    yield "ssm:GetParameterHistory", {"Name": parameter}
    yield "ssm:ListTagsForResource", tagged
    yield "ssm:AddTagsToResource", {**tagged, "Tags": TAGS}
    yield "ssm:RemoveTagsFromResource", {**tagged, "TagKeys": ["a"]}
    yield "conclave:WatchSecrets", {"SecretIds": [secret]}
    yield "conclave:WatchSecrets", {"ParameterNames": [parameter]}


def calls_by_name(name):
    yield from calls_by_id(name, f"/{name}")
    yield "CreateSecret", {"Name": name, "ClientRequestToken": new_token()}
    yield "ssm:GetParameter", {"Name": f"/aws/reference/secretsmanager/{name}", "WithDecryption": True}
    yield "ssm:PutParameter", {"Name": f"/{name}", "Value": "x", "Type": "String", "Overwrite": True}
    yield "ssm:DeleteParameter", {"Name": f"/{name}"}
    yield "ssm:DeleteParameters", {"Names": [f"/{name}"]}
    for verb in ("Label", "Unlabel"):
        yield f"ssm:{verb}ParameterVersion", {"Name": f"/{name}", "ParameterVersion": 1, "Labels": ["x"]}


def arns(name, region):
    return (
        f"arn:aws:secretsmanager:{region}:{ACCOUNT}:secret:{name}",
        f"arn:aws:ssm:{region}:{ACCOUNT}:parameter/{name}",
    )


def delete(node, name):
    node.client().delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    node.client(service="ssm").delete_parameter(Name=f"/{name}")


@pytest.fixture(scope="module", params=["standby", pytest.param("promoted", marks=LONG)])
def pair(request, tmp_path_factory):
    with running_regions(tmp_path_factory.mktemp("regions"), options=("--audit", "true")) as regions:
        share_accounts(regions)
        regions.moved = populate(regions)
        regions.admin = create_user(regions, "admin", EVERYTHING)
        deny = {**EVERYTHING, "Effect": "Deny", "Condition": {"StringEquals": {"aws:RequestedRegion": HOME}}}
        regions.denied = create_user(regions, "denied", EVERYTHING, deny)
        regions.is_promoted = request.param == "promoted"
        regions.home.kill()
        if regions.is_promoted:
            promote(regions)
        yield regions


@LONG
def test_answers_have_the_signed_region_and_mark_replicas(pair):
    for signed, named in product((HOME, AWAY), (None, HOME, AWAY)):
        for action, members in calls_by_id(*(arns("app/db", named) if named else ("app/db", "/app/db"))):
            if not action.removeprefix("ssm:").startswith(("Get", "Batch", "Describe", "List")):
                continue
            answer = send(signing_for(signed, pair.away), action, members, pair.admin)
            text = answer.body.decode()
            assert answer.status == 200 and "ErrorCode" not in text, (action, text)
            assert text.count('"ARN"') == text.count(f":{signed}:"), (action, text)
            is_failover = HOME in (signed, named)
            assert answer.headers.get("x-conclave-region") == (AWAY if is_failover else None)
            assert answer.headers.get("x-conclave-replica-of") == (
                HOME if is_failover and not pair.is_promoted else None
            )
    reference = {"Name": "/aws/reference/secretsmanager/app/db", "WithDecryption": True}
    assert send(pair.moved, "ssm:GetParameter", reference).body.decode().count(f":{HOME}:") == 2


@pytest.mark.parametrize("name", ["app/own", "other/own", "other/missing"])
@LONG
def test_no_operation_reaches_a_name_that_the_regions_do_not_share(pair, name):
    for node, calls in ((pair.moved, calls_by_name(name)), (pair.away, calls_by_id(*arns(name, HOME)))):
        for action, members in calls:
            found = [error_of(node, action, members, user) for user in (None, pair.admin, pair.denied)]
            assert found == [NOT_SERVED, NOT_SERVED, DENIED], (action, members)
    answer = call(pair.moved, None, "ExplainAccess", principal="admin", action=READ, resource=name)
    assert answer["decision"] != "allowed" and f"serving {HOME}'s requests" in answer["reason"]


def test_lists_and_not_found_work_inside_the_rule(pair):
    for action, members in (
        ("ListSecrets", {}),
        ("BatchGetSecretValue", {"Filters": [{"Key": "name", "Values": ["app", "other"]}]}),
        ("conclave:SearchSecrets", {}),
        ("conclave:SearchParameters", {}),
        ("ssm:DescribeParameters", {}),
        ("ssm:GetParametersByPath", {"Path": "/", "Recursive": True}),
    ):
        text = send(pair.moved, action, members).body.decode()
        assert "app/db" in text and "/own" not in text and AWAY not in text, (action, text)
    assert error_of(pair.moved, "GetSecretValue", {"SecretId": "app/none"}) == "ResourceNotFoundException"
    assert error_of(pair.moved, "ssm:GetParameter", {"Name": "/app/none"}) == "ParameterNotFound"
    assert error_of(pair.moved, "conclave:SearchSecrets", {"Prefix": "ssm:/app/"}) is None
    for prefix, error in (("app/none", None), ("other", NOT_SERVED)):
        assert error_of(pair.moved, "ListSecrets", {"Filters": [{"Key": "name", "Values": [prefix]}]}) == error
        assert error_of(pair.moved, "ssm:GetParametersByPath", {"Path": f"/{prefix}"}) == error
        for search in ("conclave:SearchSecrets", "conclave:SearchParameters"):
            assert error_of(pair.moved, search, {"Prefix": prefix}) == error


def test_an_empty_token_asks_for_the_first_page_of_a_path_outside_the_rule(pair):
    for action, members in (
        ("ssm:GetParametersByPath", {"Path": "/other"}),
        ("ssm:DescribeParameters", {"ParameterFilters": [{"Key": "Path", "Values": ["/other"]}]}),
    ):
        assert error_of(pair.moved, action, {**members, "NextToken": ""}) == NOT_SERVED, action


def test_the_local_items_of_a_batch_stay_local(pair):
    secret, parameter = arns("app/db", HOME)
    assert error_of(pair.away, "BatchGetSecretValue", {"SecretIdList": [secret, "other/own"]}) is None
    assert len(send(pair.away, "ssm:GetParameters", {"Names": [parameter, "/other/own"]}).json["Parameters"]) == 2


def test_writes_wait_for_the_promotion(pair):
    errors = [
        error_of(pair.moved, "CreateSecret", {"Name": "app/new", "ClientRequestToken": new_token()}),
        error_of(pair.moved, "ssm:PutParameter", {"Name": "/app/new", "Value": "1", "Type": "String"}),
        error_of(pair.moved, "PutSecretValue", {"SecretId": "app/db", **SECRET_OPERATIONS["PutSecretValue"]}),
        error_code(pair.moved.client(service="iam").create_user, UserName="new"),
    ]
    assert [error is None for error in errors] == [pair.is_promoted] * len(errors), errors


def test_regional_operations_and_other_signatures_are_refused(pair):
    for action in ("kms:ListKeys", "StopReplicationToReplica", "conclave:ReceiveInvocations", "conclave:ListRegions"):
        assert error_of(pair.moved, action, {}) == NOT_SERVED
    assert error_code(pair.moved.client(service="lambda").list_functions) == NOT_SERVED
    assert error_of(signing_for(THIRD, pair.away), "ListSecrets", {}) == "InvalidSignatureException"
    assert (
        error_of(pair.moved, "ListSecrets", {}, {**pair.admin, "SecretAccessKey": "x"}) == "InvalidSignatureException"
    )


def test_a_presigned_identity_is_accepted_and_recorded_with_both_regions(pair):
    url = pair.moved.client(service="sts").generate_presigned_url("get_caller_identity", HttpMethod="GET")
    with pair.away.connect() as connection:
        request = f"GET {url.removeprefix(pair.away.endpoint)} HTTP/1.1\r\nHost: {pair.away.host}\r\n\r\n"
        answer = connection.exchange(request.encode())
    assert answer.status == 200
    records = wait_for_records(pair.away, "GetCallerIdentity")
    [record] = [each for each in records if each["requestID"] == answer.headers["x-amzn-requestid"]]
    assert record["awsRegion"] == AWAY
    assert record["additionalEventData"] == {"signedRegion": HOME, "failoverRegion": HOME}


@LONG
def test_a_watch_reports_only_shared_items_and_values_stay_as_they_are(standby):
    moved = populate(standby)
    watch = {"Prefixes": [""], "ParameterPaths": ["/"], "WaitSeconds": 0}
    cursor = call(moved, None, "WatchSecrets", **watch)["Cursor"]
    value = json.dumps({"ARN": arns("app/db", AWAY)[0]}, separators=(",", ":"))
    create(standby.away, "app/local")
    delete(standby.away, "app/own")
    create(standby.home, "app/new", value)
    delete(standby.home, "app/db")
    wait_for_replicas(standby.away, "app/new", value)
    wait_for_replicas(standby.away, "app/db", None)
    answer = call(moved, None, "WatchSecrets", Cursor=cursor, **watch)
    for changes in (answer["Changes"], answer["ParameterChanges"]):
        assert {each["Name"].lstrip("/"): "Deleted" in each for each in changes} == {"app/new": False, "app/db": True}
        assert all(f":{HOME}:" in each["ARN"] for each in changes)
    assert moved.client().get_secret_value(SecretId="app/new")["SecretString"] == value


@LONG
def test_a_deny_for_the_former_primary_outlasts_the_promotion(standby):
    moved = populate(standby)
    key, _ = (create_key(node, "alias/app") for node in standby.nodes)
    arn = standby.home.client().create_secret(Name="app/key", SecretString="1", KmsKeyId="alias/app")["ARN"]
    wait_for_value(standby.away, "app/key", "1")
    conditions = {
        "aws:RequestedRegion": HOME,
        "secretsmanager:SecretId": arn,
        "secretsmanager:SecretPrimaryRegion": HOME,
        "kms:ViaService": f"secretsmanager.{HOME}.amazonaws.com",
        "kms:EncryptionContext:SecretARN": arn,
    }
    denies = [{"Condition": {"StringEquals": {name: value}}} for name, value in conditions.items()]
    denies += [{"Resource": arn}, {"Resource": f"arn:aws:kms:{HOME}:{ACCOUNT}:key/{key}"}]
    denies += [{"Resource": arn, "Condition": {"StringEquals": {"aws:RequestedRegion": AWAY}}}]
    users = [
        create_user(standby, f"user{number}", EVERYTHING, {**EVERYTHING, "Effect": "Deny", **deny})
        for number, deny in enumerate(denies)
    ]
    standby.home.kill()
    promote(standby)
    key_arn = f"arn:aws:kms:{HOME}:{ACCOUNT}:key/{key}"
    assert error_code(moved.client().create_secret, Name="app/new", KmsKeyId=key_arn) == NOT_SERVED
    for (user, deny), action in product(zip(users, denies), ("GetSecretValue", "PutSecretValue")):
        members = {"SecretId": "app/key", **SECRET_OPERATIONS[action]}
        assert error_of(standby.away, action, members, user) is None
        assert error_of(moved, action, members, user) == DENIED, deny
        assert error_of(standby.away, action, {**members, "SecretId": arn}, user) == DENIED, deny
        assert explain(standby.away, user["Arn"], f"secretsmanager:{action}", arn)["decision"] == "explicit_deny"


@LONG
def test_both_regions_must_allow_a_call_until_the_promotion(standby):
    moved = populate(standby)
    standby.create_replicated("requested", "1")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}})
    role = standby.home.client(service="iam").create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    users = [
        create_user(standby, name, {**EVERYTHING, "Condition": {"StringEquals": {"aws:RequestedRegion": regions}}})
        for name, regions in (("home", HOME), ("away", AWAY), ("both", [HOME, AWAY]))
    ]

    def successes(user):
        return [
            error_of(moved, "GetSecretValue", {"SecretId": "requested"}, user),
            error_code(client_with_credentials(moved, user, "iam").get_role, RoleName="app"),
            error_code(client_with_credentials(moved, user, "sts").assume_role, RoleArn=role, RoleSessionName="job"),
        ].count(None)

    assert [successes(user) for user in users] == [0, 0, 3]
    promote(standby)
    assert [successes(user) for user in users] == [0, 3, 3]


@LONG
def test_calls_need_a_rule_and_a_shared_account(standby):
    assert error_of(signing_for(HOME, standby.away), "ListSecrets", {}) == "InvalidSignatureException"
    moved = populate(standby)
    assert error_of(moved, "ListSecrets", {}, new_account_root(standby.away).credentials) == NOT_SERVED
    standby.region_command(standby.home, "standby", "remove", AWAY, "--yes")
    wait_for(lambda: error_of(moved, "ListSecrets", {}) == "InvalidSignatureException", ARRIVES_SECONDS, "the removal")


@LONG
def test_the_writer_follows_a_promotion_a_rejoin_and_a_switch_over(standby):
    moved = populate(standby)
    back = signing_for(AWAY, standby.home)
    read = ("GetSecretValue", {"SecretId": "app/db"})

    def check(primary, replica, name):
        create(primary, name)
        wait_for_replicas(replica, name)
        assert "x-conclave-replica-of" not in send(primary, *read).headers
        assert send(replica, *read).headers["x-conclave-replica-of"] == replica.region
        assert error_code(replica.client().create_secret, Name="app/refused") == NOT_SERVED

    check(back, moved, "app/first")
    promote(standby)
    wait_for(lambda: send(back, *read).status == 503, ARRIVES_SECONDS, "the takeover")
    standby.wait_until_delivered(standby.away)
    standby.region_command(standby.home, "rejoin", AWAY, "--accept-data-loss")
    missing = ("GetSecretValue", {"SecretId": "app/none"})
    wait_for(lambda: error_of(back, *missing) == "ResourceNotFoundException", ARRIVES_SECONDS, "the rejoin")
    check(moved, back, "app/second")
    done = switch_over(standby.away, standby.home)
    assert done.returncode == 0, done.stderr
    check(back, moved, "app/third")


@LONG
def test_a_person_signs_in_and_requests_access(standby, provider):
    for node in standby.nodes:
        enable(node, provider)
    moved = populate(standby)
    put_grant(standby.home, Team="dev", Pattern="app/*", Approvers="leads")
    wait_for(lambda: call(moved, None, "ListAccessGrants")["Grants"], ARRIVES_SECONDS, "the grant")
    person, lead = (Person(moved, provider, team).credentials for team in ("dev", "leads"))
    assert error_of(moved, "GetSecretValue", {"SecretId": "app/db"}, person) == DENIED
    request = call(moved, person, "CreateAccessRequest", Pattern="app/*", Reason="incident")["Request"]["RequestId"]
    assert "Request" in call(moved, lead, "ApproveAccessRequest", RequestId=request)
    assert error_of(moved, "GetSecretValue", {"SecretId": "app/db"}, person) is None
    assert error_of(moved, "GetSecretValue", {"SecretId": "app/own"}, person) == NOT_SERVED


@LONG
def test_only_a_failover_write_to_a_replica_advises_the_promotion(standby):
    moved = populate(standby)
    for action, members in (
        ("PutSecretValue", {"SecretId": "app/db", **SECRET_OPERATIONS["PutSecretValue"]}),
        ("ssm:PutParameter", {"Name": "/app/db", "Value": "x", "Type": "String", "Overwrite": True}),
    ):
        for node in (moved, standby.away):
            text = send(node, action, members).body.decode()
            assert "not permitted on a replica" in text and ("promote the standby" in text) == (node is moved), text
