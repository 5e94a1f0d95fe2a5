"""What a hand has narrowed, no merge widens. ApplyTests has the rule itself."""

from __future__ import annotations

import json
import shutil

import pytest

from support.admin import admin_output
from support.apply import apply, issuer_of, on_node, sign_in_at
from support.failover_calls import promote
from support.grants import DENIED, Person, access, call, new_folder
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.regions import ARRIVES_SECONDS
from support.release import FIXTURES, unpack
from support.samples.nodes import sample_nodes
from support.sign_in import ScriptedProvider, enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("apply")

UNRELATED = {"team": "unrelated", "read": "unrelated"}


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def merge(node, file, status=2, run=apply):
    """Applies the file with every consent, and returns the output in one line."""
    return " ".join(run(node, file, "--prune", "--yes", status=status).split())


def grants_of(node, name):
    return [row for row in call(node, None, "ListAccessGrants")["Grants"] if row["Name"] == name]


def test_removed_approver_stays_removed(node, write):
    team = new_name("team")
    entry = {"team": team, "read": "a", "approvers": "security"}
    file = write(grants=[entry | {"approver-person": "bob@example.org"}])
    merge(node, file, 0)
    warning = access(node, "grant", "--team", team, "--read", "a", "--reset", "approver-person").stderr
    assert "fails if the grant now allows less" in warning

    output = merge(node, write(grants=[entry | {"approver-person": "bob@example.org"}, UNRELATED]))
    assert f"drift team {team}: read a was narrowed by arn:aws:iam::" in output and "add team unrelated" in output
    assert "Applied only in part." in output and "Applied." not in output
    assert "(approver-person: bob@example.org -> (none))" in output
    assert [row["Approvers"] for row in grants_of(node, team)] == ["security"]

    merge(node, write(grants=[entry | {"approver-person": "eve@example.org"}]), 0)
    assert [row["ApproverPeople"] for row in grants_of(node, team)] == [["eve@example.org"]]


@LONG
@pytest.mark.parametrize("path", ["command", "console"])
def test_added_approval_holds_in_an_open_session(node, provider, write, path):
    secret, team = f"{new_folder(node, 'db')}/db", new_name("team")
    file = write(grants=[{"team": team, "read": secret}])
    merge(node, file, 0)
    person = Person(node, provider, team)
    options = ("--team", team, "--read", secret)
    if path == "command":
        access(node, "grant", *options, "--approvers", "security")
    else:
        (row,) = grants_of(node, team)
        edit = {"Team": team, "Right": "read", "Pattern": secret, "Approvers": "security"}
        assert call(node, None, "PutAccessGrant", **edit, ReplacesGrantId=row["GrantId"])["Changed"]
    for run in (apply, on_node):
        assert "give it again with 'conclave access revoke' and then 'grant'" in merge(node, file, run=run)
        assert person.read(secret) == DENIED

    access(node, "revoke", *options)
    access(node, "grant", *options)
    merge(node, file, 0)
    assert person.read(secret) == "ok"


@LONG
def test_wider_line_does_not_bring_an_offboarded_person_back(node, provider, write):
    folder = new_folder(node, "pay/db")
    person = Person(node, provider, team := new_name("team"), signs_in=False)
    admission = {"team": team, "read": "other"}
    merge(node, write(grants=[{"person": person.email, "read": f"{folder}/pay/*"}, admission]), 0)
    access(node, "offboard", person.email)
    file = write(grants=[{"person": person.email, "read": f"{folder}/*"}, admission])
    for _ in range(2):
        output = merge(node, file)
        assert f"overlaps the grant of read on {folder}/pay/*" in output and "forget" not in output
    assert person.sign_in().read(f"{folder}/pay/db") == DENIED

    access(node, "grant", "--person", person.email, "--read", f"{folder}/*")
    assert "forget the revocation" in merge(node, file, 0)


@LONG
@pytest.mark.parametrize("place", ["api", "node"])
def test_offboarded_person_gets_no_new_line_and_approves_nothing_new(node, write, place):
    frank, team = f"{new_name('frank')}@example.org", new_name("team")
    line, on_request = {"person": frank, "read": "frank/*"}, {"team": team, "read": "a", "approvers": "security"}
    approving = on_request | {"approver-person": frank}

    def offboard():
        return access(node, "offboard", frank, *(["--data-dir", node.data] if place == "node" else [])).stderr

    merge(node, write(grants=[line, on_request]), 0)
    warning = offboard()
    for _ in range(2):
        output = merge(node, write(grants=[line | {"read": "frank2/*"}, approving]))
        assert output.count(f"names {frank}, who was offboarded by") == 2 and "forget" not in output
    assert "was revoked by" in merge(node, write(grants=[line, on_request]))
    assert grants_of(node, frank) == [] and frank not in str(grants_of(node, team))
    assert "restores nothing that you revoke" in warning and "0.1" not in warning

    merge(node, write(grants=[on_request]), 0)
    merge(node, write(grants=[approving]), 0)
    # Now the file names him only as an approver, which he stays.
    offboard()
    merge(node, write(grants=[approving]), 0)
    assert "who was offboarded" in merge(node, write(grants=[line, approving]))
    access(node, "grant", "--person", frank, "--read", "frank/*")
    merge(node, write(grants=[line | {"read": ["frank/*", "frank2/*"]}, approving]), 0)


@LONG
def test_new_version_of_a_grant_s_managed_policy_is_a_narrowing(node, write):
    iam, name = node.client(service="iam"), new_name("user")[:30]
    iam.create_user(UserName=name)
    patterns = [f"{name}/{number}/*" for number in range(3)]
    merge(node, write(grants=[{"user": name, "write": patterns}]), 0)
    arn = iam.list_attached_user_policies(UserName=name)["AttachedPolicies"][0]["PolicyArn"]
    document = iam.get_policy_version(PolicyArn=arn, VersionId="v1")["PolicyVersion"]["Document"]
    document["Statement"] = document["Statement"][:1]
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=json.dumps(document), SetAsDefault=True)
    assert "overlaps the policy" in merge(node, write(grants=[{"user": name, "write": f"{name}/*"}]))
    assert f"{name}/*" not in [row["Pattern"] for row in grants_of(node, name)]


@LONG
def test_another_repository_does_not_restore_a_deleted_provider(own_node, write):
    iam = own_node.client(service="iam")
    old, new = ({"github": f"acme/{name}", "branch": "main", "read": "a"} for name in ("old", "new"))
    merge(own_node, write(grants=[old]), 0)
    arn = f"arn:aws:iam::{ACCOUNT}:oidc-provider/token.actions.githubusercontent.com"
    iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=arn)
    for grants in ([old, new], [new], [new]):
        assert merge(own_node, write(grants=grants)).count("has lost its IAM provider") == len(grants)
        assert iam.list_open_id_connect_providers()["OpenIDConnectProviderList"] == []
    access(own_node, "grant", "--github", "acme/new", "--branch", "main", "--read", "a")
    merge(own_node, write(grants=[old, new]), 0)


@LONG
def test_provider_and_sign_in_stay_as_an_operator_left_them(own_node, provider, write, tmp_path):
    node = own_node
    (tmp_path / "client-secret").write_text(provider.secret_file.read_text())

    def run(file, status):
        return " ".join(on_node(node, file, "--prune", "--yes", "--secrets-dir", tmp_path, status=status).split())

    with ScriptedProvider(tmp_path) as other:
        sections = {"sign_in": sign_in_at(provider, node) | {"session-limit": "8h"}, "providers": [issuer_of(other)]}
        file = write(**sections)
        run(file, 0)
        admin_output(node, "operator", "provider", "remove", other.url)
        enable(node, provider, "--session-limit", "1h")
        # The record is part of the state, so it outlasts new keys and a restore.
        admin_output(node, "operator", "rotate-keys")
        admin_output(node, "operator", "snapshot", "save", tmp_path / "snapshot")
        node.stop()
        key = shutil.move(node.data / "seal.key", tmp_path)
        shutil.rmtree(node.data)
        admin_output(node, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
        node.start(same_port=True, options=["--seal-key-file", key])
        for _ in range(2):
            output = run(file, 2)
            assert "was removed by hand" in output and "(session-limit: 8h -> 1h)" in output and "Changes: 0" in output

        admin_output(node, "operator", "provider", "allow", other.url, "--ca-file", other.ca_file)
        admin_output(node, "sign-in", "disable")
        assert "sign-in was disabled by hand" in run(file, 2)
        assert "sign-in" not in on_node(node, "--export", "--name", "any")
        enable(node, provider, "--session-limit", "8h")
        run(file, 0)
        run(write(providers=[]), 0)
        assert "add provider" in run(write(**sections), 0)


@LONG
@pytest.mark.parametrize("limit", ["Deny", "permissions boundary"])
def test_new_role_does_not_bypass_the_limit_of_a_repository_s_role(node, write, limit):
    iam, name = node.client(service="iam"), new_name("shop")[:20]
    wide = {"github": f"acme/{name}", "branch": "main", "read": "a/*"}

    def roles():
        return [role["RoleName"] for role in iam.list_roles()["Roles"] if name in role["RoleName"]]

    merge(node, write(grants=[wide | {"environment": "prod"}]), 0)
    (role,) = roles()
    deny = json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Deny", "Action": "*", "Resource": "*"}})
    if limit == "Deny":
        iam.put_role_policy(RoleName=role, PolicyName="stop", PolicyDocument=deny)
    else:
        arn = iam.create_policy(PolicyName=name, PolicyDocument=deny)["Policy"]["Arn"]
        iam.put_role_permissions_boundary(RoleName=role, PermissionsBoundary=arn)
    file = write(grants=[wide])
    for run in (apply, on_node):
        output = merge(node, file, run=run)
        assert f"would let jobs bypass the {limit} of the role {role};" in output and "stays until" in output
        assert roles() == [role]

    # Each case follows one half of the advice.
    if limit == "Deny":
        iam.delete_role_policy(RoleName=role, PolicyName="stop")
    else:
        access(node, "grant", "--github", wide["github"], "--branch", "main", "--read", "a/*")
    merge(node, file, 0)
    assert [row.get("Environment") for row in grants_of(node, wide["github"])] == [None]


@LONG
def test_receiver_stays_as_an_operator_left_it(own_node, write, tmp_path):
    node, url_file, new_url_file = own_node, tmp_path / "ops.url", tmp_path / "new-url"
    url_file.write_text(f"https://127.0.0.1:{node.port}/leaked")
    new_url_file.write_text(f"https://127.0.0.1:{node.port}/new")
    receivers = [{"name": "ops", "kind": "slack"}]

    def run(receivers, status):
        arguments = (write(receivers=receivers), "--prune", "--yes", "--secrets-dir", tmp_path)
        return " ".join(on_node(node, *arguments, status=status).split())

    run(receivers, 0)
    admin_output(node, "notify", "remove", "ops")
    for _ in range(2):
        assert "receiver ops was removed by hand" in run(receivers, 2)
        assert "receivers: []" in on_node(node, "--export", "--name", "any")

    admin_output(node, "notify", "add", "ops", "--kind", "slack", "--url-file", new_url_file)
    merge(node, write(receivers=receivers), 0, run=on_node)
    for _ in range(2):
        output = run(receivers, 2)
        assert "receiver ops was replaced by hand" in output and "Changes: 0. Differences that remain: 1." in output
    shutil.copy(new_url_file, url_file)
    assert "adopt receiver ops" in run(receivers, 0)

    assert "change receiver ops" in run([{"name": "ops", "kind": "teams"}], 0)
    admin_output(node, "notify", "remove", "ops")
    run(receivers, 2)
    run([], 0)
    assert "add receiver ops" in run(receivers, 0)


@LONG
def test_disabled_sign_in_is_forgotten_once_the_file_has_dropped_it(own_node, provider, write, tmp_path):
    (tmp_path / "client-secret").write_text(provider.secret_file.read_text())
    sign_in = sign_in_at(provider, own_node)

    def run(status, *options, **sections):
        arguments = (write(grants=[], **sections), "--yes", "--secrets-dir", tmp_path, *options)
        return " ".join(on_node(own_node, *arguments, status=status).split())

    run(0, sign_in=sign_in)
    admin_output(own_node, "sign-in", "disable")
    assert "forget" in run(0, "--dry-run") and "forget" not in run(0, "--only-grants")
    assert "sign-in was disabled by hand" in run(2, sign_in=sign_in)
    assert "forget the change of sign-in by hand" in run(0)
    assert "forget" not in run(0)
    assert "add sign-in" in run(0, sign_in=sign_in)


@LONG
def test_narrowing_survives_a_promotion(standby, provider, write):
    home, away = standby.home, standby.away
    for member in (home, away):
        enable(member, provider)
    entry = {"team": "ops", "read": "ssm:/a/*", "approvers": "security", "max-duration": "4h"}
    file = write(grants=[entry])
    merge(home, file, 0)
    access(home, "grant", "--team", "ops", "--read", "ssm:/a/*", "--approvers", "security", "--max-duration", "1h")
    check = ("apply", file, "--dry-run", "--data-dir", away.data)
    wait_for(lambda: "was narrowed" in conclave(*check).stdout, ARRIVES_SECONDS, "the narrowing to arrive")
    home.kill()
    promote(standby)
    assert "(max-duration: 4h -> 1h)" in merge(away, file, run=on_node)
    assert "overlaps" in merge(away, write(grants=[entry | {"read": "ssm:/*"}]), run=on_node)
    assert [(row["Pattern"], row["MaxDurationSeconds"]) for row in grants_of(away, "ops")] == [("ssm:/a/*", 3_600)]


@LONG
def test_revocations_of_0_12_0_hold_back_wider_lines(write, tmp_path):
    unpack(FIXTURES / "0.12.0.tar.xz", tmp_path)
    declared = json.loads((tmp_path / "regions/told.json").read_text())["revoked_file"]
    with sample_nodes(tmp_path / "regions") as nodes:
        node = nodes["primary"].start()
        wider = [grant | {"read": "rev*"} for grant in declared["grants"]]
        for _ in range(2):
            assert merge(node, write(name=declared["name"], grants=wider)).count("overlaps") == 2
        # The sample's other region is not running.
        output = merge(node, write(name=declared["name"], grants=[]))
        assert output.count("forget") == 2 and "Applied. " in output and "has not confirmed" in output
