"""A grant to write parameters never widens who reads an existing name."""

from __future__ import annotations

import hashlib
import json

import pytest
from botocore.exceptions import ClientError

from support.explain import explain
from support.functions import policy
from support.grants import DENIED, Person, access, put_grant
from support.identities import client_with_credentials
from support.keys import outcome, user
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.regions import AWAY
from support.standby_access import create_key, create_user
from support.waiting import wait_for

pytestmark = pytest.mark.about("parameterstore", "explain")

# What release 0.10.0 stores for `--write 'ssm:/w/*'`. Its nodes and clients recognize no other text as that grant.
LEGACY_NAME = "conclave-write-ssm-w-" + hashlib.sha256(b"ssm:/w/*").hexdigest()[:16]
LEGACY_DOCUMENT = (
    '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ssm:GetParameter","ssm:GetParameters",'
    '"ssm:GetParameterHistory","ssm:ListTagsForResource","ssm:GetParametersByPath","ssm:PutParameter",'
    '"ssm:DeleteParameter","ssm:DeleteParameters","ssm:LabelParameterVersion","ssm:UnlabelParameterVersion"],'
    '"Resource":"arn:aws:ssm:*:ACCOUNT:parameter/w/*"},'
    '{"Effect":"Allow","Action":["ssm:GetParametersByPath"],"Resource":"arn:aws:ssm:*:ACCOUNT:parameter/w"},'
    '{"Effect":"Allow","Action":["kms:Decrypt","kms:Encrypt","kms:GenerateDataKey"],'
    '"Resource":"arn:aws:kms:*:ACCOUNT:key/*","Condition":{"StringLike":{'
    '"kms:EncryptionContext:PARAMETER_ARN":"arn:aws:ssm:*:ACCOUNT:parameter/w/*",'
    '"kms:ViaService":"ssm.*.amazonaws.com"}}}]}'
).replace("ACCOUNT", ACCOUNT)


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def new_writer(node, provider, kind):
    """Returns a client with a grant to write /w/*, and its ARN."""
    team = new_name("team")
    if kind in ("team", "approval"):
        put_grant(node, Team=team, Right="write", Pattern="ssm:/w/*", **({} if kind == "team" else {"Approvers": team}))
        person = Person(node, provider, team)
        if kind == "approval":
            Person(node, provider, team).approve(person.request("ssm:/w/*", Right="write"))
        return person.login.client("ssm"), person.login.arn
    iam = node.client(service="iam")
    writer = user(node)
    name = writer.arn.rpartition("/")[2]
    legacy = {"PolicyName": LEGACY_NAME, "PolicyDocument": LEGACY_DOCUMENT}
    if kind == "legacy-inline":
        iam.put_user_policy(UserName=name, **legacy)
    elif kind == "legacy-managed":
        iam.attach_user_policy(UserName=name, PolicyArn=iam.create_policy(**legacy)["Policy"]["Arn"])
    assert ("already" in access(node, "grant", "--user", name, "--write", "ssm:/w/*").stdout) == (kind != "user")
    assert name in access(node, "list").stdout
    if kind == "user":
        stored = iam.get_user_policy(UserName=name, PolicyName=LEGACY_NAME)["PolicyDocument"]
        assert stored == json.loads(LEGACY_DOCUMENT)
    simulation = iam.simulate_principal_policy(
        PolicySourceArn=writer.arn,
        ActionNames=["ssm:PutParameter"],
        ResourceArns=[f"arn:aws:ssm:{node.region}:{ACCOUNT}:parameter/w/a"],
    )
    assert simulation["EvaluationResults"][0]["EvalDecision"] == "allowed"
    return client_with_credentials(node, writer.credentials, "ssm"), writer.arn


def new_parameter(node, **members):
    name = f"/w/{new_name('p')}"
    node.client(service="ssm").put_parameter(Name=name, Value="1", **{"Type": "SecureString", **members})
    return name


def expiration(year):
    rule = {"Type": "Expiration", "Version": "1.0", "Attributes": {"Timestamp": f"{year}-01-01T00:00:00.000Z"}}
    return {"Tier": "Advanced", "Policies": json.dumps([rule])}


def overwrite(ssm, name, **members):
    return outcome(ssm.put_parameter, Name=name, Value="2", Overwrite=True, **members)


def deletion_outcomes(node, ssm, **members):
    """Tries each way to delete a new parameter with these members."""
    return {
        outcome(ssm.delete_parameter, Name=new_parameter(node, **members)),
        outcome(ssm.delete_parameters, Names=["/w/absent", new_parameter(node, **members)]),
        overwrite(ssm, new_parameter(node, **members), **expiration(2090)),
    }


@pytest.mark.parametrize(
    "kind",
    ["team", *(pytest.param(kind, marks=LONG) for kind in ("approval", "user", "legacy-inline", "legacy-managed"))],
)
def test_writer_cannot_take_a_parameter_off_its_key(node, provider, kind):
    ssm, _ = new_writer(node, provider, kind)
    alias = f"alias/{new_name('key')}"
    key, other_key = create_key(node, alias), create_key(node)
    name = new_parameter(node, KeyId=alias, **expiration(2091))
    other_keys = [{"KeyId": text} for text in ("alias/aws/ssm", "alias/aws/secretsmanager", other_key)]
    for members in (*other_keys, {"Type": "String"}, {"Type": "StringList"}, expiration(2090)):
        assert overwrite(ssm, name, **members) == DENIED, members
    assert deletion_outcomes(node, ssm, KeyId=alias) == {DENIED}

    same_keys = [{"KeyId": text} for text in (key, f"arn:aws:kms:{node.region}:{ACCOUNT}:key/{key}", alias)]
    for members in ({}, {"Type": "SecureString"}, *same_keys, expiration(2091), expiration(2092)):
        assert overwrite(ssm, name, **members) == "ok", members
    node.client(service="kms").update_alias(AliasName=alias, TargetKeyId=other_key)
    assert [overwrite(ssm, name, KeyId=text) for text in (key, alias)] == [DENIED, "ok"]

    unprotected = new_parameter(node)
    for members in ({"Type": "String"}, {"Type": "SecureString"}, {"KeyId": key}):
        assert overwrite(ssm, unprotected, **members) == "ok", members
    assert deletion_outcomes(node, ssm) == {"ok"}


def test_policy_without_the_condition_may_remove_a_key(node):
    key = create_key(node)
    own = client_with_credentials(node, user(node, "ssm:*", "kms:*").credentials, "ssm")
    for ssm in (own, node.client(service="ssm")):
        assert overwrite(ssm, new_parameter(node, KeyId=key), Type="String") == "ok"
        assert deletion_outcomes(node, ssm, KeyId=key) == {"ok"}


@pytest.mark.parametrize("is_batch", [False, True])
def test_policy_in_the_error_allows_the_deletion(node, is_batch):
    writer = user(node)
    user_name = writer.credentials["UserName"]
    access(node, "grant", "--user", user_name, "--write", "ssm:/w/*")
    ssm, iam = client_with_credentials(node, writer.credentials, "ssm"), node.client(service="iam")
    key = create_key(node)
    name, other = new_parameter(node, KeyId=key), new_parameter(node, KeyId=key)

    def delete(name):
        return ssm.delete_parameters(Names=[name]) if is_batch else ssm.delete_parameter(Name=name)

    with pytest.raises(ClientError, match="A --write grant cannot delete .* would drop the KMS key") as refusal:
        delete(name)
    document = str(refusal.value).partition("as a managed policy to the user: ")[2]
    policy_arn = iam.create_policy(PolicyName=user_name, PolicyDocument=document)["Policy"]["Arn"]
    iam.attach_user_policy(UserName=user_name, PolicyArn=policy_arn)
    assert [outcome(delete, name=name), outcome(delete, name=other)] == ["ok", DENIED]

    condition = {"Bool": {"conclave:RemovesProtection": "true"}}
    deny = policy({"Effect": "Deny", "Action": "ssm:*", "Resource": "*", "Condition": condition})
    iam.put_user_policy(UserName=user_name, PolicyName="deny", PolicyDocument=deny)
    with pytest.raises(ClientError, match=r"explicit deny.* ask an administrator\.$"):
        delete(other)


@pytest.mark.parametrize("limit", ["permissions boundary", "session policy"])
def test_error_prints_no_policy_if_a_limit_refuses_the_deletion(node, limit):
    iam, role = node.client(service="iam"), new_name("role")
    allow = {"Effect": "Allow", "Action": "ssm:*", "Resource": "*"}
    document = policy({**allow, "Condition": {"BoolIfExists": {"conclave:RemovesProtection": "false"}}})
    caller = user(node)
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": caller.arn}})
    arn = iam.create_role(RoleName=role, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName=role, PolicyName="all", PolicyDocument=policy(allow))
    if limit == "permissions boundary":
        boundary = iam.create_policy(PolicyName=role, PolicyDocument=document)["Policy"]["Arn"]
        iam.put_role_permissions_boundary(RoleName=role, PermissionsBoundary=boundary)
    session = client_with_credentials(node, caller.credentials, "sts").assume_role(
        RoleArn=arn, RoleSessionName="job", **({"Policy": document} if limit == "session policy" else {})
    )
    ssm = client_with_credentials(node, session["Credentials"], "ssm")
    with pytest.raises(ClientError, match=rf"no {limit} allows.* ask an administrator\.$"):
        ssm.delete_parameter(Name=new_parameter(node, KeyId=create_key(node)))


def test_error_advises_a_person_to_use_a_separate_role(node, provider):
    team, role = new_name("team"), new_name("role")
    put_grant(node, Team=team, Right="write", Pattern="ssm:/w/*")
    person = Person(node, provider, team)
    name = new_parameter(node, KeyId=create_key(node))
    with pytest.raises(ClientError, match="managed policy to a separate role") as refusal:
        person.login.client("ssm").delete_parameter(Name=name)
    command, _, document = str(refusal.value).rpartition("(conclave ")[2].partition("): ")
    done = conclave(*command.replace("GROUP", team).replace("ROLE", role).split(), **node.client_environment())
    assert done.returncode == 0, done.stderr
    iam = node.client(service="iam")
    policy_arn = iam.create_policy(PolicyName=role, PolicyDocument=document)["Policy"]["Arn"]
    iam.attach_role_policy(RoleName=role, PolicyArn=policy_arn)
    person.sign_in(role).login.client("ssm").delete_parameter(Name=name)


def test_policy_in_the_manual_allows_the_deletion(node, tmp_path):
    iam = node.client(service="iam")
    iam.create_user(UserName="ci")
    access(node, "grant", "--user", "ci", "--write", "ssm:/shop/*")
    ssm = client_with_credentials(node, iam.create_access_key(UserName="ci")["AccessKey"], "ssm")
    key = create_key(node)
    for name in ("/shop/a", "/shop/b"):
        ssm.put_parameter(Name=name, Value="1", Type="SecureString", KeyId=key)
    assert outcome(ssm.delete_parameter, Name="/shop/a") == DENIED

    (block,) = blocks("docs/reference/policies.md", "Protected parameters")
    settings = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    Terminal(tmp_path, **settings).run(block)
    ssm.delete_parameter(Name="/shop/a")
    assert ssm.delete_parameters(Names=["/shop/b"])["DeletedParameters"] == ["/shop/b"]


@LONG
def test_writer_cannot_drop_a_tag_that_keeps_a_reader_out(node, provider):
    ssm, _ = new_writer(node, provider, "team")
    iam = node.client(service="iam")
    reader = user(node).arn.rpartition("/")[2]
    tag = "aws:ResourceTag/class"
    is_secret = {"StringEquals": {tag: "secret"}}
    tags = [{"Key": "Class", "Value": "secret"}]
    cases = [
        ("Deny", is_secret, {}, DENIED),
        ("Deny", is_secret, {"Resource": "arn:aws:ssm:*:*:parameter/${aws:username}/*"}, DENIED),
        ("Deny", {"StringLike": {"ssm:resourceTag/CLASS": "s*"}}, {"Action": "ssm:GetParameterHistory"}, DENIED),
        ("Deny", {"Null": {tag: "false"}}, {}, DENIED),
        ("Deny", {"StringEquals": {tag: "${aws:username}"}}, {}, DENIED),
        ("Deny", {"StringEquals": {"aws:username": "${aws:ResourceTag/class}"}}, {}, DENIED),
        ("Allow", {"StringNotEquals": {tag: "secret"}}, {}, DENIED),
        ("Allow", {"StringEqualsIfExists": {tag: "public"}}, {}, DENIED),
        ("Allow", is_secret, {}, "ok"),
        ("Deny", {"StringNotEquals": {tag: "public"}}, {}, "ok"),
        ("Deny", {"StringEquals": {tag: "other"}}, {}, "ok"),
        ("Deny", {"StringEquals": {"aws:ResourceTag/other": "secret"}}, {}, "ok"),
        ("Deny", is_secret, {"Action": "secretsmanager:*"}, "ok"),
        ("Deny", is_secret, {"Resource": "arn:aws:ssm:*:*:parameter/other/*"}, "ok"),
    ]
    for effect, condition, members, expected in cases:
        statement = {"Effect": effect, "Action": "ssm:Get*", "Resource": "*", "Condition": condition, **members}
        iam.put_user_policy(UserName=reader, PolicyName="own", PolicyDocument=policy(statement))
        assert deletion_outcomes(node, ssm, Tags=tags) == {expected}, statement
    deny = policy({"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": is_secret})
    iam.create_policy(PolicyName="for-sessions", PolicyDocument=deny)
    assert deletion_outcomes(node, ssm, Tags=tags) == {DENIED}
    assert overwrite(ssm, new_parameter(node, Tags=tags)) == "ok"


def deny_by_tag(key, resource="*"):
    condition = {"StringEquals": {f"aws:ResourceTag/{key}": "yes"}}
    return {"Effect": "Deny", "Action": "ssm:Get*", "Resource": resource, "Condition": condition}


@LONG
def test_writer_cannot_drop_a_tag_that_their_session_policy_denies(node):
    writer = user(node, "sts:GetFederationToken")
    access(node, "grant", "--user", writer.credentials["UserName"], "--write", "ssm:/w/*")
    session = client_with_credentials(node, writer.credentials, "sts").get_federation_token(
        Name="job", Policy=policy({"Effect": "Allow", "Action": "*", "Resource": "*"}, deny_by_tag("hidden"))
    )
    ssm = client_with_credentials(node, session["Credentials"], "ssm")
    assert deletion_outcomes(node, ssm, Tags=[{"Key": "other", "Value": "yes"}]) == {"ok"}
    assert deletion_outcomes(node, ssm, Tags=[{"Key": "hidden", "Value": "yes"}]) == {DENIED}


@LONG
def test_writer_cannot_drop_a_tag_that_protects_the_replica(standby):
    home = standby.home
    writer = create_user(standby, "writer", deny_by_tag("hidden", f"arn:aws:ssm:{AWAY}:*:parameter/*"))
    access(home, "grant", "--user", "writer", "--write", "ssm:/w/*")
    ssm = client_with_credentials(home, writer, "ssm")
    tags = [{"Key": "hidden", "Value": "yes"}]
    assert deletion_outcomes(home, ssm, Tags=tags) == {"ok"}
    standby.region_command(home, "standby", "add", AWAY)
    assert deletion_outcomes(home, ssm, Tags=tags) == {DENIED}


@LONG
def test_explain_agrees_about_protected_parameters(node, provider):
    ssm, arn = new_writer(node, provider, "team")
    name = new_parameter(node, KeyId=create_key(node))
    assert explain(node, arn, "ssm:DeleteParameter", new_parameter(node))["decision"] == "allowed"
    assert explain(node, arn, "ssm:DeleteParameter", name)["decision"] == "implicit_deny"
    assert explain(node, arn, "ssm:PutParameter", name)["decision"] == "allowed"
    assert overwrite(ssm, name, Type="String") == DENIED
    query = ("explain", "--last-denied", "--principal", arn)
    wait_for(lambda: name in access(node, *query).stdout, 30, "the audit record")
    report = access(node, *query).stdout
    assert "REFUSED" in report and "Grant it" not in report
