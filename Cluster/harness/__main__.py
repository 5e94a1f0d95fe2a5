"""One run: `python -m harness`, started by ./Cluster/chaos."""
from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import traceback
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Optional

from . import accounts, clock, replica_check, report, trail
from .all_clears import HealthJudge
from .application import Application
from .cluster import REGIONS, Cluster
from .deletions import ScheduledDeletions
from .disk import disk_faults_work
from .final import Finale, Workers
from .hidden_faults import AllClocksJump
from .history import lines
from .measures import measure
from .nemesis import Abilities, ClockLeap
from .network import LoopbackNetwork, NamespaceNetwork, Network, namespaces_work
from .program import REPOSITORY, Program, executable, unpacked
from .schedule import EVERY, OF_REGIONS, WITH_REGIONS, Schedule, chosen
from .sink import Sink
from .state_faults import HangState
from .system import HarnessError

WORKERS, THREADS = 2, 8
CHECK_SECONDS = 1800
START_SECONDS = 60


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./Cluster/chaos")
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--regions", type=int, default=1)
    parser.add_argument("--nemeses")
    parser.add_argument("--loopback", action="store_true")
    parser.add_argument("--rate", type=float, default=240)
    parser.add_argument("--previous", type=Path)
    parser.add_argument("--audit", action="store_true", default=None)
    parser.add_argument("--no-audit", dest="audit", action="store_false")
    parser.add_argument("--no-watchers", action="store_true")
    parser.add_argument("--no-all-clears", action="store_true")
    parser.add_argument("--keep", action="store_true")
    options = parser.parse_args()
    known = [kind.name for kind in (*EVERY, *OF_REGIONS)]
    if options.nemeses == "list":
        for kind in (*EVERY, *OF_REGIONS):
            print(f"{kind.name:18}{' '.join((kind.__doc__ or '').split())}")
        sys.exit(0)
    if options.nemeses is None:
        options.nemeses = ",".join(usual(options))
    options.nemeses = [name for name in options.nemeses.split(",") if name]
    for name in options.nemeses:
        if name not in known:
            parser.error(f"there is no nemesis '{name}': choose from {', '.join(known)}")
    if not 1 <= options.nodes <= 9 or options.seconds <= 0 or options.rate <= 0:
        parser.error("--nodes is 1 to 9, --seconds and --rate are positive")
    if not 1 <= options.regions <= len(REGIONS) or (options.regions > 1 and options.previous):
        parser.error("--regions is 1 or 2, and 1 with --previous")
    if options.audit and options.regions > 1:
        parser.error("--audit is for one region")
    if options.audit is None and options.regions == 1:
        options.audit = True
    options.is_trail_off = options.audit is False
    return options


def usual(options: argparse.Namespace) -> list[str]:
    """The faults of a run that is not told which."""
    return [kind.name for kind in (WITH_REGIONS if options.regions > 1 else EVERY)]


@dataclass
class Place:
    """Where a run happens, and what can be done to it there."""

    folder: Path
    tag: str
    network: Network
    abilities: Abilities
    images: bool


class ChaosRun:
    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self._state = Path(os.environ.get("CONCLAVE_STATE_DIR") or REPOSITORY / ".conclave")
        self._started = time.monotonic()
        self._is_kept = bool(options.keep)

    def _say(self, words: str) -> None:
        print(f"[{time.monotonic() - self._started:7.1f} s] {words}", flush=True)

    def run(self) -> int:
        """The exit status."""
        tag = os.urandom(3).hex()
        folder = self._state / f"chaos-{tag}"
        folder.mkdir(parents=True, mode=0o700)
        with ExitStack() as stack:
            stack.callback(self._remove, folder)
            # Undoing is not to be interrupted half-way.
            stack.callback(signal.signal, signal.SIGTERM, signal.SIG_IGN)
            stack.callback(signal.signal, signal.SIGINT, signal.SIG_IGN)
            try:
                return self._run(self._place(folder, tag, stack), stack)
            except Exception:
                self._is_kept = True
                raise

    def _remove(self, folder: Path) -> None:
        if self._is_kept:
            print(f"kept: {folder}", flush=True)
        else:
            shutil.rmtree(folder)

    def _place(self, folder: Path, tag: str, stack: ExitStack) -> Place:
        regions = self._options.regions
        hindrance = "asked for --loopback" if self._options.loopback else namespaces_work()
        if regions > 1:
            hindrance = "only they slow down the link between the regions"
        network: Network = LoopbackNetwork() if hindrance else NamespaceNetwork(tag)
        stack.callback(network.remove)
        self._say(f"{network.name}" + (f" ({hindrance})" if hindrance else ""))
        fill, slow = disk_faults_work(folder, f"conclave-try-{tag}")
        is_judged = regions == 1 and not self._options.previous and not self._options.no_all_clears
        abilities = Abilities(
            judge_all_clears="" if is_judged else "this run judges no all-clears",
            fill_disk=fill, slow_disk=slow, move_clock="" if clock.LIBRARY else "libfaketime is not installed",
            lose_packets="" if network.has_packets else "no packets in proxies", change_release="" if self._options.previous else "no --previous",
            pair_regions="" if regions > 1 else "no --regions 2", hang_state="" if shutil.which("gcc") else "gcc is not installed")
        return Place(folder, tag, network, abilities, images=not fill)

    def _start(self, place: Place, stack: ExitStack, sink: Optional[Sink]) -> list[Cluster]:
        """One cluster, or two that are paired."""
        options = self._options
        program = Program(Path(executable()))
        previous = Program(unpacked(options.previous.resolve(strict=True), place.folder)) if options.previous else None
        clusters = []
        for region in REGIONS[:options.regions]:
            folder = place.folder
            if options.regions > 1:
                folder /= region
                folder.mkdir()
            cluster = Cluster(
                folder, place.tag, program, place.network, stack, images=place.images, throttles=not place.abilities.slow_disk, previous=previous,
                region=region, options=["--audit", "false"] if options.is_trail_off else sink.node_options if sink else [])
            cluster.can_hang_states = HangState.name in options.nemeses and not place.abilities.hang_state
            cluster.start(options.nodes, self._say)
            clusters.append(cluster)
        if len(clusters) > 1:
            clusters[0].pair(clusters[1])
            accounts.share_key(*clusters)
            self._say("the regions are paired, and share their account")
        return clusters

    def _run(self, place: Place, stack: ExitStack) -> int:
        options = self._options
        kinds, skipped = chosen(options.nemeses, options.nodes, place.abilities)
        sink = Sink(place.folder, place.network.host_address(), stack) if options.audit else None
        clusters = self._start(place, stack, sink)
        deletions = [ScheduledDeletions(cluster) for cluster in clusters if ClockLeap in kinds or AllClocksJump in kinds]
        judge = HealthJudge()
        stack.callback(judge.stop)
        application = None if place.abilities.judge_all_clears else Application(clusters[0], judge)
        # Parameters have no replicas.
        is_plain = options.regions == 1
        workers = Workers(
            place.folder, [cluster.clients_file for cluster in clusters], WORKERS, THREADS, options.rate, options.seed,
            watchers=is_plain and not options.no_watchers, parameters=is_plain)
        stack.callback(workers.end)
        workers.wait_for("working", START_SECONDS)
        begin = time.monotonic_ns()
        self._say(f"clients work, {options.seconds:.0f} s of faults begin, seed {options.seed}")
        schedule = Schedule(clusters, kinds, options.seed, self._say, workers.check, judge, application)
        schedule.run(options.seconds)
        schedule.end_all()
        finale = Finale(clusters, workers, self._say)
        healed = finale.run()
        judge.stop()
        measures = measure(workers.histories, begin, healed, finale.clients_stopped, schedule.events)
        self._say("checking the histories")
        lag = ""
        if len(clusters) == 1:
            check = self._check(workers.histories)
        else:
            losses = {cluster.region: cluster.losses for cluster in clusters}
            check, seen = replica_check.check(lines(workers.histories), healed, finale.clients_stopped, losses)
            lag = str(seen)
        findings = [*schedule.findings, *(end for cluster in clusters for end in cluster.unexpected_ends), *finale.findings]
        findings += [finding for scheduled in deletions for finding in scheduled.check()]
        findings += [finding for fault in schedule.faults for finding in fault.check()]
        unrecorded, trails = trail.check(clusters[0], workers.call_files, sink.received) if sink else ([], "")
        findings += unrecorded + [str(violation) for violation in judge.violations]
        if measures.first_write_after is None:
            findings.append("no write succeeded after the last fault was healed")
        told = report.Run(
            seed=options.seed, seconds=options.seconds, nodes=options.nodes, network=place.network.name, command=self._command(),
            events=schedule.events, skipped=skipped, measures=measures, check=check, findings=findings,
            recovery_seconds=finale.recovery_seconds, state=finale.state, lag=lag, trails=trails, heard=workers.heard)
        if application:
            told.all_clears = f"{judge.judged_count} reads through healthy nodes, {application.restart_count} restarts in a green cluster"
        self._is_kept = self._is_kept or told.has_failed
        told.kept = place.folder if self._is_kept else None
        for path in report.write(told, self._state / "reports", f"chaos-seed-{options.seed}-{place.tag}"):
            self._say(f"report: {path}")
        for row in report.summary(told):
            self._say(f"{row[0]}: {row[1]}")
        for finding in findings:
            self._say(f"MUST NOT BE: {finding}")
        for finding in check["findings"]:
            self._say(f"{finding['verdict'].upper()} {finding['model']} {finding['key']}\n{finding['details']}")
        self._say(f"seed {options.seed}: {told.verdict}")
        return 1 if told.has_failed else 0

    def _check(self, histories: list[Path]) -> dict[str, Any]:
        checker = os.environ.get("CONCLAVE_CHECK") or str(REPOSITORY / ".build" / "optimized" / "release" / "conclave-check")
        done = subprocess.run(
            [checker, "--format", "json", *map(str, histories)], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=CHECK_SECONDS)
        if done.returncode not in (0, 1, 3):
            raise HarnessError(f"conclave-check ended with status {done.returncode}: {done.stderr.strip()}")
        verdict: dict[str, Any] = json.loads(done.stdout)
        return verdict

    def _command(self) -> str:
        options = self._options
        more = "" if options.regions == 1 else f" --regions {options.regions}"
        more += " --no-audit" if options.is_trail_off else ""
        more += " --no-all-clears" if options.no_all_clears else ""
        more += " --no-watchers" if options.no_watchers else ""
        more += "" if options.nemeses == usual(options) else f" --nemeses {','.join(options.nemeses)}"
        return f"./Cluster/chaos --seconds {options.seconds:g} --seed {options.seed} --nodes {options.nodes}{more}" + (
            " --loopback" if options.loopback else "") + (f" --previous {options.previous}" if options.previous else "")


def interrupted(number: int, frame: Optional[object]) -> None:
    raise KeyboardInterrupt


def main() -> int:
    options = arguments()
    signal.signal(signal.SIGTERM, interrupted)
    # Also where a shell has told us to ignore it, as it does for what runs in the background.
    signal.signal(signal.SIGINT, interrupted)
    try:
        return ChaosRun(options).run()
    except HarnessError as error:
        print(f"chaos: the run failed, and says nothing about the cluster: {error}", file=sys.stderr)
        return 2
    except Exception:
        # Whatever it is, it is no violation.
        traceback.print_exc()
        return 2
    except KeyboardInterrupt:
        print("chaos: interrupted; everything is stopped and removed", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
