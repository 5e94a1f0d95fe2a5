"""The ways in which somebody gets a right to a secret, and then loses or keeps it.

Each is a generator. It gives the right and yields a client that has it; resumed, it makes the change.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from support.exposure import derived_session, offboard
from support.functions import policy
from support.grants import GrantedUser, Person, access, call, put_grant
from support.identities import client_with_credentials, document
from support.node import ACCOUNT, Node, new_name
from support.sign_in import ScriptedProvider

Change = Callable[[Node, ScriptedProvider, str], Iterator[Any]]
LOSSES: dict[str, Change] = {}
KEPT: dict[str, Change] = {}
# Long enough to sign in and connect on a busy machine.
TIMED_SECONDS = 20


def listed_in(table: dict[str, Change]) -> Callable[[Change], Change]:
    return lambda change: table.setdefault(change.__name__, change)


def team_member(node: Node, provider: ScriptedProvider, secret: str, **terms: Any) -> tuple[str, Person]:
    team = new_name("team")
    put_grant(node, Team=team, Pattern=secret, **terms)
    return team, Person(node, provider, team)


def grantee(node: Node, provider: ScriptedProvider, secret: str, *teams: str, **terms: Any) -> Person:
    person = Person(node, provider, *teams, signs_in=False)
    put_grant(node, Person=person.email, Pattern=secret, **terms)
    return person.sign_in()


def approved(node: Node, provider: ScriptedProvider, secret: str, **members: Any) -> tuple[Person, str]:
    approvers = new_name("approvers")
    person = grantee(node, provider, secret, Approvers=approvers)
    request = person.request(secret, **members)
    Person(node, provider, approvers).approve(request)
    return person, request


def tagged_user(node: Node, secret: str) -> GrantedUser:
    user = GrantedUser(node)
    user.iam.tag_user(UserName=user.name, Tags=[{"Key": "login", "Value": secret}])
    access(node, "grant", "--user", user.name, "--read", "${aws:PrincipalTag/login}")
    return user


def put_secret_policy(node: Node, secret: str, **members: Any) -> None:
    statement = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*", **members}
    node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy(statement))


def revoke(node: Node, kind: str, name: str, secret: str) -> None:
    access(node, "revoke", f"--{kind}", name, "--read", secret)


@listed_in(LOSSES)
def approval_ends(node, provider, secret):
    person, request = approved(node, provider, secret)
    yield person.sm
    access(node, "end", request)


@listed_in(LOSSES)
def approval_expires(node, provider, secret):
    yield approved(node, provider, secret, DurationSeconds=TIMED_SECONDS)[0].sm


@listed_in(LOSSES)
def grant_on_request_is_revoked(node, provider, secret):
    person, _ = approved(node, provider, secret)
    yield person.sm
    revoke(node, "person", person.email, secret)


@listed_in(LOSSES)
def grant_expires(node, provider, secret):
    yield grantee(node, provider, secret, DurationSeconds=TIMED_SECONDS).sm


@listed_in(LOSSES)
def grant_to_person_is_revoked(node, provider, secret):
    person = grantee(node, provider, secret)
    yield person.sm
    revoke(node, "person", person.email, secret)


@listed_in(LOSSES)
def grant_to_team_is_revoked_after_sign_out(node, provider, secret):
    team, person = team_member(node, provider, secret)
    yield person.sm
    person.login.sign_out()
    revoke(node, "team", team, secret)


@listed_in(LOSSES)
def grant_comes_to_need_approval(node, provider, secret):
    team, person = team_member(node, provider, secret)
    yield person.sm
    put_grant(node, Team=team, Pattern=secret, Approvers=new_name("approvers"))


@listed_in(LOSSES)
def grant_to_user_is_revoked(node, provider, secret):
    user = GrantedUser(node, secret)
    yield user.sm
    revoke(node, "user", user.name, secret)


@listed_in(LOSSES)
def grantee_is_offboarded(node, provider, secret):
    person = grantee(node, provider, secret)
    yield person.sm
    assert offboard(node, person.email).returncode in (0, 2)


@listed_in(LOSSES)
def team_member_is_offboarded(node, provider, secret):
    _, person = team_member(node, provider, secret)
    yield person.sm
    assert offboard(node, person.email, place="node").returncode in (0, 2)


@listed_in(LOSSES)
def team_member_is_offboarded_after_sign_out(node, provider, secret):
    _, person = team_member(node, provider, secret)
    yield person.sm
    person.login.sign_out()
    assert offboard(node, person.email).returncode in (0, 2)


@listed_in(LOSSES)
def person_signs_in_without_the_team(node, provider, secret):
    _, person = team_member(node, provider, secret)
    yield person.sm
    person.login.sign_out()
    other, _ = team_member(node, provider, "other")
    provider.add_person(person.subject, email=person.email, email_verified=True, groups=[other])
    person.sign_in()


@listed_in(LOSSES)
def administrator_who_assumed_a_role_is_revoked(node, provider, secret):
    person = Person(node, provider, signs_in=False)
    put_grant(node, Person=person.email, Right="admin")
    yield client_with_credentials(node, derived_session(node, person.sign_in()))
    access(node, "revoke", "--person", person.email, "--admin")


@listed_in(LOSSES)
def policy_written_by_hand_is_deleted(node, provider, secret):
    user = GrantedUser(node)
    names = {"UserName": user.name, "PolicyName": "own"}
    user.iam.put_user_policy(**names, PolicyDocument=document("secretsmanager:GetSecretValue", Resource="*"))
    yield user.sm
    user.iam.delete_user_policy(**names)


@listed_in(LOSSES)
def tag_in_a_grant_is_removed(node, provider, secret):
    user = tagged_user(node, secret)
    yield user.sm
    user.iam.untag_user(UserName=user.name, TagKeys=["login"])


@listed_in(LOSSES)
def policy_of_the_secret_denies_the_user(node, provider, secret):
    user = GrantedUser(node, secret)
    yield user.sm
    condition = {"ArnEquals": {"aws:PrincipalArn": user.iam.get_user(UserName=user.name)["User"]["Arn"]}}
    put_secret_policy(node, secret, Effect="Deny", Principal="*", Condition=condition)


@listed_in(LOSSES)
def last_key_is_deactivated(node, provider, secret):
    user = GrantedUser(node, secret)
    yield user.sm
    user.iam.update_access_key(UserName=user.name, AccessKeyId=user.variables["AWS_ACCESS_KEY_ID"], Status="Inactive")


@listed_in(KEPT)
def team_member_signs_out(node, provider, secret):
    _, person = team_member(node, provider, secret)
    yield person.sm
    person.login.sign_out()


@listed_in(KEPT)
def one_of_two_grants_is_revoked(node, provider, secret):
    team, _ = team_member(node, provider, secret)
    person = grantee(node, provider, secret, team)
    yield person.sm
    person.login.sign_out()
    revoke(node, "person", person.email, secret)


@listed_in(KEPT)
def somebody_who_never_read_is_revoked(node, provider, secret):
    other = grantee(node, provider, secret)
    yield grantee(node, provider, secret).sm
    revoke(node, "person", other.email, secret)


@listed_in(KEPT)
def approval_ends_beside_a_new_grant(node, provider, secret):
    person, request = approved(node, provider, secret)
    yield person.sm
    put_grant(node, Person=person.subject, Pattern=secret)
    assert "Request" in call(node, None, "EndAccessRequest", RequestId=request)


@listed_in(KEPT)
def grant_has_a_variable(node, provider, secret):
    yield tagged_user(node, secret).sm


@listed_in(KEPT)
def policy_has_a_condition(node, provider, secret):
    user = GrantedUser(node)
    condition = {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}
    text = document("secretsmanager:GetSecretValue", Resource="*", Condition=condition)
    user.iam.put_user_policy(UserName=user.name, PolicyName="own", PolicyDocument=text)
    yield user.sm


@listed_in(KEPT)
def policy_of_the_secret_gives_the_right(node, provider, secret):
    user = GrantedUser(node)
    put_secret_policy(node, secret, Principal={"AWS": user.iam.get_user(UserName=user.name)["User"]["Arn"]})
    yield user.sm


@listed_in(KEPT)
def policy_of_the_secret_names_one_session(node, provider, secret):
    user = GrantedUser(node)
    user.allow("sts:AssumeRole")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "sts:AssumeRole"})
    role = user.iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"]
    key = user.iam.create_access_key(UserName=user.name)["AccessKey"]
    session = client_with_credentials(node, key, "sts").assume_role(RoleArn=role["Arn"], RoleSessionName="alice")
    put_secret_policy(node, secret, Principal={"AWS": session["AssumedRoleUser"]["Arn"]})
    yield client_with_credentials(node, session["Credentials"])


@listed_in(KEPT)
def administrator_has_assumed_a_role(node, provider, secret):
    person = Person(node, provider, signs_in=False)
    put_grant(node, Person=person.email, Right="admin")
    yield client_with_credentials(node, derived_session(node, person.sign_in()))


@listed_in(KEPT)
def root_reads(node, provider, secret):
    yield node.client()
