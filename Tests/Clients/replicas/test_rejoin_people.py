"""A person who is removed during a failover stays removed when the lost region returns."""

from __future__ import annotations

from contextlib import contextmanager

import pytest

from support.admin import admin_json
from support.databases import PostgreSQL
from support.exposure import derived_session, enable_rotation, offboard
from support.failover_calls import promote
from support.findings import findings_with_code
from support.functions import command
from support.grants import OnRequest, Person, call, new_folder, put_grant
from support.identities import client_with_credentials
from support.keys import SHORT, outcome
from support.marks import LONG
from support.node import new_name
from support.operator import conclave
from support.outdated_data import wait_for_health
from support.personal_logins import Session, add_person, create_function, is_refused, prepared_database, read_login
from support.regions import AWAY, HOME, share_accounts
from support.runner import running_runner
from support.running import running_regions
from support.sign_in import CONSOLE, Browser, Login, Refused, enable
from support.standby import stale_client
from support.standby_rotation import resume
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas", "signin", "accessrequests", "exposure")

SECONDS = 120
ENDED = "UnrecognizedClientException"
ENDING = "All sign-in sessions and access requests of this region"


@contextmanager
def standby_with_people(directory, provider, **binaries):
    with running_regions(directory, options=SHORT, **binaries) as regions:
        share_accounts(regions)
        for node in regions.nodes:
            enable(node, provider)
            admin_json(node, "audit", "enable")
        regions.region_command(regions.home, "standby", "add", AWAY, "--prefix", "folder")
        yield regions


def fail_over(regions):
    regions.wait_until_delivered(regions.home)
    regions.home.kill()
    promote(regions)


def bring_back(regions):
    regions.start(regions.home)
    wait_for_health(regions.home, 503)


def rejoin(regions):
    printed = regions.region_command(regions.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_health(regions.home, 200)
    return printed


def switch_back(regions):
    regions.wait_until_delivered(regions.away)
    done = switch_over(regions.away, regions.home)
    assert done.returncode == 0, done.stderr


def stored_request(node, request):
    return call(node, None, "ListAccessRequests", RequestId=request)["Requests"][0]


def test_a_rejoin_ends_sessions_and_requests(tmp_path, provider):
    with standby_with_people(tmp_path, provider) as regions:
        home, away = regions.home, regions.away
        scene = OnRequest(home, provider)
        approved, waiting = scene.approved(), scene.person.request(scene.api)
        put_grant(home, Team="readers", Pattern=scene.pattern)
        put_grant(home, Team="admins", Right="admin")
        reader = Person(home, provider, "readers")
        assert reader.read(scene.api) == "ok"
        browser, console, unfinished, unredeemed = (
            Browser(home, provider),
            Login(home, CONSOLE),
            Login(home),
            Login(home),
        )
        console.redeem(console.code_of(browser.request(browser.callback_url(console.url(), reader.subject))))
        derived = client_with_credentials(home, derived_session(home, Person(home, provider, "admins")))
        clients = [scene.person.sm, reader.sm, console.client(), derived]
        assert {outcome(client.get_secret_value, SecretId=scene.db) for client in clients} == {"ok"}
        code = unredeemed.code_of(browser.choose(browser.role_page(unredeemed.url(), reader.subject)))
        role_page = browser.role_page(unfinished.url(), reader.subject)

        fail_over(regions)
        # The standby has never seen this person.
        advice = "If a region is down, do so before clients return to it. After a promotion, rejoin it first."
        assert advice in offboard(away, reader.email, place="node").stderr
        assert advice in conclave("sign-in", "end", reader.email, "--data-dir", away.data).stdout

        bring_back(regions)
        assert f"{ENDING} will end." in regions.region_command(home, "rejoin", AWAY, "--dry-run")
        assert regions.region_json(home, "rejoin", AWAY, "--dry-run")["ends_sessions"]
        assert stored_request(home, approved)["State"] == "approved" and reader.login.renew()

        assert f"{ENDING} have ended." in rejoin(regions)
        assert {outcome(client.get_secret_value, SecretId=scene.db) for client in clients} == {ENDED}
        for attempt in (
            reader.login.renew,
            console.renew,
            lambda: unredeemed.redeem(code),
            lambda: unfinished.redeem(unfinished.code_of(browser.choose(role_page))),
        ):
            with pytest.raises(Refused):
                attempt()
        for request in (stored_request(home, approved), stored_request(home, waiting)):
            assert (request["State"], request["EndedBy"]) == ("ended", "a rejoin")
        assert scene.api in offboard(home, reader.email, place="node").stdout


@LONG
def test_an_old_session_reads_nothing_new_before_the_rejoin(tmp_path, provider):
    with standby_with_people(tmp_path, provider) as regions:
        home, away = regions.home, regions.away
        folder = new_folder(home, "old")
        old, new = f"{folder}/old", f"{folder}/new"
        put_grant(home, Team="readers", Pattern=f"{folder}/*")
        reader = Person(home, provider, "readers")
        fail_over(regions)
        away.client().put_secret_value(SecretId=old, SecretString="after")
        away.client().create_secret(Name=new, SecretString="after")

        bring_back(regions)
        wait_for(lambda: findings_with_code(away, "standby-replica-failed"), SECONDS, "a refused delivery", every=0.3)
        stale = stale_client(home, **reader.login.credentials)
        assert stale.get_secret_value(SecretId=old)["SecretString"] != "after"
        assert outcome(stale.get_secret_value, SecretId=new) == "ResourceNotFoundException"
        assert {reader.read(old), reader.read(new)} == {"ServiceUnavailableException"}

        assert conclave("sign-in", "end", reader.email, "--data-dir", home.data).returncode == 0
        assert outcome(stale.get_secret_value, SecretId=old) == ENDED
        with pytest.raises(Refused):
            reader.login.renew()


@LONG
def test_a_switch_over_and_a_repeated_rejoin_end_nothing(tmp_path, provider):
    with standby_with_people(tmp_path, provider) as regions:
        home = regions.home
        scene = OnRequest(home, provider)
        fail_over(regions)
        bring_back(regions)
        rejoin(regions)
        for person in (scene.person, scene.approver):
            person.sign_in()
        scene.approved()

        assert ENDING not in rejoin(regions)
        switch_back(regions)
        assert switch_over(home, regions.away).returncode == 0
        assert scene.person.read(scene.db) == "ok" and scene.person.login.renew()


def personal_runner(node, database):
    trust = ("--trust-file", database.authority.file)
    return running_runner(node, node.directory / new_name(), *trust, uses_test_python=False)


@LONG
def test_a_personal_login_ends_although_its_region_is_lost(tmp_path, provider):
    with standby_with_people(tmp_path, provider) as regions, prepared_database(PostgreSQL) as database:
        home, away = regions.home, regions.away

        def has_pending_rotation():
            requests = call(home, None, "ListAccessRequests", IncludeEnded=True)["Requests"]
            return any(request["Rotation"] == "pending" for request in requests)

        folder = new_folder(home, "shared")
        own, shared = f"{folder}/person", f"{folder}/shared"
        leaver = Person(home, provider, "staff", signs_in=False)
        put_grant(home, Person=leaver.email, Pattern=own, Approvers="leads")
        put_grant(home, Team="staff", Pattern=shared, Approvers="leads", RotateAfter=True)
        with personal_runner(home, database):
            add_person(home, create_function(home, database, folder), own)
            enable_rotation(home, shared)
        approver = Person(home, provider, "leads")
        leaver.sign_in()
        for name in (own, shared):
            approver.approve(leaver.request(name))
        known = leaver.sm.get_secret_value(SecretId=shared)

        with Session(database, read_login(leaver.sm, own)) as session:
            fail_over(regions)
            with personal_runner(away, database):
                resume(away)
                done = offboard(away, leaver.email, "--rotate", place="node")
                assert f"Repeat this command in: {HOME}" in done.stdout, done
                wait_for(lambda: not session.is_open(), SECONDS, "the personal login's rotation", every=0.3)
                assert is_refused(database, session.login)

                bring_back(regions)
                rejoin(regions)
                (finding,) = wait_for(
                    lambda: findings_with_code(home, "value-not-rotated", known["ARN"]), SECONDS, "a finding", every=0.5
                )
                assert f"it is a replica of {AWAY}" in finding["text"]
                assert command(away, "secret", "rotate", shared).returncode == 0
                wait_for(lambda: not has_pending_rotation(), SECONDS, "the requests' results", every=0.5)
                wait_for(lambda: not findings_with_code(home, "value-not-rotated"), SECONDS, "no finding", every=0.5)

        switch_back(regions)
        assert {leaver.read(own), leaver.read(shared)} == {ENDED}
        with pytest.raises(Refused):
            leaver.login.renew()


@LONG
def test_a_promotion_ends_the_approvals_of_the_lost_region(tmp_path, provider):
    with standby_with_people(tmp_path, provider) as regions, prepared_database(PostgreSQL) as database:
        home, away = regions.home, regions.away
        folder = new_folder(home)
        own, other = f"{folder}/person", f"{folder}/other"
        person = Person(home, provider, signs_in=False)
        put_grant(home, Person=person.email, Pattern=own, Approvers="leads")
        with personal_runner(home, database):
            function = create_function(home, database, folder)
            add_person(home, function, own)
            unrequested = add_person(home, function, other)
        Person(home, provider, "leads").approve(person.sign_in().request(own))
        with Session(database, read_login(person.sm, own)) as session, Session(database, unrequested) as kept:
            fail_over(regions)
            with personal_runner(away, database):
                resume(away)
                wait_for(lambda: not session.is_open(), SECONDS, "the personal login's rotation", every=0.3)
            assert kept.is_open()
