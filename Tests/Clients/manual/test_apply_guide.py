"""The guide to `conclave apply` works as printed, from the first export to a pipeline."""

from __future__ import annotations

import re
import subprocess

import pytest
import yaml

from support.ci_jobs import github_claims
from support.grants import access
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY
from support.programs import conda
from support.sign_in import enable
from support.transcripts import check, checks_transcripts, steps

pytestmark = [pytest.mark.about("apply"), LONG]

GUIDE = "docs/use/apply.md"
GITHUB = "token.actions.githubusercontent.com"
PULL_REQUEST = {"event_name": "pull_request", "ref": "refs/pull/7/merge"}


@checks_transcripts("docs/use/apply.md")
def test_pull_request_shows_the_plan_and_only_a_merge_applies_it(own_node, provider, job_issuer, tmp_path):
    node = own_node
    enable(node, provider)
    node.client(service="iam").create_user(UserName="shop")
    for name in ("prod/shop/db", "prod/payments/KEY", "staging/shop/db"):
        node.client().create_secret(Name=name, SecretString="s3cret")
    node.client(service="ssm").put_parameter(Name="/payments/host", Value="db", Type="String")
    access(node, "grant", "--user", "shop", "--read", "prod/shop/*")
    settings = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    administrator = Terminal(tmp_path / "administrator", **settings)

    export, show, plan, apply, plan_again, on_pull_request, on_merge = steps(GUIDE)
    check(administrator, export)
    check(administrator, show)
    grants = re.findall(r"```yaml\n(.*?)```", (REPOSITORY / GUIDE).read_text(), re.DOTALL)[0]
    (administrator.directory / "access.yaml").write_text(grants)
    check(administrator, plan, status=1)
    check(administrator, apply)
    # Registered keys stand in for `provider allow`, which would make the node call the real issuer.
    arn = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{GITHUB}"
    access(node, "provider-keys", arn, job_issuer.key_set, "--data-dir", node.data)
    check(administrator, plan_again)

    administrator.run(blocks(GUIDE, "Create two roles")[0])
    (workflow,) = blocks(GUIDE, "Add the workflow")
    jobs = yaml.safe_load(workflow.replace("https://conclave.example.org:8443", node.endpoint))["jobs"]
    proposed = grants.replace("team: compliance", "team: risk")

    def run_job(name, file=proposed, **claims):
        claims = github_claims("acme/access", **{"iss": f"https://{GITHUB}", "repository_id": "91"} | claims)
        runner, script = job_issuer.prepare(yaml.dump({"jobs": {"deploy": jobs[name]}}), claims, node, tmp_path)
        (runner.directory / "access.yaml").write_text(file)
        return runner.attempt(f"exec 2>&1\n{script}")

    planned = run_job("plan", **PULL_REQUEST)
    on_pull_request.assert_matches(planned.stdout)
    assert planned.returncode == 0
    assert run_job("plan", proposed.replace("audit:", "audid:"), **PULL_REQUEST).returncode != 0
    assert run_job("plan", repository_id="92").returncode != 0
    for claims in (PULL_REQUEST, {"event_name": "pull_request_target"}, {"ref": "refs/heads/topic"}):
        refused = run_job("apply", **claims)
        assert refused.returncode == 2 and "AssumeRoleWithWebIdentity" in refused.stdout, refused.stdout
    assert "team risk" not in access(node, "list").stdout

    merged = run_job("apply")
    on_merge.assert_matches(merged.stdout)
    listed = access(node, "list").stdout
    assert merged.returncode == 0 and "team risk" in listed and "team compliance" not in listed


def test_workflow_is_valid(tmp_path):
    programs = conda("actionlint=1.7", "shellcheck") / "bin"
    command = [programs / "actionlint", "-shellcheck", programs / "shellcheck", "-"]
    (workflow,) = blocks(GUIDE, "Add the workflow")
    done = subprocess.run(command, input=workflow, capture_output=True, text=True, timeout=60, cwd=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
