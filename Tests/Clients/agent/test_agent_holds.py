"""The holds of `conclave agent` on the database logins in its files."""

from __future__ import annotations

import signal

import pytest

from support.agent import put, wait_for_content, wait_for_hold, wait_for_log, wait_for_polls, wait_for_renewals
from support.marks import LONG

pytestmark = [pytest.mark.about("agent"), pytest.mark.usefixtures("sample_secrets")]


def test_agent_holds_only_the_logins_in_its_files(start_agent, pod, fake_cluster, tmp_path):
    for name in ("bare", "filled", "escaped", "url", "key"):
        put(fake_cluster, name, {"url": "mysql://app:pl41n@db/shop", "escaped": "pl41n/e"}.get(name, f"pl41n-{name}"))
    (tmp_path / "in").write_text(
        "database:\n  password: {{secret:filled}}\n  cache: redis://:{{secret:escaped|url}}@cache\nkey: {{secret:key}}\n"
    )
    files = {"bare": "db_password", "url": "u", "x": "x"}
    options = [f"--secret={name}={tmp_path / file}" for name, file in files.items()]
    start_agent(pod, *options, f"--template={tmp_path}/in={tmp_path}/out")
    hold = wait_for_hold(fake_cluster, "bare v", "filled v", "escaped v", "url v", follows=False)
    assert hold["Program"] == "conclave-agent"


@LONG
def test_old_login_is_held_until_the_reload_succeeds(start_agent, pod, fake_cluster, tmp_path):
    works = tmp_path / "works"
    works.touch()
    file = tmp_path / "db_password"
    agent = start_agent(pod, "--refresh-seconds=1", f"--secret=x={file}", f"--reload-command=test -e {works}")
    wait_for_log(agent, "ran the reload command")
    first = wait_for_hold(fake_cluster, "x v", follows=True)

    works.unlink()
    put(fake_cluster, "x", "pl41n-2", "v2")
    wait_for_content(file, "pl41n-2")
    wait_for_hold(fake_cluster, "x v", "x v2", follows=False)
    agent.signal(signal.SIGHUP)
    wait_for_renewals(fake_cluster)
    wait_for_hold(fake_cluster, "x v", "x v2", follows=False)

    works.touch()
    assert wait_for_hold(fake_cluster, "x v2", follows=True)["HoldId"] == first["HoldId"]

    # The file keeps the value of a secret that has become unreadable.
    del fake_cluster.values["x", "AWSCURRENT"]
    wait_for_hold(fake_cluster, "x v2", follows=False)


@LONG
def test_agent_that_polls_rarely_does_not_follow_at_once(start_agent, pod, fake_cluster, tmp_path):
    start_agent(pod, f"--secret=x={tmp_path}/db_password", "--reload-command=true")
    wait_for_renewals(fake_cluster)
    wait_for_hold(fake_cluster, "x v", follows=False)


@LONG
def test_agent_without_a_login_states_no_hold(start_agent, pod, fake_cluster, tmp_path):
    start_agent(pod, "--refresh-seconds=1", f"--secret=x={tmp_path}/x")
    wait_for_polls(fake_cluster, 1)
    assert fake_cluster.holds == []
