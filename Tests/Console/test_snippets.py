"""Runs every snippet that the console offers as it is shown, after `conclave login URL` on a laptop that also has a
profile for the real AWS.
"""

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from support.functions import register
from support.grants import put_grant
from support.laptop import Laptop
from support.marks import LONG
from support.node import ACCOUNT, REPOSITORY, executable, new_name, new_value
from support.operator import conclave
from support.programs import system_program
from support.runner import write_credentials
from support.running import running_cluster
from support.sign_in import Browser, MockProvider, enable
from support.terraform_cli import installation
from support.waiting import wait_for

pytestmark = pytest.mark.about("secrets", "parameterstore", "signin")

PAGES = REPOSITORY / "Sources/Capabilities/ConsoleFiles/pages"
# The test that runs each file's snippets. It finds them on the page, so a new language or dialog needs no entry.
SNIPPET_TESTS = {
    "access/token-result.js": "test_commands_of_a_new_token",
    "cluster/commands.js": "test_commands_of_the_cluster_page",
    "cluster/findings.js": "test_fixes_of_findings",
    "overview/overview.js": "test_login_leaves_the_profile_for_aws_alone",
    "parameters/usage.js": "test_use_this_parameter",
    "rotation/runners.js": "test_command_that_starts_a_runner",
    "secrets/list.js": "test_command_of_the_empty_list",
    "secrets/samples.js": "test_new_secret_as_code",
    "secrets/usage.js": "test_use_this_secret",
}
# These files offer data to copy, and no code.
DATA_FILES = {"audit/matches.js", "environments/access.js", "keys/key.js", "secrets/create.js"}
AWS_CONFIG = "[default]\nregion = ap-south-1\n"
AWS_CREDENTIALS = "[default]\naws_access_key_id = AKIAIOSFODNN7EXAMPLE\naws_secret_access_key = not-for-conclave\n"
# AWS's SDK for JavaScript is only on npm, which the tests do not use. This module connects with Node's own TLS, as
# the SDK would, and passes the one call to boto3.
JAVASCRIPT_SDK = """
import { execFileSync } from "node:child_process";
const CALL = `import boto3, json, sys
region, endpoint, request = sys.argv[1:]
answer = boto3.client("secretsmanager", region, endpoint_url=endpoint).get_secret_value(**json.loads(request))
print(json.dumps(answer, default=str))`;
export class SecretsManager {
  constructor(settings) { this.settings = settings; }
  async getSecretValue(request) {
    const { region, endpoint } = this.settings;
    await fetch(`${endpoint}/console/region`);
    return JSON.parse(execFileSync("python3", ["-c", CALL, region, endpoint, JSON.stringify(request)]));
  }
}
"""


class Workstation(Laptop):
    """Pastes snippets. Its `sudo` selects the directory in NODE_DATA, as the package selects its node's."""

    def __init__(self, home, node, provider):
        super().__init__(home, node, Browser(node, provider))
        programs = home / "bin"
        programs.mkdir()
        (programs / "conclave").symlink_to(executable())
        (programs / "sudo").write_text('#!/bin/sh\nCONCLAVE_DATA_DIR="$NODE_DATA" exec "$@"\n')
        (programs / "sudo").chmod(0o755)
        self.config.parent.mkdir()
        self.config.write_text(AWS_CONFIG)
        self.config.with_name("credentials").touch(0o600)
        self.config.with_name("credentials").write_text(AWS_CREDENTIALS)
        self.environment |= {
            "PATH": f"{programs}:{Path(sys.executable).parent}:/usr/bin:/bin",
            "NODE_DATA": str(node.data),
            # A snippet that would call AWS fails at this closed port instead.
            "HTTPS_PROXY": "http://127.0.0.1:1",
            "NO_PROXY": "127.0.0.1",
        }

    def new_folder(self):
        """Returns a folder with the files that the snippets' notes name."""
        folder = self.home / new_name("work-")
        folder.mkdir()
        (folder / "app").symlink_to("/usr/bin/env")
        (folder / "secret.txt").write_text(new_value())
        return folder

    def paste(self, script, folder=None, typed="", **variables):
        assert script.startswith(("conclave ", "sudo conclave ", "CONCLAVE_APP_TOKEN=")), script
        done = subprocess.run(
            ["sh", "-ec", script],
            cwd=folder or self.new_folder(),
            env=self.environment | variables,
            input=typed,
            capture_output=True,
            text=True,
            timeout=240,
        )
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def run_snippet(self, code, note, folder, result=""):
        """Runs a command, or saves code and starts it as its note says. Such a program prints the variable `result`."""
        launcher = re.search(r"run (conclave with (\w+) \S+)\.(?: |$)", note)
        if not launcher:
            return self.paste(code, folder)
        command, program = launcher.groups()
        if program == "python3":
            (folder / "app.py").write_text(f"{code}\nprint({result})\n")
            return self.paste(command, folder)
        if program == "node":
            system_program("node", "nodejs")
            sdk = folder / "node_modules/@aws-sdk/client-secrets-manager"
            sdk.mkdir(parents=True)
            (sdk / "package.json").write_text('{"type": "module", "exports": "./index.js"}')
            (sdk / "index.js").write_text(JAVASCRIPT_SDK)
            (folder / "app.mjs").write_text(f"{code}\nconsole.log({result});\n")
            variable = re.search(r"put the path of ca.pem in (\w+)", note)[1]
            return self.paste(command, folder, **{variable: str(self.node.ca_file)})
        if program == "terraform":
            return self._apply(code, command, folder)
        raise AssertionError(f"no test can run this snippet: {note}")

    def _apply(self, code, command, folder):
        prefix = installation()
        (folder / "main.tf").write_text(code)
        (folder / "rc").write_text(
            f'provider_installation {{\n  filesystem_mirror {{ path = "{prefix}/plugins" }}\n}}\n'
        )
        path = f"{self.environment['PATH']}:{prefix}/bin"
        settings = {"PATH": path, "TF_CLI_CONFIG_FILE": str(folder / "rc"), "CHECKPOINT_DISABLE": "1"}
        self.paste("conclave with terraform init", folder, **settings)
        return self.paste(command, folder, "yes\n", **settings)


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with MockProvider(tmp_path_factory.mktemp("provider")) as provider:
        provider.add_person("ann", email="ann@example.org", email_verified=True, groups=["platform"])
        yield provider


@pytest.fixture
def cluster(tmp_path, provider):
    """A new cluster, since the snippets change its members and its backups."""
    (tmp_path / "backups").mkdir()
    with running_cluster(tmp_path / "cluster", options=("--snapshot-directory", str(tmp_path / "backups"))) as cluster:
        node = cluster.nodes[0]
        assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", node.data).returncode == 0
        enable(node, provider)
        put_grant(node, Team="platform", Right="admin")
        yield cluster


@pytest.fixture
def node(cluster):
    return cluster.nodes[0]


@pytest.fixture
def console(window, provider):
    return window().load().sign_in_as(provider, "ann")


@pytest.fixture
def laptop(tmp_path, node, provider, console):
    (tmp_path / "home").mkdir()
    laptop = Workstation(tmp_path / "home", node, provider)
    console.press("Use in a terminal")
    line, fingerprint = shown(console).all_inner_texts()
    program, command, *options = shlex.split(line)
    assert (program, command) == ("conclave", "login")
    laptop.login("ann", *options, "--ca-fingerprint", fingerprint)
    console.press("Close")
    return laptop


def shown(console):
    return console.active_area.locator(".copyable pre")


def variants(console, group):
    """Presses each button of the switcher `group`, and yields its snippet and the note below it."""
    for name in console.control(group, "group").get_by_role("button").all_inner_texts():
        console.press(name)
        yield shown(console).inner_text(), console.active_area.locator(".copyable + small").inner_text()


def test_every_file_with_a_snippet_has_a_test():
    sources = {str(file.relative_to(PAGES)): file.read_text() for file in PAGES.rglob("*.js")}
    assert {name for name, text in sources.items() if "copyable(" in text} - DATA_FILES == set(SNIPPET_TESTS)
    assert set(SNIPPET_TESTS.values()) <= set(globals())
    # A command that is not `copyable` would escape the list.
    assert [name for name, text in sources.items() if re.search(r'h\("pre", [`"](sudo|conclave|aws) ', text)] == []


@LONG
def test_login_leaves_the_profile_for_aws_alone(laptop, node):
    assert node.endpoint in laptop.paste("conclave whoami")
    assert laptop.config.read_text().startswith(AWS_CONFIG)
    assert laptop.config.with_name("credentials").read_text() == AWS_CREDENTIALS


@LONG
def test_command_of_the_empty_list(laptop, console, node):
    console.go("secrets")
    folder = laptop.new_folder()
    laptop.paste(shown(console).inner_text(), folder)
    assert node.client().get_secret_value(SecretId="my/first")["SecretString"] == (folder / "secret.txt").read_text()


def read_as_external_secrets(node, manifest):
    """Reads what the manifest refers to, as the operator would. It needs Kubernetes, and no laptop."""
    spec = yaml.safe_load(manifest)["spec"]
    (reference,) = [entry.get("remoteRef") or entry["extract"] for entry in spec.get("data") or spec["dataFrom"]]
    text = node.client().get_secret_value(SecretId=reference["key"])["SecretString"]
    return json.loads(text)[reference["property"]] if "property" in reference else text


@LONG
def test_use_this_secret(laptop, console, node):
    value = new_value()
    node.client().create_secret(Name="prod/shop/db", SecretString=json.dumps({"password": value}))
    console.go("secrets", "prod/shop/db")
    console.press("Retrieve value")
    console.assert_text("The key password")
    for part in console.control("Take", "combobox").locator("option").all_inner_texts():
        console.choose("Take", part)
        for code, note in variants(console, "Way to use it"):
            assert value not in code
            if code.startswith("apiVersion:"):
                assert value in read_as_external_secrets(node, code)
            else:
                assert value in laptop.run_snippet(code, note, laptop.new_folder(), "secret"), code


@LONG
def test_commands_of_a_new_token(laptop, console, node):
    value = new_value()
    node.client().create_secret(Name="prod/shop/API_KEY", SecretString=value)
    node.client().create_secret(Name="prod/shop", SecretString=json.dumps({"PORT": "8080", "sentry_dsn": "dsn"}))
    variables = [f"API_KEY={value}", "PORT=8080", "sentry_dsn=dsn"]
    for page, label, expected in (
        ("#/environments/access?folders=prod/shop/", "Create token for prod/shop/", variables),
        ("#/access/users/shop-prod", "Create token", ["user/shop-prod"]),
    ):
        console.visit(page)
        console.press(label, "Create token", "Copy token")
        token = console.clipboard()
        console.expand("Try it in a terminal")
        plain, prompting = shown(console).all_inner_texts()
        assert token.split(".")[2] not in plain + prompting
        for output in laptop.paste(plain, CONCLAVE_APP_TOKEN=token), laptop.paste(prompting, typed=f"{token}\n"):
            assert all(text in output for text in expected) and token not in output
        console.press("Close")


@LONG
def test_use_this_parameter(laptop, console, node):
    value = new_value()
    node.client(service="ssm").put_parameter(Name="/prod/db/password", Value=value, Type="SecureString")
    console.go("parameters", "/prod/db/password")
    console.assert_text("Use this parameter")
    outputs = [laptop.run_snippet(*each, laptop.new_folder(), "value") for each in variants(console, "Way to use it")]
    assert len(outputs) >= 3 and all(value in output for output in outputs)


@LONG
@pytest.mark.timeout(600)
def test_new_secret_as_code(laptop, console, node):
    client = node.client()
    console.go("new")
    console.enter("Name", "prod/shop/key")
    console.expand("The same as code")
    for code, note in variants(console, "Language"):
        folder = laptop.new_folder()
        laptop.run_snippet(code, note, folder)
        assert client.get_secret_value(SecretId="prod/shop/key")["SecretString"] == (folder / "secret.txt").read_text()
        client.delete_secret(SecretId="prod/shop/key", ForceDeleteWithoutRecovery=True)


@LONG
def test_command_that_starts_a_runner(laptop, console, node):
    register(node)
    console.go("rotation", "runners")
    folder = laptop.new_folder()
    (folder / "ca.pem").symlink_to(node.ca_file)
    write_credentials(node, folder / "credentials")
    command = ["sh", "-c", f"exec {shown(console).inner_text()}"]
    with subprocess.Popen(command, cwd=folder, env=laptop.environment, stdin=subprocess.DEVNULL) as runner:
        try:
            console.assert_text("Connected")
        finally:
            runner.terminate()


@LONG
def test_fixes_of_findings(laptop, console, cluster):
    def codes():
        return {each["code"] for each in json.loads(laptop.run("status", "--format", "json").stdout)["findings"]}

    fixed = {"backup-unscheduled", "seal-key-with-data"}
    wait_for(lambda: fixed <= codes(), 60, "the findings", every=0.5)
    console.load("cluster").assert_text("snapshot schedule")
    nodes = {f"Node {cluster.number(node)}": node for node in cluster.nodes}
    # Read all fixes first, since each one changes the page.
    fixes = console.active_area.locator(".findings > li:has(.copyable)").evaluate_all(
        "items => items.map(item => ['strong', 'pre', '.copyable + small'].map(part => item.querySelector(part).innerText))"
    )
    for subject, command, note in fixes:
        node = nodes[subject] if "on that node" in note else cluster.nodes[0]
        laptop.paste(command, NODE_DATA=str(node.data))
    wait_for(lambda: not fixed & codes(), 60, "the fixes to work", every=0.5)


@LONG
def test_commands_of_the_cluster_page(laptop, console, node):
    console.go("cluster")
    console.assert_text("3 of 3 answer")
    guides = console.page.locator(".guides button")
    done = set()

    def follow_guides():
        # A removal is last, since it may remove the node that serves the console.
        for name in sorted(set(guides.all_inner_texts()) - done, key=lambda name: "remove" in name):
            if "remove" in name and "How to test a restore" not in done:
                return
            console.press(name)
            if "remove" in name:
                console.control("Node", "combobox").select_option(index=2)
            command = shown(console).inner_text()
            console.press("Close")
            laptop.paste(command)
            done.add(name)

    follow_guides()
    # This guide appears after the first snapshot.
    console.assert_text("How to test a restore")
    follow_guides()
    assert len(done) >= 7
