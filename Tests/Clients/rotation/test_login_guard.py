"""No write of Conclave's own commands replaces a login that a rotation owns, unless it has `--new-login`."""

from __future__ import annotations

import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from uuid import uuid4

import pytest

from support.admin import admin_json
from support.cluster import Cluster
from support.databases import PostgreSQL, running_database
from support.functions import call, rotation
from support.marks import LONG, long_cases
from support.node import MARKER, executable, new_name, new_value
from support.owned_logins import SHAPES, OwnedLogin
from support.secret_cli import SecretCLI, deny, granted_user
from support.snapshots import schedule
from support.stopped_rotation import RotatedLogin
from support.undo import moment, notes, undo
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "everyday", "import")

SOURCES = Path(__file__).parents[3] / "Sources"
REFUSAL = "LoginChangeException"
WITH_SETTINGS = [shape for shape in SHAPES if shape != "password"]


def run(environment, *words, typed=""):
    done = subprocess.run([executable(), *words], env=environment, input=typed, capture_output=True, text=True)
    output = " ".join((done.stdout + done.stderr).split())
    assert MARKER not in output, "a password is in the output"
    return done.returncode, output


def stored_elsewhere(sm, leaf, text):
    folder = new_name() + "/"
    sm.create_secret(Name=folder + leaf, SecretString=text)
    return folder


def write(way, sm, environment, name, text, *options):
    """Tries to make `text` the value of the secret."""
    folder, _, leaf = name.rpartition("/")
    if way == "set":
        return run(environment, "secret", "set", name, *options, typed=text)
    if way == "edit":
        editor = {"EDITOR": "sh -c 'printenv EDITED >\"$0\"'", "EDITED": text}
        return run(environment | editor, "secret", "edit", name, *options)
    if way == "rollback":
        version = sm.put_secret_value(SecretId=name, SecretString=text, VersionStages=["earlier"])["VersionId"]
        return run(environment, "secret", "rollback", name, "--to", version, *options)
    if way.startswith("import"):
        file = f"{leaf}='{text}'\n" if way == "import env" else json.dumps({leaf: text})
        return run(environment, *way.split(), "-", "--prefix", f"{folder}/", "--overwrite", *options, typed=file)
    source = stored_elsewhere(sm, leaf, text)
    places = (source, f"{folder}/") if way == "copy folder" else (source + leaf, name)
    try:
        return run(environment, "secret", "copy", *places, "--overwrite", *options)
    finally:
        sm.delete_secret(SecretId=source + leaf, ForceDeleteWithoutRecovery=True)


WAYS = ["set", "edit", "rollback", "import env", "import json", "copy", "copy folder"]


def put(node, name, text, operation="PutSecretValue", **members):
    return node.call(operation, {"SecretId": name, "SecretString": text, "ClientRequestToken": str(uuid4()), **members})


def test_only_known_files_write_values():
    """A new writer must go through `APIClient.call` or the console's `secrets`, and join the tests here."""
    write = re.compile(r'\b(?:call|send|secrets)\(\s*"(?:PutSecretValue|UpdateSecret|UpdateSecretVersionStage)"')
    files = [*SOURCES.rglob("*.swift"), *SOURCES.rglob("*.js")]
    assert {file.name.partition("+")[0].partition(".")[0] for file in files if write.search(file.read_text())} == {
        *("RotatingSecret", "SecretDeletion", "SecretImporter", "SecretRollback", "SecretSet", "SingleSecretClient"),
        *("changes", "owned-login", "rotation", "secret", "value"),
    }
    unguarded = re.compile(r"loginRule = nil|Login: undefined")
    assert {file.name for file in files if unguarded.search(file.read_text())} == {
        "FunctionSecretsClient.swift",
        "SecretEdit.swift",
        "owned-login.js",
    }


@pytest.mark.parametrize("shape", ["url", *long_cases(*list(SHAPES)[1:])])
def test_no_command_stores_an_old_password_without_new_login(node, sm, shape):
    owned = OwnedLogin(node, shape)
    old = owned.text(password=owned.first["password"])
    for way in WAYS:
        status, output = write(way, sm, node.client_environment(), owned.name, old)
        assert status != 0 and "another password" in output and "--new-login" in output, (way, output)
        assert owned.value() == owned.text()


@LONG
@pytest.mark.parametrize("way", WAYS)
def test_pasted_login_needs_new_login_and_a_setting_does_not(node, sm, way):
    for shape in WITH_SETTINGS:
        owned = OwnedLogin(node, shape)
        writer = node.client_environment()
        if not way.startswith("copy"):
            writer = SecretCLI(writer).as_identity(granted_user(node, write=owned.folder)).environment
        for changes, words in (({"host": "prod.example.org"}, "another server"), ({"user": "ann"}, "another user")):
            status, output = write(way, sm, writer, owned.name, owned.text(**changes))
            assert status != 0 and words in output and owned.value() == owned.text(), (shape, output)
        for text, options in ((owned.text(setting="second"), []), (owned.text(host="moved"), ["--new-login"])):
            status, output = write(way, sm, writer, owned.name, text, *options)
            assert status == 0 and "Warning" not in output and owned.value() == text, (shape, output)


@LONG
def test_members_and_generated_values_are_guarded(node, sm):
    cli = SecretCLI(node.client_environment())
    owned, urls, bare = (OwnedLogin(node, shape) for shape in ("members", "urls", "password"))
    assert "another password" in cli.refusal("set", f"{owned.name}#PGPASSWORD", "--generate")
    assert "another password" in cli.refusal("set", bare.name, "--generate")
    assert "no longer holds" in cli.refusal("set", owned.name, "--force", typed=b'{"MAIL": "only"}')
    stale = json.loads(urls.text(password=urls.first["password"]))["DIRECT_URL"]
    assert "another password" in cli.refusal("set", f"{urls.name}#DIRECT_URL", typed=stale.encode())
    no_database = json.loads(urls.text())["DIRECT_URL"].replace("/shop", "")
    assert "database" in cli.refusal("set", f"{urls.name}#DIRECT_URL", typed=no_database.encode())
    assert len(sm.list_secret_version_ids(SecretId=owned.name, IncludeDeprecated=True)["Versions"]) == 2

    source = stored_elsewhere(sm, "env", '{"MAIL": "promoted", "PGPASSWORD": "staging"}') + "env"
    for options in (["--dry-run"], []):
        done = cli.attempt("copy", f"{source}#PGPASSWORD", owned.name, "--overwrite", *options)
        assert done.returncode == 2 and b"--new-login" in done.stdout
    cli("copy", f"{source}#MAIL", owned.name, "--overwrite")
    assert owned.value() == owned.text(setting="promoted")


@LONG
@pytest.mark.parametrize("way", WAYS)
def test_siblings_and_followers_are_guarded(node, sm, way):
    environment = node.client_environment()
    bare = OwnedLogin(node, "password")
    for leaf in ("PGHOST", "PGUSER", "PGDATABASE"):
        confirmed = bare.value(bare.folder + leaf)
        status, output = write(way, sm, environment, bare.folder + leaf, "other")
        assert status != 0 and bare.name in output and bare.value(bare.folder + leaf) == confirmed, output
        sm.put_secret_value(SecretId=bare.folder + leaf, SecretString="raw")
        assert write(way, sm, environment, bare.folder + leaf, confirmed)[0] == 0

    owned = OwnedLogin(node, "url", follower="DIRECT_URL")
    old = owned.text(password=owned.first["password"])
    status, output = write(way, sm, environment, owned.follower, old)
    assert status != 0 and owned.name in output and owned.value(owned.follower) == owned.text(), output
    sm.put_secret_value(SecretId=owned.follower, SecretString=old)
    assert write(way, sm, environment, owned.follower, owned.text())[0] == 0


@pytest.mark.parametrize("shape", ["members", *long_cases("url", "json", "urls")])
def test_rollback_restores_the_settings_and_keeps_the_login(node, sm, shape):
    owned, cli = OwnedLogin(node, shape), SecretCLI(node.client_environment())
    cli("set", owned.name, typed=owned.text(setting="wrong").encode())
    owned.rotate(setting="wrong")
    assert "nothing else" in cli.refusal("rollback", owned.name)
    sm.cancel_rotate_secret(SecretId=owned.name)
    assert cli.json("rollback", owned.name, "--to", owned.first_version)["login_kept"]
    assert owned.value() == owned.text(setting="first")


@LONG
def test_rollback_to_before_a_move_keeps_the_whole_login(node, sm):
    owned, cli = OwnedLogin(node, "members"), SecretCLI(node.client_environment())
    cli("set", owned.name, "--new-login", typed=owned.text(host="moved", setting="wrong").encode())
    owned.rotate(host="moved", setting="wrong")
    cli("rollback", owned.name, "--to", owned.first_version)
    assert json.loads(owned.value()) == json.loads(owned.text(setting="first"))


@LONG
def test_write_that_has_not_passed_its_check_can_be_undone(node, sm):
    owned = OwnedLogin(node, "url")
    sm.put_secret_value(SecretId=owned.name, SecretString=owned.text(password=new_value()))
    SecretCLI(node.client_environment())("rollback", owned.name)
    assert owned.value() == owned.text()


@LONG
@pytest.mark.parametrize(
    ("shape", "member", "is_found"),
    [("url", "", True), ("members", "", True), ("password", "", False), ("members", "#PGPASSWORD", False)],
)
def test_copy_says_whether_it_becomes_outdated_or_holds_the_rotation(node, shape, member, is_found):
    owned = OwnedLogin(node, shape)
    status, output = run(node.client_environment(), "secret", "copy", owned.name + member, new_name() + "/COPY")
    assert status == 0 and ("will wait" if is_found else "outdated") in output, output
    assert call(node, "DescribeRotation", SecretId=owned.name, ListDependants=True)["CopyCount"] == is_found


@LONG
def test_editor_keeps_a_refused_text(node):
    owned = OwnedLogin(node, "url")
    cli = SecretCLI(node.client_environment()).with_variables(EDITOR="sed -i s/db.example/moved.example/")
    with cli.on_terminal("edit", owned.name) as session:
        session.answer(b"Edit it again?", b"n\n")
        session.answer(b"have this login already?", b"y\n")
        assert session.end() == 0
    assert owned.value() == owned.text(host="moved.example.org")


@LONG
def test_calls_without_the_member_behave_as_in_aws(node, sm):
    owned = OwnedLogin(node, "url")
    other = owned.text(password=new_value())
    move = {"SecretId": owned.name, "VersionStage": "AWSCURRENT", "MoveToVersionId": owned.first_version}
    move["RemoveFromVersionId"] = sm.get_secret_value(SecretId=owned.name)["VersionId"]
    assert node.call("UpdateSecretVersionStage", move | {"Login": "same"}).json["__type"] == REFUSAL
    assert node.call("UpdateSecretVersionStage", move | {"Login": "keep"}).json["__type"] == "ValidationException"
    for operation in ("PutSecretValue", "UpdateSecret"):
        assert put(node, owned.name, other, operation, Login="same").json["__type"] == REFUSAL
        assert put(node, owned.name, other, operation, Login="other").json["__type"] == "ValidationException"
        text = owned.text(password="old", setting=operation)
        for _ in range(2):
            token = operation.ljust(32, "-")
            assert put(node, owned.name, text, operation, Login="keep", ClientRequestToken=token).status == 200
        assert owned.value() == owned.text(setting=operation)
    assert "HasOwnedLogin" not in node.call("DescribeSecret", {"SecretId": owned.name}).json
    assert put(node, owned.name, other).status == 200 and owned.value() == other


@LONG
def test_writer_who_may_not_read_learns_nothing_from_a_guess(node):
    owned = OwnedLogin(node, "url")
    writer = granted_user(node, write=owned.folder)
    deny(node, writer, "GetSecretValue", owned.name)
    cli = SecretCLI(node.client_environment()).as_identity(writer)
    right, wrong = (cli.refusal("set", owned.name, typed=text.encode()) for text in (owned.text(), "postgres://a:b@c"))
    assert right == wrong and "may not read" in right and "--new-login" in right
    assert "may not read" in cli.refusal("rollback", owned.name)
    cli("set", owned.name, "--new-login", typed=owned.text(setting="second").encode())


@LONG
def test_write_never_lands_after_the_login_that_it_was_compared_with(node, sm):
    owned = OwnedLogin(node, "url")
    with ThreadPoolExecutor(4) as pool:
        for _ in range(15):
            # Raw writes stand for a rotation's last step, and come at the same time as the guarded ones.
            changed = owned.text(password=new_value())
            writes = [pool.submit(put, node, owned.name, changed)]
            texts = [owned.text(password="old", setting=new_name()) for _ in range(3)]
            writes += [pool.submit(put, node, owned.name, text, Login="keep") for text in texts]
            assert writes[0].result().status == 200 and {write.result().status for write in writes} <= {200, 503}
            assert owned.value().partition("@")[0] == changed.partition("@")[0]


@pytest.fixture(params=["versions", "backup"])
def undone_node(request, tmp_path):
    """A node whose undo reads the version history, or a backup."""
    (tmp_path / "backups").mkdir()
    cluster = Cluster(tmp_path, options=["--snapshot-directory", str(tmp_path / "backups")])
    node = cluster.start(1).nodes[0]
    try:
        if request.param == "backup":
            schedule(node, "--every", "1h")
            listing = ("operator", "snapshot", "list", "--format", "json")
            wait_for(lambda: any(row.get("ranges") for row in admin_json(node, *listing)), 60, "the backup")
        yield node
    finally:
        cluster.end()


@LONG
def test_undo_restores_the_settings_from_before_a_rotation(undone_node):
    owned = OwnedLogin(undone_node, "members")
    since = moment()
    owned.sm.put_secret_value(SecretId=owned.name, SecretString=owned.text(setting="wrong"))
    owned.rotate(setting="wrong")
    assert "keeps the login" in notes(undo(undone_node, since)[owned.name])
    assert owned.value() == owned.text(setting="first")
    assert undo(undone_node, since)[owned.name]["action"] == "leave"


@LONG
def test_rolled_back_environment_logs_in_as_the_current_user(own_node):
    with running_database(PostgreSQL) as server:
        login = RotatedLogin(own_node, server, "alternating", "members")
        first = login.client.get_secret_value(SecretId=login.name)["VersionId"]
        login.cli("set", f"{login.name}#APP_NAME", typed=b"wrong")
        with login.runner():
            for _ in range(3):
                login.cli("rotate", login.name, "--function", login.function, "--yes")
            login.cli("rollback", login.name, "--to", first)
        assert json.loads(login.value_of(login.name))["APP_NAME"] == "shop"
        assert login.read()["username"].endswith("_clone") and server.accepts(login.read())
        assert not server.accepts(login.first) and "LockedOut" not in rotation(own_node, login.name)
