"""A grant that defeats an approval is refused, and so is an approval that another grant defeats."""

from __future__ import annotations

import random
import re
import shlex
from fnmatch import fnmatchcase

import pytest

from support.grants import DENIED, ROLE, OnRequest, Person, access, call, new_folder, node_with_sign_in, put_grant
from support.keys import outcome
from support.marks import LONG, long_cases
from support.node import new_name
from support.operator import conclave, refusal
from support.sign_in_roles import administer

pytestmark = pytest.mark.about("accessgrants", "accessrequests", "signin")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def grant(node, *words):
    return conclave("access", "grant", *words, **node.client_environment())


def question(done):
    """Returns what a command has said before it stopped for lack of consent."""
    assert done.returncode == 1 and "nothing was changed; add --yes" in done.stderr, done
    return done.stderr


def follow_advice(node, error):
    (command,) = re.findall(r": conclave (.*)", " ".join(error.split()))
    done = conclave(*shlex.split(command), **node.client_environment())
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("kind", ["team", *long_cases("shared role", "role", "sign-in")])
def test_either_order_is_refused_and_the_advice_works(node, kind, order):
    team = new_name("team")
    put_grant(node, Team=team, Pattern="unused")
    wide = ("access", "grant", "--role", team, "--write", f"{team}/*")
    sign_in = ("sign-in", "grant", "--group", team, "--role", team)
    if kind == "team":
        wide = ("access", "grant", "--team", team, *wide[4:])
    elif kind == "shared role":
        wide = ("access", "grant", "--role", ROLE, *wide[4:])
    elif kind == "role":
        assert administer(node, *sign_in[1:]).returncode == 0
    else:
        assert administer(node, "grant", "--group", "others", "--role", team).returncode == 0
        access(node, *wide[1:])
        wide = sign_in
    approval = ("access", "grant", "--team", team, "--read", f"{team}/key", "--approvers", "leads")
    first, second = [wide, approval][::order]
    assert conclave(*first, **node.client_environment()).returncode == 0
    before = call(node, None, "ListAccessGrants")
    error = refusal(conclave(*second, *["--yes"] * (second != sign_in), **node.client_environment()))
    assert f"the grant of write on {team}/* to" in error and f"read on {team}/key to the team {team}" in error
    assert call(node, None, "ListAccessGrants") == before
    follow_advice(node, error)
    assert conclave(*second, **node.client_environment()).returncode == 0


def test_emergency_grant_needs_consent_names_the_approval_and_stays_timed(node, provider):
    scene = OnRequest(node, provider)
    words = ("--team", scene.team, "--write", scene.pattern)
    named = f"the grant of read on {scene.pattern} to the team {scene.team}"
    members = {"Team": scene.team, "Right": "write", "Pattern": scene.pattern}
    assert call(node, None, "PutAccessGrant", **members, AcceptBypass=True)["__type"] == "InvalidRequestException"
    assert call(node, None, "PutAccessGrant", **members, DurationSeconds=9)["__type"] == "ApprovalBypassException"
    assert named in question(grant(node, *words, "--for", "1h"))
    assert named in access(node, "grant", *words, "--for", "1h", "--dry-run").stdout
    assert scene.person.read(scene.db) == DENIED

    assert named in access(node, "grant", *words, "--for", "1h", "--yes").stdout
    assert scene.person.read(scene.db) == "ok"
    found = conclave("audit", "search", "--action", "PutAccessGrant", **node.client_environment()).stdout
    assert f"bypasses=the approval of {named}" in found
    assert re.match("Already granted: .* until ", access(node, "grant", *words).stdout)
    assert named in refusal(grant(node, *words, "--reset", "for", "--yes"))
    assert named in question(grant(node, *words, "--for", "2h"))
    access(node, "grant", *words, "--for", "10m")


@LONG
def test_exception_for_a_role_needs_consent_once(node, provider):
    scene = OnRequest(node, provider)
    words = ("--role", ROLE, "--read", scene.api)
    assert scene.pattern in question(grant(node, *words))
    done = access(node, "grant", *words, "--yes")
    assert scene.pattern in done.stdout and done.stderr == ""
    assert [scene.person.read(name) for name in (scene.api, scene.db)] == ["ok", DENIED]
    assert access(node, "grant", *words).stderr == ""


NAMES = ["a/x", "a/y", "b/x", "b/y"]
PATTERNS = ["*", "a/*", "b/*", "*/x", "a/x", "b/y"]
RIGHTS = ["read", "write", "admin"]
DRAWN_TERMS = [
    *[[]] * 4,
    *[["--approvers", "sec"]] * 4,
    ["--approvers", "leads"],
    ["--for", "1h"],
    ["--require-mfa"],
    ["--reset", "all"],
    ["--reset", "for"],
]


@LONG
def test_nobody_reads_what_an_approval_kept_from_them(tmp_path, provider):
    rng = random.Random(1)
    with node_with_sign_in(tmp_path, provider) as node:
        folder, ssm = new_folder(node, *NAMES), node.client(service="ssm")
        for name in NAMES:
            ssm.put_parameter(Name=f"/{folder}/{name}", Value="x", Type="String")
        roots = [folder, folder, f"ssm:/{folder}"]
        readers = {}
        for team in ("red", "blue"):
            put_grant(node, Team=team, Pattern="unused")
            assert administer(node, "grant", "--group", team, "--role", team).returncode == 0
            # Grants count in the team's own role too. The shared role's rights count only there.
            people = [Person(node, provider, team, amr=["otp"], signs_in=False).sign_in(role) for role in (ROLE, team)]
            readers[team] = [(person, person.login.client("ssm")) for person in people]

        def can_read(team, name):
            if name.startswith("ssm:"):
                return any(outcome(client.get_parameter, Name=name[4:]) == "ok" for _, client in readers[team])
            return any(person.read(name) == "ok" for person, _ in readers[team])

        def kept_names(right):
            """What a team cannot read, and can request with at most this right. Reading freely while writing on request
            is no bypass."""
            return {
                (row["Name"], name)
                for row in call(node, None, "ListAccessGrants")["Grants"]
                if "Approvers" in row and RIGHTS.index(row["Right"]) <= RIGHTS.index(right)
                for name in (f"{root}/{name}" for root in set(roots) for name in NAMES)
                if fnmatchcase(name, row.get("Pattern", "*")) and not can_read(row["Name"], name)
            }

        stored, refused_count, kept_count = [], 0, 0
        for _ in range(70):
            kind = rng.choice(["--team"] * 3 + ["--role"])
            grantee = rng.choice([*readers, *[ROLE] * (kind == "--role")])
            right = rng.choice(["read"] * 3 + ["write"])
            words = (kind, grantee, f"--{right}", f"{rng.choice(roots)}/{rng.choice(PATTERNS)}")
            if kind == "--team" and rng.random() < 0.05:
                words = (kind, grantee, "--admin")
            if stored and rng.random() < 0.4:
                words = rng.choice(stored)
                if rng.random() < 0.4:
                    access(node, "revoke", *words)
                    stored.remove(words)
                    continue
            terms = rng.choice(DRAWN_TERMS) if words[0] == "--team" else []
            kept = kept_names(words[2][2:])
            done = grant(node, *words, *terms)
            if done.returncode:
                assert "approval" in done.stderr, (words, terms, done.stderr)
                refused_count += 1
            elif words not in stored:
                stored.append(words)
            assert not [each for each in kept if can_read(*each)], (words, terms, done)
            kept_count += len(kept)
        assert refused_count >= 5 and kept_count >= 50 and len(stored) >= 5
