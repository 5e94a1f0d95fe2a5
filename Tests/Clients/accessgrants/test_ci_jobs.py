"""Grants to repositories. No node is ever allowed to call a public issuer."""

from __future__ import annotations

import json
import re

import pytest

from support.audit import assert_not_stored, records
from support.ci_jobs import CLAIMS, JobIssuer
from support.ci_repositories import MAIN, PRODUCTION, SECRET, VALUE, Repository, allow_issuer
from support.grants import access
from support.identities import client_with_credentials
from support.keys import outcome
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT
from support.operator import refusal
from support.regions import ARRIVES_SECONDS, AWAY, Regions, share_accounts
from support.samples.nodes import PROVIDER_PORT
from support.sign_in_providers import SigningKey
from support.standby import wait_for_value
from support.transcripts import checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "iam", "launcher")

GUIDE = "docs/use/ci.md"


@pytest.fixture(scope="module")
def node(ci_node):
    return ci_node


@checks_transcripts("docs/use/ci.md")
def test_the_guide_works_as_printed(node, job_issuer, tmp_path):
    follow_guide(node, job_issuer, tmp_path / "github", "github", "GitHub Actions")
    follow_guide(node, job_issuer, tmp_path / "gitlab", "gitlab", "GitLab CI")


def follow_guide(node, issuer, tmp_path, platform, heading):
    allow, _, job = blocks(GUIDE, heading)
    allow = allow.strip().removeprefix("sudo ")
    (grant,) = steps(f"{GUIDE}#{heading.lower().replace(' ', '-')}")
    job = job.replace("https://conclave.example.org:8443", node.endpoint)
    environment = {name: value for name, value in node.client_environment().items() if name.startswith("AWS_")}
    administrator = Terminal(tmp_path, **environment)
    granted = administrator.attempt(grant.command)
    grant.assert_matches(granted.stdout)
    assert granted.stdout.endswith(job) and allow in granted.stderr and granted.stderr.count("Warning") == 1

    url = allow.split()[-1]
    runner, script = issuer.prepare(job, CLAIMS[platform]("acme/shop", iss=url), node, tmp_path)
    refused = runner.attempt(script)
    assert refused.returncode == 125 and allow in refused.stderr

    # Registered keys stand in for `provider allow`, which would make the node call the real issuer.
    provider = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{url.removeprefix('https://')}"
    access(node, "provider-keys", provider, issuer.key_set, "--data-dir", node.data)
    assert allow not in access(node, "list").stderr
    assert runner.run(script) == "using ***\n"
    variables = (runner.directory / "variables").read_text()
    assert f"DB_PASSWORD={VALUE}" in variables and "ID_TOKEN" not in variables and "AWS_ROLE_ARN" not in variables

    found = administrator.run(blocks(GUIDE, "Find the run behind a read")[0])
    reads = [line for line in found.splitlines() if f"/{platform}-acme-shop-main" in line]
    assert reads and all("actor=ann repository=acme/shop run=5001" in line for line in reads), found
    assert_not_stored(node, *issuer.issued)
    assert not any(token in node.log.read_text() + refused.stderr for token in issuer.issued)


# By grant: changes to the claims that are admitted, and changes that are refused, one claim at a time.
CASES = {
    ("github", MAIN): (
        [{"sub": "repo:acme@9/shop@74:ref:refs/heads/main"}, {"event_name": "schedule"}, {"environment": None}],
        {
            "repository": ["acme/other", None],
            "ref": ["refs/heads/other", "refs/heads/Main", "refs/tags/main", "refs/pull/1/merge", None],
            "event_name": ["pull_request", "pull_request_target", "workflow_run", "issue_comment", None],
        },
    ),
    ("github", PRODUCTION): (
        [{"ref": "refs/tags/v1", "event_name": "release"}, {"ref": "refs/heads/other"}, {"environment": "PRODUCTION"}],
        {
            "event_name": ["pull_request_target", "workflow_run"],
            "ref": ["refs/pull/1/merge", None],
            "environment": ["staging", "product\u0131on", None],
        },
    ),
    ("github", MAIN + PRODUCTION): ([], {"ref": ["refs/heads/other"], "environment": [None]}),
    ("gitlab", MAIN): (
        [{"pipeline_source": "web"}],
        {
            "project_path": ["fork/shop", None],
            "ref": ["other", None],
            "ref_type": ["tag", None],
            "pipeline_source": ["merge_request_event", "external_pull_request_event", "parent_pipeline", None],
        },
    ),
    ("gitlab", PRODUCTION): (
        [{"ref": "v1", "ref_type": "tag"}],
        {"ref_protected": ["false", None], "environment": ["staging", "Production", None]},
    ),
}


@pytest.mark.parametrize("platform, jobs", CASES)
def test_only_the_granted_jobs_get_the_role(node, job_issuer, platform, jobs):
    repository = Repository(node, job_issuer, platform, jobs)
    assert ("branch or tag" in str(repository.granted["warnings"])) == (jobs == PRODUCTION)
    admitted, refused = CASES[platform, jobs]
    usual = {"environment": "production"}
    for changes in [{}, *admitted]:
        repository.assume(**usual | changes)
    claims = [(claim, value) for claim, values in refused.items() for value in values]
    for claim, value in claims:
        assert outcome(repository.assume, **usual | {claim: value}) == "AccessDenied", (claim, value)
    denied = records(node, "--outcome", "denied")[-len(claims) :]
    causes = [record["additionalEventData"]["trustRefused"].split(". ")[0] for record in denied]
    assert causes == [f"The token's claim {claim} is {repr(value) if value else 'missing'}" for claim, value in claims]


def test_only_an_administrator_learns_the_claim_and_only_of_a_signed_token(node, job_issuer, tmp_path):
    repository = Repository(node, job_issuer)
    told, explained = repository.explain(ref="refs/heads/other")
    assert told == "Not authorized to perform sts:AssumeRoleWithWebIdentity"
    assert "claim ref is 'refs/heads/other'" in explained and ":ref is refs/heads/main" in explained
    assert "no such refusal" in repository.explain(key=SigningKey(), ref="refs/heads/other")[1]
    runner, script = repository.job(tmp_path, event_name="workflow_run")
    assert "conclave access explain --last-denied" in refusal(runner.attempt(script))
    assert "claim event_name is 'workflow_run'" in access(node, "explain", "--last-denied").stdout
    repository.change("revoke")
    told_without_role, explained = repository.explain()
    assert told_without_role == told and "The role does not exist" in explained


def test_a_missing_claim_is_named_without_advice_on_the_provider(node, job_issuer, tmp_path):
    runner, script = Repository(node, job_issuer).job(tmp_path, iat=None)
    error = runner.attempt(script).stderr
    assert "Missing a required claim: iat" in error and "add that claim" in error and "provider allow" not in error


@LONG
def test_a_pinned_id_stays(node, job_issuer):
    repository = Repository(node, job_issuer)
    assert "--repository-id" in repository.granted["warnings"][0]
    assert repository.change("grant", "--repository-id", "74")["changed"]
    later = repository.change("grant", pattern="dev/shop/*")
    assert later["principal"] == repository.arn and later["warnings"] == []
    assert not repository.change("grant")["changed"]
    assert "pinned to the ID 74" in refusal(repository.run("grant", "--repository-id", "75"))
    assert [outcome(repository.assume, repository_id=id) for id in ("74", "75", None)] == ["ok", *["AccessDenied"] * 2]
    rows = [(row["kind"], row["branch"], row["repository_id"]) for row in repository.rows()]
    assert rows == [("repository", "main", "74")] * 2
    assert not repository.change("grant", "--reset", "all")["changed"]
    assert repository.change("grant", "--reset", "repository-id")["changed"]
    assert outcome(repository.assume, repository_id="75") == "ok"


def test_revoke_ends_the_rights_of_a_running_job(node, job_issuer):
    repository = Repository(node, job_issuer)
    repository.change("grant", pattern="dev/shop/*")
    read = client_with_credentials(node, repository.assume()).get_secret_value
    assert read(SecretId=SECRET)["SecretString"] == VALUE
    assert f":repository is {repository.path.lower()}" in access(node, "who-can", SECRET).stdout
    repository.change("revoke")
    assert outcome(read, SecretId=SECRET) == "AccessDeniedException"
    repository.change("revoke", pattern="dev/shop/*")
    assert "has no grants" in refusal(repository.run("revoke"))
    repository.change("grant")
    assert outcome(read, SecretId=SECRET) != "ok"


@LONG
def test_an_edited_role_gets_no_grant_but_can_lose_one(node, job_issuer):
    repository = Repository(node, job_issuer)
    iam = node.client(service="iam")
    policy = repository.change("grant", "--dry-run")["trust_policy"]
    del policy["Statement"]["Condition"]["StringEquals"]
    iam.update_assume_role_policy(RoleName=repository.role, PolicyDocument=json.dumps(policy))
    assert "by hand" in refusal(repository.run("grant", pattern="dev/shop/*"))
    assert [row["kind"] for row in repository.rows()] == ["role"]
    repository.change("revoke")
    assert repository.rows() == []
    assert iam.get_role(RoleName=repository.role)["Role"]["AssumeRolePolicyDocument"] == policy


@LONG
def test_an_existing_provider_keeps_its_audience_which_the_role_refuses(node, tmp_path):
    iam = node.client(service="iam")
    with JobIssuer(tmp_path) as issuer:
        created = iam.create_open_id_connect_provider(Url=issuer.url + "/", ClientIDList=["sts.amazonaws.com"])
        access(node, "provider-keys", created["OpenIDConnectProviderArn"], issuer.key_set, "--data-dir", node.data)
        repository = Repository(node, issuer)
        repository.assume()
        assert "claim aud is 'sts.amazonaws.com'" in repository.explain(aud="sts.amazonaws.com")[1]


@LONG
@pytest.mark.parametrize("platform", CLAIMS)
def test_a_grant_and_job_of_0_11_0_keep_working(stored_case, tmp_path, platform):
    case = stored_case("ci-grants")
    (node,) = case.nodes
    recorded = case.recorded[platform]
    job = recorded["job"].replace(case.recorded["endpoint"], node.start().endpoint)
    assert "AWS_ROLE_ARN" in job
    with JobIssuer(tmp_path, PROVIDER_PORT) as issuer:
        allow_issuer(node, issuer)
        environment = "Production" if platform == "github" else "production"
        runner, script = issuer.prepare(
            job, CLAIMS[platform](recorded["path"], environment=environment), node, tmp_path
        )
        assert runner.run(script) == "using ***\n"
        variables = (runner.directory / "variables").read_text()
        assert "AWS_REGION=eu-west-1" in variables
        assert not re.search("ID_TOKEN|AWS_ROLE_ARN|AWS_ENDPOINT_URL|AWS_CA_BUNDLE", variables)
        assert not json.loads(access(node, "grant", *recorded["options"], "--format", "json").stdout)["changed"]


def test_only_a_grant_ignores_the_case_of_an_environment_and_only_in_ascii(node, job_issuer):
    repository = Repository(node, job_issuer, jobs=("--environment", "Desk-\u00e9"))
    repository.assume(environment="dESK-\u00e9")
    for lookalike in ("Des\u212a-\u00e9", "De\u017fk-\u00e9", "Desk-\u00c9", "Desk-e\u0301"):
        assert outcome(repository.assume, environment=lookalike) == "AccessDenied", ascii(lookalike)
    policy = repository.change("grant", "--dry-run")["trust_policy"]
    policy["Statement"]["Sid"] = "Edited"
    node.client(service="iam").update_assume_role_policy(RoleName=repository.role, PolicyDocument=json.dumps(policy))
    repository.assume(environment="Desk-\u00e9")
    assert outcome(repository.assume, environment="desk-\u00e9") == "AccessDenied"


@LONG
def test_the_job_takes_no_room_from_a_session_policy(node, job_issuer):
    repository = Repository(node, job_issuer)
    policy = json.dumps({"Statement": {"Sid": "a" * 1900, "Effect": "Allow", "Action": "*", "Resource": "*"}})
    credentials = repository.assume(members={"Policy": policy}, sub="s" * 600, actor="a" * 999, run_id="1" * 999)
    client_with_credentials(node, credentials).get_secret_value(SecretId=SECRET)
    (read,) = records(node, "--principal", credentials["AccessKeyId"], "--action", "GetSecretValue")
    assert "run" not in read["additionalEventData"]


@LONG
def test_revoke_deletes_a_role_that_was_left_without_grants(node, job_issuer):
    repository = Repository(node, job_issuer)
    policy = repository.change("grant", "--repository-id", "74")["policy_name"]
    node.client(service="iam").delete_role_policy(RoleName=repository.role, PolicyName=policy)
    repository.change("revoke")
    assert repository.change("grant", "--repository-id", "75")["changed"]


@LONG
def test_a_standby_admits_the_same_jobs(job_issuer, tmp_path):
    regions = Regions(tmp_path)
    try:
        home, away = regions.home, regions.away
        share_accounts(regions)
        regions.region_command(home, "standby", "add", AWAY)
        for member in regions.nodes:
            allow_issuer(member, job_issuer)
        repository = Repository(home, job_issuer)
        repository.change("revoke")
        access(home, "grant", *repository.options, "--write", "prod/shop/*")
        client_with_credentials(home, repository.assume()).create_secret(Name=SECRET, SecretString=VALUE)
        wait_for_value(away, SECRET, VALUE)

        repository.sts = away.client(service="sts")
        job = repository.granted["job"].replace(home.endpoint, away.endpoint).replace(home.region, away.region)
        runner, script = job_issuer.prepare(job, CLAIMS["github"](repository.path), away, tmp_path)
        wait_for(lambda: runner.attempt(script).stdout == "using ***\n", ARRIVES_SECONDS, "the grant to arrive")
        assert outcome(repository.assume, event_name="pull_request_target") == "AccessDenied"
        read = client_with_credentials(away, repository.assume()).get_secret_value
        assert read(SecretId=SECRET)["SecretString"] == VALUE
        access(home, "revoke", *repository.options, "--write", "prod/shop/*")
        wait_for(lambda: outcome(read, SecretId=SECRET) != "ok", ARRIVES_SECONDS, "the revocation to arrive")
    finally:
        for member in regions.nodes:
            member.kill()
        regions.end()
