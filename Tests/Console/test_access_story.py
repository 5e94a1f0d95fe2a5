"""Production access for a minute, end to end: a browser, the stock AWS CLI, an OIDC provider and PostgreSQL."""

import json
import re
import sys
from pathlib import Path

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.audit import AUDITED
from support.databases import Login, PostgreSQL, running_database
from support.functions import command
from support.laptop import Laptop
from support.marks import LONG
from support.node import executable
from support.notifications import running_receiver
from support.runner import running_runner
from support.running import running_cluster
from support.sign_in import Browser, MockProvider, enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin", "rotation")

SECRET = "prod/db"
AWS = Path(sys.executable).with_name("aws")


@pytest.fixture(scope="module")
def story_cluster(tmp_path_factory):
    """A separate cluster, since a runner and a receiver would affect other tests."""
    with running_cluster(tmp_path_factory.mktemp("story"), options=AUDITED) as cluster:
        yield cluster


@pytest.fixture
def provider(story_cluster, tmp_path):
    with MockProvider(tmp_path) as provider:
        for sub, group in ("dana", "developers"), ("lee", "leads"):
            provider.add_person(sub, email=f"{sub}@example.org", email_verified=True, groups=[group])
        enable(story_cluster.nodes[0], provider)
        yield provider


@pytest.fixture
def database(story_cluster, tmp_path):
    """PostgreSQL, with a login that the secret holds and that Conclave can rotate."""
    node = story_cluster.nodes[0]
    with (
        running_database(PostgreSQL) as database,
        running_runner(story_cluster, tmp_path, "--trust-file", database.authority.file),
    ):
        node.client().create_secret(Name=SECRET, SecretString=json.dumps(database.new_user()))
        rotated = command(node, "secret", "rotate", SECRET, "--every", "30d", "--yes")
        assert rotated.returncode == 0, rotated.stderr
        yield database


@pytest.fixture
def receiver(story_cluster, tmp_path):
    with running_receiver(tmp_path / "receiver") as receiver:
        receiver.add_to(story_cluster.nodes[0], kind="slack")
        yield receiver


def read_with_aws_cli(laptop, node):
    arguments = ("secretsmanager", "get-secret-value", "--secret-id", SECRET, "--query", "SecretString")
    return laptop.run(
        *arguments, "--output", "text", "--profile", "conclave-tools", "--endpoint-url", node.endpoint, program=AWS
    )


def link_in_message(receiver):
    found = re.search(r"https://[\w.:]+/console#/[\w/]+", "".join(str(post.json) for post in list(receiver.posts)))
    return found and found[0]


@LONG
@pytest.mark.timeout(600)
def test_approved_access_ends_and_its_password_stops_working(
    window, story_cluster, provider, database, receiver, tmp_path
):
    node = story_cluster.nodes[0]
    terms = ("--approvers", "leads", "--max-duration", "1m", "--rotate-after")
    granted = command(node, "access", "grant", "--team", "developers", "--read", "prod/*", *terms)
    assert granted.returncode == 0, granted.stderr
    laptop = Laptop(tmp_path, node, Browser(node, provider))
    laptop.environment["PATH"] = f"{Path(executable()).parent}:{laptop.environment['PATH']}"
    laptop.add_profile("--helper", "conclave")
    laptop.login("dana", "--profile", "conclave")

    # Dana is refused, and asks.
    assert f"conclave access request '{SECRET}'" in read_with_aws_cli(laptop, node).stderr
    dana = window(node).load("secrets", SECRET).sign_in_as(provider, "dana")
    dana.press("Request access")
    dana.enter("Reason", "Orders are stuck")
    dana.press("Send request")

    # Lee follows the link in the message, signs in, and approves.
    lee = window(node)
    lee.page.goto(wait_for(lambda: link_in_message(receiver), 90, "the message"))
    lee.sign_in_as(provider, "lee").assert_text("Orders are stuck")
    lee.press(f"Approve read {SECRET} for dana@example.org", "Approve")
    lee.assert_text("The request is approved")

    # The session that was refused reads the password, and the database accepts it.
    read = read_with_aws_cli(laptop, story_cluster.nodes[1])
    assert read.returncode == 0, read.stderr
    login = Login(json.loads(read.stdout))
    assert database.accepts(login)

    # The time ends.
    expect(dana.active_area).to_contain_text("Expired", timeout=120_000)
    for each in story_cluster.nodes:
        assert "AccessDenied" in read_with_aws_cli(laptop, each).stderr
    expect(dana.active_area.get_by_role("status").first).to_contain_text("Rotated", timeout=120_000)
    check_accessibility(dana, "request-rotated")
    assert not database.accepts(login)
    assert database.accepts(Login(json.loads(node.client().get_secret_value(SecretId=SECRET)["SecretString"])))
