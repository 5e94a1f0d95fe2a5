"""`conclave run` starts no program with an outdated or mixed login, and with all of a folder that it may read."""

from __future__ import annotations

import hashlib
import json

import pytest

from support.app_tokens import create_token
from support.functions import register
from support.grants import call
from support.identities import document
from support.launched import IDLE, program_variables, run, run_script, startup_error, store
from support.marks import LONG
from support.node import executable, new_value, plain_environment
from support.operator import conclave, refusal
from support.owned_logins import OwnedLogin
from support.waiting import wait_for

pytestmark = pytest.mark.about("launcher", "rotation")


def alternate(login: OwnedLogin) -> None:
    """Rotates to the other user of the pair, as after a set-up with an administrator."""
    if login.login["user"] == "app":
        login.function = register(login.node, "conclave.postgresql-alternating-users", variables=login.variables)
    login.rotate(user="app_clone" if login.login["user"] == "app" else "app")


def exported(node, *options):
    """Returns the variables that these options set now."""
    got = program_variables(node, *options)[0]
    return {name: got[name] for name in got.keys() - node.client_environment().keys() if "CONCLAVE" not in name}


@LONG
@pytest.mark.parametrize("form", ["url", "password", "follower", "json", "json members", "members", "urls", "mapped"])
def test_outdated_login_yields_and_another_value_wins(node, tmp_path, form):
    shape = {"follower": "url", "mapped": "json", "json members": "json"}.get(form, form)
    login = OwnedLogin(node, shape, follower="DIRECT_URL" if form == "follower" else None)
    options = ["--secret", login.name] if form in ("json members", "members", "urls") else ["--prefix", login.folder]
    if form == "mapped":
        user, password = (f"{{{{secret:{login.name}#{member}|url}}}}" for member in ("username", "password"))
        env = {"DSN": f"user={user} password={password} host=db", "URL": f"postgres://{user}:{password}@db/shop"}
        (tmp_path / "file").write_text(json.dumps({"default": "dev", "environments": {"dev": {"env": env}}}))
        options = ["--quiet", "--project-file", tmp_path / "file"]
    old, old_password = exported(node, *options), login.login["password"]
    login.rotate()
    for _ in range(3):
        login.rotate() if shape == "password" else alternate(login)
    current = exported(node, *options)
    assert current != old
    got, log = program_variables(node, *options, **old)
    assert current.items() <= got.items() and log == ""

    others = [{name: text.replace(old_password, "mine") for name, text in old.items()}]
    if form != "mapped":
        others.append({name: text.replace("db.example.org", "localhost") for name, text in old.items()})
    for own in others:
        got, log = program_variables(node, *options, **own)
        assert own.items() <= got.items() and log == ""


@LONG
@pytest.mark.parametrize("form", ["url", "json", "members", "password"])
def test_password_that_a_deleted_version_may_have_had_yields(node, form):
    login = OwnedLogin(node, form)
    options = ["--secret", login.name] if form == "members" else ["--prefix", login.folder]
    current = exported(node, *options)
    old = {name: text.replace(login.login["password"], "deleted") for name, text in current.items()}
    for _ in range(97):
        login.sm.put_secret_value(SecretId=login.name, SecretString=login.text())
    assert old.items() <= program_variables(node, *options, **old)[0].items()

    login.sm.put_secret_value(SecretId=login.name, SecretString=login.text())
    got, log = program_variables(node, *options, **old)
    assert current.items() <= got.items() and f"deleted version of {login.name}" in log
    elsewhere = {name: text.replace("db.example.org", "localhost") for name, text in old.items()}
    got, log = program_variables(node, *options, **elsewhere)
    assert elsewhere.items() <= got.items() and log == ""
    if form == "password":
        # Nothing says now which server the program uses.
        login.sm.delete_secret(SecretId=login.folder + "PGHOST", ForceDeleteWithoutRecovery=True)
        assert program_variables(node, *options, PGPASSWORD="mine")[0]["PGPASSWORD"] == "mine"


@LONG
def test_outdated_url_keeps_its_database_and_a_token_suffices(node):
    login = OwnedLogin(node, "url")
    old = login.text().replace("/shop", "/test")
    alternate(login)
    environment = plain_environment(CONCLAVE_APP_TOKEN=create_token(node, "--read", login.folder + "*"), DB=old)
    done = conclave("run", "--prefix", login.folder, "--", "printenv", "DB", **environment)
    assert (done.stdout, done.stderr) == (login.text().replace("/shop", "/test") + "\n", "")


@LONG
def test_updated_copy_with_another_database_is_held(node, tmp_path):
    login = OwnedLogin(node, "url")
    inherited = ["env", "DB=" + login.text().replace("/shop", "/test")]
    alternate(login)
    with run_script(node, tmp_path, "--prefix", login.folder, script=IDLE, through=inherited):
        wait_for(
            lambda: call(node, None, "GetSecretUsage", secret=login.name)["secrets"][0].get("holders"), 20, "the hold"
        )


@LONG
def test_restart_follows_an_inherited_login_that_was_current(node, tmp_path):
    login = OwnedLogin(node, "members")
    options = ["--secret", login.name, "--restart", "--restart-delay-seconds=0"]
    inherited = ["env", "PGUSER=app", f"PGPASSWORD={login.login['password']}", "MAIL=first"]
    with run_script(
        node, tmp_path, *options, script=f"echo $PGUSER $PGPASSWORD $MAIL; {IDLE}", through=inherited
    ) as app:
        app.wait_for("{user} {password} first".format(**login.login))
        for _ in range(2):
            login.login = login.login | {"setting": "second"}
            alternate(login)
            app.wait_for("{user} {password} first".format(**login.login))
        assert len(app.lines) == 3


@LONG
def test_alternating_password_needs_its_user_on_every_path(node, tmp_path):
    login = OwnedLogin(node, "json")
    password, user = (f"{login.name}#{member}" for member in ("password", "username"))
    options = [f"--env=PGPASSWORD={password}", "--restart", "--restart-delay-seconds=0"]
    with run_script(node, tmp_path, *options, script=f"echo started; {IDLE}") as app:
        app.wait_for("started")
        alternate(login)
        app.wait_for_log(f"take the user from {user}")
        assert app.lines == ["started"]

    # The first user's turn has come again, so no name shows that users alternate.
    alternate(login)
    for others in ([], ["--prefix", login.folder], [f"--env=PGUSER={login.name}:username:AWSPREVIOUS:"]):
        assert f"take the user from {user}" in startup_error(node, options[0], *others)
    assert program_variables(node, options[0], f"--env=PGUSER={user}")[1] == ""
    assert f"take the password from {password}" in startup_error(node, f"--env=PGUSER={user}", PGPASSWORD="mine")
    assert program_variables(node, f"--env=PGUSER={user}", SMTP_PASSWORD="mine")[1] == ""
    assert "unset PASSWORD, or set both" in startup_error(node, "--secret", login.name, PASSWORD="mine")
    assert program_variables(node, "--secret", login.name, USERNAME="app_clone")[0]["USERNAME"] == "app"

    template, environment = tmp_path / "template", node.client_environment()
    template.write_text(f"app:{{{{secret:{password}}}}}")
    agent = ["agent", "--once", f"--template={template}={tmp_path}/result"]
    for words in (["render", template], agent):
        assert f"take the user from {user}" in refusal(conclave(*words, **environment))
    (tmp_path / "user").write_text(f"{{{{secret:{user}}}}}")
    assert conclave(*agent, f"--template={tmp_path}/user={tmp_path}/name", **environment).returncode == 0


def test_password_does_not_reach_the_program_with_another_user(node, sm):
    login = store(sm, {"username": "app", "password": new_value()})
    assert "unset USERNAME, or set both" in startup_error(node, "--secret", login, USERNAME="other")
    assert "take both from one secret" in startup_error(
        node, "--secret", login, "--secret", store(sm, {"username": "x"})
    )
    for own in ({"USERNAME": "app"}, {"PASSWORD": "mine"}, {"USERNAME": "other", "PASSWORD": "mine"}):
        got, log = program_variables(node, "--secret", login, **own)
        assert own.items() <= got.items() and log == ""

    desktop = {"USER": "ann", "USERNAME": "ann"}
    assert program_variables(node, "--secret", login, **desktop)[0]["USERNAME"] == "app"
    assert program_variables(node, "--secret", login, **desktop, PASSWORD="mine")[0]["USERNAME"] == "ann"


def test_digests_for_inner_runs_reveal_no_password(node, sm):
    def digests(*words):
        return set(run(node, *words, "--", "printenv", "CONCLAVE_RUN_SECRETS").stdout.decode().strip().split(","))

    outer, inner = (["--keep-credentials", f"--env=PIN={store(sm, pin)}"] for pin in ("1234", "5678"))
    (digest,) = digests(*outer)
    assert len(digest) == 12 and not hashlib.sha256(b"PIN=1234").hexdigest().startswith(digest)
    assert digests(*outer, "--", executable(), "run", *inner) == digests(*inner) != {digest}


def test_inner_run_replaces_the_outer_variables_and_their_login(node, sm, name):
    prod = {"DB_HOST": "prod", "DB_USER": "prod", "DB_PASSWORD": "prod", "PORT": "1", "OUTER": "prod"}
    outer = ["--keep-credentials", "--secret", store(sm, prod, f"{name}/prod"), "--"]

    def nested(*options, between=()):
        got, log = program_variables(node, *outer, *between, executable(), "run", *options)
        assert log == ""
        return {variable: got[variable] for variable in prod if variable in got}

    dev = ["--secret", store(sm, {"DB_PASSWORD": "dev", "PORT": "2"})]
    assert nested(*dev) == {"DB_PASSWORD": "dev", "PORT": "2", "OUTER": "prod"}
    assert nested(*dev, between=["env", "PORT=4000"])["PORT"] == "4000"
    assert nested(f"--env=DB_HOST={store(sm, 'replica')}") == prod | {"DB_HOST": "replica"}
    assert run(node, "--mask", *outer, "printenv", "CONCLAVE_RUN_SECRETS").stdout == b"***\n"


@LONG
def test_folder_has_the_secrets_that_can_be_read_but_not_described(node, sm, name):
    for below in ("A", "B", "HIDDEN"):
        store(sm, below.lower(), f"{name}/{below}")
    iam, user = node.client(service="iam"), name.replace("/", "-")
    iam.create_user(UserName=user)
    for action, below in (("DescribeSecret", "A"), ("GetSecretValue", "?")):
        rights = document([f"secretsmanager:{action}"], Resource=f"arn:aws:secretsmanager:*:*:secret:{name}/{below}-*")
        iam.put_user_policy(UserName=user, PolicyName=action, PolicyDocument=rights)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    login = {"AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}
    got, log = program_variables(node, "--prefix", f"{name}/", **login)
    assert (got["A"], got["B"], "HIDDEN" in got, log) == ("a", "b", False, "")
    done = conclave("secret", "export", f"{name}/", "--format=json", **node.client_environment() | login)
    assert (json.loads(done.stdout), done.stderr) == ({"A": "a", "B": "b"}, "")
    listed = conclave("secret", "list", f"{name}/", **node.client_environment() | login).stdout
    assert f"{name}/A" in listed and f"{name}/B" not in listed
