"""Grants to teams and people, and access on request, with people who sign in through a third-party provider."""

from types import SimpleNamespace

import pytest
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect

from support.functions import policy
from support.grants import ROLE, put_grant
from support.keys import outcome
from support.marks import LONG
from support.node import new_name, new_value
from support.operator import conclave
from support.sign_in import MockProvider, enable, sign_in

pytestmark = pytest.mark.about("signin", "explain")


@pytest.fixture(scope="module")
def provider(tmp_path_factory, node):
    with MockProvider(tmp_path_factory.mktemp("provider")) as provider:
        enable(node, provider)
        yield provider
        assert conclave("sign-in", "disable", "--data-dir", node.data).returncode == 0


@pytest.fixture
def team(provider, sm):
    """A team with the member `dev`, its approvers with the member `lead`, and a secret in the team's folder."""
    name = new_name("team-")[:13]
    team = SimpleNamespace(name=name, approvers=f"{name}-leads", dev=f"dev-{name}", lead=f"lead-{name}")
    for sub, group in (team.dev, team.name), (team.lead, team.approvers):
        provider.add_person(sub, email=f"{sub}@example.org", email_verified=True, groups=[group])
    team.secret, team.value = f"{name}/db", new_value()
    sm.create_secret(Name=team.secret, SecretString=team.value)
    return team


def sign_in_as_root(console):
    console.expand("Use an access key")
    return console.sign_in()


def start_grant(console, kind, name, pattern):
    console.press("Grant access")
    console.choose("Grant to", kind)
    console.enter("Name", name)
    console.enter("Secrets", pattern)


def test_a_team_is_granted_a_folder_and_loses_it(console, node, provider, team):
    sign_in_as_root(console.load("access"))
    start_grant(console, "Team", team.name, f"{team.name}/*")
    console.choose("The grant lasts", "8 hours")
    console.press("Grant")
    expect(console.row(f"{team.name}/*")).to_contain_text(f"{team.name}/*ReadEnds in 8 hours")
    client = sign_in(node, provider, team.dev).client()
    assert client.get_secret_value(SecretId=team.secret)["SecretString"] == team.value

    console.press(f"Revoke read {team.name}/* from {team.name}", "Revoke")
    console.assert_text("The grant is revoked")
    expect(console.row(f"{team.name}/*")).to_have_count(0)
    assert outcome(client.get_secret_value, SecretId=team.secret) != "ok"


@LONG
def test_the_table_has_every_kind_of_grant(console, iam, team):
    iam.create_user(UserName=team.name)
    sign_in_as_root(console.load("access"))
    start_grant(console, "Person", f"{team.dev}@example.org", f"{team.name}/typo/*")
    console.press("Grant")
    console.assert_text(f"Nothing that you can see matches {team.name}/typo/*")
    start_grant(console, "User", team.name, team.secret)
    console.press("Grant")
    start_grant(console, "Team", team.name, f"{team.name}/*")
    console.tick("Only on request")
    console.enter("Team that approves", team.approvers)
    console.choose("Longest access", "4 hours")
    console.tick("Rotate what was read when the access ends")
    check_accessibility(console, "grant-dialog")
    console.press("Grant")
    expect(console.row(f"{team.name}/*")).to_contain_text(f"{team.approvers} approves up to 4 hours, then rotation")
    start_grant(console, "Team", team.approvers, "")
    console.choose("Access", "Administer")
    console.choose("The grant lasts", "1 hour")
    console.press("Grant")
    console.assert_text("An administrator can make their access permanent")
    expect(console.row(f"{team.approvers}Team").locator("..")).to_contain_text("EverythingAdminister")
    start_grant(console, "Team", f"{team.name}-auditors", "")
    console.choose("Access", "Audit")
    console.press("Grant")
    expect(console.row(f"{team.name}-auditorsTeam").locator("..")).to_contain_text("No valuesAudit")
    check_accessibility(console, "grants")

    console.go("secrets", team.secret, "permissions")
    expect(console.row(f"{team.name}Team")).to_contain_text("Conditional")
    check_accessibility(console, "who-has-access-teams")
    console.go("access")
    console.press(f"Revoke read {team.secret} from {team.name}", "Revoke")
    console.assert_text("The grant is revoked")
    assert iam.list_user_policies(UserName=team.name)["PolicyNames"] == []


@LONG
def test_explain_uses_teams_and_the_table_shows_the_shared_role(console, node, provider, iam, team):
    put_grant(node, Team=team.name, Pattern=f"{team.name}/other")
    assert outcome(sign_in(node, provider, team.dev).client().get_secret_value, SecretId=team.secret) != "ok"
    put_grant(node, Team=team.name, Pattern=team.secret)
    sign_in_as_root(console.load("audit", person=f"{team.dev}@example.org", outcome="denied"))
    console.active_area.get_by_role("button", name="Explain GetSecretValue").click()
    console.assert_text("The current policies allow this.", f"to the team {team.name} allows it")
    console.press("Close")

    allow = {"Effect": "Allow", "Action": "ssm:GetParameter", "Resource": "*"}
    iam.put_role_policy(RoleName=ROLE, PolicyName="wide", PolicyDocument=policy(allow))
    try:
        console.go("access")
        expect(console.row("The policy wide")).to_contain_text("ssm:GetParameter on *PolicyEverybody with a grant")
    finally:
        iam.delete_role_policy(RoleName=ROLE, PolicyName="wide")


@LONG
def test_a_request_is_approved_used_and_ended(window, by_keyboard, node, provider, team):
    put_grant(node, Team=team.name, Pattern=f"{team.name}/*", Approvers=team.approvers)
    dev = window(by_keyboard=by_keyboard).load("secrets", team.secret).sign_in_as(provider, team.dev)
    check_accessibility(dev, "request-offer")
    dev.press("Request access")
    dev.enter("Reason", HOSTILE)
    check_accessibility(dev, "request-dialog")
    dev.press("Send request")
    dev.assert_text("Waiting", f"A member of {team.approvers} must approve")
    request = dev.page.url.rsplit("/", 1)[1]

    lead = window(by_keyboard=by_keyboard).load("requests", request).sign_in_as(provider, team.lead)
    lead.assert_text(HOSTILE, f"{team.dev}@example.org")
    check_accessibility(lead, "request")
    lead.follow("All requests")
    check_accessibility(lead, "requests")
    subject = f"read {team.secret} for {team.dev}@example.org"
    expect(dev.control(f"Approve {subject}")).to_have_count(0)
    lead.press(f"Approve {subject}", "Approve")

    dev.follow(f"Open {team.secret}")
    dev.press("Retrieve value")
    dev.assert_text(team.value)
    dev.press("Hide")
    lead.press(f"End now {subject}", "End now")
    lead.assert_text("The access has ended")
    dev.press("Retrieve value")
    dev.press("Request access")
    expect(dev.active_area.get_by_label("Secrets", exact=True)).to_have_value(team.secret)

    auditor = sign_in_as_root(window().load("requests", request))
    auditor.follow("Audit records of this request")
    expect(auditor.row(f"{team.dev}@example.org read {team.secret}")).to_contain_text(f"request {request}")
    expect(auditor.row("signed in")).to_have_count(0)


@LONG
def test_the_menu_follows_an_approval_and_a_denial_gives_nothing(window, node, provider, team):
    put_grant(node, Team=team.name, Pattern="ssm:/shop/*", Approvers=team.approvers)
    dev = window().load("requests").sign_in_as(provider, team.dev)
    lead = window().load("requests").sign_in_as(provider, team.lead)
    subject = f"read ssm:/shop/* for {team.dev}@example.org"
    for answer, state, entries in ("Deny", "Denied", 0), ("Approve", "Approved", 1):
        dev.go("requests")
        dev.press("Request to read ssm:/shop/*")
        dev.enter("Reason", "Incident 12")
        dev.press("Send request")
        lead.press(f"{answer} {subject}", answer)
        dev.assert_text(state)
        expect(dev.control("Parameters", "link")).to_have_count(entries)
    dev.follow("All requests")
    check_accessibility(dev, "requests-own")
    dev.press(f"End now {subject}", "End now")
    expect(dev.control("Parameters", "link")).to_have_count(0)
    dev.go("requests", "0" * 16)
    dev.assert_text("There is no such request that you may see")


@LONG
def test_lists_and_locked_cells_offer_a_request(window, node, provider, sm, team):
    dev_folder, prod_folder = f"{team.name}/dev/", f"{team.name}/prod/"
    for name in f"{dev_folder}db", f"{prod_folder}db", f"{prod_folder}signing":
        sm.create_secret(Name=name, SecretString=new_value())
    node.client(service="ssm").put_parameter(Name=f"/{prod_folder}host", Value="h", Type="String")
    put_grant(node, Team=team.name, Pattern=f"{dev_folder}*")
    put_grant(node, Team=team.name, Pattern=f"{prod_folder}*", Approvers=team.approvers)
    dev = window().load("secrets", folder=prod_folder).sign_in_as(provider, team.dev)
    dev.assert_no_text("signing")
    dev.press(f"Request {prod_folder}*", "Cancel")
    dev.follow("Environments")
    dev.follow(team.name)
    dev.press(f"Request {prod_folder}db", "Cancel")
    dev.assert_no_text("signing")

    for pattern in f"{prod_folder}*", f"ssm:/{prod_folder}*":
        put_grant(node, Team=team.name, Pattern=pattern, Approvers=team.approvers, ShowNames=True)
    dev.press("Refresh", f"Request {prod_folder}signing", "Cancel")
    check_accessibility(dev, "environments-on-request")
    dev.go("requests")
    expect(dev.row(f"{dev_folder}*")).to_contain_text(f"ReadTeam {team.name}No end")
    check_accessibility(dev, "own-grants")
    dev.row("ssm:").get_by_role("link", name="See the names").click()
    dev.press(f"Request ssm:/{prod_folder}host", "Cancel")

    lead = window().load("requests").sign_in_as(provider, team.lead)
    for name, verdict in ("singing", "matches no name that you can see"), ("s*", f"it matches:{prod_folder}signing"):
        dev.go("secrets", folder=prod_folder)
        check_accessibility(dev, "secrets-on-request")
        dev.press(f"Request {prod_folder}signing")
        dev.enter("Secrets", prod_folder + name)
        dev.enter("Reason", "Incident 12")
        dev.press("Send request")
        dev.assert_text(verdict)
        lead.press(f"Approve read {prod_folder}{name} for {team.dev}@example.org")
        lead.assert_text(verdict)
        check_accessibility(lead, "approve-dialog")
        lead.press("Cancel")


@LONG
def test_a_grant_names_its_approvers_and_is_not_bypassed_unasked(window, node, provider, team):
    console = sign_in_as_root(window().load("access"))
    start_grant(console, "Team", team.name, team.secret)
    console.tick("Only on request")
    console.press("Grant")
    console.assert_text("Name a team or people who approve")
    console.enter("People who approve", f"{team.lead}@example.org")
    console.tick("Show the matching names to grantees and approvers")
    console.press("Grant")
    expect(console.row(team.secret)).to_contain_text(f"Names visiblethe person {team.lead}@example.org approves")

    dev = window().load("secrets").sign_in_as(provider, team.dev)
    dev.press(f"Request {team.secret}")
    dev.enter("Reason", "Incident 12")
    dev.press("Send request")
    dev.assert_text("Waiting", f"This needs approval by the person {team.lead}@example.org")

    start_grant(console, "Team", team.name, f"{team.name}/*")
    console.press("Grant")
    console.assert_text("Nothing was changed, since an approval could be bypassed")
    console.choose("The grant lasts", "8 hours")
    console.press("Grant")
    console.assert_text("This grant needs consent", f"read on {team.secret} to the team {team.name}")
    console.press("Continue anyway")
    expect(console.row("On request").filter(has_text=team.secret)).to_contain_text("Warning")
    check_accessibility(console, "grant-warning")
    start_grant(console, "Team", team.name, f"{team.name}/*")
    console.press("Grant")
    console.assert_text("with other terms. Edit that one.")
