"""The client inside a CI job. No node is ever allowed to call a public issuer."""

from __future__ import annotations

import os
import re
import subprocess

import pytest
import yaml

from support.ci_jobs import CLAIMS, connection_flags
from support.ci_repositories import AUDIENCE, PRODUCTION, SECRET, VALUE, Repository
from support.identities import client_with_credentials
from support.manual import blocks
from support.marks import LONG
from support.node import executable, new_name
from support.operator import conclave, refusal
from support.programs import conda
from support.sign_in_providers import json_reply
from support.waiting import wait_for

pytestmark = pytest.mark.about("explain", "iam", "launcher")

GUIDE = "docs/use/ci.md"


@pytest.fixture(scope="module")
def node(ci_node):
    return ci_node


@LONG
def test_a_job_reads_in_a_batch(node, job_issuer):
    client = client_with_credentials(node, Repository(node, job_issuer).assume())
    answer = client.batch_get_secret_value(SecretIdList=[SECRET, "prod/other"])
    assert [entry["SecretString"] for entry in answer["SecretValues"]] == [VALUE]
    assert [error["ErrorCode"] for error in answer["Errors"]] == ["AccessDeniedException"]


@LONG
def test_printed_jobs_are_valid_for_any_name(node, job_issuer, tmp_path):
    programs = conda("actionlint=1.7", "shellcheck") / "bin"
    workflows = [blocks(GUIDE, "GitHub Actions")[-1], Repository(node, job_issuer, jobs=PRODUCTION).granted["job"]]
    for name in ("no", "1.10", "it's#{a},b]", "!c++", "&a/\u65e5\u672c\U0001f680", "x" * 255):
        environment = f"a: #{name}"[:255]
        for platform, ref in ("github", f"refs/heads/{name}"), ("gitlab", name):
            repository = Repository(node, job_issuer, platform, ("--branch", name, "--environment", environment))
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
def test_printed_jobs_read_one_secret_and_parameters(node, job_issuer, tmp_path):
    node.client(service="ssm").put_parameter(Name="/prod/shop/KEY", Value=VALUE, Type="SecureString")
    repository = Repository(node, job_issuer)
    repository.change("revoke")
    for pattern in (SECRET, "ssm:/prod/shop/KEY", "ssm:/prod/shop/*"):
        runner, script = repository.job(tmp_path, repository.change("grant", pattern=pattern)["job"])
        runner.run(script)
        assert VALUE in (runner.directory / "variables").read_text()


@LONG
@pytest.mark.parametrize("platform", CLAIMS)
def test_a_job_in_a_subdirectory_gets_the_region_of_its_application(node, job_issuer, tmp_path, platform):
    folder = new_name("prod/")
    node.client().create_secret(Name=f"{folder}/AWS_REGION", SecretString="eu-west-1")
    repository = Repository(node, job_issuer, platform)
    runner, script = repository.job(tmp_path, repository.change("grant", pattern=f"{folder}/*")["job"])
    runner.run(f"mkdir web; mv deploy.sh web; (cd web; {script})")
    assert "AWS_REGION=eu-west-1" in (runner.directory / "web/variables").read_text()


@pytest.mark.parametrize("platform", CLAIMS)
def test_a_folder_cannot_replace_the_variables_of_a_job(node, job_issuer, tmp_path, platform):
    folder = new_name("prod/")
    node.client().create_secret(Name=f"{folder}/CI_REGISTRY", SecretString="stored")
    repository = Repository(node, job_issuer, platform)
    job = repository.change("grant", pattern=f"{folder}/*")["job"]
    assert "AWS_" not in job and ("stage: deploy" in job) == (platform == "gitlab")
    runner, script = repository.job(tmp_path, job)
    runner.run(f"CI_REGISTRY=own {script}")
    assert "CI_REGISTRY=own" in (runner.directory / "variables").read_text()


def test_job_token_never_falls_back_to_other_settings(node, job_issuer, tmp_path):
    repository = Repository(node, job_issuer, "gitlab")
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
def test_several_commands_share_a_settings_file_and_can_be_nested(node, job_issuer, tmp_path, platform):
    repository = Repository(node, job_issuer, platform)
    runner, script = repository.job(tmp_path)
    settings, command = blocks(GUIDE, "Several commands in one job")
    settings = settings.replace("https://conclave.example.org:8443", node.endpoint)
    (runner.directory / "conclave-ci.yaml").write_text(re.sub(r"arn:aws\S+", repository.arn, settings))
    assert runner.run(command) == "using ***\n"
    assert f"assumed-role/{repository.role}/" in runner.run(
        "conclave with --job-token --config conclave-ci.yaml conclave whoami"
    )
    nested = script.replace("./deploy.sh", command)
    assert "--keep-credentials" in refusal(runner.attempt(nested))
    assert runner.run(nested.replace("--mask", "--mask --keep-credentials", 1)) == "using ***\n"


def test_other_credentials_come_before_the_token(node, job_issuer, tmp_path):
    runner = Repository(node, job_issuer).job_with_aws_variables(tmp_path)
    assert "token of the CI job" in runner.run("conclave whoami")
    calls = job_issuer.calls["/token"]
    assert runner.attempt("conclave whoami --shared-credentials-file mistyped").returncode != 0
    key = f"aws_access_key_id={node.access_key_id}\naws_secret_access_key={node.secret_access_key}"
    runner.run("umask 077; mkdir .aws; cat > .aws/credentials", typed=f"[default]\n{key}\n")
    assert "root" in runner.attempt("conclave whoami").stderr.lower()
    assert runner.run("AWS_ROLE_ARN= conclave run --prefix prod/shop/ -- printenv ACTIONS_ID_TOKEN_REQUEST_TOKEN")
    assert job_issuer.calls["/token"] == calls


@LONG
def test_each_mistake_gets_its_remedy(node, job_issuer, tmp_path):
    for platform, line in ("github", "id-token"), ("gitlab", "id_tokens"):
        repository = Repository(node, job_issuer, platform)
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
        ("revoke --team t --for 1h", "leave out --for"),
    ):
        done = conclave("access", *line.split(), "--read", "a", **node.client_environment())
        assert done.returncode != 0 and remedy in done.stderr, line


@LONG
def test_the_token_service_is_verified_and_retried(node, job_issuer, tmp_path):
    runner, script = Repository(node, job_issuer).job(tmp_path)
    job_issuer.faults = [json_reply({}, 503), json_reply({}, 429)] * 2
    runner.run(script)
    job_issuer.faults = [json_reply({}, 503)] * 12
    assert "status 503" in refusal(runner.attempt(script)) and len(job_issuer.faults) == 1
    for status, reason in (403, "status 403"), (302, "status 302"), (200, "holds no token"):
        job_issuer.faults = [json_reply({"message": VALUE}, status)]
        said = refusal(runner.attempt(script))
        assert reason in said and VALUE not in said
    assert "SSL_CERT_FILE" in refusal(runner.attempt(f"SSL_CERT_FILE=conclave-ca.pem {script}"))
    assert "https://" in refusal(runner.attempt(f"ACTIONS_ID_TOKEN_REQUEST_URL=http://{job_issuer.host}/ {script}"))


@LONG
def test_restart_fetches_a_new_token_when_its_session_has_ended(node, job_issuer, tmp_path):
    repository = Repository(node, job_issuer)
    name = new_name("prod/shop/")
    node.client().create_secret(Name=name, SecretString="first")
    runner = repository.job_with_aws_variables(tmp_path)
    seen = runner.directory / "seen"
    seen.touch()
    command = [executable(), "run", "--restart", "--env", f"V={name}", "--", "sh", "-c", "echo $V >seen; exec sleep 99"]
    with subprocess.Popen(command, env=runner.environment, cwd=runner.directory) as process:
        try:
            wait_for(lambda: "first" in seen.read_text(), 60, "the start")
            calls = job_issuer.calls["/token"]
            repository.change("revoke")
            repository.change("grant")
            node.client().put_secret_value(SecretId=name, SecretString="second")
            wait_for(lambda: "second" in seen.read_text(), 90, "the restart")
            assert job_issuer.calls["/token"] > calls
        finally:
            process.terminate()


@LONG
def test_a_job_runs_in_a_checkout_that_others_own_and_can_write(node, job_issuer, tmp_path):
    runner, script = Repository(node, job_issuer, "gitlab").job(tmp_path)
    (runner.directory / ".conclave.yaml").write_text("environments:\n  prod:\n    folders: [prod/shop/]\n")
    for path in (runner.directory, *runner.directory.iterdir()):
        path.chmod(0o777)
        if os.geteuid() == 0:
            os.chown(path, 1001, 1001)
    assert runner.run(script) == "using ***\n"
    by_file = script.replace("--prefix prod/shop/", "--environment prod")
    assert "--project-file" in refusal(runner.attempt(by_file))
    assert runner.run(by_file.replace("--mask", "--mask --project-file .conclave.yaml")) == "using ***\n"
