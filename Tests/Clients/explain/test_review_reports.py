"""What the reports of an access review say about themselves, and which changes they leave out."""

from __future__ import annotations

import csv
import io

import pytest

from support.functions import command
from support.grants import new_folder
from support.identities import document
from support.keys import user
from support.marks import LONG
from support.node import new_name
from support.remote import run_remote
from support.review import as_root, moment, on_node, report

pytestmark = [pytest.mark.about("explain", "audit"), LONG]

USAGE, WHO_CAN = ("secret", "usage"), ("access", "who-can")


@pytest.fixture
def server(make_node):
    server = make_node().start()
    assert on_node(server)("audit", "enable").returncode == 0
    return server


def test_reports_name_their_period(server):
    folder, run = new_folder(server, "db"), as_root(server)
    since, until = moment(), moment()
    period = f"since {since}, before {until}".replace("+00:00", "Z")
    for words in (USAGE, (*USAGE, "--readers"), WHO_CAN):
        for name in (f"{folder}/", f"{folder}/db"):
            question = (*words, name, "--since", since, "--until", until)
            assert period in run(*question).stdout
            assert period in run(*question, "--format", "csv").stderr
    assert "(in the last 7 days)" in run(*USAGE, "--unused", "--days", "7").stdout.splitlines()[0]
    for words in (USAGE, WHO_CAN):
        ambiguous = run(*words, f"{folder}/", "--since", "6m")
        assert ambiguous.returncode == 1 and "180d for months" in ambiguous.stderr
        assert "months" not in run(*words, f"{folder}/", "--since", "6min").stderr
    assert "months" not in run("audit", "search", "--since", "6m").stderr


def test_an_incomplete_csv_file_says_why(server):
    folder, since = new_folder(server, "db"), moment()
    for verb in ("disable", "enable"):
        assert on_node(server)("audit", verb).returncode == 0
    lister = user(server, "secretsmanager:ListSecrets")
    for done, reason in [
        (as_root(server)(*USAGE, f"{folder}/", "--since", since, "--format", "csv"), "was off"),
        (as_root(server)(*USAGE, f"{folder}/", "--readers", "--since", since, "--format", "csv"), "was off"),
        (as_root(server)(*WHO_CAN, f"{folder}/", "--since", since, "--format", "csv"), "was off"),
        (run_remote(server, lister, "secret", "list", "--older-than", "1d", "--format", "csv"), "you lack"),
    ]:
        rows = list(csv.reader(io.StringIO(done.stdout)))
        assert done.returncode == 2 and len({len(row) for row in rows}) == 1, done
        assert reason in "".join(rows[-2]) and "This report may be incomplete." in rows[-1]


def test_functions_of_other_folders_are_no_change(server):
    folder, other, iam = new_folder(server, "db"), new_folder(server, "db"), server.client(service="iam")
    since = moment()
    roles = {}
    for name, secret in [("own", f"{folder}/db"), ("wide", "*"), ("other", f"{other}/*"), ("edited", f"{other}/db")]:
        function = new_name(name)
        made = command(server, "function", "create", function, "--kind", "generated", "--secret", secret)
        assert made.returncode == 0, made.stderr
        roles[name] = f"{function}@{server.region}"
    for name in ("own", "other"):
        assert command(server, "function", "delete", roles[name].split("@")[0]).returncode == 0
    policy = document("iam:*", Resource="*")
    iam.put_role_policy(RoleName=roles["edited"], PolicyName="rotation", PolicyDocument=policy)

    changes = report(as_root(server), *WHO_CAN, f"{folder}/", "--since", since)["changes"]
    assert {change["principal"] for change in changes} == {f"role {roles[name]}" for name in ("own", "wide", "edited")}
    assert [change["details"] for change in changes if change["action"] == "PutRolePolicy"] == [
        *[["for a rotation function"]] * 3,
        ["a hand-written policy"],
    ]
