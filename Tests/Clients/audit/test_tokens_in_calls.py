"""A token that is sent as any text of any call reaches no record, log, error, finding or metric."""

from __future__ import annotations

import json
import os
import re
import socket
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import pytest

from support.admin import run_admin
from support.app_tokens import Token, create_token
from support.audit import AUDITED, records
from support.audit_sink import running_sink
from support.certificates import Authority
from support.costs import model, request
from support.functions import call, raw_call
from support.identities import client_with_credentials
from support.largest import LargestInput
from support.marks import LONG, long_cases
from support.metrics import metrics_text
from support.node import REPOSITORY, Node, executable, new_name, new_token, with_options
from support.operator import conclave
from support.release import previous_executable
from support.running import running_node
from support.signing import SignedRequest
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit", "kernel")

KEY_ID = "AKIATOKENINCALLS2345"
# Has the two characters that URLs and JSON escape, and at which names are split.
APP_TOKEN = Token(KEY_ID, "Zq7Wx9Kp2Lm4+Rt6Yv8Bn3Hj5/Df1Gs0Cu7Ea9Xo", "us-east-1", ["https://127.0.0.1"], []).text
# Is a valid name of a user, a session or a function's tag, so that calls store it.
SHORT_TOKEN = APP_TOKEN.replace("+", "p").replace("/", "s")[:64]
JOIN_TOKEN = "conclave-join-v1." + "Zq7Wx9Kp2Lm4_Rt6Yv8Bn3Hj5-Df1Gs0Cu7Ea9Xo".ljust(86, "A")
SECRET_PARTS = re.compile("Zq7Wx9Kp|Rt6Yv8Bn|Df1Gs0Cu", re.IGNORECASE)

SERVICES = ("sts", "secretsmanager", "ssm", "kms", "iam", "lambda", "cloudtrail")
GRANT = {"kind": "team", "name": "shop", "right": "read", "pattern": "shop/*"}

# The text members of Conclave's own operations, for which botocore has no model. A member with `!` is always sent, with
# its value in USUAL. One with `[]` is a list.
OWN_MEMBERS = {
    "AbandonRotation DescribeRotation RetryRotation": "SecretId!",
    "ApplyAccessGrant": "new!",
    "ApproveAccessRequest DenyAccessRequest EndAccessRequest": "RequestId!",
    "BindLogin TestRotation": "SecretId! FunctionName Login!",
    "CheckStandby": "region",
    "CompareSecretAccess": "Copies!",
    "CompleteInvocation": "Id! Payload Log",
    "ConfirmRevocation": "RemovedGrant MissingGrant AccessKeyId OffboardedNames[]",
    "CreateAccessRequest": "Pattern! Reason! Right Approvers",
    "DeleteAccessGrant": "Team! Right! Pattern! Person OffboardedPerson",
    "DescribeBackups DescribeCluster DescribeOwnAccess DescribeSignIn EndConsoleSession GetClusterStatus": "",
    "GetStatus ListRegions ListRunners ListSeals RenewConsoleSession": "",
    "DescribeFunctionRole": "FunctionName! Rotating! Reading[] Followers[]",
    "DescribeGrantPolicy": "Right! Pattern!",
    "DescribePerson ListSignInSessions": "person! next_token",
    "DescribeRotationSchedule": "SecretId! RotationRules!",
    "EditPolicyGrant": "RoleName! Right! Pattern! UserName GroupName RemovePolicyName",
    "EndSignInSessions": "Subject Person",
    "ExplainAccess": "principal! action! resource! context!",
    "GetAuditCost ListSnapshots VerifyAuditTrail": "next_token",
    "GetFunctionCode": "FunctionName! CodeSha256!",
    "GetSecretUsage": "secret principal principals[] since until next_token",
    "ListAccessGrants": "NextToken GranteeKind GranteeName Pattern Team Person",
    "ListAccessRequests": "RequestId NextToken",
    "ListExposedValues": "subject! session_names! account patterns[] arns[] next_token",
    "ListMissingRights": "Questions!",
    "ListRequestableAccess": "Name",
    "ListRequestableNames": "Prefix Text RequestId NextToken",
    "ListRotations": "NextToken",
    "ListSecretAccess": "secret! next_token",
    "PlanAccessGrants": "query!",
    "PlanRotation": "SecretId! Member AdminSecretId Host User Engine Tls PasswordSettings!",
    "PutAccessGrant": "Team! Right! Pattern! Person Approvers ApproverTeams[] ApproverPeople[] ReplacesGrantId",
    "ReceiveInvocations": "ReceiptId! SupportsLoginShapes! Runner Functions[]",
    "SearchAuditRecords": """principal secret action outcome request_id account access_request since until order
        principals[] secrets[] actions[] outcomes[] request_ids[] accounts[] access_requests[] next_token""",
    "SearchParameters SearchSecrets": "Text Prefix NextToken",
    "WatchSecrets": "SecretIds[] Prefixes[] ParameterNames[] ParameterPaths[] Cursor",
}
USUAL = {
    **dict.fromkeys(("SecretId", "secret", "resource"), "shop/db"),
    **dict.fromkeys(("Team", "RoleName", "FunctionName", "Reason", "person", "subject"), "shop"),
    **dict.fromkeys(("Id", "RequestId", "ReceiptId", "CodeSha256"), new_token()),
    "Right": "read",
    "Pattern": "shop/*",
    "principal": "root",
    "action": "GetSecretValue",
    "context": {"aws:TagKeys": ["a"]},
    **dict.fromkeys(("session_names", "Rotating"), ["shop"]),
    "new": {"item": GRANT, "managed_by": ["shop"]},
    "query": json.dumps({"name": "shop", "grants": [GRANT]}),
    "Copies": [{"SourceId": "shop/db", "SourceVersionId": new_token(), "TargetId": "shop/copy"}],
    "Questions": [{"Action": "secretsmanager:GetSecretValue", "Resource": "shop/db"}],
    "RotationRules": {"ScheduleExpression": "rate(1 day)", "Duration": "1h"},
    "PasswordSettings": {"EXCLUDE_CHARACTERS": "a"},
    "Login": {"Engine": "postgres", "Server": "db.invalid", "User": "app", "Tls": "off", "Administrator": "shop/db"},
    "SupportsLoginShapes": True,
}


@contextmanager
def running_server(directory: Path) -> Iterator[Node]:
    with running_node(directory, options=AUDITED) as node:
        node.client().create_secret(Name="shop/db", SecretString="postgres://app:word@db.invalid/shop")
        yield node


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with running_server(tmp_path_factory.mktemp("tokens")) as node:
        yield node


@pytest.fixture
def own_server(tmp_path: Path) -> Iterator[Node]:
    """For thousands of calls, whose records would slow down every later export."""
    with running_server(tmp_path) as node:
        yield node


def operations_of(node: Node) -> dict[str, set[str]]:
    found = defaultdict(set)
    for service, operation in re.findall(r'service="(\w+)",operation="(\w+)"', metrics_text(node)):
        found[service].add(operation)
    del found["other"]
    return found


def leaks_in(text: str) -> list[str]:
    return [text[max(0, found.start() - 160) : found.end()] for found in SECRET_PARTS.finditer(text)][:5]


def leaks_in_error(answer: Any) -> list[str]:
    """A successful answer may show what the caller has stored, but not in its list of errors."""
    body = answer.body.decode(errors="replace")
    if answer.status < 300:
        body = "".join(re.findall(r'"(?:Errors|InvalidParameters)":\[.*?\]', body))
    return leaks_in(f"{answer.headers} {body}")


def assert_node_has_no_token(node: Node) -> None:
    exported = json.dumps(records(node))
    assert not leaks_in(exported)
    assert "conclave-app-v1" in exported, "no token was recorded in any form"
    assert not leaks_in("".join(file.read_text("latin-1") for file in (node.data / "audit").glob("*.records")))
    assert not leaks_in(node.log.read_text() + metrics_text(node) + json.dumps(call(node, "GetStatus")))


def modelled_values(shape: Any, token: str) -> Iterator[Any]:
    """Yields values of the shape, with the token in each of its texts in turn."""
    if shape.type_name == "string":
        yield token
        if "policy" in shape.name.lower():
            for name in ("Sid", "Effect", "Action", "Resource", "Principal", token):
                yield json.dumps({"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*", name: token}})
    elif shape.type_name == "list":
        yield from ([value] for value in modelled_values(shape.member, token))
    elif shape.type_name == "map":
        yield from ({key: value} for key in ("key", token) for value in modelled_values(shape.value, token))
    elif shape.type_name == "structure":
        usual = {
            name: (member.enum or ["a"])[0]
            for name, member in shape.members.items()
            if member.type_name == "string" and name in shape.required_members
        }
        for name, member in shape.members.items():
            yield from ({**usual, name: value} for value in modelled_values(member, token))


def own_values(usual: Any, token: str) -> Iterator[Any]:
    """The same for a value without a model."""
    if isinstance(usual, dict):
        yield {**usual, token: next(iter(usual.values()), "a")}
        for name, member in usual.items():
            yield from ({**usual, name: value} for value in own_values(member, token))
    elif isinstance(usual, list):
        yield from ([value] for value in own_values(usual[0], token))
    elif isinstance(usual, str):
        yield token
        if usual.startswith("{"):
            yield from map(json.dumps, own_values(json.loads(usual), token))


def test_every_operation_is_covered(server: Node) -> None:
    operations = operations_of(server)
    assert set(operations) == {*SERVICES, "conclave"}
    assert operations["conclave"] == {name for names in OWN_MEMBERS for name in names.split()}


@pytest.mark.parametrize("service", [SERVICES[0], *long_cases(*SERVICES[1:])])
def test_token_in_each_member_of_aws_calls(own_server: Node, service: str) -> None:
    server = own_server
    key = {"AccessKeyId": server.access_key_id, "SecretAccessKey": server.secret_access_key}
    leaks = []
    for operation in sorted(operations_of(server)[service] - {"GetConsoleSession", "HoldSecrets"}):
        shape = model(service).operation_model(operation).input_shape
        if shape is None:
            continue
        stock = LargestInput(server, service, operation)
        # An invocation would otherwise wait for a runner.
        usual = stock.required | ({"InvocationType": "Event"} if operation == "Invoke" else {})
        for token in (APP_TOKEN, SHORT_TOKEN):
            for name, member in shape.members.items():
                for value in modelled_values(member, token):
                    answer = server.send(request(server, key, service, operation, usual | {name: value}).render())
                    if operation.startswith("Create") and answer.status < 300:
                        usual = stock.required
                    leaks += [f"{operation} {name}: {leak}" for leak in leaks_in_error(answer)[:1]]
    assert not leaks, "\n".join(leaks)
    assert_node_has_no_token(server)


@pytest.mark.parametrize("token", [APP_TOKEN, *long_cases(SHORT_TOKEN, JOIN_TOKEN)], ids=["whole", "short", "join"])
def test_token_in_each_member_of_conclaves_calls(server: Node, token: str) -> None:
    leaks = []
    for operations, members in OWN_MEMBERS.items():
        usual = {name[:-1]: USUAL[name[:-1]] for name in members.split() if name.endswith("!")}
        inputs = list(own_values(usual, token))
        for name in members.split():
            if not name.endswith("!"):
                inputs.append(usual | ({name[:-2]: [token]} if name.endswith("[]") else {name: token}))
        for operation in operations.split():
            for sent in inputs:
                signer = with_options(server.signer, service="conclave")
                answer = server.call(None, sent, by=signer, signed=[("X-Amz-Target", f"Conclave.{operation}")])
                leaks += [f"{operation} {sent}: {leak}" for leak in leaks_in_error(answer)[:1]]
    assert not leaks, "\n".join(leaks)
    assert_node_has_no_token(server)


@LONG
@pytest.mark.parametrize("token", [APP_TOKEN, SHORT_TOKEN, JOIN_TOKEN], ids=["whole", "short", "join"])
def test_token_in_each_member_of_a_hold(own_server: Node, token: str) -> None:
    version = {"ARN": own_server.client().describe_secret(SecretId="shop/db")["ARN"], "VersionId": "1"}
    usual = {"HoldId": "a" * 32, "Host": SHORT_TOKEN, "Program": "app", "Versions": [version]}
    for sent in own_values(usual, token):
        assert not leaks_in_error(own_server.call("HoldSecrets", sent))
    assert_node_has_no_token(own_server)


@pytest.mark.parametrize("token", [APP_TOKEN, *long_cases(SHORT_TOKEN, JOIN_TOKEN)], ids=["whole", "short", "join"])
def test_token_in_headers_paths_and_query_strings(server: Node, token: str) -> None:
    signer, form = server.signer, "application/x-www-form-urlencoded"
    headers = ("User-Agent", "X-Amz-Security-Token", "X-Amz-Content-Sha256", "Amz-Sdk-Invocation-Id", "Origin")
    requests = [server.sign("ListSecrets", {}, signed=[(name, token)]) for name in headers]
    requests += [server.sign(None, {}, signed=[("X-Amz-Target", start + token)]) for start in ("", "secretsmanager.")]
    requests += [server.sign("ListSecrets", {}, **{name: token}) for name in ("date", "content_type")]
    requests.append(signer.sign("ListSecrets", b"{}", host=token))
    for name in ("access_key_id", "region", "service", "terminator", "algorithm"):
        requests.append(server.sign("ListSecrets", {}, by=with_options(signer, **{name: token})))
    for name in ("Action", "Version", "DurationSeconds", token):
        body = urlencode({"Action": "GetConsoleSession", "Version": "2011-06-15", name: token}).encode()
        requests.append(with_options(signer, service="sts").sign(None, body, host=server.host, content_type=form))
    for text in (token, quote(token, safe="")):
        requests.append(server.sign("ListSecrets", {}, query=f"X-Amz-Credential={text}"))
        for target in ("/{}", "/?Action={}", "/console/{}", "/2015-03-31/functions/{}", "/v1/authorize?client_id={}"):
            requests.append(SignedRequest("GET", target.format(text), [("Host", server.host)], b""))
    for value in (token, f"Bearer {token}", f"AWS4-HMAC-SHA256 {token}", f"AWS4-HMAC-SHA256 Credential={token}"):
        usual = server.sign("ListSecrets", {})
        changed = [(name, value if name == "Authorization" else text) for name, text in usual.headers]
        requests.append(SignedRequest("POST", "/", changed, usual.body))
    leaks = [leak for each in requests for leak in leaks_in_error(server.send(each.render()))[:1]]
    assert not leaks, "\n".join(leaks)
    assert_node_has_no_token(server)


@LONG
def test_token_in_each_text_of_admin_requests(own_server: Node) -> None:
    """Leaves out the requests that contact an address, since only a node's answer and records matter here."""
    contacts = re.compile(r'\{"(pods|notify|issuer|seals)"|.*"(issuer|endpoints)":')
    lines = (REPOSITORY / "Tests/Programs/ConclaveTests/admin-requests.tsv").read_text().splitlines()
    requests = [line.split("\t")[0] for line in lines if line.startswith("{") and not contacts.match(line)]
    directory = os.open(own_server.data, os.O_RDONLY)
    leaks = []
    for usual in requests:
        for text in re.finditer(r'(?<=[:\[,])"[^"]*"(?!:)', usual):
            sent = usual[: text.start()] + json.dumps(APP_TOKEN) + usual[text.end() :]
            with socket.socket(socket.AF_UNIX) as admin:
                admin.settimeout(30)
                admin.connect(f"/proc/self/fd/{directory}/admin.sock")
                admin.sendall(sent.encode() + b"\n")
                leaks += [f"{usual}: {leak}" for leak in leaks_in(admin.makefile().readline())[:1]]
    os.close(directory)
    assert not leaks, "\n".join(leaks)
    assert_node_has_no_token(own_server)


def test_search_for_a_token_finds_the_calls_of_its_key(server: Node) -> None:
    text = create_token(server)
    token = Token.parse(text)
    client_with_credentials(server, token.credentials, "sts").get_caller_identity()
    (found,) = call(server, "SearchAuditRecords", principal=text, action="GetCallerIdentity")["records"]
    assert token.key_id in found["cloud_trail_event"]
    exported = json.dumps(records(server, "--action", "SearchAuditRecords"))
    assert f"conclave-app-v1.{token.key_id}..." in exported and token.secret not in exported


def test_value_may_be_a_token_and_a_stored_description_is_cut_only_in_records(server: Node) -> None:
    sm, name = server.client(), new_name()
    sm.create_secret(Name=name, SecretString=APP_TOKEN, Description=f"Set {APP_TOKEN}.")
    assert sm.get_secret_value(SecretId=name)["SecretString"] == APP_TOKEN
    assert APP_TOKEN in sm.describe_secret(SecretId=name)["Description"]
    (record,) = records(server, "--secret", name, "--action", "CreateSecret")
    assert record["requestParameters"]["description"] == f"Set conclave-app-v1.{KEY_ID}...."
    conclave("audit", "search", "--principal", JOIN_TOKEN, "--data-dir", server.data)
    assert_node_has_no_token(server)


@LONG
def test_records_of_the_last_release_are_cut_when_read_and_still_verify(tmp_path: Path) -> None:
    with running_node(tmp_path, binary=previous_executable(), options=AUDITED) as node:
        raw_call(node, "SearchAuditRecords", principal=APP_TOKEN)
        node.stop()
        assert any(leaks_in(file.read_text("latin-1")) for file in (node.data / "audit").glob("*.records"))
        node.binary = executable()
        node.start()
        for shown in (
            run_admin(node, "audit", "export").stdout,
            json.dumps(call(node, "SearchAuditRecords")),
            str(node.client(service="cloudtrail").lookup_events()),
        ):
            assert f"{KEY_ID}..." in shown and not leaks_in(shown)
        assert run_admin(node, "audit", "verify").returncode == 0


@LONG
def test_sinks_and_the_archive_get_no_token_of_either_release(tmp_path: Path, s3_store: Any, s3_proxy: Any) -> None:
    authority = Authority(tmp_path)
    archive = (f"s3://{s3_store.new_bucket()}/trail", *s3_proxy.flags)
    with running_node(tmp_path, binary=previous_executable(), options=AUDITED) as node, running_sink(authority) as sink:
        raw_call(node, "SearchAuditRecords", principal=APP_TOKEN)
        node.stop()
        node.binary = executable()
        (tmp_path / "header").write_text("Bearer word\n")
        sink.accepting.set()
        node.start(
            options=[
                *("--audit-sink", f"https://{sink.address}/in", "--audit-syslog", sink.address),
                *("--audit-sink-authorization-file", str(tmp_path / "header"), "--audit-ca-file", str(authority.file)),
                *("--audit-archive-url", *archive),
            ]
        )
        raw_call(node, "SearchAuditRecords", principal=APP_TOKEN)
        wait_for(lambda: min(str(lines).count(f"{KEY_ID}...") for lines in (sink.posted, sink.logged)) >= 2, 60, "both")
        node.stop()
        assert not leaks_in(f"{sink.posted} {sink.logged}")
        assert conclave("audit", "export", *archive).stdout.count(f"{KEY_ID}...") >= 2
        verified = conclave("audit", "verify", *archive)
        assert verified.returncode == 0, verified
