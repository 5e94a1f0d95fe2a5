"""`conclave apply` against live nodes. ApplyTests has the rules of planning and ownership."""

from __future__ import annotations

import json
import os
import random
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from support.admin import admin_output
from support.apply import apply, issuer_of, on_node, sign_in_at
from support.audit import records
from support.functions import policy
from support.grants import DENIED, Person, access, call, new_folder, put_grant
from support.keys import user
from support.marks import LONG
from support.node import executable, new_name, plain_environment
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, Regions, share_accounts
from support.sign_in import ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("apply")

GUIDE = Path(__file__).parents[3] / "docs/use/apply.md"
URL = "https://127.0.0.1:1/hooks/never-shown"


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture
def secrets(tmp_path, provider):
    folder = tmp_path / "secrets"
    folder.mkdir()
    (folder / "client-secret").write_text(provider.secret_file.read_text())
    (folder / "ops.url").write_text(f"\ufeff{URL} \r\n")
    return folder


def plan(node, credentials, **query):
    return call(node, credentials, "PlanAccessGrants", query=json.dumps(query))


def test_the_guide_works_as_printed(own_node, provider, secrets, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    text = GUIDE.read_text().replace("sudo conclave apply", f"conclave apply --data-dir {own_node.data}")
    grants, sections = re.findall(r"```yaml\n(.*?)```", text, re.DOTALL)
    commands = re.findall(r"^    (?:\$ )?conclave apply ([^>\n]*)", text, re.MULTILINE)
    export, check, write, *_, whole = map(shlex.split, commands)
    enable(own_node, provider)
    own_node.client(service="iam").create_user(UserName="shop")
    access(own_node, "grant", "--user", "shop", "--read", "prod/shop/")
    assert len({apply(own_node, "--export").splitlines()[0] for _ in range(2)}) == 2, "no two files share a name"
    assert apply(own_node, *export) == "name: production\ngrants:\n  - user: shop\n    read: prod/shop/*\n"
    file = tmp_path / "access.yaml"
    file.write_text(grants)
    assert "adopt    user shop: read prod/shop/*" in apply(own_node, *check, status=1)
    assert "add --yes" in apply(own_node, file, status=2)
    apply(own_node, *write)
    assert apply(own_node, *check) == "The cluster matches the file.\n"
    assert "this one replaces: production" in apply(own_node, "--export", status=2)
    assert apply(own_node, "--export", "--name", "other").startswith("name: other\n")
    rows = call(own_node, None, "ListAccessGrants")["Grants"]
    assert [row["ManagedBy"] for row in rows] == [["production"]] * 7
    assert "repository" in [row["Kind"] for row in rows]

    ca = json.dumps(provider.ca_file.read_text())
    sections = re.sub(r"(.*)issuer: .*", lambda m: f"{m[1]}issuer: {provider.url}\n{' ' * len(m[1])}ca: {ca}", sections)
    sections = sections.replace("https://conclave.example.org:8443", own_node.endpoint)
    file.write_text(grants + sections.replace("id: conclave", f"id: {provider.client_id}"))
    apply(own_node, *whole)
    assert apply(own_node, *whole) == "The cluster matches the file.\n"
    assert "--only-grants" in apply(own_node, *check, status=2)
    apply(own_node, *check, "--only-grants")


@LONG
def test_grants_take_effect_are_audited_once_and_are_removed(node, provider, write):
    folder = new_folder(node, "db")
    team = new_name("team")
    file = write(grants=[{"team": team, "read": f"{folder}/"}])
    apply(node, file, "--yes")
    on_node(node, file, "--yes")
    person = Person(node, provider, team)
    assert person.read(f"{folder}/db") == "ok"
    on_node(node, write(grants=[]), "--yes")
    assert person.read(f"{folder}/db") == DENIED
    changes = [one["requestParameters"] for one in records(node, "--action", "ApplyAccessGrant") if team in str(one)]
    assert [list(change) for change in changes] == [["new"], ["old"]]


def test_caller_keeps_the_right_to_apply(node, provider, write):
    team = new_name("team")
    apply(node, write(grants=[{"team": team, "admin": True}]), "--yes")
    person = Person(node, provider, team)
    file = write(grants=[{"team": team, "read": "a"}])
    assert "your own right" in apply(node, file, "--yes", status=2, **person.environment)
    answer = plan(node, person.credentials, name=json.loads(file.read_text())["name"], grants=[])
    (removal,) = answer["changes"]
    assert "your own right" in str(person.call("ApplyAccessGrant", **removal))
    apply(node, write(grants=[{"person": person.email, "admin": True}]), "--yes", **person.environment)
    done = access(node, "offboard", person.email, "--dry-run")
    assert "'conclave apply' restores" in done.stderr
    assert "gave or changed" in done.stdout
    assert "'conclave apply' restores" in access(node, "revoke", "--person", person.email, "--admin").stderr


@LONG
def test_changes_by_hand_are_reported(own_node, provider, write):
    node = own_node
    enable(node, provider)
    node.client(service="iam").create_user(UserName="app")
    grantees = [{"user": "APP"}, {"github": "a/b", "branch": "main"}]
    file = write(grants=[grantee | {"read": "a/+"} for grantee in [*grantees, {"team": "ops"}]])
    assert apply(node, file, "--yes").count("no secret") == 1
    for grantee in grantees:
        flags = [f"--{key}={value}" for key, value in grantee.items()]
        assert "'conclave apply' restores" in access(node, "revoke", *flags, "--read", "a/+").stderr
    assert "cannot restore" in access(node, "grant", "--team", "ops", "--read", "a/+", "--for", "1h").stderr
    output = apply(node, file, "--yes", status=2)
    assert "Changes: 0." in output
    assert "3 of the file's grants could not be applied" in output


@LONG
def test_conditions_and_boundaries_limit_the_caller(node):
    iam = node.client(service="iam")
    everything = {"Effect": "Allow", "Action": "*", "Resource": "*"}
    unbounded = {"Effect": "Deny", "Action": "iam:*", "Condition": {"Null": {"iam:PermissionsBoundary": "true"}}}
    document = policy(everything, everything | unbounded)
    boundary = iam.create_policy(PolicyName=new_name("boundary"), PolicyDocument=document)["Policy"]["Arn"]
    caller = user(node, "*")
    iam.put_user_permissions_boundary(UserName=caller.arn.split("/")[-1], PermissionsBoundary=boundary)
    bounded, free = new_name("bounded"), new_name("free")
    iam.create_user(UserName=bounded, Path="/apps/", PermissionsBoundary=boundary)
    iam.create_user(UserName=free)
    for grantee in (
        {"kind": "user", "name": free},
        {"kind": "team", "name": free},
        {"kind": "github", "name": "a/c", "branch": "main"},
        {"kind": "user", "name": bounded},
    ):
        (change,) = plan(node, None, name=free, grants=[grantee | {"right": "read", "pattern": "a"}])["changes"]
        answer = call(node, caller.credentials, "ApplyAccessGrant", **change)
        assert answer == {} if grantee["name"] == bounded else DENIED in str(answer)


def test_each_change_needs_the_rights_of_the_single_calls(node):
    iam = node.client(service="iam")
    caller = user(node, "*")
    name = caller.arn.split("/")[-1]

    def run(grants, actions):
        changes = plan(node, None, name=name, grants=grants)["changes"]
        for action in actions.split():
            deny = policy({"Effect": "Deny", "Action": action, "Resource": "*"})
            iam.put_user_policy(UserName=name, PolicyName="deny", PolicyDocument=deny)
            assert action in str(call(node, caller.credentials, "ApplyAccessGrant", **changes[0]))
        iam.delete_user_policy(UserName=name, PolicyName="deny")
        for change in changes * 2:
            assert call(node, caller.credentials, "ApplyAccessGrant", **change) == {}

    grant = {"name": name, "right": "write", "pattern": "a"}
    run([grant | {"kind": "team"}], "conclave:PutAccessGrant iam:PutRolePolicy iam:UpdateAssumeRolePolicy")
    run([], "conclave:ApplyAccessGrant conclave:ListAccessGrants conclave:DeleteAccessGrant iam:DeleteRolePolicy")
    inline = grant | {"kind": "user"}
    run([inline], "iam:PutUserPolicy")
    run([inline, inline | {"pattern": "b" * 100}], "iam:CreatePolicy iam:AttachUserPolicy")
    run([inline], "iam:DetachUserPolicy iam:DeletePolicy")
    run([], "iam:DeleteUserPolicy")
    repository = grant | {"kind": "gitlab", "name": "a/b", "branch": "main"}
    run([repository], "iam:CreateOpenIDConnectProvider iam:CreateRole iam:PutRolePolicy")
    run([repository | {"repository_id": "1"}], "iam:UpdateAssumeRolePolicy")
    run([], "iam:DeleteRolePolicy iam:DeleteRole")

    reader = user(node, "conclave:ListAccessGrants").credentials
    assert plan(node, reader, name="a", grants=[inline])["remarks"]["blockers"]
    assert "unknown" in str(plan(node, reader, name="a", grants=[inline | {"until": 1}]))
    assert DENIED in str(plan(node, user(node).credentials, name="a"))


@LONG
def test_a_change_during_the_prompt_cancels_the_plan(node, write):
    team = new_name("team")
    controller, terminal = os.openpty()
    command = [executable(), "apply", write(grants=[{"team": team, "read": ["a", "b"]}])]
    environment = plain_environment(**node.client_environment())
    with subprocess.Popen(command, env=environment, stdin=terminal, stderr=subprocess.PIPE, text=True) as process:
        os.close(terminal)
        with open(controller, "wb", buffering=0) as keyboard:
            assert any("type 'apply'" in line for line in process.stderr)
            put_grant(node, Team=team, Pattern="b", Approvers="security")
            keyboard.write(b"apply\n")
            assert "has changed since the plan" in process.stderr.read()
    assert [row["Pattern"] for row in call(node, None, "ListAccessGrants")["Grants"] if row["Name"] == team] == ["b"]


@LONG
def test_resaved_files_give_the_same_plan_and_bad_ones_change_nothing(node, tmp_path):
    text = "name: saved\ngrants:\n  - team: équipe\n    read: a/*\n    approvers: security\n"
    file = tmp_path / "saved.yaml"
    plans = set()
    for encoding, newline in (("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-8", "  \n\n")):
        file.write_bytes(text.replace("\n", newline).encode(encoding))
        plans.add(apply(node, file, "--dry-run", status=1))
    assert len(plans) == 1
    for bad, message in (
        ("", "nothing was changed"),
        (text.replace("a/*", "*"), "needs quotes"),
        (text + "  - {role: typo, read: a}", "line 6: role typo"),
    ):
        file.write_text(bad)
        assert message in apply(node, file, "--yes", status=2)
    assert "équipe" not in access(node, "list").stdout


@LONG
def test_the_largest_file_is_planned_and_a_larger_one_is_refused(node, write):
    def file(count):
        return write(grants=[{"team": "large", "read": [f"prod/application-{number}/*" for number in range(count)]}])

    for run in (apply, on_node):
        assert "Changes: 9000." in run(node, file(9_000), "--dry-run", status=1)
    assert "too many grants" in apply(node, file(10_000), "--dry-run", status=2)


@LONG
def test_one_file_sets_up_a_new_node_and_changes_its_issuer(own_node, provider, secrets, write, tmp_path):
    node = own_node
    arguments = ("--yes", "--prune", "--secrets-dir", secrets)
    with ScriptedProvider(tmp_path) as other:
        sections = {
            "sign_in": sign_in_at(provider, node),
            "providers": [issuer_of(other)],
            "snapshot_schedule": {"every": "6h"},
            "receivers": [{"name": "ops", "kind": "webhook"}],
            "grants": [{"team": "ops", "admin": True}],
        }
        file = write(**sections)
        assert "'client-secret'" in on_node(node, file, "--yes", status=2)
        assert "whsec_" in on_node(node, file, *arguments)
        Person(node, provider, "ops")
        file.write_text(on_node(node, "--export", "--name", json.loads(file.read_text())["name"]))
        assert provider.secret_file.read_text().strip() not in file.read_text()
        on_node(node, file, "--dry-run")
        on_node(node, file, "--dry-run", *arguments)

        (secrets / "ops.url").write_text(URL + "2")
        assert "its secret differs" in on_node(node, file, *arguments)
        (secrets / "copy.url").symlink_to("client-secret")
        linked = write(receivers=[{"name": "copy", "kind": "slack"}])
        assert "link to another file" in on_node(node, linked, *arguments, status=2)
        on_node(node, write(providers=[], receivers=[], grants=sections["grants"]), *arguments)
        assert re.search(
            r"providers: \[\].*every: 6h.*receivers: \[\]", on_node(node, "--export", "--name", "any"), re.DOTALL
        )

        file = write(sign_in=sign_in_at(other, node), grants=sections["grants"])
        assert "--allow-new-issuer" in on_node(node, file, *arguments, status=2)
        assert "'client-secret'" in on_node(node, file, "--yes", "--allow-new-issuer", status=2)
        (secrets / "client-secret").write_text(other.secret_file.read_text())
        on_node(node, file, *arguments, "--allow-new-issuer")
        Person(node, other, "ops")
        on_node(node, file, "--dry-run")


@LONG
def test_export_equals_the_last_of_a_series_of_node_sections(own_node, provider, secrets, write, tmp_path):
    """RandomFileTests does the same for grants and sign-in."""
    rng = random.Random(1)
    arguments = ("--yes", "--prune", "--secrets-dir", secrets)
    with ScriptedProvider(tmp_path) as other:
        for _ in range(10):
            names = sorted(rng.sample("abc", rng.randint(0, 3)))
            for name in names:
                (secrets / f"{name}.url").write_text(URL + rng.choice("12"))
            issuers = sorted(rng.sample([provider, other], rng.randint(0, 2)), key=lambda one: one.url)
            file = write(
                providers=[issuer_of(one) | {"every": rng.choice(["1h", "2h"])} for one in issuers],
                snapshot_schedule={"every": rng.choice(["6h", "12h"]), "keep": rng.randint(1, 3)}
                | rng.choice([{}, {"continuous": False}]),
                receivers=[{"name": name, "kind": rng.choice(["slack", "webhook"])} for name in names],
                grants=[],
            )
            declared = json.loads(file.read_text())
            on_node(own_node, file, *arguments)
            assert yaml.safe_load(on_node(own_node, "--export", "--name", declared["name"])) == declared
            assert on_node(own_node, file, *arguments) == "The cluster matches the file.\n"


@LONG
def test_ownership_survives_new_keys_and_a_restore(own_node, provider, secrets, write, tmp_path):
    file = write(
        providers=[issuer_of(provider)],
        receivers=[{"name": "ops", "kind": "slack"}],
        grants=[{"github": "a/b", "branch": "main", "read": "a"}],
    )
    on_node(own_node, file, "--yes", "--secrets-dir", secrets)
    admin_output(own_node, "operator", "rotate-keys")
    admin_output(own_node, "operator", "snapshot", "save", tmp_path / "snapshot")
    own_node.stop()
    key = shutil.move(own_node.data / "seal.key", tmp_path)
    shutil.rmtree(own_node.data)
    admin_output(own_node, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
    on_node(own_node.start(options=["--seal-key-file", key]), file, "--dry-run", "--secrets-dir", secrets)


@LONG
def test_ownership_follows_a_shared_account(tmp_path, provider, write):
    regions = Regions(tmp_path)
    try:
        home, away = regions.home, regions.away
        home.client(service="iam").create_user(UserName="app")
        for node in (home, away):
            enable(node, provider)
        file = write(grants=[{"team": "ops", "read": "a"}, {"user": "app", "read": "a"}])
        on_node(home, file, "--yes")
        share_accounts(regions)
        check = ("apply", file, "--dry-run", "--data-dir", away.data)
        wait_for(lambda: conclave(*check).returncode == 0, ARRIVES_SECONDS, "the grants to arrive")
        assert "change it there\nNothing was changed" in on_node(away, write(grants=[]), "--yes", status=2)
        removal = plan(home, None, name=json.loads(file.read_text())["name"], grants=[])["changes"][0]
        assert "home" in str(call(away, None, "ApplyAccessGrant", **removal))
    finally:
        regions.end()


@pytest.mark.parametrize("run", [apply, on_node])
def test_plan_warns_of_patterns_that_match_nothing(node, write, run):
    folder = new_folder(node, *"abcdefghijk")
    node.client(service="ssm").put_parameter(Name=f"/{folder}/a", Value="x", Type="String")
    matching = [f"{folder}/{name}" for name in "abcdefghijk*"] + [f"ssm:/{folder}/*"]
    mistyped = ["stagign/shop/*", "ssm:/stagign/*", folder]
    path = write(grants=[{"team": new_name("team"), "read": matching + mistyped}])
    output = run(node, path, "--dry-run", "--only-grants", status=1)
    assert sorted(re.findall(r"Warning: '(\S+)' matches no", output)) == sorted(mistyped)
    assert f"For that folder, use '{folder}/*'" in output
