"""An application's tab "Tokens and access": its readers, and the creation and revocation of tokens."""

import json
import re

import pytest
from balancer import Balancer
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect
from rotating import begin_rotation, finish_rotation

from support.app_tokens import Token, create_token, with_token
from support.grants import access, put_grant
from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT, new_name, new_value
from support.regions import AWAY, HOME, Regions, share_accounts
from support.waiting import wait_for


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


@pytest.fixture
def app(sm):
    """The name of an application with the variable API_KEY in dev and prod, whose value is the environment's name."""
    name = new_name("shop")
    for environment in "dev", "prod":
        sm.create_secret(Name=f"{environment}/{name}/API_KEY", SecretString=environment)
    return name


def open_tab(console, *folders, key=None):
    console.load("environments", "access", folders=" ".join(folders))
    console.expand("Use an access key")
    return console.sign_in(key)


def take_token(console):
    console.press("Copy token")
    token = console.clipboard()
    assert Token.parse(token).secret not in console.page.content()
    console.press("Close")
    return token


def api_key(token, *options):
    return with_token(token, "run", *options, "--", "printenv", "API_KEY").stdout.strip()


def key_states(iam, user):
    return {key["AccessKeyId"]: key["Status"] for key in iam.list_access_keys(UserName=user)["AccessKeyMetadata"]}


def operations(console):
    calls = [each for each in console.requests if each.method == "POST"]
    return [each.headers.get("x-amz-target", each.post_data.split("&")[0]) for each in calls]


def test_token_reads_one_environment_until_it_is_revoked(console, node, app):
    folder = f"prod/{app}/"
    open_tab(console, f"dev/{app}/", folder).press(f"Create token for {folder}", "Create token")
    text = take_token(console)
    token, expected = Token.parse(text), Token.parse(create_token(node))
    assert (token.region, token.endpoints, token.cas) == (expected.region, expected.endpoints, expected.cas)
    assert f"user/{app}-prod" in with_token(text, "whoami").stdout
    assert api_key(text, "--prefix", folder) == "prod"
    assert with_token(text, "secret", "get", f"dev/{app}/API_KEY").returncode != 0

    access(node, "grant", "--user", f"{app}-prod", "--read", "elsewhere/*")
    console.press(f"Revoke {token.key_id}")
    console.assert_text("read on elsewhere/*", "change the secrets that it has read")
    console.press("Revoke")
    expect(console.row(token.key_id)).to_contain_text("Revoked")
    assert with_token(text, "whoami").returncode != 0
    console.follow(f"Its calls: {token.key_id}")
    console.assert_text(f"{folder}API_KEY")


@LONG
def test_token_reads_a_json_application_and_a_rotating_secret(window, node, sm):
    name = new_name("site")
    sm.create_secret(Name=f"prod/{name}", SecretString=json.dumps({"API_KEY": "member"}))
    sm.create_secret(Name=f"prod/{name}-admin", SecretString=new_value())
    console = open_tab(window(), f"prod/{name}/")
    console.press(f"Create token for prod/{name}/")
    check_accessibility(console, "token-dialog")
    console.press("Create token")
    console.assert_text(f"conclave run --secret prod/{name} --names keep --restart -- ./app")
    check_accessibility(console, "token-result")
    token = take_token(console)
    expect(console.row(f"{name}-prod")).to_contain_text("The only secret")
    assert api_key(token, "--secret", f"prod/{name}") == "member"
    assert with_token(token, "secret", "get", f"prod/{name}-admin").returncode != 0
    finish_rotation(node, begin_rotation(node, f"prod/{name}/API_KEY"))
    assert api_key(token, "--prefix", f"prod/{name}/") == "rotated"


@LONG
def test_existing_user_is_reviewed_before_anything_changes(window, node, iam, app):
    user, folder = f"{app}-prod", f"prod/{app}/"
    old, kept = (Token.parse(create_token(node, user=user)).key_id for _ in range(2))
    iam.attach_user_policy(UserName=user, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    console = open_tab(window(), folder)
    console.press(f"Create token for {folder}")
    for label, bad, message in ("User", HOSTILE, "name is not valid"), ("Addresses", "http://x", "is not valid"):
        good = console.control(label, "textbox").input_value()
        console.enter(label, bad)
        console.press("Create token")
        console.assert_text(message)
        console.enter(label, good)
    console.press("Create token")
    console.assert_text("has two active keys")
    access(node, "key", "revoke", old)
    console.press("Create token")
    console.assert_text("exists already", "AdministratorAccess", f"key {kept} can then read {folder}* too")
    check_accessibility(console, "token-existing-user")
    console.press("Create token")

    def agree():
        console.tick("Use this existing user")
        console.tick(f"Delete the revoked key {old}, since a user can have only two")
        console.press("Create token")

    access(node, "grant", "--user", user, "--read", "meanwhile/*")
    agree()
    console.assert_text("exists already", "meanwhile/*")
    assert key_states(iam, user) == {old: "Inactive", kept: "Active"}
    assert len(iam.list_user_policies(UserName=user)["PolicyNames"]) == 1
    agree()
    new = Token.parse(take_token(console)).key_id
    assert key_states(iam, user) == {kept: "Active", new: "Active"}
    iam.detach_user_policy(UserName=user, PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")


@LONG
def test_key_whose_answer_was_lost_is_listed_even_in_an_empty_environment(window, iam, app):
    folder = f"staging/{app}/"
    console = open_tab(window(), folder)
    console.assert_text("This list may be incomplete", "policies were not checked")

    def lose_answer(route):
        if "Action=CreateAccessKey" not in (route.request.post_data or ""):
            return route.fallback()
        route.fetch()
        return route.fulfill(status=504, content_type="text/html", body="Gateway Timeout")

    console.page.route(f"{console.node.endpoint}/", lose_answer)
    console.press(f"Create token for {folder}", "Create token")
    console.assert_text("may have created a key")
    expect(console.page.get_by_text("This node does not answer")).to_have_count(0)
    console.press("Cancel")
    (lost,) = key_states(iam, f"{app}-staging")
    console.press(f"Revoke {lost}", "Revoke")
    expect(console.row(lost)).to_contain_text("Revoked")


@LONG
def test_readers_through_patterns_policies_and_single_secrets_are_listed(window, node, sm, iam, app, user):
    folder = f"prod/{app}/"
    arn = sm.create_secret(Name=f"{folder}DATABASE_URL", SecretString=new_value())["ARN"]
    create_token(node, "--read", f"*/{app}/*", user=f"{app}-wide")
    by_policy = user(document("secretsmanager:GetSecretValue", Resource=arn))["UserName"]
    named = iam.create_user(UserName=f"{app}-named")["User"]["Arn"]
    policy = document("secretsmanager:GetSecretValue", Resource="*", Principal={"AWS": named})
    sm.put_resource_policy(SecretId=arn, ResourcePolicy=policy)
    put_grant(node, Team=HOSTILE, Pattern=f"{folder}API_KEY")
    put_grant(node, Team="on-call", Pattern=f"{folder}*", Approvers="platform")
    access(node, "grant", "--github", "acme/shop", "--branch", "main", "--read", f"{folder}*")
    console = open_tab(window(), f"dev/{app}/", folder)
    card = console.active_area.locator(".card").last
    for who, what in {
        f"{app}-wide": "All 2 secrets",
        by_policy: f"{folder}DATABASE_URL",
        f"{app}-named": "No keys",
        HOSTILE: f"{folder}API_KEY",
        "on-call": "Conditional",
        "Role of jobs": "acme/shop",
    }.items():
        expect(card.get_by_role("row").filter(has_text=who)).to_contain_text(what)
    console.assert_text("Last use: None recorded")
    console.assert_no_text("may be incomplete")
    check_accessibility(console, "tokens-and-access")

    limited = user(document(["conclave:ListSecretAccess", "secretsmanager:DescribeSecret"], Resource="*"))
    console = open_tab(window(), folder, key=limited)
    console.assert_text("This list may be incomplete", "You may not see its keys", "send this to an administrator")


@LONG
def test_calls_do_not_grow_with_users_or_applications(window, node, sm, app):
    # The application's own user is on the first page, although its name sorts last.
    create_token(node, "--read", f"prod/{app}/*", user=f"zz-{app}")

    def calls_after_adding(count):
        for _ in range(count):
            create_token(node, "--read", f"*/{app}/*")
            sm.create_secret(Name=f"prod/{new_name(app)}/API_KEY", SecretString="x")
        console = open_tab(window(), f"prod/{app}/")
        console.assert_text("Page 1", f"zz-{app}")
        return sorted(each for each in operations(console) if "ListMissingRights" not in each)

    assert calls_after_adding(11) == calls_after_adding(11)


@LONG
def test_person_with_a_team_grant_is_told_what_to_ask_for(window, node, provider, app):
    put_grant(node, Team=app, Right="write", Pattern=f"dev/{app}/*")
    provider.add_person(app, groups=[app])
    console = window().load().sign_in_as(provider, app)
    console.go("secrets", f"dev/{app}/API_KEY")
    console.requests.clear()
    console.follow("a token for the application")
    console.assert_text("You may not see who else", "An administrator creates it", f"dev/{app}/*", f"Team {app}")
    console.assert_no_text("Audit trail of")
    console.assert_no_text("To give a team access")
    console.assert_not_offered(f"Create token for dev/{app}/", "iam:CreateAccessKey")
    assert not [each for each in operations(console) if "ListSecretAccess" in each or each.startswith("Action=")]
    check_accessibility(console, "tokens-for-a-developer")
    console.press(f"Copy the request for dev/{app}/")
    administrator = window()
    administrator.page.goto(console.clipboard().split()[-1])
    administrator.expand("Use an access key")
    administrator.sign_in().press(f"Create token for dev/{app}/")


@LONG
def test_page_of_a_user_creates_a_token_without_a_grant(window, node, iam, app):
    create_token(node, "--read", f"dev/{app}/*", user=app)
    console = open_tab(window(), f"dev/{app}/")
    console.follow(app)
    console.press("Create token")
    console.assert_text(f"read on dev/{app}/*")
    console.press("Create token")
    assert api_key(take_token(console), "--prefix", f"dev/{app}/") == "dev"
    assert len(iam.list_user_policies(UserName=app)["PolicyNames"]) == 1


@LONG
def test_token_names_all_nodes_or_only_the_proxy(window, cluster):
    first = cluster.nodes[0]
    with Balancer(cluster) as balancer:
        for origin, others in (first.endpoint, cluster.nodes[1:]), (balancer.endpoint, []):
            console = window(first)
            console.page.goto(f"{origin}/console#/secrets?folder={new_name('app')}/")
            console.sign_in().follow("Tokens and access")
            console.active_area.get_by_role("button", name="Create token for").click()
            console.press("Create token")
            token = take_token(console)
            head, *rest = Token.parse(token).endpoints
            assert (head, sorted(rest)) == (origin, sorted(node.endpoint for node in others))
            assert ACCOUNT in with_token(token, "whoami").stdout


@LONG
def test_token_under_a_standby_rule_has_only_the_name_that_moves(window, tmp_path, request):
    regions = Regions(tmp_path)
    request.addfinalizer(regions.end)
    share_accounts(regions)
    home, away = regions.nodes
    home.client().create_secret(Name="prod/shop/API_KEY", SecretString="prod")
    regions.region_command(home, "standby", "add", AWAY)
    console = window(home).load("environments", "access", folders="prod/shop/").sign_in()
    console.press("Create token for prod/shop/")
    console.assert_text("does not follow a failover")
    name = f"https://localhost:{home.port}"
    console.enter("Addresses", f"{name}, {home.endpoint}")
    console.assert_text(f"The token has only {name}")
    console.press("Create token")
    text = take_token(console)
    token, expected = Token.parse(text), Token.parse(create_token(home, "--endpoint-url", f"{name},{home.endpoint}"))
    assert (token.endpoints, token.cas) == ([name], expected.cas) and len(token.cas) == 2
    options = ("--prefix", "prod/shop/", "--endpoint-url", away.endpoint)
    wait_for(lambda: api_key(text, *options) == "prod", 60, "the key and the secret in the standby", every=0.2)

    console = window(away).load("environments", "access", folders="prod/shop/")
    console.sign_in({"AccessKeyId": home.access_key_id, "SecretAccessKey": home.secret_access_key})
    console.assert_text(f"This account is managed in {HOME}", token.key_id)
    console.assert_no_text("Create token")
    console.assert_no_text("Revoke")


@LONG
def test_token_from_before_a_json_secret_reads_it_or_stays_in_view(window, node, sm):
    app = new_name("shop")
    sm.create_secret(Name=f"dev/{app}", SecretString='{"API_KEY": "dev"}')
    console = open_tab(window(), f"dev/{app}/", f"prod/{app}/")
    console.press(f"Create token for prod/{app}/", "Create token")
    console.assert_text(f"conclave run --secret prod/{app} --")
    token = take_token(console)
    # The name keeps the user on the first page, before those to whom other tests have given all of prod/.
    folder_only = Token.parse(create_token(node, "--read", f"prod/{app}/*", user=new_name("a0"))).key_id
    sm.create_secret(Name=f"prod/{app}", SecretString='{"API_KEY": "prod"}')
    assert api_key(token, "--secret", f"prod/{app}") == "prod"
    console.go("environments", "access", folders=f"prod/{app}/")
    expect(console.row(folder_only)).to_contain_text("None of these secrets yet")


@LONG
def test_token_for_a_whole_environment_warns_of_the_applications_in_it(window, app):
    console = open_tab(window(), "prod/")
    console.press("Create token for prod/")
    console.assert_text("The token also reads prod/shop", "only one application")


@LONG
def test_replacement_adds_no_right_and_leads_on_to_revoking_the_old_key(window, node, iam, app):
    folder = f"prod/{app}/"
    old = create_token(node, "--read", f"{folder}API_KEY", user=app)
    old_id, policies = Token.parse(old).key_id, iam.list_user_policies(UserName=app)["PolicyNames"]
    console = open_tab(window(), folder)
    console.press(f"Replace {old_id}", "Create token")
    console.assert_text(f"revoke the old key {old_id}")
    check_accessibility(console, "token-replacement")
    new = take_token(console)
    console.assert_text("Two keys are active", "Created: ")
    expect(console.row(old_id).get_by_role("button", name="Replace")).to_have_count(0)
    check_accessibility(console, "token-two-keys")
    assert iam.list_user_policies(UserName=app)["PolicyNames"] == policies
    assert api_key(old, "--prefix", folder) == api_key(new, "--prefix", folder) == "prod"

    console.press(f"Revoke {old_id}")
    expect(console.active_area.locator("dt")).to_have_text(["User", "Created", "Last use"])
    check_accessibility(console, "token-revocation")
    console.press("Revoke")
    expect(console.row(old_id)).to_contain_text("Revoked")
    assert key_states(iam, app) == {old_id: "Inactive", Token.parse(new).key_id: "Active"}
    console.follow(f"Audit trail of {folder}")
    console.assert_text(f"{app} read")


@LONG
def test_home_has_a_revocation_but_no_grant_that_changed_nothing(window, node, app):
    first, _ = (Token.parse(create_token(node, "--read", f"prod/{app}/*", user=app)).key_id for _ in range(2))
    access(node, "key", "revoke", first)
    console = window().load()
    console.expand("Use an access key")
    console.sign_in()
    console.assert_text(f"revoked an access key of the user {app}", f"gave the user {app} read")
    console.assert_no_text("unchanged")


@LONG
def test_role_counts_as_a_rotation_only_with_its_path_name_and_trust(window, node, sm, iam):
    arn = sm.create_secret(Name="prod/till/DB", SecretString=new_value())["ARN"]
    functions, people = {"Service": "lambda.amazonaws.com"}, {"AWS": ACCOUNT}
    roles = {
        f"prod-till-DB{arn[-7:]}": ("/conclave-functions/", functions, "The rotation of DB"),
        f"prod-till-DB{arn[-7:]}-000001": ("/", functions, None),
        f"prod-till-DB{arn[-7:]}-000002": ("/conclave-functions/", people, None),
        "prod-till-DB-AbCdEf": ("/conclave-functions/", functions, None),
    }
    for function, (path, trusted, _) in roles.items():
        name, trust = f"{function}@{node.region}", document("sts:AssumeRole", Principal=trusted)
        iam.create_role(RoleName=name, Path=path, AssumeRolePolicyDocument=trust)
        access(node, "grant", "--role", name, "--read", "prod/till/*")
    console = open_tab(window(), "prod/till/")
    for function, (_, _, title) in roles.items():
        expect(console.row(f"{function}@").locator("td").first).to_have_text(re.compile(f"^{title or function}"))


@LONG
def test_revoking_a_key_names_a_region_that_has_not_confirmed(window, tmp_path, request):
    regions = Regions(tmp_path)
    request.addfinalizer(regions.end)
    share_accounts(regions)
    regions.home.client().create_secret(Name="prod/shop/API_KEY", SecretString="prod")
    console = window(regions.home).load("environments", "access", folders="prod/shop/").sign_in()
    console.press("Create token for prod/shop/", "Create token")
    token = Token.parse(take_token(console))
    regions.region_command(regions.home, "pause", AWAY)
    console.press(f"Revoke {token.key_id}", "Revoke")
    console.assert_text("This is done here", f"may still work in {AWAY}", "its link is paused")
    regions.region_command(regions.home, "resume", AWAY)
    regions.wait_until_delivered(regions.home)
    console.press("Revoke")
    console.assert_text("The key is revoked.")
