"""`conclave operator undo` under a standby rule."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.continuous import now
from support.marks import LONG
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions, share_accounts
from support.snapshots import schedule, wait_until_shipped
from support.standby import wait_for_value
from support.undo import moment
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas", "backups"), LONG]


def test_what_an_undo_recreates_reaches_the_standby(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    (tmp_path / "backups").mkdir()
    regions = Regions(tmp_path, options=("--snapshot-directory", str(tmp_path / "backups")))
    request.addfinalizer(regions.end)
    share_accounts(regions)
    home, away = regions.home, regions.away
    regions.region_command(home, "standby", "add", AWAY)
    schedule(home, "--every", "1d")
    wait_until_shipped(home)

    def wait_for_parameters(values: list[str]) -> None:
        def read() -> list[str]:
            return [found["Value"] for found in away.client(service="ssm").get_parameters(Names=["/p"])["Parameters"]]

        wait_for(lambda: read() == values, ARRIVES_SECONDS, f"the standby's parameter to be {values}")

    home.client().create_secret(Name="s", SecretString="good")
    home.client(service="ssm").put_parameter(Name="/p", Value="good", Type="String")
    wait_for_value(away, "s", "good")
    wait_for_parameters(["good"])
    since = now()
    home.client().delete_secret(SecretId="s", ForceDeleteWithoutRecovery=True)
    home.client(service="ssm").delete_parameter(Name="/p")
    wait_for_value(away, "s", None)
    wait_for_parameters([])

    plan = conclave("operator", "undo", "--since", since, "--dry-run", "--data-dir", away.data).stdout
    assert f": 2. To undo that, run this command in {HOME}," in plan

    done = conclave("operator", "undo", "--since", since, "--yes", "--data-dir", home.data)
    assert done.returncode == 0 and "replicas" not in done.stdout, done.stdout + done.stderr
    wait_for_value(away, "s", "good")
    wait_for_parameters(["good"])


def test_an_undo_in_the_standby_names_the_primarys_region(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    (tmp_path / "backups").mkdir()
    regions = Regions(tmp_path, options=("--snapshot-directory", str(tmp_path / "backups")))
    request.addfinalizer(regions.end)
    share_accounts(regions)
    home, away = regions.home, regions.away
    regions.region_command(home, "standby", "add", AWAY)
    schedule(away, "--every", "1d")
    wait_until_shipped(away)

    def write(value: str) -> None:
        home.client().put_secret_value(SecretId="s", SecretString=value)
        home.client(service="ssm").put_parameter(Name="/p", Value=value, Type="String", Overwrite=True)
        regions.wait_until_delivered(home)

    for name in ("s", "unchanged"):
        home.client().create_secret(Name=name, SecretString="first")
    write("good")
    since = moment()
    write("bad")

    for options, count in (([], 2), (["--versions-only"], 2), (["--prefix", "s"], 1)):
        done = conclave("operator", "undo", "--since", since, "--data-dir", away.data, *options)
        assert done.returncode == 0 and "Nothing to undo" not in done.stdout, done.stdout + done.stderr
        assert f": {count}. To undo that, run this command in {HOME}," in done.stdout
