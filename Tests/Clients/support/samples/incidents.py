"""The scenarios that a sample's folder `recoveries` has from level 11 on, such as reverts, clones and a clock's jump.

Each function gets running nodes, where the other regions are standbys of the first for the prefix `db`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager

from harness.images import load_image, save_images
from support import deletions, functions
from support.admin import admin_output, run_admin
from support.audit_sink import AuditSink, running_sink
from support.certificates import Authority
from support.clock import jump_all_clocks, restart_on_day
from support.findings import findings_with_code
from support.node import Node
from support.regions import AWAY, HOME
from support.reverted_backups import FOREIGN, REVERTED, write
from support.samples.nodes import BACKUP, PEER_PORTS, use_backup
from support.samples.recoveries import save_snapshot, wait_for_code
from support.samples.two_regions import TIMEOUT_SECONDS, private_file, wait_until_delivered
from support.snapshots import schedule, wait_until_shipped
from support.standby import wait_for_value
from support.waiting import wait_for

# The address of a node that a scenario starts for a while. No scenario with such a node has a third region.
EXTRA_PEER_ADDRESS = f"127.0.0.1:{PEER_PORTS['restored']}"


@contextmanager
def extra_node(original: Node) -> Iterator[Node]:
    """Yields a node with the options and root key of `original`, but no data yet. The sample does not keep it."""
    node = Node(original.directory / "extra", options=original.options, peer_address=EXTRA_PEER_ADDRESS)
    node.secret_access_key = original.secret_access_key
    try:
        yield node
    finally:
        node.end()


@contextmanager
def audit_sink(node: Node) -> Iterator[tuple[AuditSink, list[str]]]:
    """Yields a sink that accepts records, and the options that make a node forward to it."""
    authority = Authority(node.directory)
    header = private_file(node.directory / "header", "Bearer word\n")
    with running_sink(authority) as sink:
        sink.accepting.set()
        options = ["--audit-sink", f"https://{sink.address}/in", "--audit-sink-authorization-file", str(header)]
        yield sink, [*options, "--audit-ca-file", str(authority.file)]


def start_backup(node: Node) -> None:
    assert node.stop() == 0
    (node.directory / BACKUP).mkdir()
    use_backup(node)
    schedule(node.start(), "--every", "1d")
    wait_until_shipped(node)


def wait_for_backup_file(node: Node, pattern: str) -> None:
    wait_for(lambda: any((node.directory / BACKUP).rglob(pattern)), TIMEOUT_SECONDS, f"a file {pattern}", every=0.2)


@contextmanager
def reverted(node: Node) -> Iterator[None]:
    """Puts the node's disk back to before the block. The caller starts it."""
    save_images({node: node.directory / "image"})
    yield
    load_image(node, node.directory / "image")


def revert_behind_standby(home: Node, away: Node) -> None:
    """The primary was reverted twice, and resumed in between. Its standby has the value `third`, which it lacks."""

    def lose(value: str) -> None:
        wait_until_delivered(home)
        with reverted(home):
            # A new session raises the counter of deliveries at once.
            assert away.stop() == 0
            home.client().put_secret_value(SecretId="db", SecretString=value)
            wait_for_value(away.start(), "db", value)
            wait_until_delivered(home)
        wait_for_code(home.start(), REVERTED)

    lose("second")
    admin_output(home, "operator", "resume", "--yes")
    lose("third")


def revert_behind_backup(home: Node) -> None:
    """The cluster was reverted twice, and resumed in between. Its backup has the secret `lost`, which it lacks."""

    def lose(name: str) -> None:
        with reverted(home):
            write(home, name)
            wait_until_shipped(home)
        wait_for_code(home.start(), REVERTED)
        wait_until_shipped(home)

    start_backup(home)
    lose("given-up")
    admin_output(home, "operator", "resume", "--accept-data-loss")
    wait_until_shipped(home)
    lose("lost")


def contested_clone(home: Node, away: Node) -> None:
    """The primary is a clone, which has found its original delivering to the standby. The original is gone."""
    # A restart ends with a checkpoint, after which an idle cluster's image stays current.
    assert home.stop() == 0
    admin_output(home.start(), "region", "compare", away.region)
    with extra_node(home) as clone:
        save_images({home: clone.data})
        write(clone.start(), "only-in-clone")
        wait_for_code(clone, REVERTED)
        assert "Another cluster" in findings_with_code(clone, REVERTED)[0]["text"]
    load_image(home, clone.data)


def foreign_writer(home: Node) -> None:
    """A clone has written the secret `only-in-clone` to the backup, and the original has noticed that."""
    start_backup(home)
    with extra_node(home) as clone:
        save_images({home: clone.data})
        # The original must not notice the clone before that has shipped its write.
        home.pause()
        write(clone.start(), "only-in-clone")
        wait_until_shipped(clone)
    home.resume()
    # A node drops the requests that may have waited through its pause.
    members = {"Name": "real", "SecretString": "real", "ClientRequestToken": "0" * 32}
    wait_for(lambda: home.call("CreateSecret", members).status == 200, TIMEOUT_SECONDS, "a write")
    wait_for_code(home, FOREIGN)
    wait_for_backup_file(home, "*-writer-*-contested")
    wait_until_shipped(home)


def dismissed_foreign_writer(home: Node) -> None:
    """As in `foreign_writer`, and the operator has confirmed that this cluster is the original."""
    foreign_writer(home)
    schedule(home, "--every", "1d")
    write(home, "later")
    wait_for_backup_file(home, "*-writer-*-confirmed")
    wait_until_shipped(home)


def takeover(home: Node, away: Node) -> None:
    """The promoted region has claimed the secret, and the former primary has refused a new name under the rule."""
    save_snapshot(home)
    assert home.stop() == 0
    admin_output(away, "region", "promote", "--from", home.region, "--accept-data-loss")
    away.client().put_secret_value(SecretId="db", SecretString="second")
    wait_for_code(home.start(), "region-rejoin-needed")
    wait_until_delivered(away)
    # This command skips the API's check, so the log gets the refused write.
    restore = ("operator", "snapshot", "restore-secret", "db", "--from", home.directory / "snapshot", "--as", "db-new")
    assert "has taken over" in run_admin(home, *restore).stderr


def clock_jump(home: Node) -> None:
    """The clock has jumped from 20 days ago to the present, past the deletions of a secret, a parameter and a key.

    Before that, a rotation was planned again, since it was due too late for the earlier time.
    """

    def next_rotation() -> float:
        return deletions.call(home, "secretsmanager", "DescribeSecret", SecretId="noise/rotated")["NextRotationDate"]

    write(home, "noise/rotated")
    function = functions.register(home)
    home.client().rotate_secret(
        SecretId="noise/rotated",
        RotationLambdaARN=function,
        RotationRules={"AutomaticallyAfterDays": 365},
        RotateImmediately=False,
    )
    # Passes the test that a schedule begins with.
    functions.Invocation(home, function).end()
    planned = next_rotation()
    restart_on_day([home], -20)
    wait_for(lambda: next_rotation() < planned, TIMEOUT_SECONDS, "an earlier rotation", every=0.2)
    deletions.schedule_deletions(home, "due")
    jump_all_clocks([home], 0)
    wait_for_code(home, "clock-jumped")
    wait_for((home.data / "clock-jump").exists, TIMEOUT_SECONDS, "the node to record the jump")


def unforwarded_records(home: Node) -> None:
    """Node 2 was removed when the sink had its first records, but not that of the secret `unforwarded`."""

    def saved_position() -> int:
        file = home.data / "audit/forwarded-copies"
        pairs = json.loads(file.read_text().splitlines()[1])["sink"] if file.exists() else []
        return dict(zip(pairs[::2], pairs[1::2])).get(2, 0)

    def is_copied() -> bool:
        return any(b"unforwarded" in file.read_bytes() for file in home.data.glob("audit-copies/node-2/*.records"))

    admin_output(home, "audit", "enable")
    assert home.stop() == 0
    with audit_sink(home) as (sink, options), extra_node(home) as second:
        token = admin_output(home.start(options=options), "cluster", "token", "create").strip()
        second.start(options=[*options, "--join", home.peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
        wait_for(lambda: saved_position() > 1, TIMEOUT_SECONDS, "the saved position", every=0.2)
        sink.refusals = 1 << 30
        write(second, "unforwarded")
        wait_for(is_copied, TIMEOUT_SECONDS, "the copy", every=0.2)
        admin_output(home, "cluster", "remove", "--node", 2)
        home.end()


# Each scenario with its regions. Its name is a folder in the samples, so it never changes.
INCIDENTS = {
    "revert-behind-standby": (revert_behind_standby, (HOME, AWAY)),
    "revert-behind-backup": (revert_behind_backup, (HOME,)),
    "contested-clone": (contested_clone, (HOME, AWAY)),
    "foreign-writer": (foreign_writer, (HOME,)),
    "dismissed-foreign-writer": (dismissed_foreign_writer, (HOME,)),
    "takeover": (takeover, (HOME, AWAY)),
    "clock-jump": (clock_jump, (HOME,)),
    "unforwarded-records": (unforwarded_records, (HOME,)),
}
