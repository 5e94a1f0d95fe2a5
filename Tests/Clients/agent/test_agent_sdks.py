"""Tests `conclave agent` with the old SDKs that distributions ship."""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from support.debian import unpack_packages
from support.node import Node, executable
from support.programs import conda

pytestmark = [pytest.mark.about("agent"), pytest.mark.real]


def test_debians_ruby_sdk_works_with_a_users_key(start_agent, node: Node):
    """This SDK cannot query an endpoint that requires a token.

    The test passes it the agent's response, and builds credentials from that as the SDK's container provider would.
    """
    sdk = unpack_packages(
        "ruby-aws-sdk-core", "ruby-aws-eventstream", "ruby-aws-partitions", "ruby-aws-sigv4", "ruby-jmespath"
    )
    libraries = [*sdk.glob("usr/share/rubygems-integration/all/gems/*/lib"), sdk / "usr/lib/ruby/vendor_ruby"]
    agent = start_agent(node.client_environment())
    agent.lines["ANSWER"] = json.dumps(agent.credentials())
    script = (
        "require 'aws-sdk-core';"
        "credentials = "
        "Aws::Credentials.new(*JSON.parse(ENV.fetch('ANSWER')).values_at('AccessKeyId', 'SecretAccessKey', 'Token'));"
        "puts Aws::STS::Client.new(credentials: credentials, endpoint: "
        "ENV.fetch('AWS_ENDPOINT_URL')).get_caller_identity.arn"
    )
    ruby = [conda("ruby=3.3") / "bin/ruby", *(f"-I{path}" for path in libraries), "-e"]
    assert agent.run(*ruby, script).endswith(":root")
    # The setup that the manual recommends for this SDK.
    agent.lines.update(AWS_ACCESS_KEY_ID=node.access_key_id, AWS_SECRET_ACCESS_KEY=node.secret_access_key)
    script = (
        f"require 'aws-sdk-core'; credentials = Aws::ProcessCredentials.new('\"{executable()}\" agent credentials');"
        "puts Aws::STS::Client.new(credentials: credentials, endpoint: "
        "ENV.fetch('AWS_ENDPOINT_URL')).get_caller_identity.arn"
    )
    assert agent.run(*ruby, script).endswith(":root")


@pytest.mark.parametrize(("version", "has_variable"), [("1.29.27", True), ("1.32.0", False)])
def test_old_botocore_works_as_the_manual_says(start_agent, pod, tmp_path, version, has_variable):
    subprocess.run(
        [sys.executable, "-m", "pip", "install", "--quiet", "--target", tmp_path / "sdk", f"botocore=={version}"],
        check=True,
    )
    agent = start_agent(pod)
    agent.lines["PYTHONPATH"] = str(tmp_path / "sdk")
    if has_variable:
        agent.lines["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = agent.token_file.read_text()
    script = (
        "import botocore.session; print(botocore.__version__, botocore.session.Session().get_credentials().access_key)"
    )
    assert agent.run(sys.executable, "-c", script) == f"{version} ASIA1"
