"""`conclave status` for different callers: advice is safe to paste, and findings are filtered by permission before the
list is truncated.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from support import findings
from support.identities import client_with_credentials, document
from support.keys import new_account_root
from support.manual import Terminal
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, Node, executable
from support.operator import conclave
from support.parameters import User, get, parameter_policy, put, statement
from support.running import running_node
from support.waiting import wait_for
from test_awscli import AWS

pytestmark = [pytest.mark.about("iam", "parameterstore", "secrets"), LONG]

PARAMETER = "/app/key"
ADVISED = ("role-open", "parameter-expires-soon")


def expiry_policies(days: int) -> str:
    expiration = parameter_policy(
        "Expiration", Timestamp=(datetime.now(UTC) + timedelta(days=days)).strftime("%Y-%m-%dT%H:%M:%SZ")
    )
    return json.dumps([expiration, parameter_policy("ExpirationNotification", Before="5", Unit="Days")])


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    """Sets up the role `deploy` and PARAMETER in both the cluster's account and a tenant; only the tenant's cause
    findings.

    The cluster's account has more expired secrets than `status` lists, and `pay/cert` comes last.
    """
    with running_node(tmp_path_factory.mktemp("advice"), options=["--short-schedules", "true"]) as node:
        tenant = new_account_root(node)
        assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", node.data).returncode == 0
        ssm = node.client(service="ssm")
        for index, name in enumerate([*(f"other/{number}" for number in range(25)), "pay/cert"]):
            node.client().create_secret(
                Name=name, Tags=[{"Key": "conclave:expires", "Value": f"2020-01-{index + 1:02}"}]
            )
        put(ssm, PARAMETER, Value="old")
        put(
            client_with_credentials(node, tenant.credentials, "ssm"),
            PARAMETER,
            Value="old",
            Tier="Advanced",
            Policies=expiry_policies(2),
        )
        for iam, trusted in (
            (node.client(service="iam"), ACCOUNT),
            (client_with_credentials(node, tenant.credentials, "iam"), "*"),
        ):
            iam.create_role(
                RoleName="deploy", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal={"AWS": trusted})
            )

        def complete_findings() -> dict | None:
            found = {finding["code"]: finding for finding in findings.status(node)["findings"]}
            return (
                found
                if {*ADVISED, "secret-expired"} <= set(found) and found["secret-expired"].get("count") == 6
                else None
            )

        local = wait_for(complete_findings, findings.SECONDS, "the findings", every=0.3)
        yield SimpleNamespace(node=node, tenant=tenant, account=tenant.arn.split(":")[4], local=local)


def remote_status(node: Node, **variables: str) -> tuple[int, list[dict]]:
    done = conclave("status", "--format", "json", **{**node.client_environment(), **variables})
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)["findings"]


def test_advice_includes_the_account_and_is_the_same_everywhere(deployment):
    remote = {finding["code"]: finding for finding in remote_status(deployment.node)[1]}
    for code in ADVISED:
        advice = deployment.local[code]["advice"]
        assert advice.startswith(f"With a key of account {deployment.account}: conclave with aws ")
        assert remote[code]["advice"] == advice and "--endpoint-url" not in advice
        assert advice.count("aws ") == advice.count("conclave with aws ") == 2


def test_status_says_how_its_commands_reach_this_cluster(deployment):
    node = deployment.node
    variables = node.client_environment()

    def last_line(*options: object, **environment: str) -> str:
        return conclave("status", *options, **environment).stdout.splitlines()[-1]

    assert last_line(**variables).startswith("    ")
    assert last_line("--data-dir", node.data, **variables).startswith("    ")
    assert last_line("--region", node.region, **variables) == (
        f"Add --region {node.region} to these commands, unless they have --data-dir; "
        "in 'conclave with', before the program."
    )
    for shell in ({}, {"AWS_ENDPOINT_URL": "https://127.0.0.1:1"}):
        assert last_line("--data-dir", node.data, **shell).endswith(
            f"this cluster, which has a node at {node.endpoint}."
        )


@pytest.mark.parametrize(
    ("grantee", "advised"), [("--user", "access key create new"), ("--group", "with aws iam create-group")]
)
def test_advice_of_an_error_works_with_the_repeated_flags(deployment, grantee, advised, tmp_path):
    node = deployment.node
    key = {name: text for name, text in node.client_environment().items() if "KEY" in name}
    terminal = Terminal(tmp_path, **key)
    flags = f"--endpoint-url {node.endpoint} --region {node.region} --ca-bundle {node.ca_file}"
    grant = f"conclave access grant {grantee} new --read 'a/*' {flags}"
    error, reminder = terminal.attempt(grant).stderr.splitlines()
    command = re.search(r"create it with '(.*?)'", error)[1]
    assert command.startswith(f"conclave {advised}") and reminder.startswith(f"Add {flags} to these commands")
    terminal.run(command.replace(" aws ", f" {flags} aws ") if " aws " in command else f"{command} {flags}")
    terminal.run(grant)


def test_advice_after_a_deletion_restores_in_the_same_cluster(deployment, tmp_path):
    node = deployment.node
    terminal = Terminal(tmp_path, **{name: text for name, text in node.client_environment().items() if "KEY" in name})
    flags = f"--endpoint-url {node.endpoint} --region {node.region} --ca-bundle {node.ca_file}"
    node.client().create_secret(Name="mistake", SecretString="kept")
    terminal.run(re.search(r"'(conclave .*?)'", terminal.run(f"conclave secret delete mistake {flags}"))[1])
    assert node.client().get_secret_value(SecretId="mistake")["SecretString"] == "kept"


def test_every_advised_command_about_a_named_secret_repeats_the_connection_options():
    advised = re.compile(r"'conclave (?:secret|rotation|function|access) [^'\n]*\\\([^'\n]*'")
    folders = ("Programs/Everyday", "Programs/Import", "Programs/Launcher", "Clients/RotationClient")
    files = [file for folder in folders for file in (REPOSITORY / "Sources" / folder).rglob("*.swift")]
    commands = [command for file in files for command in advised.findall(file.read_text())]
    assert commands and [command for command in commands if "ConnectionFlags().suffix" not in command] == []


def test_pasted_advice_moves_an_expiry(deployment, tmp_path, request):
    node = deployment.node
    arn = node.client().describe_secret(SecretId="other/0")["ARN"]
    (finding,) = [each for each in findings.findings_with_code(node, "secret-expired") if each["subject"] == arn]
    terminal = Terminal(tmp_path, **{name: text for name, text in node.client_environment().items() if "AWS_" in name})
    command = finding["advice"].removeprefix("Renew the value, then: ")
    tags = node.client().describe_secret(SecretId=arn)["Tags"]
    request.addfinalizer(lambda: node.client().tag_resource(SecretId=arn, Tags=tags))
    terminal.run(command.replace("YYYY-MM-DD", "2090-01-01"))
    wait_for(
        lambda: arn not in [each["subject"] for each in findings.findings_with_code(node, "secret-expired")],
        findings.SECONDS,
        "the finding to end",
    )


@pytest.mark.parametrize("code", ADVISED)
def test_pasted_advice_changes_only_its_own_account(deployment, code, tmp_path):
    node = deployment.node
    tenant = deployment.tenant.credentials
    advice = deployment.local[code]["advice"]
    # Checked before anything runs: a bare command could call AWS.
    assert advice.count("aws ") == advice.count("conclave with aws ") > 0
    (tmp_path / "FILE").write_text(document("sts:AssumeRole", Principal={"AWS": deployment.account}))
    (tmp_path / "POLICIES").write_text("[{}]")
    root = {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}

    def state(key: dict) -> object:
        if code == "role-open":
            return client_with_credentials(node, key, "iam").get_role(RoleName="deploy")["Role"][
                "AssumeRolePolicyDocument"
            ]
        return get(client_with_credentials(node, key, "ssm"), PARAMETER)["Value"]

    def paste(key: dict) -> subprocess.CompletedProcess:
        environment = node.client_environment() | {
            "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
            "AWS_EC2_METADATA_DISABLED": "true",
            "HOME": str(tmp_path),
            "PATH": f"{Path(executable()).parent}:{AWS.parent}:{os.environ['PATH']}",
        }
        command = ["sh", "-c", advice[advice.index("conclave with ") :]]
        return subprocess.run(
            command, cwd=tmp_path, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60
        )

    before = state(root), state(tenant)
    done = paste(root)
    assert (done.returncode, done.stderr, (state(root), state(tenant))) == (1, "", before)
    done = paste(tenant)
    assert done.returncode == 0, done.stderr
    assert state(root) == before[0] and state(tenant) != before[1]
    wait_for(lambda: not findings.findings_with_code(node, code), findings.SECONDS, "the finding to end", every=0.3)


@pytest.mark.parametrize(
    ("pattern", "names", "rest"),
    [("pay/*", ["pay/cert"], None), ("none/*", [], None), ("other/*", [f"other/{number}" for number in range(20)], 5)],
)
def test_findings_are_filtered_by_permission_before_truncation(deployment, pattern, names, rest):
    node = deployment.node
    who = User(
        node,
        statement("Allow", "conclave:GetStatus"),
        statement("Allow", "secretsmanager:DescribeSecret", node.arn(pattern)),
    )
    assert expired_secrets(node, who) == (names, rest)


def test_count_of_omitted_findings_excludes_denied_secrets(deployment):
    node = deployment.node
    who = User(
        node,
        statement("Allow", "conclave:GetStatus secretsmanager:DescribeSecret"),
        statement("Deny", "secretsmanager:DescribeSecret", node.arn("pay/*")),
    )
    assert expired_secrets(node, who) == ([f"other/{number}" for number in range(20)], 5)


def expired_secrets(node: Node, who: User) -> tuple[list[str], int | None]:
    """Returns the names of the expired secrets that `status` lists, and the number that it omits."""
    found = [finding for finding in remote_status(node, **who.variables)[1] if finding["code"] == "secret-expired"]
    names = [finding["secret"].split(":")[6].rpartition("-")[0] for finding in found if "count" not in finding]
    return names, next((finding["count"] for finding in found if "count" in finding), None)
