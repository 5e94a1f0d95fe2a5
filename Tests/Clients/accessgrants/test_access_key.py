"""`conclave access key` creates, lists and revokes the keys of applications."""

from __future__ import annotations

import json
import re
import ssl
import subprocess
import sys
from pathlib import Path

import pytest

from support.app_tokens import Token, create_token, with_token
from support.clock import restart_on_day, shifted_executable
from support.grants import GrantedUser, access, new_folder
from support.identities import client_with_credentials, document
from support.keys import outcome
from support.manual import Terminal
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, executable, new_name
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "iam")


@pytest.fixture
def iam(node):
    return node.client(service="iam")


@pytest.fixture
def user():
    return new_name("app")


def key(node, *arguments, **variables):
    return conclave("access", "key", *arguments, **node.client_environment() | variables)


def revoke_input(node, text):
    command = [executable(), "access", "key", "revoke"]
    return subprocess.run(
        command, env=node.client_environment(), input=text, capture_output=True, text=True, timeout=60
    )


def states(iam, user):
    return {row["AccessKeyId"]: row["Status"] for row in iam.list_access_keys(UserName=user)["AccessKeyMetadata"]}


def test_create_makes_the_user_the_grants_and_one_token(node, iam, user):
    read, written, other = (new_folder(node, "db") for _ in range(3))
    done = access(node, "key", "create", user, "--read", f"{read}/*", "--write", f"{written}/")
    token = Token.parse(done.stdout.removesuffix("\n"))
    assert (token.region, token.endpoints) == (node.region, [node.endpoint])
    assert token.cas == [ssl.PEM_cert_to_DER_cert(Path(node.ca_file).read_text())]
    assert states(iam, user) == {token.key_id: "Active"}
    assert token.secret not in done.stderr
    for text in (token.key_id, "the new user", node.endpoint, f"read on {read}/*", f"write on {written}/*"):
        assert text in done.stderr
    assert "works only on this machine" in done.stderr
    (scanner,) = re.findall(r"finds tokens with `(.+?)`", (REPOSITORY / "docs/reference/app-token.md").read_text())
    assert re.match(scanner, done.stdout)

    client = client_with_credentials(node, token.credentials)
    for folder, expected in ((read, [True, False]), (written, [True, True]), (other, [False, False])):
        calls = ((client.get_secret_value, {}), (client.put_secret_value, {"SecretString": "new"}))
        assert [outcome(call, SecretId=f"{folder}/db", **more) == "ok" for call, more in calls] == expected


def test_create_names_the_rights_that_an_existing_user_keeps(node, iam, user):
    group = new_name("group")
    iam.create_user(UserName=user)
    iam.create_group(GroupName=group)
    iam.add_user_to_group(GroupName=group, UserName=user)
    iam.attach_group_policy(GroupName=group, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    iam.put_user_policy(UserName=user, PolicyName="only-iam", PolicyDocument=document("iam:*", Resource="*"))
    for options, statement in ((["--dry-run"], "exists already"), ([], "the existing user")):
        notes = access(node, "key", "create", user, *options).stderr
        assert statement in notes and "AdministratorAccess" in notes and "only-iam" in notes


def test_the_advice_for_a_user_without_rights_works(own_node, user, tmp_path):
    node = own_node  # Other tests leave policies for everybody on the shared one.
    folder = new_folder(node, "db")
    done = access(node, "key", "create", user)
    (advice,) = re.findall(r"no access to secrets yet. To give some, run: (.*)", done.stderr)
    connection = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    Terminal(tmp_path, **connection).run(advice.replace("PATTERN", f"{folder}/db"))
    assert with_token(done.stdout, "secret", "get", f"{folder}/db").returncode == 0


def test_policies_for_everybody_count_as_access(node, iam, user):
    sm, own = node.client(), {"StringEquals": {"aws:PrincipalAccount": ACCOUNT}}
    secret = sm.create_secret(Name=user, SecretString="x")["ARN"]
    text = document("secretsmanager:GetSecretValue", Principal="*", Resource="*", Condition=own)
    sm.put_resource_policy(SecretId=secret, ResourcePolicy=text)
    trust = document("sts:AssumeRole", Principal={"AWS": "*"}, Condition=own)
    role = iam.create_role(RoleName=user, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    try:
        done = access(node, "key", "create", user)
        assert with_token(done.stdout, "secret", "get", user).returncode == 0
        assert secret in done.stderr and role in done.stderr and "no access" not in done.stderr
    finally:
        sm.delete_resource_policy(SecretId=secret)
        iam.delete_role(RoleName=user)


def test_create_prints_json(own_node, user):
    node = own_node
    answer = json.loads(access(node, "key", "create", user, "--read", "a/*", "--format", "json").stdout)
    assert answer == {
        "access_key_id": Token.parse(answer["token"]).key_id,
        "endpoints": [node.endpoint],
        "region": node.region,
        "rights": [f"the grant of read on a/* to the user {user}"],
        "token": answer["token"],
        "user": user,
    }


def test_a_dry_run_or_a_bad_pattern_creates_nothing(node, iam, user):
    assert f"create the user {user}" in access(node, "key", "create", user, "--read", "a/*", "--dry-run").stdout
    assert "(--write)" in refusal(key(node, "create", user, "--read", "a/*", "--write", "a b"))
    assert outcome(iam.get_user, UserName=user) == "NoSuchEntity"


def test_a_caller_who_may_not_grant_gets_no_key(node, iam, user):
    caller = GrantedUser(node)
    for action in ("iam:ListAccessKeys", "iam:CreateUser", "iam:CreateAccessKey"):
        caller.allow(action)
    assert "iam:" in key(node, "create", user, "--read", "*", **caller.variables).stderr
    assert states(iam, user) == {}
    done = key(node, "create", user, **caller.variables)
    assert done.returncode == 0 and "all rights of that user, which could not be listed" in done.stderr


def test_a_third_key_replaces_only_an_inactive_one_and_only_with_consent(node, iam, user):
    first, second = (Token.parse(create_token(node, user=user)).key_id for _ in range(2))
    assert "two active keys" in refusal(key(node, "create", user, "--yes"))
    access(node, "key", "revoke", second)
    done = key(node, "create", user)
    assert (done.returncode, done.stdout) == (1, "") and second in done.stderr and "--yes" in done.stderr
    assert states(iam, user) == {first: "Active", second: "Inactive"}
    third = Token.parse(create_token(node, "--yes", user=user)).key_id
    assert states(iam, user) == {first: "Active", third: "Active"}


@pytest.mark.parametrize("output", ["full", "closed-pipe"])
def test_a_key_that_cannot_be_printed_is_deleted(node, iam, user, output):
    with open("/dev/full", "w") as full:
        process = subprocess.Popen(
            [executable(), "access", "key", "create", user],
            env=node.client_environment(),
            stdout=full if output == "full" else subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
    if process.stdout:
        process.stdout.close()
    assert "so it was deleted" in process.stderr.read()
    assert process.wait(60) == 1 and states(iam, user) == {}


def test_the_profile_for_an_sdk_works_as_advised(node, user, secret, value, tmp_path):
    done = access(node, "key", "create", user, "--read", secret["Name"], "--for-sdk")
    config = tmp_path / ".aws/config"
    config.parent.mkdir()
    config.touch(0o600)
    config.write_text("[default]\nregion = ap-south-1" + done.stdout)
    terminal = Terminal(tmp_path)
    (client,) = re.findall(r"boto3\.Session.*", done.stderr)
    script = f"import boto3; print({client}.get_secret_value(SecretId='{secret['Name']}')['SecretString'])"
    assert terminal.run(f"{sys.executable} -", typed=script).strip() == value
    assert terminal.run(f"CONCLAVE_PROFILE=conclave-{user} conclave secret get {secret['Name']}").strip() == value


@LONG
def test_list_shows_age_and_last_use_and_calls_no_key_unused(own_node):
    used, revoked = (create_token(own_node, user="shop") for _ in range(2))
    used_id, revoked_id = (Token.parse(text).key_id for text in (used, revoked))
    other_id = Token.parse(create_token(own_node, user="blog")).key_id
    access(own_node, "key", "revoke", revoked_id)
    assert with_token(used, "whoami").returncode == 0

    def listed(*user):
        rows = json.loads(access(own_node, "key", "list", *user, "--format", "json").stdout)["keys"]
        return {row["access_key_id"]: row for row in rows}

    wait_for(lambda: listed("shop")[used_id].get("last_used_at"), 60, "the recorded use", every=0.2)
    assert listed("shop").keys() == {used_id, revoked_id} and listed().keys() == {used_id, revoked_id, other_id}
    text = access(own_node, "key", "list").stdout
    assert re.search(rf"shop +{used_id} +active +0d +\d{{4}}-", text)
    assert re.search(rf"shop +{revoked_id} +inactive +0d +none recorded", text)
    assert "may be needed although it shows no recent use" in text and "unused" not in text
    assert "does not exist" in refusal(key(own_node, "list", "nobody"))


@LONG
def test_list_marks_an_active_key_after_90_days(own_node, tmp_path):
    create_token(own_node)
    for days, age in ((89.5, "89d  "), (91.5, "91d (old)")):
        restart_on_day([own_node], days)
        command = [shifted_executable(tmp_path, days), "access", "key", "list"]
        assert age in subprocess.check_output(command, env=own_node.client_environment(), text=True, timeout=60)


def test_list_says_that_the_last_use_is_hidden(node):
    caller = GrantedUser(node)
    caller.allow("iam:ListAccessKeys")
    assert "you may not see this" in key(node, "list", caller.name, **caller.variables).stdout


def test_revoke_ends_the_key_and_its_sessions(node, user, secret):
    text = create_token(node, "--read", secret["Name"], user=user)
    token = Token.parse(text)
    session = client_with_credentials(node, token.credentials, "sts").get_session_token()["Credentials"]
    read = client_with_credentials(node, session).get_secret_value
    assert outcome(read, SecretId=secret["Name"]) == "ok"
    for _ in range(2):
        assert f"conclave audit search --principal {token.key_id}" in access(node, "key", "revoke", token.key_id).stdout
    assert outcome(read, SecretId=secret["Name"]) != "ok"
    done = with_token(text, "secret", "get", secret["Name"])
    assert done.returncode == 1 and f"if its key {token.key_id} was revoked" in " ".join(done.stderr.split())


@LONG
def test_revoke_takes_a_leaked_token_and_never_calls_its_address(node, own_node, iam, user):
    token = Token.parse(create_token(node, user=user))
    done = revoke_input(node, f'level=debug env="CONCLAVE_APP_TOKEN={token.text[:60]}..."\n')
    assert done.returncode == 0 and states(iam, user) == {token.key_id: "Inactive"}

    foreign = create_token(own_node)
    assert "nothing was revoked" in refusal(revoke_input(node, foreign))
    assert with_token(foreign, "whoami").returncode == 0


@pytest.mark.parametrize(("bytes_before_chunk_end", "encoding"), [(8, "ascii"), (33, "ascii"), (8, "utf-16")])
def test_revoke_finds_a_token_in_a_long_log(node, iam, user, tmp_path, bytes_before_chunk_end, encoding):
    token = Token.parse(create_token(node, user=user))
    log = tmp_path / "log"
    log.write_text("-" * (3 * 65_536 - bytes_before_chunk_end) + token.text + "\nanother line" * 10_000, encoding)
    with log.open() as file:
        command = [executable(), "access", "key", "revoke"]
        subprocess.run(command, env=node.client_environment(), stdin=file, check=True, timeout=60)
    assert states(iam, user) == {token.key_id: "Inactive"}


def test_mistaken_input_changes_nothing_and_is_not_repeated(node, iam, user):
    first, second = (Token.parse(create_token(node, user=user)) for _ in range(2))
    for done, reason in (
        (key(node, "revoke", first.text), f"its key ID, {first.key_id}"),
        (key(node, "revoke", first.secret), "not the ID of a user's key"),
        (key(node, "revoke", node.access_key_id), "root"),
        (key(node, "revoke"), "standard input"),
        (revoke_input(node, first.secret), "has no token"),
        (revoke_input(node, f"{first.text}\n{second.text}"), "several keys"),
        (key(node, "create", first.text), "has an application token"),
        (key(node, "list", first.text), "has an application token"),
    ):
        assert done.returncode != 0 and reason in done.stderr and first.secret not in done.stdout + done.stderr
    assert set(states(iam, user).values()) == {"Active"}
