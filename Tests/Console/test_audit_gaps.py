"""Each page that reads the audit trail says so if records are missing."""

from __future__ import annotations

import pytest

from support.audit import AUDITED
from support.cluster import Cluster
from support.copies import OldSnapshot
from support.keys import user
from support.marks import LONG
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
    for since in ("30d", "all"):
        console.load("audit", secret="db", since=since).assert_text("Export CSV", WARNING)
        console.press("Export CSV")
        console.assert_text("The file has", WARNING)
        console.assert_no_text("every match")
        console.page.keyboard.press("Escape")
    for viewer in (console, window(node).load().sign_in(limited)):
        viewer.load("secrets", "db", "activity").assert_text("Activity", WARNING)
