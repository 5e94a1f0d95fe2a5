"""The judge of /health, on made-up nodes."""

from __future__ import annotations

import itertools

import pytest

from harness.all_clears import HealthJudge
from harness.system import wait_for

pytestmark = pytest.mark.about("replicas")


@pytest.fixture
def judge():
    judge = HealthJudge(trusted_after=0.02, poll_seconds=0.002)
    yield judge
    judge.stop()


def fail():
    raise OSError("no leader")


def watch_for_30_polls(judge, answers, read):
    left = list(itertools.islice(itertools.cycle(answers), 30))
    judge.watch("node 1", lambda: left and left.pop(), read)
    wait_for(lambda: not left, 10, "30 polls")


def test_healthy_node_that_serves_passes(judge):
    watch_for_30_polls(judge, [True], lambda: None)
    assert judge.judged_count and not judge.violations


def test_healthy_node_that_fails_a_read_is_a_violation(judge):
    watch_for_30_polls(judge, [True], fail)
    assert "no leader" in str(judge.violations[0])


@pytest.mark.parametrize("answers", [[False], [True, False]])
def test_node_is_judged_only_after_unbroken_health(judge, answers):
    watch_for_30_polls(judge, answers, fail)
    assert not judge.judged_count


def test_node_is_not_judged_while_a_fault_is_injected(judge):
    with judge.fault():
        watch_for_30_polls(judge, [True], fail)
    assert not judge.judged_count


def test_fault_excuses_a_read_that_is_under_way(judge):
    def read():
        with judge.fault():
            fail()

    watch_for_30_polls(judge, [True], read)
    assert not judge.violations
