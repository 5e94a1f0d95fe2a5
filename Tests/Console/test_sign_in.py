"""Single sign-on to the console, with Chromium, a third-party OIDC provider, and three nodes behind one load
balancer.
"""

from types import SimpleNamespace

import pytest
from balancer import Balancer
from browser import HOSTILE, NO_DATABASE
from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import document
from support.laptop import Laptop, finish, sign_in_url
from support.marks import LONG
from support.node import new_name, new_value
from support.operator import conclave
from support.sign_in import CONSOLE, Browser, Login, Refused, enable

pytestmark = pytest.mark.about("signin")


@pytest.fixture(scope="module")
def load_balancer(cluster, node, provider):
    with Balancer(cluster) as balancer:
        enable(node, provider, public_url=balancer.endpoint)
        yield balancer
        assert conclave("sign-in", "disable", "--data-dir", node.data).returncode == 0


def administer(node, *arguments):
    done = conclave("sign-in", *arguments, **node.client_environment())
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture
def person(load_balancer, provider, node, sm, iam, name):
    """A person whose group has the same name as their role, and a secret that they may read."""
    sub = new_name("sub-")[:20]
    role = new_name("role-")[:20]
    value = new_value()
    provider.add_person(sub, email=f"{sub}@example.org", email_verified=True, groups=[role])
    administer(node, "grant", "--group", role, "--role", role)
    iam.put_role_policy(RoleName=role, PolicyName="work", PolicyDocument=document("secretsmanager:*", Resource="*"))
    sm.create_secret(Name=name, SecretString=value)
    return SimpleNamespace(
        sub=sub, email=f"{sub}@example.org", role=role, secret=name, value=value, button=f"Sign in with {provider.host}"
    )


def authenticate(console, person):
    console.page.locator("input[name=sub]:visible").first.fill(person.sub)
    console.page.get_by_role("button", name="Authorize", exact=True).click()


def sign_in(console, person):
    console.press(person.button)
    authenticate(console, person)
    console.press("Continue")
    console.assert_text(f" as {person.role}")
    return console


def assert_can_read(console, person):
    console.press("Retrieve value")
    console.assert_text(person.value)
    console.press("Hide")


def test_session_survives_reloads_and_node_failures_until_sign_out(
    window, load_balancer, cluster, node, person, restart_nodes
):
    console = window(node)
    answers = []
    console.context.clock.install()
    console.context.on(
        "response", lambda answer: answers.append(answer.status) if answer.url.endswith("/v1/token") else None
    )
    console.load("secrets", person.secret)
    expect(console.control(person.button)).to_be_focused()
    console.press(person.button)
    authenticate(console, person)
    console.assert_text("Choose a role", person.email)
    load_balancer.running_node.kill()
    cluster.leader()
    console.press("Continue")
    console.assert_text(f"{person.email} as {person.role}")
    assert console.page.url == f"{load_balancer.endpoint}/console#/secrets/{person.secret}"
    assert_can_read(console, person)
    restart_nodes()

    console.page.reload()
    assert_can_read(console, person)
    tab = console.new_tab(load_balancer).load("secrets", person.secret)
    assert_can_read(tab, person)
    before = console.stored_session()
    assert set(before["keys"]) == {"HMAC", "ECDSA"} and not before["extractable"]
    assert console.page.evaluate("() => [localStorage.length, sessionStorage.length, document.cookie]") == [0, 0, ""]
    # The stored refresh token is useless without the browser's non-extractable key.
    with pytest.raises(Refused, match="another key"):
        Login(node).post(
            "/v1/token",
            {"clientId": CONSOLE, "grantType": "refresh_token", "refreshToken": before["record"]["refreshToken"]},
        )

    load_balancer.running_node.kill()
    cluster.leader()
    console.context.clock.fast_forward("16:00")
    for each in (console, tab):
        assert_can_read(each, person)
    assert console.stored_session()["record"]["credentials"]["id"] != before["record"]["credentials"]["id"]
    assert answers == [200, 200]
    restart_nodes()

    replay = tab.last_call()
    assert [replay(each) for each in cluster.nodes] == ["ok"] * 3
    console.press("Sign out")
    console.assert_text("You are signed out", "The session is revoked")
    tab.assert_text("You are signed out")
    assert [replay(each) for each in cluster.nodes] == ["UnrecognizedClientException"] * 3
    assert console.stored_session() is None and person.email not in administer(node, "sessions")


@LONG
def test_ended_session_keeps_input_and_a_revoked_grant_is_explained(window, load_balancer, node, sm, person):
    console = window(load_balancer)
    value = new_value()
    console.context.clock.install()
    sign_in(console.load("secrets", person.secret), person).press("Edit value")
    console.active_area.get_by_role("textbox").fill(value)
    assert conclave("sign-in", "end", person.email, "--data-dir", node.data).returncode == 0
    console.press("Save")
    console.assert_text("Your session has ended", "What you typed is kept")
    assert value not in console.page.evaluate(
        "() => [...document.querySelectorAll('input, textarea')].map(field => field.value)"
    )
    check_accessibility(console, "sign-in-ended")
    with console.context.expect_page() as opened:
        console.press(person.button)
    tab = console.new_tab(page=opened.value)
    authenticate(tab, person)
    tab.press("Continue")
    console.press("Save")
    console.assert_text("The new value is current")
    assert sm.get_secret_value(SecretId=person.secret)["SecretString"] == value

    administer(node, "revoke", "--group", person.role, "--role", person.role)
    console.context.clock.fast_forward("11:00")
    for each in (console, tab):
        each.assert_text("The role does not admit you")
    assert console.stored_session() is None
    console.press(person.button)
    authenticate(console, person)
    console.assert_text("You are not signed in")
    check_accessibility(console, "sign-in-refused")


@LONG
def test_session_continues_without_a_majority_and_failed_revocation_is_shown(
    window, load_balancer, cluster, node, person, restart_nodes
):
    console = sign_in(window(load_balancer).load("secrets", person.secret), person)
    for other in cluster.nodes[1:]:
        other.kill()
    console.page.reload()
    assert_can_read(console, person)
    console.press("Sign out")
    console.assert_text("could not confirm that the session is revoked")
    assert console.stored_session() is None
    check_accessibility(console, "sign-in-not-revoked")

    other = window(load_balancer.running_node).load("secrets", person.secret)
    other.expand("Use an access key")
    assert_can_read(other.sign_in(), person)

    # The node would otherwise keep trying the revocation for some seconds, and succeed once it has a majority.
    cluster.nodes[0].kill()
    restart_nodes()
    assert person.email in administer(node, "sessions")
    console.press("Revoke again")
    console.assert_text("The session is revoked")
    assert person.email not in administer(node, "sessions")


@LONG
def test_markup_in_names_cancelling_and_foreign_codes_are_handled(window, load_balancer, provider, person):
    # The markup in the email address has no space, because such an address would not be used as the person's name.
    provider.add_person(
        person.sub,
        email="</dd><b/id='planted'>@example.org",
        email_verified=True,
        name=HOSTILE,
        groups=[person.role, HOSTILE],
    )
    console = window(load_balancer).load("keys")
    check_accessibility(console, "sign-in-company")
    console.press(person.button)
    authenticate(console, person)
    console.assert_text("Choose a role", "planted")
    assert console.page.locator("#planted").count() == 0
    check_accessibility(console, "sign-in-role")
    assert console.page.locator("main").bounding_box()["width"] < 500, (
        "the node writes this page, and it has the look of the others"
    )
    console.press("Cancel")
    console.assert_text("You cancelled the sign-in")
    assert console.page.url == f"{load_balancer.endpoint}/console#/keys"

    console.press(person.button)
    console.page.wait_for_url(f"{provider.url}/**")
    console.page.goto(f"{load_balancer.endpoint}/console#code=foreign&state=foreign")
    console.assert_text("did not begin in this tab")
    assert (
        not any(request.url.endswith("/v1/token") for request in console.requests)
        and console.page.url == f"{load_balancer.endpoint}/console#/keys"
    )

    sign_in(console, person).assert_text("planted")
    assert console.page.locator("#planted").count() == 0
    check_accessibility(console, "signed-in")


@LONG
def test_later_sign_in_wins_in_all_tabs(window, load_balancer, node, person):
    console = window(load_balancer).load()
    console.press(person.button)
    authenticate(console, person)
    tab = console.new_tab().load()
    tab.expand("Use an access key")
    tab.sign_in({"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key})
    console.press("Continue")
    for each in (console, tab):
        each.assert_text(f"{person.email} as {person.role}")


@LONG
@pytest.mark.parametrize("way", [(), ("--remote",)], ids=["same-device", "remote"])
def test_cli_signs_in_through_the_browser(window, node, provider, person, tmp_path, way):
    """Only a real browser applies the page's Content Security Policy to the redirect to the CLI's local port."""
    console = window()
    laptop = Laptop(tmp_path, node, Browser(node, provider))
    code = ""
    laptop.add_profile()
    with laptop.start("login", "--profile", "conclave", *way) as process:
        console.page.goto(sign_in_url(process))
        authenticate(console, person)
        console.assert_text("asks to act as you", person.email)
        console.press("Continue")
        if way:
            console.page.locator("#code").click()
            code = console.page.evaluate("() => getSelection().toString().trim()")
        else:
            console.assert_text("return to your terminal")
        status, output = finish(process, code)
    assert status == 0, output
    assert node.client(**laptop.credentials()).get_secret_value(SecretId=person.secret)["SecretString"] == person.value


@LONG
def test_the_home_page_shows_a_login_command_that_works(window, load_balancer, node, provider, person, tmp_path):
    console = window(load_balancer)
    sign_in(console.load("overview"), person)
    console.press("Use in a terminal", "Copy the command")
    laptop = Laptop(tmp_path, node, Browser(node, provider))
    command = console.clipboard().split()[1:]
    console.press("Copy the fingerprint")
    with laptop.start(*command, "--ca-fingerprint", console.clipboard()) as process:
        console.page.goto(sign_in_url(process))
        authenticate(console, person)
        console.press("Continue")
        assert finish(process)[0] == 0
    assert person.value in laptop.run("secret", "get", person.secret).stdout


@LONG
def test_browser_without_storage_is_handled(window, load_balancer, person):
    console = window(load_balancer)
    console.context.add_init_script(NO_DATABASE)
    sign_in(console.load(), person).assert_text("only until you reload")
    console.press("Sign out")
    console.assert_text("The session is revoked")
    console.page.evaluate("() => { Storage.prototype.setItem = () => { throw new DOMException('', 'SecurityError') } }")
    console.press(person.button)
    console.assert_text("does not let this site store data")
