"""The checks of the disaster test, on made-up histories. Region "a" starts as the primary, and "b" as its standby."""

from __future__ import annotations

import pytest

from harness.disasters.ledger.backups import Restore, check_restore
from harness.disasters.ledger.health import (
    check_clone,
    check_damage,
    check_fence,
    check_fixes,
    check_green_regions,
    check_kept,
    check_newer_backup_named,
    check_notified,
    check_revert_reported,
    check_revert_resumed,
)
from harness.disasters.ledger.history import LATE_SECONDS, History
from harness.disasters.ledger.records import (
    ACCESS,
    ALLOWED,
    DENIED,
    PASSWORD,
    TAG,
    THIRD_REGION,
    VALUE,
    Check,
    ClockError,
    Fact,
    Moment,
    Outcome,
    Recovery,
    View,
)
from harness.disasters.ledger.rotations import Rotations
from harness.disasters.ledger.undo import Undo, check_undo

pytestmark = pytest.mark.about("replicas", "backups", "rotation")

SECRET, POLICY, TAGS = (Fact("app/plain", aspect) for aspect in (VALUE, ACCESS, TAG))
KEY = Fact("key-1", ACCESS)
START = {SECRET: "v1", POLICY: ALLOWED, TAGS: "t1", KEY: ALLOWED, PASSWORD: "p1"}
MOMENT = Moment(1, "a", {"a": START, "b": START})
CHANGES = [
    (SECRET, "v2", Check.VALUE_REVERTED),
    (SECRET, None, Check.DELETION_REVERTED),
    (POLICY, DENIED, Check.DENY_REVERTED),
    (KEY, DENIED, Check.KEY_REVIVED),
]


@pytest.fixture
def history():
    history = History()
    history.copies.add("copy")
    history.record("a", START, 0)
    assert serve(history, "b", START) == serve(history, "copy", START) == []
    return history


def checks(violations):
    return [violation.check for violation in violations]


def serve(history, cluster, state, versions=None):
    return checks(history.observe(cluster, View(state, {SECRET.item: versions} if versions else {}), 50))


def test_standby_may_lag_and_skip_but_not_step_back(history):
    for value in ("v2", None, "v3", "v4"):
        history.record("a", {SECRET: value}, 2)
    results = [serve(history, "b", {SECRET: value}) for value in ("v1", None, "v4", "v3")]
    assert results == [[], [], [], [Check.VALUE_REVERTED]]


@pytest.mark.parametrize(("between", "expected"), [(None, []), ("v3", [Check.DELETION_REVERTED])])
def test_new_item_of_the_same_name_reverts_no_deletion(history, between, expected):
    for value in (None, "v2"):
        history.record("a", {SECRET: value}, 1)
    assert serve(history, "b", {SECRET: "v2"}) == []
    for value in (between, "v4"):
        history.record("b", {SECRET: value}, 2)
    history.record("a", {SECRET: None}, 3)
    assert serve(history, "a", {SECRET: "v4"}) == expected


@pytest.mark.parametrize(("rescued", "expected"), [("v2", []), ("other", [Check.VALUE_REVERTED])])
def test_rescued_value_counts_as_the_write_that_it_repeats(history, rescued, expected):
    assert serve(history, "former", START) == []
    history.record("former", {SECRET: "v2"}, 1)
    assert serve(history, "b", {SECRET: "v2"}) == []
    history.record("a", {SECRET: rescued}, 2)
    assert serve(history, "b", {SECRET: "v2"}) == []
    history.record("b", {SECRET: "v3"}, 3)
    assert serve(history, "a", {SECRET: "v3"}) == expected


def test_what_only_a_destroyed_region_held_may_be_lost(history):
    history.record("a", {SECRET: "v2", KEY: DENIED}, 2)
    history.destroy("a")
    assert serve(history, "b", START) == serve(history, "successor", START) == []


@pytest.mark.parametrize(("fact", "value", "check"), [*CHANGES, (TAGS, "t2", Check.VALUE_REVERTED)])
def test_acknowledged_call_must_not_vanish(history, fact, value, check):
    history.record("a", {fact: value}, 2)
    assert serve(history, "a", START) == [check]


@pytest.mark.parametrize(("fact", "value", "check"), CHANGES)
@pytest.mark.parametrize("is_named", [False, True])
def test_plan_excuses_what_it_names_except_a_revived_key(history, fact, value, check, is_named):
    history.record("a", {fact: value}, 2)
    history.recoveries.append(
        Recovery("rejoin", "b", "a", 10, frozenset({fact} if is_named else START.keys() - {fact}))
    )
    assert serve(history, "a", START) == ([] if is_named and fact != KEY else [check])


@pytest.mark.parametrize(("fact", "value", "check"), CHANGES)
def test_third_region_follows_a_promotion_but_revives_no_key(history, fact, value, check):
    history.record("a", {fact: value}, 2)
    history.recoveries.append(Recovery("promote-orphans", "b", "a", 10, circumstance=THIRD_REGION))
    assert serve(history, "a", START) == ([check] if fact == KEY else [])


@pytest.mark.parametrize(
    ("target", "value", "causes"), [("a", "v1", {"rejoin"}), ("c", "v1", set()), ("a", "v2", set())]
)
def test_recovery_is_a_cause_only_in_its_target_and_for_values_of_its_source(history, target, value, causes):
    history.record("a", {SECRET: "v2"}, 2)
    history.record("a", {SECRET: "v3"}, 3)
    history.recoveries.append(Recovery("rejoin", "b", target, 10))
    assert [violation.causes for violation in history.observe("a", View({SECRET: value}), 4)] == [causes]


@pytest.mark.parametrize(("other_holder", "expected"), [("c", []), ("copy", [Check.VALUE_DESTROYED])])
def test_displaced_value_must_stay_recoverable_in_production(history, other_holder, expected):
    history.record("a", {SECRET: "v2"}, 2)
    history.recoveries.append(Recovery("rejoin", "b", "a", 10, frozenset({SECRET})))
    assert serve(history, "a", START, {"v1", "v2"}) == serve(history, other_holder, {}, {"v2"}) == []
    assert serve(history, "a", START, {"v1"}) == expected


@pytest.mark.parametrize(("kept", "expected"), [({"v2"}, []), (set(), [Check.VALUE_DESTROYED])])
def test_deletion_in_a_promoted_region_may_displace_but_not_destroy(history, kept, expected):
    history.record("a", {SECRET: "v2"}, 2)
    history.recoveries.append(Recovery("promote", "b", "c", 10))
    history.record("b", {SECRET: None}, 11)
    assert serve(history, "a", {SECRET: None}, {"v1", *kept}) == expected


def test_recovery_excuses_no_loss_of_what_its_source_wrote_later(history):
    history.recoveries.append(Recovery("promote", "b", "a", 10, frozenset({SECRET})))
    history.record("b", {SECRET: "v2"}, 11)
    assert serve(history, "a", {SECRET: "v2"}) == []
    assert serve(history, "a", START) == [Check.VALUE_REVERTED]


@pytest.mark.parametrize(
    ("error", "warns", "causes"),
    [
        (ClockError(100, 120, is_of_leader=True), True, []),
        (ClockError(100, 120, is_of_leader=True), False, [{"clock-error"}]),
        (ClockError(100, 120, is_of_leader=False), True, [{"clock-error"}]),
        (ClockError(100, 20, is_of_leader=True), True, [set()]),
        (ClockError(201, 120, is_of_leader=True), True, [set()]),
    ],
)
def test_clock_error_explains_only_a_shift_within_its_reach(history, error, warns, causes):
    right, shifted = {SECRET: "v2"}, {SECRET: "v1"}
    history.clock_errors["a"].append(error)
    history.record("a", right, 110)
    restore = Restore("a", right, shifted, moment=200, warns_of_clocks=warns)
    undo = Undo("a", Moment(200, "a", {"a": right}), right, shifted, warns_of_clocks=warns)
    assert [violation.causes for violation in check_restore(history, restore)] == causes
    assert [violation.causes for violation in check_undo(history, undo)] == causes


def test_values_need_a_call_but_passwords_only_an_order(history):
    assert serve(history, "b", {SECRET: "v9", PASSWORD: "p2"}) == [Check.VALUE_NOT_WRITTEN]
    assert serve(history, "b", {PASSWORD: "p1"}) == [Check.VALUE_REVERTED]


def test_write_to_a_copy_must_stay_there(history):
    history.record("copy", {SECRET: "v2"}, 2)
    assert serve(history, "copy", {SECRET: "v2"}) == []
    assert checks(check_restore(history, Restore("a", {}, {SECRET: "v2"}))) == [Check.RESTORE_DIFFERS]
    assert serve(history, "b", {SECRET: "v2"}) == [Check.COPY_WRITE_SERVED]


@pytest.mark.parametrize(
    ("outcome", "delay", "expected"),
    [
        (Outcome.UNKNOWN, LATE_SECONDS - 1, []),
        (Outcome.UNKNOWN, LATE_SECONDS + 1, [Check.VALUE_REVERTED]),
        (Outcome.EXPIRED, 1, [Check.LATE_EFFECT]),
    ],
)
def test_unanswered_call_may_take_effect_only_within_its_deadline(history, outcome, delay, expected):
    history.record("a", {SECRET: "v2"}, 2, outcome=outcome)
    history.record("a", {SECRET: "v3"}, 2 + delay)
    assert serve(history, "a", {SECRET: "v2"}) == expected


@pytest.mark.parametrize("writer", ["a", "b"])
@pytest.mark.parametrize(
    ("effects", "options", "expected"),
    [
        ({SECRET: "v1"}, {}, []),
        ({SECRET: "v1", PASSWORD: "p3"}, {"prefix": "app/p", "author": "root"}, []),
        ({}, {"prefix": "db/"}, []),
        ({}, {"is_complete": False}, []),
        ({}, {}, [Check.UNDO_MISSED]),
        ({}, {"left_alone": {SECRET.item}}, [Check.UNDO_MISSED]),
        ({SECRET: "v1"}, {"prefix": "db/"}, [Check.UNDO_WRONG]),
        ({SECRET: "v1"}, {"author": "script"}, [Check.UNDO_WRONG]),
        ({SECRET: "v1", POLICY: ALLOWED}, {}, [Check.UNDO_WRONG]),
        ({SECRET: "v1", PASSWORD: "p1"}, {}, [Check.UNDO_REVERTED_PASSWORD]),
    ],
)
def test_undo_changes_exactly_the_selection_wherever_it_was_written(history, writer, effects, options, expected):
    before = {SECRET: "v2", POLICY: DENIED, PASSWORD: "p2"}
    history.record(writer, before, 2)
    violations = list(check_undo(history, Undo("a", MOMENT, before, {**before, **effects}, **options)))
    assert checks(violations) == expected
    assert all(violation.causes == ({"delivery"} if writer == "b" else set()) for violation in violations)


@pytest.mark.parametrize(("replicas", "expected"), [({SECRET.item}, []), (set(), [Check.UNDO_WRONG])])
def test_replica_outside_the_selection_may_get_a_delivery_during_an_undo(history, replicas, expected):
    history.record("b", {SECRET: "v2"}, 2)
    undo = Undo("a", MOMENT, {SECRET: "v1"}, {SECRET: "v2"}, author="script", replicas=frozenset(replicas))
    assert checks(check_undo(history, undo)) == expected


def test_replica_outside_the_selection_must_not_go_back_during_an_undo(history):
    history.record("b", {SECRET: "v2"}, 2)
    undo = Undo("a", MOMENT, {SECRET: "v2"}, {SECRET: "v1"}, author="script", replicas=frozenset({SECRET.item}))
    assert checks(check_undo(history, undo)) == [Check.UNDO_WRONG]


def test_undo_recreates_a_secret_with_its_last_policy(history):
    deleted = {SECRET: None, POLICY: None}
    history.record("a", {POLICY: DENIED}, 2)
    history.record("a", deleted, 3)
    assert checks(check_undo(history, Undo("a", MOMENT, deleted, {SECRET: "v1", POLICY: DENIED}))) == []
    assert checks(check_undo(history, Undo("a", MOMENT, deleted, START))) == [Check.DENY_REVERTED]


@pytest.mark.parametrize(
    ("restored", "options", "expected"),
    [
        (START, {}, []),
        ({SECRET: None}, {"warns_of_clocks": True}, [Check.RESTORE_DIFFERS]),
        (None, {}, []),
        (None, {"is_promised": True}, [Check.RESTORE_REFUSED]),
        (START, {"latest": {KEY: DENIED}}, [Check.RESTORE_OMITS_REVOCATION]),
        (START, {"latest": {KEY: DENIED}, "named": {KEY}}, []),
    ],
)
def test_restore_equals_its_moment_and_lists_later_revocations(history, restored, options, expected):
    assert checks(check_restore(history, Restore("a", START, restored, **options))) == expected


@pytest.mark.parametrize("fact", START)
def test_green_regions_agree_on_every_fact(history, fact):
    primary = View(START, owned={SECRET.item, PASSWORD.item})
    assert checks(check_green_regions(history, {"a": primary, "b": View(START)}, ())) == []
    views = {"a": primary, "b": View(START), "c": View({**START, fact: "other"})}
    assert checks(check_green_regions(history, views, ())) == [Check.REGIONS_DIFFER]


@pytest.mark.parametrize("owned", [set(), {SECRET.item}])
def test_green_regions_have_one_primary(history, owned):
    views = dict.fromkeys("ab", View({SECRET: "v1"}, owned=owned))
    assert checks(check_green_regions(history, views, ())) == [Check.NOT_ONE_PRIMARY]


@pytest.mark.parametrize(
    ("changes", "offenders"),
    [
        ([(1, "a"), (11, "a"), (12, "b"), (21, "a")], []),
        ([(1, "a"), (2, "b")], ["b"]),
        ([(1, "a"), (12, "b"), (13, "a")], ["a"]),
        ([(1, "a"), (12, "b"), (21, "a"), (22, "b")], ["b"]),
        ([(1, "a"), (2, "copy"), (3, "a")], ["copy"]),
    ],
)
def test_rotation_moves_only_by_a_handover(changes, offenders):
    rotations = Rotations()
    for cluster, time in (("a", 0), ("b", 10), ("a", 20)):
        rotations.hand_over(cluster, time)
    assert [violation.subject for violation in rotations.check_rotators(changes)] == offenders


@pytest.mark.parametrize("risks", [set(), {"undo"}, {"promote"}])
@pytest.mark.parametrize("has_finding", [False, True])
def test_login_may_fail_only_after_a_loss_and_with_a_finding(risks, has_finding):
    rotations = Rotations()
    rotations.risks = risks
    assert not rotations.check_login("a", is_accepted=True, has_finding=has_finding)
    expected = [] if has_finding and "promote" in risks else [Check.LOGIN_REFUSED]
    assert checks(rotations.check_login("a", is_accepted=False, has_finding=has_finding)) == expected


def test_damaged_node_must_restart_if_it_was_verified_or_has_peers():
    def judge(is_verified, has_sound_copy, serves=False):
        return checks(check_damage("log", "", is_verified=is_verified, has_sound_copy=has_sound_copy, serves=serves))

    assert judge(True, False) == [Check.VERIFIED_NODE_DOWN]
    assert judge(False, True) == [Check.DAMAGE_NOT_HEALED]
    assert judge(False, False) == judge(True, True, serves=True) == []


def test_returning_original_must_refuse_writes_report_that_and_keep_its_data():
    def judge(after=START, is_reported=True, accepts_writes=False):
        return checks(check_fence("a", START, after, is_reported=is_reported, accepts_writes=accepts_writes))

    assert judge() == []
    assert judge(is_reported=False) == judge(accepts_writes=True) == [Check.ORIGINAL_NOT_FENCED]
    assert judge({**START, SECRET: "v2"}) == [Check.VALUE_DESTROYED]


def test_fixes_must_not_contradict(history):
    share = "conclave region accounts share b"
    assert checks(check_fixes(history, "a", [share, "conclave region accounts follow c"])) == []
    assert checks(check_fixes(history, "a", [share, "conclave region accounts follow b"])) == [Check.FIXES_CONTRADICT]


def test_critical_finding_must_be_open_at_the_receiver():
    began, ended = ("finding.began", "no-majority"), ("finding.ended", "no-majority")
    assert not check_notified("a", "no-majority", [began, ended, began])
    for events in ([], [began, ended], [("finding.began", "disk-low")]):
        assert checks(check_notified("a", "no-majority", events)) == [Check.NOT_NOTIFIED]


@pytest.mark.parametrize(("fact", "value"), [change[:2] for change in CHANGES])
@pytest.mark.parametrize("is_back", [False, True])
@pytest.mark.parametrize("is_named", [False, True])
def test_change_that_a_revert_has_lost_must_be_reported_and_named(history, fact, value, is_back, is_named):
    shipped = {fact: value}
    history.record("a", shipped, 1)
    served = START | shipped if is_back else START
    serve(history, "reverted", served)
    assert any(check_revert_reported("reverted", shipped, served, "revert")) != is_back
    assert any(check_revert_resumed(history, "reverted", shipped, [fact] * is_named)) != (is_back or is_named)


@pytest.mark.parametrize(("fact", "value", "_"), CHANGES)
@pytest.mark.parametrize("survivor", ["lags", "is current", "is ahead"])
def test_survivor_lacks_only_what_it_neither_has_nor_has_replaced(history, fact, value, _, survivor):
    history.record("a", {fact: value}, 1)
    shipped = history.current("a")
    history.record("a", {fact: "later"}, 2)
    serve(
        history, "recovered", START | {"lags": {}, "is current": {fact: value}, "is ahead": {fact: "later"}}[survivor]
    )
    lacking = history.lacking("recovered", shipped)
    assert lacking == ({fact: value} if survivor == "lags" else {})
    assert any(check_kept("recovered", lacking, "its node")) == (survivor == "lags")
    assert any(check_newer_backup_named("recovered", lacking, "not_newer", "recover")) == (survivor == "lags")
    assert not any(check_newer_backup_named("recovered", lacking, "newer", "recover"))


@pytest.mark.parametrize(("fact", "value", "_"), CHANGES)
@pytest.mark.parametrize("is_repeated", [False, True])
def test_change_of_former_members_must_be_repeated(history, fact, value, _, is_repeated):
    serve(history, "recovered", START)
    history.record("a", {fact: value}, 1)
    held = history.lacking("recovered", history.current("a"))
    if is_repeated:
        history.record("recovered", held, 2)
    violations = list(check_revert_resumed(history, "recovered", held, [], "recover"))
    assert [violation.causes for violation in violations] == ([] if is_repeated else [{"recover"}])


def test_clone_may_only_cause_a_finding_on_the_backup():
    assert not any(check_clone("a", {"backup-foreign-writer"}, is_delivered=True))
    assert any(check_clone("a", {"cluster-reverted"}, is_delivered=True))
    assert any(check_clone("a", set(), is_delivered=False))
