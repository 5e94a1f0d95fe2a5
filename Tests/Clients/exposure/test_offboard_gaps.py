"""Where the audit trail has a gap, offboarding lists what the person could have read."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from support.audit import AUDITED, wait_for_records
from support.exposure import administrator, enable_rotation, offboard, version_count
from support.grants import Person, access, call, put_grant
from support.keys import SHORT, user
from support.marks import LONG
from support.operator import conclave
from support.runner import running_runner
from support.running import running_node
from support.sign_in import enable
from support.trail_gaps import prune_trail

pytestmark = [pytest.mark.about("exposure", "audit"), LONG]

SECRETS = ["dev/db", "dev/changed", "ops/db", "own/node", "own/laptop", "revoked/db", "role/db", "nobody/db"]
SECRETS += ["rotating/read", "rotating/unread", "replaced/db", "expired/db"]
OF_DEV = {"dev/db", "ssm:/dev/url", "revoked/db", "replaced/db", "expired/db"}


@pytest.fixture(scope="module")
def scene(tmp_path_factory, provider):
    """A node that has deleted the records of its people's sign-ins."""
    with running_node(tmp_path_factory.mktemp("gaps"), options=(*AUDITED, *SHORT)) as node:
        enable(node, provider)
        for name in SECRETS:
            node.client().create_secret(Name=name, SecretString="first")
        ssm = node.client(service="ssm")
        ssm.put_parameter(Name="/dev/url", Type="String", Value="first")
        for team, pattern in (("dev", "dev/*"), ("dev", "ssm:/dev/*"), ("dev", "revoked/*"), ("ops", "ops/*")):
            put_grant(node, Team=team, Pattern=pattern)
        put_grant(node, Team="dev", Right="audit")
        put_grant(node, Team="rotating", Pattern="rotating/*")
        people = {place: Person(node, provider, "dev") for place in ("node", "laptop")}
        for place, person in people.items():
            put_grant(node, Person=person.email, Pattern=f"own/{place}")
        people["rotating"] = Person(node, provider, "rotating")
        people["role"] = Person(node, provider, "dev")
        words = ("sign-in", "grant", "--email", people["role"].email, "--role", "own")
        assert conclave(*words, **node.client_environment()).returncode == 0
        access(node, "grant", "--role", "own", "--read", "role/*")
        people["signed out"] = Person(node, provider, "dev")
        people["signed out"].login.sign_out()
        key = user(node).credentials["AccessKeyId"]
        put_grant(node, Team="dev", Pattern="replaced/*")
        [replaced] = [
            one["GrantId"]
            for one in call(node, None, "ListAccessGrants")["Grants"]
            if one.get("Pattern") == "replaced/*"
        ]
        prune_trail(node)
        put_grant(node, Team="dev", Pattern="replaced/less/*", ReplacesGrantId=replaced)
        put_grant(node, Team="dev", Pattern="expired/*", DurationSeconds=1)
        wait_for_records(node, "AccessGrantExpired")
        node.client().put_secret_value(SecretId="dev/changed", SecretString="another")
        node.client().create_secret(Name="dev/later", SecretString="first")
        ssm.put_parameter(Name="/dev/later", Type="String", Value="first")
        access(node, "revoke", "--team", "dev", "--read", "revoked/*")
        yield SimpleNamespace(node=node, people=people, key=key)


def incomplete_report(node, *arguments, place="laptop"):
    done = offboard(node, *arguments, "--format", "json", place=place)
    assert done.returncode == 2, done
    report = json.loads(done.stdout)
    assert report["exposure"]["is_incomplete"]
    return report


def possible(report):
    return {value["name"] for value in report["exposure"]["possible_values"]}


@pytest.mark.parametrize("place", ["node", "laptop"])
def test_lists_unchanged_values_of_their_grants_and_a_second_run_lists_the_same(scene, place):
    person = scene.people[place]
    first = incomplete_report(scene.node, person.email, place=place)
    assert (first["access"]["sessions"], len(first["access"]["grants"])) == (1, 1)
    assert possible(first) == {*OF_DEV, f"own/{place}"} and not first["exposure"]["values"]
    for name, other_place in ((person.email, "node"), (person.subject, "laptop")):
        second = incomplete_report(scene.node, name, place=other_place)
        assert (second["access"]["sessions"], second["access"]["grants"]) == (0, [])
        assert second["exposure"] == first["exposure"]


def test_counts_the_roles_that_they_may_sign_in_to(scene):
    assert possible(incomplete_report(scene.node, scene.people["role"].email, "--dry-run")) == {*OF_DEV, "role/db"}


def test_unknown_teams_mean_all_teams(scene):
    email = scene.people["signed out"].email
    done = offboard(scene.node, email)
    assert done.returncode == 2 and "nobody called" in done.stderr and "all teams" in done.stdout, done
    assert possible(incomplete_report(scene.node, email)) == {*OF_DEV, "ops/db", "rotating/read", "rotating/unread"}


def test_counts_a_team_that_only_a_recorded_sign_in_names(scene, provider):
    person = Person(scene.node, provider, "ops")
    person.login.sign_out()
    provider.add_person(person.subject, email=person.email, email_verified=True, groups=["dev"])
    person.sign_in()
    assert possible(incomplete_report(scene.node, person.email, "--dry-run")) == {*OF_DEV, "ops/db"}


def test_patterns_reveal_no_name_that_is_hidden_from_the_caller(scene):
    node = scene.node
    members = {"session_names": ["anybody"], "account": node.arn("x").split(":")[4], "patterns": ["*"]}
    caller = user(node, "conclave:ListExposedValues").credentials
    assert call(node, caller, "ListExposedValues", **members)["possible_values"] == []
    assert call(node, None, "ListExposedValues", **members)["possible_values"]
    for wrong in ({"account": "210987654321"}, {"patterns": ["a b"]}, {"patterns": ["*"] * 251}):
        assert "give an account" in json.dumps(call(node, None, "ListExposedValues", **{**members, **wrong}))


def test_guesses_are_rotated_only_with_their_own_flag(scene):
    node, person = scene.node, scene.people["rotating"]
    names = ("rotating/read", "rotating/unread")
    with running_runner(node, node.directory):
        for name in names:
            enable_rotation(node, name)
        assert person.read("rotating/read") == "ok"
        done = offboard(node, person.email, "--rotate")
        assert done.returncode == 2 and "add --rotate-possible" in done.stdout, done
        assert [version_count(node, name) for name in names] == [2, 1]
        assert possible(incomplete_report(node, person.email, "--rotate-possible")) == set()
        assert [version_count(node, name) for name in names] == [2, 2]


def test_an_administrator_could_have_read_everything_and_created_every_key(scene, provider):
    person = administrator(scene.node, provider)
    report = incomplete_report(scene.node, person.email, "--dry-run")
    assert {"nobody/db", "ssm:/dev/url"} <= possible(report) and "dev/later" not in possible(report)
    assert [key["access_key_id"] for key in report["access"]["possible"][0]["access_keys"]] == [scene.key]
    assert scene.key in offboard(scene.node, person.email, "--dry-run").stdout


def test_merges_the_pages_of_many_values(make_node, provider):
    node = make_node(options=AUDITED).start()
    enable(node, provider)
    ssm = node.client(service="ssm")
    for number in range(520):
        ssm.put_parameter(Name=f"/many/{number}", Type="String", Value="value")
    put_grant(node, Team="dev", Pattern="ssm:/many/*")
    prune_trail(node)
    assert len(incomplete_report(node, "anybody@example.org")["exposure"]["possible_values"]) == 520
