"""AWS-managed policies: which exist, and what they allow."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.keys import Identity, make_key, outcome, user
from support.marks import LONG
from support.node import executable, new_name, new_value
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam")

AWS = "arn:aws:iam::aws:policy/"
DENIED = "AccessDeniedException"


def manual_section(page: str, heading: str) -> str:
    return (Path(__file__).parents[3] / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]


def user_with_policies(node, *names: str) -> Identity:
    somebody = user(node)
    for name in names:
        node.client(service="iam").attach_user_policy(UserName=somebody.credentials["UserName"], PolicyArn=AWS + name)
    return somebody


def client(node, somebody: Identity, service: str):
    key = somebody.credentials
    return node.client(
        service=service, aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]
    )


def test_manual_lists_exactly_the_existing_policies(node):
    section = manual_section("docs/reference/policies.md", "AWS-managed policies")
    listed = [
        name for row in re.findall(r"^\| (`.*?) \|", section, re.MULTILINE) for name in re.findall("`(.*?)`", row)
    ]
    iam = node.client(service="iam")
    found = iam.list_policies(Scope="AWS")["Policies"]
    assert sorted(one["Arn"] for one in found) == sorted(AWS + name for name in listed)
    assert len({one["PolicyId"] for one in found}) == len(found)
    for one in found:
        assert iam.get_policy_version(PolicyArn=one["Arn"], VersionId=one["DefaultVersionId"])["PolicyVersion"][
            "Document"
        ]["Statement"]


def test_only_the_client_policy_can_read_values(node, sm):
    name = new_name()
    key = make_key(node)
    sm.create_secret(Name=name, SecretString=new_value(), KmsKeyId=key)
    sm.create_secret(Name=f"{name}/default", SecretString=new_value())
    blob = node.client(service="kms").encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    others = user_with_policies(
        node,
        "ReadOnlyAccess",
        "job-function/ViewOnlyAccess",
        "SecurityAudit",
        "AWSKeyManagementServicePowerUser",
        "AmazonSSMFullAccess",
        "AWSLambda_ReadOnlyAccess",
        "AWSCloudTrail_ReadOnlyAccess",
        "service-role/AWSLambdaVPCAccessExecutionRole",
    )
    reader = user_with_policies(node, "AWSSecretsManagerClientReadOnlyAccess", "AmazonSSMReadOnlyAccess")
    for secret in (name, f"{name}/default"):
        others.sm.describe_secret(SecretId=secret)
        assert outcome(others.sm.get_secret_value, SecretId=secret) == DENIED
        assert outcome(others.sm.batch_get_secret_value, SecretIdList=[secret]) == DENIED
        parameter = {"Name": f"/aws/reference/secretsmanager/{secret}", "WithDecryption": True}
        assert [outcome(client(node, one, "ssm").get_parameter, **parameter) == "ok" for one in (others, reader)] == [
            False,
            True,
        ]
        reader.sm.get_secret_value(SecretId=secret)
    for somebody in (others, reader):
        assert outcome(somebody.kms.decrypt, CiphertextBlob=blob) == DENIED
        assert outcome(somebody.sm.put_secret_value, SecretId=name, SecretString="x") == DENIED


@LONG
def test_manual_recipe_for_human_users_works(node, sm, tmp_path):
    commands = [
        line
        for line in manual_section("docs/use/access.md", "People without sign-in").replace("\\\n", " ").splitlines()
        if line.startswith("    ")
    ]
    environment = {
        **node.client_environment(),
        "HOME": str(tmp_path),
        "PATH": f"{Path(executable()).parent}:{Path(sys.executable).parent}:/usr/bin:/bin",
    }
    # The shared node may have these names already.
    suffix = new_name("")
    output = ""
    for command in commands:
        command = re.sub(r" (developers|ann)\b", rf" \g<1>{suffix}", command)
        done = subprocess.run(
            ["bash", "-c", command],
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
        )
        assert done.returncode == 0, f"{command}\n{done.stderr}"
        output += done.stdout
    profile = dict(re.findall(r"(?m)^ *(aws_\w+) *= *(\S+)$", output))
    key = {"AccessKeyId": profile["aws_access_key_id"], "SecretAccessKey": profile["aws_secret_access_key"]}
    ann = Identity(node, "", key).sm
    own = ann.create_secret(Name=new_name("dev/"), SecretString="x")
    other = sm.create_secret(Name=new_name("prod/"), SecretString="x")
    assert [
        outcome(call, SecretId=one["ARN"])
        for one in (own, other)
        for call in (ann.describe_secret, ann.get_secret_value)
    ] == ["ok", "ok", "ok", DENIED]


def test_deny_all_overrides_administrator_access(node, secret):
    assert (
        outcome(
            user_with_policies(node, "AdministratorAccess", "AWSDenyAll").sm.describe_secret, SecretId=secret["ARN"]
        )
        == DENIED
    )


@LONG
@pytest.mark.parametrize("options", [(), ("--own-endpoint", "none")], ids=["dialled", "dialling"])
def test_accounts_using_new_policies_can_be_shared_right_after_pairing(tmp_path, options):
    regions = Regions(tmp_path)
    try:
        home = regions.home
        away = regions.away
        token = tmp_path / "token"
        somebody = user_with_policies(home, "ReadOnlyAccess")
        # Unpairing makes each region forget the other's feature level.
        removed = conclave("region", "remove", AWAY, "--data-dir", home.data)
        assert (removed.returncode, removed.stderr) == (0, ""), "no keys are shared yet, so there is no warning"
        regions.region_command(away, "remove", HOME)
        token.write_text(regions.region_command(home, "token", "create"))
        regions.region_command(away, "add", HOME, "--endpoint", home.options[-1], "--token-file", token, *options)
        regions.region_command(home, "accounts", "share", AWAY)
        regions.region_command(away, "accounts", "follow", HOME)
        wait_for(
            lambda: outcome(client(away, somebody, "secretsmanager").list_secrets) == "ok",
            ARRIVES_SECONDS,
            "the policy to count there",
        )
    finally:
        regions.end()
