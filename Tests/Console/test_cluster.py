"""The Cluster page, including while nodes are killed."""

import json
import re

from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT, Node, new_value
from support.operator import conclave
from support.regions import AWAY, HOME, Regions, share_accounts
from support.snapshots import schedule

MARKUP = "<img src=x onerror=alert(1)>"


def diagram(console):
    return console.active_area.get_by_role("img", name="Region ")


@LONG
def test_suggested_commands_work_on_a_node(console, node):
    def run():
        words = console.active_area.locator("pre").inner_text().removeprefix("sudo conclave ").split()
        assert conclave(*words, "--data-dir", node.data).returncode == 0
        return words

    console.load("cluster").sign_in().assert_text("3 of 3 answer", "1 more node may be lost", "GiB", "days left")
    expect(diagram(console)).to_have_accessible_name(re.compile(r"Leader\.( Node \d: Follower, In sync\.){2}"))
    console.press("How to test the seals")
    run()
    console.press("Close", "How to add a node")
    console.assert_text("4 voting nodes", node.peer_address)
    run()
    console.press("Close", "How to remove a node")
    console.assert_text("2 voting nodes", "No further node may be lost", "conclave cluster remove --node")
    console.press("Close", "How to move the leader")
    words = run()
    console.press("Close")
    console.assert_text(f"Node {words[words.index('--to') + 1]}, term")


@LONG
def test_nothing_is_green_unless_it_is_known_to_be_good(window, tmp_path, request):
    (tmp_path / "snapshots").mkdir()
    regions = Regions(tmp_path, options=("--snapshot-directory", str(tmp_path / "snapshots")))
    request.addfinalizer(regions.end)
    node = regions.home

    def operate(*words):
        assert conclave(*words, "--data-dir", node.data).returncode == 0

    console = window(node).load("cluster").sign_in()
    console.assert_text(
        "not all findings are known",
        "conclave cluster account set",
        "Seals protect all accounts",
        "Snapshots hold all accounts",
    )
    expect(console.row(AWAY)).to_contain_text("Not known")
    expect(console.page.locator("main .good")).to_have_count(0)
    operate("cluster", "account", "set", ACCOUNT)
    operate("operator", "snapshot", "schedule", "--every", "6h")
    operate("operator", "seal", "add", "shares", "--count", "5", "--threshold", "3")
    operate("operator", "seal", "add", "file", tmp_path / f"{MARKUP}.key", "--name", "spare")
    console.assert_text("The cluster is healthy", "Saved and tested", "Every 6 hours, keeps 14", MARKUP)
    expect(diagram(console)).to_have_accessible_name(re.compile(f"Node 1: Leader. {AWAY}: Up to date, Nothing waits"))
    expect(console.row("3 of 5")).to_contain_text("Every node")
    expect(console.row("spare")).to_contain_text("No failure reported")
    check_accessibility(console, "cluster-regions")

    # No changes are pending for the region, so its lag stays zero although it is down.
    regions.away.kill()
    (tmp_path / f"{MARKUP}.key").unlink()
    expect(console.row(AWAY)).to_contain_text(re.compile("(Has a problem|Does not answer).*0 s"))
    console.assert_text("The cluster needs attention")
    expect(diagram(console).locator(".good")).to_have_count(0)
    expect(console.row(AWAY)).to_contain_text("Does not answer")
    expect(console.row("spare")).to_contain_text("Fails on node 1")
    console.press("Copy the command for seal-failing, seal spare of node 1")
    assert console.clipboard() == "sudo conclave operator seal check"
    expect(console.page.locator("main img")).to_have_count(0)

    expect(console.page.locator("main .good")).to_have_text("Saved and tested")
    node.kill()
    console.assert_text("As it was on")
    expect(console.page.locator("main .good")).to_have_count(0)


@LONG
def test_backup_lag_and_restorable_ranges(window, tmp_path, request):
    store = tmp_path / "backups"
    store.mkdir()
    node = Node(tmp_path / "node", options=("--snapshot-directory", str(store)))
    request.addfinalizer(node.end)
    node.init()
    node.start()
    assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", node.data).returncode == 0
    console = window(node).load("cluster").sign_in()
    console.assert_text("Not scheduled", "The store has no shipped changes")

    # The first snapshot makes the page list the store again.
    schedule(node, "--every", "6h")
    small_lag = re.compile(r"Lag(None: every change is saved|\d s behind)Last snapshot")
    console.assert_text("Saved and tested", small_lag, "Restorable from")
    (listed,) = json.loads(conclave("operator", "snapshot", "list", store, "--format", "json").stdout)["ranges"]
    expect(console.row(listed["timeline"])).to_contain_text(listed["from"])
    check_accessibility(console, "cluster-backups")

    store.rename(tmp_path / "unmounted")
    node.client().create_secret(Name="late", SecretString=new_value())
    console.assert_text(" s behind", "The last upload failed")
    expect(console.page.get_by_text("Saved and tested")).to_have_count(0)
    (tmp_path / "unmounted").rename(store)
    console.assert_text(small_lag)

    schedule(node, "--no-continuous")
    console.assert_text("Only snapshots are saved")


@LONG
def test_standby_card_shows_what_a_takeover_would_lose(window, tmp_path, request):
    regions = Regions(tmp_path)
    request.addfinalizer(regions.end)
    share_accounts(regions)
    regions.home.client().create_secret(Name="forgotten/db", SecretString=new_value())
    assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", regions.home.data).returncode == 0
    console = window(regions.home).load("cluster").sign_in()
    console.assert_text(f"{AWAY} as the standby of {HOME}", "No rule", "Ciphertexts of KMS keys")

    regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "prod/")
    expect(console.page.get_by_text("Ready", exact=True)).to_be_visible(timeout=90_000)
    console.assert_text(f"Last report of {AWAY}", f"forgotten/ in account {ACCOUNT} (1)")
    check_accessibility(console, "cluster-standby")

    regions.away.kill()
    expect(console.page.get_by_text("Not ready", exact=True)).to_be_visible(timeout=90_000)


@LONG
def test_only_a_reachable_region_is_shown_as_catching_up(window):
    states = (
        window()
        .load()
        .page.evaluate("""async () => {
        const { regionState } = await import("/console/cluster/links.js");
        const stateWith = regions => regionState({ region: "away", pending_changes: 1 }, { findings: [] }, { regions });
        return [undefined, [{ region: "away", state: "linked" }]].map(stateWith);
    }""")
    )
    assert states == [["Not known"], ["Catching up"]]


def test_secret_finding_does_not_affect_the_cluster_status(window, sm, name):
    sm.create_secret(Name=name, SecretString=new_value(), Tags=[{"Key": "conclave:expires", "Value": "2020-01-01"}])
    try:
        console = window().load("cluster").sign_in()
        console.assert_text("The home page has", "The cluster is healthy")
    finally:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)


@LONG
def test_missing_permissions_are_named(window, user, reader):
    console = window().load("cluster").sign_in(user(document("conclave:DescribeCluster", Resource="*")))
    console.assert_text(
        "not all findings are known",
        "conclave:GetStatus",
        "conclave:DescribeBackups",
        "conclave:ListSeals",
        "3 of 3 answer",
    )
    window().load("cluster").sign_in(reader("prod/shop/")).assert_text("conclave:DescribeCluster")


@LONG
def test_accessibility_and_layout(window, node, cluster, restart_nodes):
    console = window().load("cluster").sign_in()
    check_accessibility(console, "cluster")
    console.press("How to remove a node")
    check_accessibility(console, "cluster-command")
    console.press("Close")
    next(each for each in cluster.nodes if each is not node).kill()
    console.assert_text("node-unreachable")
    check_accessibility(console, "cluster-degraded")


@LONG
def test_node_with_auditing_off_is_flagged(console, node, cluster, restart_nodes):
    other = next(each for each in cluster.nodes if each is not node)
    other.stop()
    other.start(same_port=True, options=["--audit", "false"])
    try:
        console.load("cluster").sign_in().assert_text("Audit trail")
        expect(console.page.get_by_text("Off", exact=True)).to_have_count(1)
    finally:
        other.stop()


@LONG
def test_console_degrades_and_recovers_as_nodes_are_killed(window, cluster, restart_nodes, sm, name):
    value = new_value()
    sm.create_secret(Name=name, SecretString=value)
    leader, (other, serving) = cluster.leader_and_others()
    console = window(serving).load("cluster").sign_in()
    leader.kill()
    console.assert_text("needs attention", "2 of 3 answer", "No further node may be lost")
    expect(console.row(leader.host)).to_contain_text("Does not answer")
    expect(diagram(console)).to_have_accessible_name(re.compile("Does not answer, No link"))

    other.kill()
    console.assert_text("The cluster has no majority", "1 of 3 answer", "It was last known to be current on")
    expect(console.page.locator("main .good")).to_have_count(0)
    console.follow("Home")
    console.assert_text("no-majority", "1 of 3 answer")
    expect(console.page.locator("main .good")).to_have_count(0)
    console.follow("Cluster")
    console.press("Sign out")
    console.sign_in().assert_text("No majority of the nodes answers", "1 of 3 answer")
    for page, shown in (("Keys", "alias/aws/secretsmanager"), ("Secrets", "Last retrieved")):
        console.follow(page)
        console.assert_text(shown)
    console.go("keys", "alias/aws/secretsmanager")
    expect(console.page.locator("main .good")).to_have_css("--tone", "")
    console.go("secrets", name)
    console.press("Retrieve value")
    console.assert_text(value)
    console.press("Delete secret", "Schedule deletion")
    console.assert_text("Nothing was changed")
    console.press("Cancel")

    console.follow("Cluster")
    console.assert_text("1 of 3 answer")
    serving.kill()
    console.assert_text("The connection to this node is lost", "As it was on", "1 of 3 answer")
    expect(console.page.locator(f"a[href='{other.endpoint}/console']")).to_be_visible()
    restart_nodes()
    console.assert_text("3 of 3 answer", "In sync")
    expect(console.page.locator(".outage")).to_be_empty()
