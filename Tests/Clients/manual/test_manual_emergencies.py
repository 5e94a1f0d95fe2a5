"""Causes each emergency in docs/run/emergencies.md, then resolves it by running the page's commands as printed."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable

import pytest
from botocore.config import Config
from botocore.exceptions import ClientError, ConnectionError, HTTPClientError, SSLError

from harness.sessions import new_client
from support.manual import blocks
from support.marks import LONG
from support.packaged import MANUAL_SETUP, PRODUCTION, Machine, Site
from support.transcripts import ARN_SUFFIX, checks_transcripts, steps
from support.undo import moment
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel", "seals", "backups", "audit", "replicas", "iam", "exposure")

PAGE = "docs/run/emergencies.md"
REGIONS = "docs/run/regions.md"
FAILOVER = "docs/run/failover.md"
# Places in the log and in the audit trail, and the sizes of snapshots, differ between runs.
POSITION = r"\b(index|term|entry|to|[Rr]ecord|record is) \d+|\d+ later log entr\w+"
SIZE = r"\d+(?= bytes| /)"


def client_for(
    node: Machine, service: str = "secretsmanager", key: Any = None, region: str = "us-east-1", ca: Any = None
) -> Any:
    key_id, secret = key or node.site.root_key
    return new_client(
        service,
        endpoint_url=f"https://{node.address}:8443",
        verify=str(ca or node.path("/var/lib/conclave/tls/ca.pem")),
        region_name=region,
        aws_access_key_id=key_id,
        aws_secret_access_key=secret,
        config=Config(retries={"total_max_attempts": 1}, proxies={}),
    )


def read_token(client: Any) -> str:
    """Returns the value of the secret `shop/token`, or the error code if the read fails."""
    try:
        return client.get_secret_value(SecretId="shop/token")["SecretString"]
    except ClientError as error:
        return error.response["Error"]["Code"]


@dataclass
class ProductionCluster:
    site: Site
    nodes: list[Machine]
    shares: str


@pytest.fixture
def make_cluster(tmp_path: Path) -> Iterator[Callable[..., ProductionCluster]]:
    """Returns a function that sets up a cluster with key shares, copies of its seal keys, and a secret."""
    sites: list[Site] = []

    def make_cluster(count: int = 1, region: str = "us-east-1") -> ProductionCluster:
        sites.append(site := Site(tmp_path / str(len(sites))))
        first = site.first_node(region)
        nodes = [first, *(site.add_node(number, first) for number in range(2, count + 1))]
        copy_key, add_shares, _ = blocks(MANUAL_SETUP, "2. Copy the seal keys")
        first.run(copy_key)
        shares = re.findall(r"conclave-share\S+", first.run(add_shares))
        if region == "us-east-1":
            client_for(first).create_secret(Name="shop/token", SecretString="kept")
        return ProductionCluster(site, nodes, "\n".join(shares[:3]))

    yield make_cluster
    for site in sites:
        site.end()


@checks_transcripts(
    "docs/run/emergencies.md#an-audit-file-is-damaged", "docs/run/emergencies.md#a-majority-of-the-nodes-is-lost"
)
def test_recovery_from_a_damaged_audit_file_and_a_lost_majority(make_cluster: Callable[..., ProductionCluster]) -> None:
    cluster = make_cluster(3)
    survivor, *lost = cluster.nodes

    # The node may pack the file at any moment, which changes its extension.
    varying = (POSITION, r"\.(records|packed)\b")
    verify, repair, verify_again = (step.varying(*varying) for step in steps(f"{PAGE}#an-audit-file-is-damaged"))
    client_for(survivor).create_secret(Name="evidence", SecretString="x")
    survivor.wait_until_succeeds(verify.command)
    wait_for(
        lambda: all(b"evidence" in audit_copies_on(node) for node in lost),
        30,
        "the other nodes to copy the record",
        every=0.1,
    )
    (file,) = [
        file for file in survivor.path("/var/lib/conclave/audit").glob("*.records") if b"evidence" in file.read_bytes()
    ]
    with file.open("r+b") as opened:
        opened.seek(file.read_bytes().index(b"evidence"))
        opened.write(b"innocent")
    survivor.check(verify, status=1)
    survivor.check(repair, verify_again)
    survivor.run(blocks(PAGE, "An audit file is damaged")[-1])
    assert "CreateSecret" in survivor.run("conclave audit search --secret evidence --data-dir /var/lib/conclave")

    _, _, wipe, status = blocks(PAGE, "A majority of the nodes is lost")
    for node in lost:
        node.power_off()
    survivor.check(*(step.varying(POSITION) for step in steps(f"{PAGE}#a-majority-of-the-nodes-is-lost")))
    client_for(survivor.wait_until("ok")).create_secret(Name="afterwards", SecretString="x")
    for node in lost:
        node.run(wipe)
        assert not any(node.path("/var/lib/conclave").iterdir())
    new = [cluster.site.add_node(node.number, survivor) for node in lost]
    assert read_token(client_for(new[1])) == "kept"
    survivor.wait_until_succeeds(status)


@LONG
@checks_transcripts("docs/run/emergencies.md#if-the-backup-is-newer")
def test_recovery_from_a_lost_majority_beside_a_newer_backup(make_cluster: Callable[..., ProductionCluster]) -> None:
    cluster = make_cluster(3)
    first, survivor, third = cluster.nodes
    allow_backups, schedule, drill = blocks(MANUAL_SETUP, "5. Schedule backups")
    for node in cluster.nodes:
        node.run(allow_backups)
        node.wait_until("ok").wait_until_healthy()
    first.run(schedule)
    first.wait_until_succeeds(drill)
    survivor.run("sudo systemctl stop conclave\n")
    client_for(first).put_secret_value(SecretId="shop/token", SecretString="only in the backup")
    wait_for(
        lambda: first.run_json("operator snapshot schedule").get("lag", {}).get("seconds") == 0, 60, "no lag", every=0.2
    )
    first.power_off()
    third.power_off()

    (plan,) = steps(f"{PAGE}#if-the-backup-is-newer")
    printed = survivor.run(plan.command)
    plan.rewritten(survivor.local).varying(ARN_SUFFIX).assert_matches(printed)
    snapshot = re.search(r"conclave-[\w-]+\.snapshot", printed)[0]
    _, move_aside, restore, resume = blocks(PAGE, "If the backup is newer")
    survivor.run(move_aside)
    survivor.run(restore, SNAPSHOT=f"/mnt/conclave/{snapshot}")
    client = client_for(survivor.wait_until("ok"), ca=first.path("/var/lib/conclave/tls/ca.pem"))
    assert read_token(client) == "only in the backup"
    assert "Backups are resumed" in survivor.confirm(resume.strip(), "resume")
    new = [cluster.site.add_node(number, survivor) for number in (4, 5)]
    for node in new:
        node.run(allow_backups)
        node.wait_until("ok").wait_until_healthy()
    assert read_token(client_for(new[1])) == "only in the backup"
    survivor.wait_until_succeeds("sudo conclave status")


def audit_copies_on(node: Machine) -> bytes:
    return b"".join(file.read_bytes() for file in node.path("/var/lib/conclave").glob("audit-copies/**/*.records"))


@checks_transcripts(
    "docs/run/backup.md#schedule-snapshots",
    "docs/run/backup.md#save-a-snapshot",
    "docs/run/backup.md#restore-a-snapshot",
)
def test_recovery_from_the_loss_of_all_nodes(make_cluster: Callable[..., ProductionCluster]) -> None:
    cluster = make_cluster()
    (lost,) = cluster.nodes
    allow_backups, _, drill = blocks(MANUAL_SETUP, "5. Schedule backups")
    lost.run(allow_backups)
    schedule, report = steps("docs/run/backup.md#schedule-snapshots")
    lost.wait_until("ok").check(schedule)
    lost.wait_until_succeeds(drill)
    lost.wait_for_report(report)
    lost.check(*(step.varying(POSITION, SIZE) for step in steps("docs/run/backup.md#save-a-snapshot")))
    client_for(lost).put_secret_value(SecretId="shop/token", SecretString="after the snapshot")
    status = "conclave operator snapshot schedule --data-dir /var/lib/conclave --format json"
    wait_for(lambda: json.loads(lost.run(status)).get("lag", {}).get("seconds") == 0, 60, "no lag", every=0.2)
    lost.power_off()

    # The page's restore needs systemd, so Tests/Deploy runs it. These are the steps without `conclave setup`.
    resume = steps(f"{PAGE}#all-nodes-are-lost")[-1]
    list_times, restore = steps("docs/run/backup.md#restore-a-snapshot")
    node = cluster.site.machine(1).with_addresses()
    node.wait_for_report(list_times.varying(SIZE))
    node.check(restore.varying(POSITION), typed=cluster.shares)
    node.run("sudo systemctl enable --now conclave\n")
    node.wait_until("sealed").run("sudo conclave operator open --shares", typed=cluster.shares)
    node.run("sudo conclave operator seal add file /etc/conclave/seal.key")
    node.run(allow_backups)
    node.wait_until("ok").check(resume)
    client = client_for(node.wait_until("ok"), ca=lost.path("/var/lib/conclave/tls/ca.pem"))
    assert read_token(client) == "after the snapshot"
    node.wait_until_succeeds(drill)


@checks_transcripts(
    "docs/run/regions.md#pair-two-regions",
    "docs/run/regions.md#share-accounts",
    "docs/run/regions.md#watch-the-lag",
    "docs/reference/regions.md#promote-without-a-standby-rule",
    "docs/reference/regions.md#values-that-never-arrived",
)
def test_failover_from_a_lost_region_and_failback(make_cluster: Callable[..., ProductionCluster]) -> None:
    (us,) = make_cluster().nodes
    (eu,) = make_cluster(region="eu-west-1").nodes
    eu.run(blocks(REGIONS, "Pair two regions")[0])
    shutil.copy(eu.home / "token", us.home)
    pair, share, follow, lag = (
        step.rewritten(lambda text: re.sub(r"node-(\d)\.eu\.example\.org", rf"{eu.site.network}.\1", text))
        for step in steps(REGIONS)[:4]
    )
    us.check(pair, share)
    eu.check(follow)

    def wait_until_both_serve(value: str) -> None:
        wait_for(
            lambda: read_token(client_for(us)) == read_token(in_eu) == value,
            60,
            f"both regions to serve '{value}'",
            every=0.1,
        )

    in_eu = client_for(eu, key=us.site.root_key, region="eu-west-1")
    wait_for(lambda: read_token(in_eu) == "ResourceNotFoundException", 30, "the account to arrive", every=0.1)
    client_for(us).replicate_secret_to_regions(SecretId="shop/token", AddReplicaRegions=[{"Region": "eu-west-1"}])
    wait_until_both_serve("kept")
    # The other region corrects the list of its endpoints at some time.
    us.wait_for_report(lag.varying(r"(?<=0 s ).*"))

    # The first region accepts a last write, which the other never gets.
    eu.power_off()
    client_for(us).put_secret_value(SecretId="shop/token", SecretString="never arrived")
    us.power_off()
    eu.run("sudo systemctl start conclave\n")
    eu.wait_until("ok").check(*steps("docs/reference/regions.md#promote-without-a-standby-rule"))
    _, _, resume_rotations = blocks(FAILOVER, "Fail over")
    eu.run(resume_rotations)
    in_eu.put_secret_value(SecretId="shop/token", SecretString="during the outage")

    def wait_for_rejoin_plan(node: Machine, command: str) -> None:
        wait_for(
            lambda: "shop/token" in node.attempt(command).stdout, 60, "the region to hear of the promotion", every=0.25
        )

    (rejoin,) = steps("docs/reference/regions.md#values-that-never-arrived")
    _, switch_over, _ = blocks(FAILOVER, "Fail back")
    us.run("sudo systemctl start conclave\n")
    wait_for_rejoin_plan(us.wait_until("ok"), rejoin.command)
    us.check(rejoin.varying(ARN_SUFFIX))
    wait_until_both_serve("during the outage")
    eu.wait_until_succeeds(switch_over)
    client_for(us).put_secret_value(SecretId="shop/token", SecretString="at home again")
    wait_until_both_serve("at home again")


@checks_transcripts("docs/run/emergencies.md#a-value-has-leaked")
def test_recovery_from_an_attack_with_a_stolen_access_key(make_cluster: Callable[..., ProductionCluster]) -> None:
    cluster = make_cluster()
    (node,) = cluster.nodes
    iam = client_for(cluster.nodes[0], "iam")
    client = cluster.site.client(node)
    account = iam.create_user(UserName="shop")["User"]["Arn"].split(":")[4]
    iam.attach_user_policy(UserName="shop", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    stolen = iam.create_access_key(UserName="shop")["AccessKey"]
    thief = client_for(node, key=(stolen["AccessKeyId"], stolen["SecretAccessKey"]))
    create_key, settings, start = blocks(MANUAL_SETUP, "4. Start a runner")
    client.run(create_key)
    client.append("/etc/conclave-runner/runner.env", settings)
    client.run(start)
    client.run(blocks(PRODUCTION, "Store a first secret")[2].replace("prod/shop/API_TOKEN", "shop/token"))
    wait_for(lambda: read_token(client_for(node)) != "kept", 60, "the first rotation", every=0.1)

    posted = read_token(thief)
    find, search, rotate = blocks(PAGE, "A value has leaked")
    (find_step,) = steps(f"{PAGE}#a-value-has-leaked")
    node.check(find_step.varying(r"(?<= yes).*"), typed=posted + "\n")
    assert "user/shop" in node.run(search, NAME="shop/token")
    client.run(rotate, NAME="shop/token")
    wait_for(lambda: read_token(thief) != posted, 60, "the rotation", every=0.1)
    assert re.search(r"shop/token .* equal .* no +AWSPREVIOUS", node.run(find, typed=posted + "\n"))

    leaked = read_token(thief)
    assert leaked == read_token(client_for(node))

    client_for(node).create_secret(Name="shop/url", SecretString="good")
    since = moment()
    thief.put_secret_value(SecretId="shop/url", SecretString="bad")
    search, undo = blocks(PAGE, "A script has damaged secrets")
    assert "user/shop" in node.run(search)
    node.confirm(undo.strip().replace("TIME", since).replace("ARN", f"arn:aws:iam::{account}:user/shop"), "undo")
    assert thief.get_secret_value(SecretId="shop/url")["SecretString"] == "good"

    close, open_node, search = blocks(PAGE, "An attack is under way")
    node.run(close)
    node.wait_until("closed")
    with pytest.raises((ConnectionError, HTTPClientError)):
        read_token(thief)
    node.run(open_node)
    assert "user/shop" in node.wait_until("ok").run(search)

    deactivate, replace_root_key, new_key, search, rotate = blocks(PAGE, "An access key is stolen")
    client.run(deactivate, USER="shop", KEY_ID=stolen["AccessKeyId"])
    assert read_token(thief) == "UnrecognizedClientException"
    _, key_id, secret, _ = client.run(new_key, USER="shop").split(".")
    assert "shop/token" in node.run(search, KEY_ID=stolen["AccessKeyId"])
    client.run(rotate, SECRET_NAME="shop/token")
    application = client_for(node, key=(key_id, secret))
    wait_for(lambda: read_token(application) != leaked, 60, "the rotation", every=0.1)

    printed = node.run(replace_root_key, ACCOUNT=account, KEY_ID=cluster.site.root_key[0])
    assert read_token(client_for(node)) == "UnrecognizedClientException"
    assert read_token(
        client_for(node, key=re.search(r"access_key_id +(\S+).*secret_access_key +(\S+)", printed, flags=re.S).groups())
    ) == read_token(application)
    assert "CreateUser" in node.run(search, KEY_ID=cluster.site.root_key[0])


def test_recovery_from_a_stolen_seal_key(make_cluster: Callable[..., ProductionCluster]) -> None:
    (node,) = make_cluster().nodes
    old_ca = shutil.copy(node.path("/var/lib/conclave/tls/ca.pem"), node.home / "old-ca.pem")
    for step in blocks(PAGE, "A seal key is stolen"):
        node.run(step)

    inspect = "conclave operator snapshot inspect /mnt/conclave/after-new-keys --seal-key-file "
    node.run(inspect + "/etc/conclave/seal.key")
    assert node.attempt(inspect + "seal.key.copy").returncode != 0
    node.run("sudo systemctl restart conclave\n")
    assert read_token(client_for(node.wait_until("ok"), ca=node.home / "conclave-ca.pem")) == "kept"
    with pytest.raises(SSLError):
        read_token(client_for(node, ca=old_ca))


def test_recovery_from_a_lost_seal(make_cluster: Callable[..., ProductionCluster]) -> None:
    cluster = make_cluster()
    (node,) = cluster.nodes
    put_back, start_sealed, enter_shares, replace, check = blocks(PAGE, "A seal is lost")

    def lose_seal() -> None:
        node.power_off()
        node.path("/etc/conclave/seal.key").unlink()

    lose_seal()
    node.run(put_back)
    assert read_token(client_for(node.wait_until("ok"))) == "kept"

    lose_seal()
    node.run(start_sealed)
    node.wait_until("sealed")
    *first_shares, last_share = cluster.shares.split()
    for share in first_shares:
        assert node.terminal.attempt(node.local(enter_shares), share).returncode == 2
    node.run(enter_shares, typed=last_share)
    node.wait_until("ok").run(replace)
    node.run(check)
    node.run("sudo systemctl restart conclave\n")
    assert read_token(client_for(node.wait_until("ok"))) == "kept"
