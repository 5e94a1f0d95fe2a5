"""After the loss of a primary, calls for it reach only the items that the regions share (regions.md R32)."""

from __future__ import annotations

import pytest

from support.failover_calls import NOT_SERVED, create, error_of, populate, promote, wait_for_replicas
from support.findings import findings_with_code
from support.launched import IDLE, run_script
from support.marks import LONG
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME
from support.standby import signing_for
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


@LONG
def test_a_rule_towards_a_lost_region_leaves_separate_items_separate(standby):
    moved = populate(standby)
    standby.home.kill()
    promote(standby)
    create(moved, "app/new")
    standby.region_command(standby.away, "standby", "add", HOME, "--prefix", "app/")

    def pending_count():
        return standby.region_json(standby.away, "list")["regions"][0]["pending_changes"]

    wait_for(lambda: pending_count() >= 6, ARRIVES_SECONDS, "three secrets and three parameters to be queued")
    for name, error in (("app/db", None), ("app/new", None), ("app/own", NOT_SERVED)):
        assert error_of(moved, "GetSecretValue", {"SecretId": name}) == error
        assert error_of(moved, "ssm:GetParameter", {"Name": f"/{name}"}) == error

    # The first version, which showed the parameter's age, drops out of its history.
    ssm = standby.away.client(service="ssm")
    for number in range(100):
        ssm.put_parameter(Name="/app/own", Value=str(number), Overwrite=True)
    assert error_of(moved, "ssm:GetParameter", {"Name": "/app/own"}) == NOT_SERVED


@LONG
@pytest.mark.parametrize("prefix", ["app/", "ssm:/app/"])
def test_run_keeps_a_variable_that_never_reached_the_standby(standby, tmp_path, prefix):
    home, away = standby.nodes
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "app/")
    create(home, "app/A")
    wait_for_replicas(away, "app/A")
    standby.cut()
    create(home, "app/B", "2")
    (tmp_path / "both.pem").write_text(conclave("cluster", "authority", "--data-dir", home.data).stdout)
    options = ("--endpoint-url", f"{home.endpoint},{away.endpoint}", "--ca-bundle", str(tmp_path / "both.pem"))
    with run_script(home, tmp_path, *options, "--restart", "--prefix", prefix, script=f"echo $A$B; {IDLE}") as app:
        app.wait_for("12")
        home.kill()
        app.wait_for_log("app/B' is no longer listed")
        assert app.lines == ["12"]


@LONG
def test_an_undelivered_replica_request_shares_nothing(standby):
    moved = populate(standby)
    standby.home.kill()
    secrets, replicas = standby.away.client(), [{"Region": HOME}]
    secrets.replicate_secret_to_regions(SecretId="other/own", AddReplicaRegions=replicas)
    assert error_of(moved, "GetSecretValue", {"SecretId": "other/own"}) == NOT_SERVED
    promote(standby)
    secrets.create_secret(Name="other/new", SecretString="1", AddReplicaRegions=replicas)
    assert error_of(moved, "GetSecretValue", {"SecretId": "other/new"}) == NOT_SERVED


@LONG
def test_an_item_created_after_the_promotion_outlasts_a_name_conflict(standby):
    home, away = standby.nodes
    populate(standby)
    away.kill()
    for name in ("app/lost", "app/own"):
        create(home, name)
    home.kill()
    standby.start(away)
    promote(standby)
    moved = signing_for(HOME, away)
    create(moved, "app/lost", "2")
    standby.region_command(away, "standby", "add", HOME, "--prefix", "app/")
    standby.start(home)

    def conflicts():
        return findings_with_code(away, "standby-name-conflict")

    standby.wait_until_delivered(away)
    standby.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    wait_for(lambda: len(conflicts()) == 4, 60, "the conflicts of two secrets and two parameters", every=0.5)
    for name, error in (("app/lost", None), ("app/own", NOT_SERVED)):
        assert error_of(moved, "GetSecretValue", {"SecretId": name}) == error
        assert error_of(moved, "ssm:GetParameter", {"Name": f"/{name}"}) == error
    assert {each["Name"] for each in moved.client().list_secrets()["SecretList"]} == {"app/db", "app/lost"}
    [advice] = [each["advice"] for each in conflicts() if ":secret:app/lost" in each["subject"]]
    assert advice.count(f"conclave with aws --region {AWAY} secretsmanager ") == 2


@LONG
def test_a_folder_outside_the_rule_is_refused_unless_it_has_a_requested_replica(standby):
    moved = populate(standby)
    for folder, error in (("app/none", None), ("other", NOT_SERVED)):
        for action, members in (
            ("conclave:SearchSecrets", {"Text": f"{folder}/"}),
            ("conclave:WatchSecrets", {"Prefixes": [f"{folder}/"]}),
            ("conclave:WatchSecrets", {"ParameterPaths": [f"/{folder}"]}),
            *(
                (
                    "ssm:DescribeParameters",
                    {"ParameterFilters": [{"Key": key, "Option": option, "Values": [f"/{folder}"]}]},
                )
                for key, option in (
                    ("Path", "Recursive"),
                    ("Path", "OneLevel"),
                    ("Name", "BeginsWith"),
                    ("Name", "Equals"),
                )
            ),
        ):
            assert error_of(moved, action, members) == error, (action, members)
    done = conclave("secret", "list", "other/", "--region", HOME, **standby.away.client_environment())
    assert done.returncode != 0 and f"is not replicated to {AWAY}" in done.stderr
    assert error_of(moved, "conclave:SearchSecrets", {"Text": "other"}) is None
    standby.create_replicated("other/requested", "1")
    assert error_of(moved, "conclave:WatchSecrets", {"Prefixes": ["other/"]}) is None
    assert error_of(moved, "conclave:SearchSecrets", {"Text": "other/"}) is None
