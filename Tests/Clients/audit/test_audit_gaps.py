"""No reader of the audit trail gives an all-clear if records are missing."""

from __future__ import annotations

import re
import subprocess
import time
from types import SimpleNamespace

import pytest

from support.admin import admin_json
from support.audit import AUDITED
from support.cluster import Cluster
from support.copies import OldSnapshot
from support.exposure import administrator
from support.failover_calls import error_of, promote
from support.findings import WATCHED, finding_log_lines, finding_metric, findings_with_code, wait_for_no_finding
from support.keys import user
from support.marks import LONG
from support.metrics import metrics
from support.node import REPOSITORY, executable, plain_environment, with_options
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.sign_in import enable
from support.trail_gaps import prune_trail
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit", "exposure")

SECRET = "prod/stripe"
# Commands that ask about a period, which must exit with 2.
WITH_PERIOD = [
    ("audit", "search", "--secret", SECRET, "--since", "30d"),
    ("audit", "export", "--secret", SECRET, "--since", "30d"),
    ("secret", "usage", SECRET),
    ("secret", "usage", "--unused"),
    ("secret", "usage", "prod/", "--readers", "--since", "7d", "--format", "csv"),
    ("access", "who-can", "prod/"),
    ("access", "offboard", "PERSON", "--dry-run"),
]
# Commands that ask about whatever is left. They exit with 2 only if records exist that they cannot read.
WITHOUT_PERIOD = [
    ("audit", "search", "--secret", SECRET),
    ("audit", "export", "--secret", SECRET),
    ("audit", "cost"),
    ("access", "explain", "--last-denied"),
]
# Each source file that reads the trail, and the test that runs it on gaps.
READERS = {
    "AuditCommands.swift": "search, export and tail, here",
    "AuditCost.swift": "here",
    "SecretUsage.swift": "here",
    "FolderReport.swift": "who-can, here",
    "ExplainCommand.swift": "explain, here",
    "DescribePerson.swift": "offboard, here",
    "ListExposedValues.swift": "offboard, here",
    "ListExposedValues+Possible.swift": "offboard, here",
    "LookupEvents.swift": "here",
    "SearchAuditRecords.swift": "search, here",
    "TrailScanner.swift": "offboard, here",
    "TrailAdminQuery.swift": "usage and who-can, here",
    "RegionGapFinder.swift": "the pairings and replicas of a period, in test_region_gaps.py",
    "KeySessions.swift": "the sessions of a searched key, in test_key_search.py",
    "RevocationConfirmer.swift": "without the record, a repeated revocation fails; see test_revocation_confirmed.py",
    "RegionTrails.swift": "another region's question, here and in test_region_gaps.py",
    "RequestActivity.swift": "falls back to all that the request covered; see Tests/Clients/exposure",
    "RotationAfterAccess.swift": "only adds to what RequestActivity.swift has found",
    "LostRights.swift": "falls back to every lost grant; see Tests/Clients/exposure/test_lost_rights.py",
    "StaleReaders.swift": "reports nothing, and only adds to what a rotation waits for; see test_end_previous.py",
    # The console's pages are in Tests/Console/test_audit_gaps.py.
    "audit/activity.js": "the Audit page and the Activity tab",
    "audit/counts.js": "the Audit page",
    "audit/search.js": "the Audit page and the Activity tab",
    "audit/records.js": "the Activity tab with only cloudtrail:LookupEvents",
    "audit/recent.js": "the home page",
    "environments/history-feed.js": "an application's History tab",
    "secrets/activity.js": "names the maker of a version, or says that this is not on record",
}


def test_every_reader_is_listed():
    sources = REPOSITORY / "Sources"
    call = re.compile(r"\b(TrailReader|TrailScanner|ClusterSearch)\(")
    names = {file.name for file in sources.rglob("*.swift") if call.search(file.read_text())}
    call = re.compile(r"\b(lookUp|lookUpBy|searchBy)\(")
    names |= {f"{file.parent.name}/{file.name}" for file in sources.rglob("*.js") if call.search(file.read_text())}
    assert names == set(READERS)


@pytest.fixture(
    scope="module", params=[pytest.param(fault, marks=LONG) for fault in ("pruned", "node down", "restored")]
)
def scene(request, tmp_path_factory, provider):
    """A cluster that lacks records of the time in which a person has read SECRET."""
    folder = tmp_path_factory.mktemp("gaps")
    cluster = Cluster(folder, options=AUDITED)
    request.addfinalizer(cluster.end)
    node = cluster.start(3 if request.param == "node down" else 1).leader()
    enable(node, provider)
    node.client().create_secret(Name=SECRET, SecretString="x")
    person = administrator(node, provider)
    assert person.read(SECRET) == "ok"
    if request.param == "pruned":
        prune_trail(node)
    elif request.param == "node down":
        # The lead may have moved meanwhile.
        next(other for other in cluster.leader_and_others()[1] if other is not node).kill()
    else:
        snapshot = OldSnapshot(node, folder / "snapshot")
        request.addfinalizer(snapshot.end)
        node.stop()
        node = snapshot.restore(*AUDITED).start()
    return SimpleNamespace(node=node, person=person.email, is_permanent=request.param != "node down")


def run(scene, words, place):
    words = [scene.person if word == "PERSON" else word for word in words]
    if place == "node":
        return conclave(*words, "--data-dir", scene.node.data)
    return conclave(*words, **scene.node.client_environment())


def lookup_events(node, **members):
    """Calls LookupEvents without an SDK, since SDKs drop unknown members."""
    members["LookupAttributes"] = [{"AttributeKey": "ResourceName", "AttributeValue": SECRET}]
    target = [("X-Amz-Target", "CloudTrail_20131101.LookupEvents")]
    return node.call(None, members, by=with_options(node.signer, service="cloudtrail"), signed=target).json


@pytest.mark.parametrize("place", ["node", "laptop"])
def test_question_about_a_period_is_incomplete(scene, place):
    for words in WITH_PERIOD:
        done = run(scene, words, place)
        assert done.returncode == 2 and re.search(r"Records of node \d may be missing", done.stderr), done
        assert "No value that they read" not in done.stdout


@pytest.mark.parametrize("place", ["node", "laptop"])
def test_question_without_a_period_says_how_far_it_looked(scene, place):
    expected = (0, "The audit trail reaches back to 20") if scene.is_permanent else (2, "may be missing")
    for words in WITHOUT_PERIOD:
        done = run(scene, words, place)
        assert done.returncode == expected[0] and expected[1] in done.stderr, done


def first_warning_of_tail(node):
    words = [executable(), "audit", "tail", "--secret", SECRET, "--data-dir", node.data]
    with subprocess.Popen(
        words, env=plain_environment(), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    ) as tail:
        try:
            return tail.stderr.readline()
        finally:
            tail.terminate()


def test_tail_reports_the_gap(scene):
    assert "missing" in first_warning_of_tail(scene.node)


def test_lookup_events_reports_the_gap(scene):
    assert lookup_events(scene.node, StartTime=time.time() - 3_600)["MissingNodes"]
    page = lookup_events(scene.node)
    assert ("TrailStart" in page, "MissingNodes" in page) == (scene.is_permanent, not scene.is_permanent)


def test_question_that_avoids_the_gap_is_complete(scene):
    if not scene.is_permanent:
        return
    time.sleep(1)
    for options in (("--since", "1s"), ("--until", "2020-01-01"), ("--since", "30d", "--limit", "1")):
        done = run(scene, ("audit", "search", *options), "node")
        assert done.returncode == 0 and "may be missing" not in done.stderr, done


@pytest.mark.parametrize("event", ["read at the standby", pytest.param("promotion", marks=LONG)])
def test_every_reader_names_the_other_region(tmp_path, request, provider, event):
    regions = Regions(tmp_path, options=("--audit", "true"))
    request.addfinalizer(regions.end)
    share_accounts(regions)
    for node in regions.nodes:
        request.addfinalizer(node.kill)
        enable(node, provider)
    person, stranger = administrator(regions.home, provider), user(regions.home)
    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "prod/")
    regions.home.client().create_secret(Name=SECRET, SecretString="x")
    regions.wait_until_delivered(regions.home)
    scene = SimpleNamespace(node=regions.home, person=person.email)
    for words in WITH_PERIOD + WITHOUT_PERIOD:
        done = run(scene, words, "node")
        assert done.returncode == 0 and "Records of region" not in done.stderr, done

    if event == "promotion":
        assert person.read(SECRET) == "ok"
        regions.home.kill()
        promote(regions)
        person.sign_in(node=regions.away)
        scene.node, other = regions.away, HOME
    else:
        assert person.sign_in(node=regions.away).read(SECRET) == "ok"
        read = (regions.away, "GetSecretValue", {"SecretId": SECRET}, stranger.credentials)
        wait_for(lambda: error_of(*read) == "AccessDeniedException", ARRIVES_SECONDS, "a refusal")
        other = AWAY
    gap = re.compile(f"Records of region {other} may be missing: .*\\. Ask there too\\.")
    for place in ("node", "laptop") if event == "promotion" else ("laptop",):
        for words in WITH_PERIOD + WITHOUT_PERIOD:
            done = run(scene, words, place)
            is_incomplete = words in WITH_PERIOD or "--secret" in words
            assert done.returncode == (2 if is_incomplete else 0) and gap.search(done.stderr), done
            assert "No value that they read" not in done.stdout and "No change of a grant" not in done.stdout
            if "--unused" in words:
                assert SECRET not in done.stdout
            if "csv" in words:
                assert gap.search(done.stdout) and "may be incomplete" in done.stdout.splitlines()[-1]
    assert gap.search(first_warning_of_tail(scene.node))
    assert set(lookup_events(scene.node)) == {"Events"}
    assert gap.search(*lookup_events(scene.node, IncludeRegionGaps=True)["RegionGaps"])


@LONG
def test_period_in_which_the_trail_was_off_is_incomplete(make_node):
    node = make_node(options=WATCHED).start()
    node.client().create_secret(Name=SECRET, SecretString="x")
    time.sleep(1.1)
    before_switch = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    for verb, sentence in (("disable", "The audit trail is off."), ("enable", "The audit trail was off from")):
        admin_json(node, "audit", verb)
        for words in (("audit", "search", "--since", "1h"), ("audit", "export", "--since", "1h"), ("secret", "usage")):
            done = conclave(*words, "--data-dir", node.data)
            assert done.returncode == 2 and sentence in done.stderr, done
        for words in (
            ("audit", "search"),
            ("audit", "search", "--since", "1h", "--until", before_switch),
            ("secret", "usage", "--unused"),
        ):
            done = conclave(*words, "--data-dir", node.data)
            assert done.returncode == 0, done


@LONG
def test_copies_fill_what_a_node_has_deleted(tmp_path, request):
    cluster = Cluster(tmp_path, options=AUDITED)
    request.addfinalizer(cluster.end)
    node, holder = cluster.start(2).nodes
    node.client().create_secret(Name=SECRET, SecretString="x")
    wait_for(lambda: metrics(node)["conclave_audit_uncopied_records"] == 0, 60, "the copy")
    prune_trail(node)
    done = conclave("audit", "search", "--secret", SECRET, "--since", "30d", "--data-dir", holder.data)
    assert (done.returncode, done.stderr) == (0, "") and "CreateSecret" in done.stdout, done


@LONG
def test_status_advises_a_size_that_ends_the_advice(make_node):
    node = make_node(options=AUDITED).start()
    assert metrics(node)["conclave_audit_needed_bytes"] == 0 and not findings_with_code(node, "audit-history-short")
    prune_trail(node)
    (finding,) = wait_for(lambda: findings_with_code(node, "audit-history-short"), 30, "the advice", every=0.3)
    assert finding["severity"] == "advice" and "400 days" in finding["text"]
    assert metrics(node)["conclave_audit_history_seconds"] < 120
    (size,) = re.findall(r"audit-keep-bytes: (\d+)", finding["advice"])
    node.stop()
    logged = finding_log_lines(node, "audit-history-short")
    node.start(options=["--audit-keep-bytes", size])
    wait_for(lambda: metrics(node)["conclave_audit_history_seconds"], 30, "the housekeeping")
    wait_for(lambda: metrics(node)["conclave_audit_needed_bytes"] == 0, 30, "a sufficient size")
    wait_for(lambda: not findings_with_code(node, "audit-history-short"), 30, "the end of the advice", every=0.3)
    assert finding_metric(node, "audit-history-short") == 0
    # A restarted node logs the end only if the finding has begun again.
    if finding_log_lines(node, "audit-history-short") != logged:
        wait_for_no_finding(node, "audit-history-short")
