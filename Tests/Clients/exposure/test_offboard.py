"""`conclave access offboard` ends a person's access, and lists what they still know."""

from __future__ import annotations

import base64
import json
import subprocess

import pytest

from support.admin import admin_json
from support.audit import AUDITED, block_audit_writes, wait_for_records
from support.cluster import Cluster
from support.exposure import (
    administrator,
    current_value,
    derived_session,
    enable_rotation,
    known,
    offboard,
    report,
    store_login,
    version_count,
)
from support.functions import policy
from support.grants import OnRequest, Person, access, call, new_folder, put_grant
from support.identities import client_with_credentials
from support.keys import allow_statement, make_key, new_account_root, outcome, user
from support.marks import LONG
from support.metrics import metrics
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure", "signin")

REVOKED = "UnrecognizedClientException"
BOTH_PLACES = pytest.mark.parametrize("place", ["laptop", pytest.param("node", marks=LONG)])


@BOTH_PLACES
def test_ends_sessions_grants_and_requests_and_lists_what_to_change(runner_server, provider, place):
    scene = OnRequest(runner_server, provider)
    person, colleague = scene.person, Person(runner_server, provider, scene.team)
    for grantee in (person.email, person.subject):
        put_grant(runner_server, Person=grantee, Pattern=scene.db)
    put_grant(runner_server, Person=colleague.email, Pattern=scene.api)
    request = scene.approved(scene.api)
    assert (person.read(scene.db), colleague.read(scene.api)) == ("ok", "ok")

    plan = offboard(runner_server, person.email.upper(), "--dry-run", "--rotate", place=place)
    assert "Would end 1 session, 2 grants and 1 request" in plan.stdout, plan
    assert person.read(scene.db) == "ok"

    done = offboard(runner_server, person.email, place=place)
    assert done.returncode == 0 and "Ended 1 session, 2 grants and 1 request" in done.stdout, done
    listed, remaining = done.stdout.split("Values that")[1].split("Until the provider disables them")
    assert scene.db in listed and scene.api not in listed and "The audit trail reaches back to 20" in listed
    assert f"read on {scene.pattern} to the team {scene.team}" in remaining
    assert "only with approval" in remaining and "conclave operator find-value" in listed
    assert (person.read(scene.db), colleague.read(scene.api)) == (REVOKED, "ok")
    assert scene.approver.see(request)["State"] == "ended"
    assert person.subject not in access(runner_server, "list").stdout
    assert known(runner_server, person.email, place) == {"db": "current"}


def test_lists_every_way_to_learn_a_value(runner_server, provider):
    person = administrator(runner_server, provider)
    names = ["get", "batch", "reference", "derived", "put", "relabelled", "described", "changed", "back", "partly"]
    folder = new_folder(runner_server, *names)
    root, ssm, own_ssm = runner_server.client(), runner_server.client(service="ssm"), person.login.client("ssm")
    for name in ("path/one", "history", "ciphertext", "undecrypted"):
        ssm.put_parameter(Name=f"/{folder}/{name}", Type="SecureString", Value="value", KeyId=make_key(runner_server))
    root.put_secret_value(SecretId=f"{folder}/partly", SecretString='{"token": "first", "key": "constant"}')

    seen = {
        name: person.sm.get_secret_value(SecretId=f"{folder}/{name}") for name in ("get", "changed", "back", "partly")
    }
    person.sm.batch_get_secret_value(SecretIdList=[f"{folder}/batch", f"{folder}/absent"])
    own_ssm.get_parameter(Name=f"/aws/reference/secretsmanager/{folder}/reference", WithDecryption=True)
    own_ssm.get_parameters_by_path(Path=f"/{folder}/path", WithDecryption=True)
    own_ssm.get_parameter_history(Name=f"/{folder}/history", WithDecryption=True)
    own_ssm.get_parameter(Name=f"/{folder}/undecrypted")
    encrypted = own_ssm.get_parameter(Name=f"/{folder}/ciphertext")["Parameter"]
    person.login.client("kms").decrypt(
        CiphertextBlob=base64.b64decode(encrypted["Value"]), EncryptionContext={"PARAMETER_ARN": encrypted["ARN"]}
    )
    own_ssm.put_parameter(Name=f"/{folder}/written", Type="SecureString", Value="value", KeyId=make_key(runner_server))
    person.sm.create_secret(Name=f"{folder}/created", SecretString="value", KmsKeyId=make_key(runner_server))
    person.sm.put_secret_value(SecretId=f"{folder}/put", SecretString="value")
    (version,) = person.sm.describe_secret(SecretId=f"{folder}/relabelled")["VersionIdsToStages"]
    person.sm.update_secret_version_stage(SecretId=f"{folder}/relabelled", VersionStage="blue", MoveToVersionId=version)
    person.sm.describe_secret(SecretId=f"{folder}/described")
    derived = derived_session(runner_server, person)
    client_with_credentials(runner_server, derived).get_secret_value(SecretId=f"{folder}/derived")
    iam = runner_server.client(service="iam")
    owner = user(runner_server).arn.rsplit("/", 1)[1]
    iam.delete_access_key(
        UserName=owner, AccessKeyId=iam.list_access_keys(UserName=owner)["AccessKeyMetadata"][0]["AccessKeyId"]
    )
    kept, deleted = (person.login.client("iam").create_access_key(UserName=owner)["AccessKey"] for _ in range(2))
    iam.delete_access_key(UserName=owner, AccessKeyId=deleted["AccessKeyId"])

    for name in ("changed", "back"):
        root.put_secret_value(SecretId=f"{folder}/{name}", SecretString="another")
    root.put_secret_value(SecretId=f"{folder}/back", SecretString=seen["back"]["SecretString"])
    root.put_secret_value(SecretId=f"{folder}/partly", SecretString='{"token": "second", "key": "constant"}')

    current = [
        "get",
        "batch",
        "reference",
        "derived",
        "put",
        "created",
        "back",
        "one",
        "history",
        "ciphertext",
        "written",
    ]
    assert known(runner_server, person.email) == {**dict.fromkeys(current, "current"), "partly": "partly-changed"}
    (key,) = report(runner_server, person.subject)["exposure"]["access_keys"]
    assert (key["access_key_id"], key["user"].rsplit("/", 1)[1]) == (kept["AccessKeyId"], owner)
    assert outcome(client_with_credentials(runner_server, derived).list_secrets) == REVOKED


@LONG
@BOTH_PLACES
def test_lists_the_grants_that_they_gave(runner_server, provider, place):
    person, name = administrator(runner_server, provider), new_name("given")
    owner = user(runner_server).arn.rsplit("/", 1)[1]
    put_grant(runner_server, Team=name, Pattern="by-another/*")
    for words in (
        ("access", "grant", "--person", f"{name}@Example.org", "--admin"),
        ("access", "grant", "--team", name, "--read", "ssm:/kept/*"),
        ("access", "grant", "--team", name, "--read", "revoked/*"),
        ("access", "grant", "--user", owner, "--write", "kept/*"),
        ("sign-in", "grant", "--email", f"{name}@example.org", "--role", name),
    ):
        done = person.run(*words)
        assert done.returncode == 0, done
    access(runner_server, "revoke", "--team", name, "--read", "revoked/*")
    assert f"admin to the person {name}@example.org" in offboard(runner_server, person.email, place=place).stdout
    given = report(runner_server, person.email, place=place)["exposure"]["given_grants"]
    assert [(grant["right"], grant["name"], grant.get("pattern")) for grant in given] == [
        ("admin", f"{name}@example.org", None),
        ("read", name, "ssm:/kept/*"),
        ("sign-in", f"{name}@example.org", None),
        ("write", owner, "kept/*"),
    ]


@LONG
@BOTH_PLACES
def test_takes_only_a_verified_name_of_one_person(runner_server, provider, place):
    folder = new_folder(runner_server, "own", "foreign")
    person = administrator(runner_server, provider)
    impostor = administrator(runner_server, provider, email=person.email, email_verified=False, name=person.email)
    person.read(f"{folder}/own"), impostor.read(f"{folder}/foreign")
    assert known(runner_server, person.email, place) == {"own": "current"}
    assert known(runner_server, impostor.subject, place) == {"foreign": "current"}

    unverified = administrator(runner_server, provider, email=f"eve-{place}@example.org", email_verified=False)
    message = refusal(offboard(runner_server, unverified.email, place=place))
    assert "not a verified name" in message and unverified.subject in message
    assert "did you mean" in refusal(offboard(runner_server, person.email.replace("example", "exmple"), place=place))

    successor = administrator(runner_server, provider, email=person.email)
    message = refusal(offboard(runner_server, person.email, place=place))
    assert "2 people" in message and person.subject in message and successor.subject in message
    namesake = administrator(runner_server, provider, name=person.subject)
    assert report(runner_server, person.subject, place=place)["access"]["sessions"] == 1
    assert outcome(namesake.sm.list_secrets) == "ok"
    assert person.read(f"{folder}/own") == REVOKED
    assert [one.read(f"{folder}/own") for one in (successor, impostor, unverified)] == ["ok"] * 3
    assert known(runner_server, person.subject, place) == {"own": "current"}


@pytest.mark.parametrize("has_session", [False, pytest.param(True, marks=LONG)])
def test_keeps_the_grants_to_an_address_that_a_successor_has(runner_server, provider, has_session):
    person = administrator(runner_server, provider)
    successor = administrator(runner_server, provider, email=person.email)
    if not has_session:
        successor.login.sign_out()
    put_grant(runner_server, Person=person.email, Pattern="successor/*")
    put_grant(runner_server, Person=person.subject, Pattern="leaver/*")
    ended = report(runner_server, person.subject)["access"]
    assert [grant["pattern"] for grant in ended["grants"]] == ["leaver/*"]
    assert [grant["pattern"] for grant in ended["remaining"] if grant["kind"] == "person"] == ["successor/*"]
    assert ended["shared_addresses"] == [person.email] and person.email in access(runner_server, "list").stdout


@pytest.mark.parametrize(
    "read_actions, compared",
    [
        ((), set()),
        pytest.param(("secretsmanager:GetSecretValue", "ssm:GetParameter"), {"plain"}, marks=LONG),
        pytest.param(("secretsmanager:GetSecretValue", "ssm:GetParameter", "kms:*"), {"plain", "keyed"}, marks=LONG),
    ],
)
def test_compares_only_the_values_that_the_caller_may_read(runner_server, provider, read_actions, compared):
    person, folder, key = administrator(runner_server, provider), new_name("guesses"), make_key(runner_server)
    sm, ssm, own_ssm = runner_server.client(), runner_server.client(service="ssm"), person.login.client("ssm")
    expected = {}
    for kind, secret_key, parameter_key in (("plain", {}, {}), ("keyed", {"KmsKeyId": key}, {"KeyId": key})):
        for guess in ("right", "wrong"):
            name = f"{folder}/{kind}-{guess}"
            sm.create_secret(Name=name, SecretString="right", **secret_key)
            person.sm.put_secret_value(SecretId=name, SecretString=guess, VersionStages=["guess"])
            parameter = {"Name": f"/{name}", "Type": "SecureString", "Overwrite": True, **parameter_key}
            own_ssm.put_parameter(Value=guess, **parameter)
            ssm.put_parameter(Value="right", **parameter)
            if kind not in compared:
                expected |= {name: "labelled", f"ssm:/{name}": "not-compared"}
            elif guess == "right":
                expected |= {name: "current", f"ssm:/{name}": "current"}
            else:
                expected[name] = "labelled"
    caller = user(runner_server, "conclave:ListExposedValues", *read_actions).credentials
    values = call(runner_server, caller, "ListExposedValues", subject=person.subject, session_names=[person.email])[
        "values"
    ]
    assert {value["name"]: value["state"] for value in values} == expected
    assert {value["not_rotatable_reason"] for value in values} == {"its rotation is off", "it is a parameter"}


@LONG
def test_lists_what_was_read_under_an_earlier_address(runner_server, provider):
    folder = new_folder(runner_server, "before", "after")
    person = administrator(runner_server, provider)
    person.read(f"{folder}/before")
    put_grant(runner_server, Person=person.subject, Pattern=f"{folder}/after")
    provider.add_person(person.subject, email="married@example.org", email_verified=True)
    person.sign_in().read(f"{folder}/after")
    for name in ("married@example.org", person.subject):
        assert known(runner_server, name) == {"before": "current", "after": "current"}
    assert report(runner_server, "married@example.org")["access"]["sessions"] == 2


@LONG
def test_finds_the_grants_of_a_person_without_a_session(runner_server, provider):
    put_grant(runner_server, Person="newcomer@example.org", Pattern="new/*")
    assert "1 grant" in offboard(runner_server, "newcomer@example.org").stdout
    assert "nobody called" in refusal(offboard(runner_server, "newcomer@example.org"))
    person = administrator(runner_server, provider, email="o'neil@example.org")
    put_grant(runner_server, Person=person.email, Pattern="new/*")
    granted = conclave(
        "sign-in", "grant", "--email", person.email, "--role", "own", **runner_server.client_environment()
    )
    assert granted.returncode == 0, granted.stderr
    person.login.sign_out()
    done = offboard(runner_server, person.subject)
    assert "0 sessions, 1 grant" in done.stdout and "sign-in as the role own to the person o'neil@" in done.stdout, done


@LONG
def test_each_step_needs_its_own_right_and_a_failure_stops_no_other(runner_server, provider):
    secret = f"{new_folder(runner_server, 'token')}/token"
    enable_rotation(runner_server, secret)
    person = administrator(runner_server, provider)
    put_grant(runner_server, Person=person.email, Pattern=secret)
    person.read(secret)

    def offboard_with(*actions: str) -> subprocess.CompletedProcess:
        key = user(runner_server, *actions).credentials
        variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
        return offboard(runner_server, person.email, "--rotate", **variables)

    assert "conclave:DescribePerson" in refusal(offboard_with())
    done = offboard_with("conclave:DescribePerson", "conclave:ListExposedValues", "conclave:EndSignInSessions")
    assert done.returncode == 1 and "Ended 1 session, 0 grants" in done.stdout and secret in done.stdout, done
    assert "conclave:DeleteAccessGrant" in done.stderr and "secretsmanager:RotateSecret" in done.stderr
    assert (person.read(secret), version_count(runner_server, secret)) == (REVOKED, 1)


@LONG
def test_a_laptop_covers_its_own_account_and_a_node_covers_all(runner_server, provider):
    other = new_account_root(runner_server)
    person = administrator(runner_server, provider)
    person.read(f"{new_folder(runner_server, 'near')}/near")
    key = other.kms.create_key(Policy=policy(*(allow_statement(who, "kms:*") for who in (other.arn, ACCOUNT))))
    far = other.sm.create_secret(Name="far", SecretString="value", KmsKeyId=key["KeyMetadata"]["Arn"])["ARN"]
    other.sm.put_resource_policy(SecretId=far, ResourcePolicy=policy(allow_statement(ACCOUNT, "secretsmanager:*")))
    assert person.read(far) == "ok"
    assert known(runner_server, person.email) == {"near": "current"}
    assert known(runner_server, person.email, "node") == {"near": "current", "far": "current"}
    assert "nobody called" in json.dumps(call(runner_server, other.credentials, "DescribePerson", person=person.email))
    hidden = call(
        runner_server, other.credentials, "ListExposedValues", subject=person.subject, session_names=[person.email]
    )
    assert hidden["values"] == []

    assert "Grant" in call(
        runner_server, other.credentials, "PutAccessGrant", Person=person.email, Right="read", Pattern="*"
    )
    assert "only your account" in offboard(runner_server, person.email).stdout
    (grant,) = report(runner_server, person.email, place="node")["access"]["grants"]
    assert grant["account"] in other.arn and call(runner_server, other.credentials, "ListAccessGrants")["Grants"] == []


@LONG
def test_merges_the_pages_of_a_long_trail(runner_server, provider):
    person, folder = administrator(runner_server, provider), new_name("many")
    ssm = person.login.client("ssm")
    for number in range(520):
        ssm.put_parameter(Name=f"/{folder}/{number}", Type="String", Value="value")
    ssm.get_parameter(Name=f"/{folder}/0")
    assert len(report(runner_server, person.email)["exposure"]["values"]) == 520


@LONG
@pytest.mark.parametrize("place", ["laptop", "node"])
def test_rotates_until_no_known_password_logs_in(runner_server, provider, database, place):
    folder = new_folder(runner_server, "token", "manual", "unread")
    logins = [
        store_login(runner_server, database, f"{folder}/{users}", users)
        for users in ("single-user", "alternating-users")
    ]
    for name in ("token", "unread"):
        enable_rotation(runner_server, f"{folder}/{name}")
    person = administrator(runner_server, provider)
    names = ("token", "single-user", "alternating-users", "manual")
    assert {person.read(f"{folder}/{name}") for name in names} == {"ok"} and all(map(database.accepts, logins))

    done = offboard(runner_server, person.email, "--rotate", place=place)
    assert done.returncode == 0, done
    assert not any(map(database.accepts, logins))
    assert database.accepts(json.loads(current_value(runner_server, f"{folder}/alternating-users")))
    assert [version_count(runner_server, f"{folder}/{name}") for name in (*names, "unread")] == [2, 2, 3, 1, 1]
    assert "change by hand: its rotation is off" in done.stdout and known(runner_server, person.email) == {
        "manual": "current"
    }


@LONG
def test_reports_a_rotation_that_fails(runner_server, provider, database):
    secret = new_name("broken")
    login = store_login(runner_server, database, secret, "single-user")
    database.set_password(login.with_changes(password="changed behind its back"))
    person = administrator(runner_server, provider)
    person.read(secret)
    for place in ("laptop", "node"):
        done = offboard(runner_server, person.email, "--rotate", place=place)
        assert done.returncode == 1 and f"Cannot rotate {secret}: its rotation fails" in done.stderr, done
        assert secret in done.stdout and "Rotated" not in done.stdout


@LONG
def test_says_when_the_trail_was_off_or_a_node_is_missing(tmp_path, provider):
    cluster = Cluster(tmp_path)
    try:
        cluster.start()
        node, (lost, _) = cluster.leader_and_others()
        enable(node, provider)
        person = administrator(node, provider)
        admin_json(node, "audit", "enable")
        admin_json(node, "audit", "disable")
        wait_for(lambda: "The audit trail is off" in offboard(node, person.email, "--dry-run").stderr, 60, "the switch")
        assert offboard(node, person.email, "--dry-run").returncode == 2
        admin_json(node, "audit", "enable")
        done = offboard(node, person.email, "--dry-run")
        assert done.returncode == 2 and "The audit trail was off from" in done.stderr, done
        lost.kill()
        done = offboard(node, person.email)
        assert done.returncode == 2 and f"Records of node {cluster.number(lost)} may be missing" in done.stderr, done
        assert "Ended 1 session" in done.stdout
    finally:
        cluster.end()


@LONG
@pytest.mark.parametrize("on_failure, status", [("refuse", 0), ("continue", 2)])
def test_an_audit_gap_counts_only_if_calls_were_answered(tmp_path, provider, on_failure, status):
    node = Node(tmp_path, options=(*AUDITED, "--audit-on-failure", on_failure))
    try:
        node.init()
        enable(node.start(), provider)
        person = administrator(node, provider)
        blocker = block_audit_writes(node)
        wait_for(
            lambda: node.call("ListSecrets", {}).status and metrics(node)["conclave_audit_failing"], 60, "the failure"
        )
        node.call("ListSecrets", {})
        blocker.rmdir()
        wait_for(lambda: not metrics(node)["conclave_audit_failing"], 60, "the recovery")
        wait_for_records(node, "AuditGap")
        done = offboard(node, person.email, "--dry-run", place="node")
        assert (done.returncode, "lacks records" in done.stderr) == (status, status == 2), done
    finally:
        node.end()


def test_usage_tells_people_apart_and_filters_by_one(runner_server, provider):
    folder = new_folder(runner_server, "shared", "private")
    first, second = (administrator(runner_server, provider) for _ in range(2))
    first.read(f"{folder}/shared"), second.read(f"{folder}/shared"), second.read(f"{folder}/private")
    (secret,) = admin_json(runner_server, "secret", "usage", f"{folder}/shared")[0]["secrets"]
    assert secret["readers"] == sorted([first.login.arn, second.login.arn])
    (secret,) = admin_json(runner_server, "secret", "usage", "--principal", first.email)[0]["secrets"]
    assert (secret["name"], secret["readers"]) == (f"{folder}/shared", [first.login.arn])
