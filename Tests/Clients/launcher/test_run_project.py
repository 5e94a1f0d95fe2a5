"""`conclave run` with a project file, and `import env --write-project-file`."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import tempfile

import pytest

from support.functions import command
from support.launched import program_variables, run, startup_error, store
from support.marks import LONG
from support.node import executable
from support.operator import conclave, refusal
from support.parameters import new_path, put

pytestmark = pytest.mark.about("launcher", "import", "everyday")


@pytest.fixture
def file(tmp_path, monkeypatch):
    """The path of the project file, in a checkout that is the working directory."""
    (tmp_path / ".git").mkdir()
    monkeypatch.chdir(tmp_path)
    return tmp_path / ".conclave.yaml"


@pytest.fixture
def project(file, sm, name):
    store(sm, "dev", f"{name}/stage")
    file.write_text(
        "default: dev\nnames: keep\noverride: true\nconnection-variables: drop\n"
        f"environments:\n  dev:\n    folders: [{name}/*]\n"
    )
    return file


def import_env(node, file, text, *options, **environment):
    (file.parent / ".env").write_text(text)
    return conclave("import", "env", ".env", *options, **node.client_environment() | environment)


def test_import_writes_the_file_only_on_request(node, file, name):
    prod = ["A=prod", "--prefix", f"prod/{name}/"]
    assert "--write-project-file" in import_env(node, file, *prod).stderr
    assert "Would add" in import_env(node, file, *prod, "--write-project-file", "--dry-run").stderr
    assert not file.exists()
    assert "conclave run --environment prod -- PROGRAM" in import_env(node, file, *prod, "--write-project-file").stderr
    assert "no 'default'" in startup_error(node)

    file.chmod(0o640)
    done = import_env(node, file, "A=dev", "--secret", f"dev/{name}", "--write-project-file")
    assert "conclave run -- PROGRAM" in done.stderr and file.stat().st_mode & 0o777 == 0o640
    variables, log = program_variables(node)
    assert (variables["A"], log) == ("dev", f"conclave run: using the environment dev of {file}: dev/{name}\n")
    assert program_variables(node, "--environment", "prod")[0]["A"] == "prod"
    assert "prod (line 3), dev (line 5)" in startup_error(node, "--environment", "staging")


def test_empty_values_reach_the_program_and_own_variables_win(node, file, name):
    options = ["--prefix", f"dev/{name}/", "--write-project-file"]
    assert import_env(node, file, "DSN=", *options).returncode == 1 and not file.exists()
    done = import_env(node, file, 'A=1\nPORT=3000\nDSN=\nKEY=""\nnull=\nNODE_OPTIONS=\n', *options)
    assert done.returncode == 0 and "Warning: NODE_OPTIONS: left out" in done.stderr
    variables = program_variables(node, KEY="own", PORT="4000")[0]
    assert {"A": "1", "PORT": "4000", "DSN": "", "KEY": "own", "null": ""}.items() <= variables.items()

    text = file.read_text()
    assert "Warning: NEW: left out" in import_env(node, file, "A=1\nDSN=\nNEW=", *options).stderr
    assert file.read_text() == text


def test_a_second_import_fills_an_empty_variable(node, file, name):
    options = ["--prefix", f"dev/{name}/", "--write-project-file"]
    for value in ("", "filled"):
        assert import_env(node, file, f"A=1\nMAIL_KEY={value}\n", *options).returncode == 0
        variables, log = program_variables(node, "--quiet")
        assert (variables["MAIL_KEY"], log) == (value, "")


def test_import_does_not_hide_a_misspelled_project_file(node, project, name):
    text = project.read_text()
    misspelled = project.rename(".conclave.yml")
    words = ["A=1", "--prefix", f"test/{name}/", "--write-project-file"]
    for options in (["--dry-run"], []):
        assert "rename it to .conclave.yaml" in refusal(import_env(node, project, *words, *options))
    assert not project.exists()
    misspelled.rename(project)
    assert "1 created" in import_env(node, project, *words).stdout and project.read_text().startswith(text)


def test_import_keeps_the_options_and_variables_of_a_file(node, project, name):
    text = "env: {SHARED: kept}\n" + project.read_text() + "    env:\n      OWN: |\n        dev\n"
    project.write_text(text)
    import_env(node, project, "A=1\nSHARED=\nOWN=", "--prefix", f"prod/{name}/", "--write-project-file")
    assert project.read_text().startswith(text)
    variables = program_variables(node, "--environment", "prod", A="own")[0]
    assert {"A": "1", "SHARED": "kept", "OWN": ""}.items() <= variables.items()


def test_an_environment_can_merge_another(node, sm, file, name):
    store(sm, "prod", f"{name}/stage")
    file.write_text(f"environments:\n  dev: &dev {{names: keep, folders: a/}}\n  prod: {{<<: *dev, folders: {name}/}}")
    assert program_variables(node, "--environment", "prod")[0]["stage"] == "prod"


@pytest.mark.parametrize(
    "environment, argument, advice",
    [
        ("folders: [common/, dev/shop/*, 'ssm:/dev/']", "KEY", "write dev/shop/KEY.\n"),
        ("folders: dev/shop/, secrets: db", "KEY#a", "write 'dev/shop/KEY#a'.\n"),
        ("secrets: dev/shop", "KEY", "write 'dev/shop#KEY'.\n"),
        ("folders: dev/shop/, env: {KEY: '{{secret:dba/db#password}}'}", "KEY", "sets KEY from dba/db"),
        ("folders: dev/shop/, env: {KEY: ''}", "KEY", "write dev/shop/KEY.\n"),
        ("folders: dev/shop/", "other/KEY", ""),
        ("secrets: KEY", "KEY#a", ""),
        ("env: {A: '{{secret:KEY}}'}", "KEY", ""),
        ("misspelled: dev/shop/", "KEY", ""),
    ],
)
def test_set_without_a_folder_is_refused_with_the_projects_name(node, file, environment, argument, advice):
    key = f"K{os.urandom(8).hex()}"
    file.write_text(
        f"default: dev\nenvironments:\n  prod: {{folders: prod/}}\n  dev: {{{environment}}}".replace("KEY", key)
    )
    done = conclave("secret", "set", argument.replace("KEY", key), "--generate", **node.client_environment())
    assert done.returncode == bool(done.stderr) == bool(advice)
    assert advice.replace("KEY", key) in done.stderr and "prod/" not in done.stderr


def test_advised_option_for_a_protected_variable_keeps_the_others(node, file, name):
    done = import_env(node, file, "A=\nNODE_OPTIONS=x", "--secret", f"dev/{name}", "--write-project-file")
    advice = re.search(r"conclave run(.*) -- PROGRAM.*NODE_OPTIONS:(.*)", done.stderr, re.S)
    variables = program_variables(node, *shlex.split(advice[1] + advice[2]))[0]
    assert (variables.get("A"), variables["NODE_OPTIONS"]) == ("", "x")
    options = shlex.split(re.search(r"to set it, give (.*)", program_variables(node)[1])[1])
    variables = program_variables(node, *shlex.split(advice[1]), *options)[0]
    assert (variables.get("A"), variables["NODE_OPTIONS"]) == ("", "x")


@LONG
def test_flags_replace_or_extend_the_file(node, sm, project):
    other = store(sm, {"stage": "flag"})
    variables, log = program_variables(node, "--env", f"A={other}")
    assert "stage" not in variables and not log
    assert not program_variables(node, "--secret", other)[1]
    assert program_variables(node, "--environment", "dev", "--secret", other)[0]["stage"] == "flag"
    assert program_variables(node, "--names", "upper", STAGE="own")[0]["STAGE"] == "dev"
    assert program_variables(node, "--no-override", stage="own")[0]["stage"] == "own"
    assert program_variables(node, "--keep-credentials")[0]["AWS_ENDPOINT_URL"] == node.endpoint


def test_habits_from_other_tools_get_a_remedy(node, project, monkeypatch):
    for options in (["--config", "stg"], ["--config=stg"]):
        assert "to choose an environment, give --environment" in startup_error(node, *options)
    done = run(node, "--", "true && true", "--config", "stg")
    assert done.returncode == 127 and b"sh -c 'COMMAND'" in done.stderr
    assert "ends with '/'" in import_env(node, project, "A=1", "--prefix", "dev/shop", "--write-project-file").stderr

    (project.parent / "api").mkdir()
    (project.parent / "api/.conclave.yml").touch()
    monkeypatch.chdir("api")
    assert "rename it to .conclave.yaml" in startup_error(node)
    os.mkdir("src")
    monkeypatch.chdir("src")
    assert "api/.conclave.yml' is not read" in startup_error(node)


def test_no_source_sets_a_protected_variable(node, sm, name, project):
    path = new_path()
    for variable in ("BASH_ENV", "HOST"):
        put(node.client(service="ssm"), f"{path}/{variable}", Value="planted")
    store(sm, "planted", f"{name}/AWS_ENDPOINT_URL")
    members = store(sm, {"PATH": "planted", "node_options": "planted"})
    project.write_text(project.read_text().replace("]", f", 'ssm:{path}/']\n    secrets: {members}"))
    variables, log = program_variables(node)
    assert [variable for variable, value in variables.items() if value == "planted"] == ["HOST"]
    assert log.count("can steer a program") == 4


def test_search_ends_at_a_checkout_or_the_home(node, project, monkeypatch):
    inner = project.parent / "a/b"
    inner.mkdir(parents=True)
    monkeypatch.chdir(inner)
    assert str(project) in program_variables(node)[1]
    assert "no secret is named" in startup_error(node, HOME=str(inner.parent))
    (inner.parent / ".git").write_text("gitdir: elsewhere")
    assert "no secret is named" in startup_error(node)


def test_writable_or_special_file_is_refused(node, project):
    project.chmod(0o666)
    assert "every user can write" in startup_error(node)
    assert "stage" in program_variables(node, "--project-file", project)[0]
    project.unlink()
    os.mkfifo(project)
    assert "not a regular file" in startup_error(node)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file away")
@pytest.mark.parametrize("foreign", ["file", "link", "target"])
def test_file_of_another_owner_must_be_named(node, project, foreign):
    if foreign != "file":
        project.symlink_to(project.rename("target"))
    os.chown(project, 12345, -1, follow_symlinks=foreign == "target")
    error = startup_error(node)
    assert "belongs to user 12345" in error and f"give --project-file {project}" in error
    done = import_env(node, project, "A=1", "--prefix", "test/shop/", "--write-project-file")
    assert done.returncode == 1 and "import without --write-project-file" in done.stderr
    assert "stage" in program_variables(node, "--project-file", project)[0]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can start a program as another user")
def test_file_of_root_is_trusted(node, project):
    # Only root may enter pytest's directories, and perhaps the build's.
    with tempfile.TemporaryDirectory() as directory:
        copies = [shutil.copy(path, directory) for path in (executable(), node.ca_file, project)]
        for path in (directory, *copies):
            os.chmod(path, 0o755)
        how = {"executable": copies[0], "cwd": directory, "user": 12345}
        done = run(node, "--", "printenv", "stage", how=how, AWS_CA_BUNDLE=copies[1], HOME=directory)
    assert done.stdout == b"dev\n", done.stderr


@LONG
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_file_saved_on_windows_is_read_and_extended(node, project, name, encoding):
    project.write_bytes(project.read_text().replace("\n", " \r\n").encode(encoding))
    assert "stage" in program_variables(node)[0]
    assert import_env(node, project, "A=1", "--prefix", f"test/{name}/", "--write-project-file").returncode == 0
    assert program_variables(node, "--environment", "test")[0]["A"] == "1"


@LONG
@pytest.mark.parametrize("ending", ["/", "/*"])
def test_folder_grant_covers_import_list_and_run(node, file, name, ending):
    iam, user, folder = node.client(service="iam"), name.replace("/", "-"), f"dev/{name}{ending}"
    iam.create_user(UserName=user)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    login = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    assert command(node, "access", "grant", "--user", user, "--write", folder).returncode == 0
    assert f"give --prefix dev/{name}/ " in import_env(node, file, "A=1", "--secret", f"dev/{name}", **login).stdout
    assert import_env(node, file, "A=1", "--prefix", folder, "--write-project-file", **login).returncode == 0
    assert f"dev/{name}/A" in conclave("secret", "list", folder, **node.client_environment() | login).stdout
    for options in ([], ["--prefix", folder]):
        assert program_variables(node, *options, **login)[0]["A"] == "1"
