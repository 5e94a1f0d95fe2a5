"""Runs OpenTofu with the AWS provider on stacks that were written for AWS."""

from __future__ import annotations

import functools
import json
import re
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.failover import FailoverSite
from support.functions import zip_archive
from support.grants import GrantedUser, new_folder
from support.node import REPOSITORY, executable, new_name, new_value
from support.parameters import all_pages, get, new_path, put, tags
from support.programs import conda
from support.regions import ARRIVES_SECONDS, AWAY
from support.standby_access import create_key
from support.terraform_cli import terraform_for
from support.waiting import wait_for

pytestmark = [pytest.mark.about("iam", "secretsmanager"), pytest.mark.real, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def opentofu() -> Path:
    return conda("opentofu=1.11", "terraform-provider-aws=6")


def test_typical_stack_applies_and_the_next_plan_is_empty(node, opentofu, tmp_path, name):
    name = name.replace("/", "-")
    tofu = terraform_for(node, "stack.tf", tmp_path, opentofu)
    (tmp_path / "work" / "code.zip").write_bytes(zip_archive({"rotate.py": "def handler(event, context): pass\n"}))
    tofu("init")
    for number in (1, 2, 3):
        tofu("apply", "-auto-approve", name=name, round=number)
        tofu("plan", "-detailed-exitcode", name=name, round=number)
        function = node.client(service="lambda").get_function_configuration(FunctionName=name)
        assert ["KMSKeyArn" in function, "VpcConfig" in function] == [number < 3] * 2
    tofu("destroy", "-auto-approve", name=name, round=3)
    assert not [role for role in node.client(service="iam").list_roles()["Roles"] if role["RoleName"].startswith(name)]


@pytest.mark.about("replicas")
def test_a_standby_rule_causes_no_drift_and_does_not_block_destroy(standby, opentofu, tmp_path):
    def replica_counts():
        parameters = standby.away.client(service="ssm").describe_parameters()["Parameters"]
        return len(standby.away.client().list_secrets()["SecretList"]), len(parameters)

    standby.region_command(standby.home, "standby", "add", AWAY)
    tofu = terraform_for(standby.home, "standby.tf", tmp_path, opentofu)
    tofu("init")
    tofu("apply", "-auto-approve")
    wait_for(lambda: replica_counts() == (2, 1), ARRIVES_SECONDS, "the replicas")
    tofu("plan", "-detailed-exitcode")
    tofu("destroy", "-auto-approve")
    wait_for(lambda: replica_counts() == (0, 0), ARRIVES_SECONDS, "the deletions")
    assert len(standby.region_json(standby.away, "replaced", "list")["secrets"]) == 1


@pytest.mark.about("replicas")
def test_plan_after_a_failover_replaces_nothing(opentofu, tmp_path):
    with ExitStack() as stack:
        site = FailoverSite(tmp_path, stack)
        for node in site.regions.nodes:
            create_key(node, "alias/prod")
        tofu = terraform_for(site.primary, "failover.tf", tmp_path, opentofu, **site.connection_variables)
        (tmp_path / "work" / "code.zip").write_bytes(zip_archive({"rotate.py": "def handler(event, context): pass\n"}))
        tofu("init")
        tofu("apply", "-auto-approve", value="first")
        site.regions.wait_until_delivered(site.primary)
        site.primary.kill()
        site.move_name(site.standby)
        resources = ("aws_iam_role_policy.read", "aws_secretsmanager_secret_version.db", "aws_ssm_parameter.host")
        replicated = [f"-target={resource}" for resource in resources]
        tofu("plan", "-detailed-exitcode", *replicated, value="first")
        site.promote()
        # A new value replaces the secret's version, and changes the parameter.
        assert "1 added, 1 changed, 1 destroyed" in tofu("apply", "-auto-approve", *replicated, value="second")
        assert site.standby.client().get_secret_value(SecretId="prod/db")["SecretString"] == "second"
        assert get(site.standby.client(service="ssm"), "/prod/host")["Value"] == "second"

        errors = tofu("plan", status=1, value="second")
        assert sorted(re.findall(r"^  with (\S+),", errors, re.M)) == [
            "aws_kms_key.regional",
            "aws_lambda_function.regional",
            "aws_secretsmanager_secret.outside",
            "aws_ssm_parameter.outside",
        ]
        assert errors.count("RegionNotServedException") == 4, errors


@pytest.mark.about("parameterstore")
def test_parameters_apply_and_import_and_the_second_plan_is_empty(node, opentofu, tmp_path):
    tofu = terraform_for(node, "parameters.tf", tmp_path, opentofu)
    ssm = node.client(service="ssm")
    path = new_path()
    tofu("init")
    for number in (1, 2):
        variables = {"path": path, "round": number, "value": new_value()}
        tofu("apply", "-auto-approve", **variables)
        tofu("plan", "-detailed-exitcode", **variables)
        found = json.loads(tofu("output", "-json", "found"))
        assert found == {"names": [f"{path}/db/hosts", f"{path}/db/password"], "version": number, "is_readable": True}
        assert get(ssm, f"{path}/token")["Value"] == variables["value"]
    assert tags(ssm, f"{path}/colour") == {"team": "green"} and get(ssm, f"{path}/colour")["Version"] == 2
    tofu("state", "rm", "aws_ssm_parameter.password")
    tofu("import", "aws_ssm_parameter.password", f"{path}/db/password", **variables)
    tofu("plan", "-detailed-exitcode", **variables)
    tofu("destroy", "-auto-approve", **variables)
    assert all_pages(ssm, "get_parameters_by_path", Path=path, Recursive=True) == []


def test_data_sources_read_under_a_grant(node, opentofu, tmp_path):
    folder = new_folder(node, "db")
    put(node.client(service="ssm"), f"/{folder}/db", Type="SecureString")
    user = GrantedUser(node, f"{folder}/*", f"ssm:/{folder}/*")
    tofu = terraform_for(node, "reading.tf", tmp_path, opentofu, **user.variables)
    tofu("init")
    assert tofu("plan", folder=folder).count("Read complete") == 3
    assert "GetResourcePolicy" in tofu("plan", status=1, folder=folder, reads_metadata="true")
    user.allow("secretsmanager:GetResourcePolicy", user.sm.describe_secret(SecretId=f"{folder}/db")["ARN"])
    tofu("plan", folder=folder, reads_metadata="true")


@pytest.mark.about("launcher", "explain")
def test_resources_are_managed_under_a_write_grant_with_the_guides_rights(node, opentofu, tmp_path):
    folder = new_name("dev")
    user = GrantedUser(node, f"{folder}/*", f"ssm:/{folder}/*", right="write")
    policy = (REPOSITORY / "docs/use/clients.md").read_text().split("```json")[1].split("```")[0]
    policy = json.loads(policy.replace("dev/", f"{folder}/"))

    def allow(statements):
        document = json.dumps(policy | {"Statement": statements})
        user.iam.put_user_policy(UserName=user.name, PolicyName="tofu", PolicyDocument=document)

    # Nothing listens there, so these leftovers would fail every call that they redirect.
    leftovers = dict.fromkeys(["TF_AWS_STS_ENDPOINT", "AWS_ENDPOINT_URL_SSM"], "https://127.0.0.1:1")
    run = terraform_for(node, "writing.tf", tmp_path, opentofu, **user.variables, **leftovers)
    tofu = functools.partial(run, through=[str(executable()), "with"], folder=folder, tags="{}")
    tofu("init")
    *required, for_tags = policy["Statement"]
    # The guide's way out of a first apply without the policy.
    tofu("apply", "-auto-approve", status=1)
    allow(required)
    for resource in "aws_secretsmanager_secret.db", "aws_ssm_parameter.host":
        tofu("untaint", resource)
    assert "0 destroyed" in tofu("apply", "-auto-approve")
    tofu("apply", "-auto-approve", value="second")
    tofu("plan", "-detailed-exitcode", value="second")
    assert user.sm.get_secret_value(SecretId=f"{folder}/db")["SecretString"] == "second"
    assert get(user.ssm, f"/{folder}/host")["Value"] == "second"
    for missing in required:
        allow([statement for statement in required if statement != missing])
        assert missing["Action"] in tofu("plan", status=1, value="second")

    allow(required)
    errors = tofu("apply", "-auto-approve", status=1, tags='{team="shop"}')
    assert "TagResource" in errors and "AddTagsToResource" in errors
    allow([*required, for_tags])
    tofu("apply", "-auto-approve", tags='{team="shop"}')
    tofu("apply", "-auto-approve", tags='{owner="ann"}')
    assert tags(user.ssm, f"/{folder}/host") == {"owner": "ann"}
    tofu("destroy", "-auto-approve", tags='{owner="ann"}')
    assert "DeletedDate" in user.sm.describe_secret(SecretId=f"{folder}/db")
    assert all_pages(user.ssm, "get_parameters_by_path", Path=f"/{folder}") == []
    # Creating with tags needs no further right.
    tofu("apply", "-auto-approve", folder=f"{folder}/tagged", tags='{team="shop"}')


def test_each_unsupported_resource_gets_a_clear_error(node, opentofu, tmp_path):
    tofu = terraform_for(node, "not_offered.tf", tmp_path, opentofu)
    tofu("init")
    errors = [
        " ".join(error.split())
        for error in tofu("apply", "-auto-approve", status=1).split("Error: ", 1)[1].split("\nError: ")
    ]
    named = [re.findall(r"Conclave does not offer [\w ]*service '(\w+)'", error) or [error] for error in errors]
    assert sorted(found[0] for found in named) == [
        "ec2",
        "lambda",
        "logs",
        "monitoring",
        "route53",
        "s3",
        "sns",
        "sqs",
        "ssm",
    ]
