"""`conclave secret copy` keeps what protects a value, or refuses it until `--drop-protection` is given."""

from __future__ import annotations

import json
from copy import copy as copy_of

import pytest
from botocore.exceptions import ClientError

from support.audit import records, wait_for_records
from support.functions import policy
from support.grants import OnRequest, Person, access, node_with_sign_in
from support.importer import stored_values
from support.keys import allow_statement, make_key, user
from support.marks import LONG, sample
from support.node import ACCOUNT, new_name
from support.regions import share_accounts
from support.running import running_regions
from support.secret_cli import current_value, deny, granted_user, make_folder, profile_files

pytestmark = pytest.mark.about("everyday")

READ, DROP = "secretsmanager:GetSecretValue", "--drop-protection"
# The words after `copy`, and the target's value before: None if it does not exist, and "" if it has no value.
FORMS = {
    "secret": ("{top}a/x {top}b/x", None),
    "folder": ("{top}a/ {top}b/", None),
    "secret into a folder": ("{top}a/x {top}b/", None),
    "member into a new secret": ("{top}a/x#x {top}b/x#y", None),
    "member as a secret": ("{top}a/x#x {top}b/", None),
    "target without a value": ("{top}a/ {top}b/", ""),
    "overwrite": ("{top}a/x {top}b/x --overwrite", '{"x": "old"}'),
    "merge": ("{top}a/ {top}b/ --merge", '{"own": "old"}'),
    "member into a secret": ("{top}a/x#x {top}b/x", '{"own": "old"}'),
}
# Whether a new secret can get the protection.
PROTECTIONS = {"Deny on *": True, "Deny on the ARN": True, "key": True, "Deny in the user's policy": False}

# Of somebody who may read both folders, of the identity of FROM, and of that of TO.
RIGHTS = [("read", ""), ("read", "a/"), ("write", "b/")]


def denial(who, resource="*"):
    return {"Effect": "Deny", "Principal": {"AWS": who}, "Action": READ, "Resource": resource}


def protect(node, sm, name, somebody, protection):
    if protection == "key":
        sm.update_secret(SecretId=name, KmsKeyId=make_key(node, denial(somebody.arn) | {"Action": "kms:Decrypt"}))
    elif protection == "Deny in the user's policy":
        deny(node, somebody, "GetSecretValue", name)
    else:
        resource = "*" if protection == "Deny on *" else sm.describe_secret(SecretId=name)["ARN"]
        sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(denial(somebody.arn, resource)))


def reads(somebody, name):
    try:
        return somebody.sm.get_secret_value(SecretId=name)["SecretString"]
    except ClientError:
        return ""


def protection_of(sm, name):
    return sm.describe_secret(SecretId=name).get("KmsKeyId"), sm.get_resource_policy(SecretId=name).get(
        "ResourcePolicy"
    )


def entries(done):
    assert done.stdout, done.stderr
    return json.loads(done.stdout)["secrets"]


@pytest.mark.parametrize(
    ("form", "protection"),
    sample(
        [pytest.param(form, protection) for form in FORMS for protection in PROTECTIONS],
        lambda form, protection: {protection, FORMS[form][1] is None},
    ),
)
def test_every_form_of_copy_keeps_every_protection_or_is_refused(node, cli, sm, value, form, protection):
    line, before = FORMS[form]
    top = make_folder(sm, {"a/x": {"x": value}})
    target, bob = top + "b/x", granted_user(node, read=top)
    assert value in reads(bob, top + "a/x")
    protect(node, sm, top + "a/x", bob, protection)
    assert not reads(bob, top + "a/x")
    if before is not None:
        sm.create_secret(Name=target, **({"SecretString": before} if before else {}))
    words = ["copy", *line.format(top=top).split(), "--force", "--format=json"]
    dry, real = cli.attempt(*words, "--dry-run"), cli.attempt(*words)
    assert (dry.returncode, entries(dry)) == (real.returncode, entries(real))
    assert value not in reads(bob, target)
    if before is None and PROTECTIONS[protection]:
        assert real.returncode == 0 and value in current_value(sm, target)
        return
    [entry] = entries(real)
    assert (real.returncode, entry["result"]) == (2, "refused") and DROP in entry["reason"]
    assert ("key" if protection == "key" else "Deny") in entry["reason"]
    dropped = cli.attempt(*words, DROP)
    assert dropped.returncode == 0 and "loses protection" in entries(dropped)[0]["reason"]
    assert value in reads(bob, target) and protection_of(sm, target) == (None, None)
    assert [entry["result"] for entry in entries(cli.attempt(*words))] == ["equal"]


@LONG
def test_a_copy_gets_no_allow_and_gets_its_policy_before_its_value(node, cli, sm, value):
    top = make_folder(sm, {"x": value})
    guest, bob, copier = user(node), granted_user(node, read=top), user(node, "secretsmanager:*")
    statements = policy(allow_statement(guest.arn, READ), denial(bob.arn))
    sm.put_resource_policy(SecretId=top + "x", ResourcePolicy=statements)
    assert b"with the source's Deny statements" in cli.as_identity(copier)("copy", top + "x", top + "y")
    assert (reads(guest, top + "x"), reads(guest, top + "y"), reads(bob, top + "y")) == (value, "", "")
    wait_for_records(node, "PutSecretValue", "--principal", copier.arn)
    trail = records(node, "--principal", copier.arn)
    writes = [record["eventName"] for record in trail if not record["readOnly"]]
    assert writes == ["CreateSecret", "PutResourcePolicy", "PutSecretValue"]
    assert len(sm.list_secret_version_ids(SecretId=top + "y", IncludeDeprecated=True)["Versions"]) == 1


@LONG
def test_a_copy_that_was_killed_between_its_writes_never_exposes_the_value(node, cli, sm, value):
    top = make_folder(sm, {"x": value})
    bob = granted_user(node, read=top)
    protect(node, sm, top + "x", bob, "Deny on *")
    for name in ("created", "with-policy"):
        sm.create_secret(Name=top + name)
    protect(node, sm, top + "with-policy", bob, "Deny on *")
    cli("copy", top + "x", top + "with-policy")
    [entry] = entries(cli.attempt("copy", top + "x", top + "created", "--format=json"))
    assert entry["result"] == "refused" and "conclave secret delete --force" in entry["reason"]
    cli("delete", top + "created", "--force", "--accept-data-loss")
    cli("copy", top + "x", top + "created")
    for name in ("created", "with-policy"):
        assert (current_value(sm, top + name), reads(bob, top + name)) == (value, "")


def test_a_grant_promotes_beside_a_deny_on_a_folder_but_cannot_drop_a_policy(node, cli, sm):
    staging, prod = make_folder(sm, {"A": "1", "B": "2"}), make_folder(sm, {"B": "old"})
    application = granted_user(node, read=prod)
    deny(node, application, "*", staging + "*")
    promoter = cli.as_identity(granted_user(node, read=staging, write=prod))
    assert promoter("copy", staging, prod, "--overwrite").endswith(b"1 created, 1 overwritten.\n")
    assert reads(application, prod + "A") == "1"
    for name in ("C", "D"):
        sm.create_secret(Name=staging + name, SecretString="3")
    protect(node, sm, staging + "C", granted_user(node, read=staging, write=prod), "Deny on *")
    done = promoter.attempt("copy", staging, prod, "--format=json")
    assert [entry["result"] for entry in entries(done)] == ["equal", "equal", "refused", "created"]
    assert stored_values(node, prod).keys() == {"A", "B", "D"}


@LONG
def test_a_team_promotes_with_one_command_but_cannot_copy_around_an_approval(provider, tmp_path):
    with node_with_sign_in(tmp_path, provider) as node:
        sm, guarded = node.client(), OnRequest(node, provider)
        staging, prod = make_folder(sm, {"A": "1", "B": "2"}), make_folder(sm, {"B": "old"})
        for right, folder in [("--read", staging), ("--write", prod)]:
            access(node, "grant", "--team", guarded.team, right, folder + "*")
        person = Person(node, provider, guarded.team)
        done = person.run("secret", "copy", staging, prod, "--overwrite")
        assert (done.returncode, done.stderr) == (0, "") and stored_values(node, prod) == {"A": "1", "B": "2"}
        guarded.approver.approve(person.request(guarded.db))
        words = ("secret", "copy", guarded.db, prod, "--format=json")
        [entry] = entries(person.run(*words))
        assert entry["result"] == "refused" and "approval" in entry["reason"]
        assert person.run(*words, DROP).returncode == 0


@LONG
def test_a_copy_to_another_cluster_drops_no_policy_or_key_unasked(node, own_node, cli, sm, tmp_path):
    folder = make_folder(sm, dict.fromkeys(["allows", "denies", "key", "plain"], "1"))
    bob, there = user(node), own_node.client()
    sm.put_resource_policy(SecretId=folder + "allows", ResourcePolicy=policy(allow_statement(ACCOUNT, READ)))
    protect(node, sm, folder + "denies", bob, "Deny on *")
    protect(node, sm, folder + "key", bob, "key")
    # A grant does not allow GetResourcePolicy.
    reader = granted_user(node, read=folder)
    cli = cli.as_identity(reader).with_variables(**profile_files(tmp_path, other=own_node))

    def copy(target, *options):
        done = cli.attempt("copy", folder, target, "--to-profile", "other", "--format=json", *options)
        return {entry["name"].removeprefix(target): entry for entry in entries(done)}

    for options in (["--dry-run"], ["--force"]):
        results = {name: entry["result"] for name, entry in copy("a/", *options).items()}
        assert results == {"allows": "refused", "denies": "refused", "key": "refused", "plain": "created"}
    assert stored_values(own_node, "a/") == {"plain": "1"}
    assert copy("a/", DROP)["denies"]["skipped"] == ["its resource policy (with a Deny)"]
    assert {entry["result"] for entry in copy("a/").values()} == {"equal"}

    there.create_secret(Name="b/key", KmsKeyId=make_key(own_node))
    for name in ("allows", "denies"):
        there.create_secret(Name="b/" + name)
        there.put_resource_policy(SecretId="b/" + name, ResourcePolicy=policy(allow_statement(ACCOUNT, READ)))
    protect(own_node, there, "b/denies", user(own_node), "Deny on *")
    results = copy("b/")
    assert [name for name, entry in results.items() if entry["result"] == "refused"] == ["denies"]
    assert results["key"]["skipped"][0].startswith("its KMS key")
    assert not any("AccessDenied" in record.get("errorCode", "") for record in records(node, "--principal", reader.arn))

    cli = cli.with_variables(AWS_ACCESS_KEY_ID=node.access_key_id, AWS_SECRET_ACCESS_KEY=node.secret_access_key)
    assert "Deny that the target lacks" in copy("b/")["denies"]["reason"]
    own_node.client(service="iam").create_user(UserName=bob.arn.rpartition("/")[2])
    protect(own_node, there, "b/denies", bob, "Deny on *")
    assert copy("b/")["denies"]["result"] == "completed"


@LONG
def test_two_profiles_of_one_account_are_compared(node, cli, sm, value, tmp_path):
    top = make_folder(sm, {"x": value})
    protect(node, sm, top + "x", granted_user(node, read=top), "Deny in the user's policy")
    cli = cli.with_variables(**profile_files(tmp_path, same=node))
    for option in ("--from-profile", "--to-profile"):
        [entry] = entries(cli.attempt("copy", top + "x", top + "y", option, "same", "--format=json"))
        assert entry["result"] == "refused" and DROP in entry["reason"]


@LONG
@pytest.mark.parametrize("protection", PROTECTIONS)
@pytest.mark.parametrize("describes_source", [False, True])
def test_two_identities_of_one_account_copy_only_what_is_unprotected(
    node, cli, sm, value, tmp_path, protection, describes_source
):
    top = make_folder(sm, {"a/x": value, "a/plain": "1", "b/x": "old"})
    bob, reader, writer = (granted_user(node, **{right: top + at}) for right, at in RIGHTS)
    protect(node, sm, top + "a/x", bob, protection)
    protect(node, sm, top + "b/x", user(node), protection)
    if describes_source:
        statement = {"Effect": "Allow", "Action": "secretsmanager:DescribeSecret", "Resource": "*"}
        node.client(service="iam").put_user_policy(
            UserName=writer.arn.rpartition("/")[2], PolicyName="describe", PolicyDocument=policy(statement)
        )
    profile = copy_of(node)
    profile.access_key_id, profile.secret_access_key = map(reader.credentials.get, ("AccessKeyId", "SecretAccessKey"))
    cli = cli.as_identity(writer).with_variables(**profile_files(tmp_path, reader=profile))
    words = ("copy", top + "a/", top + "b/", "--from-profile", "reader", "--overwrite", "--format=json")
    plain, protected = entries(cli.attempt(*words))
    assert (plain["result"], protected["result"], reads(bob, top + "b/x")) == ("created", "refused", "old")
    assert "one identity" in protected["reason"] and b"not checked" in cli(*words, DROP)


@LONG
def test_a_deny_on_a_name_stops_a_copy_to_a_region_that_shares_the_account(cli, tmp_path):
    with running_regions(tmp_path) as regions:
        share_accounts(regions)
        home = regions.home
        top = make_folder(home.client(), {"x": "1"})
        protect(home, home.client(), top + "x", granted_user(home, read=top), "Deny in the user's policy")
        cli = cli.with_variables(**profile_files(tmp_path, home=home, away=regions.away))
        options = ("--from-profile", "home", "--to-profile", "away", "--format=json")
        results = [entries(cli.attempt("copy", top + "x", top + name, *options))[0]["result"] for name in "yx"]
        assert results == ["refused", "created"]


@LONG
def test_a_comparison_that_is_refused_is_no_permission(node, cli, sm):
    folder, target = make_folder(sm, {"x": "1"}), new_name() + "/"
    somebody = user(node, "secretsmanager:*")
    statement = {"Effect": "Deny", "Action": "conclave:CompareSecretAccess", "Resource": "*"}
    node.client(service="iam").put_user_policy(
        UserName=somebody.arn.rpartition("/")[2], PolicyName="deny", PolicyDocument=policy(statement)
    )
    cli = cli.as_identity(somebody)
    [entry] = entries(cli.attempt("copy", folder, target, "--format=json"))
    assert "cannot check" in entry["reason"] and stored_values(node, target) == {}
    assert b"not checked" in cli("copy", folder, target, DROP)
