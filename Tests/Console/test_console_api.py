"""The console's own operations (sessions and DescribeCluster), tested without a browser."""

import re
import time
from datetime import datetime

import pytest
from botocore.exceptions import ClientError

from support.audit import wait_for_records
from support.functions import call
from support.identities import client_with_credentials, document
from support.node import with_options


def console_session(node, key):
    """Calls GetConsoleSession, and returns the text of each XML element in the response, by element name."""
    by = with_options(
        node.signer, service="sts", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
    )
    token = [("X-Amz-Security-Token", key["SessionToken"])] if "SessionToken" in key else []
    answer = node.call(
        None,
        b"Action=GetConsoleSession&Version=2011-06-15",
        by=by,
        content_type="application/x-www-form-urlencoded",
        signed=token,
    )
    return dict(re.findall(r"<(\w+)>([^<]+)</", answer.body.decode()))


def test_session_lasts_an_hour_has_its_keys_permissions_and_ends_with_the_key(node, iam, user):
    key = user(document("iam:GetUser", Resource="*"))
    session = console_session(node, key)
    assert datetime.strptime(session["Expiration"], "%Y-%m-%dT%H:%M:%S%z").timestamp() == pytest.approx(
        time.time() + 3600, abs=60
    )
    client = client_with_credentials(node, session, "iam")
    assert client.get_user()["User"]["Arn"] == session["Arn"]
    with pytest.raises(ClientError, match="AccessDenied"):
        client.list_users()
    [record] = wait_for_records(node, "GetConsoleSession", "--principal", key["UserName"])
    assert record["responseElements"]["credentials"] == {"accessKeyId": session["AccessKeyId"]}
    assert console_session(node, session)["Code"] == "AccessDenied"
    iam.update_access_key(UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status="Inactive")
    with pytest.raises(ClientError, match="InvalidClientTokenId"):
        client.get_user()


def session_call(node, session, operation):
    by = with_options(
        node.signer,
        service="conclave",
        access_key_id=session["AccessKeyId"],
        secret_access_key=session["SecretAccessKey"],
    )
    token = [("X-Amz-Security-Token", session["SessionToken"])] if "SessionToken" in session else []
    return node.call(None, {}, by=by, signed=[("X-Amz-Target", f"Conclave.{operation}"), *token]).json


def test_signing_out_revokes_all_credentials_of_one_session_on_every_node(cluster, node, user):
    key = user(document("iam:GetUser", Resource="*"))
    first = console_session(node, key)
    other = console_session(node, key)
    renewed = session_call(node, first, "RenewConsoleSession")
    assert (renewed["AccessKeyId"], renewed["ExpiresIn"]) == (first["AccessKeyId"], 3600) and renewed[
        "SessionToken"
    ] != first["SessionToken"]
    clients = [client_with_credentials(each, session, "iam") for each in cluster.nodes for session in (first, renewed)]
    assert {client.get_user()["User"]["Arn"] for client in clients} == {first["Arn"]}

    assert session_call(node, renewed, "EndConsoleSession") == {}
    for client in clients:
        with pytest.raises(ClientError, match="InvalidClientTokenId"):
            client.get_user()
    with pytest.raises(ClientError, match="InvalidClientTokenId"):
        client_with_credentials(node, first, "sts").get_caller_identity()
    assert session_call(node, first, "RenewConsoleSession")["__type"] == "UnrecognizedClientException"
    assert client_with_credentials(node, other, "iam").get_user()["User"]["Arn"] == first["Arn"]
    for operation in ("RenewConsoleSession", "EndConsoleSession"):
        for caller in (key, client_with_credentials(node, key, "sts").get_session_token()["Credentials"]):
            assert session_call(node, caller, operation)["__type"] == "AccessDeniedException"


def test_unprivileged_key_cannot_fill_the_state_with_revocations(node, user):
    key = user(document("iam:GetUser", Resource="*"))
    answers = [session_call(node, console_session(node, key), "EndConsoleSession").get("__type") for _ in range(101)]
    assert answers == [None] * 100 + ["LimitExceededException"]


def test_other_sessions_cannot_call_iam_even_if_named_console(node):
    sts = node.client(service="sts")
    for made in (sts.get_session_token(), sts.get_federation_token(Name="console", Policy=document("*", Resource="*"))):
        assert console_session(node, made["Credentials"])["Code"] == "AccessDenied"
        with pytest.raises(ClientError, match="InvalidClientTokenId"):
            client_with_credentials(node, made["Credentials"], "iam").list_users()


def test_every_node_describes_the_cluster(cluster):
    views = [call(node, "DescribeCluster")["cluster"] for node in cluster.nodes]
    assert len({view["node"] for view in views}) == 3
    assert all(len(view["nodes"]) == 3 and "state_hash" not in str(view) for view in views)
