"""`apply` and `sign-in revoke` exit with 0 only when the regions that share the account have lost the grant too."""

from __future__ import annotations

from contextlib import contextmanager

import pytest

from support.admin import admin_json
from support.apply import apply, on_node
from support.identities import client_with_credentials
from support.keys import outcome, user
from support.marks import LONG
from support.node import new_name
from support.operator import conclave
from support.regions import AWAY, share_accounts
from support.running import running_regions
from support.sign_in import enable

pytestmark = [pytest.mark.about("apply", "replicas", "signin"), LONG]

UNCONFIRMED, CONFIRMED = f"Region {AWAY} has not confirmed", f"Confirmed by {AWAY}."


@pytest.fixture(scope="module")
def pair(tmp_path_factory, provider):
    with running_regions(tmp_path_factory.mktemp("regions")) as regions:
        share_accounts(regions)
        admin_json(regions.home, "audit", "enable")
        enable(regions.home, provider)
        regions.create_replicated("db", "value")
        yield regions


@contextmanager
def paused(pair):
    pair.wait_until_delivered(pair.home)
    pair.region_command(pair.home, "pause", AWAY)
    yield
    pair.region_command(pair.home, "resume", AWAY)
    pair.wait_until_delivered(pair.home)


@pytest.mark.parametrize("run", [apply, on_node])
def test_apply_fails_until_the_other_region_has_a_removal(pair, write, run):
    credentials = user(pair.home).credentials
    away = client_with_credentials(pair.away, credentials)
    with paused(pair):
        run(pair.home, write(grants=[{"user": credentials["UserName"], "read": "db"}]), "--yes")
    with paused(pair):
        for _ in range(2):
            assert UNCONFIRMED in run(pair.home, write(grants=[]), "--yes", status=2)
        assert '"unconfirmed_regions":[{' in run(pair.home, write(grants=[]), "--yes", "--format=json", status=2)
        assert outcome(away.get_secret_value, SecretId="db") == "ok"
    assert CONFIRMED in run(pair.home, write(grants=[]), "--yes")
    assert outcome(away.get_secret_value, SecretId="db") != "ok"


def test_sign_in_revoke_fails_until_the_other_region_has_it(pair):
    role = new_name("role")

    def sign_in(verb, group="ops"):
        return conclave("sign-in", verb, "--group", group, "--role", role, **pair.home.client_environment())

    assert sign_in("grant").returncode == 0
    with paused(pair):
        for done in (sign_in("revoke"), sign_in("revoke")):
            assert done.returncode == 1 and UNCONFIRMED in done.stderr, done
    done = sign_in("revoke")
    assert done.returncode == 0 and CONFIRMED in done.stdout, done
    assert "no such grant" in sign_in("revoke", "mistyped").stderr
