"""What an administrator can do through the moved name, with the primary's region still in the settings."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from support.databases import PostgreSQL, running_database
from support.denials import EVERYTHING
from support.exposure import current_value
from support.failover_calls import NOT_SERVED, error_of, populate, promote, send
from support.findings import findings_with_code, status
from support.functions import command
from support.keys import new_account_root
from support.manual import blocks
from support.marks import LONG
from support.node import ACCOUNT, Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.runner import running_runner
from support.running import running_regions
from support.standby import signing_for
from support.standby_access import create_user, policy
from support.standby_rotation import resume
from support.stopped_rotation import url_of
from support.switch_over import add_rule
from support.transcripts import checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas", "audit", "rotation"), LONG]

DENIED = "AccessDeniedException"
POLICY_REFUSES = "standby-policy-refuses"
QUERIES = ("conclave:GetStatus", "conclave:SearchAuditRecords")
ANSWERS = f"Region {AWAY} answers for {HOME}."


def only_in(region: str, effect: str = "Allow") -> dict:
    return {**EVERYTHING, "Effect": effect, "Condition": {"StringEquals": {"aws:RequestedRegion": region}}}


@pytest.fixture(scope="module", params=["name moved", "promoted"])
def pair(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    with running_regions(tmp_path_factory.mktemp("regions"), options=("--audit", "true")) as regions:
        share_accounts(regions)
        regions.moved = populate(regions)
        regions.users = {
            "admin": create_user(regions, "admin", EVERYTHING),
            "primary": create_user(regions, "primary", only_in(HOME)),
            "standby": create_user(regions, "standby", only_in(AWAY)),
            "denied": create_user(regions, "denied", EVERYTHING, only_in(HOME, "Deny")),
        }
        regions.stolen = create_user(regions, "stolen", EVERYTHING)
        regions.wait_until_delivered(regions.home)
        regions.is_promoted = request.param == "promoted"
        regions.home.kill()
        if regions.is_promoted:
            promote(regions)
        yield regions


def run_as(node: Node, user: dict, *arguments: object) -> subprocess.CompletedProcess:
    key = {"AWS_ACCESS_KEY_ID": user["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": user["SecretAccessKey"]}
    return conclave(*arguments, **node.client_environment() | key)


def set_cluster_account(node: Node) -> None:
    done = conclave("cluster", "account", "set", ACCOUNT, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr


def test_the_guide_revokes_a_key_only_after_the_promotion(pair: Regions) -> None:
    admin, stolen = pair.users["admin"], pair.stolen
    assert stolen["AccessKeyId"] in run_as(pair.moved, admin, "access", "key", "list").stdout
    (revoke,) = blocks("docs/run/failover.md", "Revoke a key while the primary is down")
    done = run_as(pair.moved, admin, *revoke.replace("KEY_ID", stolen["AccessKeyId"]).split()[1:])
    used = run_as(pair.moved, stolen, "secret", "list")
    if pair.is_promoted:
        assert done.returncode == 1 and f"Region {HOME} has not confirmed" in done.stderr, done
        assert "UnrecognizedClientException" in used.stderr
    else:
        assert "Call must be made in its home region" in done.stderr
        assert used.returncode == 0, used.stderr


@checks_transcripts("docs/reference/failover.md#status-and-the-audit-trail")
def test_status_names_the_region_that_answers(pair: Regions) -> None:
    def report(node: Node) -> dict:
        return json.loads(run_as(node, pair.users["admin"], "status", "--format", "json").stdout)

    restricted = report(pair.moved)
    assert (restricted["answering_region"], restricted["failover_region"]) == (AWAY, HOME)
    assert "cluster" not in restricted
    (step,) = steps("docs/reference/failover.md#status-and-the-audit-trail")
    step.assert_matches(run_as(pair.moved, pair.users["admin"], *step.command.split()[1:]).stdout)
    assert "answering_region" not in report(pair.away)

    set_cluster_account(pair.away)
    wait_for(lambda: "region-unreachable" in str(report(pair.moved)), ARRIVES_SECONDS, "the lost region", every=0.5)
    done = run_as(pair.moved, pair.users["admin"], "status")
    assert done.returncode == 1 and done.stdout.startswith(ANSWERS) and f"region {AWAY}: 1 of 1" in done.stdout


def test_status_leaves_out_findings_on_items_that_the_call_does_not_reach(pair: Regions) -> None:
    expired = [{"Key": "conclave:expires", "Value": "2020-01-01"}]
    pair.away.client().create_secret(Name="other/expired", SecretString="1", Tags=expired)
    tomorrow = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + 86_400))
    policies = [
        {"Type": "Expiration", "Version": "1.0", "Attributes": {"Timestamp": tomorrow}},
        {"Type": "ExpirationNotification", "Version": "1.0", "Attributes": {"Before": "5", "Unit": "Days"}},
    ]
    pair.away.client(service="ssm").put_parameter(
        Name="/other/expiring", Value="1", Type="String", Tier="Advanced", Policies=json.dumps(policies)
    )

    def status(node: Node) -> str:
        return " ".join(run_as(node, pair.users["admin"], "status").stdout.split())

    names = ("other/expired", "other/expiring")
    wait_for(lambda: all(name in status(pair.away) for name in names), ARRIVES_SECONDS, "the findings", every=0.5)
    shown = status(pair.moved)
    assert "other/expir" not in shown and f"add --region {AWAY}" in shown
    assert "refuses calls for" not in status(pair.away), "leaving a finding out must not count as a refused call"


def test_audit_search_shows_the_trail_of_the_region_that_answers(pair: Regions) -> None:
    def search(node: Node, *options: str) -> subprocess.CompletedProcess:
        return run_as(node, pair.users["admin"], "audit", "search", *options)

    def event_ids(node: Node, *options: str) -> list[str]:
        events = [json.loads(line) for line in search(node, *options, "--format", "json").stdout.splitlines()]
        assert all(event["awsRegion"] == AWAY for event in events)
        return [event["eventID"] for event in events]

    pair.moved.client().get_secret_value(SecretId="app/db")
    parameter = pair.moved.client(service="ssm").get_parameter(Name="/app/db")["Parameter"]["ARN"]
    pair.away.client().get_secret_value(SecretId="other/own")
    done = search(pair.moved, "--secret", "app/db", "--action", "GetSecretValue")
    assert "GetSecretValue" in done.stdout and ANSWERS in done.stderr and f"Records of region {HOME}" in done.stderr
    assert ANSWERS not in search(pair.away).stderr
    page = send(pair.moved, "conclave:SearchAuditRecords", {}).json
    assert (page["answering_region"], page["failover_region"]) == (AWAY, HOME)

    assert f":{HOME}:" in parameter
    for name in (parameter, f"arn:aws:secretsmanager:{HOME}:{ACCOUNT}:secret:app/*", "other/own"):
        found = event_ids(pair.moved, "--secret", name)
        assert found and found == event_ids(pair.away, "--secret", name.replace(HOME, AWAY))


def test_both_queries_need_the_rights_of_a_failover_call(pair: Regions) -> None:
    expected = {"admin": None, "primary": DENIED, "standby": None if pair.is_promoted else DENIED, "denied": DENIED}
    for query in QUERIES:
        assert {name: error_of(pair.moved, query, {}, key) for name, key in pair.users.items()} == expected


def test_another_account_sees_only_its_own_records(pair: Regions) -> None:
    stranger = new_account_root(pair.away).credentials
    if not pair.is_promoted:
        # The primary has no such account.
        assert [error_of(pair.moved, query, {}, stranger) for query in QUERIES] == [NOT_SERVED] * 2
        return
    pair.moved.client().get_secret_value(SecretId="app/db")
    assert "cluster" not in send(pair.moved, "conclave:GetStatus", {}, stranger).json
    records = send(pair.moved, "conclave:SearchAuditRecords", {}, stranger).json["records"]
    assert records and ACCOUNT not in str(records)


@pytest.mark.parametrize("words", ["cluster status", "region list", "region standby check", "audit verify"])
def test_other_queries_stay_regional(pair: Regions, words: str) -> None:
    done = run_as(pair.moved, pair.users["admin"], *words.split())
    assert done.returncode != 0 and f"is regional, and the call reached {AWAY}" in " ".join(done.stderr.split())


def test_a_first_rotation_works_after_the_promotion_and_the_resume(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    moved = signing_for(HOME, away)
    add_rule(standby, "prod/marker")
    with running_database(PostgreSQL) as database:
        keeper = home.client().create_secret(Name="prod/dba/keeper", SecretString=json.dumps(database.administrator))
        url_login, json_login = database.new_user(), database.new_user().with_changes(masterarn=keeper["ARN"])
        home.client().create_secret(Name="prod/shop/DATABASE_URL", SecretString=url_of(url_login))
        home.client().create_secret(Name="prod/blog/db", SecretString=json.dumps(json_login))
        standby.wait_until_delivered(home)
        home.kill()

        def rotate(*arguments: str) -> subprocess.CompletedProcess:
            return command(moved, "secret", "rotate", *arguments)

        assert "replica" in rotate("prod/shop/DATABASE_URL", "--yes").stderr
        assert away.client(service="lambda").list_functions()["Functions"] == []
        promote(standby)
        with running_runner(away, tmp_path, "--trust-file", database.authority.file, uses_test_python=False):
            resume(away)
            for options in (("--every", "30d", "--yes"), ()):
                for secret in ("prod/shop/DATABASE_URL", "prod/blog/db"):
                    before = current_value(moved, secret)
                    done = rotate(secret, *options)
                    assert done.returncode == 0 and "Warning" not in done.stderr, done.stderr
                    assert current_value(moved, secret) != before
                password = urlsplit(current_value(moved, "prod/shop/DATABASE_URL")).password
                assert database.accepts(url_login.with_changes(password=password))
                assert database.accepts(json_login.with_changes(**json.loads(current_value(moved, "prod/blog/db"))))
            assert not database.accepts(url_login)

            created = command(away, "function", "create", "token", "--kind", "generated", "--secret", "prod/marker")
            assert created.returncode == 0, created.stderr
            done = rotate("prod/marker", "--function", "token")
            assert done.returncode == 0, done.stderr


def test_status_shows_a_policy_that_refuses_after_a_failover(standby: Regions) -> None:
    home, away = standby.nodes
    moved = signing_for(HOME, away)
    add_rule(standby, "prod/db")
    arn = home.client().describe_secret(SecretId="prod/db")["ARN"]
    read = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": arn}
    application = create_user(standby, "application", read)
    home.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy({**read, "Principal": {"AWS": ACCOUNT}}))

    def wait_for_subjects(node: Node, *starts: str) -> None:
        def matches() -> bool:
            subjects = sorted(one["subject"] for one in findings_with_code(node, POLICY_REFUSES))
            return len(subjects) == len(starts) and all(map(str.startswith, subjects, starts))

        wait_for(matches, ARRIVES_SECONDS, f"findings on {starts}", every=0.5)

    for node in standby.nodes:
        wait_for_subjects(node, application["Arn"], arn.replace(HOME, node.region))
    # Neither exit status changes.
    assert {one["severity"] for one in status(home)["findings"]} == {"advice"}
    assert standby.region_json(home, "standby", "check")["reports"][0]["is_ready"]

    home.kill()
    promote(standby)
    assert error_of(moved, "GetSecretValue", {"SecretId": arn}, application) == DENIED
    wait_for_subjects(away, application["Arn"], arn.replace(HOME, AWAY))
    assert "Write * for the region" in command(moved, "status").stdout

    fixed = {**read, "Resource": arn.replace(HOME, "*")}
    moved.client(service="iam").put_user_policy(UserName="application", PolicyName="own", PolicyDocument=policy(fixed))
    wait_for_subjects(away, arn.replace(HOME, AWAY))
    assert error_of(moved, "GetSecretValue", {"SecretId": arn}, application) is None
    moved.client().put_resource_policy(SecretId=arn, ResourcePolicy=policy({**fixed, "Principal": {"AWS": ACCOUNT}}))
    wait_for_subjects(away)
