"""The access paths by which a caller reaches a secret, and the kinds of Deny that can block them.

`test_denials.py` lists the operations.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any
from urllib.parse import urlencode

from botocore.exceptions import ClientError

from support.functions import TRUST, Invocation, make_role, policy, register
from support.grants import Person, put_grant
from support.identities import client_with_credentials
from support.keys import allow_statement, new_account_root
from support.node import MARKER, Node, new_name, new_token, new_value
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.sign_in import ScriptedProvider, enable
from support.signing import Signer
from support.waiting import wait_for

EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}
TARGETS = {"secretsmanager": "secretsmanager", "ssm": "AmazonSSM", "kms": "TrentService", "conclave": "Conclave"}
# Policies treat `ENV` and `env` as the same tag key.
TAGS = [{"Key": "team", "Value": "blue"}, {"Key": "ENV", "Value": "dev"}, {"Key": "env", "Value": "prod"}]


def signed_call(
    node: Node, credentials: dict, service: str, operation: str | None, members: Any, **options: Any
) -> Any:
    """Signs and sends a call directly, since boto3 lacks the service `conclave` and is slow to create a client per
    session.
    """
    headers = [("X-Amz-Target", f"{TARGETS[service]}.{operation}")] if operation else []
    headers += [("X-Amz-Security-Token", credentials["SessionToken"])] if "SessionToken" in credentials else []
    signer = Signer(credentials["AccessKeyId"], credentials["SecretAccessKey"], node.region, service)
    return node.call(None, members, by=signer, signed=headers, **options)


def session(node: Node, credentials: dict, form: str) -> dict:
    """Calls STS and returns the session's credentials."""
    answer = signed_call(
        node,
        credentials,
        "sts",
        None,
        f"Version=2011-06-15&{form}".encode(),
        content_type="application/x-www-form-urlencoded",
    )
    assert answer.status == 200, answer.body
    return dict(re.findall(r"<(AccessKeyId|SecretAccessKey|SessionToken)>([^<]+)<", answer.body.decode()))


class Account:
    """Clients for an account's root user in one region."""

    def __init__(self, node: Node, number: str, credentials: dict) -> None:
        self.node = node
        self.number = number
        self.credentials = credentials
        services = ("secretsmanager", "kms", "iam", "ssm")
        self.sm, self.kms, self.iam, self.ssm = (
            client_with_credentials(node, credentials, service) for service in services
        )


class SharedRegions:
    """Two regions that share their accounts."""

    def __init__(self, regions: Regions, provider: ScriptedProvider) -> None:
        self.regions = regions
        self.provider = provider
        enable(regions.home, provider)
        regions.region_command(regions.home, "accounts", "share", AWAY)
        regions.region_command(regions.away, "accounts", "follow", HOME)
        root = {"AccessKeyId": regions.home.access_key_id, "SecretAccessKey": regions.home.secret_access_key}
        self.home, self.away = (Account(node, node.account, root) for node in regions.nodes)
        other = new_account_root(regions.home)
        self.other = Account(regions.home, other.arn.split(":")[4], other.credentials)
        wait_for(
            lambda: signed_call(regions.away, other.credentials, "kms", "ListKeys", {}).status == 200,
            ARRIVES_SECONDS,
            "the account to arrive",
        )


@dataclass(frozen=True)
class Row:
    """One way to call an operation."""

    operation: str
    """The operation as `service:Name`, spelled as the server counts it."""
    members: Callable[[Scenario], dict]
    variant: str = ""
    on: tuple[str, ...] | None = None
    """The actions on the secret or key for which a Deny refuses the call. Defaults to the operation itself."""
    besides: tuple[str, ...] = ()
    """Actions on other resources for which a Deny refuses the call."""
    key: tuple[str, ...] = ()
    """The actions that the call needs on the secret's KMS key."""
    conditions: Callable[[Scenario], list[dict]] = lambda scene: []
    """Condition blocks that match this request."""
    returns_value: bool = False
    """Whether the answer contains the secret's value. Such a call is also made before each Deny, to fill the server's
    cache.
    """
    is_new: bool = False
    """Whether the call creates the secret, which therefore has no resource policy yet."""
    of_parameter: bool = False
    """Whether the call targets the scenario's parameter instead of its secret."""
    prepare: Callable[[Scenario], object] = lambda scene: None
    around: Callable[[Scenario], AbstractContextManager] | None = None
    """Wraps the call, to set up a state in which the secret's policy cannot be changed."""
    paths: tuple[str, ...] | None = None
    """The access paths to test. Defaults to `DIRECT`."""
    closed: tuple[str, ...] = ()
    """The access paths on which the call fails even without a Deny."""

    @property
    def actions(self) -> tuple[str, ...]:
        return (self.operation,) if self.on is None else self.on


@dataclass
class Scenario:
    """A new secret with its own KMS key, and a new caller with full access to both."""

    world: SharedRegions
    row: Row
    name: str = field(default_factory=new_name)
    previous: str = field(default_factory=new_token)
    caller: str = field(default_factory=lambda: new_name("caller"))
    is_role: bool = False
    own_allow: dict = field(default_factory=lambda: EVERYTHING)
    credentials: dict = field(default_factory=dict)
    caller_arn: str = ""
    assume: Callable[[str], dict] | None = None
    """Opens a session with the given session policy."""
    settle: Callable[[], None] = lambda: None
    """Waits until all changes so far have taken effect on the node that receives the call."""
    notes: dict = field(default_factory=dict)
    """Passes data from a row's `prepare` to its `members`."""

    def __post_init__(self) -> None:
        self.owner = self.key_owner = self.account = self.world.home
        self.node = self.owner.node
        self.key = self.new_key(self.owner)
        self.arn = self.owner.sm.create_secret(
            Name=self.name, SecretString=new_value(), ClientRequestToken=self.previous, KmsKeyId=self.key, Tags=TAGS
        )["ARN"]
        self.current = self.owner.sm.put_secret_value(SecretId=self.arn, SecretString=new_value())["VersionId"]
        # The secret that the resource policy is written to. For a cross-region replica, this is the primary.
        self.primary = self.arn
        self.set_policy()

    def new_key(self, owner: Account, **members: str) -> str:
        tags = [{"TagKey": tag["Key"], "TagValue": tag["Value"]} for tag in TAGS]
        return owner.kms.create_key(Policy=policy(*self.open_to_both("kms:*")), Tags=tags, **members)["KeyMetadata"][
            "Arn"
        ]

    def open_to_both(self, *actions: str) -> list[dict]:
        return [allow_statement(account, *actions) for account in (self.world.home.number, self.world.other.number)]

    def set_policy(self, *statements: dict) -> None:
        self.owner.sm.put_resource_policy(
            SecretId=self.primary, ResourcePolicy=policy(*self.open_to_both("*"), *statements)
        )

    def set_key_policy(self, *statements: dict) -> None:
        self.key_owner.kms.put_key_policy(
            KeyId=self.key, PolicyName="default", Policy=policy(*self.open_to_both("kms:*"), *statements)
        )

    def set_own_policy(self, *statements: dict) -> None:
        """Sets the caller's inline policy: `own_allow` plus `statements`."""
        iam = self.account.iam
        members = {"PolicyName": "own", "PolicyDocument": policy(self.own_allow, *statements)}
        iam.put_role_policy(RoleName=self.caller, **members) if self.is_role else iam.put_user_policy(
            UserName=self.caller, **members
        )

    def new_user(self) -> None:
        self.caller_arn = self.account.iam.create_user(UserName=self.caller)["User"]["Arn"]
        self.credentials = self.account.iam.create_access_key(UserName=self.caller)["AccessKey"]
        self.set_own_policy()

    def new_role(self, trust: dict) -> None:
        self.is_role = True
        self.caller_arn = self.account.iam.create_role(RoleName=self.caller, AssumeRolePolicyDocument=policy(trust))[
            "Role"
        ]["Arn"]
        self.set_own_policy()

    @cached_property
    def function(self) -> str:
        """The ARN of a function that can rotate the secret."""
        node = self.world.home.node
        arn = register(node, Role=make_role(node, "*"), Timeout=900)
        node.client(service="lambda").add_permission(
            FunctionName=arn, StatementId="other", Action="lambda:*", Principal=self.world.other.number
        )
        return arn

    @cached_property
    def parameter(self) -> str:
        """A parameter with the secret's key and tags, alone in its path. The first of its two versions has the label
        `old`.
        """
        ssm = self.owner.ssm
        name = f"/{self.name}/one"
        ssm.put_parameter(Name=name, Value=new_value(), Type="SecureString", KeyId=self.key, Tags=TAGS)
        ssm.label_parameter_version(Name=name, Labels=["old"])
        ssm.put_parameter(Name=name, Value=new_value(), Overwrite=True)
        return name

    def start_rotation(self) -> None:
        if not self.owner.sm.describe_secret(SecretId=self.arn).get("RotationEnabled"):
            self.owner.sm.rotate_secret(SecretId=self.arn, RotationLambdaARN=self.function)

    def new_account_replica(self) -> tuple[str, str]:
        """Creates a cross-account replica that is not associated yet. Returns its ARN and its key."""
        key = self.new_key(self.world.other)
        return self.world.other.sm.create_secret(
            Name=self.name, KmsKeyId=key, CrossAccountPrimaryARN=self.arn, Tags=TAGS
        )["ARN"], key

    def attempt(self) -> str:
        """Makes the row's call. Returns "ok", "denied", or a description of any other failure."""
        self.settle()
        if not self.row.around:
            return self._call()
        with self.row.around(self):
            return self._call()

    def _call(self) -> str:
        answer = signed_call(self.node, self.credentials, *self.row.operation.split(":"), self.row.members(self))
        has_value = MARKER.encode() in answer.body
        # A Deny on a parameter does not fail the listing of its path; it only omits the parameter.
        if self.row.operation == "ssm:GetParametersByPath" and answer.body == b'{"Parameters":[]}':
            return "denied"
        # A batch of optional names omits a denied one too.
        if answer.body.endswith(b":[null]}"):
            return "denied"
        if answer.status == 200 and not (errors := json.loads(answer.body or "{}").get("Errors")):
            return "ok" if has_value == self.row.returns_value else "a value where none belongs, or none where one does"
        assert not has_value
        error = errors[0] if answer.status == 200 else answer.json
        code = error.get("ErrorCode") or error["__type"]
        message = error.get("Message") or error.get("message") or ""
        # Parameter Store does not pass on the reason why Secrets Manager refused.
        return (
            "denied" if code == "AccessDeniedException" or "AWS dependency service" in message else f"{code}: {message}"
        )


# ---------------------------------------------------------------- access paths


def as_user(scene: Scenario) -> None:
    scene.new_user()


def in_console(scene: Scenario) -> None:
    scene.new_user()
    scene.credentials = session(scene.node, scene.credentials, "Action=GetConsoleSession")


def in_role(scene: Scenario) -> None:
    scene.new_user()
    user = scene.credentials
    scene.caller = new_name("role")
    scene.new_role({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": scene.caller_arn}})
    form = {"Action": "AssumeRole", "RoleArn": scene.caller_arn, "RoleSessionName": "session"}
    scene.assume = lambda document: session(scene.node, user, urlencode({**form, "Policy": document}))
    scene.credentials = scene.assume(policy(EVERYTHING))


def signed_in(scene: Scenario, **terms: Any) -> Person:
    """Signs a person in to a role that allows nothing, and gives them a grant, by default of `admin`."""
    provider = scene.world.provider
    person = Person(scene.node, provider, signs_in=False)
    put_grant(scene.node, Person=person.email, **{"Right": "admin", **terms})
    scene.own_allow = {**EVERYTHING, "Action": "sts:GetCallerIdentity"}
    condition = {"Bool": {"conclave:SignIn": "true", "conclave:HasGrant": "true"}}
    scene.new_role(
        {
            "Effect": "Allow",
            "Action": "sts:AssumeRoleWithWebIdentity",
            "Principal": {"AWS": "*"},
            "Condition": condition,
        }
    )
    scene.credentials = person.sign_in(scene.caller).credentials
    return person


def with_approval(scene: Scenario) -> None:
    request = signed_in(scene, Approvers="approvers").call("CreateAccessRequest", Right="admin", Reason="test")
    Person(scene.node, scene.world.provider, "approvers").approve(request["Request"]["RequestId"])


def from_other_account(scene: Scenario) -> None:
    scene.account = scene.world.other
    scene.new_user()


def in_rotation_step(scene: Scenario) -> None:
    scene.new_role(TRUST)
    scene.function = register(scene.node, Role=scene.caller_arn, Timeout=900)
    scene.start_rotation()
    scene.credentials = Invocation(scene.node, scene.function).invocation["Credentials"]


def at_region_replica(scene: Scenario) -> None:
    home = scene.world.home
    away = scene.world.away
    scene.new_user()
    scene.node = away.node
    scene.key_owner = away
    scene.key = scene.new_key(away)
    scene.arn = scene.arn.replace(HOME, AWAY)
    home.sm.replicate_secret_to_regions(
        SecretId=scene.primary, AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": scene.key}]
    )

    def has_arrived(mark: str) -> bool:
        with suppress(ClientError):
            tags = away.iam.list_user_tags(UserName=scene.caller)["Tags"]
            return (
                tags == [{"Key": "mark", "Value": mark}]
                and away.sm.describe_secret(SecretId=scene.arn).get("Description") == mark
            )
        return False

    def settle() -> None:
        # Changes to an account replicate in order, as do changes to a secret, so one marker for each is enough.
        mark = new_token()
        home.iam.tag_user(UserName=scene.caller, Tags=[{"Key": "mark", "Value": mark}])
        home.sm.update_secret(SecretId=scene.primary, Description=mark)
        wait_for(lambda: has_arrived(mark), ARRIVES_SECONDS, "the changes to reach the other region")

    scene.settle = settle


def at_account_replica(scene: Scenario) -> None:
    other = scene.world.other
    replica, scene.key = scene.new_account_replica()
    scene.owner.sm.associate_cross_account_replica(SecretId=scene.arn, CrossAccountReplicaARN=replica)
    scene.owner = scene.key_owner = scene.account = other
    scene.arn = scene.primary = replica
    wait_for(
        lambda: other.sm.describe_secret(SecretId=replica)["CrossAccountPrimary"]["ReplicationStatus"] == "InSync",
        ARRIVES_SECONDS,
        "the replica",
    )
    scene.new_user()


PATHS = {
    "user": as_user,
    "console": in_console,
    "role": in_role,
    "grant": signed_in,
    "approval": with_approval,
    "other account": from_other_account,
    "step": in_rotation_step,
    "region replica": at_region_replica,
    "account replica": at_account_replica,
}
REPLICAS = ("region replica", "account replica")
DIRECT = tuple(path for path in PATHS if path not in REPLICAS)


# ---------------------------------------------------------------- kinds of Deny


def deny(action: str, **more: Any) -> dict:
    return {"Effect": "Deny", "Action": action, "Resource": "*", **more}


@contextmanager
def in_own_policy(scene: Scenario, statement: dict) -> Iterator[None]:
    scene.set_own_policy(statement)
    yield
    scene.set_own_policy()


@contextmanager
def in_group(scene: Scenario, statement: dict) -> Iterator[None]:
    iam = scene.account.iam
    group = new_name("group")
    iam.create_group(GroupName=group)
    iam.put_group_policy(GroupName=group, PolicyName="deny", PolicyDocument=policy(statement))
    iam.add_user_to_group(GroupName=group, UserName=scene.caller)
    yield
    iam.remove_user_from_group(GroupName=group, UserName=scene.caller)
    iam.delete_group_policy(GroupName=group, PolicyName="deny")
    iam.delete_group(GroupName=group)


@contextmanager
def in_boundary(scene: Scenario, statement: dict) -> Iterator[None]:
    iam = scene.account.iam
    kind = "role" if scene.is_role else "user"
    who = {f"{kind.title()}Name": scene.caller}
    arn = iam.create_policy(PolicyName=new_name("boundary"), PolicyDocument=policy(EVERYTHING, statement))["Policy"][
        "Arn"
    ]
    getattr(iam, f"put_{kind}_permissions_boundary")(PermissionsBoundary=arn, **who)
    yield
    getattr(iam, f"delete_{kind}_permissions_boundary")(**who)
    iam.delete_policy(PolicyArn=arn)


@contextmanager
def in_session_policy(scene: Scenario, statement: dict) -> Iterator[None]:
    assert scene.assume
    before = scene.credentials
    scene.credentials = scene.assume(policy(EVERYTHING, statement))
    yield
    scene.credentials = before


@contextmanager
def in_secret_policy(scene: Scenario, statement: dict) -> Iterator[None]:
    scene.set_policy({**statement, "Principal": {"AWS": scene.caller_arn}})
    yield
    scene.set_policy()


@contextmanager
def in_key_policy(scene: Scenario, statement: dict) -> Iterator[None]:
    # A key in another region may not know the caller yet, so match the caller by a condition.
    condition = {**statement.get("Condition", {}), "ArnEquals": {"aws:PrincipalArn": scene.caller_arn}}
    scene.set_key_policy({**statement, "Principal": "*", "Condition": condition})
    yield
    scene.set_key_policy()


def denials(scene: Scenario) -> Iterator[tuple[Callable[[Scenario, dict], AbstractContextManager], dict]]:
    """Yields each Deny that must refuse the scenario's call, as a context manager that installs it, and the
    statement.
    """
    row = scene.row
    caller_places = (
        [in_own_policy, in_boundary]
        + ([] if scene.is_role else [in_group])
        + ([in_session_policy] if scene.assume else [])
    )
    for action in row.actions + row.besides:
        yield from ((place, deny(action)) for place in caller_places)
    for action in row.actions:
        is_key_action = action.startswith("kms:")
        resource = scene.key if is_key_action else scene.notes["new arn"] if row.is_new else scene.arn[:-6] + "??????"
        tags = [{"aws:ResourceTag/team": "blue"}, {"aws:ResourceTag/env": "prod"}]
        if row.of_parameter and not row.is_new:
            resource = f"arn:aws:ssm:*:*:parameter{scene.parameter}"
            tags = [*tags, {"ssm:resourceTag/team": "blue"}]
        yield in_own_policy, deny(action, Resource=resource)
        for tag in [] if row.of_parameter and row.is_new else tags:
            yield in_own_policy, deny(action, Condition={"StringEquals": tag})
        resource_places = (
            [] if row.is_new or row.of_parameter else [in_key_policy if is_key_action else in_secret_policy]
        )
        yield from ((place, deny(action)) for place in resource_places)
        for condition in row.conditions(scene):
            yield from ((place, deny(action, Condition=condition)) for place in (in_own_policy, *resource_places))
    for action in row.key:
        yield from ((place, deny(action)) for place in (in_own_policy, in_key_policy))
