"""docs/use/signing.md, with the AWS CLI, OpenSSL and cosign."""

from __future__ import annotations

import socket

import pytest

from support.identities import client_with_credentials, document
from support.keys import user
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY
from support.programs import conda
from support.transcripts import check, checks_transcripts, steps

pytestmark = [pytest.mark.about("kms"), LONG]
PAGE = "docs/use/signing.md"


@pytest.fixture
def terminal(own_node, tmp_path):
    # This proxy refuses every call that would leave the machine.
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))
        address = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        made = Terminal(tmp_path, HTTPS_PROXY=address, HTTP_PROXY=address, NO_PROXY="127.0.0.1")
        for name in ("https_proxy", "http_proxy", "no_proxy"):
            made.environment.pop(name, None)
        made.environment |= {name: text for name, text in own_node.client_environment().items() if "AWS_" in name}
        (made.programs / "cosign").symlink_to(conda("cosign=3.0") / "bin/cosign")
        (made.directory / "app.tar").write_bytes(b"release" * 10_000)
        yield made


@checks_transcripts("docs/use/signing.md")
def test_the_guide_works_as_printed(own_node, terminal):
    for step in steps(f"{PAGE}#sign-a-file") + steps(f"{PAGE}#authenticate-a-message"):
        check(terminal, step)
    # cosign creates a key through the older name of KeySpec.
    terminal.run("cosign generate-key-pair --kms awskms:///alias/by-cosign")

    trust = document("sts:AssumeRole", Principal={"AWS": ACCOUNT})
    role = own_node.client(service="iam").create_role(RoleName="release", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    policy = (REPOSITORY / PAGE).read_text().split("```json")[1].split("```")[0]
    command = blocks(PAGE, "Let a pipeline sign")[-1]
    (terminal.directory / "sign.json").write_text(policy)
    terminal.run(command)
    sts = client_with_credentials(own_node, user(own_node, "sts:AssumeRole").credentials, "sts")
    session = sts.assume_role(RoleArn=role, RoleSessionName="job")["Credentials"]
    variables = {
        "ACCESS_KEY_ID": "AccessKeyId",
        "SECRET_ACCESS_KEY": "SecretAccessKey",
        "SESSION_TOKEN": "SessionToken",
    }
    for variable, member in variables.items():
        terminal.run(f"read -r AWS_{variable}; export AWS_{variable}", f"{session[member]}\n")
    root, sign, verify = steps(f"{PAGE}#sign-with-cosign")
    for step in (root, sign, verify):
        check(terminal, step)
    assert "AccessDenied" in terminal.attempt(sign.command.replace("alias/release", "alias/by-cosign")).stderr
    (terminal.directory / "app.tar").write_bytes(b"another release")
    assert terminal.attempt(verify.command).returncode
