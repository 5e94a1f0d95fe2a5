"""A refusal starts with what to do, in every command, and output for people fits a terminal."""

from __future__ import annotations

import json
import re
import shlex

import pytest

from support.functions import policy
from support.grants import DENIED, OnRequest, access, new_folder, put_grant
from support.keys import user
from support.marks import LONG
from support.node import new_name
from support.operator import conclave, refusal
from support.terminal import screen_of

pytestmark = pytest.mark.about("everyday", "entrypoint", "accessrequests")

# The arguments with which each command is refused to a caller without rights.
REFUSED = {
    **{f"secret {verb}": "a/b" for verb in ("get", "edit", "history", "rollback", "rotate", "delete", "restore")},
    **{f"secret {verb}": "a/b" for verb in ("watch", "usage")},
    **{f"rotation {verb}": "a/b" for verb in ("show", "retry", "abandon", "check")},
    **{f"audit {verb}": "" for verb in ("search", "tail", "export", "verify", "cost")},
    **{f"{group} list": "" for group in ("secret", "access", "rotation", "function", "region", "operator snapshot")},
    **{f"import {kind}": f"values.{kind} --prefix a/" for kind in ("env", "json", "yaml", "properties")},
    **dict.fromkeys(("status", "cluster status", "region standby check", "sign-in sessions", "access requests"), ""),
    **dict.fromkeys(("secret diff", "secret copy"), "a/b a/c"),
    **dict.fromkeys(("access grant", "access revoke"), "--user u --read a/b"),
    **dict.fromkeys(("access approve", "access deny", "access end"), "0123456789"),
    **dict.fromkeys(("access offboard", "sign-in end"), "a@example.org"),
    **dict.fromkeys(("sign-in grant", "sign-in revoke"), "--group g --role r"),
    "access key create": "u",
    "access key list": "",
    "secret expires": "a/b never",
    "secret set": "a/b --file values.env",
    "secret export": "a/b --output out.env",
    "run": "--secret a/b -- true",
    "render": "template",
    "apply": "access.yaml --dry-run",
    "access request": "a/b --reason r",
    "access explain": "--last-denied",
    "access who-can": "a/b",
    "function create": "f --kind generated --secret a/b",
    "function delete": "f",
    "agent credentials": "--role-arn arn:aws:iam::123456789012:role/r",
}
EXEMPT = {
    "need no right": ["login", "logout", "whoami", "sign-in profile", "connection", "with"],
    "cannot tell a refusal from an unknown key": ["access key revoke"],
    "write logs, which keep the cluster's text": ["agent run", "function runner", "kubernetes test"],
    "make their own keys, or call another service": ["setup", "kubernetes bootstrap", "operator seal add kms"],
    "print the report of the other imports": ["import aws", "import vault", "import kubernetes"],
}
FILES = {
    "values.env": "A=1\nB=2\n",
    "values.properties": "A=1\nB=2\n",
    "values.json": '{"A": "1", "B": "2"}',
    "values.yaml": "A: one\nB: two\n",
    "template": "{{secret:a/b}}",
    "access.yaml": "name: main\ngrants: []\n",
}
REQUEST = re.compile(r"conclave (access request .*? --reason TEXT)")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)


def environment_of(node, caller):
    key = caller.credentials
    variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    return node.client_environment() | variables | {"EDITOR": "true"}


def restricted_user(node, *statements):
    caller = user(node)
    node.client(service="iam").put_user_policy(
        UserName=caller.arn.split("/")[-1], PolicyName="p", PolicyDocument=policy(*statements)
    )
    return caller


def statement(effect, action):
    return {"Effect": effect, "Action": action, "Resource": "*"}


def api_commands(command, path=()):
    if any(one.get("preferredName", {}).get("name") == "endpoint-url" for one in command.get("arguments", [])):
        yield " ".join(path)
    for child in command.get("subcommands", []):
        yield from api_commands(child, (*path, child["commandName"]))


def wide_lines(screen):
    """Returns the lines of over 100 columns, except those that advise a command or hold only one value."""
    unbreakable = re.compile(r"(.*[ /])?(conclave|aws) (?!run:).*| *([\w ]{1,15}(:| ) +)?\S+")
    return [line for line in screen.splitlines() if len(line) > 100 and not unbreakable.fullmatch(line)]


def test_every_command_that_calls_the_api_is_listed():
    root = json.loads(conclave("--experimental-dump-help").stdout)["command"]
    assert set(api_commands(root)) == {*REFUSED, *(name for names in EXEMPT.values() for name in names)}


@LONG
def test_every_refusal_starts_with_what_to_do(node, files):
    variables = environment_of(node, restricted_user(node, statement("Deny", "*")))
    problems = []
    for command, arguments in REFUSED.items():
        screen = screen_of(*command.split(), *arguments.split(), **variables)
        message = re.sub(r"(?m)^(refused .*\n|Error: |conclave run: error: )", "", screen)
        is_advice = re.match(r"You may not [^(]+\. Ask an administrator", " ".join(message.split()))
        if not is_advice or screen.count("AccessDenied") != 1 or wide_lines(screen):
            problems.append(f"$ {command}\n{screen}")
    assert not problems, "\n".join(problems)


@LONG
def test_refusal_is_one_line_in_a_pipe_and_sets_the_command_apart_in_a_terminal(node, provider):
    scene = OnRequest(node, provider)
    start = f"Error: You may not read {scene.db}. Request it:"
    command = f"conclave access request '{scene.db}' --reason TEXT"
    assert refusal(scene.person.run("secret", "get", scene.db)) == f"{start} {command} ({DENIED})"
    screen = screen_of("secret", "get", scene.db, **node.client_environment() | scene.person.environment)
    assert screen == f"{start}\n  {command}\n  ({DENIED})\n"


@pytest.mark.parametrize(
    "line",
    ["secret diff {open}/ {closed}/", "secret copy {open}/ {closed}/", "import env values.env --prefix {closed}/"],
)
def test_many_names_get_one_refusal_whose_request_is_enough(node, provider, files, line):
    scene = OnRequest(node, provider, Right="write")
    folder = new_folder(node, *"abcde")
    put_grant(node, Team=scene.team, Pattern=f"{folder}/*")
    words = line.format(open=folder, closed=scene.folder).split()
    output = scene.person.run(*words).stdout
    assert output.count("You may not") == output.count(DENIED) == 1, output
    assert f"{DENIED}: User: arn:aws:sts:" in scene.person.run(*words, "--format", "json").stdout
    [request] = REQUEST.findall(output)
    assert ("--write" in request) == ("diff" not in words)
    scene.approver.approve(re.search(r"access approve (\w+)", scene.person.run(*shlex.split(request)).stdout)[1])
    done = scene.person.run(*words)
    assert done.returncode == ("diff" in words) and DENIED not in done.stdout + done.stderr


@LONG
def test_a_template_gets_one_request_and_part_of_a_folder_gets_a_warning(node, provider, tmp_path):
    scene = OnRequest(node, provider)
    (tmp_path / "template").write_text("".join(f"{{{{secret:{name}}}}}\n" for name in (scene.api, scene.db)))
    expected = [f"access request '{scene.folder}/*' --reason TEXT"]
    assert REQUEST.findall(refusal(scene.person.run("render", str(tmp_path / "template")))) == expected
    refused = scene.person.run("run", "--secret", scene.api, "--secret", scene.db, "--", "true")
    assert refused.returncode == 125 and REQUEST.findall(refused.stderr) == expected
    scene.approved(scene.api)
    for line in "run --prefix {}/ -- true", "secret export {}/":
        done = scene.person.run(*line.format(scene.folder).split())
        assert done.returncode == 0 and REQUEST.findall(done.stderr) == expected, done.stderr


@LONG
def test_a_secret_that_is_known_to_be_on_request_is_not_left_out(node, provider):
    scene = OnRequest(node, provider, ShowNames=True)
    folder = f"{scene.folder}/"
    scene.approved(scene.api)
    assert scene.person.run("secret", "diff", folder, folder).returncode == 2
    assert scene.person.run("secret", "export", folder).returncode == 1
    [request] = REQUEST.findall(scene.person.run("secret", "export", folder).stderr)
    scene.approver.approve(re.search(r"access approve (\w+)", scene.person.run(*shlex.split(request)).stdout)[1])
    done = scene.person.run("secret", "export", folder)
    assert done.returncode == 0 and "db=" in done.stdout, done.stderr


def test_import_advises_no_request_that_allows_only_reading(node, provider, files):
    scene = OnRequest(node, provider)
    output = scene.person.run("import", "env", "values.env", "--prefix", f"{scene.folder}/").stdout
    assert "Ask an administrator" in output and not REQUEST.search(output)


def test_export_refuses_once(node):
    variables = environment_of(node, user(node, "secretsmanager:DescribeSecret"))
    error = conclave("secret", "export", new_folder(node, *"abcde") + "/", **variables).stderr
    assert error.startswith("Error: You may not read ") and error.count(DENIED) == 1 and "nothing was written" in error


@LONG
def test_causes_stay_apart(node):
    iam = node.client(service="iam")
    name = new_name("locked")
    key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    node.client().create_secret(Name=name, SecretString="x", KmsKeyId=key)
    node.client(service="ssm").put_parameter(Name=f"/{name}", Value="x", Type="SecureString", KeyId=key)
    bounded = user(node, "*")
    boundary = iam.create_policy(PolicyName=name, PolicyDocument=policy(statement("Allow", "kms:*")))["Policy"]["Arn"]
    iam.put_user_permissions_boundary(UserName=bounded.arn.split("/")[-1], PermissionsBoundary=boundary)
    for caller, expected in (
        (user(node), r"read {}\. Ask an administrator for access\. .* perform: \w+:Get\w+\)$"),
        (restricted_user(node, statement("Deny", "*")), r"read {}\. .* Deny\. .*explicit deny in an identity-based"),
        (bounded, r"read {}\. .* widen .*because no permissions boundary allows"),
        (user(node, "secretsmanager:*", "ssm:*"), r"use the KMS key .*(Access to KMS is not allowed|kms:Decrypt)"),
    ):
        for reference in name, f"ssm:/{name}":
            error = refusal(conclave("secret", "get", reference, **environment_of(node, caller)))
            assert re.match("Error: You may not " + expected.format(reference), error) and name in error, error


@LONG
def test_everyday_output_fits_100_columns(node, provider, files):
    scene = OnRequest(node, provider)
    node.client().update_secret(SecretId=scene.db, Description="The shop's main database. " * 6)
    scene.approved(Reason="The payment service is down. " * 5)
    access(node, "grant", "--team", scene.team, "--read", "a/*", "--for", "1h")
    root = node.client_environment()
    personal = ["whoami", "secret list", f"access request {scene.api} --reason r", f"run --env A={scene.api} -- true"]
    administrative = [
        *("whoami", "status", "cluster status", "secret list", "secret usage", "access list", "access requests"),
        *("sign-in sessions", "audit search", "rotation list", "apply access.yaml --dry-run", "secret get"),
        *(f"{words} {scene.db}" for words in ("secret history", "secret usage", "access who-can", "rotation show")),
        "access explain --last-denied",
        "import env values.env --prefix a/",
        f"secret set {scene.db} --file values.env",
        f"secret diff {scene.folder}/ a/",
        f"access grant --team {scene.team} --write {scene.pattern} --approvers {scene.approvers}",
        f"secret delete {scene.api}",
        f"access offboard {scene.person.email} --dry-run",
        f"sign-in end {scene.person.email}",
    ]
    screens = [screen_of(*line.split(), **root | scene.person.environment) for line in personal]
    screens += [screen_of(*line.split(), **root) for line in administrative]
    assert not wide_lines("\n".join(screens))


def test_values_and_printed_jobs_are_never_wrapped(node):
    name, value = new_name(), "many words " * 30 + "end"
    node.client().create_secret(Name=name, SecretString=value)
    root = node.client_environment()
    assert value in screen_of("secret", "get", name, **root)
    assert value in screen_of("secret", "diff", name, new_folder(node, "a") + "/a", "--show-values", **root)
    grant = ("grant", "--github", "acme/shop", "--branch", "main", "--read", name)
    access(node, *grant)
    assert access(node, *grant).stdout in screen_of("access", *grant, columns=40, **root)
