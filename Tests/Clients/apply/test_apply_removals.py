"""What leaves a file ends, and no file defeats an approval. OwnershipTests and ApprovalTests have the rules."""

from __future__ import annotations

import json
import re

import pytest
import yaml

from support.apply import apply, issuer_of, on_node, sign_in_at
from support.grants import DENIED, GrantedUser, Person, call, new_folder, put_grant
from support.keys import outcome
from support.marks import LONG, long_cases
from support.node import new_name
from support.operator import conclave
from support.release import previous_executable
from support.running import running_node
from support.sign_in import ScriptedProvider, enable

pytestmark = pytest.mark.about("apply")


@pytest.fixture(scope="module", params=["this release", *long_cases("last release")])
def node(request, provider, tmp_path_factory):
    """The node makes the plan, and during an upgrade it may be of the last release."""
    if request.param == "this release":
        yield request.getfixturevalue("sign_in_node")
        return
    with running_node(tmp_path_factory.mktemp("last-release"), binary=previous_executable()) as old:
        enable(old, provider)
        yield old


def grants_of(node, name):
    rows = call(node, None, "ListAccessGrants")["Grants"]
    return sorted((row["Pattern"], "Approvers" in row) for row in rows if row["Name"] == name)


@pytest.mark.parametrize("run", [apply, *long_cases(on_node)])
def test_grant_ends_when_it_leaves_the_file_or_is_narrowed(node, write, run):
    folder = new_folder(node, "a", "b", "by-hand")
    eve = GrantedUser(node, f"{folder}/by-hand")

    def readable():
        names = ("a", "b", "by-hand")
        return [name for name in names if outcome(eve.sm.get_secret_value, SecretId=f"{folder}/{name}") == "ok"]

    run(node, write(grants=[{"user": eve.name, "read": f"{folder}/*"}]), "--yes")
    file = write(grants=[{"user": eve.name, "read": f"{folder}/a"}])
    assert f"remove   user {eve.name}: read {folder}/*" in run(node, file, "--dry-run", status=1)
    assert "add --yes" in run(node, file, status=2)
    assert readable() == ["a", "b", "by-hand"]
    run(node, file, "--yes")
    assert readable() == ["a", "by-hand"]
    run(node, write(grants=[]), "--yes")
    assert readable() == ["by-hand"]


@LONG
def test_file_that_has_lost_its_grants_section_is_refused(node, write):
    team = new_name("team")
    on_node(node, write(receivers=[], grants=[{"team": team, "read": "a"}]), "--yes")
    for flag in ("--dry-run", "--yes"):
        assert "write 'grants: []'" in on_node(node, write(receivers=[]), flag, status=2)
    assert grants_of(node, team) == [("a", False)]
    on_node(node, write(receivers=[], grants=[]), "--yes")
    on_node(node, write(receivers=[]), "--yes")
    assert grants_of(node, team) == []


@pytest.mark.parametrize("run", [apply, *long_cases(on_node)])
def test_approval_is_judged_in_the_final_state(node, provider, write, run):
    folder, team = new_folder(node, "db"), new_name("team")
    wide = {"team": team, "read": f"{folder}/*"}
    guarded = {"team": team, "read": f"{folder}/db", "approvers": "security"}
    run(node, write(grants=[wide]), "--yes")
    person = Person(node, provider, team)
    for flags in (["--dry-run"], ["--yes", "--prune"]):
        assert f"read on {folder}/*" in run(node, write(grants=[wide, guarded]), *flags, status=2)
    assert grants_of(node, team) == [(f"{folder}/*", False)]

    run(node, write(grants=[guarded]), "--yes")
    assert f"read on {folder}/db" in run(node, write(grants=[wide, guarded]), "--yes", "--prune", status=2)
    for entry in (wide, wide | {"read": f"{folder}/db"}):
        assert "add --prune" in run(node, write(grants=[entry]), "--yes", status=2)
    assert person.read(f"{folder}/db") == DENIED
    run(node, write(grants=[wide]), "--yes", "--prune")
    assert person.read(f"{folder}/db") == "ok"


@LONG
def test_grant_of_no_file_counts_against_an_approval(node, write):
    team = new_name("team")
    put_grant(node, Team=team, Pattern="a/*")
    guarded = {"team": team, "read": "a/db", "approvers": "security"}
    assert "read on a/*" in apply(node, write(grants=[guarded]), "--yes", status=2)
    apply(node, write(grants=[guarded, guarded | {"read": "a/*"}]), "--yes")
    assert grants_of(node, team) == [("a/*", True), ("a/db", True)]


@LONG
def test_single_write_defeats_no_approval(sign_in_node):
    node, team = sign_in_node, new_name("team")
    put_grant(node, Team=team, Pattern="a/db", Approvers="security")
    query = {"name": "raw", "grants": [{"kind": "team", "name": "other", "right": "read", "pattern": "a/*"}]}
    (change,) = call(node, None, "PlanAccessGrants", query=json.dumps(query))["changes"]
    change["new"]["item"]["name"] = team
    assert "an approval could be bypassed" in str(call(node, None, "ApplyAccessGrant", **change))
    assert grants_of(node, team) == [("a/db", True)]


@LONG
def test_one_run_exchanges_an_approval_and_the_grant_of_a_role(sign_in_node, write):
    node, team, role = sign_in_node, new_name("team"), new_name("role")
    assert conclave("sign-in", "grant", "--group", team, "--role", role, **node.client_environment()).returncode == 0
    wide, guarded = {"role": role, "read": "a/*"}, {"team": team, "read": "a/db", "approvers": "security"}
    apply(node, write(grants=[wide]), "--yes")
    assert re.match(r"remove .*\nadd ", apply(node, write(grants=[guarded]), "--yes"))
    assert "read on a/db" in apply(node, write(grants=[guarded, wide]), "--yes", "--prune", status=2)
    assert re.match(r"remove .*\n.* approved access end\nadd ", apply(node, write(grants=[wide]), "--yes"))


@LONG
def test_each_term_ends_when_it_leaves_the_file(own_node, provider, write, tmp_path):
    """Takes the optional keys out one by one. The error for an unknown key lists them, so none can be forgotten."""
    node, ca = own_node, provider.ca_file.read_text()
    (tmp_path / "client-secret").write_text(provider.secret_file.read_text())
    (tmp_path / "ops.url").write_text(f"https://127.0.0.1:{node.port}/hook")
    flags = ("--yes", "--prune", "--allow-new-issuer", "--secrets-dir", tmp_path)
    hosts = {"allow-host": f"127.0.0.1:{node.port}"}
    enable(node, provider, "--mfa-amr", "otp")
    with ScriptedProvider(tmp_path) as other:
        sign_in = {key: value for key, value in sign_in_at(provider, node).items() if key != "ca"}
        claims = {"scope": ["openid", "email"], "groups-claim": "roles", "name-claim": "nickname", "userinfo": True}
        factors = {"mfa-amr": "otp", "mfa-acr": "gold", "session-limit": "1h"}
        approval = {"max-duration": "4h", "rotate-after": True, "show-names": True, "approver-person": "p@example.org"}
        sections = {
            "grants": ({"team": "ops", "read": "a"}, approval | {"approvers": "security", "require-mfa": True}),
            "sign-in": (sign_in, claims | factors | hosts | {"public-client": True, "ca": ca}),
            # Without its CA the provider would not answer, and the node would keep the working rule.
            "providers": (issuer_of(other), {"every": "2h", "keys-url": f"{other.url}/keys"} | hosts),
            "snapshot-schedule": ({"every": "6h"}, {"keep": 3, "continuous": False}),
            "receivers": ({"name": "ops", "kind": "slack"}, {"ca": ca}),
        }
        # These say which grant is meant. `repository-id` cannot end.
        grant_keys = "person role user group github gitlab write admin audit branch environment issuer repository-id"
        for section, (required, terms) in sections.items():

            def file(entry, section=section):
                is_list = section.endswith("s")
                return write(name=section, **{section: [entry] if is_list else entry})

            known = re.search("known are (.*)", on_node(node, file({"unknown": 1}), "--dry-run", status=2))[1]
            assert set(known.split(", ")) == {*required, *terms, *(grant_keys.split() if section == "grants" else ())}
            on_node(node, file(required | terms), *flags)
            for term in list(terms):
                value = terms.pop(term)
                report = json.loads(on_node(node, file(required | terms), *flags, "--format=json").splitlines()[0])
                (change,) = report["changes"]
                assert any(line.startswith(f"{term}: ") for line in change["details"]), change
                exported = yaml.safe_load(on_node(node, "--export", "--name", "any"))[section]
                assert (exported[0] if isinstance(exported, list) else exported).get(term) != value
                on_node(node, file(required | terms), *flags, "--dry-run")
