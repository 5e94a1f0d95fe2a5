"""Requests that match no Conclave operation: unsupported AWS operations and services, unusual paths, and browser
requests.
"""

from __future__ import annotations

import json
import os
import subprocess

import pytest
from botocore.exceptions import ClientError

from harness.network import free_ports
from support.keys import user
from support.node import plain_environment, with_options
from support.programs import conda
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

UNKNOWN = "UnknownOperationException"
FUNCTION = {"FunctionName": "f"}


@pytest.mark.parametrize(
    ("service", "method", "members", "code", "words"),
    [
        (
            "lambda",
            "put_function_concurrency",
            {**FUNCTION, "ReservedConcurrentExecutions": 1},
            UNKNOWN,
            "this operation of the service 'lambda'",
        ),
        ("lambda", "list_layers", {}, UNKNOWN, "this operation of the service 'lambda'"),
        ("lambda", "publish_version", FUNCTION, UNKNOWN, "this operation of the service 'lambda'"),
        ("ssm", "list_documents", {}, UNKNOWN, "the operation ListDocuments of the service 'ssm'"),
        ("kms", "get_key_last_usage", {"KeyId": "k"}, UNKNOWN, "the operation GetKeyLastUsage of the service 'kms'"),
        ("cloudtrail", "describe_trails", {}, UNKNOWN, "the operation DescribeTrails of the service 'cloudtrail'"),
        ("iam", "list_saml_providers", {}, "InvalidAction", "the operation ListSAMLProviders of the service 'iam'"),
        ("logs", "create_log_group", {"logGroupName": "g"}, UNKNOWN, "the service 'logs'"),
        ("dynamodb", "list_tables", {}, UNKNOWN, "the service 'dynamodb'"),
        ("eks", "list_clusters", {}, UNKNOWN, "the service 'eks'"),
        ("rds", "describe_db_instances", {}, "InvalidAction", "the service 'rds'"),
        ("ec2", "describe_vpcs", {}, "InvalidAction", "the service 'ec2'"),
        ("route53", "list_hosted_zones", {}, "InvalidAction", "the service 'route53'"),
        ("s3", "list_buckets", {}, "NotImplemented", "the service 's3'"),
        ("s3", "get_object", {"Bucket": "b", "Key": "k"}, "NotImplemented", "the service 's3'"),
    ],
)
def test_unsupported_call_gets_an_error_in_its_service_protocol(node, service, method, members, code, words):
    with refusal(code, containing=[f"Conclave does not offer {words}."]):
        getattr(node.client(service=service), method)(**members)


def test_cloudwatch_error_uses_the_protocol_of_the_sdk(node):
    with pytest.raises(ClientError, match="Conclave does not offer the service 'monitoring'"):
        node.client(service="cloudwatch").list_dashboards()


def test_error_has_both_message_keys_and_echoes_only_valid_names(node):
    answer = node.call(
        None, {}, by=with_options(node.signer, service="ssm"), signed=[("X-Amz-Target", "AmazonSSM.<b>")]
    )
    assert answer.json == {
        "__type": UNKNOWN,
        **dict.fromkeys(["Message", "message"], "Conclave does not offer this operation of the service 'ssm'."),
    }


@pytest.mark.parametrize("path", ["//", "///", "/./", "/a/.."])
def test_path_is_normalized_as_in_signing(node, path):
    form = b"Action=GetCallerIdentity&Version=2011-06-15"
    kind = "application/x-www-form-urlencoded"
    for request in (
        node.sign(None, form, by=with_options(node.signer, service="sts"), content_type=kind),
        node.sign("ListSecrets", {}),
    ):
        assert node.send(request.render().replace(b"POST / ", f"POST {path} ".encode(), 1)).status == 200


def test_lambda_accepts_repeated_slashes_but_not_dot_segments(node):
    signer = with_options(node.signer, service="lambda")

    def status(signed: str, sent: str) -> int:
        return node.send(
            node.sign(None, b"", by=signer, method="GET", path=signed)
            .render()
            .replace(signed.encode(), sent.encode(), 1)
        ).status

    assert status("/2015-03-31/functions", "//2015-03-31/functions") == 200
    assert status("/2015-03-31/functions/", "/2015-03-31/functions/.") == 403


@pytest.mark.about("console")
def test_browser_is_redirected_to_the_console(node):
    answer = node.send(
        f"GET / HTTP/1.1\r\nHost: {node.host}\r\nAccept: text/html,application/xhtml+xml,*/*;q=0.8\r\n\r\n".encode()
    )
    assert (answer.status, answer.headers["location"]) == (302, "/console")
    assert node.send(f"GET /console HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode()).status == 200


@pytest.mark.real
@pytest.mark.timeout(300)
def test_vault_aws_auth_works_with_conclave_sts(node, tmp_path):
    vault = conda("vault=2") / "bin" / "vault"
    (port, _) = free_ports(2)
    somebody = user(node, "sts:GetCallerIdentity")
    environment = plain_environment(
        HOME=str(tmp_path),
        VAULT_ADDR=f"http://127.0.0.1:{port}",
        VAULT_TOKEN="root",
        SSL_CERT_FILE=node.ca_file,
        NO_PROXY="127.0.0.1",
        AWS_EC2_METADATA_DISABLED="true",
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        AWS_ENDPOINT_URL=node.endpoint,
        CHECKPOINT_DISABLE="1",
        VAULT_DEV_ROOT_TOKEN_ID="root",
    )

    def run(*arguments: str, **more: str) -> subprocess.CompletedProcess:
        return subprocess.run(
            [vault, *arguments], env={**environment, **more}, capture_output=True, text=True, timeout=120
        )

    command = [vault, "server", "-dev", "-dev-no-store-token", f"-dev-listen-address=127.0.0.1:{port}"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for(lambda: run("auth", "enable", "aws").returncode == 0, 120, "Vault to serve")
            for arguments in (
                (
                    "auth/aws/config/client",
                    f"sts_endpoint={node.endpoint}",
                    f"sts_region={node.region}",
                    f"iam_endpoint={node.endpoint}",
                ),
                (
                    "auth/aws/role/app",
                    "auth_type=iam",
                    f"bound_iam_principal_arn={somebody.arn}",
                    "resolve_aws_unique_ids=false",
                ),
            ):
                assert (done := run("write", *arguments)).returncode == 0, done.stderr
            key = {
                "AWS_ACCESS_KEY_ID": somebody.credentials["AccessKeyId"],
                "AWS_SECRET_ACCESS_KEY": somebody.credentials["SecretAccessKey"],
            }
            done = run("login", "-no-store", "-format=json", "-method=aws", "role=app", f"region={node.region}", **key)
            assert done.returncode == 0, done.stderr
            assert json.loads(done.stdout)["auth"]["metadata"]["account_id"] == node.account
        finally:
            server.kill()
