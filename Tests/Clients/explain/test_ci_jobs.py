"""Grants to repositories, and the client inside a CI job. No node is ever allowed to call a public issuer."""

from __future__ import annotations

import json
import os
import re
import subprocess

import pytest
import yaml
from botocore.exceptions import ClientError

from support.audit import AUDITED, assert_not_stored, records
from support.ci_jobs import CLAIMS, JobIssuer, connection_flags
from support.cluster import Cluster
from support.grants import access
from support.identities import client_with_credentials
from support.keys import outcome
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, Node, executable, new_name, new_value
from support.operator import conclave, refusal
from support.programs import conda
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.release import previous_executable
from support.sign_in_providers import SigningKey, json_reply
from support.standby import share_accounts, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "iam", "launcher")

GUIDE = "docs/use/ci.md"
SECRET = "prod/shop/DB_PASSWORD"
VALUE = new_value()
AUDIENCE = f"conclave:{ACCOUNT}"
MAIN = ("--branch", "main")
PRODUCTION = ("--environment", "production")


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    with JobIssuer(tmp_path_factory.mktemp("issuer")) as issuer:
        yield issuer


def allow_issuer(node, issuer):
    done = conclave("operator", "provider", "allow", issuer.url, "--ca-file", issuer.ca_file, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr


def serve(node, issuer):
    try:
        node.init()
        node.start().client().create_secret(Name=SECRET, SecretString=VALUE)
        allow_issuer(node, issuer)
        yield node
    finally:
        node.end()


@pytest.fixture(scope="module")
def node(tmp_path_factory, issuer):
    yield from serve(Node(tmp_path_factory.mktemp("node"), options=AUDITED), issuer)


@pytest.fixture
def old_node(tmp_path, issuer):
    yield from serve(Node(tmp_path / "old", binary=previous_executable("--0.10")), issuer)


class Repository:
    """A new repository at the local issuer, with a grant to read prod/shop/."""

    def __init__(self, node, issuer, platform="github", jobs=MAIN):
        self.node = node
        self.issuer = issuer
        self.platform = platform
        self.path = new_name("Acme/Shop")
        self.options = (f"--{platform}", self.path, "--issuer", issuer.url, *jobs)
        self.granted = self.change("grant")
        self.arn = self.granted["principal"]
        self.role = self.arn.split("/")[-1]
        self.sts = node.client(service="sts")

    def run(self, verb, *options, pattern="prod/shop/*"):
        return conclave("access", verb, *self.options, "--read", pattern, *options, **self.node.client_environment())

    def change(self, verb, *options, **pattern):
        done = self.run(verb, *options, "--format", "json", **pattern)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def assume(self, key=None, members=None, **claims):
        token = self.issuer.token(CLAIMS[self.platform](self.path, **claims), AUDIENCE, key)
        return self.sts.assume_role_with_web_identity(
            RoleArn=self.arn, RoleSessionName="job", WebIdentityToken=token, **(members or {})
        )["Credentials"]

    def explain(self, **claims):
        """Returns what a refused token's holder is told, and what an administrator is."""
        with pytest.raises(ClientError) as error:
            self.assume(**claims)
        response = error.value.response
        explained = access(self.node, "explain", "--request-id", response["ResponseMetadata"]["RequestId"])
        return response["Error"]["Message"], explained.stdout

    def job(self, folder, text=None, **claims):
        claims = CLAIMS[self.platform](self.path, **claims)
        return self.issuer.prepare(text or self.granted["job"], claims, self.node, folder)

    def job_with_aws_variables(self, folder):
        """A job that connects through AWS's variables, without --job-token."""
        runner, _ = self.job(folder)
        runner.environment |= {
            "AWS_ENDPOINT_URL": self.node.endpoint,
            "AWS_CA_BUNDLE": str(self.node.ca_file),
            "AWS_REGION": self.node.region,
            "AWS_ROLE_ARN": self.arn,
        }
        return runner

    def rows(self):
        grants = json.loads(access(self.node, "list", "--format", "json").stdout)["grants"]
        return [row for row in grants if self.role in (row.get("role"), row["name"])]


@LONG
def test_a_job_reads_in_a_batch(node, issuer):
    client = client_with_credentials(node, Repository(node, issuer).assume())
    answer = client.batch_get_secret_value(SecretIdList=[SECRET, "prod/other"])
    assert [entry["SecretString"] for entry in answer["SecretValues"]] == [VALUE]
    assert [error["ErrorCode"] for error in answer["Errors"]] == ["AccessDeniedException"]


@pytest.mark.parametrize("platform, heading", [("github", "GitHub Actions"), ("gitlab", "GitLab CI")])
def test_the_guide_works_as_printed(node, issuer, tmp_path, platform, heading):
    *commands, job = blocks(GUIDE, heading)
    allow, grant = "".join(commands).splitlines()
    job = job.replace("https://conclave.example.org:8443", node.endpoint)
    environment = {name: value for name, value in node.client_environment().items() if name.startswith("AWS_")}
    administrator = Terminal(tmp_path, **environment)
    granted = administrator.attempt(grant)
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
def test_only_the_granted_jobs_get_the_role(node, issuer, platform, jobs):
    repository = Repository(node, issuer, platform, jobs)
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


def test_only_an_administrator_learns_the_claim_and_only_of_a_signed_token(node, issuer, tmp_path):
    repository = Repository(node, issuer)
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


def test_a_pinned_id_stays(node, issuer):
    repository = Repository(node, issuer)
    assert "--repository-id" in repository.granted["warnings"][0]
    assert repository.change("grant", "--repository-id", "74")["changed"]
    later = repository.change("grant", pattern="dev/shop/*")
    assert later["principal"] == repository.arn and later["warnings"] == []
    assert not repository.change("grant")["changed"]
    assert "pinned to the ID 74" in refusal(repository.run("grant", "--repository-id", "75"))
    assert [outcome(repository.assume, repository_id=id) for id in ("74", "75", None)] == ["ok", *["AccessDenied"] * 2]
    rows = [(row["kind"], row["branch"], row["repository_id"]) for row in repository.rows()]
    assert rows == [("repository", "main", "74")] * 2


def test_revoke_ends_the_rights_of_a_running_job(node, issuer):
    repository = Repository(node, issuer)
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
def test_an_edited_role_gets_no_grant_but_can_lose_one(node, issuer):
    repository = Repository(node, issuer)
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
def test_printed_jobs_are_valid_for_any_name(node, issuer, tmp_path):
    programs = conda("actionlint=1.7", "shellcheck") / "bin"
    workflows = [blocks(GUIDE, "GitHub Actions")[-1], Repository(node, issuer, jobs=PRODUCTION).granted["job"]]
    for name in ("no", "1.10", "it's#{a},b]", "!c++", "&a/\u65e5\u672c\U0001f680", "x" * 255):
        environment = f"a: #{name}"[:255]
        for platform, ref in ("github", f"refs/heads/{name}"), ("gitlab", name):
            repository = Repository(node, issuer, platform, ("--branch", name, "--environment", environment))
            repository.assume(ref=ref, environment=environment)
            assert repository.rows()[0]["branch"] == name
            document = yaml.safe_load(repository.granted["job"])
            assert document.get("jobs", document)["deploy"]["environment"] == environment
            if platform == "github":
                workflows.append(repository.granted["job"])
            else:
                assert document["deploy"]["rules"] == [{"if": f'$CI_COMMIT_BRANCH == "{name}"'}]
    for workflow in workflows:
        command = [programs / "actionlint", "-shellcheck", programs / "shellcheck", "-"]
        done = subprocess.run(command, input=workflow, capture_output=True, text=True, timeout=60, cwd=tmp_path)
        assert done.returncode == 0, done.stdout + done.stderr


@LONG
def test_printed_jobs_read_one_secret_and_parameters(node, issuer, tmp_path):
    node.client(service="ssm").put_parameter(Name="/prod/shop/KEY", Value=VALUE, Type="SecureString")
    repository = Repository(node, issuer)
    repository.change("revoke")
    for pattern in (SECRET, "ssm:/prod/shop/KEY", "ssm:/prod/shop/*"):
        runner, script = repository.job(tmp_path, repository.change("grant", pattern=pattern)["job"])
        runner.run(script)
        assert VALUE in (runner.directory / "variables").read_text()


@LONG
@pytest.mark.parametrize("platform", CLAIMS)
def test_a_job_in_a_subdirectory_gets_the_region_of_its_application(node, issuer, tmp_path, platform):
    folder = new_name("prod/")
    node.client().create_secret(Name=f"{folder}/AWS_REGION", SecretString="eu-west-1")
    repository = Repository(node, issuer, platform)
    runner, script = repository.job(tmp_path, repository.change("grant", pattern=f"{folder}/*")["job"])
    runner.run(f"mkdir web; mv deploy.sh web; (cd web; {script})")
    assert "AWS_REGION=eu-west-1" in (runner.directory / "web/variables").read_text()


@pytest.mark.parametrize("platform", CLAIMS)
def test_a_folder_cannot_replace_the_variables_of_a_job(node, issuer, tmp_path, platform):
    folder = new_name("prod/")
    node.client().create_secret(Name=f"{folder}/CI_REGISTRY", SecretString="stored")
    repository = Repository(node, issuer, platform)
    job = repository.change("grant", pattern=f"{folder}/*")["job"]
    assert "AWS_" not in job and ("stage: deploy" in job) == (platform == "gitlab")
    runner, script = repository.job(tmp_path, job)
    runner.run(f"CI_REGISTRY=own {script}")
    assert "CI_REGISTRY=own" in (runner.directory / "variables").read_text()


def test_job_token_never_falls_back_to_other_settings(node, issuer, tmp_path):
    repository = Repository(node, issuer, "gitlab")
    runner, script = repository.job(tmp_path)
    runner.environment |= {name: value for name, value in node.client_environment().items() if name.startswith("AWS_")}
    runner.environment |= {"AWS_ROLE_ARN": repository.arn, "AWS_PROFILE": "missing", "CONCLAVE_PROFILE": "missing"}
    whoami = f"conclave whoami {connection_flags(script)}"
    done = runner.attempt(whoami)
    assert f"assumed-role/{repository.role}" in done.stdout and "AWS_" not in done.stdout and done.stderr == ""
    for flag in ("--endpoint-url", "--region", "--role-arn"):
        assert f"give {flag}" in refusal(runner.attempt(re.sub(rf"{flag} \S+", "", whoami)))
    for flag in ("--profile", "--web-identity-token-file", "--shared-credentials-file"):
        assert f"--job-token and {flag}" in refusal(runner.attempt(f"{whoami} {flag} other"))
    assert "found no token" in refusal(runner.attempt(f"CONCLAVE_ID_TOKEN= GITLAB_CI= {whoami}"))


@LONG
@pytest.mark.parametrize("platform", CLAIMS)
def test_several_commands_share_a_settings_file_and_can_be_nested(node, issuer, tmp_path, platform):
    repository = Repository(node, issuer, platform)
    runner, script = repository.job(tmp_path)
    settings, command = blocks(GUIDE, "Several commands in one job")
    settings = settings.replace("https://conclave.example.org:8443", node.endpoint)
    (runner.directory / "conclave-ci.yaml").write_text(re.sub(r"arn:aws\S+", repository.arn, settings))
    assert runner.run(command) == "using ***\n"
    nested = script.replace("./deploy.sh", command)
    assert "--keep-credentials" in refusal(runner.attempt(nested))
    assert runner.run(nested.replace("--mask", "--mask --keep-credentials", 1)) == "using ***\n"


@LONG
@pytest.mark.parametrize("platform", CLAIMS)
def test_a_grant_and_job_of_0_11_0_keep_working(node, issuer, tmp_path, platform):
    repository = Repository(node, issuer, platform, PRODUCTION)
    repository.change("revoke")
    folder = new_name("prod/")
    for name, value in ("AWS_REGION", "eu-west-1"), ("DB_PASSWORD", VALUE):
        node.client().create_secret(Name=f"{folder}/{name}", SecretString=value)
    grant = [previous_executable("--last"), "access", "grant", *repository.options, "--read", f"{folder}/*"]
    granted = subprocess.check_output([*grant, "--format", "json"], env=node.client_environment(), timeout=60)
    job = json.loads(granted)["job"]
    assert "AWS_ROLE_ARN" in job
    runner, script = repository.job(tmp_path, job, environment="Production" if platform == "github" else "production")
    assert runner.run(script) == "using ***\n"
    variables = (runner.directory / "variables").read_text()
    assert "AWS_REGION=eu-west-1" in variables
    assert not re.search("ID_TOKEN|AWS_ROLE_ARN|AWS_ENDPOINT_URL|AWS_CA_BUNDLE", variables)
    assert not repository.change("grant", pattern=f"{folder}/*")["changed"]


def test_only_a_grant_ignores_the_case_of_an_environment_and_only_in_ascii(node, issuer):
    repository = Repository(node, issuer, jobs=("--environment", "Desk-\u00e9"))
    repository.assume(environment="dESK-\u00e9")
    for lookalike in ("Des\u212a-\u00e9", "De\u017fk-\u00e9", "Desk-\u00c9", "Desk-e\u0301"):
        assert outcome(repository.assume, environment=lookalike) == "AccessDenied", ascii(lookalike)
    policy = repository.change("grant", "--dry-run")["trust_policy"]
    policy["Statement"]["Sid"] = "Edited"
    node.client(service="iam").update_assume_role_policy(RoleName=repository.role, PolicyDocument=json.dumps(policy))
    repository.assume(environment="Desk-\u00e9")
    assert outcome(repository.assume, environment="desk-\u00e9") == "AccessDenied"


def test_other_credentials_come_before_the_token(node, issuer, tmp_path):
    runner = Repository(node, issuer).job_with_aws_variables(tmp_path)
    assert "token of the CI job" in runner.run("conclave whoami")
    calls = issuer.calls["/token"]
    assert runner.attempt("conclave whoami --shared-credentials-file mistyped").returncode != 0
    key = f"aws_access_key_id={node.access_key_id}\naws_secret_access_key={node.secret_access_key}"
    runner.run("umask 077; mkdir .aws; cat > .aws/credentials", typed=f"[default]\n{key}\n")
    assert "root" in runner.attempt("conclave whoami").stderr.lower()
    assert runner.run("AWS_ROLE_ARN= conclave run --prefix prod/shop/ -- printenv ACTIONS_ID_TOKEN_REQUEST_TOKEN")
    assert issuer.calls["/token"] == calls


@LONG
def test_each_mistake_gets_its_remedy(node, issuer, tmp_path):
    for platform, line in ("github", "id-token"), ("gitlab", "id_tokens"):
        repository = Repository(node, issuer, platform)
        runner, script = repository.job(tmp_path, repository.granted["job"].replace(line, "other"))
        assert line in refusal(runner.attempt(script))
    for claims, remedy in ({"exp": 1}, "timeout"), ({"aud": "sts.amazonaws.com"}, AUDIENCE):
        runner, script = repository.job(tmp_path, **claims)
        assert remedy in refusal(runner.attempt(script))
    for line, remedy in (
        ("grant --role ci", "--github"),
        ("grant --github a/b", "--branch"),
        ("grant --github a/b --branch a --branch b", "at most once"),
        ("grant --role ci --branch main", "with --github"),
        ("grant --github a/b --branch main --for 1h", "for --team and --person"),
        ("revoke --team t --for 1h", "Warning: revoke ignores --for"),
    ):
        done = conclave("access", *line.split(), "--read", "a", **node.client_environment())
        assert done.returncode != 0 and remedy in done.stderr, line


@LONG
def test_the_token_service_is_verified_and_retried(node, issuer, tmp_path):
    runner, script = Repository(node, issuer).job(tmp_path)
    issuer.faults = [json_reply({}, 503), json_reply({}, 429)] * 2
    runner.run(script)
    issuer.faults = [json_reply({}, 503)] * 12
    assert "status 503" in refusal(runner.attempt(script)) and len(issuer.faults) == 1
    for status, reason in (403, "status 403"), (302, "status 302"), (200, "holds no token"):
        issuer.faults = [json_reply({"message": VALUE}, status)]
        said = refusal(runner.attempt(script))
        assert reason in said and VALUE not in said
    assert "SSL_CERT_FILE" in refusal(runner.attempt(f"SSL_CERT_FILE=conclave-ca.pem {script}"))
    assert "https://" in refusal(runner.attempt(f"ACTIONS_ID_TOKEN_REQUEST_URL=http://{issuer.host}/ {script}"))


@LONG
def test_restart_fetches_a_new_token_when_its_session_has_ended(node, issuer, tmp_path):
    repository = Repository(node, issuer)
    name = new_name("prod/shop/")
    node.client().create_secret(Name=name, SecretString="first")
    runner = repository.job_with_aws_variables(tmp_path)
    seen = runner.directory / "seen"
    seen.touch()
    command = [executable(), "run", "--restart", "--env", f"V={name}", "--", "sh", "-c", "echo $V >seen; exec sleep 99"]
    with subprocess.Popen(command, env=runner.environment, cwd=runner.directory) as process:
        try:
            wait_for(lambda: "first" in seen.read_text(), 60, "the start")
            calls = issuer.calls["/token"]
            repository.change("revoke")
            repository.change("grant")
            node.client().put_secret_value(SecretId=name, SecretString="second")
            wait_for(lambda: "second" in seen.read_text(), 90, "the restart")
            assert issuer.calls["/token"] > calls
        finally:
            process.terminate()


@LONG
def test_the_job_takes_no_room_from_a_session_policy(node, issuer):
    repository = Repository(node, issuer)
    policy = json.dumps({"Statement": {"Sid": "a" * 1900, "Effect": "Allow", "Action": "*", "Resource": "*"}})
    credentials = repository.assume(members={"Policy": policy}, sub="s" * 600, actor="a" * 999, run_id="1" * 999)
    client_with_credentials(node, credentials).get_secret_value(SecretId=SECRET)
    (read,) = records(node, "--principal", credentials["AccessKeyId"], "--action", "GetSecretValue")
    assert "run" not in read["additionalEventData"]


@LONG
def test_a_node_of_0_10_0_enforces_the_grant(old_node, issuer, tmp_path):
    repository = Repository(old_node, issuer)
    assert "could not check" in repository.granted["warnings"][-1]
    runner, script = repository.job(tmp_path)
    assert runner.run(script) == "using ***\n"
    assert outcome(repository.assume, event_name="pull_request_target") == "AccessDenied"
    assert repository.change("revoke")["changed"]


@LONG
def test_revoke_deletes_a_role_that_was_left_without_grants(node, issuer):
    repository = Repository(node, issuer)
    policy = repository.change("grant", "--repository-id", "74")["policy_name"]
    node.client(service="iam").delete_role_policy(RoleName=repository.role, PolicyName=policy)
    repository.change("revoke")
    assert repository.change("grant", "--repository-id", "75")["changed"]


@LONG
def test_a_job_runs_in_a_checkout_that_others_own_and_can_write(node, issuer, tmp_path):
    runner, script = Repository(node, issuer, "gitlab").job(tmp_path)
    (runner.directory / ".conclave.yaml").write_text("environments:\n  prod:\n    folders: [prod/shop/]\n")
    for path in (runner.directory, *runner.directory.iterdir()):
        path.chmod(0o777)
        if os.geteuid() == 0:
            os.chown(path, 1001, 1001)
    assert runner.run(script) == "using ***\n"
    by_file = script.replace("--prefix prod/shop/", "--environment prod")
    assert "--project-file" in refusal(runner.attempt(by_file))
    assert runner.run(by_file.replace("--mask", "--mask --project-file .conclave.yaml")) == "using ***\n"


@LONG
@pytest.mark.parametrize("is_old", [False, True])
def test_a_standby_admits_the_same_jobs(issuer, tmp_path, is_old):
    regions = Regions(tmp_path, away_binary=previous_executable("--0.10") if is_old else None)
    try:
        home, away = regions.home, regions.away
        share_accounts(regions)
        regions.region_command(home, "standby", "add", AWAY)
        for node in regions.nodes:
            allow_issuer(node, issuer)
        repository = Repository(home, issuer)
        repository.change("revoke")
        access(home, "grant", *repository.options, "--write", "prod/shop/*")
        client_with_credentials(home, repository.assume()).create_secret(Name=SECRET, SecretString=VALUE)
        wait_for_value(away, SECRET, VALUE)

        repository.sts = away.client(service="sts")
        job = repository.granted["job"].replace(home.endpoint, away.endpoint).replace(home.region, away.region)
        runner, script = issuer.prepare(job, CLAIMS["github"](repository.path), away, tmp_path)
        wait_for(lambda: runner.attempt(script).stdout == "using ***\n", ARRIVES_SECONDS, "the grant to arrive")
        assert outcome(repository.assume, event_name="pull_request_target") == "AccessDenied"
        read = client_with_credentials(away, repository.assume()).get_secret_value
        assert read(SecretId=SECRET)["SecretString"] == VALUE
        access(home, "revoke", *repository.options, "--write", "prod/shop/*")
        wait_for(lambda: outcome(read, SecretId=SECRET) != "ok", ARRIVES_SECONDS, "the revocation to arrive")
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


@LONG
def test_a_session_works_on_every_node_during_an_upgrade(issuer, tmp_path):
    cluster = Cluster(tmp_path, binary=previous_executable("--0.10"))
    try:
        old, (new, _) = cluster.start().leader_and_others()
        allow_issuer(old, issuer)
        old.client().create_secret(Name=SECRET, SecretString=VALUE)
        new.kill()
        new.binary = executable()
        new.start(same_port=True)
        cluster.wait_until_healthy()
        repository = Repository(new, issuer)
        for source in (new, old):
            repository.sts = source.client(service="sts")
            credentials = repository.assume()
            for node in cluster.nodes:
                read = client_with_credentials(node, credentials).get_secret_value
                assert read(SecretId=SECRET)["SecretString"] == VALUE
    finally:
        cluster.end()
