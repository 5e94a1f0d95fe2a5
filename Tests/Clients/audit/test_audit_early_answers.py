"""A write is answered before the audit trail's sync if its log entry holds its whole record."""

from __future__ import annotations

import json
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from harness.syncs import failing_syncs
from support.admin import run_admin
from support.audit import AUDITED, records, verification_results, wait_until_anchored
from support.audit_sink import running_sink
from support.certificates import Authority
from support.cluster import Cluster
from support.functions import zip_archive
from support.marks import LONG, long_cases
from support.metrics import metrics
from support.node import Node
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")


@pytest.fixture
def trigger(tmp_path):
    return tmp_path / "trigger"


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path, options=AUDITED)
    yield cluster
    cluster.end()


@pytest.fixture(scope="module")
def failing_node(tmp_path_factory):
    """A node, and the file whose existence makes the syncs of its trail fail."""
    folder = tmp_path_factory.mktemp("failing")
    node = Node(folder / "node", options=AUDITED)
    node.init()
    try:
        node.start(environment=failing_syncs(".records", folder / "trigger"))
        node.client().create_secret(Name="s", SecretString="x")
        node.client(service="iam").create_user(UserName="u")
        yield node, folder / "trigger"
    finally:
        node.end()


@pytest.fixture
def next_sync_fails(failing_node):
    node, trigger = failing_node
    wait_for(lambda: node.call("ListSecrets", {}).status == 200, 60, "a working trail")
    wait_until_anchored(node)
    trigger.touch()
    yield node, trigger
    trigger.unlink(missing_ok=True)


def request_id(response):
    return response["ResponseMetadata"]["RequestId"]


def hang_trail_of_last_node(cluster, trigger):
    node = cluster.nodes[-1]
    node.stop()
    node.start(same_port=True, environment=failing_syncs(".records", trigger, seconds=600))
    cluster.wait_until_healthy()
    # Loads the SDK's models, since the trail counts as failed after five seconds.
    node.client(service="ssm").describe_parameters()
    node.client().list_secrets()
    trigger.touch()
    return node


def write_secret_and_parameter(node):
    """Returns the action and the resource of each request ID."""
    secrets = node.client()
    ssm = node.client(service="ssm")
    created = secrets.create_secret(Name="s", SecretString="x")
    secret = created["ARN"]
    parameter = secret.replace("secretsmanager", "ssm").split(":secret:")[0] + ":parameter/p"
    return {
        request_id(created): ("CreateSecret", secret),
        request_id(secrets.put_secret_value(SecretId="s", SecretString="y")): ("PutSecretValue", secret),
        request_id(secrets.update_secret(SecretId="s", Description="d")): ("UpdateSecret", secret),
        request_id(secrets.tag_resource(SecretId="s", Tags=[{"Key": "k", "Value": "v"}])): ("TagResource", secret),
        request_id(secrets.delete_secret(SecretId="s")): ("DeleteSecret", secret),
        request_id(ssm.put_parameter(Name="p", Value="x", Type="SecureString")): ("PutParameter", parameter),
        request_id(ssm.delete_parameter(Name="p")): ("DeleteParameter", parameter),
    }


def assert_recorded_once(writes, found):
    for request, (action, resource) in writes.items():
        [record] = [it for it in found if it.get("requestID") == request]
        assert (record["eventName"], record["resources"][0]["ARN"]) == (action, resource)
        assert (record["userIdentity"]["type"], record["sourceIPAddress"]) == ("Root", "127.0.0.1")
        assert record["requestParameters"] and "errorCode" not in record


@LONG
@pytest.mark.parametrize("size", [1, pytest.param(3, marks=LONG)])
def test_first_search_after_a_crash_finds_each_answered_write_once(cluster, trigger, size):
    writes = write_secret_and_parameter(hang_trail_of_last_node(cluster.start(size), trigger))
    for _ in range(2):
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start(same_port=True, wait=size == 1)
        if size > 1:
            cluster.wait_until_healthy()
        found = records(cluster.nodes[0])
        assert_recorded_once(writes, found)
        assert any("addendum" in record for record in found)
    assert {verdict["state"] for verdict in verification_results(cluster.nodes[0])} == {"intact"}


@LONG
def test_writes_of_other_services_are_answered_early_and_recovered_with_their_resource(cluster, trigger):
    node = cluster.start(1).nodes[0]
    iam, kms, functions = (node.client(service=name) for name in ("iam", "kms", "lambda"))
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
    role = iam.create_role(RoleName="r", AssumeRolePolicyDocument=policy)["Role"]["Arn"]
    function = functions.create_function(
        FunctionName="f", Role=role, Runtime="python3.12", Handler="f.run", Code={"ZipFile": zip_archive({"f.py": ""})}
    )["FunctionArn"]
    hang_trail_of_last_node(cluster, trigger)
    user = iam.create_user(UserName="u")
    created = kms.create_key(Description="d")
    key = created["KeyMetadata"]["Arn"]
    writes = {
        request_id(user): ("CreateUser", user["User"]["Arn"]),
        request_id(iam.update_user(UserName="u", NewUserName="v")): ("UpdateUser", user["User"]["Arn"]),
        request_id(iam.tag_role(RoleName="r", Tags=[{"Key": "k", "Value": "v"}])): ("TagRole", role),
        request_id(created): ("CreateKey", key),
        request_id(kms.disable_key(KeyId=key)): ("DisableKey", key),
        request_id(functions.tag_resource(Resource=function, Tags={"k": "v"})): ("TagResource", function),
        request_id(functions.delete_function(FunctionName="f")): ("DeleteFunction", function),
    }
    node.kill()
    assert_recorded_once(writes, records(node.start(same_port=True)))


@LONG
def test_search_without_a_majority_reports_missing_writes_only_after_a_crash(cluster):
    other, node = cluster.start(2).nodes
    node.client().create_secret(Name="s", SecretString="x")
    other.stop()

    def reports_missing_writes_after(end):
        end()
        node.start(same_port=True, wait=False)

        def search():
            done = run_admin(node, "audit", "search")
            return "CreateSecret" in done.stdout and done

        return "its latest writes" in wait_for(search, 60, "a search", every=0.3).stderr

    assert not reports_missing_writes_after(node.stop)
    assert reports_missing_writes_after(node.kill)
    # A clean stop does not replace the recovery.
    assert reports_missing_writes_after(node.stop)


@LONG
def test_search_through_another_node_waits_for_the_record(cluster, trigger):
    cloudtrail = cluster.start(2).nodes[0].client(service="cloudtrail")
    writes = write_secret_and_parameter(hang_trail_of_last_node(cluster, trigger))
    with ThreadPoolExecutor() as pool:
        search = pool.submit(cloudtrail.lookup_events)
        with pytest.raises(TimeoutError):
            search.result(timeout=0.5)
        trigger.unlink()
        assert_recorded_once(writes, [json.loads(event["CloudTrailEvent"]) for event in search.result()["Events"]])


@LONG
def test_writes_through_a_lost_node_are_recorded_once_after_its_removal(cluster, trigger):
    survivor = cluster.start().nodes[0]
    number = cluster.number(cluster.nodes[-1])
    node = hang_trail_of_last_node(cluster, trigger)
    writes = write_secret_and_parameter(node)
    node.kill()
    assert run_admin(survivor, "audit", "search").returncode == 2
    wait_for(lambda: run_admin(survivor, "cluster", "remove", "--node", number).returncode == 0, 60, "the removal")
    wait_for(lambda: writes.keys() <= {it.get("requestID") for it in records(survivor)}, 60, "the records", every=0.3)
    assert_recorded_once(writes, records(survivor))


@pytest.fixture
def syslog_options(tmp_path):
    authority = Authority(tmp_path)
    with running_sink(authority) as receiver:
        receiver.accepting.set()
        yield ["--audit-syslog", receiver.address, "--audit-ca-file", str(authority.file)]


@LONG
@pytest.mark.parametrize("forwards", [False, True])
def test_removal_does_not_repeat_the_records_that_a_copy_has(cluster, trigger, syslog_options, forwards):
    *survivors, node = cluster.start().nodes
    number = cluster.number(node)
    writes = write_secret_and_parameter(hang_trail_of_last_node(cluster, trigger))
    # The records reach the trail while no anchor can clear their pending copies.
    for member in survivors:
        member.kill()
    trigger.unlink()
    wait_for(lambda: b"DeleteParameter" in max((node.data / "audit").glob("*.records")).read_bytes(), 60, "the records")
    node.kill()
    for member in survivors:
        copy = member.data / "audit-copies" / f"node-{number}"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(node.data / "audit", copy, ignore=shutil.ignore_patterns("spare-*"))
        member.options += syslog_options if forwards else []
        member.start(same_port=True, wait=False)
    wait_for(lambda: run_admin(survivors[0], "cluster", "remove", "--node", number).returncode == 0, 60, "the removal")
    # The round that anchors a later record has handled the pending ones.
    for member in survivors * 2:
        member.wait_until_serving()
        member.client().list_secrets()
        wait_until_anchored(member)
    assert_recorded_once(writes, records(survivors[0]))


def test_failed_sync_after_an_answer_stops_the_node_and_loses_no_record(next_sync_fails):
    node, trigger = next_sync_fails
    written = node.client().put_secret_value(SecretId="s", SecretString="y")
    wait_for(lambda: metrics(node)["conclave_audit_failing"], 60, "the failure")
    with pytest.raises(ClientError, match="cannot write its audit trail"):
        node.client().put_secret_value(SecretId="s", SecretString="refused")
    for command in (("audit", "search"), ("secret", "usage", "s")):
        done = run_admin(node, *command)
        assert done.returncode == 2 and "its latest writes" in done.stderr
    trigger.unlink()
    wait_for(lambda: run_admin(node, "audit", "search").returncode == 0, 60, "a complete search", every=0.3)
    assert_recorded_once({request_id(written): ("PutSecretValue", written["ARN"])}, records(node))
    assert node.client().get_secret_value(SecretId="s")["SecretString"] == "y"


LARGE_TAGS = [{"Key": f"{number}", "Value": "v" * 250} for number in range(40)]
WAITING_CALLS = {
    "shortened record": lambda node: node.client().tag_resource(SecretId="s", Tags=LARGE_TAGS),
    "access key": lambda node: node.client(service="iam").create_access_key(UserName="u"),
    "refusal": lambda node: node.client().create_secret(Name="s", SecretString="other"),
    "read": lambda node: node.client().get_secret_value(SecretId="s"),
    "session": lambda node: node.client(service="sts").get_session_token(),
}


@pytest.mark.parametrize("call", ["shortened record", "access key", *long_cases("refusal", "read", "session")])
def test_other_calls_wait_for_the_trail(next_sync_fails, call):
    node, _ = next_sync_fails
    assert not metrics(node)["conclave_audit_failing"]
    with pytest.raises(ClientError, match="cannot write its audit trail"):
        WAITING_CALLS[call](node)
