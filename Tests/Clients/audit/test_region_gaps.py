"""Which other regions are a gap in a report from the audit trail. test_audit_gaps.py runs every reader on one."""

from __future__ import annotations

import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import AUDITED
from support.cluster import Cluster
from support.failover_calls import create, error_of, populate, promote, wait_for_replicas
from support.keys import new_account_root
from support.marks import LONG
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.remote import run_remote
from support.review import as_root, moment, on_node, report
from support.standby import wait_for_value
from support.switch_over import add_rule, switch_over
from support.trail_gaps import prune_trail
from support.waiting import wait_for

pytestmark = [pytest.mark.about("audit", "replicas"), LONG]

USAGE = ("secret", "usage")


class OneWayRegions(Regions):
    """The primary cannot dial its standby."""

    def pair(self, one, other):
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text(self.region_command(one, "token", "create"))
        options = ("--endpoint", one.options[-1], "--own-endpoint", "none", "--token-file", token)
        self.region_command(other, "add", one.region, *options)


@pytest.fixture
def make_regions(tmp_path, request):
    def make(kind=Regions, **options):
        regions = kind(tmp_path, options=("--audit", "true"), **options)
        request.addfinalizer(regions.end)
        for node in regions.nodes:
            request.addfinalizer(node.kill)
        return regions

    return make


def gaps(node, *words):
    """Returns the reason for each region that the command names, and checks its exit status."""
    done = on_node(node)(*words)
    found = dict(re.findall(r"Records of region (\S+) may be missing: (.*)\. Ask there too", done.stderr))
    assert done.returncode == (2 if found else 0), done
    return found


def wait_for_no_gap(node, *words):
    wait_for(lambda: not gaps(node, *words), ARRIVES_SECONDS, "the other region's answer")


@pytest.mark.parametrize("kind", [Regions, OneWayRegions])
def test_only_calls_on_the_names_and_in_the_period_count(make_regions, kind):
    regions = make_regions(kind)
    home, away = regions.home, regions.away
    share_accounts(regions)
    moved = populate(regions)
    for name in ("app/idle", "other/own"):
        create(home, name)
    wait_for_replicas(away, "app/idle")

    start = moment()
    home.client().put_secret_value(SecretId="app/db", SecretString="2")
    regions.wait_until_delivered(home)
    for command in (("standby", "check", AWAY), ("compare", AWAY)):
        assert "Usage:" not in on_node(home)("region", *command).stderr
    away.client().get_secret_value(SecretId="other/own")
    away.client(service="ssm").get_parameter(Name="/other/own")
    for words in (USAGE, (*USAGE, "ssm:/"), ("audit", "search"), ("access", "who-can", "app/")):
        assert not gaps(home, *words, "--since", start)

    before = moment()
    moved.client().get_secret_value(SecretId="app/db")
    arn = home.client(service="ssm").get_parameter(Name="/app/db")["Parameter"]["ARN"]
    assert not gaps(home, *USAGE, arn, "--since", start)
    away.client(service="ssm").get_parameter(Name="/app/db")
    after = moment()
    served = {AWAY: "it has served such calls"}
    for name in ("app/db", "app/", "*", "ssm:/app/db", arn, home.client().describe_secret(SecretId="app/db")["ARN"]):
        for command in (USAGE, ("audit", "search", "--secret")):
            selection = name + "*" if name.endswith("/") else name
            assert gaps(home, *command, selection, "--since", start) == served, (command, name)
    for name in ("app/idle", "ssm:/app/idle", "other/"):
        assert not gaps(home, *USAGE, name, "--since", start)
    assert not gaps(home, *USAGE, "--since", start, "--until", before) and not gaps(home, *USAGE, "--since", after)
    assert not gaps(home, *USAGE, "--since", start, "--principal", "nobody")
    stranger = run_remote(home, new_account_root(home), "audit", "search", "--since", start)
    assert stranger.returncode == 0, stranger

    # The standby's own names are complete there, and its replicas never are.
    assert not gaps(away, *USAGE, "other/")
    assert "it is the home" in gaps(away, *USAGE, "app/idle")[HOME]
    assert "it is the home" in gaps(away, "access", "who-can", "other/")[HOME]
    # A failover call counts whatever it names.
    start = moment()
    assert error_of(moved, "ListSecrets", {}) is None
    assert gaps(home, "audit", "search", "--since", start) == served


def test_unused_lists_only_what_no_region_has_read(make_regions):
    regions = make_regions()
    share_accounts(regions)
    add_rule(regions, "prod/read", "prod/probe")
    create(regions.home, "dev/idle")
    run = as_root(regions.home)
    assert report(run, *USAGE, "prod/read", "--unused") == {"secrets": [report(run, *USAGE, "prod/read")["secrets"][0]]}

    regions.away.client().get_secret_value(SecretId="prod/read")
    found = report(run, *USAGE, "prod/", "dev/", "--unused", status=2)
    assert [secret["name"] for secret in found["secrets"]] == ["dev/idle"] and found["is_complete"] is False
    assert not report(run, *USAGE, "prod/read", status=2)["secrets"][0]["unused"]
    assert "Last read: unknown" in run(*USAGE, "prod/read").stdout


def test_a_region_that_cannot_vouch_is_a_gap(make_regions):
    regions = make_regions()
    home, away = regions.home, regions.away
    share_accounts(regions)
    add_rule(regions, "prod/db", "prod/probe")
    create(home, "dev/db")
    question = (*USAGE, "prod/db")

    regions.cut()
    assert gaps(home, *question) == {AWAY: "it does not answer"}
    assert not gaps(home, *USAGE, "dev/db")
    assert not gaps(home, *question, "--since", "20d", "--until", "10d")
    regions.heal()
    wait_for_no_gap(home, *question)

    # A crash loses no read.
    away.client().get_secret_value(SecretId="prod/db")
    away.kill()
    regions.start(away)
    wait_for(lambda: "has served" in gaps(home, *question)[AWAY], ARRIVES_SECONDS, "the standby's answer")

    start = moment()
    assert not gaps(home, *question, "--since", start)
    away.stop()
    away.options[away.options.index("--audit") + 1] = "false"
    regions.start(away)
    wait_for(
        lambda: "trail is incomplete" in gaps(home, *question, "--since", start)[AWAY], ARRIVES_SECONDS, "its answer"
    )


def test_a_replica_on_request_counts_after_it_and_its_region_are_removed(make_regions):
    regions = make_regions()
    home, away = regions.home, regions.away
    for node in regions.nodes:
        node.client().create_secret(Name="same", SecretString="x")
    away.client().get_secret_value(SecretId="same")
    regions.create_replicated("shared", "1")
    assert not gaps(home, *USAGE) and not gaps(away, "access", "who-can", "sa*")

    away.client().get_secret_value(SecretId="shared")
    assert AWAY in gaps(home, *USAGE)
    home.client().remove_regions_from_replication(SecretId="shared", RemoveReplicaRegions=[AWAY])
    wait_for_value(away, "shared", None)
    regions.wait_until_delivered(home)
    assert AWAY in gaps(home, *USAGE, "shared") and not gaps(home, *USAGE, "same")

    regions.region_command(home, "remove", AWAY)
    assert "it was paired until" in gaps(home, *USAGE, "shared")[AWAY]
    assert "it was paired until" in gaps(home, *USAGE)[AWAY] and not gaps(home, *USAGE, "same")
    assert not gaps(home, *USAGE, "--since", moment())
    assert not gaps(home, *USAGE, "--since", "20d", "--until", "10d")


def test_a_removed_region_counts_only_for_what_it_may_have_had(make_regions):
    regions = make_regions()
    home, away = regions.home, regions.away
    start = moment()
    create(home, "dev/db")
    sign_ins = ("audit", "search", "--action", "SignIn", "--since", start)
    regions.region_command(home, "remove", AWAY)
    assert not gaps(home, *USAGE, "--unused") and not gaps(home, *sign_ins)

    regions.region_command(away, "remove", HOME)
    regions.pair(home, away)
    share_accounts(regions)
    add_rule(regions, "prod/db")
    for node, other in ((home, AWAY), (away, HOME)):
        regions.region_command(node, "remove", other)
        assert other in gaps(node, *sign_ins)
        # A rule also covers the names that only the other region has seen.
        for name in ("prod/db", "prod/unseen", "ssm:/prod/unseen"):
            assert other in gaps(node, "audit", "search", "--secret", name, "--since", start), name
    assert not gaps(home, *USAGE, "dev/db", "--unused")
    assert "ask about a later period" in on_node(home)(*USAGE, "--unused").stderr
    assert not gaps(home, *USAGE, "--unused", "--since", moment())


@pytest.mark.parametrize("loss", ["pruned", "switched off", None])
def test_a_removed_region_counts_if_the_trail_cannot_tell_what_it_had(make_regions, loss):
    regions = make_regions()
    home = regions.home
    create(home, "db")
    if loss == "pruned":
        prune_trail(home)
    assert on_node(home)("audit", "enable").returncode == 0
    home.stop()
    # The flag would override the switch.
    del home.options[home.options.index("--audit") : home.options.index("--audit") + 2]
    home.start(same_port=True)
    if loss == "switched off":
        for verb in ("disable", "enable"):
            assert on_node(home)("audit", verb).returncode == 0
    time.sleep(1)
    start = moment()
    regions.region_command(home, "remove", AWAY)
    assert (AWAY in gaps(home, *USAGE, "db", "--since", start)) == bool(loss)


def test_every_pattern_that_finds_a_read_in_the_standby_is_a_gap(make_regions):
    regions = make_regions()
    share_accounts(regions)
    populate(regions)
    start = moment()
    regions.away.client(service="ssm").get_parameter(Name="/app/db")
    for pattern in (
        "arn:aws:*:*:*:parameter/app/*",
        "arn:aws:s?m:*:*:parameter/app/db",
        "*:parameter/app/db",
        "arn:*",
        "arn:*:parameter/*",
        f"arn:aws:ssm:{HOME}:*",
        f"*:{HOME}:*:parameter/app/db",
    ):
        assert AWAY in gaps(regions.home, "audit", "search", "--since", start, "--secret", pattern), pattern
    for pattern in ("*:parameter/other/*", "*:secret:app/*", "arn:aws:kms:*:*:key/*"):
        assert not gaps(regions.home, "audit", "search", "--since", start, "--secret", pattern), pattern


def test_a_search_for_a_name_that_another_region_has_served_needs_no_period(make_regions):
    regions = make_regions()
    regions.create_replicated("db", "1")
    regions.away.client().get_secret_value(SecretId="db")
    search = ("audit", "search", "--action", "GetSecretValue")
    assert gaps(regions.home, *search, "--secret", "db") == {AWAY: "it has served such calls"}
    assert on_node(regions.home)(*search).returncode == 0
    assert not gaps(regions.home, *search, "--secret", "unshared")


def test_a_question_without_a_period_gets_a_note_if_a_region_does_not_answer(make_regions):
    regions = make_regions()
    regions.create_replicated("db", "1")
    run = on_node(regions.home)
    assert not run("audit", "search").stderr
    regions.away.pause()
    try:
        done = run("audit", "search")
    finally:
        regions.away.resume()
    assert done.returncode == 0 and f"Records of region {AWAY} may be missing" in done.stderr, done


def test_a_question_without_a_period_misses_no_replica_among_many(make_regions):
    regions = make_regions()
    client = regions.home.client()
    names = [f"db-{number:04}" for number in range(1_010)]
    with ThreadPoolExecutor(8) as pool:
        replicas = {"SecretString": "1", "AddReplicaRegions": [{"Region": AWAY}]}
        list(pool.map(lambda name: client.create_secret(Name=name, **replicas), names))
    regions.wait_until_delivered(regions.home)
    regions.away.client().get_secret_value(SecretId=names[-1])
    search = ("audit", "search", "--secret", names[-1])
    wait_for(lambda: "it has served" in on_node(regions.home)(*search).stderr, ARRIVES_SECONDS, "the note")


@pytest.mark.parametrize("is_planned", [True, False])
def test_each_period_has_its_home(make_regions, is_planned):
    regions = make_regions()
    home, away = regions.home, regions.away
    share_accounts(regions)
    add_rule(regions, "prod/db", "prod/probe")
    question = (*USAGE, "prod/db")
    start, before = moment(), moment()
    if is_planned:
        assert switch_over(home, away).returncode == 0
    else:
        home.kill()
        promote(regions)
        assert gaps(away, *question, "--since", moment()) == {HOME: "it does not answer"}
        regions.start(home)
        wait_for(
            lambda: on_node(home)("region", "rejoin", AWAY, "--accept-data-loss").returncode == 0, 60, "the rejoin"
        )
    after = moment()

    wait_for_no_gap(away, *question, "--since", after)
    assert "it was the home" in gaps(away, *question)[HOME]
    assert "it was the home" in gaps(away, *question, "--since", start, "--until", before)[HOME]
    assert "it is the home" in gaps(home, *question, "--since", after)[AWAY]
    wait_for_no_gap(home, *question, "--since", start, "--until", before)


def test_every_node_reaches_the_other_region_also_after_an_election(tmp_path, request, make_regions):
    regions = make_regions(names=("ap-south-1", AWAY))
    cluster = Cluster(tmp_path / "cluster", options=AUDITED)
    request.addfinalizer(cluster.end)
    leader, followers = cluster.start(3).leader_and_others()
    regions.pair(leader, regions.away)
    leader.client().create_secret(Name="db", SecretString="1", AddReplicaRegions=[{"Region": AWAY}])
    regions.wait_until_delivered(leader)
    for node in cluster.nodes:
        assert not gaps(node, *USAGE, "db")

    regions.away.client().get_secret_value(SecretId="db")
    for node in cluster.nodes:
        assert gaps(node, *USAGE, "db") == {AWAY: "it has served such calls"}
    leader.kill()
    for node in followers:
        wait_for(lambda node=node: "has served" in gaps(node, *USAGE, "db")[AWAY], ARRIVES_SECONDS, "a new link")
