"""`conclave access explain` reaches the same decision as the real call, for any caller and any policies."""

from __future__ import annotations

import random

import pytest

from support.explain import READ, explain, run_explain
from support.functions import policy, register
from support.identities import client_with_credentials
from support.keys import allow_statement, make_key, new_account_root, outcome, user
from support.marks import LONG, long_cases
from support.node import ACCOUNT, new_name
from support.operator import refusal

pytestmark = pytest.mark.about("explain")

MANAGED = "arn:aws:iam::aws:policy/AdministratorAccess"
ROOT = f"arn:aws:iam::{ACCOUNT}:root"
# Parameter Store returns a ValidationException for a referenced secret that the caller may not read.
REFUSALS = {"AccessDenied", "AccessDeniedException", "NotAuthorizedException", "ValidationException"}


class Scenario:
    """One tagged resource of each kind, and two callers who share a managed policy."""

    def __init__(self, node):
        self.node = node
        self.iam = node.client(service="iam")
        self.name = new_name("")
        iam = self.iam
        kms = node.client(service="kms")
        tags = [{"Key": "team", "Value": "red"}]
        self.policy = iam.create_policy(PolicyName=self.name, PolicyDocument=policy(statement("Allow", "*")))["Policy"][
            "Arn"
        ]
        ann = user(node)
        iam.attach_user_policy(UserName=ann.arn.split("/")[-1], PolicyArn=self.policy)
        trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}})
        self.role = iam.create_role(RoleName=self.name, Path="/apps/", AssumeRolePolicyDocument=trust, Tags=tags)[
            "Role"
        ]["Arn"]
        iam.attach_role_policy(RoleName=self.name, PolicyArn=self.policy)
        session = client_with_credentials(node, ann.credentials, "sts").assume_role(
            RoleArn=self.role, RoleSessionName="session"
        )
        self.callers = {ann.arn: ann.credentials, session["AssumedRoleUser"]["Arn"]: session["Credentials"]}
        self.bounded = iam.create_user(UserName=self.name, PermissionsBoundary=MANAGED, Tags=tags)["User"]["Arn"]
        self.key = make_key(node)
        self.alias = f"alias/{self.name}"
        kms.create_alias(AliasName=self.alias, TargetKeyId=self.key)
        self.secret = node.client().create_secret(Name=self.name, SecretString="x", KmsKeyId=self.key, Tags=tags)["ARN"]
        node.client(service="ssm").put_parameter(
            Name=f"/{self.name}/one", Value="x", Type="SecureString", KeyId=self.alias, Tags=tags
        )
        self.function = register(node, Tags={"team": "red"})
        node.client(service="lambda").add_permission(
            FunctionName=self.function, StatementId="ann", Action="lambda:GetFunction", Principal=ann.arn
        )
        self.clients = {}

    def calls(self):
        """Returns (action, resource, members) for each call. No call changes state that a later one depends on."""
        name = self.name
        kms = f"arn:aws:kms:{self.node.region}:{ACCOUNT}:"
        parameter = f"/aws/reference/secretsmanager/{name}"
        roles = (self.role, self.role.replace("/apps", ""), self.role + "-gone")
        return [
            (READ, name, {"SecretId": name}),
            ("secretsmanager:DescribeSecret", self.secret, {"SecretId": self.secret}),
            ("secretsmanager:CreateSecret", name, {"Name": name}),
            (
                "secretsmanager:ValidateResourcePolicy",
                name,
                {"SecretId": name, "ResourcePolicy": policy(allow_statement(ACCOUNT, READ))},
            ),
            (
                "ssm:GetParameter",
                f"arn:aws:ssm:{self.node.region}:{ACCOUNT}:parameter{parameter}",
                {"Name": parameter, "WithDecryption": True},
            ),
            ("ssm:GetParameter", f"/{name}/one", {"Name": f"/{name}/one", "WithDecryption": True}),
            ("ssm:GetParametersByPath", f"/{name}/", {"Path": f"/{name}/"}),
            ("iam:GetPolicy", MANAGED, {"PolicyArn": MANAGED}),
            ("iam:GetUser", self.bounded, {"UserName": name}),
            ("iam:GetRole", self.role, {"RoleName": name}),
            ("kms:Encrypt", self.alias, {"KeyId": self.alias, "Plaintext": b"x"}),
            ("kms:DescribeKey", self.key, {"KeyId": self.key}),
            ("kms:ListKeys", "*", {}),
            ("kms:UpdateAlias", kms + self.alias, {"AliasName": self.alias, "TargetKeyId": self.key}),
            ("kms:DeleteAlias", kms + "alias/aws/s3", {"AliasName": "alias/aws/s3"}),
            ("lambda:GetFunction", self.function, {"FunctionName": self.function}),
            ("sts:GetSessionToken", "*", {}),
            ("sts:GetFederationToken", f"arn:aws:sts::{ACCOUNT}:federated-user/guest", {"Name": "guest"}),
            *(("sts:AssumeRole", role, {"RoleArn": role, "RoleSessionName": "session"}) for role in roles),
        ]

    def differences(self, caller, *statements):
        version = self.iam.create_policy_version(
            PolicyArn=self.policy, PolicyDocument=policy(*statements), SetAsDefault=True
        )["PolicyVersion"]
        self.iam.delete_policy_version(PolicyArn=self.policy, VersionId=f"v{int(version['VersionId'][1:]) - 1}")
        found = []
        for action, resource, members in self.calls():
            service, operation = action.split(":")
            if (caller, service) not in self.clients:
                self.clients[caller, service] = client_with_credentials(self.node, self.callers[caller], service)
            client = self.clients[caller, service]
            [method] = (method for method, name in client.meta.method_to_api_mapping.items() if name == operation)
            real = outcome(getattr(client, method), **members)
            answer = explain(self.node, caller, action, resource)
            if (real not in REFUSALS) != (answer["decision"] == "allowed"):
                found.append(f"{action} on {resource}: {real}, but {answer['decision']}")
        return found

    def conditions(self):
        facts = {
            "aws:ResourceTag/team": "red",
            "aws:ResourceAccount": ACCOUNT,
            "iam:PermissionsBoundary": MANAGED,
            "kms:RequestAlias": self.alias,
            "kms:CallerAccount": ACCOUNT,
            "kms:EncryptionAlgorithm": "SYMMETRIC_DEFAULT",
            "secretsmanager:Name": self.name,
            "aws:PrincipalType": "User",
        }
        return [{key: value} for key, value in facts.items()]


def statement(effect, action, resource="*", **more):
    return {"Effect": effect, "Action": action, "Resource": resource, **more}


@pytest.fixture(scope="module")
def scenario(node):
    return Scenario(node)


@LONG
@pytest.mark.parametrize("caller", [0, 1], ids=["user", "session"])
def test_explain_agrees_when_everything_is_allowed(scenario, caller):
    assert scenario.differences(list(scenario.callers)[caller], statement("Allow", "*")) == []


@LONG
def test_explain_agrees_on_conditional_permissions(scenario):
    facts = [
        fact
        for fact in scenario.conditions()
        if not {"aws:ResourceAccount", "aws:PrincipalType", "aws:ResourceTag/team"} & set(fact)
    ]
    assert (
        scenario.differences(
            next(iter(scenario.callers)), *(statement("Allow", "*", Condition={"StringEquals": fact}) for fact in facts)
        )
        == []
    )


@LONG
def test_explain_agrees_when_a_second_required_permission_is_denied(scenario):
    denials = (
        statement("Deny", [READ, "secretsmanager:PutResourcePolicy"]),
        statement("Deny", "kms:UpdateAlias", scenario.key),
    )
    assert scenario.differences(next(iter(scenario.callers)), statement("Allow", "*"), *denials) == []


@pytest.mark.parametrize("seed", [0, 1, *long_cases(*range(2, 10))])
def test_explain_agrees_on_random_policies(scenario, seed):
    rng = random.Random(seed)
    actions = [action for action, _, _ in scenario.calls()]
    resources = [
        scenario.secret,
        scenario.key,
        scenario.role,
        scenario.function,
        MANAGED,
        "arn:aws:kms:*:*:alias/*",
        "arn:aws:ssm:*:*:*",
    ]

    def random_statement(effect):
        result = statement(
            effect, rng.choice(["*", rng.sample(actions, 6)]), rng.choice(["*", rng.sample(resources, 3)])
        )
        if effect == "Deny" or rng.random() < 0.6:
            result["Condition"] = {
                rng.choice(["StringEquals", "StringEquals", "StringNotEquals"]): rng.choice(scenario.conditions())
            }
        return result

    statements = [random_statement(effect) for effect in ("Allow", "Allow", "Allow", "Deny")]
    assert scenario.differences(rng.choice(list(scenario.callers)), *statements) == [], statements


def test_session_tags_must_be_allowed_by_the_trust_policy(node, scenario):
    ann = user(node, "sts:*")
    sts = client_with_credentials(node, ann.credentials, "sts")
    assert (
        outcome(sts.assume_role, RoleArn=scenario.role, RoleSessionName="session", Tags=[{"Key": "a", "Value": "b"}])
        == "AccessDenied"
    )
    assert explain(node, ann.arn, "sts:TagSession", scenario.role)["decision"] == "implicit_deny"


def test_function_of_another_account_is_denied(node, scenario):
    other = new_account_root(node)
    node.client(service="lambda").add_permission(
        FunctionName=scenario.function, StatementId="other", Action="lambda:GetFunction", Principal=other.arn
    )
    assert (
        outcome(client_with_credentials(node, other.credentials, "lambda").get_function, FunctionName=scenario.function)
        == "AccessDeniedException"
    )
    assert (
        explain(node, other.arn, "lambda:GetFunction", scenario.function)["reason"]
        == "Functions can only be reached from their own account."
    )


def test_short_names_are_expanded(node, scenario):
    ann = user(node, "*").arn
    for action, resource, whole in [
        ("GetSecretValue", scenario.name, (READ, scenario.secret)),
        ("get-secret-value", scenario.name, (READ, scenario.secret)),
        ("kms:describe-key", scenario.key, ("kms:DescribeKey", scenario.key)),
        ("tagresource", scenario.name, ("secretsmanager:TagResource", scenario.secret)),
        ("TagResource", scenario.key, ("kms:TagResource", scenario.key)),
        ("Decrypt", scenario.alias, ("kms:Decrypt", scenario.key)),
        ("RetryRotation", scenario.name, ("conclave:RetryRotation", scenario.secret)),
        ("InvokeFunction", scenario.function.split(":")[-1], ("lambda:InvokeFunction", scenario.function)),
    ]:
        answer = explain(node, ann.split("/")[-1], action, resource)
        assert (answer["principal"], answer["action"], answer["resource"], answer["decision"]) == (
            ann,
            *whole,
            "allowed",
        )
    assert f"2 callers have the name '{scenario.name}': give an ARN, such as {scenario.bounded} or" in refusal(
        run_explain(node, scenario.name, READ, "db")
    )


def test_explain_refuses_an_action_that_a_grant_decides(node, scenario):
    assert "is decided by the grant" in refusal(run_explain(node, ROOT, "kms:RetireGrant", scenario.key))
