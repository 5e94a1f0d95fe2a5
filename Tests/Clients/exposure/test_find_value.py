"""`conclave operator find-value` names whatever holds a leaked value, and does not spread it."""

from __future__ import annotations

import base64
import hashlib
import json
from contextlib import closing
from urllib.parse import quote

import pytest

from support import audit
from support.admin import admin_json
from support.cluster import Cluster
from support.exposure import find, matches
from support.keys import SHORT, delete_now, make_key, new_account_root
from support.marks import LONG
from support.node import new_name, new_value, plain_environment
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.running import running_node
from support.secret_cli import TerminalSession
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("find-value"), options=(*audit.AUDITED, *SHORT)) as node:
        yield node


def test_finds_the_value_wherever_it_is_stored(server):
    value = new_value("p@ss/ä")
    sm, ssm = server.client(), server.client(service="ssm")
    key = make_key(server)
    sm.create_secret(Name="plain", SecretString=value)
    sm.create_secret(Name="nested", SecretString=json.dumps({"db": {"logins": [{"password": value}]}}))
    sm.create_secret(Name="url", SecretString=f"postgres://app:{quote(value, safe='')}@db/shop")
    sm.create_secret(Name="binary", SecretBinary=b"\xff\x00" + value.encode() + b"\x00")
    sm.create_secret(Name="old", SecretString=value)
    for later in ("second", "third"):
        sm.put_secret_value(SecretId="old", SecretString=later)
    sm.create_secret(Name="deleted", SecretString=value)
    sm.delete_secret(SecretId="deleted")
    sm.create_secret(Name="disabled", SecretString=value, KmsKeyId=key)
    new_account_root(server).sm.create_secret(Name="other-account", SecretString=value)
    ssm.put_parameter(Name="/list", Type="StringList", Value=f"a,{value}")
    ssm.put_parameter(Name="/app/secure", Type="SecureString", Value=value, KeyId=key)
    ssm.put_parameter(Name="/app/secure", Type="SecureString", Value="second", KeyId=key, Overwrite=True)
    server.client(service="kms").disable_key(KeyId=key)

    assert matches(server, value + "\n", "name", "member", "match", "is_current", "note") == {
        ("plain", None, "equal", True, None),
        ("nested", "db.logins[0].password", "equal", True, None),
        ("url", None, "contains", True, None),
        ("binary", None, "contains", True, None),
        ("old", None, "equal", False, None),
        ("deleted", None, "equal", True, "scheduled for deletion"),
        ("disabled", None, "equal", True, None),
        ("other-account", None, "equal", True, None),
        ("ssm:/list", "[1]", "equal", True, None),
        ("ssm:/app/secure", None, "equal", False, None),
    }


@LONG
def test_finds_binary_data_as_a_file_and_in_base64(server):
    data = bytes(range(255, -1, -1)) * 150
    made = server.client().create_secret(Name=new_name(), SecretBinary=data)
    for form in (data, base64.b64encode(data) + b"\n"):
        assert matches(server, form, "arn", "version", "match") == {(made["ARN"], made["VersionId"], "equal")}


def test_leaves_one_record_without_the_value_and_is_no_read(server):
    value = new_value()
    name = server.client().create_secret(Name=new_name(), SecretString=value)["Name"]
    before = len(audit.records(server, "--action", "FindValue"))
    done = find(server, value)
    assert name.encode() in done.stdout and value.encode() not in done.stdout + done.stderr
    assert len(audit.records(server, "--action", "FindValue")) == before + 1
    forms = (value, base64.b64encode(value.encode()).decode(), hashlib.sha256(value.encode()).hexdigest())
    audit.assert_not_stored(server, *forms)
    assert admin_json(server, "secret", "usage", name)[0]["secrets"][0]["unused"]
    assert "LastAccessedDate" not in server.client().describe_secret(SecretId=name)


def test_exit_statuses_are_those_of_grep(server, tmp_path):
    absent = find(server, new_value())
    assert (absent.returncode, absent.stderr) == (1, b"") and b"was not found" in absent.stdout
    assert b"Base64" in absent.stdout and b"does not cover" in absent.stdout
    for text, cause in (("\n", b"is empty"), ("x" * 65_537, b"at most 65536 bytes")):
        refused = find(server, text)
        assert refused.returncode == 2 and cause in refused.stderr and b"stored" not in refused.stderr
    assert conclave("operator", "find-value", "--data-dir", tmp_path).returncode == 2
    as_argument = conclave("operator", "find-value", "hunter2", "--data-dir", server.data)
    assert as_argument.returncode == 64 and "standard input" in as_argument.stderr
    assert "hunter2" not in as_argument.stderr


def test_asks_at_a_terminal_without_showing_the_value(server):
    value = new_value()
    name = server.client().create_secret(Name=new_name(), SecretString=value)["Name"]
    words = ["find-value", "--data-dir", str(server.data)]
    with closing(TerminalSession(plain_environment(), words, group="operator")) as session:
        session.answer(b"(hidden)", value.encode() + b"\r")
        assert session.end() == 0
        assert name.encode() in session.screen() and value.encode() not in session.screen()


@LONG
def test_searches_more_resources_than_one_part_holds_and_limits_the_results(server):
    value = new_value()
    sm, ssm = server.client(), server.client(service="ssm")
    for number in range(210):
        sm.create_secret(Name=f"many/{number}", SecretString=value)
        ssm.put_parameter(Name=f"/many/{number}", Type="String", Value=value)
    assert len(matches(server, value, "arn")) == 420
    sm.create_secret(Name="many/members", SecretString=json.dumps(["~"] * 10_001))
    done = find(server, "~", "--format", "json")
    assert len(json.loads(done.stdout)["matches"]) == 10_000 and b"10000 results are the limit" in done.stderr


@LONG
def test_reports_versions_whose_key_is_deleted(server):
    value, key = new_value(), make_key(server)
    arn = server.client().create_secret(Name=new_name(), SecretString=value, KmsKeyId=key)["ARN"]
    server.client(service="ssm").put_parameter(Name="/destroyed", Type="SecureString", Value=value, KeyId=key)
    delete_now(server, key)
    done = find(server, value)
    assert done.returncode == 2 and f"did not search {arn}: the KMS key".encode() in done.stderr
    assert b":parameter/destroyed: the KMS key" in done.stderr


@LONG
def test_searches_without_a_quorum_and_warns(tmp_path):
    cluster = Cluster(tmp_path)
    try:
        survivor, *others = cluster.start().nodes
        survivor.client().create_secret(Name="kept", SecretString="hunter2")
        survivor.client().get_secret_value(SecretId="kept")
        for node in others:
            node.kill()
        done = find(survivor, "hunter2")
        assert done.returncode == 2 and b"kept" in done.stdout and b"the latest writes" in done.stderr
    finally:
        cluster.end()


@LONG
def test_finds_replicas_and_what_another_region_has_replaced(standby):
    value, home, away = new_value(), standby.home, standby.away
    standby.create_replicated("replica", value)
    away.client().create_secret(Name="overwritten", SecretString=value)
    standby.create_replicated("overwritten", "another value", ForceOverwriteReplicaSecret=True)
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/")
    home.client(service="ssm").put_parameter(Name="/prod/removed", Type="SecureString", Value=value)
    wait_for(lambda: b"ssm:/prod/removed" in find(away, value).stdout, ARRIVES_SECONDS, "the replica", every=0.3)
    home.client(service="ssm").delete_parameter(Name="/prod/removed")
    expected = {
        ("replica", f"replica of {HOME}"),
        ("overwritten", f"replaced by {HOME}"),
        ("ssm:/prod/removed", f"replaced by {HOME}"),
    }
    wait_for(lambda: matches(away, value, "name", "note") == expected, ARRIVES_SECONDS, "the removal", every=0.3)
    assert f"on a node of: {HOME}".encode() in find(away, value).stdout
