"""Clients that sign requests differently from botocore, and proxies between a client and the node."""

from __future__ import annotations

import json

import pytest

from support.authentication import INVALID_SIGNATURE, MISMATCH, ask
from support.foreign import FOREIGN_CLIENTS
from support.node import new_name, new_token, new_value, with_options
from support.refusals import assert_refused
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


@pytest.fixture(params=FOREIGN_CLIENTS, ids=lambda client: client.name)
def foreign_signer(request, node):
    """Returns a function that signs requests as the parametrized client does."""

    def sign(operation, members, signer=None):
        return request.param.sign(signer or node.signer, operation, json.dumps(members).encode(), node.host)

    return sign


def test_other_sdks_can_write_and_read(node, foreign_signer):
    name = new_name()
    value = new_value()
    created = ask(
        node, foreign_signer("CreateSecret", {"Name": name, "SecretString": value, "ClientRequestToken": new_token()})
    )
    assert created.status == 200, created.body
    assert ask(node, foreign_signer("GetSecretValue", {"SecretId": name})).json["SecretString"] == value


def test_other_sdks_are_refused_with_a_wrong_key(node, foreign_signer):
    request = foreign_signer("ListSecrets", {}, with_options(node.signer, secret_access_key="w" * 40))
    assert_refused(ask(node, request), INVALID_SIGNATURE, MISMATCH)


def test_unsigned_content_type_is_still_checked(node, foreign_signer):
    """An intermediary cannot make the node parse a request as a different protocol."""
    request = foreign_signer("ListSecrets", {})
    for other in ("application/x-amz-json-1.0", "application/json", "application/x-www-form-urlencoded"):
        assert ask(node, request.with_header("Content-Type", other)).status in (400, 403, 404)


@pytest.mark.parametrize(
    "added",
    [
        [("X-Amz-Cf-Id", "zkSfiDDfgMI4BrLmsBfDfl6xRY6mVJGkcqyAw=="), ("Via", "2.0 x.cloudfront.net (CloudFront)")],
        [
            ("X-Amzn-Trace-Id", "Root=1-2-3"),
            ("X-Amzn-Tls-Version", "TLSv1.3"),
            ("X-Amzn-Tls-Cipher-Suite", "TLS_AES_128_GCM_SHA256"),
        ],
        [("X-Forwarded-For", "192.0.2.1"), ("X-Forwarded-Proto", "https"), ("X-Real-Ip", "192.0.2.1")],
    ],
    ids=["CloudFront", "AWS load balancer", "nginx"],
)
def test_headers_added_by_a_proxy_after_signing_are_accepted(node, read, added):
    assert ask(node, read(unsigned=added)).status == 200


def test_host_header_changed_by_a_proxy_is_logged(own_node):
    """With a plain nginx `proxy_pass`, the client signs the proxy's host name, but the node receives its own."""
    request = own_node.sign("ListSecrets", {}, host="secrets.example.org")
    assert own_node.send(request.render()).status == 200
    answer = own_node.send(request.with_header("Host", own_node.host).render())
    assert_refused(answer, INVALID_SIGNATURE, MISMATCH)

    def found():
        lines = [json.loads(line) for line in own_node.log.read_text().splitlines()]
        return [line for line in lines if "signature does not match" in line["message"]]

    line = wait_for(found, 10, "a line about the signature")[0]
    assert line["level"] == "warning" and line["host"] == own_node.host and line["from"] == "127.0.0.1"
    assert {"localhost", "127.0.0.1"} <= set(line["known_hosts"].split(", "))


def test_wrong_signatures_do_not_flood_the_log(own_node):
    bad = own_node.sign("ListSecrets", {}, by=with_options(own_node.signer, secret_access_key="w" * 40)).render()
    with own_node.connect() as connection:
        connection.send(bad * 100)
        assert {connection.read_answer().status for _ in range(100)} == {400}
    assert own_node.log.read_text().count("signature does not match") < 20
