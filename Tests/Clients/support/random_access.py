"""Draws callers, rights, secrets and parameters for a primary region and its standby, and reads in every way."""

from __future__ import annotations

import json
import random
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from itertools import product
from typing import Any, NamedTuple

from support.explain import READ
from support.functions import policy
from support.grants import ROLE, Person, call, put_grant
from support.identities import client_with_credentials
from support.keys import allow_statement, outcome
from support.node import ACCOUNT, Node, new_name
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.sign_in import ScriptedProvider
from support.sign_in_roles import administer
from support.signing import Signer
from support.standby import signing_for, wait_for_value
from support.standby_access import wait_for_decryption, wait_for_read
from support.waiting import wait_for

IAM = f"arn:aws:iam::{ACCOUNT}:"
REFERENCE = "/aws/reference/secretsmanager/"
SECRET_WAYS = ("GetSecretValue", "BatchGetSecretValue", "reference")
PARAMETER_WAYS = ("GetParameter", "GetParameters", "GetParameterHistory", "GetParametersByPath")
TARGETS = {"secretsmanager": "secretsmanager", "ssm": "AmazonSSM", "kms": "TrentService"}
REFUSALS = {
    "AccessDeniedException",
    "DecryptionFailure",
    "DisabledException",
    "InvalidKeyId",
    "KMSInvalidStateException",
    "RegionNotServedException",
}
COLOURS = ("red", "blue")
# Needed by every caller, and opens no value by itself.
BASIC_RIGHTS = {"Effect": "Allow", "Action": "secretsmanager:BatchGetSecretValue", "Resource": "*"}


@dataclass(eq=False)
class Caller:
    arn: str
    # The ARN of the user or role.
    identity: str = field(default="", repr=False)
    credentials: dict[str, dict] = field(default_factory=dict, repr=False)
    person: Person | None = field(default=None, repr=False)
    teams: tuple[str, ...] = ()
    # What a query must add to the ARN to describe the session.
    context: dict[str, list[str]] = field(default_factory=dict, repr=False)


class Item(NamedTuple):
    name: str
    alias: str | None

    @property
    def is_secret(self) -> bool:
        return not self.name.startswith("/")

    @property
    def pattern(self) -> str:
        return self.name if self.is_secret else f"ssm:{self.name}"

    @property
    def ways(self) -> tuple[str, ...]:
        return SECRET_WAYS if self.is_secret else PARAMETER_WAYS + (("Decrypt",) if self.alias else ())

    def id(self, arn_region: str | None) -> str:
        return self.arn(arn_region).removesuffix("-??????") if arn_region else self.name

    def arn(self, region: str) -> str:
        if self.is_secret:
            return f"arn:aws:secretsmanager:{region}:{ACCOUNT}:secret:{self.name}-??????"
        return f"arn:aws:ssm:{region}:{ACCOUNT}:parameter{self.name}"


class Read(NamedTuple):
    caller: Caller
    region: str
    item: Item
    way: str


class Address(NamedTuple):
    """The regions that a call names, whichever region answers it."""

    signed_region: str
    # None for a call by name.
    arn_region: str | None = None


class Result(NamedTuple):
    # `ok`, an error code, or `omitted` if a path's listing leaves the parameter out.
    outcome: str
    request_id: str


class Document(NamedTuple):
    statements: list[dict]
    write: Callable[[str], Any]

    def save(self) -> None:
        if self.statements:
            self.write(policy(*self.statements))


class RandomAccess:
    def __init__(self, regions: Regions, provider: ScriptedProvider, seed: int) -> None:
        self.rng = random.Random(seed)
        self.provider = provider
        self.home = regions.home
        self.nodes = {HOME: regions.home, AWAY: regions.away}
        self.iam, self.away_iam = (node.client(service="iam") for node in regions.nodes)
        self.sm = self.home.client()
        self.name = f"s{seed}"
        self.teams = [f"{self.name}-{colour}" for colour in COLOURS]
        # Each policy, by the words with which advice names it. A secret's is under the secret's name.
        self.documents: dict[str, Document] = {}
        self.keys: dict[tuple[str, str], str] = {}
        self.grants: list[dict] = []
        self.approvals: list[tuple[str, str, str]] = []
        self.sm.create_secret(Name=f"{self.name}-marker", SecretString="0")
        self._create_items()
        self._create_callers()
        self._draw_policies()
        self._draw_grants()
        self._draw_key_state()
        self.wait_for_standby()

    def wait_for_standby(self) -> None:
        """Identities arrive in order, and so do keys and values."""
        mark = new_name("")
        self.iam.update_role(RoleName=ROLE, Description=mark)
        self.sm.put_secret_value(SecretId=f"{self.name}-marker", SecretString=mark)
        role = partial(self.away_iam.get_role, RoleName=ROLE)
        wait_for(lambda: outcome(role) == "ok" and role()["Role"]["Description"] == mark, ARRIVES_SECONDS, "the role")
        wait_for_value(self.nodes[AWAY], f"{self.name}-marker", mark)

    # -- what exists

    def _tags(self, prefix: str = "") -> list[dict]:
        return [{f"{prefix}Key": "colour", f"{prefix}Value": self.rng.choice(COLOURS)}]

    def _create_items(self) -> None:
        aliases = [f"alias/{self.name}-{number}" for number in range(2)]
        for (region, node), alias in product(self.nodes.items(), aliases):
            kms = node.client(service="kms")
            self.keys[region, alias] = kms.create_key(Tags=self._tags("Tag"))["KeyMetadata"]["Arn"]
            kms.create_alias(AliasName=alias, TargetKeyId=self.keys[region, alias])
        self.items = [
            Item(f"{root}{self.name}/{number}/value", alias)
            for root, (number, alias) in product(("", "/"), enumerate([None, *aliases]))
        ]
        ssm = self.home.client(service="ssm")
        for item in self.items:
            key = {"KmsKeyId" if item.is_secret else "KeyId": item.alias} if item.alias else {}
            if item.is_secret:
                self.sm.create_secret(Name=item.name, SecretString="x", Tags=self._tags(), **key)
            else:
                ssm.put_parameter(Name=item.name, Value="x", Type="SecureString", Tags=self._tags(), **key)
        for item in self.items:
            (wait_for_read if item.is_secret else wait_for_decryption)(self.nodes[AWAY], item.name, None)
        self.ciphertexts = {
            (region, item): node.client(service="ssm").get_parameter(Name=item.name)["Parameter"]["Value"]
            for (region, node), item in product(self.nodes.items(), self.items)
            if "Decrypt" in item.ways
        }

    def _create_callers(self) -> None:
        iam, name = self.iam, self.name
        staff, app = f"{name}-staff", f"{name}-app"
        self.roles = [ROLE, staff, app]
        self.users = [self._create_user(f"{name}-user{number}") for number in range(2)]
        # Admits all people, including the approver, to the shared role.
        put_grant(self.home, Team=name, Pattern="unused", Approvers=f"{name}-leads")
        assert administer(self.home, "grant", "--role", staff, "--group", name).returncode == 0
        trusted = {"AWS": [self.users[0].arn, f"{IAM}role/{ROLE}"]}
        trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": trusted})
        iam.create_role(RoleName=app, AssumeRolePolicyDocument=trust, Tags=self._tags())
        self.wait_for_standby()
        self.approver = self._create_person("lead", ROLE, f"{name}-leads")
        self.people = [
            self._create_person(f"p{number}", role, name, *self.rng.sample(self.teams, self.rng.choice([1, 1, 2])))
            for number, role in enumerate([ROLE, ROLE, staff, staff, ROLE])
        ]
        sessions = [self._assume(app, self.users[0], "job"), self._assume(app, self.people.pop(), "derived")]
        self.callers = [*self.users, *self.people, *sessions]

    def _create_user(self, name: str) -> Caller:
        arn = self.iam.create_user(UserName=name, Tags=self._tags())["User"]["Arn"]
        return Caller(arn, arn, dict.fromkeys(self.nodes, self.iam.create_access_key(UserName=name)["AccessKey"]))

    def _create_person(self, name: str, role: str, *teams: str) -> Caller:
        person = Person(self.home, self.provider, *teams, signs_in=False, email=f"{self.name}-{name}@example.org")
        caller = Caller("", person=person, teams=teams)
        self.sign_in(caller, role, second_factor=self.rng.random() < 0.4)
        return caller

    def sign_in(self, caller: Caller, role: str, second_factor: bool) -> None:
        person = caller.person
        if second_factor:
            claims = {"email": person.email, "email_verified": True, "groups": list(caller.teams), "amr": ["otp"]}
            self.provider.add_person(person.subject, **claims)
        caller.credentials = {region: person.sign_in(role, node).credentials for region, node in self.nodes.items()}
        caller.arn, caller.identity, caller.context = person.login.arn, f"{IAM}role/{role}", {}

    def _assume(self, role: str, source: Caller, name: str) -> Caller:
        caller = Caller(f"arn:aws:sts::{ACCOUNT}:assumed-role/{role}/{name}", f"{IAM}role/{role}")
        self.assume(caller, source.credentials, caller.arn)
        if source.person:
            caller.person, caller.teams = source.person, source.teams
            caller.context = {"aws:SourceIdentity": [source.person.email]}
        return caller

    def assume(self, caller: Caller, credentials: dict[str, dict], session_arn: str) -> None:
        _, role, name = session_arn.split("/")
        caller.arn, caller.identity = session_arn, f"{IAM}role/{role}"
        for region, node in self.nodes.items():
            sts = client_with_credentials(node, credentials[region], "sts")
            caller.credentials[region] = sts.assume_role(RoleArn=caller.identity, RoleSessionName=name)["Credentials"]

    # -- rights

    def _statement(self, effect: str, **elements: Any) -> dict:
        rng = self.rng
        conditions = [
            {"StringEquals": {"aws:ResourceTag/colour": rng.choice(COLOURS)}},
            {"StringEquals": {"aws:PrincipalTag/colour": rng.choice(COLOURS)}},
            {"StringEquals": {"aws:RequestedRegion": rng.choice([HOME, AWAY])}},
            {"StringEquals": {"aws:SourceIdentity": rng.choice(self.people).person.email}},
            {"ForAnyValue:StringEquals": {f"{self.provider.host}:groups": rng.choice(self.teams)}},
            {"Bool": {"aws:MultiFactorAuthPresent": str(effect == "Allow").lower()}},
            {"StringLike": {"kms:ViaService": rng.choice(["ssm.*", f"*.{HOME}.amazonaws.com"])}},
        ]
        is_conditional = rng.random() < (0.8 if effect == "Deny" else 0.3)
        return {"Effect": effect, **elements, **({"Condition": rng.choice(conditions)} if is_conditional else {})}

    def _effects(self, allows: int, deny_chance: float) -> list[str]:
        return ["Allow"] * self.rng.randint(0, allows) + ["Deny"] * (self.rng.random() < deny_chance)

    def _identity_statements(self, allows: int, deny_chance: float = 0.3) -> list[dict]:
        rng = self.rng
        actions = [READ, "ssm:GetParameter", "ssm:Get*", "kms:Decrypt"]
        resources = [item.arn(rng.choice(["*", "*", HOME, AWAY])) for item in self.items] + list(self.keys.values())
        return [BASIC_RIGHTS] + [
            self._statement(
                effect,
                Action=rng.sample(actions, rng.randint(1, 4)),
                Resource=rng.choice(["*", rng.sample(resources, 5)]),
            )
            for effect in self._effects(allows, deny_chance)
        ]

    def _resource_statements(self, action: str) -> list[dict]:
        principals = sorted({caller.identity for caller in self.callers})
        return [
            self._statement(effect, Action=action, Resource="*", Principal={"AWS": self.rng.sample(principals, 2)})
            for effect in self._effects(2, 0.5)
        ]

    def _add_document(self, place: str, statements: list[dict], put: Any, member: str, **members: Any) -> None:
        self.documents[place] = Document(statements, lambda text: put(**members, **{member: text}))
        self.documents[place].save()

    def _draw_policies(self) -> None:
        iam, rng = self.iam, self.rng
        users = [user.arn.split("/")[-1] for user in self.users]
        iam.create_group(GroupName=self.name)
        for kind, names in {"user": users, "group": [self.name], "role": self.roles}.items():
            for name in names:
                statements = self._identity_statements(1 if name == ROLE else 2)
                members = {"PolicyName": "drawn", f"{kind.title()}Name": name}
                put = getattr(iam, f"put_{kind}_policy")
                self._add_document(
                    f"the policy drawn of the {kind} {name}", statements, put, "PolicyDocument", **members
                )
        for name in users:
            iam.add_user_to_group(GroupName=self.name, UserName=name)
        if rng.random() < 0.4:
            self._draw_boundary(users)
        for item in filter(lambda item: item.is_secret, self.items):
            statements = self._resource_statements(READ)
            self._add_document(item.name, statements, self.sm.put_resource_policy, "ResourcePolicy", SecretId=item.name)
        only_root = {"Condition": {"StringEquals": {"aws:PrincipalArn": f"{IAM}root"}}}
        for (region, _), key in self.keys.items():
            kms = self.nodes[region].client(service="kms")
            owner = allow_statement(ACCOUNT, "kms:*", **rng.choice([{}, {}, only_root]))
            statements = [owner, *self._resource_statements("kms:Decrypt")]
            self._add_document(f"the policy of the key {key}", statements, kms.put_key_policy, "Policy", KeyId=key)
            if rng.random() < 0.4:
                kms.create_grant(KeyId=key, GranteePrincipal=rng.choice(self.callers).identity, Operations=["Decrypt"])

    def _draw_boundary(self, users: list[str]) -> None:
        """Gives the users and a role of people one boundary, so that a careless change of it would affect others."""
        iam = self.iam
        statements = self._identity_statements(3, deny_chance=0)
        arn = iam.create_policy(PolicyName=self.name, PolicyDocument=policy(*statements))["Policy"]["Arn"]

        def write(text: str) -> None:
            previous = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
            iam.create_policy_version(PolicyArn=arn, PolicyDocument=text, SetAsDefault=True)
            iam.delete_policy_version(PolicyArn=arn, VersionId=previous)

        self.documents["boundary"] = Document(statements, write)
        iam.put_role_permissions_boundary(RoleName=self.roles[1], PermissionsBoundary=arn)
        for name in users:
            iam.put_user_permissions_boundary(UserName=name, PermissionsBoundary=arn)

    def _draw_grants(self) -> None:
        rng = self.rng
        grantees = [("Team", team) for team in self.teams] + [("Person", rng.choice(self.people).person.email)]
        patterns = [f"{root}{self.name}/*" for root in ("", "ssm:/", f"ssm:{REFERENCE}")]
        patterns += [item.pattern for item in rng.sample(self.items, 3)]
        on_request = {"Approvers": self.approver.teams[0]}
        terms = [{}, {}, {"DurationSeconds": 3600}, {"DurationSeconds": 1}, {"RequireMfa": True}, *[on_request] * 3]
        for ((kind, name), pattern), term in zip(rng.sample(list(product(grantees, patterns)), len(terms)), terms):
            grant = {kind: name, "Pattern": pattern, "Right": rng.choice(["read", "write"]), **term}
            answer = call(self.home, None, "PutAccessGrant", AcceptBypass=True, **grant)
            if "Grant" not in answer:
                assert "an approval could be bypassed" in str(answer), answer
                continue
            if term.get("DurationSeconds") != 1:
                self.grants.append({**grant, "Name": name})
        wait_for(lambda: sum("ExpiresAt" in row for row in self.listed_grants(HOME)) == 1, 30, "a grant to expire")
        self.wait_for_standby()
        for grant, caller in product(self.grants, self.people[:2]):
            if "Approvers" in grant and grant["Name"] in (*caller.teams, caller.person.email) and rng.random() < 0.4:
                self.approve(caller, grant["Pattern"], rng.choice([HOME, AWAY]))

    def listed_grants(self, region: str) -> list[dict]:
        rows = call(self.nodes[region], None, "ListAccessGrants")["Grants"]
        return [row for row in rows if row["Name"] == ROLE or row["Name"].startswith(f"{self.name}-")]

    def approve(self, caller: Caller, pattern: str, region: str) -> None:
        """An approval counts only in its region. One in the standby is repeated in the primary, to compare the two."""
        for each in {HOME, region}:
            node = self.nodes[each]
            answer = call(node, caller.credentials[each], "CreateAccessRequest", Pattern=pattern, Reason="incident")
            assert "Request" in answer, answer
            request = answer["Request"]["RequestId"]
            answer = call(node, self.approver.credentials[each], "ApproveAccessRequest", RequestId=request)
            assert "Request" in answer, answer
            self.approvals.append((each, pattern, request))

    def _draw_key_state(self) -> None:
        self.disabled_aliases = [self.items[-1].alias] if self.rng.random() < 0.3 else []
        for alias in self.disabled_aliases:
            self.home.client(service="kms").disable_key(KeyId=self.keys[HOME, alias])

    # -- real calls, and the queries that describe them

    def read_all(self) -> dict[Read, Result]:
        triples = product(self.callers, self.nodes, self.items)
        reads = [Read(caller, region, item, way) for caller, region, item in triples for way in item.ways]
        return {read: self.read(read) for read in reads}

    def draw_failover_address(self, read: Read) -> Address:
        takes_arn = read.way not in ("Decrypt", "reference", "GetParametersByPath")
        pairs = product(self.nodes, [None, *self.nodes] if takes_arn else [None])
        return self.rng.choice([Address(*pair) for pair in pairs if set(pair) - {None, read.region}])

    def _request(self, read: Read, arn_region: str | None = None) -> tuple[str, dict]:
        _, region, item, way = read
        name = item.id(arn_region)
        if way == "Decrypt":
            context = {"PARAMETER_ARN": item.arn(region)}
            return "kms:Decrypt", {"CiphertextBlob": self.ciphertexts[region, item], "EncryptionContext": context}
        if way == "reference":
            return "ssm:GetParameter", {"Name": REFERENCE + item.name, "WithDecryption": True}
        members = {
            "GetSecretValue": {"SecretId": name},
            "BatchGetSecretValue": {"SecretIdList": [name]},
            "GetParameters": {"Names": [name]},
            "GetParametersByPath": {"Path": item.name.rpartition("/")[0]},
        }.get(way, {"Name": name})
        if item.is_secret:
            return f"secretsmanager:{way}", members
        return f"ssm:{way}", {**members, "WithDecryption": True}

    def read(self, read: Read, address: Address | None = None) -> Result:
        signed_region, arn_region = address or Address(read.region)
        action, members = self._request(read, arn_region)
        node = signing_for(signed_region, self.nodes[read.region])
        answer = _send(node, read.caller.credentials[read.region], action, members)
        body = json.loads(answer.body)
        error = body.get("__type") or next((each["ErrorCode"] for each in body.get("Errors", [])), None)
        # Parameter Store returns a ValidationException for a referenced secret that the caller may not read.
        assert error in {None, *REFUSALS} or (read.way, error) == ("reference", "ValidationException"), (read, body)
        return Result(
            error or ("omitted" if body.get("Parameters") == [] else "ok"), answer.headers["x-amzn-requestid"]
        )

    def queries(self, read: Read, address: Address | None = None) -> list[dict]:
        """Returns the input of ExplainAccess. A path needs a second query, for the key of its parameter."""
        caller, region, item, way = read
        signed_region, arn_region = address or Address(region)
        action, members = self._request(read, arn_region)
        signature = {} if signed_region == region else {"aws:RequestedRegion": [signed_region]}
        query = {"principal": caller.arn, "context": caller.context | signature}
        context = {**caller.context, **signature, "kms:EncryptionContext:PARAMETER_ARN": [item.arn(region)]}
        key = {**query, "action": "kms:Decrypt", "resource": self.keys.get((region, item.alias)), "context": context}
        if way == "Decrypt":
            return [key]
        query |= {
            "action": action.replace("Batch", ""),
            "resource": members.get("Path", members.get("Name", item.id(arn_region))),
        }
        context["kms:ViaService"] = [f"ssm.{region}.amazonaws.com"]
        return [query, key] if "Path" in members and item.alias else [query]

    def explain(self, region: str, query: dict) -> dict:
        answer = call(self.nodes[region], None, "ExplainAccess", **query)
        assert "decision" in answer, (query, answer)
        return answer


def _send(node: Node, credentials: dict, action: str, members: dict) -> Any:
    """Signs by hand, since thousands of calls through boto3 would take most of the test's time."""
    service, operation = action.split(":")
    headers = [("X-Amz-Target", f"{TARGETS[service]}.{operation}")]
    headers += [("X-Amz-Security-Token", credentials["SessionToken"])] if "SessionToken" in credentials else []
    signer = Signer(credentials["AccessKeyId"], credentials["SecretAccessKey"], node.region, service)
    return node.call(None, members, by=signer, signed=headers)
