"""`run`, `render` and the agent read in batches where they may, with the results and errors of single reads."""

from __future__ import annotations

from collections import Counter

import pytest

from support.admin import admin_json
from support.audit import assert_not_stored, records
from support.denials import signed_call
from support.exposure import known
from support.functions import policy
from support.grants import OnRequest, access
from support.keys import make_key, user
from support.launched import program_variables, startup_error, store
from support.marks import LONG, long_cases
from support.node import new_name, new_value
from support.operator import conclave

pytestmark = pytest.mark.about("launcher", "agent", "secretsmanager", "parameterstore")

GET = "GetSecretValue"
BATCH = "BatchGetSecretValue"
DENY_BATCHES = {"Effect": "Deny", "Action": [f"secretsmanager:{BATCH}", "ssm:GetParameters"], "Resource": "*"}


class Application:
    """A folder of secrets or parameters, and a user with a grant to read it."""

    def __init__(self, node, count=4, kind="secret", padding=""):
        self.node = node
        self.folder = new_name("app" if kind == "secret" else "ssm:/app") + "/"
        self.values = {f"V{number:03}": new_value() + padding for number in range(count)}
        self.root = node.client(service="secretsmanager" if kind == "secret" else "ssm")
        for variable, value in self.values.items():
            if kind == "secret":
                store(self.root, value.encode() if variable == "V001" else value, self.folder + variable)
            else:
                self.root.put_parameter(Name=self.folder[4:] + variable, Value=value, Type="SecureString")
        self.user = user(node)
        self.name = self.user.arn.split("/")[-1]
        access(node, "grant", "--user", self.name, "--read", self.folder + "*")
        key = self.user.credentials
        self.key = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
        self.env_options = [f"--env={variable}={self.folder}{variable}" for variable in self.values]

    def add_policy(self, statement):
        iam = self.node.client(service="iam")
        iam.put_user_policy(UserName=self.name, PolicyName=new_name("policy"), PolicyDocument=policy(statement))

    def assert_reads(self, way, directory=None):
        if way in ("folder", "env"):
            options = ["--prefix", self.folder] if way == "folder" else self.env_options
            assert self.values.items() <= program_variables(self.node, *options, **self.key)[0].items()
            return
        template, output = directory / "template", directory / "output"
        prefix = self.folder if self.folder.startswith("ssm:") else f"secret:{self.folder}"
        template.write_text("\n".join("{{" + prefix + variable + "}}" for variable in self.values))
        words = [template] if way == "render" else ["--once", "--template", f"{template}={output}"]
        done = conclave(way, *words, **{**self.node.client_environment(), **self.key})
        assert done.returncode == 0, done.stderr
        assert (done.stdout if way == "render" else output.read_text()).split() == list(self.values.values())

    def calls(self):
        """Counts the user's audit records by action, followed by the error code if there is one."""
        found = records(self.node, "--principal", self.user.arn)
        assert not any("denied" in record["additionalEventData"] for record in found)
        return Counter(f"{record['eventName']} {record.get('errorCode', '')}".strip() for record in found)


@pytest.mark.parametrize("count", [4, *long_cases(100, 101, 102)])
def test_a_folder_takes_one_read_for_each_hundred_secrets(runner_server, count):
    app = Application(runner_server, count)
    app.assert_reads("folder")
    rest = {101: ["SearchSecrets", GET], 102: ["SearchSecrets", BATCH]}.get(count, [])
    assert app.calls() == Counter(["SearchSecrets", BATCH, *rest])


@pytest.mark.parametrize("way", ["render", *long_cases("env", "agent")])
@pytest.mark.parametrize("kind", ["secret", "parameter"])
def test_named_values_are_batched_after_the_first(runner_server, tmp_path, kind, way):
    app = Application(runner_server, 13, kind)
    app.assert_reads(way, tmp_path)
    assert app.calls() == ({GET: 1, BATCH: 1} if kind == "secret" else {"GetParameter": 1, "GetParameters": 2})


@LONG
def test_single_reads_leave_no_refusal(runner_server):
    secrets, parameters = Application(runner_server), Application(runner_server, kind="parameter")
    for app in (secrets, parameters):
        app.add_policy(DENY_BATCHES)
        app.assert_reads("env")
    secrets.assert_reads("folder")
    assert (secrets.calls(), parameters.calls()) == ({"SearchSecrets": 1, GET: 8}, {"GetParameter": 4})


@LONG
def test_a_batch_meets_a_condition_on_the_stage(runner_server):
    app = Application(runner_server)
    condition = {"StringNotEquals": {"secretsmanager:VersionStage": "AWSCURRENT"}}
    app.add_policy({"Effect": "Deny", "Action": f"secretsmanager:{GET}", "Resource": "*", "Condition": condition})
    app.assert_reads("folder")
    assert app.calls() == {"SearchSecrets": 1, BATCH: 1}


@LONG
def test_values_beyond_the_size_of_a_batch_are_read_singly(runner_server, tmp_path):
    app = Application(runner_server, 16, padding="x" * 60_000)
    app.assert_reads("render", tmp_path)
    assert app.calls() == {GET: 2, BATCH: 1}


@LONG
@pytest.mark.parametrize("fault", ["denied", "missing", "deleted", "key", "denied parameter", "missing parameter"])
def test_an_error_and_its_record_are_those_of_a_single_read(runner_server, fault):
    app = Application(runner_server, kind="parameter" if "parameter" in fault else "secret")
    name = app.folder.removeprefix("ssm:") + "V002"
    if "denied" in fault:
        resources = [f"arn:aws:secretsmanager:*:*:secret:{name}-*", f"arn:aws:ssm:*:*:parameter{name}"]
        app.add_policy(
            {"Effect": "Deny", "Action": [f"secretsmanager:{GET}", "ssm:GetParameter"], "Resource": resources}
        )
    elif "missing" in fault:
        app.env_options.append(f"--env=ABSENT={app.folder}absent")
    elif fault == "deleted":
        app.root.delete_secret(SecretId=name)
    else:
        key = make_key(runner_server)
        app.root.update_secret(SecretId=name, KmsKeyId=key, SecretString=new_value())
        runner_server.client(service="kms").disable_key(KeyId=key)
    batched = startup_error(runner_server, *app.env_options, **app.key)
    calls = app.calls()
    (failure,) = [call for call in calls.elements() if " " in call]
    assert calls[BATCH] + calls["GetParameters"] == 1
    app.add_policy(DENY_BATCHES)
    assert (
        startup_error(runner_server, *app.env_options, **app.key).split("Request ID")[0]
        == batched.split("Request ID")[0]
    )
    assert app.calls()[failure] == 2


@pytest.mark.parametrize("kind", ["secret", *long_cases("parameter")])
def test_a_batch_records_no_name_that_it_omits(runner_server, kind):
    app = Application(runner_server, kind=kind)
    pasted = new_name("pasted")
    startup_error(
        runner_server, *app.env_options, f"--env=A={app.folder}absent", f"--env=B={app.folder}{pasted}", **app.key
    )
    assert app.calls().keys() & {BATCH, "GetParameters"}
    assert_not_stored(runner_server, pasted)


def test_search_usage_and_offboarding_see_each_read(runner_server, provider):
    scene = OnRequest(runner_server, provider)
    request = scene.approved(scene.pattern)
    program_variables(runner_server, "--prefix", f"{scene.folder}/", **scene.person.environment)
    (record,) = records(runner_server, "--action", GET, "--secret", scene.db)
    assert (record["eventName"], record["additionalEventData"]["accessRequest"]) == (BATCH, request)
    usage = admin_json(runner_server, "secret", "usage", scene.pattern)[0]["secrets"]
    assert [reading["reads"] for secret in usage for reading in secret["readings"]] == [1, 1]
    assert known(runner_server, scene.person.email) == {"db": "current", "api": "current"}


@LONG
def test_optional_ids_are_validated_and_reveal_no_name(runner_server):
    app = Application(runner_server)

    def call(ids, **members):
        members = {"OptionalSecretIds": ids, **members}
        return signed_call(runner_server, app.user.credentials, "secretsmanager", BATCH, members).json

    assert call([store(app.root, "foreign"), "absent", "in valid", "arn:", ""]) == {"SecretValues": [None] * 5}
    for ids in ([], ["a"] * 101):
        assert call(ids)["__type"] == "ValidationException"
    assert call(["a"], SecretIdList=["a"])["__type"] == "InvalidParameterException"
