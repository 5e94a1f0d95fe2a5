"""Runs the manual setup and the end of the production guide as printed, and the routine guides on that cluster.
Tests/Deploy runs the whole production guide.
"""

from __future__ import annotations

import re
import urllib.request
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from support.manual import blocks
from support.node import REPOSITORY
from support.packaged import MANUAL_SETUP, PRODUCTION, Machine, Site
from support.transcripts import checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "seals", "backups", "audit", "runner")


@pytest.mark.timeout(600)
@checks_transcripts(
    "docs/run/production.md#6-check-the-cluster",
    "docs/run/damage.md",
    "docs/run/keys.md",
    "docs/run/operate.md",
    "docs/run/seals.md",
    "docs/run/settings.md",
    "docs/run/upgrade.md",
    "docs/run/watch.md",
    "docs/troubleshooting.md",
)
def test_production_guide_yields_a_healthy_cluster(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    site = Site(tmp_path)
    request.addfinalizer(site.end)
    first = site.first_node()
    nodes = [first, site.add_node(2, first), site.add_node(3, first)]
    assert first.run_json("cluster status")["tolerated_losses"] == 1

    copy_key, add_shares, test_shares = blocks(MANUAL_SETUP, "2. Copy the seal keys")
    for node in nodes:
        node.run(copy_key)
    shares = re.findall(r"conclave-share\S+", first.run(add_shares))
    first.run(test_shares, typed="\n".join(shares[:3]))

    client = site.client(first)
    create_key, settings, start = blocks(MANUAL_SETUP, "4. Start a runner")
    client.run(create_key)
    client.append("/etc/conclave-runner/runner.env", settings)
    client.run(start)

    allow_directory, schedule, drill = blocks(MANUAL_SETUP, "5. Schedule backups")
    for node in nodes:
        node.run(allow_directory)
        node.wait_until("ok").wait_until_healthy()
    first.run(schedule)
    for node in nodes:
        node.wait_until_succeeds(drill)
    snapshot = max(site.shared.glob("*.snapshot"))
    nodes[2].run(f"conclave operator snapshot inspect /mnt/conclave/{snapshot.name} --seal-key-file seal.key.copy")

    settings = blocks("docs/run/watch.md", "Prometheus")[0]
    prometheus = yaml.safe_load(client.local(settings))
    (rules,) = prometheus["rule_files"]
    (job,) = prometheus["scrape_configs"]
    assert f'job="{job["job_name"]}"' in (REPOSITORY / "Deploy/watch" / rules).read_text()
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for target in job["static_configs"][0]["targets"]:
        with direct.open(f"http://{target}/metrics", timeout=10) as answer:
            assert b"conclave_raft_voters 3" in answer.read()

    _, store, rotate, audit = blocks(PRODUCTION, "Store a first secret")
    assert "first-value" in client.run(store)
    client.run(rotate)
    read = store.splitlines()[-1]
    wait_for(lambda: "first-value" not in client.run(read), 60, "the runner to rotate the secret", every=0.5)
    assert any("root" in line and "GetSecretValue" in line for line in nodes[1].run(audit).splitlines())

    first.wait_for_report(*steps(f"{PRODUCTION}#6-check-the-cluster"))

    follow_the_routine_guides(first)
    replace_a_lost_node(first, nodes[2])


def follow_the_routine_guides(node: Machine) -> None:
    for section in ("operate.md#run-a-command", "damage.md", "upgrade.md", "seals.md"):
        for step in steps(f"docs/run/{section}"):
            node.wait_for_report(step.rewritten(lambda text: text.replace("setup-shares", "shares")))
    (health,) = steps("docs/run/watch.md")
    node.check(health.rewritten(lambda text: text.replace("127.0.0.1", node.address)).varying(r'"role":.*\d'))
    node.check(*steps("docs/run/keys.md"))
    # Only the real package's commands find its configuration.
    (settings,) = steps("docs/run/settings.md")
    node.check(replace(settings, command=f"{settings.command} --config /etc/conclave/conclave.yaml"))


def replace_a_lost_node(node: Machine, lost: Machine) -> None:
    lost.power_off()
    (status,) = steps("docs/troubleshooting.md")
    node.wait_for_report(status.varying(r"(?<=does not answer node )\d"), status=1)
    node.site.add_node(4, node, is_degraded=True)
    before, replacement, after = steps("docs/run/operate.md#replace-a-lost-node")
    # The new node has no place for backups, which may be a further finding.
    node.wait_for_report(before.varying(r"\d findings? needs? attention.*"), status=1)
    node.check(replacement.varying(r"(?<=record )\d+"))
    node.wait_for_report(after)
