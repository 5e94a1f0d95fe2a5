"""Without consent, no command changes something or exits with 0. Only `--dry-run` previews with 0.

A new command with a flag of consent fails `test_every_command_that_asks_is_tested` until it is listed here.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable

import pytest

from support.admin import admin_output, cluster_status
from support.copies import OldSnapshot
from support.failover_calls import promote
from support.holds import Hold
from support.marks import LONG
from support.node import REPOSITORY, Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.stand_in import Scene
from support.undo import moment
from support.waiting import wait_for

pytestmark = pytest.mark.about("entrypoint", "kernel", "replicas")

YES, LOSS = "--yes", "--accept-data-loss"
# For each test below, its commands, and the weakest flag that confirms each.
OVER_THE_API = {"secret delete": YES, "access key create": YES, "apply": YES}
AFTER_A_MISTAKE = {"operator undo": YES, "operator resume": YES}
ON_A_SURVIVOR = {"cluster recover": LOSS}
IN_A_FAILOVER = {
    **dict.fromkeys(["region promote", "region rejoin", "region accounts replace"], LOSS),
    **dict.fromkeys(["region remove", "region accounts leave", "region standby remove", "region standby detach"], YES),
}
# These ask only in a state that takes several steps to make. The test that makes it also runs them without consent.
ELSEWHERE = {
    "access grant": (YES, "accessgrants/test_approval_bypass.py", "test_emergency_grant_needs_consent"),
    "audit repair": (LOSS, "audit/test_audit_copies.py", "test_damage_without_an_intact_copy_remains_until_accepted"),
    "cluster verify": (LOSS, "kernel/test_repair.py", "test_recurring_damage_keeps_the_node_out_until"),
    "region add": (YES, "replicas/test_replace_primary.py", "test_a_new_cluster_replaces_a_lost_primary"),
    "region compare": (LOSS, "replicas/test_region_comparison.py", "test_repair_that_lifts_a_deny_waits"),
    "region replaced restore": (YES, "replicas/test_replaced_restore.py", "test_only_an_item_whose_key_differs"),
    "secret rotate": (YES, "rotation/test_in_place.py", "test_simultaneous_setups_leave_a_working_rotation"),
}
FLAGS = OVER_THE_API | AFTER_A_MISTAKE | ON_A_SURVIVOR | IN_A_FAILOVER | {key: row[0] for key, row in ELSEWHERE.items()}


def consent_flags(command: dict, path: str = "") -> dict[str, str]:
    shown = {f"--{one['preferredName']['name']}" for one in command.get("arguments", []) if is_shown_flag(one)}
    found = {path: YES if YES in shown else LOSS} if shown & {YES, LOSS} else {}
    for child in command.get("subcommands", []):
        found |= consent_flags(child, f"{path} {child['commandName']}".strip())
    return found


def is_shown_flag(argument: dict) -> bool:
    return argument["kind"] == "flag" and argument["shouldDisplay"]


def check_each(commands: dict[str, str], arguments: dict[str, tuple], state: Callable[[], object], **environment):
    """Runs each command without consent and as a dry run. `state` must show what any of them would change."""
    assert arguments.keys() == commands.keys()
    before = state()
    for command, words in arguments.items():
        # `apply` keeps status 1 for a dry run that finds a difference.
        refused, previewed = (2, 1) if command == "apply" else (1, 0)
        unconfirmed = [[], ["--format=json"], *[[YES]] * (commands[command] == LOSS)]
        for flags in [*unconfirmed, ["--dry-run"], ["--dry-run", LOSS]]:
            done = conclave(*command.split(), *words, *flags, **environment)
            if flags in unconfirmed:
                assert done.returncode == refused, done
                assert re.search(f"nothing was changed.* {commands[command]}", done.stderr), done
            else:
                assert done.returncode == previewed and done.stdout, done
        assert state() == before, command


def only(commands: dict[str, str], *names: str) -> dict[str, str]:
    return {name: commands[name] for name in names}


def on(node: Node, *words: str) -> tuple:
    return (*words, "--data-dir", node.data)


def test_every_command_that_asks_is_tested():
    assert consent_flags(json.loads(conclave("--experimental-dump-help").stdout)["command"]) == FLAGS
    for _, file, test in ELSEWHERE.values():
        assert f"def {test}" in (REPOSITORY / "Tests/Clients" / file).read_text()


def test_commands_over_the_api(node, sm, secret, name, tmp_path):
    iam = node.client(service="iam")
    user = f"user-{name[-12:]}".replace("/", "-")
    iam.create_user(UserName=user)
    first, _ = (iam.create_access_key(UserName=user)["AccessKey"]["AccessKeyId"] for _ in range(2))
    iam.update_access_key(UserName=user, AccessKeyId=first, Status="Inactive")
    file = tmp_path / "access.yaml"
    file.write_text(json.dumps({"name": "consent", "grants": [{"user": user, "read": name}]}))

    def state():
        return (
            sm.get_secret_value(SecretId=name)["VersionId"],
            iam.list_access_keys(UserName=user)["AccessKeyMetadata"],
            iam.list_user_policies(UserName=user)["PolicyNames"],
        )

    arguments = {"secret delete": (name,), "access key create": (user,), "apply": (file,)}
    check_each({"secret delete": LOSS}, {"secret delete": (name, "--force")}, state, **node.client_environment())
    current = sm.get_secret_value(SecretId=name)
    with Hold(node, (current["ARN"], current["VersionId"])).renewed():
        check_each(OVER_THE_API, arguments, state, **node.client_environment())


@LONG
def test_undo_and_resume(backed_up, tmp_path):
    sm = backed_up.client()
    sm.create_secret(Name="db", SecretString="good")
    since = moment()
    sm.put_secret_value(SecretId="db", SecretString="bad")
    undo, resume = AFTER_A_MISTAKE
    check_each(
        only(AFTER_A_MISTAKE, undo),
        {undo: on(backed_up, "--since", since)},
        lambda: sm.get_secret_value(SecretId="db")["VersionId"],
    )
    snapshot = OldSnapshot(backed_up, tmp_path / "saved")
    try:
        copy = snapshot.restore().start()
        arguments = {resume: on(copy)}
        check_each(only(AFTER_A_MISTAKE, resume), arguments, lambda: admin_output(copy, *resume.split(), "--dry-run"))
    finally:
        snapshot.end()


@LONG
def test_recovery_of_a_survivor(own_cluster):
    survivor = own_cluster.nodes[0]
    wait_for(lambda: all(row["voter"] for row in cluster_status(survivor)["nodes"]), 60, "three voters")
    for node in own_cluster.nodes:
        node.kill()
    (recover,) = ON_A_SURVIVOR
    check_each(ON_A_SURVIVOR, {recover: on(survivor)}, lambda: admin_output(survivor, *recover.split(), "--dry-run"))


@LONG
def test_commands_of_a_failover(standby):
    shop_scene = Scene(standby)
    regions, home, away = shop_scene.regions, shop_scene.home, shop_scene.away

    def check(node: Node, arguments: dict[str, tuple]) -> None:
        def state():
            return (
                node.client().describe_secret(SecretId="app/db").get("PrimaryRegion") if node is away else None,
                regions.region_json(node, "accounts", "show"),
                regions.region_json(node, "standby", "list")["rules"],
                [(row["region"], row.get("needs_rejoin")) for row in regions.region_json(node, "list")["regions"]],
            )

        untested.difference_update(arguments)
        check_each(
            only(IN_A_FAILOVER, *arguments), {name: on(node, *words) for name, words in arguments.items()}, state
        )

    untested = set(IN_A_FAILOVER)
    home.kill()
    assert not shop_scene.read()
    check(
        away,
        {
            "region promote": ("--from", HOME),
            "region accounts replace": (away.account,),
            "region accounts leave": (),
            "region remove": (HOME,),
            "region standby detach": ("/app/db", "--account", away.account),
        },
    )
    promote(regions)
    check(away, {"region standby remove": (HOME,)})
    regions.start(home)
    regions.wait_until_delivered(away)
    wait_for(lambda: regions.region_json(home, "accounts", "show")["home"] == AWAY, ARRIVES_SECONDS, "the new home")
    check(home, {"region rejoin": (AWAY,)})
    assert not untested
