"""The operator who runs the fixes that `status` and other commands print, and adds only what a person knows."""

from __future__ import annotations

import re
import shlex
import shutil
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import Path

from botocore.exceptions import ClientError

from ..system import HarnessError
from . import recoveries
from .commands import promote, switch_over_to
from .ledger.health import check_fixes, check_notified, refused_region
from .ledger.records import ACCESS, PARAMETERS, PASSWORD, VALUE, Fact, Recovery, Violation
from .reader import item_named
from .rescue import rescue
from .script import NotApplicable, Step
from .site import Finding, Result, Site
from .workload import Workload
from .world import REGIONS, World, holds_within

NOTIFICATION_SECONDS = 60
FINDING_SECONDS = 15
# The operator gives a fix this long to work before running it again.
REPEAT_SECONDS = 15
# The findings whose fixes make up the steps `rejoin` and `resume`.
STEP_FINDINGS = {
    "rejoin": ("region-rejoin-needed",),
    "resume": (
        "cluster-is-copy",
        "cluster-reverted",
        "former-members-returned",
        "region-paused",
        "rotation-paused",
        "rotation-dormant",
        "backup-unscheduled",
    ),
}
COMMAND = re.compile(r"(?:^|: |&& )((?:conclave|aws|rm) .*?)(?= ; | && |$)")
# A command in a message, after the words that say where to run it, or quoted and followed by "here".
MESSAGE_STEP = re.compile(r"([^.\n]*): (?:sudo )?(conclave [^\n]*)|'(conclave [^']*)' here")
# Commands that only show something, and the runner, which the operator starts anyway.
NEEDLESS = re.compile(
    r"conclave (region (standby )?list|rotation show|function runner|cluster status)|(conclave with )?aws sts "
)


def commands_in(advice: str) -> list[list[str]]:
    return [shlex.split(command) for command in COMMAND.findall(advice) if not NEEDLESS.match(command)]


class Operator:
    def __init__(self, world: World, workload: Workload) -> None:
        self._world = world
        self._workload = workload
        self._last_runs: dict[tuple[Site, str], float] = {}

    def forget_fixes(self) -> None:
        """Allows each fix to run again at once."""
        self._last_runs.clear()

    def follow(self, step: Step) -> None:
        """Runs each fix once, in the practice copy or in all regions."""
        self.forget_fixes()
        sites = [self._world.serving("copy")] if step.target else self._world.production
        if step.target:
            holds_within(FINDING_SECONDS / 3, sites[0].findings, every=1)
        self.fix(self.read_findings(sites))

    def resume(self, step: Step) -> str | None:
        """Resumes as `status` advises, or in the way that the option `mode` names."""
        world, interrupt = self._world, int(step["interrupt"])
        restored = (site for site in world.production if site.has_majority and site.is_paused_by_restore())
        site = None if step["mode"] == "advised" else next(restored, None)
        if site is None:
            self.recover(step)
            return None
        if step["mode"] == "keep-restored":
            if not self._rescue_before_resume(site):
                raise NotApplicable("the rescue must come first")
            return recoveries.resume_cluster(world, site, ["--keep-restored"], interrupt).summary
        if site.lost_by_revert is not None or site.region in world.regions_with_removals:
            raise NotApplicable("after a revert, the operator uses `operator resume`")
        return recoveries.resume_separately(world, site, interrupt)

    def recover(self, step: Step) -> None:
        """Waits until `status` advises to rejoin or to resume, and runs only those fixes."""
        world = self._world
        self.forget_fixes()
        found: list[tuple[Site, Finding]] = []

        def is_advised() -> bool:
            found[:] = [row for row in self.read_findings(world.production) if row[1].code in STEP_FINDINGS[step.name]]
            return bool(found)

        can_rejoin = any(world.are_linked(world.primary, world.in_region(region)) for region in world.superseded)
        if not holds_within(FINDING_SECONDS if step.name == "resume" or can_rejoin else 0, is_advised, every=1):
            raise NotApplicable("no finding advises it")
        self.fix(found, int(step["interrupt"]))

    def await_finding(self, step: Step) -> str:
        site = self._world.in_role(step["in"])
        has_come = holds_within(int(step["seconds"]), lambda: step.target in site.finding_codes(), every=2)
        return "" if has_come else "no such finding"

    def follow_message(self, site: Site, message: str) -> None:
        """Runs the steps that a command or a refused call has printed in one region of a pair."""
        (other,) = self._world.others(site)
        for where, command, quoted in MESSAGE_STEP.findall(message):
            place = other if re.search(rf"\bthere\b|new cluster|(in|of) {other.region}", where, re.IGNORECASE) else site
            for words in map(without_data_directory, commands_in(command or quoted)):
                self._world.say(f"  {place}$ {' '.join(words)} {self._run_on_node(place, words[1:])}")

    def read_findings(self, sites: Collection[Site]) -> list[tuple[Site, Finding]]:
        return [(site, finding) for site in sites if site.live_nodes for finding in site.findings()]

    def fix(self, findings: list[tuple[Site, Finding]], interrupt: int = 0) -> None:
        world = self._world
        for site in world.production:
            fixes = [finding.advice for source, finding in findings if self._place(source, finding) is site]
            world.report(check_fixes(world.history, site.name, fixes))
        for site, finding in findings:
            if finding.severity == "critical":
                self._await_notification(site, finding)
        if world.is_unpaired:
            # The operator wants the pair back, and so ignores the advice for a region that stays alone.
            findings = [row for row in findings if "conclave region token create" in row[1].advice]
        has_acted = False
        for site, finding in findings:
            place = self._place(site, finding)
            # The operator's shell for a site has that site's connection.
            advice = finding.advice.replace(" --profile ITS_PROFILE", "")
            commands = commands_in(advice)
            key = (
                place,
                str([without_data_directory(command) for command in commands] or (finding.code, finding.subject)),
            )
            is_recent = time.time() - self._last_runs.get(key, 0) < REPEAT_SECONDS
            if is_recent or not place.has_majority or not self._applies(place, finding):
                continue
            # An earlier fix may have ended this finding too.
            if has_acted and commands and not _lasts(site, finding):
                continue
            if "conclave operator resume" in finding.advice and not self._rescue_before_resume(place):
                continue
            self._last_runs[key] = time.time()
            self._do_manual_part(place, finding)
            for command in commands:
                shown = " ".join(without_data_directory(command))
                world.say(f"  {finding.code} in {site}: {place}$ {shown} {self._run(place, command, interrupt)}")
                has_acted = True

    def _rescue_before_resume(self, site: Site) -> bool:
        """Returns whether the cluster may be resumed, which also ends the finding about its former members."""
        is_advised = site.returned and "former-members-returned" in site.finding_codes()
        return not is_advised or rescue(self._world, self._workload, site)

    def _place(self, site: Site, finding: Finding) -> Site:
        """Returns the cluster in which the fix is to be run."""
        if finding.advice.startswith("In the primary's region"):
            return self._world.primary
        region = re.match(r"In (\S+): ", finding.advice)
        if not region and "ITS_DIRECTORY" in finding.advice:
            others = "|".join(other.region for other in self._world.others(site))
            region = re.search(f"({others})", f"{finding.subject} {finding.text}")
        return self._world.in_region(region[1]) if region else site

    def _applies(self, site: Site, finding: Finding) -> bool:
        """Answers the questions that a finding leaves to a person."""
        world = self._world
        text = f"{finding.text} {finding.advice}"
        # A backup or a region that does not answer will return, so the operator does not give up the comparison.
        if finding.code == "recovery-unchecked":
            return False
        # `operator resume` itself asks whether the original is gone.
        if re.search(r"original (cluster )?is gone|conclave operator resume", text):
            return site is not world.copy
        if "If you know that the region has not taken over" in text:
            standby = world.in_region(finding.subject.split()[-1])
            return site.region == world.primary.region and not world.are_linked(site, standby)
        if finding.code == "failover-calls-refused" and "Only if it is lost" in text:
            return site is not world.primary and not world.are_linked(site, world.primary)
        if finding.code in ("standby-name-conflict", "rotation-login-refused", "rotation-failing", "rotation-lockout"):
            return site is not world.copy and (site is world.primary or finding.code == "standby-name-conflict")
        # A node that is down will return, so the operator removes none.
        return not re.search(r"conclave cluster (remove|recover)", finding.advice)

    def _do_manual_part(self, site: Site, finding: Finding) -> None:
        world = self._world
        item = item_named(finding.subject)
        if world.is_unpaired and world.are_linked(site, other := world.others(site)[0]):
            world.say(f"  {finding.code} in {site}: {site} and {other} are paired again")
            world.pair(site, other)
            return
        if "conclave operator resume" in finding.advice or "conclave region promote --from" in finding.advice:
            return
        if finding.code in ("rotation-login-refused", "rotation-failing") or (
            finding.code == "rotation-lockout" and "conclave rotation check" in finding.advice
        ):
            self.check_login(site, has_finding=True)
        elif finding.code == "region-original-returned":
            rescue(world, self._workload, world.in_region(finding.subject.split()[-1]))
        elif finding.code == "region-unreachable" and "belongs to another cluster" in finding.text:
            self._pair_again(site, finding)
        elif finding.code.endswith("-replica-orphaned") and site is not world.copy and not _has_primary(finding):
            world.detached.add(item)
            self._record_detachment(site, item)
        elif finding.code == "standby-name-conflict" and _lasts(site, finding):
            others = [world.in_region(name) for name in REGIONS if name != site.region and name in finding.text]
            # A secret's fix covers all regions. A parameter's conflicts are resolved one at a time.
            for other in others[:1] if item in PARAMETERS else others:
                self._resolve_conflict(site, other, item)

    def _resolve_conflict(self, site: Site, other: Site, item: str) -> None:
        """The printed fix keeps this region's secret. Of two parameters, the operator keeps the primary's."""
        world = self._world
        kept, dropped = (other, site) if item in PARAMETERS and other is world.primary else (site, other)
        named = frozenset(Fact(item, aspect) for aspect in (VALUE, ACCESS))
        world.history.recoveries.append(Recovery("overwrite", kept.name, dropped.name, time.time(), named))
        if item in PARAMETERS:
            deletion = Step("delete", item, {"in": world.role_of(dropped)})
            with suppress(NotApplicable):
                world.say(f"  standby-name-conflict in {site}: {deletion} {self._workload.delete(deletion)}")

    def _record_detachment(self, site: Site, item: str) -> None:
        """Other replicas follow one that becomes independent."""
        world = self._world
        if not any((other.command, other.source) == ("detach", site.name) for other in world.history.recoveries):
            has_primary = any(view.owned for view in world.observe_all().values())
            world.history.recoveries += [
                Recovery("detach", site.name, other.name, time.time(), circumstance="" if has_primary else "no-primary")
                for other in world.production
                if other is not site
            ]
        # The operator keeps the item, so a standby rule can bring it to a region that has deleted it.
        fact = Fact(item, VALUE)
        world.history.recoveries += [
            Recovery("keep", site.name, other.name, time.time(), frozenset([fact]))
            for other in world.others(site)
            if world.history.state(other.name).get(fact) is None
        ]

    def _pair_again(self, site: Site, finding: Finding) -> None:
        """`status` has no fix for regions that refuse each other, so the operator takes this one from the manual."""
        world = self._world
        other = world.in_region(finding.subject.split()[-1])
        if world.copy is None and world.are_linked(site, other):
            world.report([refused_region(world.history, site.name, f"{site}: {finding.text}")])
            world.say(f"  {site} and {other} are paired again")
            world.pair(site, other)

    def check_login(self, site: Site, *, has_finding: bool) -> None:
        """Has the ledger judge the current password, and sets it in the database if it is refused."""
        world = self._world
        if has_finding:
            # A failing rotation may already have set its pending password.
            with suppress(ClientError):
                if world.database.accepts(world.login(site, "AWSPENDING")):
                    return
        login = world.login(site)
        is_accepted = world.database.accepts(login)
        world.report(world.rotations.check_login(site.name, is_accepted=is_accepted, has_finding=has_finding))
        if not is_accepted:
            world.say(f"  the database's administrator sets the password of {site}")
            world.database.set_password(login)
            if site.returned and site.lost_by_revert:
                # That replaces the former members' password.
                site.lost_by_revert.pop(PASSWORD, None)

    def _run(self, site: Site, command: list[str], interrupt: int) -> str:
        world = self._world
        if command[0] == "rm":
            self._remove(Path(command[-1]))
            return ""
        if "--data-dir" not in command:
            result = site.run(command)
            world.await_deliveries(site)
            return result.summary
        return self._run_on_node(site, without_data_directory(command)[1:], interrupt)

    def _run_on_node(self, site: Site, arguments: list[str], interrupt: int = 0) -> str:
        world = self._world
        name, rest = " ".join(arguments[:2]), arguments[2:]
        is_takeover = site is not world.primary and not world.are_linked(site, world.primary)
        if name == "region promote" and is_takeover and world.has_run_guarded_command:
            # Each advice for a lost primary says to stop its nodes first.
            world.primary.stop()
            return promote(world, Step("promote", world.role_of(site)))
        if name == "cluster authority":
            return world.hand_out_ca_file(site).summary
        if arguments[:3] == ["region", "accounts", "replace"]:
            return site.operate(*arguments, "--accept-data-loss").summary
        if name == "region switch-over":
            return switch_over_to(world, site, world.in_region(rest[1]))
        recovering: dict[str, Callable[[], Result]] = {
            "operator resume": lambda: recoveries.resume_cluster(world, site, rest, interrupt),
            "rotation resume": lambda: recoveries.resume_rotations(world, site, rest, interrupt),
            "region resume": lambda: recoveries.resume_region(world, site, world.in_region(rest[0]), interrupt),
            "region rejoin": lambda: recoveries.rejoin(world, site, world.in_region(rest[0]), interrupt),
            "region compare": lambda: recoveries.repair(world, site, world.in_region(rest[0])),
            "region promote": lambda: recoveries.promote_orphans(world, site, world.in_region(rest[1])),
        }
        if "--every" in arguments:
            return recoveries.schedule_backups(site, rest[1:]).summary
        if name in recovering:
            return recovering[name]().summary
        result = site.operate(*arguments)
        return (site.operate(*arguments, "--yes") if result.has_asked else result).summary

    def _remove(self, path: Path) -> None:
        if not path.resolve().is_relative_to(self._world.shared.folder.resolve()):
            raise HarnessError(f"a fix would remove {path}, which is outside the run's folder")
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)

    def _await_notification(self, site: Site, finding: Finding) -> None:
        """Lets a critical finding last until the receiver has it."""

        def violations() -> list[Violation]:
            messages = [post.json["data"] for post in self._world.receiver.posts[self._world.earlier_posts[site] :]]
            events = [event for data in messages if data["region"] == site.region for event in data["events"]]
            # `notify test`, which a fix may advise, sends an event without a finding.
            events = [event for event in events if "finding" in event]
            # Without a leader, the subject is "cluster, as node N sees it".
            if finding.code not in ("no-majority", "no-leader"):
                events = [event for event in events if event["finding"]["subject"] == finding.subject]
            return check_notified(site.name, finding.code, [(e["type"], e["finding"]["code"]) for e in events])

        def is_due() -> bool:
            codes = site.finding_codes()
            # A restored cluster notifies nobody until it is resumed (regions.md R12).
            is_silent = codes & {"cluster-is-copy", "rotation-paused"} and "cluster-reverted" not in codes
            return finding.code in codes and not is_silent

        if not holds_within(NOTIFICATION_SECONDS, lambda: not violations() or not is_due(), every=1.5):
            self._world.report(violations())


def _has_primary(orphan: Finding) -> bool:
    """Whether the fix replicates the item again, so that its regions must end up equal."""
    return "still has the primary" in orphan.text


def _lasts(site: Site, finding: Finding) -> bool:
    return any((other.code, other.subject) == (finding.code, finding.subject) for other in site.findings())


def without_data_directory(command: list[str]) -> list[str]:
    return [word for previous, word in zip(["", *command], command) if "--data-dir" not in (previous, word)]
