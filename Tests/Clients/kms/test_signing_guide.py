"""docs/use/signing.md, with the AWS CLI, OpenSSL and cosign."""

from __future__ import annotations

import re
import shutil
import socket

import pytest

from support.audit import AUDITED
from support.ci_jobs import CLAIMS, JobIssuer, connection_flags
from support.ci_repositories import MAIN, Repository, allow_issuer
from support.grants import access
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT
from support.programs import conda
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kms", "launcher"), LONG]
PAGE = "docs/use/signing.md"


@pytest.fixture
def own_node(make_node):
    return make_node(options=AUDITED).start()


@pytest.fixture
def add_cosign():
    """Returns a function that gives a terminal cosign, and a proxy that refuses every call that would leave the machine."""
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        address = f"http://127.0.0.1:{proxy.getsockname()[1]}"

        def add(terminal):
            terminal.environment |= {"HTTPS_PROXY": address, "HTTP_PROXY": address, "NO_PROXY": "127.0.0.1"}
            for name in ("https_proxy", "http_proxy", "no_proxy"):
                terminal.environment.pop(name, None)
            (terminal.programs / "cosign").symlink_to(conda("cosign=3.0") / "bin/cosign")
            return terminal

        yield add


@pytest.fixture
def terminal(own_node, tmp_path, add_cosign):
    made = add_cosign(Terminal(tmp_path))
    made.environment |= {name: text for name, text in own_node.client_environment().items() if "AWS_" in name}
    (made.directory / "app.tar").write_bytes(b"release" * 10_000)
    return made


@pytest.fixture
def issuer(tmp_path):
    with JobIssuer(tmp_path) as issuer:
        yield issuer


def prepare_checkout(runner, administrator):
    for name in ("root.json", "release.pub"):
        shutil.copy(administrator.directory / name, runner.directory)
    (runner.directory / "build.sh").write_text("#!/bin/sh\necho built > app.tar\n")
    (runner.directory / "build.sh").chmod(0o755)


@checks_transcripts("docs/use/signing.md")
def test_the_guide_works_as_printed(own_node, terminal, issuer, add_cosign, tmp_path):
    for heading in ("sign-a-file", "sign-with-cosign", "authenticate-a-message"):
        for step in steps(f"{PAGE}#{heading}"):
            check(terminal, step)
    # cosign creates a key through the older name of KeySpec.
    terminal.run("conclave with cosign generate-key-pair --kms awskms:///alias/by-cosign")
    verify = steps(f"{PAGE}#sign-with-cosign")[-1]

    (grant,) = steps(f"{PAGE}#let-a-pipeline-sign")
    _, add_policy, workflow, search, delete_policy = blocks(PAGE, "Let a pipeline sign")
    check(terminal, grant)
    # Registered keys stand in for `provider allow`, which would make the node call the real issuer.
    host = "token.actions.githubusercontent.com"
    provider = f"arn:aws:iam::{ACCOUNT}:oidc-provider/{host}"
    access(own_node, "provider-keys", provider, issuer.key_set, "--data-dir", own_node.data)
    workflow = workflow.replace("https://conclave.example.org:8443", own_node.endpoint)

    def start_job(environment):
        claims = CLAIMS["github"]("acme/shop", iss=f"https://{host}", environment=environment)
        runner, script = issuer.prepare(workflow, claims, own_node, tmp_path)
        prepare_checkout(add_cosign(runner), terminal)
        return runner, script

    runner, script = start_job("release")
    assert "AccessDenied" in runner.attempt(script).stderr
    terminal.run(add_policy)
    runner.run(script)
    check(runner, verify)
    wait_for(lambda: "actor=ann repository=acme/shop run=5001" in terminal.run(search), 30, "the audit record")
    (runner.directory / "app.tar").write_bytes(b"another release")
    assert runner.attempt(verify.command).returncode

    assert "AccessDenied" in runner.attempt(script.replace("alias/release", "alias/by-cosign")).stderr
    other_job, _ = start_job(None)
    assert other_job.attempt(script).returncode == 125
    revoke = grant.command.replace("access grant", "access revoke").replace(" --repository-id 74", "")
    assert "The role stays, since it has the policy sign" in " ".join(terminal.run(revoke).split())
    terminal.run(delete_policy)
    assert "AccessDenied" in runner.attempt(script).stderr


def test_a_gitlab_job_signs_with_the_printed_options(own_node, terminal, issuer, add_cosign, tmp_path):
    root, sign, verify = steps(f"{PAGE}#sign-with-cosign")
    for step in (*steps(f"{PAGE}#sign-a-file")[:3], root):
        terminal.run(step.command)
    allow_issuer(own_node, issuer)
    repository = Repository(own_node, issuer, "gitlab", (*MAIN, "--environment", "release"))
    add_policy = blocks(PAGE, "Let a pipeline sign")[1]
    terminal.run(re.sub(r"github-acme\S+", repository.role, add_policy))
    runner, script = repository.job(tmp_path, environment="release", environment_protected="true")
    prepare_checkout(add_cosign(runner), terminal)
    runner.run("./build.sh\n" + sign.command.replace("with", f"with {connection_flags(script)}", 1))
    check(runner, verify)


# For each key spec, the digest that a verifier must name: none, a name, or False if cosign cannot sign.
COSIGN_KEYS = {
    **dict.fromkeys(["ECC_NIST_P256", "RSA_2048", "RSA_3072", "RSA_4096"]),
    "ECC_NIST_P384": "sha384",
    "ECC_NIST_P521": "sha512",
    "ECC_NIST_EDWARDS25519": False,
}


def test_cosign_uses_the_keys_that_the_guide_names(own_node, terminal):
    root, sign, verify = (step.command for step in steps(f"{PAGE}#sign-with-cosign"))
    terminal.run(root)
    kms = own_node.client(service="kms")
    for spec, digest in COSIGN_KEYS.items():
        key = kms.create_key(KeySpec=spec, KeyUsage="SIGN_VERIFY")["KeyMetadata"]["Arn"]
        kms.create_alias(AliasName=f"alias/{spec}", TargetKeyId=key)
        signed = terminal.attempt(sign.replace("alias/release", f"alias/{spec}"))
        if digest is False:
            assert "panic" in signed.stderr
            continue
        assert signed.returncode == 0, signed.stderr
        terminal.run(f"conclave with cosign public-key --key awskms:///alias/{spec} > release.pub")
        assert (terminal.attempt(verify).returncode == 0) == (digest is None), spec
        if digest:
            terminal.run(f"{verify} --signature-digest-algorithm {digest}")
