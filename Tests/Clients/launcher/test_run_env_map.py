"""The `env` map of a project file, and which of several sources sets a variable."""

from __future__ import annotations

import json
import string
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, unquote, urlsplit

import pytest

from support.launched import IDLE, program_variables, run, run_script, startup_error, store
from support.marks import LONG, long_cases
from support.node import executable
from support.parameters import new_path, put
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher")

PASSWORD = string.punctuation + " %41ü\n{{secret:x}}"
LOGIN = {"engine": "postgres", "username": "app@shop", "password": PASSWORD, "host": "db", "port": 5432}


@pytest.fixture
def write(tmp_path, monkeypatch):
    """Writes the working directory's project file, from the default environment, the top level and other ones."""
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)

    def write(dev, shared=None, **others):
        file = {"default": "dev", **(shared or {}), "environments": {"dev": dev, **others}}
        (tmp_path / ".conclave.yaml").write_text(json.dumps(file))

    return write


def secret(reference):
    return "{{secret:" + reference + "}}"


def url(login):
    user, password, host = (secret(f"{login}#{member}|url") for member in ("username", "password", "host"))
    return f"postgres://{user}:{password}@{host}/shop"


def test_login_in_the_folder_replaces_the_imported_url(node, sm, name, write):
    login = store(sm, LOGIN, f"{name}/db")
    store(sm, "stale", f"{name}/DATABASE_URL")
    write({"folders": f"{name}/", "env": {"DATABASE_URL": url(login)}})
    got, log = program_variables(node, "--quiet")
    parts = urlsplit(got["DATABASE_URL"])
    assert (unquote(parts.username), unquote(parts.password), parts.hostname) == ("app@shop", PASSWORD, "db")
    assert not {"DB", "PORT", "HOST"} & set(got)
    assert log == "" and "several sources set DATABASE_URL" in program_variables(node)[1]


@LONG
def test_text_that_resembles_a_variable_stays(node, write):
    write({"env": {"DATA": "${HOME}/data"}})
    got, log = program_variables(node)
    assert got["DATA"] == "${HOME}/data" and "DATA keeps ${...} as text" in log


@LONG
def test_null_is_left_out_and_refused_inside_a_text(node, sm, write):
    null = secret(store(sm, {"host": None}) + "#host")
    write({"env": {"HOST": null}})
    assert "HOST" not in program_variables(node)[0]
    write({"env": {"PEER": f"{null}:1"}})
    assert "is null; store a value" in startup_error(node, "--quiet")
    assert program_variables(node, "--nulls=text")[0]["PEER"] == "null:1"


def test_literals_parameters_and_their_precedence(node, sm, write):
    parameter = f"{new_path()}/host"
    put(node.client(service="ssm"), parameter, Value="db")
    shared = {"EMPTY": "", "LEVEL": "shared", "OWN": "file", "FLAG": "file", "PYTHONUNBUFFERED": 1}
    write({"env": {"LEVEL": "dev", "PEER": "{{ssm:" + parameter + "}}:1"}}, {"env": shared})
    got, log = program_variables(node, "--environment=dev", f"--env=FLAG={store(sm, 'flag')}", OWN="mine")
    assert [got[variable] for variable in (*shared, "PEER")] == ["", "dev", "mine", "flag", "1", "db:1"]
    assert f"yaml: ssm:{parameter}\n" in log and "warning" not in log


def test_map_sets_no_protected_variable(node, write):
    names = ["LD_PRELOAD", "ENV", "PYTHONPATH", "PYTHONWARNINGS", "DOTNET_STARTUP_HOOKS", "https_proxy", "PATH"]
    write({"env": dict.fromkeys(names, "planted")}, {"override": True})
    got, log = program_variables(node)
    assert "planted" not in got.values() and log.count("can steer a program") == len(names)
    assert " ENV can steer" not in program_variables(node, ENV="planted")[1]


def test_unusable_placeholder_names_its_line(node, sm, write):
    login = store(sm, LOGIN)
    for reference, cause in {
        f"{login}x": "Did you mean",
        f"{login}#user": "no member 'user'",
        f"{login}|uri": "no filter 'uri'",
    }.items():
        write({"env": {"A": "first\n" + secret(reference)}})
        error = startup_error(node, "--quiet")
        assert "line 1 of" in error and cause in error


def test_value_that_breaks_a_url_starts_and_restarts_no_program(node, sm, write, tmp_path):
    name = store(sm, "p@ss")
    write({"env": {"URL": f"postgres://app:{secret(name)}@db"}})
    error = startup_error(node, "--quiet")
    assert "would break the URL; add |url" in error and "p@ss" not in error

    sm.put_secret_value(SecretId=name, SecretString="first")
    options = ["--restart", "--restart-delay-seconds=0", "--quiet"]
    with run_script(node, tmp_path, *options, script=f"echo $URL; {IDLE}") as app:
        app.wait_for("postgres://app:first@db")
        assert app.log == ""
        sm.put_secret_value(SecretId=name, SecretString="a/b")
        wait_for(lambda: "would break the URL" in app.log, 20, "the refusal in the log")
        sm.put_secret_value(SecretId=name, SecretString="third")
        app.wait_for("postgres://app:third@db")


def test_restart_and_mask_follow_the_login(node, sm, write, tmp_path):
    login = store(sm, LOGIN | {"password": "first/word"})
    write({"env": {"URL": url(login), "MODE": "production", "N": 1}})
    forms = " ".join(f"{word} {quote(word, safe='')}" for word in ("first/word", "next@word"))
    options = ["--mask", "--restart", "--restart-delay-seconds=0", "--quiet"]
    with run_script(node, tmp_path, *options, script=f"echo $MODE $URL {forms} .; {IDLE}") as app:
        app.wait_for("production *** *** *** next@word next%40word .")
        sm.put_secret_value(SecretId=login, SecretString=json.dumps(LOGIN | {"password": "next@word"}))
        app.wait_for("production *** *** *** *** *** .")
        assert app.log == ""


def test_colliding_sources_are_named(node, sm, name, write):
    login = store(sm, LOGIN)
    for folder in ("common", "dev"):
        store(sm, "3000", f"{name}/{folder}/PORT")
    write({"folders": f"{name}/dev/", "secrets": login})
    got, log = program_variables(node, "--quiet")
    assert got["PORT"] == "5432" and all(text in log for text in ("as PORT", "as HOST"))
    assert "--env DB_PORT" in program_variables(node, "--secret", login)[1]
    write({"folders": f"{name}/dev/", "secrets": store(sm, {"PORT": 1, "USERNAME": "a", "PASSWORD": "b"})})
    assert program_variables(node, "--quiet")[1] == ""
    write({"folders": f"{name}/dev/", "env": {"PORT": "80"}})
    assert "several sources set PORT" in program_variables(node)[1]
    write({"folders": [f"{name}/common/", f"{name}/dev/"]})
    log = program_variables(node)[1]
    assert "several sources set PORT" in log and "warning" not in log


def test_override_in_the_file_replaces_own_variables(node, sm, write):
    write({"secrets": store(sm, {"A": "file", "SAME": "1"}), "env": {"B": "file"}}, {"override": True})
    own = {"A": "mine", "B": "mine", "SAME": "1"}
    got, log = program_variables(node, "--quiet", **own)
    assert got["A"] == got["B"] == "file" and log == ""
    assert program_variables(node, "--quiet", "--override", **own) == (got, "")


@pytest.mark.parametrize("variable", ["AWS_REGION", "AWS_DEFAULT_REGION"])
def test_application_keeps_its_region_and_keys_with_drop(node, sm, write, variable):
    keys = {"AWS_ACCESS_KEY_ID": "for-s3", "AWS_SECRET_ACCESS_KEY": "also-for-s3"}
    write({"secrets": store(sm, keys | {variable: "ap-south-2"})}, {"connection-variables": "drop"})
    got, log = program_variables(node, "--quiet", AWS_REGION=node.region)
    assert got["AWS_REGION"] == got["AWS_DEFAULT_REGION"] == "ap-south-2" and keys.items() <= got.items() and not log
    assert program_variables(node, "--region", node.region, **{variable: "sa-east-1"})[0][variable] == "sa-east-1"
    assert program_variables(node, "--connection-variables=keep", AWS_REGION=node.region)[0][variable] == node.region


@pytest.mark.parametrize("override", [False, True])
def test_nested_run_keeps_or_replaces_the_environment(node, sm, write, override):
    dev = store(sm, {"A": "dev", "DEV": "dev"})
    write({"secrets": dev}, {"override": override}, prod={"secrets": store(sm, {"A": "prod", "PROD": "only"})})

    def nested(*options):
        outer = ["--quiet", "--keep-credentials", "--project-file=.conclave.yaml", "--environment=prod"]
        done = run(node, *outer, "--", executable(), "run", "--quiet", *options, "--", "sh", "-c", "echo $A $DEV $PROD")
        return done.stdout.decode().strip(), done.stderr.decode()

    assert nested() == ("prod only", "")
    assert nested("--mask", "--environment=prod") == ("*** ***", "")
    assert nested("--environment=dev") == ("dev dev", "")
    assert nested(f"--secret={dev}") == ("dev dev only", "")


def test_empty_literal_yields_to_a_stored_value(node, sm, name, write):
    path = new_path()
    store(sm, "secret", f"{name}/SECRET")
    put(node.client(service="ssm"), f"{path}/PARAMETER", Value="parameter")
    members = store(sm, {"MEMBER": "member", "NULL": None})
    expected = {"SECRET": "secret", "PARAMETER": "parameter", "MEMBER": "member", "NULL": "", "UNSTORED": ""}
    sources = {"folders": [f"{name}/", f"ssm:{path}/"], "secrets": members, "nulls": "omit"}
    write(sources | {"env": {"SECRET": ""}}, {"env": dict.fromkeys(expected, "")})
    got, log = program_variables(node, "--quiet")
    assert expected.items() <= got.items() and log == ""

    nested = ["--quiet", "--keep-credentials", "--", executable(), "run", "--quiet"]
    got, log = program_variables(node, *nested)
    assert expected.items() <= got.items() and log == ""
    got, log = program_variables(node, "--quiet", SECRET="own", MEMBER="")
    assert (got["SECRET"], got["MEMBER"]) == ("own", "") and log == ""
    assert run(node, "--mask", "--", "printenv", "SECRET").stdout == b"***\n"


@pytest.mark.parametrize("kind", ["secret", *long_cases("parameter")])
def test_restart_follows_a_value_behind_an_empty_literal(node, sm, name, write, tmp_path, kind):
    ssm = node.client(service="ssm")
    folder = f"{name}/" if kind == "secret" else f"{new_path()}/"

    def add(variable):
        if kind == "secret":
            store(sm, "stored", folder + variable)
        else:
            put(ssm, folder + variable, Value="stored")

    add("OTHER")
    write({"folders": folder if kind == "secret" else f"ssm:{folder}", "env": {"KEY": "", "OWN": ""}})
    options = ["--restart", "--restart-delay-seconds=0", "--quiet"]
    with run_script(node, tmp_path, *options, script=f'echo "[$KEY][$OWN]"; {IDLE}', through=["env", "OWN="]) as app:
        app.wait_for("[][]")
        add("OWN")
        add("KEY")
        app.wait_for("[stored][]")
        if kind == "secret":
            sm.delete_secret(SecretId=folder + "KEY")
        else:
            ssm.delete_parameter(Name=folder + "KEY")
        app.wait_for("[][]", count=2)


@LONG
def test_nested_run_restarts_with_a_new_value(node, sm, write, tmp_path):
    name = store(sm, "1")
    write({"env": {"A": secret(name)}})
    outer = [executable(), "run", "--keep-credentials", "--"]
    with run_script(node, tmp_path, "--restart", script=f"echo $A; {IDLE}", through=outer) as app:
        app.wait_for("1")
        sm.put_secret_value(SecretId=name, SecretString="2")
        app.wait_for("2")


@LONG
def test_folder_and_map_get_one_version_under_writes(node, sm, name, write):
    arn = sm.create_secret(Name=f"{name}/WHOLE", SecretString='{"a": 0}')["ARN"]
    write({"folders": f"{name}/", "env": {"NAME": secret(f"{name}/WHOLE#a"), "ARN": secret(f"{arn}#a")}})
    with ThreadPoolExecutor(1) as pool:
        starts = [pool.submit(program_variables, node) for _ in range(10)]
        for number in range(1, 90):
            sm.put_secret_value(SecretId=arn, SecretString=json.dumps({"a": number}))
    for got, _ in (start.result() for start in starts):
        assert str(json.loads(got["WHOLE"])["a"]) == got["NAME"] == got["ARN"]
