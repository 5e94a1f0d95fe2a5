"""A repeated `conclave access grant` keeps the terms that it does not name, and `--reset` clears them by name."""

from __future__ import annotations

import json
import re

import pytest

from support.functions import policy
from support.grants import access, call
from support.marks import LONG
from support.node import new_name
from support.operator import conclave, refusal
from support.sign_in import ScriptedProvider, enable

pytestmark = pytest.mark.about("accessgrants")

# For each term: its value, and what --reset changes in the grant's JSON.
TERMS = {
    "for": (["8h"], {"expires_at": None}),
    "require-mfa": ([], {"require_mfa": False}),
    "approvers": (["sec"], {"approvers": "the person ann@example.org", "approver_teams": []}),
    "approver-person": (["ann@example.org"], {"approvers": "sec", "approver_teams": None, "approver_people": None}),
    "max-duration": (["4h"], {"max_duration_seconds": 3_600}),
    "rotate-after": ([], {"rotate_after": False}),
    "show-names": ([], {"show_names": None}),
}
ALL_TERMS = [word for term, (value, _) in TERMS.items() for word in (f"--{term}", *value)]


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def granter(node, kind="team"):
    name = new_name(kind) + ("@Example.org" if kind == "person" else "")
    return lambda *terms: json.loads(
        access(node, "grant", f"--{kind}", name, "--read", "a/*", *terms, "--format", "json").stdout
    )


def test_every_term_is_listed():
    error = conclave("access", "grant", "--team", "t", "--admin", "--reset", "unknown").stderr
    terms = re.search(r"one of: (.*?)\.", error)[1]
    # test_ci_jobs.py has the repository's ID.
    assert set(terms.split(", ")) == {*TERMS, "repository-id"}


@pytest.mark.parametrize("kind", ["team", pytest.param("person", marks=LONG)])
def test_repeated_grant_keeps_each_term_and_reset_clears_it(node, kind):
    for term, (value, cleared) in TERMS.items():
        grant = granter(node, kind)
        full = grant(*ALL_TERMS)["grant"]
        if term == "for":
            assert grant().items() >= {"changed": False, "grant": full}.items()
        expected = {name: value for name, value in (full | cleared).items() if value is not None}
        assert grant("--reset", term)["grant"] == expected, term
        value = [*value, "--approvers", "sec"] if term == "for" else value
        assert grant(f"--{term}", *value)["grant"] | {"expires_at": 0} == full | {"expires_at": 0}, term


@LONG
def test_only_consent_ends_an_approval(node):
    team = new_name("team")
    words = ("access", "grant", "--team", team, "--read", "a/*")
    access(node, *words[1:], *ALL_TERMS)
    for terms in (["all"], ["approvers", "--reset", "approver-person"]):
        done = conclave(*words, "--reset", *terms, **node.client_environment())
        assert done.returncode == 1 and "ends the approval" in done.stderr and "--yes" in done.stderr
    assert access(node, *words[1:], "--reset", "all", "--dry-run").stdout.startswith("Would grant")
    assert "Already granted" in access(node, *words[1:]).stdout
    done = access(node, *words[1:], "--reset", "all", "--yes")
    assert done.stdout.startswith(f"Granted: the team {team} can read a/*\n")
    assert "need --approvers" in conclave(*words, "--show-names", **node.client_environment()).stderr


@LONG
def test_time_limit_alone_does_not_end_a_permanent_approval(node):
    grant = ("grant", "--team", new_name("team"), "--read", "a/*")
    access(node, *grant, "--approvers", "sec")
    error = refusal(conclave("access", *grant, "--for", "1h", "--yes", **node.client_environment()))
    assert "give --person" in error and "give its approvers again" in error
    assert "Already granted" in access(node, *grant).stdout


@LONG
def test_grant_for_a_new_issuer_keeps_the_terms_of_the_former(own_node, provider, tmp_path):
    enable(own_node, provider, "--mfa-amr", "otp")
    grant = granter(own_node)
    former = grant(*ALL_TERMS)["grant"]
    with ScriptedProvider(tmp_path) as other:
        enable(own_node, other, "--mfa-amr", "otp")
        repeated = grant()["grant"]
    assert repeated["issuer"] != former["issuer"] and repeated["expires_at"]
    assert repeated | {"issuer": 0, "expires_at": 0} == former | {"issuer": 0, "expires_at": 0}


@LONG
def test_caller_with_few_rights_resets_nothing_unasked(node):
    iam, name = node.client(service="iam"), new_name("user")
    iam.create_user(UserName=name)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    variables = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}

    def grant(lacks, *terms):
        document = policy({"Effect": "Allow", "NotAction": lacks, "Resource": "*"})
        iam.put_user_policy(UserName=name, PolicyName="most", PolicyDocument=document)
        return conclave("access", "grant", "--team", name, "--audit", *terms, **node.client_environment() | variables)

    listing, revoking = "conclave:ListAccessGrants", "conclave:DeleteAccessGrant"
    assert grant(listing, "--for", "1h").returncode == 0
    assert listing in refusal(grant(listing))
    assert "with a second factor until" in grant(revoking, "--require-mfa").stdout
    assert revoking in refusal(grant(revoking, "--reset", "require-mfa"))
    (row,) = call(node, None, "ListAccessGrants", Team=name)["Grants"]
    assert row["RequireMfa"] and row["ExpiresAt"]
