"""The grant that makes a team auditors: it gives the answers of an access review, and no value."""

from __future__ import annotations

import base64
import json
import re
from urllib.request import urlopen

import pytest

from support.grants import DENIED, Person, access, call, new_folder, put_grant
from support.identities import document
from support.keys import make_key, outcome
from support.marks import LONG
from support.node import new_name, new_value
from support.review import as_root, report

pytestmark = pytest.mark.about("explain", "signin", "apply")

# The operations that the grant adds to those of a person without rights. None of them may return a value.
ALLOWED = {
    "cloudtrail": "LookupEvents",
    "conclave": """CheckStandby DescribeBackups DescribeCluster DescribeSignIn ExplainAccess GetAuditCost GetClusterStatus
        GetSecretUsage GetStatus ListAccessGrants ListRegions ListSeals ListSecretAccess ListSignInSessions ListSnapshots
        PlanAccessGrants SearchAuditRecords VerifyAuditTrail""",
    "secretsmanager": "DescribeSecret GetResourcePolicy ListSecretVersionIds ListSecrets",
    "ssm": "DescribeParameters ListTagsForResource",
}
# The operations whose right has another name.
ACTIONS = {
    "DescribeRotationSchedule": "DescribeRotation",
    "PlanAccessGrants": "ListAccessGrants",
    "Invoke": "InvokeFunction",
    "ReEncrypt": "ReEncryptFrom",
}
# No policy decides these.
UNDECIDED = {"AssumeRoleWithWebIdentity", "RetireGrant"}


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture(scope="module")
def auditor(node, provider):
    put_grant(node, Team="compliance", Right="audit")
    return Person(node, provider, "compliance")


def apply(node, tmp_path, *grants):
    (tmp_path / "file").write_text(json.dumps({"name": "auditors", "grants": grants}))
    return as_root(node)("apply", tmp_path / "file", "--yes", "--prune")


@LONG
def test_one_grant_gives_all_three_answers_until_it_is_revoked(node, provider):
    folder, team = new_folder(node, "db"), new_name("team")
    node.client(service="ssm").put_parameter(Name=f"/{folder}/key", Value="x", Type="SecureString")
    put_grant(node, Team=folder, Pattern=f"{folder}/*")
    assert "can audit the account" in access(node, "grant", "--team", team, "--audit", "--for", "1h").stdout
    assert re.search(rf"team {team} +no values +audit", access(node, "list").stdout)
    person, names = Person(node, provider, team), (f"{folder}/", f"ssm:/{folder}/")
    assert re.search(r"no values +audit", person.run("whoami").stdout)
    assert len(report(person.run, "secret", "usage", *names, "--since", "1h")["secrets"]) == 2
    found = report(person.run, "access", "who-can", *names)
    assert len(found["resources"]) == 2 and found["changes"] and team not in json.dumps(found["readers"])
    assert report(person.run, "secret", "list", "--prefix", names[1], "--older-than", "1d")["parameters"] == []
    assert report(person.run, "secret", "list", "--prefix", names[0])["secrets"][0]["value_created"]
    access(node, "revoke", "--team", team, "--audit")
    assert person.run("secret", "usage").returncode == 1


def test_the_grant_allows_only_the_listed_operations(node, provider, auditor):
    folder = new_folder(node, "db")
    node.client(service="ssm").put_parameter(Name=f"/{folder}/key", Value="x", Type="SecureString")
    resources = {
        "secretsmanager": node.client().describe_secret(SecretId=f"{folder}/db")["ARN"],
        "ssm": node.client(service="ssm").get_parameter(Name=f"/{folder}/key")["Parameter"]["ARN"],
        "kms": make_key(node),
    }
    put_grant(node, Team="others", Pattern="elsewhere/*", Approvers="approvers")
    with urlopen(f"http://{(node.data / 'ops-address').read_text().strip()}/metrics", timeout=30) as page:
        operations = sorted(set(re.findall(r'service="(\w+)",operation="(\w+)"', page.read().decode())))
    assert len(operations) > 200

    def allowed(person):
        questions = [
            {"Action": f"{service}:{ACTIONS.get(name, name)}", "Resource": resource}
            for service, name in operations
            for resource in ("*", resources.get(service, resources["secretsmanager"]))
        ]
        answers = []
        for start in range(0, len(questions), 100):
            answers += person.call("ListMissingRights", Questions=questions[start : start + 100])["Answers"]
        decided = {operations[index // 2] for index, answer in enumerate(answers) if "Problem" not in answer}
        assert {name for _, name in set(operations) - decided} == UNDECIDED
        return {index for index, answer in enumerate(answers) if not answer}

    def allowed_only_to(person):
        return {operations[index // 2] for index in allowed(person) - without_rights}

    without_rights = allowed(Person(node, provider, "approvers"))
    put_grant(node, Team="admins", Right="admin")
    reads = {("secretsmanager", "GetSecretValue"), ("ssm", "GetParameter"), ("kms", "Decrypt"), ("lambda", "Invoke")}
    assert reads < allowed_only_to(Person(node, provider, "admins"))
    added = allowed_only_to(auditor)
    assert added == {(service, name) for service, names in ALLOWED.items() for name in names.split()}


def test_no_call_gives_an_auditor_a_value(node, auditor):
    value, name = new_value(), new_name("secret")
    arn = node.client().create_secret(Name=name, SecretString=value)["ARN"]
    root = node.client(service="ssm")
    root.put_parameter(Name=f"/{name}/plain", Value=value, Type="String")
    root.put_parameter(Name=f"/{name}/sealed", Value=value, Type="SecureString", KeyId=make_key(node))
    sealed = root.get_parameter(Name=f"/{name}/sealed")["Parameter"]
    node.client().get_secret_value(SecretId=name)
    sm, ssm, kms, iam = (auditor.login.client(service) for service in ("secretsmanager", "ssm", "kms", "iam"))
    anybody = document("secretsmanager:*", Principal={"AWS": "*"}, Resource="*")
    for operation, members in [
        (sm.get_secret_value, {"SecretId": name}),
        (sm.batch_get_secret_value, {"SecretIdList": [name]}),
        (sm.put_resource_policy, {"SecretId": name, "ResourcePolicy": anybody, "BlockPublicPolicy": False}),
        (ssm.get_parameter, {"Name": f"/{name}/plain"}),
        (ssm.get_parameter, {"Name": f"/aws/reference/secretsmanager/{name}", "WithDecryption": True}),
        (ssm.get_parameters, {"Names": [f"/{name}/plain"]}),
        (ssm.get_parameters_by_path, {"Path": f"/{name}"}),
        (ssm.get_parameter_history, {"Name": f"/{name}/plain"}),
        (
            kms.decrypt,
            {
                "CiphertextBlob": base64.b64decode(sealed["Value"]),
                "EncryptionContext": {"PARAMETER_ARN": sealed["ARN"]},
            },
        ),
        (iam.create_user, {"UserName": name}),
    ]:
        assert outcome(operation, **members).startswith("AccessDenied"), operation
    assert auditor.call("PutAccessGrant", Team="compliance", Right="admin")["__type"] == DENIED
    assert auditor.call("CreateAccessRequest", Pattern=name, Reason="audit")["__type"] == DENIED

    answers = [
        *(read(SecretId=name) for read in (sm.describe_secret, sm.get_resource_policy, sm.list_secret_version_ids)),
        sm.list_secrets(),
        ssm.describe_parameters(),
        ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId=f"/{name}/plain"),
        auditor.login.client("cloudtrail").lookup_events(),
        auditor.call("SearchSecrets", Text=name),
        auditor.call("SearchParameters", Text=name),
        auditor.call("WatchSecrets", Prefixes=[name]),
    ]
    inputs = {
        "ExplainAccess": {"principal": "root", "action": "GetSecretValue", "resource": arn, "context": {}},
        "ListSecretAccess": {"secret": name},
        "PlanAccessGrants": {"query": '{"name": "audit"}'},
    }
    answers += [auditor.call(operation, **inputs.get(operation, {})) for operation in ALLOWED["conclave"].split()]
    assert name in str(answers) and value not in str(answers)


def test_the_grant_takes_no_pattern_approval_or_program(node, auditor):
    for words, reason in [
        (("--user", "app", "--audit"), "attach ConclaveAuditor"),
        (("--team", "t", "--audit", "--read", "a/*"), "Give one of"),
        (("--team", "t", "--audit", "--approvers", "security"), "cannot be requested"),
    ]:
        done = as_root(node)("access", "grant", *words)
        assert done.returncode != 0 and reason in done.stderr, done.stderr
    assert call(node, None, "PutAccessGrant", Team="t", Right="audit", Pattern="a/*")["__type"] == "ValidationException"
    assert auditor.call("CreateAccessRequest", Right="audit", Reason="audit")["__type"] == "ValidationException"


def test_a_file_gives_exports_and_prunes_the_grant(node, provider, tmp_path):
    team = new_name("team")
    assert "only for a team or a person" in apply(node, tmp_path, {"role": "app", "audit": True}).stderr
    assert f"team {team}: audit\n" in apply(node, tmp_path, {"team": team, "audit": True}).stdout
    person = Person(node, provider, team)
    assert re.search(rf"team: {team}\W+audit: true", person.run("apply", "--export", "--name", "any").stdout)
    apply(node, tmp_path)
    assert "You may not" in person.run("apply", "--export").stderr
