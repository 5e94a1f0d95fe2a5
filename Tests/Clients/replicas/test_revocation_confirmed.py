"""A command that revokes access exits with 0 only when the regions that share the account have confirmed."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from support.admin import admin_json
from support.failover_calls import promote
from support.grants import Person, call, put_grant
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.outdated_data import wait_for_health
from support.regions import AWAY, HOME, share_accounts
from support.release import previous_executable
from support.running import running_regions
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "signin", "exposure", "accessgrants")

SECRET = "shop/db"
SECONDS = 60


@dataclass
class Revocation:
    """`works` tells whether the access still works in the other region."""

    arguments: tuple[str, ...]
    rights: tuple[str, ...]
    works: Callable[[], bool]


def prepare(regions):
    share_accounts(regions)
    for node in regions.nodes:
        admin_json(node, "audit", "enable")
    regions.create_replicated(SECRET, "value")


@pytest.fixture(scope="module")
def pair(tmp_path_factory, provider):
    with running_regions(tmp_path_factory.mktemp("regions")) as regions:
        prepare(regions)
        for node in regions.nodes:
            enable(node, provider)
        yield regions


def run(node, *arguments, by=None):
    variables = node.client_environment()
    if by:
        variables |= {"AWS_ACCESS_KEY_ID": by["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": by["SecretAccessKey"]}
    return conclave(*arguments, **variables)


def reads(node, credentials):
    return outcome(client_with_credentials(node, credentials).get_secret_value, SecretId=SECRET) == "ok"


def person_away(regions, provider, grantee):
    team = new_name("team")
    person = Person(regions.home, provider, team, signs_in=False)
    put_grant(regions.home, Pattern=SECRET, **{grantee: team if grantee == "Team" else person.email})
    regions.wait_until_delivered(regions.home)
    person.sign_in().sign_in(node=regions.away)
    return person, team


def key(regions, _=None):
    credentials = user(regions.home, "secretsmanager:GetSecretValue").credentials
    return Revocation(
        ("access", "key", "revoke", credentials["AccessKeyId"]),
        ("iam:GetAccessKeyLastUsed", "iam:UpdateAccessKey"),
        lambda: reads(regions.away, credentials),
    )


def is_accepted(node, credentials):
    return outcome(client_with_credentials(node, credentials, "sts").get_caller_identity) == "ok"


def root_key(regions, _=None):
    (created,) = admin_json(regions.home, "operator", "account", "root-key", ACCOUNT)
    credentials = {"AccessKeyId": created["access_key_id"], "SecretAccessKey": created["secret_access_key"]}
    arguments = ("operator", "account", "root-key", ACCOUNT, "--disable", created["access_key_id"])
    return Revocation(arguments, ("sts:*",), lambda: is_accepted(regions.away, credentials))


def account(regions, _=None):
    root = new_account_root(regions.home)
    arguments = ("operator", "account", "disable", root.arn.split(":")[4])
    return Revocation(arguments, ("sts:*",), lambda: is_accepted(regions.away, root.credentials))


def user_grant(regions, _=None):
    credentials = user(regions.home).credentials
    grant = ("--user", credentials["UserName"], "--read", SECRET)
    assert run(regions.home, "access", "grant", *grant).returncode == 0
    rights = ("iam:GetUser", "iam:DeleteUserPolicy")
    return Revocation(("access", "revoke", *grant), rights, lambda: reads(regions.away, credentials))


def team_grant(regions, provider):
    person, team = person_away(regions, provider, "Team")
    rights = ("conclave:DeleteAccessGrant", "iam:DeleteRolePolicy")
    return Revocation(
        ("access", "revoke", "--team", team, "--read", SECRET), rights, lambda: person.read(SECRET) == "ok"
    )


def sessions(regions, provider):
    person, _ = person_away(regions, provider, "Team")
    rights = ("conclave:EndSignInSessions",)
    return Revocation(("sign-in", "end", person.email), rights, lambda: person.read(SECRET) == "ok")


def offboarding(regions, provider):
    person, _ = person_away(regions, provider, "Person")
    rights = ("DescribePerson", "ListExposedValues", "EndSignInSessions", "DeleteAccessGrant")
    return Revocation(
        ("access", "offboard", person.email),
        (*(f"conclave:{name}" for name in rights), "iam:DeleteRolePolicy"),
        # A call that needs no grant shows that the session itself has ended.
        lambda: "__type" not in person.call("DescribeOwnAccess"),
    )


def pause(regions):
    regions.region_command(regions.home, "pause", AWAY)
    return lambda: regions.region_command(regions.home, "resume", AWAY)


def cut(regions):
    regions.cut()
    return regions.heal


def unconfirmed(done):
    assert done.returncode == 1 and "this is done here" in done.stderr, done
    regions = [row["region"] for row in json.loads(done.stdout)["unconfirmed_regions"]]
    assert all(f"Region {region} has not confirmed" in done.stderr for region in regions), done
    return regions


def repeat_until_confirmed(command):
    def confirmed():
        done = command()
        return done if json.loads(done.stdout)["confirmed_regions"] else None

    return wait_for(confirmed, SECONDS, "the confirmation", every=0.3)


CASES = [(make, "api") for make in (key, user_grant, team_grant, sessions, offboarding)] + [
    (make, "node") for make in (sessions, offboarding, root_key, account)
]


@pytest.mark.parametrize(
    ("make", "place", "interrupt"),
    [
        pytest.param(make, place, interrupt, marks=() if (make, interrupt) == (key, pause) else LONG)
        for interrupt in (pause, cut)
        for make, place in CASES
    ],
)
def test_a_revocation_fails_until_the_other_region_has_it(pair, provider, make, place, interrupt):
    revocation = make(pair, provider)
    caller = user(pair.home, *revocation.rights).credentials
    pair.wait_until_delivered(pair.home)

    def revoke():
        arguments = (*revocation.arguments, "--format", "json")
        if place == "node":
            return conclave(*arguments, "--data-dir", pair.home.data)
        return run(pair.home, *arguments, by=caller)

    restore = interrupt(pair)
    try:
        assert unconfirmed(revoke()) == [AWAY]
        assert unconfirmed(revoke()) == [AWAY]
        assert revocation.works()
    finally:
        restore()
    done = repeat_until_confirmed(revoke)
    assert not revocation.works()
    assert done.returncode == 0, done


@LONG
@pytest.mark.parametrize("make", [key, user_grant, team_grant, sessions, offboarding])
def test_a_revocation_holds_in_the_other_region_when_its_command_ends(pair, provider, make):
    revocation = make(pair, provider)
    wait_for(revocation.works, SECONDS, "the access")
    done = run(pair.home, *revocation.arguments)
    assert not revocation.works()
    assert done.returncode == 0 and f"Confirmed by {AWAY}." in done.stdout, done


@LONG
def test_a_root_key_that_a_standby_deactivates_still_works_at_home(pair):
    revocation = root_key(pair)
    wait_for(revocation.works, SECONDS, "the key")

    def disable(node):
        return conclave(*revocation.arguments, "--format", "json", "--data-dir", node.data)

    done = disable(pair.away)
    assert unconfirmed(done) == [HOME] and "still active there" in done.stderr
    assert disable(pair.home).returncode == 0
    assert json.loads(disable(pair.away).stdout) == {
        "done": True,
        "confirmed_regions": [HOME],
        "unconfirmed_regions": [],
    }


@LONG
def test_a_region_that_has_left_the_accounts_confirms_nothing(tmp_path):
    with running_regions(tmp_path) as regions:
        prepare(regions)
        revocation, grant = key(regions), user_grant(regions)
        regions.wait_until_delivered(regions.home)
        regions.region_command(regions.away, "accounts", "leave")
        wait_for(lambda: "still active there" in run(regions.home, *revocation.arguments).stderr, SECONDS, "the answer")
        assert revocation.works()
        assert run(regions.away, *revocation.arguments).returncode == 0
        for each in (revocation, grant):
            done = run(regions.home, *each.arguments)
            assert done.returncode == 0 and "Confirmed" not in done.stdout, done


@LONG
def test_without_a_trail_a_repeat_says_where_the_revocation_holds(tmp_path):
    with running_regions(tmp_path, options=("--audit", "false")) as regions:
        share_accounts(regions)
        regions.create_replicated(SECRET, "value")
        grant = user_grant(regions)
        regions.wait_until_delivered(regions.home)
        restore = pause(regions)
        for _ in range(2):
            done = run(regions.home, *grant.arguments)
            assert done.returncode == 1 and f"Region {AWAY} has not confirmed" in done.stderr, done
        restore()
        wait_for(lambda: f"holds in {AWAY} too" in run(regions.home, *grant.arguments).stderr, SECONDS, "the answer")
        assert not grant.works()


@LONG
def test_a_mistyped_revocation_is_not_taken_for_a_repeat(pair):
    name = user(pair.home).credentials["UserName"]
    for arguments in (
        ("access", "revoke", "--team", "mistyped", "--read", SECRET),
        ("access", "revoke", "--user", name, "--read", SECRET),
        ("sign-in", "end", "mistyped@example.org"),
    ):
        restore = pause(pair)
        try:
            assert run(pair.home, *arguments).returncode == 1
        finally:
            restore()
        done = repeat_until_confirmed(lambda arguments=arguments: run(pair.home, *arguments, "--format", "json"))
        assert done.returncode == 1, done


@LONG
def test_the_last_grant_of_a_repository_is_confirmed_after_its_role_is_gone(pair):
    grant = ("--github", f"acme/{new_name('shop')}", "--branch", "main", "--read", SECRET, "--format", "json")
    assert run(pair.home, "access", "grant", *grant).returncode == 0
    restore = pause(pair)
    try:
        for _ in range(2):
            assert unconfirmed(run(pair.home, "access", "revoke", *grant)) == [AWAY]
    finally:
        restore()
    assert repeat_until_confirmed(lambda: run(pair.home, "access", "revoke", *grant)).returncode == 0


@LONG
def test_a_search_for_a_key_is_incomplete_if_another_region_has_served_its_session(pair):
    credentials = user(pair.home, "secretsmanager:*").credentials
    pair.wait_until_delivered(pair.home)
    search = ("audit", "search", "--principal", credentials["AccessKeyId"])
    assert run(pair.home, *search).returncode == 0
    client_with_credentials(pair.away, credentials, "sts").get_session_token()
    done = run(pair.home, *search)
    assert done.returncode == 2 and f"Records of region {AWAY} may be missing" in done.stderr, done


@LONG
def test_the_standby_ends_the_sessions_of_the_primary(pair, provider):
    person, _ = person_away(pair, provider, "Team")
    person.sign_in(node=pair.home)
    done = conclave("sign-in", "end", person.email, "--data-dir", pair.away.data)
    assert done.returncode == 0 and "Ended 3 sessions" in done.stdout, done
    assert person.read(SECRET) != "ok"
    (record,) = admin_json(pair.home, "audit", "export", "--action", "EndSignInSessions", "--since", "1h")[-1:]
    assert record["additionalEventData"] == {"person": person.email, "subject": person.subject, "region": AWAY}


@LONG
def test_offboarding_names_a_region_that_has_a_request_or_an_unknown_session(pair, provider):
    person = Person(pair.home, provider, signs_in=False)
    put_grant(pair.home, Person=person.email, Pattern=SECRET, Approvers="leads")
    pair.wait_until_delivered(pair.home)
    person.sign_in(node=pair.away).request(SECRET)

    def offboard(node):
        return conclave("access", "offboard", person.email, "--format", "json", "--data-dir", node.data)

    assert unconfirmed(offboard(pair.home)) == [AWAY]
    assert json.loads(offboard(pair.away).stdout)["confirmed_regions"] == [HOME]
    assert "__type" in person.call("DescribeOwnAccess")
    done = offboard(pair.home)
    assert done.returncode == 0, done
    asked = call(pair.home, user(pair.home).credentials, "ConfirmRevocation", OffboardedNames=[person.email])
    assert "conclave:DescribePerson" in json.dumps(asked)


@LONG
def test_every_node_can_ask_and_a_former_primary_confirms_only_after_its_rejoin(tmp_path):
    with running_regions(tmp_path) as regions:
        prepare(regions)
        regions.region_command(regions.home, "standby", "add", AWAY)
        regions.wait_until_delivered(regions.home)
        grant = user_grant(regions)
        regions.wait_until_delivered(regions.home)
        regions.home.kill()
        promote(regions)

        def revoke(node=regions.away):
            return run(node, *grant.arguments, "--format", "json")

        assert unconfirmed(revoke()) == [HOME]
        regions.start(regions.home)
        wait_for_health(regions.home, 503)
        wait_for(lambda: "has not rejoined" in revoke().stderr, SECONDS, "the former primary's answer")
        regions.region_command(regions.home, "rejoin", AWAY, "--accept-data-loss")
        assert repeat_until_confirmed(revoke).returncode == 0
        follower = regions.join(regions.away)
        assert repeat_until_confirmed(lambda: revoke(follower)).returncode == 0


@LONG
def test_a_standby_of_the_last_release_confirms_by_its_queue(tmp_path):
    with running_regions(tmp_path, away_binary=previous_executable()) as regions:
        prepare(regions)
        revocation = key(regions)
        wait_for(revocation.works, SECONDS, "the key")
        restore = pause(regions)
        assert unconfirmed(run(regions.home, *revocation.arguments, "--format", "json")) == [AWAY]
        restore()
        assert (
            repeat_until_confirmed(lambda: run(regions.home, *revocation.arguments, "--format", "json")).returncode == 0
        )
        assert not revocation.works()


@LONG
def test_a_search_finds_the_older_sessions_of_another_region_whatever_its_filter(tmp_path):
    with running_regions(tmp_path, away_binary=previous_executable()) as regions:
        prepare(regions)
        credentials = user(regions.home, "secretsmanager:*").credentials
        regions.wait_until_delivered(regions.home)
        session = client_with_credentials(regions.away, credentials, "sts").get_session_token()["Credentials"]
        assert reads(regions.away, session)

        def search(expected):
            filters = ("--principal", credentials["AccessKeyId"], "--action", "GetSecretValue", "--since", "1h")
            done = run(regions.home, "audit", "search", *filters)
            return done.returncode == 2 and expected in done.stderr

        wait_for(lambda: search("it runs an older release"), SECONDS, "the gap")
        regions.away.stop()
        regions.away.binary = regions.home.binary
        regions.start(regions.away)
        wait_for(lambda: search("it has served such calls"), SECONDS, "the session")


@LONG
def test_a_node_of_the_last_release_confirms_nothing(tmp_path):
    old = previous_executable()
    with running_regions(tmp_path, home_binary=old, away_binary=old) as regions:
        prepare(regions)
        arguments = (*key(regions).arguments, "--format", "json")
        assert unconfirmed(run(regions.home, *arguments)) == [AWAY]
        alone = regions.add_cluster("ap-south-1")
        alone.stop()
        alone.binary = old
        alone.data = alone.directory / "old"
        alone.init("--peer-listen", alone.options[-1])
        regions.start(alone)
        assert run(alone, "access", "key", "revoke", user(alone).credentials["AccessKeyId"]).returncode == 0
        narrow = user(alone, "iam:GetAccessKeyLastUsed", "iam:UpdateAccessKey").credentials
        done = run(alone, "access", "key", "revoke", user(alone).credentials["AccessKeyId"], by=narrow)
        assert done.returncode == 1 and "If there is no other region, nothing is left to do" in done.stderr, done


def test_a_key_revokes_itself_in_a_single_region(node):
    credentials = user(node, "iam:GetAccessKeyLastUsed", "iam:UpdateAccessKey").credentials
    done = run(node, "access", "key", "revoke", credentials["AccessKeyId"], "--format", "json", by=credentials)
    assert done.returncode == 0 and "unconfirmed_regions" not in done.stdout, done
