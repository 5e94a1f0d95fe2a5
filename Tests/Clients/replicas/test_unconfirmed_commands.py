"""No operator's command stops an application without asking, in any state of a primary and its standby.

Every command that takes `--data-dir` runs in each running region, without a terminal or a flag of consent. A new
command joins by itself; support/operator_commands.py has the values of its arguments.
"""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from support.marks import IS_LONG, dealt_cases
from support.node import REPOSITORY, Node, plain_environment
from support.operator_commands import command_runs, prepare_fields
from support.outdated_data import health
from support.pair_states import STATES, ServedPair
from support.regions import AWAY, HOME
from support.seals import wait_until
from support.sign_in_providers import ScriptedProvider

pytestmark = pytest.mark.about("replicas", "kernel")

# Each request that declares `AdminImpact.intended`, and the run that sends it. These runs may stop the application.
INTENDED = {
    "AllowProviderRequest": "operator provider allow",
    "CloseClusterRequest": "operator close",
    "DisableRootKeyRequest": "operator account root-key --disable",
    "DisableSignInRequest": "sign-in disable",
    # Only a pod's hook sends this, by a command that takes no --data-dir.
    "DrainConnectionsRequest": None,
    "EnableSignInRequest": "sign-in enable",
    "EndApprovedAccessRequest": "access offboard",
    "EndSessionsByNameRequest": "sign-in end",
    "EndSessionsBySubjectRequest": "sign-in end",
    "EndSessionsInRegionsRequest": "sign-in end",
    "RefreshProviderRequest": "operator provider refresh",
    "RemovePersonalGrantsRequest": "access offboard",
    "RemoveProviderKeysRequest": "access provider-keys --remove",
    "RemoveProviderRequest": "operator provider remove",
    "RemoveReceiverRequest": "notify remove",
    "RotateAuthorityRequest": "operator rotate-authority --finish",
    "RotateExposedSecretRequest": "access offboard --rotate",
    "RotateKeysAndEndSessionsRequest": "operator rotate-keys --end-sessions",
    "ScheduleSnapshotsRequest": "operator snapshot schedule",
    "SetAccountDisabledRequest": "operator account disable",
    "SetProviderKeysRequest": "access provider-keys <file>",
    "UpdateProviderRequest": "operator provider allow",
    "UpdateSignInRequest": "sign-in enable",
}
# The states in which only the standby runs.
PRIMARY_DOWN = ("name-moved", "promoted")
QUICK_CASE, *SLOW_CASES = [(state, AWAY) for state in PRIMARY_DOWN] + [
    (state, region) for state in STATES if state not in PRIMARY_DOWN for region in (HOME, AWAY)
]
USAGE_ERROR = 64
QUESTION = re.compile(r"--yes|--accept-data-loss")
COMMAND_SECONDS = 60
# These commands wait for the other region, after any change that they make. While it is down, they are interrupted.
WAITS_FOR_PARTNER = re.compile(r"region compare|region standby add|region switch-over$|operator rotate-authority$")
WAITING_SECONDS = 15 if IS_LONG else 0.5


def run_unconfirmed(node: Node, words: list[str], is_waiting: bool) -> subprocess.CompletedProcess[str]:
    command = [node.binary, *words, "--data-dir", str(node.data)]
    try:
        return subprocess.run(
            command,
            env=plain_environment(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=WAITING_SECONDS if is_waiting else COMMAND_SECONDS,
        )
    except subprocess.TimeoutExpired:
        if not is_waiting:
            raise
        return subprocess.CompletedProcess(command, 0, "(interrupted while it waited)")


def problems_of_run(pair: ServedPair, node: Node, name: str, words: list[str]) -> Iterator[str]:
    # Each `region` command meets the saved state, since one would hide the next, as `leave` hides `remove`. The others
    # build on each other: `seal remove` needs a second seal, and `rotate-authority --finish` the first step.
    is_region_command = words[0] == "region"
    if is_region_command and pair.is_changed:
        pair.reset()
    before, health_before = pair.fingerprint(), health(node)
    done = run_unconfirmed(node, words, not pair.partner(node).is_running and bool(WAITS_FOR_PARTNER.match(name)))
    said = f"exit status {done.returncode}:\n{done.stdout.strip()}"
    if done.returncode == USAGE_ERROR:
        yield f"has a usage error; correct its arguments in support/operator_commands.py; {said}"
    if name in INTENDED.values() and QUESTION.search(done.stdout):
        yield f"asks for consent, although stopping clients is its purpose; {said}"
    if name == "operator close" and done.returncode == 0:
        # The node restarts, and its admin socket answers the command before /health listens again.
        wait_until(node, "closed")
    if pair.fingerprint() == before:
        return
    pair.is_changed = True
    pair.settle()
    outage = pair.outage()
    if outage and name not in INTENDED.values():
        yield f"stops the application without consent; {said}\nThe application says:\n{outage}"
    if name == "operator close" and node is pair.serving:
        assert outage, "the application seems served by a closed node, so this test would miss an outage"
    if outage or is_region_command or health(node) != health_before:
        pair.reset()


def problems_in(state: str, region: str, directory: Path) -> dict[str, str]:
    """Maps the name of a run in this region to what went wrong."""
    runs = command_runs()
    problems = {}
    with ExitStack() as stack:
        pair = ServedPair(directory, stack)
        fields = prepare_fields(pair, stack.enter_context(ScriptedProvider(directory)))
        pair.enter(state)
        assert len(pair.running) == (1 if state in PRIMARY_DOWN else 2), "a running region has no test case"
        (node,) = (node for node in pair.running if node.region == region)
        for name, run in runs.items():
            words = [word.format_map(fields[node]) for word in run.words]
            if found := list(problems_of_run(pair, node, name, words)):
                problems[name] = "\n".join(found)
        outage = pair.outage()
        assert not outage, f"a command has stopped the application, but wrote nothing: {outage}"
    return problems


def module_of(file: Path) -> tuple[str, ...]:
    return file.relative_to(REPOSITORY / "Sources").parts[:2]


@pytest.fixture(autouse=True)
def no_tpm(tmp_path, monkeypatch):
    """Keeps `operator seal add tpm` away from the machine's own TPM."""
    monkeypatch.setenv("TPM2OPENSSL_TCTI", f"swtpm:path={tmp_path / 'no-tpm'}")


# With both regions running, a case takes over a minute of processor time, which other tests share.
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("state", "region"), [QUICK_CASE, *dealt_cases(*SLOW_CASES)])
def test_no_command_stops_the_application_without_asking(tmp_path, state, region):
    problems = problems_in(state, region, tmp_path)
    if problems:
        pytest.fail("\n\n".join(f"'{name}' {text}" for name, text in problems.items()), False)


def test_every_exception_is_declared_by_a_request_of_its_command():
    sources = {file: file.read_text() for file in (REPOSITORY / "Sources").rglob("*.swift")}
    modules = {
        re.findall(r"\bstruct (\w+): AdminRequest\b", text[: match.start()])[-1]: module_of(file)
        for file, text in sources.items()
        for match in re.finditer(r"static let impact\b.*\.intended\b", text)
    }
    assert INTENDED.keys() == modules.keys(), "INTENDED must list exactly the requests with AdminImpact.intended"
    runs = command_runs()
    for request, name in INTENDED.items():
        if name:
            # The start of its help identifies the file of a command.
            defining = {module_of(file) for file, text in sources.items() if runs[name].abstract[:40] in text}
            assert modules[request] in defining, f"{request} is not in the module of '{name}', and cannot excuse it"
