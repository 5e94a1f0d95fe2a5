"""No call blocks an event loop or exhausts memory. Each operation gets its largest input on a node limited to 1 GiB,
while another client reads.
"""

from __future__ import annotations

import json
import re
import urllib.request
from collections import defaultdict

import pytest

from support.audit import AUDITED
from support.costs import MIB, Meter, model, request, signer, start_capped
from support.functions import register
from support.keys import user
from support.largest import LargestInput, text
from support.marks import LONG
from support.node import Node, new_token

pytestmark = pytest.mark.about("kernel")

SERVICES = ("secretsmanager", "iam", "sts", "kms", "ssm", "lambda", "cloudtrail")
LARGEST_GRANT = {"kind": "team", "name": "a" * 255, "right": "write", "pattern": "*?" * 256}
ANSWERS_TO_REQUESTS = ("ApproveAccessRequest", "DenyAccessRequest", "EndAccessRequest")

# Largest inputs of Conclave's own operations, for which botocore has no model.
CONCLAVE_INPUTS = {
    "AbandonRotation": lambda stock: {"SecretId": stock.secret},
    "RetryRotation": lambda stock: {"SecretId": stock.secret},
    "DescribeRotation": lambda stock: {"SecretId": stock.secret},
    "TestRotation": lambda stock: {"SecretId": stock.secret, "FunctionName": stock.function},
    "BindLogin": lambda stock: {
        "SecretId": stock.secret,
        "FunctionName": register(stock.node, "conclave.postgresql-alternating-users"),
        "Login": {"Engine": "postgres", "Server": "a" * 253, "User": "_clone" * 341, "Administrator": stock.secret},
    },
    "PlanRotation": lambda stock: {
        "SecretId": stock.secret,
        "Member": text(512),
        "AdminSecretId": stock.secret,
        "Host": text(512),
        "User": text(128),
        "PasswordSettings": {"EXCLUDE_CHARACTERS": text(256)},
    },
    "DescribeFunctionRole": lambda stock: {
        "FunctionName": "a" * 64,
        **dict.fromkeys(("Rotating", "Reading"), [f"{number:0512}" for number in range(100)]),
    },
    "DescribeGrantPolicy": lambda stock: {"Right": "write", "Pattern": "*?" * 256},
    "ListRotations": lambda stock: {},
    "ListRunners": lambda stock: {},
    "DescribeRotationSchedule": lambda stock: {
        "SecretId": stock.secret,
        "RotationRules": {"ScheduleExpression": "cron(0 0 ? FEB SUN#5 *".ljust(255) + ")", "Duration": "24h"},
    },
    "SearchParameters": lambda stock: {"Text": text(1_024), "Prefix": text(1_024), "Folders": True, "MaxResults": 50},
    "ListMissingRights": lambda stock: {
        "Questions": [{"Action": "secretsmanager:GetSecretValue", "Resource": stock.secret}] * 100
    },
    "CompareSecretAccess": lambda stock: {"Copies": [{"SourceId": stock.secret, "TargetId": "a" * 512}] * 100},
    "SearchSecrets": lambda stock: {
        "Text": text(512),
        "Prefix": text(512),
        "Folders": True,
        "Counts": True,
        "MaxResults": 100,
    },
    "WatchSecrets": lambda stock: {
        "SecretIds": [f"{number:0512}" for number in range(1_000)],
        "Prefixes": [f"{number:0512}" for number in range(100)],
        "WaitSeconds": 300,
        "ParameterNames": [f"/{number:0300}" for number in range(1_000)],
        "ParameterPaths": [f"/{number:0900}" for number in range(100)],
    },
    **dict.fromkeys(("CheckStandby", "DescribeBackups", "DescribeCluster", "ListSeals"), lambda stock: {}),
    **dict.fromkeys(
        ("GetStatus", "GetClusterStatus", "GetAuditCost", "VerifyAuditTrail", "ListRegions", "ListSnapshots"),
        lambda stock: {},
    ),
    "SearchAuditRecords": lambda stock: {
        "secret": "*?" * 128,
        "principal": "*?" * 100,
        "action": "*" * 256,
        "limit": 2_000,
    },
    **dict.fromkeys(("DescribeSignIn", "EndConsoleSession", "RenewConsoleSession"), lambda stock: {}),
    "ConfirmRevocation": lambda stock: {"RemovedGrant": text(2_048), "OffboardedNames": [text(300)] * 100},
    "EndSignInSessions": lambda stock: {"Subject": text(255)},
    **dict.fromkeys(
        ("PutAccessGrant", "DeleteAccessGrant"),
        lambda stock: {"Team": "a" * 255, "Right": "write", "Pattern": "*?" * 256},
    ),
    "PlanAccessGrants": lambda stock: {"query": json.dumps({"name": "a", "grants": [LARGEST_GRANT] * 1_000})},
    "ApplyAccessGrant": lambda stock: {"new": {"item": LARGEST_GRANT, "managed_by": ["a" * 64] * 16}},
    "EditPolicyGrant": lambda stock: {"RoleName": "a" * 128, "Right": "write", "Pattern": "*?" * 256},
    "ListAccessGrants": lambda stock: {"NextToken": "A" * 8_192},
    "ListRequestableAccess": lambda stock: {"Name": "*?" * 256},
    "ListRequestableNames": lambda stock: {"Prefix": "a" * 511, "Text": text(1_024)},
    "DescribeOwnAccess": lambda stock: {},
    "CreateAccessRequest": lambda stock: {"Pattern": "*?" * 256, "Reason": text(500)},
    "ListAccessRequests": lambda stock: {"IncludeEnded": True},
    **dict.fromkeys(ANSWERS_TO_REQUESTS, lambda stock: {"RequestId": "a" * 64}),
    "DescribePerson": lambda stock: {"person": "a" * 300},
    "ListExposedValues": lambda stock: {"subject": "a" * 255, "session_names": ["*?" * 32] * 19},
    "ListSignInSessions": lambda stock: {"person": "a" * 255},
    "ListSecretAccess": lambda stock: {"secret": stock.secret},
    "GetSecretUsage": lambda stock: {"secret": stock.secret, "days": 36_500},
    "ExplainAccess": lambda stock: {
        "principal": "root",
        "action": "GetSecretValue",
        "resource": stock.secret,
        "context": {"aws:TagKeys": ["a"] * 3_500},
    },
    "ReceiveInvocations": lambda stock: {
        "SupportsLoginShapes": True,
        "ReceiptId": new_token(),
        "Runner": text(64),
        "Functions": [text(64) for _ in range(1_000)],
        "MaxResults": 32,
    },
    "CompleteInvocation": lambda stock: {
        "Id": "a" * 64,
        "Payload": "a" * (192 << 10),
        "Log": text(200_000),
        "Report": {"Notes": [text(600)] * 8},
    },
    "GetFunctionCode": lambda stock: {"FunctionName": "a" * 64, "CodeSha256": text(64), "Part": 65_535},
}

# Operations whose input is parsed and authorized, but which then fail because this node lacks a prerequisite. All
# others must succeed.
EXPECTED_ERRORS = {
    "DeleteLoginProfile": "NoSuchEntity",
    "GetLoginProfile": "NoSuchEntity",
    "AssociateCrossAccountReplica": "InvalidRequestException",
    "DisassociateCrossAccountReplica": "InvalidRequestException",
    "ReplicateSecretToRegions": "InvalidParameterException",
    "AbandonRotation": "InvalidRequestException",
    "RetryRotation": "InvalidRequestException",
    "GetFunctionCode": "ResourceNotFoundException",
    "StopReplicationToReplica": "InvalidParameterException",
    **dict.fromkeys(("CheckStandby", "DescribeBackups", "ListSeals", "ListSnapshots"), "AccessDeniedException"),
    "DescribePerson": "InvalidRequestException",
    "ApplyAccessGrant": "InvalidRequestException",
    "EditPolicyGrant": "InvalidRequestException",
    "PutAccessGrant": "InvalidRequestException",
    "CreateAccessRequest": "AccessDeniedException",
    **dict.fromkeys(ANSWERS_TO_REQUESTS, "ResourceNotFoundException"),
    "EndConsoleSession": "AccessDeniedException",
    "RenewConsoleSession": "AccessDeniedException",
}


@pytest.fixture(scope="module")
def meter(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("capped"), options=AUDITED, log_level="info")
    node.init()
    try:
        yield Meter(start_capped(node))
    finally:
        node.end()


@pytest.fixture(scope="module")
def key(meter):
    """A user's access key, since policies are not evaluated for the root."""
    return user(meter.node, "*").credentials


@pytest.fixture(scope="module")
def operations(meter):
    """The node's operations by service, taken from its metrics."""
    address = (meter.node.data / "ops-address").read_text().strip()
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=30) as page:
        found = defaultdict(set)
        for service, operation in re.findall(r'service="(\w+)",operation="(\w+)"', page.read().decode()):
            found[service].add(operation)
    del found["other"]
    return found


def modelled_operations(operations, service):
    return sorted(operations[service] - {"GetConsoleSession", "HoldSecrets"})


def code_of(answer):
    found = re.search(rb'<Code>(\w+)</Code>|"__type":"(\w+)"', answer.body) if answer.status >= 300 else None
    return found and (found[1] or found[2]).decode()


def faults_of(operation, cost):
    faults = [] if cost.is_within_limits else [f"{operation} {cost}"]
    if code_of(cost.answer) != EXPECTED_ERRORS.get(operation):
        faults.append(f"{operation} was answered with {cost.answer.status} {cost.answer.body[:330]!r}")
    return faults


def test_every_operation_has_a_largest_input(operations):
    assert set(operations) == {*SERVICES, "conclave"}
    assert operations["conclave"] == set(CONCLAVE_INPUTS)
    for service in SERVICES:
        assert set(modelled_operations(operations, service)) <= set(model(service).operation_names)


@LONG
@pytest.mark.timeout(900)  # a debug build stores the largest zip file in a minute
@pytest.mark.parametrize("service", SERVICES)
def test_largest_valid_input_stays_within_limits(meter, key, operations, service):
    faults = []
    for operation in modelled_operations(operations, service):
        cost = meter.cost(
            lambda name=operation: request(
                meter.node, key, service, name, LargestInput(meter.node, service, name).members
            )
        )
        faults += faults_of(operation, cost)
    assert not faults, "\n".join(faults)


def test_largest_input_of_conclave_operations_stays_within_limits(meter, key):
    node = meter.node
    faults = []

    def own(operation):
        body = json.dumps(CONCLAVE_INPUTS[operation](LargestInput(node, "conclave", operation))).encode()
        return signer(node, key, "conclave").sign(
            None, body, host=node.host, signed=[("X-Amz-Target", f"Conclave.{operation}")]
        )

    for operation in CONCLAVE_INPUTS:
        faults += faults_of(operation, meter.cost(lambda name=operation: own(name)))
    form = b"Action=GetConsoleSession&Version=2011-06-15&DurationSeconds=3600&Unknown=".ljust(MIB, b"a")
    cost = meter.cost(
        lambda: signer(node, key, "sts").sign(
            None, form, host=node.host, content_type="application/x-www-form-urlencoded"
        )
    )
    faults += faults_of("GetConsoleSession", cost)
    arn = node.client().create_secret(Name="held", SecretString="a")["ARN"]
    versions = [{"ARN": arn, "VersionId": f"{number:064}"} for number in range(1_000)]
    hold = {"HoldId": "a" * 32, "Host": text(255), "Program": text(255), "Versions": versions}
    cost = meter.cost(lambda: node.sign("HoldSecrets", hold, by=signer(node, key, "secretsmanager")))
    faults += faults_of("HoldSecrets", cost)
    assert not faults, "\n".join(faults)


def fill(shape, length):
    """Yields values of this shape with `length` expensive characters: in a single string, and spread over as many
    strings as a list or map can hold.
    """
    if shape.type_name == "string":
        yield text(length)
    elif shape.type_name == "structure":
        for name, member in shape.members.items():
            yield from ({name: value} for value in fill(member, length))
    elif shape.type_name == "list":
        yield from ([value] for value in fill(shape.member, length))
        yield from (
            [*values]
            for values in zip(*(fill(shape.member, min(128, length // 900)) for _ in range(900 if length > 900 else 0)))
        )
    elif shape.type_name == "map" and shape.value.type_name == "string":
        yield {text(length): "v"}
        yield {text(length // 2_000): "v" for _ in range(2_000 if length > 2_000 else 0)}


@LONG
@pytest.mark.timeout(900)  # a debug build stores the largest zip file in a minute
@pytest.mark.parametrize("service", SERVICES)
def test_one_oversized_member_stays_within_limits(meter, key, operations, service):
    """Many members have no limit in the model. The others must be rejected before their length costs anything."""
    faults = []
    seen = set()
    for operation in modelled_operations(operations, service):
        shape = model(service).operation_model(operation).input_shape
        names = (
            [name for name, member in shape.members.items() if "location" not in member.serialization] if shape else []
        )
        names = [name for name in names if (name, shape.members[name].name) not in seen]
        seen |= {(name, shape.members[name].name) for name in names}
        usual = LargestInput(meter.node, service, operation).required if names else {}
        for name in names:
            for value in fill(shape.members[name], 240_000):
                call = request(meter.node, key, service, operation, {**usual, name: value})
                cost = meter.cost(lambda call=call: call)
                if not cost.is_within_limits or cost.answer.status >= 500:
                    faults.append(f"{operation} with a long {name} {cost}")
    assert not faults, "\n".join(faults)
