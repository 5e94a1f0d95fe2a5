"""A region stands in for another until its operator agrees to end that, and the worst day has a path (R38, R39)."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import json
import re
import shlex
import subprocess

import pytest
from botocore.exceptions import ClientError

from support.denials import EVERYTHING
from support.explain import READ, explain
from support.failover_calls import NOT_SERVED, create, error_of, promote, wait_for_replicas
from support.findings import findings_with_code, warnings
from support.identities import client_with_credentials
from support.keys import new_account_root
from support.manual import Terminal
from support.marks import LONG
from support.node import ACCOUNT, executable
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions, share_accounts
from support.release import previous_executable
from support.standby import signing_for, standby  # noqa: F401
from support.standby_access import create_user
from support.switch_over import switch_over
from support.transcripts import check, checks_transcripts, steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")
FINDING = "failover-calls-refused"
PLAN = "Clients would be refused:"
WRONG_REGION = "InvalidSignatureException"
LEAVE = ("accounts", "leave")


class Scene:
    """A primary with a rule for `app/`, and the user `shop`, which always signs for the primary's region."""

    def __init__(self, regions):
        self.regions = regions
        self.home, self.away = regions.home, regions.away
        self.shop = create_user(regions, "shop", EVERYTHING)
        regions.region_command(self.home, "standby", "add", AWAY, "--prefix", "app/")
        create(self.home, "app/db")
        wait_for_replicas(self.away, "app/db")
        wait_for(lambda: regions.region_json(self.away, "standby", "list")["rules"], ARRIVES_SECONDS, "the rule")

    def read(self, node=None, name="app/db", user=None):
        """Returns the error of a read through the name, which points at `node` or the standby."""
        return error_of(signing_for(HOME, node or self.away), "GetSecretValue", {"SecretId": name}, user or self.shop)

    def create(self, name, node=None):
        client = client_with_credentials(signing_for(HOME, node or self.away), self.shop, "secretsmanager")
        client.create_secret(Name=name, SecretString="1")

    def replace_home(self):
        """Starts an empty cluster for the lost primary's region, and returns the command that pairs with it."""
        self.home = self.regions.add_cluster(HOME)
        token = self.regions.directory / "new-token"
        token.touch(0o600)
        token.write_text(self.regions.region_command(self.home, "token", "create"))
        return ("add", HOME, "--endpoint", self.home.options[-1], "--token-file", token)

    def follow_findings(self, **read):
        """Runs the advice of each finding until the read works, and returns the commands."""
        commands = []
        while self.read(**read):
            assert len(commands) < 4, commands
            (finding,) = findings_with_code(self.away, FINDING)
            words = shlex.split(finding["advice"][finding["advice"].rindex("conclave ") :])[1:]
            consent = ["--accept-data-loss"] if {"promote", "replace"} & set(words) else []
            done = conclave(*(self.home.data if word == "ITS_DIRECTORY" else word for word in words), *consent)
            assert done.returncode == 0, done.stderr
            commands.append(" ".join(words[1 : words.index("--data-dir")]))
            wait_for(
                lambda: [each["advice"] for each in findings_with_code(self.away, FINDING)] != [finding["advice"]],  # noqa: B023
                ARRIVES_SECONDS,
                "the next step",
            )
        assert not findings_with_code(self.away, FINDING)
        return commands


@pytest.fixture
def scene(standby):
    return Scene(standby)


def region(node, *arguments, program=None):
    command = [program or executable(), "region", *map(str, arguments), "--data-dir", str(node.data)]
    return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=90)


def asks(node, *arguments):
    """Returns the plan of a command that refuses to run unconfirmed."""
    done = region(node, *arguments)
    assert done.returncode == 1 and "add --yes" in done.stderr, done.stdout + done.stderr
    return done.stdout


def would_ask(node, *arguments):
    done = region(node, *arguments, "--dry-run", "--format", "json")
    assert done.returncode == 0, done.stderr
    return bool(json.loads(done.stdout)["stand_ins"])


def test_a_key_is_revoked_while_the_primary_is_down_and_other_clients_stay_served(scene):
    stolen = create_user(scene.regions, "stolen", EVERYTHING)
    scene.home.kill()
    assert not scene.read()
    for command in (LEAVE, ("remove", HOME), ("standby", "detach", "/app/db", "--account", ACCOUNT)):
        plan = asks(scene.away, *command)
        assert plan.startswith(PLAN) and f"arn:aws:iam::{ACCOUNT}:user/shop" in plan

    iam = signing_for(HOME, scene.away).client(service="iam")
    key = {"UserName": "stolen", "AccessKeyId": stolen["AccessKeyId"]}
    with pytest.raises(ClientError, match="home region") as refusal:
        iam.delete_access_key(**key)
    (step,) = re.findall(r"'conclave region (.*?)'", str(refusal.value))
    scene.regions.region_command(scene.away, *step.split(), "--accept-data-loss")
    iam.delete_access_key(**key)
    assert scene.read(user=stolen) == "UnrecognizedClientException"
    assert not scene.read()
    scene.create("app/new")


@LONG
@pytest.mark.parametrize("command", [LEAVE, ("remove", HOME), ("standby", "remove", HOME)], ids=" ".join)
def test_a_takeover_ends_only_with_consent_and_then_for_good(scene, command):
    scene.home.kill()
    promote(scene.regions)
    assert "None has called" in asks(scene.away, *command)
    assert region(scene.away, *command, "--yes", "--dry-run").stdout.startswith(PLAN)
    assert not scene.read()
    done = region(scene.away, *command, "--yes", "--format", "json")
    assert done.returncode == 0 and "stand_ins" not in json.loads(done.stdout)
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING, f"region {HOME}")
    assert finding["severity"] == "critical" and "user/shop" in finding["text"]
    scene.regions.start(scene.home)
    if command[0] == "standby":
        wait_for(lambda: findings_with_code(scene.away, "region-not-rejoined"), ARRIVES_SECONDS, "the return")
    assert scene.read() == WRONG_REGION


@LONG
@checks_transcripts("docs/run/regions.md#end-the-pairing")
def test_the_operator_confirms_on_a_terminal(scene, tmp_path):
    promote(scene.regions)
    assert not scene.read()
    (remove,) = steps("docs/run/regions.md#end-the-pairing")
    terminal = Terminal(tmp_path / "operator", CONCLAVE_DATA_DIR=str(scene.away.data))
    check(terminal, remove.varying(r"10\.0\.3\.17|127\.0\.0\.1"))
    assert scene.read() == WRONG_REGION


@LONG
def test_probes_and_strangers_cause_no_question_and_no_finding(scene):
    forged = {**scene.shop, "SecretAccessKey": "x" * 40}
    assert scene.read(user=forged) == "InvalidSignatureException"
    region(scene.away, "standby", "check")
    arn = scene.home.client().describe_secret(SecretId="app/db")["ARN"]
    explain(scene.away, scene.shop["Arn"], READ, arn)
    done = region(scene.home, "standby", "remove", AWAY, "--prefix", "other/")
    assert "no such rule" in done.stderr
    assert not would_ask(scene.home, "standby", "remove", AWAY)
    done = region(scene.away, *LEAVE)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.startswith("The accounts are this region's own.")

    assert scene.read(user=forged) == WRONG_REGION
    assert error_of(signing_for(THIRD, scene.away), "ListSecrets", {}, scene.shop) == WRONG_REGION
    assert not findings_with_code(scene.away, FINDING)
    assert scene.read() == WRONG_REGION
    assert [finding["severity"] for finding in findings_with_code(scene.away, FINDING)] == ["warning"]


@LONG
def test_every_node_knows_the_clients_of_a_lost_one_without_a_trail(scene):
    others = [scene.regions.join(scene.away) for _ in range(2)]
    wait_for(lambda: conclave("cluster", "status", "--data-dir", scene.away.data).returncode == 0, 30, "three voters")
    done = conclave("audit", "disable", "--data-dir", scene.away.data)
    assert done.returncode == 0, done.stderr
    assert not scene.read(others[0])
    wait_for(lambda: would_ask(others[1], *LEAVE), 5, "the client to be stored")
    others[0].kill()
    assert "user/shop" in asks(scene.away, *LEAVE)


@LONG
def test_the_primary_asks_before_it_removes_a_rule_that_the_standby_serves_by(scene):
    assert not scene.read()
    remove = ("standby", "remove", AWAY)
    wait_for(lambda: would_ask(scene.home, *remove), 5, "the standby's report")
    assert f"{AWAY} serves the clients of {HOME}" in asks(scene.home, *remove)
    scene.regions.region_command(scene.home, "standby", "add", AWAY, "--prefix", "app/db", "--prefix", "other/")
    assert 'new names under "other/"' in asks(scene.home, *remove, "--prefix", "other/")
    scene.regions.region_command(scene.home, *remove, "--prefix", "app/db")

    scene.regions.region_command(scene.home, *remove, "--yes")
    wait_for(lambda: scene.read() == WRONG_REGION, ARRIVES_SECONDS, "the removal")
    assert scene.follow_findings() == [f"standby add {AWAY}"]


@LONG
@pytest.mark.parametrize("command", [LEAVE, ("remove", AWAY)], ids=" ".join)
def test_the_primary_leaves_without_refusing_the_standbys_clients(scene, command):
    assert not scene.read()
    scene.regions.region_command(scene.home, *command)
    scene.away.kill()
    scene.regions.start(scene.away)
    region(scene.away, "standby", "check")
    assert not scene.read()


@LONG
def test_a_switch_over_makes_a_stand_in_unless_it_is_a_fail_back(scene):
    for source, target in ((scene.home, scene.away), (scene.away, scene.home), (scene.home, scene.away)):
        done = switch_over(source, target)
        assert done.returncode == 0, done.stderr
        assert (would_ask(scene.home, *LEAVE), would_ask(scene.away, *LEAVE)) == (False, target is scene.away)


@LONG
@pytest.mark.parametrize("is_promoted", [False, True])
def test_the_finding_leads_back_from_left_accounts_while_the_primary_is_down(scene, is_promoted):
    scene.home.kill()
    assert not scene.read()
    if is_promoted:
        promote(scene.regions)
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    assert scene.follow_findings() == [f"accounts follow {HOME}", f"promote --from {HOME}"]
    scene.create("app/new")

    scene.regions.start(scene.home)
    wait_for(lambda: findings_with_code(scene.home, "region-rejoin-needed"), ARRIVES_SECONDS, "the takeover")
    scene.regions.region_command(scene.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for(lambda: not scene.read(scene.home, "app/new"), ARRIVES_SECONDS, "the rejoin")
    assert scene.regions.region_json(scene.home, "accounts", "show")["home"] == AWAY


@LONG
def test_the_finding_leads_back_from_left_accounts_while_both_regions_run(scene):
    assert not scene.read()
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    scene.regions.region_command(scene.away, "accounts", "follow", HOME)
    wait_for(lambda: "contested" in scene.regions.region_command(scene.away, "accounts", "show"), 30, "the account")
    assert scene.follow_findings() == [f"accounts replace {ACCOUNT}"]

    assert switch_over(scene.home, scene.away).returncode == 0
    scene.regions.region_command(scene.away, *LEAVE, "--yes")
    assert scene.follow_findings() == [f"accounts share {HOME}"]


@LONG
def test_the_finding_names_an_uncovered_name_and_an_account_that_is_not_shared(scene):
    create(scene.home, "other/db")
    assert scene.read(name="other/db") == NOT_SERVED
    (finding,) = findings_with_code(scene.away, FINDING, f"names of region {HOME}")
    assert finding["severity"] == "warning"
    scene.regions.region_command(scene.home, *shlex.split(finding["advice"].rpartition("conclave region")[2])[:-2])
    wait_for(lambda: not scene.read(name="other/db"), ARRIVES_SECONDS, "the replica")
    assert not findings_with_code(scene.away, FINDING)

    assert scene.read(user=new_account_root(scene.away).credentials) == NOT_SERVED
    (finding,) = findings_with_code(scene.away, FINDING)
    assert finding["subject"].startswith("account ") and finding["severity"] == "warning"


@LONG
def test_the_finding_ends_when_the_clients_stop_calling(tmp_path):
    regions = Regions(tmp_path, options=("--short-schedules", "true"))
    try:
        assert error_of(signing_for(HOME, regions.away), "ListSecrets", {}) == WRONG_REGION
        assert findings_with_code(regions.away, FINDING)
        wait_for(lambda: not findings_with_code(regions.away, FINDING), 30, "the finding to end", every=1)
    finally:
        regions.end()


@LONG
def test_a_new_cluster_replaces_a_lost_primary_while_clients_keep_their_settings(scene):
    lost = scene.home
    add = scene.replace_home()
    assert "remove that one first" in region(scene.away, *add, "--yes").stderr
    lost.kill()
    assert f"first run 'conclave region promote --from {HOME}'" in region(scene.away, *add, "--yes").stderr
    promote(scene.regions)
    scene.create("app/new")
    assert f"'conclave region add {HOME}' replaces it" in asks(scene.away, "remove", HOME)
    assert asks(scene.away, *add).startswith("The new cluster would replace")

    commands = re.findall(r"conclave region (.*)", scene.regions.region_command(scene.away, *add, "--yes"))
    assert commands == [f"accounts follow {AWAY}", f"switch-over --to {HOME}"]
    assert [scene.read(name=name) for name in ("app/db", "app/new")] == [None, None]
    scene.create("app/newer")
    scene.regions.region_command(scene.home, *commands[0].split())
    for name in ("app/db", "app/new", "app/newer"):
        wait_for(lambda: not scene.read(scene.home, name), 60, f"{name} in the new cluster")  # noqa: B023
    wait_for_replicas(scene.home, "app/db")
    wait_for(lambda: not warnings(scene.home) + warnings(scene.away), 60, "both regions to be green", every=1)

    scene.regions.region_command(scene.away, *commands[1].split())
    scene.create("app/newest", scene.home)
    client_with_credentials(scene.home, scene.shop, "iam").create_user(UserName="later")
    wait_for(lambda: not scene.read(name="app/newest"), ARRIVES_SECONDS, "the standby to follow")


@LONG
def test_the_finding_leads_back_from_a_removed_primary(scene):
    scene.home.kill()
    promote(scene.regions)
    scene.create("app/new")
    scene.regions.region_command(scene.away, "remove", HOME, "--yes")
    assert scene.read() == WRONG_REGION
    (finding,) = findings_with_code(scene.away, FINDING)
    assert f"'conclave region add {HOME}' here" in finding["advice"]
    scene.regions.region_command(scene.away, *scene.replace_home())
    assert scene.follow_findings() == [f"accounts share {HOME}", f"standby add {HOME}"]
    wait_for(lambda: not scene.read(name="app/new"), ARRIVES_SECONDS, "the backfill")


@LONG
def test_an_older_command_cannot_consent(scene):
    older = previous_executable("--last")
    assert not scene.read()
    wait_for(lambda: would_ask(scene.home, "standby", "remove", AWAY), 5, "the standby's report")
    for node, command in (
        (scene.away, LEAVE),
        (scene.away, ("remove", HOME)),
        (scene.away, ("standby", "detach", "/app/db", "--account", ACCOUNT)),
        (scene.home, ("standby", "remove", AWAY)),
    ):
        done = region(node, *command, program=older)
        assert done.returncode == 1 and "nothing was changed: clients would be refused" in done.stderr
    scene.home.kill()
    promote(scene.regions)
    done = region(scene.away, *scene.replace_home(), program=older)
    assert done.returncode == 1 and "shows a plan and asks" in done.stderr
    assert not scene.read()


@LONG
def test_an_older_node_takes_the_commands_and_an_unfinished_upgrade_asks_by_the_trail(tmp_path):
    regions = Regions(tmp_path, away_binary=previous_executable("--last"))
    try:
        share_accounts(regions)
        scene = Scene(regions)
        assert not scene.read()
        done = region(scene.away, *LEAVE, "--dry-run")
        assert done.returncode == 1 and "upgrade" in done.stderr
        regions.region_command(scene.away, "standby", "detach", "/app/db", "--account", ACCOUNT)
        assert conclave("cluster", "upgrade", "--hold", "--data-dir", scene.away.data).returncode == 0
        scene.away.kill()
        scene.away.binary = scene.home.binary
        regions.start(scene.away)
        assert "user/shop" in asks(scene.away, *LEAVE)
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()
