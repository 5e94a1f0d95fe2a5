"""Each page that reads the audit trail says so if records are missing."""

from __future__ import annotations

import pytest

from support.audit import AUDITED
from support.cluster import Cluster
from support.copies import OldSnapshot
from support.keys import user
from support.marks import LONG
from support.regions import AWAY, Regions
from support.trail_gaps import prune_trail

pytestmark = [pytest.mark.about("audit"), LONG]

WARNING = "These results may be incomplete."


@pytest.mark.parametrize("fault", ["pruned", "node down", "restored"])
def test_pages_give_no_all_clear(window, tmp_path, request, fault):
    cluster = Cluster(tmp_path, options=AUDITED)
    request.addfinalizer(cluster.end)
    node = cluster.start(3 if fault == "node down" else 1).leader()
    node.client().create_secret(Name="db", SecretString="x")
    if fault == "pruned":
        prune_trail(node)
    elif fault == "node down":
        cluster.leader_and_others()[1][0].kill()
    else:
        snapshot = OldSnapshot(node, tmp_path / "snapshot")
        request.addfinalizer(snapshot.end)
        node.stop()
        node = snapshot.restore(None, *AUDITED).start()
    limited = user(node, "cloudtrail:LookupEvents", "secretsmanager:*").credentials

    console = window(node).load().sign_in()
    console.assert_text("Recent changes", WARNING)
    console.load("environments", "history", folders="db/").assert_text("created db", WARNING)
    for since in ("30d", "all"):
        console.load("audit", secret="db", since=since).assert_text("Export CSV", WARNING)
        console.press("Export CSV")
        console.assert_text("The file has", WARNING)
        console.assert_no_text("every match")
        console.page.keyboard.press("Escape")
    for viewer in (console, window(node).load().sign_in(limited)):
        viewer.load("secrets", "db", "activity").assert_text("Activity", WARNING)


def test_pages_name_the_region_that_has_served_a_secret(window, tmp_path, request):
    regions = Regions(tmp_path, options=("--audit", "true"))
    request.addfinalizer(regions.end)
    node = regions.home
    regions.create_replicated("db", "x")
    limited = user(node, "cloudtrail:LookupEvents", "secretsmanager:*").credentials
    console = window(node).load().sign_in()
    console.load("audit", secret="db", since="30d").assert_text("Export CSV", "matches")
    console.assert_no_text(WARNING)

    regions.away.client().get_secret_value(SecretId="db")
    gap = f"Records of region {AWAY} may be missing"
    for viewer in (console, window(node).load().sign_in(limited)):
        viewer.load("secrets", "db", "activity").assert_text("Activity", WARNING, gap)
    console.load("audit", secret="db", since="30d").assert_text("Export CSV", WARNING, gap)
    console.press("Export CSV")
    with console.page.expect_download() as download:
        console.press("Download")
    lines = download.value.path().read_text().splitlines()
    assert gap in lines[-2] and "This report may be incomplete." in lines[-1]
    window(regions.away).load().sign_in().assert_text("Recent changes", "it is the home of these names")
