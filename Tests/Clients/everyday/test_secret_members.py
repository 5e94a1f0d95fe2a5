"""`conclave secret set NAME#member`."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.agent import FakeCluster
from support.marks import LONG
from support.operator import conclave
from support.secret_cli import current_value, labels

pytestmark = pytest.mark.about("everyday")

PRETTY = '\ufeff{\r\n  "a" : 1.50e1,\r\n  "s" : "\\u00e9\\",}\\\\",\r\n  "o" : {"l": [1, {"x": 2}], "e": { }}\r\n}\n'


@pytest.mark.parametrize(
    "path, typed, old, new",
    [
        ("a", "7\n", "1.50e1", "7"),
        ("a", "seven", "1.50e1", '"seven"'),
        ("s", "7", '"\\u00e9\\",}\\\\"', '"7"'),
        ("o.l.1.x", "3", '"x": 2', '"x": 3'),
        ("o.e.k", "", "{ }", '{"k":"" }'),
        ("s.#:t", '"', "}}\r\n", '}},\r\n  "s.#:t" : "\\""\r\n'),
    ],
)
def test_only_the_member_changes(cli, sm, name, path, typed, old, new):
    sm.create_secret(Name=name, SecretString=PRETTY)
    assert cli.json("set", f"{name}#{path}", "--force", typed=typed.encode())["changed"]
    assert current_value(sm, name) == PRETTY.replace(old, new)
    assert cli("get", f"{name}#{path}").decode() == typed.strip()


@LONG
def test_a_member_creates_its_secret_and_refuses_other_values(cli, sm, name):
    assert cli.json("set", f"{name}#list", typed=b"x")["created"] and current_value(sm, name) == '{"list":"x"}'
    assert not cli.json("set", f"{name}#list", typed=b"x")["changed"] and labels(sm, name) == [["AWSCURRENT"]]
    assert "not UTF-8" in cli.refusal("set", f"{name}#a", typed=b"\xff")
    assert "at most 65536" in cli.refusal("set", f"{name}#a", typed=b"x" * 65_530)
    assert "never an argument" in cli.refusal("set", f"{name}#a=b", status=64)
    for stored, cause in [({"SecretString": '{"list": []}'}, "no element"), ({"SecretString": "text"}, "not JSON")]:
        sm.put_secret_value(SecretId=name, **stored)
        assert cause in cli.refusal("set", f"{name}#list.0", typed=b"x")
    sm.put_secret_value(SecretId=name, SecretBinary=b"{}")
    assert "binary" in cli.refusal("set", f"{name}#a", typed=b"x")


@pytest.mark.parametrize(
    "path, typed, cause",
    [
        ("pasword", b"x", "the similar 'password' keeps its value"),
        ("password", b"", "the value is empty"),
        pytest.param("PASSWORD", b"x", "both map to PASSWORD", marks=LONG),
        pytest.param("ssl", b"False", "is a boolean, and would become a string", marks=LONG),
        pytest.param("password", b"pw \n", "ends with a space", marks=LONG),
    ],
)
def test_a_doubtful_change_is_refused_unless_forced(cli, sm, name, value, path, typed, cause):
    sm.create_secret(Name=name, SecretString=json.dumps({"password": value, "ssl": True}))
    assert cause in cli.refusal("set", f"{name}#{path}", typed=typed) and labels(sm, name) == [["AWSCURRENT"]]
    cli("set", f"{name}#{path}", "--force", typed=typed)
    assert json.loads(current_value(sm, name))[path] == typed.decode().removesuffix("\n")


@LONG
def test_a_first_member_is_checked_too_and_binary_keeps_its_bytes(cli, sm, name):
    assert "is empty" in cli.refusal("set", f"{name}#a") and cli.json("list", name)["secrets"] == []
    sm.create_secret(Name=name)
    assert "is empty" in cli.refusal("set", f"{name}#a", typed=b"\n") and labels(sm, name) == []
    cli("set", f"{name}#a", "--binary", typed=b"key\n")
    assert json.loads(current_value(sm, name)) == {"a": "key\n"}


@pytest.mark.parametrize("key, members", [("Name", "a"), pytest.param("ARN", "abcdef", marks=LONG)])
def test_a_secret_without_a_value_gets_its_first_members(cli, sm, name, key, members):
    secret = sm.create_secret(Name=name)[key]
    with ThreadPoolExecutor(len(members)) as pool:
        outcomes = list(pool.map(lambda member: cli.json("set", f"{secret}#{member}", typed=b"x"), members))
    assert all(outcome["added"] and not outcome["created"] for outcome in outcomes)
    assert json.loads(current_value(sm, name)) == dict.fromkeys(members, "x") and ["AWSCURRENT"] in labels(sm, name)


def test_concurrent_changes_to_other_members_are_kept(cli, sm, name):
    members = {f"m{number}": str(number) for number in range(6)}
    with ThreadPoolExecutor(len(members)) as pool:
        list(pool.map(lambda member: cli("set", f"{name}#{member}", typed=members[member].encode()), members))
    assert json.loads(current_value(sm, name)) == members


class LosesAnAnswer(FakeCluster):
    """Makes the new version current, and closes the connection instead of responding."""

    version = "old"

    def answer(self, headers, body):
        target = json.loads(body).get("MoveToVersionId", self.version)
        if target != self.version:
            self.version = target
            raise ConnectionAbortedError
        return 200, json.dumps({"Name": "db", "ARN": "db", "VersionId": self.version, "SecretString": "{}"})


def test_a_write_whose_answer_is_lost_is_recognized(tmp_path):
    server = LosesAnAnswer(tmp_path)
    try:
        key = {"AWS_ACCESS_KEY_ID": "AKIATEST", "AWS_SECRET_ACCESS_KEY": "test"}
        done = conclave("secret", "set", "db#a", "--generate", **server.environment, **key)
    finally:
        server.end()
    assert done.stdout == f"Added db#a, version {server.version}.\n", done.stderr
