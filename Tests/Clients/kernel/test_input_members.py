"""No input member of botocore's models is dropped unnoticed.

A node checks the type of each member that it reads before anything else. So a member is read if a value of the wrong
type gets a type error, or a refusal of the member.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import urlencode

import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from support.costs import model
from support.identities import client_with_credentials, document
from support.keys import make_key, outcome, user
from support.marks import LONG, long_cases
from support.node import ACCOUNT, Node, new_name
from support.signing import SignedRequest

pytestmark = pytest.mark.about("secretsmanager", "parameterstore", "kms", "iam", "rotation", "audit")

TYPE_ERROR = re.compile("SerializationException|MalformedQueryString|InvalidRequestContent")

# The members whose types are not checked, by service, as `OPERATIONS: MEMBERS`.
UNCHECKED = {
    "kms": [
        # Refused, whatever their value.
        "CreateGrant: Constraints.SourceArn GranteeServicePrincipal RetiringServicePrincipal",
        "CreateKey GenerateRandom: CustomKeyStoreId",
        "CreateKey: XksKeyId",
        "Decrypt GenerateDataKey GenerateRandom: Recipient",
        # A grant is in effect at once, without its token.
        "CreateGrant DescribeKey GetPublicKey: GrantTokens",
    ],
    # Applies to OAuth 2.0 access tokens, which are refused.
    "sts": ["AssumeRoleWithWebIdentity: ProviderId"],
    "iam": [
        # These lists are always empty.
        "ListMFADevices ListSSHPublicKeys ListServiceSpecificCredentials ListSigningCertificates: Marker MaxItems",
        "ListServiceSpecificCredentials: ServiceName",
        "ListVirtualMFADevices: AssignmentStatus",
        # Applies to EC2's actions.
        "SimulateCustomPolicy SimulatePrincipalPolicy: ResourceHandlingOption",
        # The duration is never set.
        "UpdateRole: ResetMaxSigninSessionDuration",
    ],
    "lambda": [
        # Refused, whatever their value.
        "AddPermission: EventSourceToken FunctionUrlAuthType InvokedViaFunctionUrl",
        # Releases accept it, and a function has only one version.
        "CreateFunction UpdateFunctionCode: PublishTo",
        # Alternatives to ZipFile, without which a function that needs code is refused.
        "CreateFunction: Code.ImageUri Code.S3Bucket Code.S3Key Code.S3ObjectStorageMode Code.S3ObjectVersion",
        "UpdateFunctionCode: ImageUri S3Bucket S3Key S3ObjectStorageMode S3ObjectVersion",
        # No file system is mounted.
        "CreateFunction UpdateFunctionConfiguration: FileSystemConfigs.S3FilesConfig",
        # A function has one version.
        "ListFunctions: FunctionVersion",
        "ListVersionsByFunction: Marker MaxItems",
        # Served. The body is the payload, so it cannot carry a member of the wrong type.
        "Invoke: InvocationType LogType Payload Qualifier",
        # A function gets only its payload, as docs/use/clients.md says. Tracing libraries add ClientContext unasked.
        "Invoke: ClientContext DurableExecutionName TenantId",
    ],
}


def form_fields(value: Any, path: tuple = ()) -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        for name, member in value.items():
            yield from form_fields(member, (*path, name))
    elif isinstance(value, list):
        yield from form_fields(value[0], (*path, "member.1"))
    else:
        yield ".".join(path), value


def send(node: Node, operation: Any, members: dict) -> str:
    """Sends the members in the body as they are, and returns the response's headers and body."""
    metadata = operation.metadata
    body = json.dumps(members)
    if metadata["protocol"] == "query":
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        body = urlencode([("Action", operation.name), ("Version", metadata["apiVersion"]), *form_fields(members)])
    elif metadata["protocol"] == "rest-json":
        headers = {"Content-Type": "application/json"}
    else:
        target = f"{metadata['targetPrefix']}.{operation.name}"
        headers = {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": target}
    path = re.sub(r"{.*?}", "missing", operation.http["requestUri"])
    request = AWSRequest(operation.http["method"], node.endpoint + path, headers, body.encode())
    credentials = Credentials(node.access_key_id, node.secret_access_key)
    SigV4Auth(credentials, operation.service_model.signing_name, node.region).add_auth(request)
    headers = {"Host": node.host, **request.headers, "Content-Length": len(body)}
    answer = node.send(SignedRequest(request.method, path, list(headers.items()), body.encode()).render())
    return f"{answer.headers} {answer.body.decode()}"


def unread_members(node: Node, operation: Any, shape: Any, wrap: Callable[[dict], dict] = dict) -> Iterator[str]:
    """Yields the paths of the structure's unread members. `wrap` builds the whole input around that structure."""
    for name, member in shape.members.items():
        location = member.serialization.get("location")
        if location == "uri":
            continue
        # A node merges the query string into the body, as members whose names start with `?`.
        key = "?" * (location == "querystring") + member.serialization.get("name", name)
        wrong = True if member.type_name in ("structure", "map") else {"wrong": "type"}
        answer = send(node, operation, wrap({key: wrong}))
        if "Member must be left out" in answer:
            assert f"{name[0].lower()}{name[1:]}" in answer
            continue
        if not TYPE_ERROR.search(answer):
            yield name
            continue
        is_list = member.type_name == "list"
        inner = member.member if is_list else member
        if inner.type_name == "structure":

            def wrap_inner(members: dict, key: str = key, is_list: bool = is_list) -> dict:
                return wrap({key: [members] if is_list else members})

            yield from (f"{name}.{path}" for path in unread_members(node, operation, inner, wrap_inner))


@pytest.mark.parametrize("service", ["sts", *long_cases("secretsmanager", "ssm", "kms", "iam", "lambda", "cloudtrail")])
def test_every_input_member_is_read_or_listed(own_node: Node, service: str) -> None:
    offered = [
        operation
        for operation in map(model(service).operation_model, model(service).operation_names)
        if operation.input_shape and not re.search("does not offer (the|this) operation", send(own_node, operation, {}))
    ]
    unread = {(one.name, path) for one in offered for path in unread_members(own_node, one, one.input_shape)}
    rows = [row.split(": ") for row in UNCHECKED.get(service, [])]
    listed = {(name, path) for names, paths in rows for name in names.split() for path in paths.split()}
    assert offered
    assert unread == listed, str(sorted(unread ^ listed))


def test_kms_lists_apply_their_filters(node: Node) -> None:
    kms = node.client(service="kms")
    key = make_key(node)
    assert kms.list_keys(ResourceOwners=["OTHER_ACCOUNTS_VIA_RAM"])["Keys"] == []
    for owners in (["SELF"], ["OTHER_ACCOUNTS_VIA_RAM", "SELF"]):
        assert kms.list_keys(ResourceOwners=owners)["Keys"]
    kms.create_grant(KeyId=key, GranteePrincipal=user(node).arn, Operations=["Decrypt"])
    assert kms.list_grants(KeyId=key, GranteeServicePrincipal="logs.amazonaws.com")["Grants"] == []
    # Unlike boto3, some SDKs send empty values.
    operation = model("kms").operation_model
    assert "KeyArn" in send(node, operation("ListKeys"), {"ResourceOwners": []})
    assert "GrantId" in send(node, operation("ListGrants"), {"KeyId": key, "GranteeServicePrincipal": ""})


def test_dry_run_without_a_ciphertext_checks_the_permissions(node: Node) -> None:
    kms = node.client(service="kms")
    key = make_key(node)
    dry_run = {"DryRun": True, "DryRunModifiers": ["IGNORE_CIPHERTEXT"]}
    limited = user(node, "kms:Encrypt", "kms:ReEncryptFrom").kms
    for client, code in ((kms, "DryRunOperationException"), (limited, "AccessDeniedException")):
        assert outcome(client.decrypt, KeyId=key, **dry_run) == code
        assert outcome(client.decrypt, KeyId=key, CiphertextBlob=b"invalid", **dry_run) == code
        for destination in (key, make_key(node)):
            assert outcome(client.re_encrypt, SourceKeyId=key, DestinationKeyId=destination, **dry_run) == code
    assert outcome(kms.decrypt, **dry_run) == "ValidationException"
    assert outcome(kms.decrypt, KeyId=key, DryRunModifiers=["IGNORE_CIPHERTEXT"]) == "ValidationException"


def test_session_token_has_the_minimum_size(node: Node) -> None:
    sts = node.client(service="sts")
    federated = sts.get_federation_token(Name="padded", MinimumSessionTokenSize=4096)
    assert federated["PackedPolicySize"] == sts.get_federation_token(Name="padded")["PackedPolicySize"]
    for answer in (federated, sts.get_session_token(MinimumSessionTokenSize=4096)):
        assert len(answer["Credentials"]["SessionToken"]) == 4096
        assert client_with_credentials(node, answer["Credentials"], "sts").get_caller_identity()["Account"] == ACCOUNT


def test_sign_in_duration_is_refused_only_where_it_would_be_a_limit(node: Node) -> None:
    iam = node.client(service="iam")
    for_programs = document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
    iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=for_programs, MaxSigninSessionDuration=3600)
    for_people = document(
        "sts:AssumeRoleWithWebIdentity",
        Principal={"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/id.example"},
        Condition={"Bool": {"conclave:SignIn": "true"}, "StringEquals": {"id.example:sub": "ann"}},
    )
    name = new_name("role")
    for call, members in ((iam.create_role, {"AssumeRolePolicyDocument": for_people}), (iam.update_role, {})):
        with pytest.raises(ClientError, match="Leave MaxSigninSessionDuration out"):
            call(RoleName=name, MaxSigninSessionDuration=86_399, **members)
        call(RoleName=name, MaxSigninSessionDuration=86_400, **members)
    iam.delete_role(RoleName=name)


@LONG
def test_iam_refuses_a_member_by_name_unless_it_is_empty(node: Node) -> None:
    iam = node.client(service="iam")
    simulation = {"PolicySourceArn": user(node).arn, "ActionNames": ["kms:Decrypt"]}
    with pytest.raises(ClientError, match="policyExclusionList.*does not offer"):
        iam.simulate_principal_policy(**simulation, PolicyExclusionList=[{"PolicyType": "inline"}])
    assert iam.simulate_principal_policy(**simulation, PolicyExclusionList=[])["EvaluationResults"]
    assert iam.list_service_specific_credentials(AllUsers=True)["ServiceSpecificCredentials"] == []
