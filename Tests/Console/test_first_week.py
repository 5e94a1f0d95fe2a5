"""A team's first week in the console alone: from an empty cluster to the example application on a rotating login."""

import pytest
from playwright.sync_api import expect

from harness.network import free_ports
from support.audit import AUDITED
from support.example import example_application
from support.grants import put_grant
from support.marks import LONG
from support.node import plain_environment
from support.runner import running_runner
from support.running import running_cluster
from support.sign_in import MockProvider, enable
from support.waiting import wait_for

pytestmark = [LONG, pytest.mark.about("rotation", "launcher")]


@pytest.fixture
def cluster(tmp_path):
    with running_cluster(tmp_path, options=AUDITED) as cluster:
        yield cluster


@pytest.fixture
def node(cluster):
    return cluster.nodes[0]


@pytest.fixture
def console(window, node, tmp_path):
    """An administrator who has signed in through the identity provider."""
    with MockProvider(tmp_path) as provider:
        provider.add_person("ann", email="ann@example.org", email_verified=True, groups=["platform"])
        enable(node, provider)
        put_grant(node, Team="platform", Right="admin", Pattern=None)
        yield window().load().sign_in_as(provider, "ann")


@pytest.fixture
def shop(cluster, node, tmp_path):
    with (
        running_runner(cluster, tmp_path, uses_test_python=False),
        example_application(node, tmp_path / "shop") as shop,
    ):
        shop.terminal.run("cd docs/example; psql --quiet --file setup.sql")
        yield shop


def save(console, secrets):
    console.press("Review and save", f"Save {secrets}")
    console.assert_text(f"Saved {secrets}.")


def create_application(console, shop, layout):
    """Returns production's database URL. Development's is another one, and the file is gone afterwards."""
    dotenv = (shop.directory / ".env").read_text()
    (shop.directory / ".env").unlink()
    console.follow("Create your first application")
    console.enter("Name", "shop")
    console.enter("Paste a .env file", dotenv.replace("s3cret", "development"))
    console.active_area.get_by_role("radio", name=layout).check()
    console.press("Continue")
    return dotenv.partition("DATABASE_URL=")[2].split()[0]


def start_on_a_token(console, shop, **variables):
    """Starts the shop with the line that the console shows, and no setting of Conclave's but the token."""
    console.follow("Tokens and access")
    console.press("Create token for prod/shop/", "Create token", "Copy the command")
    command = console.clipboard()
    console.press("Copy token")
    wait_for(lambda: console.clipboard() != command, 30, "the token on the clipboard")
    settings = {"CONCLAVE_APP_TOKEN": console.clipboard(), "PATH": shop.terminal.environment["PATH"]}
    console.press("Close")

    def start():
        shop.start(f"exec {command.replace('./app', 'python3 shop.py')}", plain_environment() | settings | variables)
        shop.wait_for_login("app")

    start()
    return start


def rotate(console, node, shop, secret):
    def value():
        return node.client().get_secret_value(SecretId=secret)["SecretString"]

    old = value()
    console.press("Set up rotation", "Save and rotate")
    console.assert_text("The rotation has begun.")
    wait_for(lambda: value() != old, 60, "the rotation")
    wait_for(lambda: "restarting the program (variables: DATABASE_URL)" in shop.output, 60, "the restart")
    # With one user, logins fail from the rotation until the restart.
    shop.wait_for_login("app", allows_failures=True)
    shop.responses.clear()


def test_from_a_dotenv_file_to_a_rotating_login_and_a_change_taken_back(console, cluster, node, shop):
    url = create_application(console, shop, "One secret per variable")
    save(console, "2 secrets")
    console.assert_text("set SENTRY_DSN= in its own environment")

    console.press("Add another environment", "prod", "Add environment", "Fill 2 gaps… in prod/shop/")
    console.enter("DATABASE_URL", url)
    console.press("Stage")
    save(console, "2 secrets")
    restart = start_on_a_token(console, shop, SENTRY_DSN="")

    console.follow("Variables")
    console.follow("Open prod/shop/DATABASE_URL")
    console.page.get_by_role("main").get_by_role("link", name="Rotation", exact=True).click()
    rotate(console, node, shop, "prod/shop/DATABASE_URL")

    console.follow("Environments")
    console.follow("shop")
    console.press("Edit prod/shop/PORT")
    (wrong_port,) = free_ports(1)
    console.enter("Value", str(wrong_port))
    console.press("Stage")
    save(console, "1 secret")
    wait_for(lambda: f"Listening on port {wrong_port}" in shop.output, 60, "the shop on the wrong port")

    console.follow("History")
    sentences = console.active_area.locator("tbody .sentence")
    expect(sentences).to_contain_text(["ann@example.org changed PORT", "rotated DATABASE_URL"])
    console.row("rotated DATABASE_URL").get_by_role("button", name="Take back").click()
    console.press("Take back")
    console.assert_text("Nothing was saved", "changes nothing else")
    console.press("Cancel")
    console.row("changed PORT").get_by_role("button", name="Take back").click()
    console.press("Take back")
    expect(sentences.first).to_have_text("ann@example.org took back a change of PORT")
    shop.wait_for_login("app")

    console.follow("Tokens and access")
    console.assert_text("The rotation of DATABASE_URL")
    console.follow("Home")
    console.assert_text("ann@example.org took back a change of prod/shop/PORT")
    console.follow("Environments")
    console.follow("shop")

    # The token outlives the node whose console made it, and the history says what it lacks without that node.
    cluster.nodes[2].kill()
    console.follow("History")
    console.assert_text("incomplete", "changed PORT")
    cluster.nodes[2].start(same_port=True)
    cluster.wait_until_healthy()
    node.kill()
    restart()


def test_application_in_one_json_secret_keeps_its_empty_variable(console, node, shop):
    url = create_application(console, shop, "One JSON secret")
    save(console, "1 secret")
    console.press("Add another environment", "prod", "Add environment", "Fill 1 gap… in prod/shop/")
    console.enter("*/shop#DATABASE_URL", url)
    console.press("Stage")
    save(console, "1 secret")
    start_on_a_token(console, shop)
    console.go("secrets", "prod/shop", "rotation")
    rotate(console, node, shop, "prod/shop")
