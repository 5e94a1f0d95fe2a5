"""On random rights in two regions, the access tools agree with real calls, and advice helps only whom it names.

CONCLAVE_ACCESS_SEEDS sets the number of seeds.
"""

from __future__ import annotations

import json
import os
from contextlib import contextmanager
from fnmatch import fnmatchcase
from itertools import product

import pytest

from support.advice import follow_advice
from support.grants import ROLE, access, call
from support.marks import IS_LONG, LONG
from support.random_access import IAM, PARAMETER_WAYS, RandomAccess
from support.regions import AWAY, HOME, share_accounts
from support.running import running_regions
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = [pytest.mark.about("explain", "signin", "replicas"), LONG]

SEEDS = range(int(os.environ.get("CONCLAVE_ACCESS_SEEDS", 6 if IS_LONG else 2)))
SHARED_ROLE = f"{IAM}role/{ROLE}"


@contextmanager
def standby_pair(directory, provider):
    with running_regions(directory, options=("--audit", "true")) as made:
        share_accounts(made)
        made.region_command(made.home, "standby", "add", AWAY)
        for node in made.nodes:
            enable(node, provider, "--mfa-amr", "otp")
        yield made


@pytest.fixture(scope="module")
def regions(tmp_path_factory, provider):
    with standby_pair(tmp_path_factory.mktemp("regions"), provider) as made:
        yield made


@pytest.fixture(scope="module", params=SEEDS, ids="seed{}".format)
def world(request, regions, provider):
    return RandomAccess(regions, provider, request.param)


@pytest.fixture(scope="module")
def results(world):
    found = world.read_all()
    assert 0 < len(successes(found)) < len(found)
    return found


def successes(results):
    return {read for read, result in results.items() if result.outcome == "ok"}


def only_in_standby(results):
    allowed = successes(results)
    return [read for read in allowed if read._replace(region=HOME) not in allowed]


def past_decision(world, read, result):
    def refusals():
        arguments = ("explain", "--request-id", result.request_id, "--format", "json")
        return json.loads(access(world.nodes[read.region], *arguments).stdout)["refusals"]

    [refusal] = wait_for(refusals, 30, "the audit record")
    assert "answer" in refusal, (read, refusal)
    return refusal["answer"]["decision"]


def test_whoever_the_primary_refuses_is_refused_in_the_standby(results):
    assert only_in_standby(results) == []


def test_explain_agrees(world, results):
    for read, (outcome, _) in results.items():
        queries = world.queries(read)[: 1 if outcome == "omitted" else None]
        answers = [world.explain(read.region, query) for query in queries]
        is_allowed = all(answer["decision"] == "allowed" for answer in answers)
        assert is_allowed == (outcome in ("ok", "omitted")), f"{read}: {outcome}, but {answers[-1]['reason']}"


def check_failover_read(world, read, local_outcome):
    """Repeats a read with drawn regions. Returns whether it succeeded, and the decisions that explain it."""
    address = world.draw_failover_address(read)
    outcome = world.read(read, address).outcome
    assert (outcome == "RegionNotServedException") == (read.way == "Decrypt"), (read, address, outcome)
    assert outcome != "ok" or local_outcome == "ok", (read, address)
    queries = world.queries(read, address)[: 1 if outcome == "omitted" else None]
    decisions = {world.explain(read.region, query)["decision"] for query in queries}
    assert (decisions == {"allowed"}) == (outcome in ("ok", "omitted")), (read, address, outcome, decisions)
    return outcome == "ok", decisions


def test_a_failover_call_gives_nobody_more(world, results):
    allowed = [read for read, result in results.items() if check_failover_read(world, read, result.outcome)[0]]
    assert allowed and {read._replace(region=HOME) for read in allowed} <= successes(results)


@pytest.mark.parametrize("seed", SEEDS)
def test_after_a_promotion_a_failover_call_needs_local_rights_and_no_deny(tmp_path, provider, seed):
    with standby_pair(tmp_path, provider) as pair:
        world = RandomAccess(pair, provider, seed)
        reads = [read for read in world.read_all() if read.region == AWAY]
        before = {read: world.explain(HOME, world.queries(read._replace(region=HOME))[0]) for read in reads}
        pair.home.kill()
        pair.region_command(pair.away, "promote", "--from", HOME, "--accept-data-loss")
        for read in reads:
            local_outcome = world.read(read).outcome
            is_allowed, decisions = check_failover_read(world, read, local_outcome)
            # The policy of the primary's key stays behind with that key.
            if before[read]["decision"] == "explicit_deny" and "key's policy" not in before[read]["reason"]:
                assert not is_allowed, (read, before[read]["reason"])
            if local_outcome == "ok" and not is_allowed and read.way not in ("Decrypt", "GetParametersByPath"):
                assert "explicit_deny" in decisions, read


def test_past_refusals_are_still_refused(world, results):
    """Takes the refusals by a key, which the record describes least directly, and one of each caller."""
    denied = [read for read, result in results.items() if result.outcome == "AccessDeniedException"]
    by_key = [read for read in denied if "kms:Decrypt" in world.explain(read.region, world.queries(read)[-1])["reason"]]
    sample = {read.caller: read for read in denied} | {(read.region, read.way): read for read in by_key}
    assert [read for read in sample.values() if past_decision(world, read, results[read]) == "allowed"] == []


def test_who_can_agrees(world, results):
    for (region, node), item in product(world.nodes.items(), [item for item in world.items if item.is_secret]):
        answer = json.loads(access(node, "who-can", item.name, "--format", "json").stdout)
        listed = {entry["principal"]: entry["read"] for entry in answer["principals"]}
        for caller in world.callers:
            grantees = [caller.person.email, *caller.teams] if caller in world.people else []
            found = [listed.get(name, "no") for name in (caller.identity, *grantees)]
            if results[caller, region, item, "GetSecretValue"].outcome == "ok":
                assert set(found) != {"no"}, f"{caller} reads {item} in {region}"
            else:
                # A grantee's "yes" is for the shared role; another role may have a Deny of its own.
                assert "yes" not in found[: None if caller.identity == SHARED_ROLE else 1], f"{caller} {item} {region}"
                assert caller not in world.users or found == ["no"] or "MultiFactor" in json.dumps(answer)
        for approved_in, pattern, request in world.approvals:
            assert (request in str(answer["notes"])) == (approved_in == region and fnmatchcase(item.name, pattern))


def test_who_can_agrees_on_parameters(world, results):
    for (region, node), item in product(world.nodes.items(), [item for item in world.items if not item.is_secret]):
        entries = json.loads(access(node, "who-can", f"ssm:{item.name}", "--format", "json").stdout)["principals"]
        for caller, way in product(world.callers, PARAMETER_WAYS):
            grantees = [caller.person.email, *caller.teams] if caller in world.people else []
            conditions = {
                entry["principal"]: grant["only_if"]
                for entry in entries
                for grant in entry["grants"]
                if entry["principal"] in (caller.identity, *grantees) and f"ssm:{way}" in grant["actions"]
            }
            outcome = results[caller, region, item, way].outcome
            if outcome == "ok":
                assert conditions, (caller, region, item, way)
            # A listing also fails on the key of another parameter.
            elif way != "GetParametersByPath" or outcome == "omitted":
                assert conditions.get(caller.identity) != [], (caller, region, item, way)


def test_console_disables_no_call_that_succeeds(world, results):
    for caller, (region, node) in product(world.callers, world.nodes.items()):
        queries = [world.queries(read)[0] for read in successes(results) if read[:2] == (caller, region)]
        if questions := [{"Action": query["action"], "Resource": query["resource"]} for query in queries]:
            answers = call(node, caller.credentials[region], "ListMissingRights", Questions=questions)["Answers"]
            assert [question for question, answer in zip(questions, answers) if answer] == [], (caller, region)


@pytest.mark.parametrize("region", [HOME, AWAY])
def test_list_shows_every_grant_and_every_allow_for_the_shared_role(world, region):
    def terms(grants):
        return {(each["Name"], each["Right"], each["Pattern"], each.get("Approvers")) for each in grants}

    rows = world.listed_grants(region)
    assert terms(row for row in rows if "Pattern" in row) == terms(world.grants)
    listed = {row["PolicyName"]: len(row["Allows"]) for row in rows if "Allows" in row}
    places = {"drawn": f"the policy drawn of the role {ROLE}"}
    places |= {item.arn(region): item.name for item in world.items if item.is_secret}
    places |= {key: f"the policy of the key {key}" for key in world.keys.values() if region in key}
    for pattern, place in places.items():
        allows = [each for each in world.documents[place].statements if each["Effect"] == "Allow"]
        expected = sum("Principal" not in each or SHARED_ROLE in each["Principal"]["AWS"] for each in allows)
        if pattern in world.keys.values():
            key_grants = world.nodes[region].client(service="kms").list_grants(KeyId=pattern)["Grants"]
            expected += any(grant["GranteePrincipal"] == SHARED_ROLE for grant in key_grants)
        assert sum(count for name, count in listed.items() if fnmatchcase(name, pattern)) == expected, place
    assert listed[f"{IAM}role/{world.roles[-1]}"] == 1


def test_advice_helps_and_gives_nobody_else_a_right(world, results):
    """Changes the rights, and therefore comes last."""
    before = results
    for caller in world.callers:
        refused = [
            read
            for read, result in before.items()
            if read.caller is caller and result.outcome not in ("ok", "omitted")
            # Enabling a key is for all its users.
            if read.item.alias not in world.disabled_aliases
        ]
        if not refused:
            continue
        read = world.rng.choice(refused)
        advice = []
        # Advice for a path's key may be to use another role, which then needs the right to the path too.
        for index in [*range(len(world.queries(read)))] * 2:
            answer = world.explain(read.region, world.queries(read)[index])
            if answer["decision"] != "allowed":
                advice += answer["changes"]
                follow_advice(world, read, answer["changes"])
        after = world.read_all()
        report = "\n".join([str(read), *advice])
        assert after[read].outcome in ("ok", "omitted"), report
        assert only_in_standby(after) == [], report

        gained = successes(after) - successes(before)
        named = [caller] if caller.person else [each for each in world.callers if each.identity == caller.identity]
        assert [each for each in gained if each.caller not in named] == [], report
        if "They can sign in" not in report:
            if "Warning: that frees them" not in report:
                assert {each.item for each in gained} <= {read.item}, report
            if before[read].outcome == "AccessDeniedException":
                assert past_decision(world, read, before[read]) == "allowed", report
        before = after
