"""Rotation follows a promotion, and a primary that starts again waits for its standby."""

from __future__ import annotations

import base64
import hashlib
import json
import random
import sys
from pathlib import Path

import pytest

from support.audit import wait_for_records
from support.copies import command_output, run
from support.databases import Login, PostgreSQL, running_database
from support.explain import READ, explain
from support.findings import findings_with_code, status, wait_for_finding, wait_for_no_finding
from support.functions import (
    STEPS,
    Invocation,
    command,
    make_role,
    policy,
    register,
    rotation,
    wait_for_event,
    zip_archive,
)
from support.marks import LONG
from support.node import Node
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.runner import running_runner
from support.standby import secret_value, wait_for_value
from support.standby_rotation import CONFLICT, promote, resume, rotated_secret, wait_for_copies
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "rotation")

ROLE_DENIED = "standby-function-role-denied"


def function_names(node: Node) -> list[str]:
    return [function["FunctionName"] for function in node.client(service="lambda").list_functions()["Functions"]]


@LONG
def test_resume_starts_a_dormant_rotation_with_the_copy_of_its_function(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    code = zip_archive({"bootstrap": random.Random(1).randbytes(500_000)})
    administrator = f"arn:aws:secretsmanager:{HOME}:123456789012:secret:prod/admin-abcdef"
    function = register(home, "any", code=code, variables={"ADMIN": administrator}, FunctionName="f")
    arn = rotated_secret(home, "prod/db", function)
    functions = home.client(service="lambda")
    functions.remove_permission(FunctionName="f", StatementId="for-rotation")
    functions.add_permission(
        FunctionName="f",
        StatementId="one-secret",
        Action="lambda:InvokeFunction",
        Principal="secretsmanager.amazonaws.com",
        SourceArn=arn,
    )
    wait_for_copies(prod_regions)
    assert function_names(away) == []
    home.kill()

    promote(prod_regions, away, HOME)
    assert (rotation(away, "prod/db")["State"], rotation(away, "prod/db")["Dormant"]) == ("off", True)
    assert "off, dormant" in command(away, "rotation", "list").stdout
    output = resume(away, "--no-wait")
    assert (output["taken_over_count"], output["dormant"]) == (1, [])
    assert function_names(away) == ["f"]
    described = away.client().describe_secret(SecretId="prod/db")
    assert described["RotationEnabled"] and described["RotationLambdaARN"] == function.replace(HOME, AWAY)

    away.client().rotate_secret(SecretId="prod/db")
    step = Invocation(away, "f")
    settings = step.invocation["Function"]
    assert settings["Environment"]["Variables"] == {"ADMIN": administrator.replace(HOME, AWAY)}
    assert settings["CodeSha256"] == base64.b64encode(hashlib.sha256(code).digest()).decode()


@LONG
def test_a_rotation_that_runs_in_neither_region_is_a_finding_in_both(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    function = register(home, FunctionName="f")
    for name in ("prod/kept", "prod/cancelled"):
        rotated_secret(home, name, function)
    wait_for_copies(prod_regions)
    promote(prod_regions, away, HOME)
    prod_regions.wait_until_delivered(away)
    prod_regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    assert ": 2." in wait_for_finding(away, "rotation-dormant")["text"]
    wait_for_finding(home, "rotation-in-neither-region")
    away.client().cancel_rotate_secret(SecretId="prod/cancelled")
    wait_for(lambda: "Dormant" not in rotation(home, "prod/cancelled"), ARRIVES_SECONDS, "the cancellation")

    # The dormancy survives a promotion back, and the former primary then uses its own function.
    promote(prod_regions, home, AWAY)
    prod_regions.wait_until_delivered(home)
    prod_regions.region_command(away, "rejoin", HOME, "--accept-data-loss")
    wait_for_finding(away, "rotation-in-neither-region")
    assert resume(home)["taken_over_count"] == 1
    wait_for_no_finding(away, "rotation-in-neither-region")
    assert [rotation(home, name)["State"] for name in ("prod/kept", "prod/cancelled")] == ["idle", "off"]


@LONG
def test_a_request_to_end_a_login_that_a_takeover_loses_stays_a_finding(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    rotated_secret(home, "prod/db", register(home, FunctionName="f"))
    wait_for_copies(prod_regions)
    request = {"SecretId": "prod/db", "ClientRequestToken": "1" * 32, "EndPrevious": True}
    prod_regions.cut()
    assert home.call("RotateSecret", request).status == 200
    promote(prod_regions, away, HOME)
    prod_regions.heal()
    prod_regions.wait_until_delivered(away)
    prod_regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_finding(home, "rotation-in-neither-region")
    assert "has lost the request" in wait_for_finding(home, "old-login-works")["advice"]

    resume(away, "--no-wait")
    assert away.call("RotateSecret", request).status == 200
    while rotation(away, "prod/db")["EndPrevious"]["OldLogin"] != "ended":
        Invocation(away, "f").perform_step("new").end()
    wait_for_no_finding(home, "old-login-works")


@LONG
def test_ordinary_and_detached_replicas_do_not_become_dormant(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    function = register(home, FunctionName="f")
    for name in ("promoted", "detached"):
        rotated_secret(home, name, function)
        home.client().replicate_secret_to_regions(SecretId=name, AddReplicaRegions=[{"Region": AWAY}])
        prod_regions.wait_for_status(name, "InSync")
    away.client().stop_replication_to_replica(SecretId="detached")
    promote(prod_regions, away, HOME)

    register(away, FunctionName="f")
    assert not [finding for finding in status(away)["findings"] if finding["code"].startswith("rotation-")]
    assert resume(away) == {"done": True}
    for name in ("promoted", "detached"):
        assert rotation(away, name)["State"] == "off" and "Dormant" not in rotation(away, name)


@LONG
def test_resume_runs_only_the_functions_that_the_primary_had_at_the_promotion(tmp_path: Path) -> None:
    regions = Regions(tmp_path, options=("--audit", "true"))
    try:
        home, away = regions.home, regions.away
        share_accounts(regions)
        regions.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")
        role = make_role(home)
        for name in ("frozen", "different", "uncopied", "deleted"):
            rotated_secret(home, f"prod/{name}", register(home, FunctionName=name, Role=role))
        functions = home.client(service="lambda")
        functions.delete_function(FunctionName="uncopied")
        wait_for_copies(regions)
        for name in ("different", "uncopied"):
            register(away, "conclave.postgresql-single-user", FunctionName=name, Role=role)

        # The former primary keeps sending while the standby, which has promoted, cannot tell it so.
        regions.cut()
        promote(regions, away, HOME)
        functions.update_function_configuration(FunctionName="frozen", Role=make_role(home))
        regions.heal()
        regions.wait_until_delivered(away)
        assert ": 4." in wait_for_finding(away, "rotation-dormant")["text"]
        away.client().delete_secret(SecretId="prod/deleted")
        wait_for(lambda: ": 3." in findings_with_code(away, "rotation-dormant")[0]["text"], ARRIVES_SECONDS, "3 left")

        output = resume(away)
        assert [(function["arn"].split(":")[-1], function["role"]) for function in output["functions"]] == [
            ("frozen", role)
        ]
        different, uncopied = (problem["detail"] for problem in output["dormant"])
        assert "differs" in different and "no copy" in uncopied
        for action in ("FunctionCopyStored", "FunctionCopyActivated"):
            assert role in json.dumps(wait_for_records(away, action))
        output = resume(away, "--use-own-functions", "--no-wait")
        assert (output["taken_over_count"], output["dormant"]) == (2, [])
        wait_for_no_finding(away, "rotation-dormant")
        away.client().restore_secret(SecretId="prod/deleted")
        assert "dormant" not in resume(away, "--no-wait")
    finally:
        regions.end()


@LONG
def test_a_newer_copy_replaces_an_activated_one(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    rotated_secret(home, "prod/db", register(home, FunctionName="f"))
    wait_for_copies(prod_regions)
    for source, target in ((home, away), (away, home)):
        prod_regions.region_command(source, "switch-over", "--to", target.region)
    variables = {"Variables": {"NEW": "1"}}
    home.client(service="lambda").update_function_configuration(FunctionName="f", Environment=variables)
    prod_regions.region_command(home, "switch-over", "--to", AWAY)
    assert away.client(service="lambda").get_function_configuration(FunctionName="f")["Environment"] == variables
    assert rotation(away, "prod/db")["State"] == "idle"


@LONG
def test_activating_a_copy_respects_the_accounts_limit(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    role = make_role(home)
    rotated_secret(home, "prod/db", register(home, FunctionName="f", Role=role))
    wait_for_copies(prod_regions)
    functions = away.client(service="lambda")
    for number in range(1000):
        functions.create_function(
            FunctionName=f"own-{number}", Runtime="provided.al2023", Handler="conclave.generated", Role=role, Code={}
        )
    promote(prod_regions, away, HOME)
    assert "no room" in resume(away)["dormant"][0]["detail"]
    functions.delete_function(FunctionName="own-0")
    assert resume(away)["dormant"] == []


@LONG
def test_a_superseded_secret_that_is_freed_can_resume_its_rotation(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    rotated_secret(home, "prod/db", register(home, FunctionName="f"))
    wait_for_copies(prod_regions)
    promote(prod_regions, away, HOME)
    prod_regions.wait_until_delivered(away)
    assert not findings_with_code(home, "rotation-in-neither-region")
    # The standby may have taken over before it confirmed the primary's role.
    assert resume(home).keys() - {"awaited_regions"} == {"done"}
    away.kill()
    home.client().stop_replication_to_replica(SecretId="prod/db")
    wait_for_finding(home, "rotation-dormant")
    assert resume(home)["taken_over_count"] == 1 and rotation(home, "prod/db")["State"] == "idle"


@LONG
def test_a_generated_role_reaches_only_its_secrets_replicas_in_other_regions(
    prod_regions: Regions, tmp_path: Path
) -> None:
    home, away = prod_regions.home, prod_regions.away
    for node in (home, away):
        kms = node.client(service="kms")
        kms.create_alias(AliasName="alias/prod", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    home.client().create_secret(Name="prod/db", SecretString="first", KmsKeyId="alias/prod")
    secrets = ["--secret", "prod/db", "--secret", "prod/team/*"]
    created = command(home, "function", "create", "f", "--kind", "generated", *secrets)
    assert created.returncode == 0, created.stderr
    home.client().create_secret(Name="prod/team/db", SecretString="first", KmsKeyId="alias/prod")
    away.client().create_secret(Name="prod/team/own", SecretString="first")
    names = ("prod/db", "prod/team/db")

    with running_runner(home, tmp_path / "home"):
        for name in names:
            version = home.client().rotate_secret(SecretId=name, RotationLambdaARN=created.stdout.strip())["VersionId"]
            wait_for_event(home, name, version, "succeeded")
    wait_for_copies(prod_regions)
    assert findings_with_code(away, ROLE_DENIED) == []
    home.kill()
    assert "the inline policy rotation" not in prod_regions.region_command(away, "promote", "--from", HOME, "--dry-run")
    promote(prod_regions, away, HOME)
    resume(away)
    with running_runner(away, tmp_path / "away"):
        for name in names:
            version = away.client().rotate_secret(SecretId=name)["VersionId"]
            event = wait_for_event(away, name, version, "succeeded", "stepFailed")
            assert event["Kind"] == "succeeded", event["Detail"]
    assert explain(away, f"role/f@{HOME}", READ, "prod/team/own")["decision"] != "allowed"


@LONG
def test_a_generated_roles_pattern_follows_the_functions_name_in_other_regions(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    role = make_role(home)
    created = command(home, "function", "create", "f", "--kind", "generated", "--secret", "team/*")
    assert created.returncode == 0, created.stderr
    wait_for_copies(prod_regions)
    for name in "fg":
        rotated_secret(away, f"team/{name}", register(away, FunctionName=name, Role=role))
    assert explain(away, f"role/f@{HOME}", READ, "team/f")["decision"] == "allowed"
    assert explain(away, f"role/f@{HOME}", READ, "team/g")["decision"] != "allowed"


@LONG
def test_a_role_that_would_fail_in_the_standby_is_reported(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    for node in (home, away):
        kms = node.client(service="kms")
        kms.create_alias(AliasName="alias/prod", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    role = make_role(home)

    def allow(*secrets: str, via: str = HOME) -> None:
        arns = [f"arn:aws:secretsmanager:{secret}" for secret in (f"{HOME}:*", *secrets)]
        condition = {"StringLike": {"kms:ViaService": f"secretsmanager.{via}.amazonaws.com"}}
        document = policy(
            {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": arns},
            {"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Condition": condition},
        )
        home.client(service="iam").put_role_policy(
            RoleName=role.split("/")[-1], PolicyName="work", PolicyDocument=document
        )

    def wait_for_text(text: str) -> None:
        wait_for(lambda: text in json.dumps(findings_with_code(away, ROLE_DENIED)), ARRIVES_SECONDS, text, every=0.5)

    allow(f"{AWAY}:*:secret:prod/a-*")
    function = register(home, Role=role)
    for name in ("prod/a", "prod/b"):
        rotated_secret(home, name, function)
    home.client().update_secret(SecretId="prod/b", KmsKeyId="alias/prod")
    wait_for_text(f"secretsmanager:DescribeSecret on arn:aws:secretsmanager:{AWAY}:123456789012:secret:prod/b-")
    wait_for(
        lambda: ROLE_DENIED in run(home, "region", "standby", "check").stdout, ARRIVES_SECONDS, "the check", every=0.5
    )
    assert f"its role {role} is not allowed" in prod_regions.region_command(
        home, "switch-over", "--to", AWAY, "--dry-run"
    )
    allow(f"{AWAY}:*")
    wait_for_text("is not allowed kms:GenerateDataKey")
    allow(f"{AWAY}:*", via="*")
    wait_for_no_finding(away, ROLE_DENIED)


@LONG
def test_a_removed_rules_functions_keep_following(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    role = make_role(home)
    rotated_secret(home, "prod/db", register(home, FunctionName="f", Role=role))
    own_function = register(away, FunctionName="f", Role=role)
    wait_for_copies(prod_regions)
    prod_regions.region_command(home, "standby", "remove", AWAY)
    wait_for(lambda: HOME not in prod_regions.region_command(away, "standby", "list"), ARRIVES_SECONDS, "the removal")
    home.client(service="lambda").update_function_configuration(
        FunctionName="f", Environment={"Variables": {"AB": "1"}}
    )
    # Names the subject, since the finding of the marker in `wait_for_copies` may not have ended yet.
    wait_for_finding(away, CONFLICT, f"{own_function} from {HOME}")


@LONG
def test_a_copys_variables_follow_the_standbys_alias(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    keys = []
    for node in (home, away):
        kms = node.client(service="kms")
        keys.append(kms.create_key()["KeyMetadata"]["Arn"])
        kms.create_alias(AliasName="alias/prod", TargetKeyId=keys[-1])
    rotated_secret(home, "prod/db", register(home, variables={"TOKEN": "t"}, FunctionName="f", KMSKeyArn=keys[0]))
    wait_for_copies(prod_regions)
    kms.disable_key(KeyId=keys[1])
    wait_for_finding(away, "standby-function-key-missing")
    new_key = kms.create_key()["KeyMetadata"]["Arn"]
    kms.update_alias(AliasName="alias/prod", TargetKeyId=new_key)
    wait_for_no_finding(away, "standby-function-key-missing")

    promote(prod_regions, away, HOME)
    kms.disable_key(KeyId=new_key)
    assert "alias/prod" in resume(away)["dormant"][0]["detail"]
    kms.enable_key(KeyId=new_key)
    assert resume(away)["dormant"] == []


def test_resume_finishes_an_interrupted_rotation(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    function = register(home, "conclave.postgresql-single-user", FunctionName="f")
    rotated_secret(home, "prod/db", function)
    version = home.client().rotate_secret(SecretId="prod/db")["VersionId"]
    Invocation(home, "f").perform_step("second").end()
    wait_for_copies(prod_regions)
    home.kill()
    promote(prod_regions, away, HOME)
    resume(away, "--no-wait")
    for step in STEPS:
        invocation = Invocation(away, "f")
        assert (invocation.event["Step"], invocation.event["ClientRequestToken"]) == (step, version)
        invocation.perform_step("second").end()
    assert secret_value(away, "prod/db") == "second" and "Login" not in rotation(away, "prod/db")


@LONG
def test_variables_under_a_kms_key_wait_for_the_standbys_key(prod_regions: Regions) -> None:
    def create_key(node: Node) -> str:
        kms = node.client(service="kms")
        key: str = kms.create_key()["KeyMetadata"]["Arn"]
        kms.create_alias(AliasName="alias/prod", TargetKeyId=key)
        return key

    home, away = prod_regions.home, prod_regions.away
    function = register(home, variables={"TOKEN": "t"}, FunctionName="f", KMSKeyArn=create_key(home))
    rotated_secret(home, "prod/db", function)
    assert "alias/prod" in wait_for_finding(away, "standby-function-key-missing")["text"]
    key = create_key(away)
    wait_for_no_finding(away, "standby-function-key-missing")

    promote(prod_regions, away, HOME)
    prod_regions.wait_until_delivered(away)
    assert resume(away)["dormant"] == []
    functions = away.client(service="lambda")
    assert functions.get_function_configuration(FunctionName="f")["Environment"]["Variables"] == {"TOKEN": "t"}
    away.client(service="kms").disable_key(KeyId=key)
    assert "Error" in functions.get_function_configuration(FunctionName="f")["Environment"]


@LONG
def test_the_standbys_own_function_is_kept_and_a_deleted_functions_copy_is_dropped(prod_regions: Regions) -> None:
    home, away = prod_regions.home, prod_regions.away
    role = make_role(home)
    for name in ("changed", "deleted"):
        rotated_secret(home, f"prod/{name}", register(home, FunctionName=name, Role=role))
    wait_for_value(away, "prod/deleted", "first")
    for name in ("changed", "deleted"):
        register(away, FunctionName=name, Role=role, variables={"OWN": "1"})
    wait_for(lambda: len(findings_with_code(away, CONFLICT)) == 2, ARRIVES_SECONDS, "both conflicts", every=0.5)

    functions = home.client(service="lambda")
    functions.update_function_configuration(FunctionName="changed", Environment={"Variables": {"OWN": "1"}})
    functions.delete_function(FunctionName="deleted")
    wait_for_no_finding(away, CONFLICT)
    assert function_names(away) == ["changed", "deleted"]


@LONG
def test_an_application_with_a_rotating_password_moves_to_the_standby(prod_regions: Regions, tmp_path: Path) -> None:
    def application_login(node: Node) -> Login:
        program = "import os; assert os.environ['POOL'] == '8'; print(os.environ['DB'])"
        done = command(
            node, "run", "--env", "DB=prod/db", "--prefix", "ssm:/prod/app/", "--", sys.executable, "-c", program
        )
        assert done.returncode == 0, done.stderr
        return Login(json.loads(done.stdout))

    def rotate(node: Node, **members: str) -> None:
        version = node.client().rotate_secret(SecretId="prod/db", **members)["VersionId"]
        event = wait_for_event(node, "prod/db", version, "succeeded", "stepFailed")
        assert event["Kind"] == "succeeded", event["Detail"]

    home, away = prod_regions.home, prod_regions.away
    with running_database(PostgreSQL) as database:
        trust = ("--trust-file", database.authority.file)
        home.client(service="ssm").put_parameter(Name="/prod/app/POOL", Value="8", Type="SecureString")
        client = home.client()
        administrator = client.create_secret(Name="prod/admin", SecretString=json.dumps(database.administrator))["ARN"]
        client.create_secret(
            Name="prod/db", SecretString=json.dumps(database.new_user().with_changes(masterarn=administrator))
        )
        kind = ("--kind", "postgresql-alternating-users")
        created = command(home, "function", "create", "f", *kind, "--secret", "prod/db", "--read-secret", administrator)
        assert created.returncode == 0, created.stderr
        with running_runner(home, tmp_path / "home", *trust):
            rotate(home, RotationLambdaARN=created.stdout.strip())
        before = application_login(home)
        wait_for_copies(prod_regions)
        home.kill()

        promote(prod_regions, away, HOME)
        with running_runner(away, tmp_path / "away", *trust):
            lines = command_output(away, "rotation", "resume").splitlines()
            assert lines[1] == "Rotations taken over from another region: 1. Still dormant: 0."
            assert lines[3].startswith("f ") and f"f@{HOME}" in lines[3]
            assert lines[4] == "Logins to check: 1. Refused: 0. Unchecked: 0."
            assert application_login(away) == before and database.accepts(before)
            rotate(away)
        after = application_login(away)
        assert after != before and database.accepts(after)
