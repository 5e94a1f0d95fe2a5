"""A read that was part of a batch or of another call is found under the name of the single call."""

from __future__ import annotations

import json
import shutil

import pytest

from support.audit import AUDITED, records
from support.functions import call
from support.launched import program_variables
from support.manual import Terminal, blocks
from support.running import running_node

pytestmark = pytest.mark.about("audit", "launcher")

SECRETS = ["shop/A", "shop/B", "shop/C"]
PARAMETERS = ["/shop/A", "/shop/B", "/shop/C"]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node on which each secret and parameter has been read once, some of them in batches."""
    with running_node(tmp_path_factory.mktemp("batches"), options=AUDITED) as node:
        sm, ssm = node.client(), node.client(service="ssm")
        key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
        for name in ("single", *SECRETS):
            sm.create_secret(Name=name, SecretString="1", KmsKeyId=key)
        for name in (*PARAMETERS, "/path/D"):
            ssm.put_parameter(Name=name, Value="1", Type="SecureString")
        sm.get_secret_value(SecretId="single")
        program_variables(node, "--prefix", "shop/")
        assert node.call("BatchGetSecretValue", {"OptionalSecretIds": ["missing"]}).status == 200
        program_variables(node, *(f"--env={name[-1]}=ssm:{name}" for name in PARAMETERS))
        program_variables(node, "--prefix", "ssm:/path/")
        yield node


def look_up(node, key, value):
    pages = node.client(service="cloudtrail").get_paginator("lookup_events")
    attributes = [{"AttributeKey": key, "AttributeValue": value}]
    return list(pages.paginate(LookupAttributes=attributes, PaginationConfig={"PageSize": 1}).search("Events[]"))


def name_of(arn):
    resource = arn.split(":", 5)[5]
    return resource[len("secret:") : -7] if resource.startswith("secret:") else resource.removeprefix("parameter")


@pytest.mark.parametrize(
    "single, batch, names",
    [("GetSecretValue", "BatchGetSecretValue", [*SECRETS, "single"]), ("GetParameter", "GetParameters", PARAMETERS)],
    ids=["secrets", "parameters"],
)
def test_lookup_by_the_single_calls_name_finds_batches(server, single, batch, names):
    events = look_up(server, "EventName", single)
    assert [event["EventName"] for event in events] == [batch, single]
    resources = [resource for event in events for resource in event["Resources"]]
    assert sorted(name_of(r["ResourceName"]) for r in resources if r["ResourceType"] != "AWS::KMS::Key") == names

    # The event is the same however it is found.
    found = events[0]
    assert look_up(server, "EventId", found["EventId"]) == [found]
    assert found in look_up(server, "ResourceName", name_of(found["Resources"][0]["ResourceName"]))
    batches = look_up(server, "EventName", batch)
    assert found in batches and {event["EventName"] for event in batches} == {batch}
    exported = {record["eventID"]: record for record in records(server, "--action", single)}
    assert exported[found["EventId"]]["eventName"] == json.loads(found["CloudTrailEvent"])["eventName"] == batch


@pytest.mark.skipif(not shutil.which("jq"), reason="jq is missing: apt-get install jq")
def test_every_call_that_reads_a_value_is_found(tmp_path):
    with running_node(tmp_path / "node", options=AUDITED) as node:
        sm, ssm = node.client(), node.client(service="ssm")
        sm.create_secret(Name="db", SecretString="1")
        ssm.put_parameter(Name="/db", Value="1", Type="SecureString")
        reference = "/aws/reference/secretsmanager/db"
        sm.get_secret_value(SecretId="db")
        sm.batch_get_secret_value(SecretIdList=["db"])
        call(node, "PlanRotation", SecretId="db")
        for name in (reference, "/db"):
            ssm.get_parameter(Name=name, WithDecryption=True)
            ssm.get_parameters(Names=[name], WithDecryption=True)
        ssm.get_parameter_history(Name="/db", WithDecryption=True)
        reads = [record for record in records(node) if "versionsRead" in record["additionalEventData"]]
        of_secret = [record for record in reads if ":secret:" in json.dumps(record["resources"])]
        assert (len(reads), len(of_secret)) == (8, 5)

        for action in ("GetSecretValue", "secretsmanager:GetSecretValue"):
            assert records(node, "--action", action) == of_secret
        assert len(look_up(node, "EventName", "GetSecretValue")) == len(of_secret)
        (command,) = blocks("docs/run/audit.md", "Filter for reads")
        lines = Terminal(tmp_path, CONCLAVE_DATA_DIR=str(node.data)).run(command).splitlines()
        names = [name_of(line.split("\t")[2]) for line in lines]
        assert (names.count("db"), names.count("/db")) == (5, 3)


@pytest.mark.skipif(not shutil.which("jq"), reason="jq is missing: apt-get install jq")
def test_the_guides_filter_lists_every_read(server, tmp_path):
    (command,) = blocks("docs/run/audit.md", "Filter for reads")
    lines = Terminal(tmp_path, CONCLAVE_DATA_DIR=str(server.data)).run(command).splitlines()
    rows = [line.split("\t") for line in lines]
    assert sorted(name_of(arn) for _, _, arn in rows) == sorted(["single", *SECRETS, *PARAMETERS, "/path/", "/path/D"])
    assert all(caller.endswith(":root") for _, caller, _ in rows)
