"""The continuous backup with elections, an upgrade, and a store that fails."""

from __future__ import annotations

import base64
import os
import random
import threading
import time
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from support.cluster import Cluster, Crashes
from support.continuous import Backup, now, start_shipping
from support.copies import command_output
from support.findings import wait_for_finding, wait_for_no_finding
from support.large_accounts import in_parallel
from support.marks import IS_LONG, LONG
from support.node import new_token
from support.s3 import Reply, Request, S3Proxy, Store, error
from support.snapshots import drill, schedule, wait_until_shipped
from support.waiting import wait_for

pytestmark = [pytest.mark.about("backups"), LONG]


class Writer(threading.Thread):
    """Writes the numbers 0, 1, 2 and so on, each to the next of ten secrets and only after the one before it."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.client = cluster.client()
        for number in range(10):
            self.client.create_secret(Name=f"s/{number}", SecretString=str(number))
        # For each number from 10 on: when it was first sent, and when it was confirmed.
        self.times: list[tuple[datetime, datetime]] = []
        self.is_over = threading.Event()

    def run(self) -> None:
        while not self.is_over.wait(0.05):
            number, sent = 10 + len(self.times), datetime.fromisoformat(now())
            while not self.write(number):
                pass
            self.times.append((sent, datetime.fromisoformat(now())))

    def write(self, number: int) -> bool:
        try:
            self.client.put_secret_value(
                SecretId=f"s/{number % 10}", SecretString=str(number), ClientRequestToken=f"{number:032}"
            )
        except (BotoCoreError, ClientError):
            return False
        return True

    def check_prefix(self, restored: dict[str, str], moment: datetime) -> None:
        newest = max(map(int, restored.values()))
        assert restored == {f"s/{number % 10}": str(number) for number in range(newest - 9, newest + 1)}
        count = newest - 9
        assert sum(confirmed < moment for _, confirmed in self.times) <= count
        assert count <= sum(sent <= moment for sent, _ in self.times)


@pytest.mark.timeout(900)
def test_random_moments_after_chaos_hold_a_prefix_of_the_history(
    s3_store: Store, s3_proxy: S3Proxy, tmp_path: Path
) -> None:
    seed = int(os.environ.get("CONCLAVE_SEED", "57"))
    chance = random.Random(seed)
    early_writes, all_writes, moments = (300, 700, 20) if IS_LONG else (100, 200, 5)
    url = f"s3://{s3_store.new_bucket()}/chaos"
    cluster = Cluster(tmp_path, options=["--snapshot-url", url, *s3_proxy.flags]).start(3)
    backup = Backup(cluster.nodes[0], url, tmp_path, s3_proxy.flags)
    try:
        writer = Writer(cluster)
        schedule(cluster.nodes[0], "--every", "20s", "--keep", 100)
        wait_until_shipped(cluster.nodes[0])

        def unreliable(request: Request) -> Reply | None:
            if time.monotonic() % 15 < 4:
                return error(503, "ServiceUnavailable")
            reply = request.forward()
            # The object is stored, but the node is not told.
            return error(500, "InternalError") if chance.random() < 0.1 else reply

        s3_proxy.responder = unreliable
        crashes = Crashes(cluster)
        writer.start()
        crashes.start()
        wait_for(lambda: len(writer.times) > early_writes, 300, "writes")
        crashes.end()
        command_output(cluster.nodes[0], "operator", "rotate-keys")
        crashes = Crashes(cluster)
        crashes.start()
        wait_for(lambda: len(writer.times) > all_writes, 300, "more writes")
        crashes.end()
        writer.is_over.set()
        writer.join()
        s3_proxy.responder = Request.forward
        schedule(cluster.nodes[0], "--every", "1d")
        wait_until_shipped(cluster.nodes[0])
        wait_for(lambda: drill(cluster.leader_and_others()[1][0]).returncode == 0, 60, "a drill on a follower")
        for node in cluster.nodes:
            node.kill()

        writer.check_prefix(backup.restored_contents("latest"), datetime.fromisoformat(now()))
        spans = [[datetime.fromisoformat(span[end]) for end in ("from", "to")] for span in backup.listing()["ranges"]]
        lengths = [int((end - start) / timedelta(milliseconds=1)) for start, end in spans]
        for _ in range(moments):
            [number] = chance.choices(range(len(spans)), [length + 1 for length in lengths])
            moment = spans[number][0] + timedelta(milliseconds=chance.randint(0, lengths[number]))
            writer.check_prefix(backup.restored_contents(moment.isoformat()), moment)
    finally:
        backup.end()
        cluster.end()


@pytest.mark.timeout(900)
def test_a_store_that_is_away_is_a_finding_and_a_gap_starts_a_snapshot(tmp_path: Path) -> None:
    backup = start_shipping(tmp_path)
    try:
        node = backup.original
        client = node.client()
        wait_for(lambda: schedule(node).get("proved_at"), 30, "the first drill")
        away = Path(backup.place).rename(tmp_path / "away")
        client.create_secret(Name="a", SecretString="a")
        assert backup.place in wait_for_finding(node, "backup-lagging")["text"]
        assert schedule(node)["lag"]["seconds"] > 20
        away.rename(backup.place)
        wait_until_shipped(node)
        wait_for_no_finding(node, "backup-lagging")
        assert [len(backup.listing()[part]) for part in ("ranges", "snapshots")] == [1, 1]

        # More than the log keeps for a backup and for reuse. It also keeps the last 10,000 entries, whatever their size.
        Path(backup.place).rename(away)
        large = base64.b64encode(os.urandom(65_536)).decode()

        def call(operation: str, **members: object) -> None:
            answer = node.call(operation, {**members, "ClientRequestToken": new_token()})
            assert answer.status == 200, answer

        def create_and_delete(number: int) -> None:
            call("CreateSecret", Name=f"large-{number}", SecretBinary=large)
            call("DeleteSecret", SecretId=f"large-{number}", ForceDeleteWithoutRecovery=True)

        in_parallel(create_and_delete, range(4_500))
        in_parallel(lambda number: call("UpdateSecret", SecretId="a", Description=str(number)), range(12_000))
        assert sum(file.stat().st_size for file in (node.data / "log").iterdir()) <= 6 * (64 << 20)
        away.rename(backup.place)
        wait_until_shipped(node)
        client.create_secret(Name="b", SecretString="b")
        wait_until_shipped(node)
        assert len(backup.listing()["ranges"]) == 2
        assert backup.restored_contents("latest") == {"a": "a", "b": "b"}
    finally:
        backup.end()


def test_an_idle_cluster_uploads_nothing(tmp_path: Path) -> None:
    backup = start_shipping(tmp_path)
    try:
        node = backup.original
        wait_for(lambda: schedule(node).get("proved_at"), 30, "the first drill")
        changes = Path(backup.place, "changes")
        # The audit trail anchors the drill's record a little later. Twenty seconds are six intervals between segments.
        wait_for(lambda: time.time() - changes.stat().st_mtime > 20, 60, "twenty seconds without an upload")
        assert schedule(node)["lag"] == {"seconds": 0, "entries": 0}

        def has_no_lag_after_a_read() -> bool:
            node.client().list_secrets()
            return bool(schedule(node)["lag"]["seconds"] == 0)

        # Reads are audited, and the trail's anchors are shipped, but they are no lag.
        shipped_at = changes.stat().st_mtime
        wait_for(lambda: has_no_lag_after_a_read() and changes.stat().st_mtime > shipped_at, 60, "anchors without lag")
    finally:
        backup.end()


@LONG
def test_a_schedule_of_0_9_0_ships_changes_after_the_upgrade(stored_case, tmp_path: Path) -> None:
    (node,) = stored_case("snapshot-schedule").nodes
    backup = Backup(node, str(node.directory / "backup"), tmp_path)
    try:
        assert backup.restored_contents("latest") == {}
        node.start().client().create_secret(Name="after", SecretString="after")
        wait_until_shipped(node)
        assert backup.restored_contents("latest") == {"before": "before", "after": "after"}
    finally:
        backup.end()


def test_the_backup_heals_when_a_mount_hides_the_directory_and_returns(tmp_path: Path) -> None:
    backup = start_shipping(tmp_path)
    try:
        node, place = backup.original, Path(backup.place)
        mounted = place.rename(tmp_path / "mounted")
        place.mkdir()
        node.client().create_secret(Name="a", SecretString="a")
        wait_for(lambda: backup.listing()["ranges"], 60, "a backup in the empty directory")
        wait_until_shipped(node)
        place.rename(tmp_path / "hidden")
        mounted.rename(place)
        node.client().create_secret(Name="b", SecretString="b")
        wait_for(lambda: len(backup.listing()["snapshots"]) > 1, 60, "a snapshot in the first directory")
        wait_until_shipped(node)
        assert backup.restored_contents("latest") == {"a": "a", "b": "b"}
    finally:
        backup.end()
