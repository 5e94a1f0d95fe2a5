"""The table of all benchmark rows. It imports no measurement, so `--help` works before anything is installed."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

# The default of --event-loops. The load generator gets the other half of the cores.
LOOPS = max(1, (os.cpu_count() or 2) // 2)


@dataclass(frozen=True)
class Group:
    flag: str
    description: str


@dataclass(frozen=True)
class Row:
    name: str
    description: str
    # "module.function". It gets the result table, an empty folder, and `defaults` as keyword arguments.
    function: str
    # The flags of the groups that include the row. A row in no group runs only if --only names it.
    groups: str
    # An option overrides the entry of the same name. The row takes no other options.
    defaults: Mapping[str, Any]
    # The entries that --quick overrides. If there are none, --quick leaves the row out of its groups.
    quick: Mapping[str, Any] = field(default_factory=dict)


FLEET = {"secrets": 20_000, "rounds": 5, "seconds": 2}
QUICK_FLEET = {"secrets": 2_000, "rounds": 1, "seconds": 1}
OTHERS = {"beside": None, "no_peers": False}
SIZES = [1_000, 10_000, 100_000]
QUICK_SIZES = {"sizes": [1_000, 10_000]}


@dataclass(frozen=True)
class Workload(Row):
    """A load on the fleet's secrets. The workloads of a run share their clusters, and are passed in one call."""

    function: str = "fleet_rows.measure_fleet"
    groups: str = "--fleet --cluster"
    defaults: Mapping[str, Any] = field(default_factory=lambda: FLEET | OTHERS)
    quick: Mapping[str, Any] = field(default_factory=lambda: QUICK_FLEET)
    peers: tuple[str, ...] = ("Vault", "etcd")
    # See `Store.request`.
    kind: str = "read"
    write_share: float = 0
    clients: int = 63
    reconnects: bool = False
    # The target processor time, as a ratio to etcd's.
    etcd_goal: float | None = None
    # The highest acceptable p99, as a ratio to that of --beside. The goal is then etcd's p99.
    p99_floor: float | None = None
    # The length of a turn, in multiples of --seconds. A node may commit writes four seconds later, and the latencies of
    # a shorter turn would miss that commit.
    turn_factor: int = 1


GROUPS = [
    Group("--fleet", "the main benchmark: 200 roles on three nodes with default settings, beside Vault and etcd"),
    Group("--cluster", "three nodes"),
    Group("--costs", "what requests and idle nodes cost, with floors and goals if --beside is given; needs root"),
    Group("--single", "one node"),
    Group("--regions", "replicas in another region"),
    Group("--standby", "a standby rule"),
    Group("--audit", "the audit trail"),
    Group("--copies", "the audit trail's copies"),
    Group("--console", "the console"),
    Group("--watch", "watchers and the command line"),
]
DEFAULT_GROUPS = ["--single", "--cluster"]

# Rows run in this order. Of the workloads, the first needs secrets that have never been read, and the last leaves the
# nodes with more memory.
# fmt: off
ROWS = [
    Workload("first-reads", "the day's first read of each secret", peers=()),
    Workload("hot", "the root reads one secret", kind="root read"),
    Workload("reads", "the fleet reads", groups="--fleet --cluster --costs", etcd_goal=0.7),
    Workload("stale", "the fleet reads, and accepts stale values", peers=("etcd",), kind="stale read"),
    Workload("connections", "a new connection for each read", peers=("Vault", "etcd", "nginx"), reconnects=True),
    Workload("changes", "reads while 5 tags and 5 policies change each second", peers=("Vault",)),
    Workload("mixed", "2 % writes among the reads", write_share=0.02),
    Workload("writes", "the fleet writes", groups="--fleet --cluster --costs", write_share=1, etcd_goal=1.3,
             p99_floor=0.55, turn_factor=3),
    Workload("few-reads", "one client on each node reads", peers=(), clients=3),
    Workload("few-writes", "one client on each node writes", peers=("etcd",), write_share=1, clients=3,
             turn_factor=3),
    Workload("crowd", "a new connection for each read, beside 3,000 idle ones", peers=(), reconnects=True),
    Row("delay", "the fleet reads and writes with 1 ms of delay between the nodes", "fleet_rows.measure_delay",
        "--fleet --cluster", FLEET | OTHERS, QUICK_FLEET),
    Row("usual-load", "the load of 10,000 clients, and its seven writes a second alone; needs root",
        "usual_load.measure_usual_load", "--fleet --costs", {"secrets": 10_000, "rounds": 3, "seconds": 8, **OTHERS},
        {"secrets": 1_000, "rounds": 1, "seconds": 3}),
    Row("kill", "from kill -9 of the leader to the next write", "kills.measure_kills",
        "--fleet --cluster", {"rounds": 20, **OTHERS}, {"rounds": 3}),
    Row("silent", "from a leader that falls silent to the next write", "kills.measure_kills",
        "--fleet --cluster", {"rounds": 20, "is_silent": True, **OTHERS}, {"rounds": 3}),

    Row("counts", "allocations, system calls, syncs, LMDB calls and bytes of a request", "costs.measure_counts",
        "--costs", {"secrets": 20_000, "rounds": 3, "seconds": 4, "beside": None}, {"secrets": 2_000, "rounds": 1}),
    Row("slow-sync", "the latency of a lone write if a sync takes 5 ms", "costs.measure_slow_sync",
        "--costs", {"rounds": 10, "beside": None}, {"rounds": 2}),
    Row("delays", "how long a read, a watcher, a rotation and a replica wait at seven writes a second",
        "delays.measure_delays", "--costs", {"rounds": 5, "beside": None}, {"rounds": 1}),
    Row("light-load", "bytes written and syncs at one read a second", "costs.measure_light_load",
        "--costs", {"seconds": 60, "beside": None}, {"seconds": 20}),
    Row("idle-time", "processor time of an idle node", "costs.measure_idle_time",
        "--costs", {"rounds": 5, "seconds": 12, "beside": None}, {"rounds": 1}),
    Row("idle-connections", "memory of an idle connection", "waiting.measure_idle_connections",
        "--costs", {"beside": None}),
    Row("disk", "bytes on disk for a write, by file and table", "disk.measure_disk",
        "--costs", {"secrets": 20_000, "rounds": 3, "beside": None}, {"secrets": 2_000, "rounds": 1}),
    Row("sessions", "the fleet's reads with 10,000 sessions, beside 200", "costs.measure_sessions",
        "--costs", {"rounds": 10, "seconds": 2, "beside": None}, {"rounds": 2}),

    Row("handover", "the longest request while the leader hands over", "membership.measure_handovers",
        "--cluster", {"rounds": 20}, {"rounds": 3}),
    Row("join", "a fourth node joins and fetches 1 GiB", "membership.measure_join",
        "--cluster", {}),
    Row("versions", "a write to a secret with many versions", "features.measure_versions",
        "--cluster", {"rounds": 10, "loops": LOOPS}),
    Row("growth", "reads, writes, memory, restart and snapshot with more and more secrets", "growth.measure_growth",
        "--cluster", {"sizes": SIZES, "seconds": 8, "loops": LOOPS}, {**QUICK_SIZES, "seconds": 2}),
    Row("idle", "an idle leader after its start, and after 100,000 writes", "soak.measure_idle",
        "--cluster", {"seconds": 20}),
    Row("rekey", "a key rotation under reads, at the largest size", "rekeying.measure_rekeying",
        "--cluster", {"sizes": SIZES[-1:], "loops": LOOPS}),

    Row("single-reads", "reads of one node beside nginx and moto", "single.measure_reads",
        "--single", {"rounds": 5, "seconds": 10, "loops": LOOPS}, {"rounds": 2, "seconds": 3}),
    Row("single-writes", "writes of one node", "single.measure_writes",
        "--single", {"seconds": 20, "loops": LOOPS}, {"seconds": 5}),
    Row("sizes", "memory, start and listing of one node with more and more secrets", "sizes.measure_sizes",
        "--single", {"sizes": SIZES, "loops": LOOPS}, QUICK_SIZES),
    Row("refusals", "whether the time of a refusal reveals its cause", "single.measure_refusals",
        "--single", {"loops": LOOPS}),
    Row("access", "a read that policies or grants authorize", "features.measure_access",
        "--single", {"rounds": 10, "seconds": 2, "loops": LOOPS}),
    Row("kms", "reads and writes under a customer managed key", "features.measure_keys",
        "--single", {"rounds": 10, "seconds": 2, "loops": LOOPS}),
    Row("parameters", "parameters beside secrets", "features.measure_parameters",
        "--single", {"rounds": 6, "seconds": 1, "loops": LOOPS}),

    Row("instructions", "instructions of a read and a write under valgrind", "instructions.measure_instructions",
        "", {"instructions": None, "beside": None, "rounds": 3}),
    Row("regions", "the lag and the cost of replicas", "regions.measure_regions",
        "--regions", {"rounds": 10, "seconds": 15, "changes": 10_000}, {"changes": 1_000}),
    Row("standby", "a new rule, the lag and a write's cost, with a round trip of 80 ms", "standby.measure_standby",
        "--standby", {"sizes": SIZES[1:], "rounds": 10, "seconds": 15}, QUICK_SIZES),
    Row("standby-reads", "processor time of a read in a standby", "standby_reads.measure_reads",
        "--standby", {"beside": None, "rounds": 10, "seconds": 2}, {"rounds": 2}),
    Row("failover", "the gap in reads after the name has moved to a standby", "failover.measure_failover",
        "--standby", {"rounds": 3}, {"rounds": 1}),
    Row("node-failures", "the gap in reads behind HAProxy and nginx while a node is cut off, frozen or killed", "failover.measure_node_failures",
        "--standby", {"roles": ("leader", "follower"), "start_count": 300}, {"roles": ("leader",), "start_count": 50}),
    Row("audit-cost", "reads and writes with and without a trail", "audit.measure_costs",
        "--audit", {"rounds": 10, "seconds": 3, "loops": LOOPS}, {"rounds": 2}),
    Row("audit-search", "searches of ten million records", "audit.measure_search",
        "--audit", {"records": 10_000_000, "loops": LOOPS}, {"records": 200_000}),
    Row("copies", "processor time of a read with and without copies", "audit.measure_copy_time",
        "--copies", {"rounds": 7, "seconds": 3}, {"rounds": 3}),
    Row("copies-instructions", "instructions of a read with and without copies", "audit.measure_copy_instructions",
        "--copies", {"reads": 30_000}),
    Row("console", "the first page and searches in Chromium, at the largest size", "console.measure_console",
        "--console", {"sizes": SIZES[-1:]}, {"sizes": [10_000]}),
    Row("watch", "a watcher's lag, and 'secret get'", "watch.measure_watch",
        "--watch", {"secrets": 10_000, "rounds": 10}, {"rounds": 3}),
    Row("idle-watchers", "a follower with as many idle watchers as the largest size", "waiting.measure_idle_watchers",
        "--watch", {"sizes": [10_000], "rounds": 1, "seconds": 30, "beside": None}, {"sizes": [1_000], "seconds": 10}),
    Row("holders", "three nodes with as many holders of logins as the largest size", "holders.measure_holders",
        "", {"sizes": [10_000], "seconds": 160}, {"sizes": [1_000], "seconds": 20}),

    Row("sign", "processor time of a P-256 signature, beside Vault's transit engine", "signing.measure_signing",
        "", {"rounds": 5, "seconds": 2}, {"rounds": 1, "seconds": 1}),
    Row("restart", "as many clients as the largest size start at once, beside Vault", "restart.measure_restart",
        "", {"sizes": [10_000], "secrets": 20_000, "rounds": 3, **OTHERS},
        {"sizes": [1_000], "secrets": 2_000, "rounds": 1}),
    Row("million", "reads, writes, lists, a start, a snapshot and a join at the largest size, beside the smallest",
        "million.measure_million",
        "", {"sizes": [100_000, 1_000_000], "rounds": 5, "seconds": 2}, QUICK_SIZES | {"rounds": 1, "seconds": 1}),
    Row("verify", "verification, repair and compaction of a large state", "verification.measure_verification",
        "", {"sizes": [100_000, 1_000_000]}, QUICK_SIZES),
    Row("shipping", "the fleet's writes with and without continuous backup", "backup.measure_shipping",
        "", FLEET, QUICK_FLEET),
    Row("restore", "a restore with as many changes as each size", "backup.measure_restore",
        "", {"sizes": [100_000, 1_000_000], "secrets": 20_000, "seconds": 2}, QUICK_SIZES | {"secrets": 2_000}),
    Row("drill", "processor time of the daily drill and of a restore, at the largest size", "backup.measure_drill",
        "", {"sizes": [20_000], "rounds": 3, "beside": None}, {"sizes": [2_000], "rounds": 1}),
    Row("access-tools", "find-value, offboard, apply and the list of requests at ten times the size",
        "access_tools.measure_access_tools", "", {}),
    Row("access-review", "an auditor's three questions at ten times the secrets, grants and records",
        "access_review.measure_access_review", "", {"applications": 80, "beside": None}, {"applications": 10}),
    Row("run", "'conclave run' with 50 secrets beside one, with a round trip of 150 ms", "run_start.measure_run",
        "", {"rounds": 10, "loops": LOOPS}, {"rounds": 3}),
    Row("mask", "'conclave run --mask' at ten times the output and the values", "run_mask.measure_mask",
        "", {"rounds": 5, "megabytes": 10, "loops": LOOPS, "beside": None}, {"rounds": 1, "megabytes": 1}),
    Row("soak", "growth under mixed load with verification, continuous backup and a standby", "soak.measure_soak",
        "", {"secrets": 20_000, "seconds": 1_800}, {"secrets": 2_000, "seconds": 60}),
]
# fmt: on
