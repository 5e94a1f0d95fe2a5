"""Every editor corrects what has one right reading, and refuses a doubtful value until that is waived."""

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.marks import LONG
from support.node import REPOSITORY, new_name
from support.operator import conclave

PAGES = REPOSITORY / "Sources/Capabilities/ConsoleFiles/pages"
# The modules whose text areas hold no secret's or parameter's value. The rows of pairs.js are checked by its user.
WITHOUT_VALUES = {
    "access/policy-editor.js",
    "parameters/settings.js",
    "secrets/dotenv-editor.js",  # dotenv.js judges its lines.
    "secrets/secret.js",
    "ui/forms.js",
    "ui/pairs.js",
}
PEM = "-----BEGIN KEY-----\nabc\n-----END KEY-----\n"
CORRECTED = {
    "key\n": "key",
    "key\r\n": "key",
    "key\r": "key",
    "\ufeffkey\n": "key",
    '{"a": 1}\n': '{"a": 1}',
    f"\ufeff{PEM}": PEM,
}
ORDINARY = [
    "two words", PEM, ' {"a": 1} ', '{\n  "a": 1\n}\n', "  indented\nlines \n", "{SSHA}abc=", "{a:9Xk", "[section]\nkey=1\n", "für €",
    "\U0001f468\u200d\U0001f469", "a\u00a0!\nb\n",
]  # fmt: skip
# Maps a value to words of its cause.
DOUBTED = {
    "key ": "a space or a tab",
    "\tkey": "a space or a tab",
    "\nkey": "an empty line",
    "key\n\n": "an empty line",
    "k\u200bey": "invisible character",
    "key\u00a0": "invisible character",
    "\x1b[Akey": "invisible character",
    '{"a": "\u200b"}': "invisible character",
    '{"a": 1,}': "looks like JSON",
    "{'a': 1}": "looks like JSON",
    '{\n  "a": 1\n': "looks like JSON",
}
JUDGE = """async texts => {
    const { Doubts } = await import("/console/ui/doubts.js");
    const { typedText } = await import("/console/secrets/value-doubts.js");
    const judge = (text, stored, doubts = new Doubts()) => [typedText(text, doubts, "V", stored), doubts.lines.join()];
    return texts.map((text) => ({ typed: judge(text), untouched: judge(text, text) }));
}"""
SIMILAR = """async keys => {
    const { Doubts } = await import("/console/ui/doubts.js");
    const { newMemberCheck } = await import("/console/secrets/value-doubts.js");
    return keys.filter((key) => {
        const doubts = new Doubts();
        newMemberCheck(["password", "KEY1", "url", "DB_HOST", "API_KEY", "HTTP_PROXY"], doubts)(key, key, true);
        return doubts.lines.length;
    });
}"""
REFUSED = "Nothing was saved."


@pytest.fixture
def app(sm):
    """An application with the variable API_KEY, which only dev has."""
    top = new_name("app-")[:12]
    sm.create_secret(Name=f"{top}/dev/API_KEY", SecretString="old")
    return top


def open_grid(console, app):
    console.go("environments", folders=f"{app}/dev/ {app}/prod/")


def value_of(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def save(console):
    console.press("Review and save", "Save 1 secret")
    console.assert_text("Saved 1 secret.")


def correct(console, label, submit, text="new\n"):
    """Enters a doubtful value, which is refused, and then one that only needs a correction."""
    console.enter(label, " new")
    console.press(submit)
    console.assert_text(REFUSED, "begins or ends with a space")
    console.enter(label, text)
    console.press(submit)


def grid_cell(console, app):
    open_grid(console, app)
    console.press(f"Edit {app}/dev/API_KEY")
    correct(console, "Value", "Stage")
    save(console)
    return f"{app}/dev/API_KEY"


def grid_new_variable(console, app):
    open_grid(console, app)
    console.press("Add variable")
    console.enter("Name", "NEW=sk-live")
    console.press("Stage")
    console.assert_text(REFUSED, "looks like NAME=VALUE")
    console.enter("Name", "NEW")
    correct(console, f"Value in {app}/dev/", "Stage")
    save(console)
    return f"{app}/dev/NEW"


def grid_gap(console, app):
    open_grid(console, app)
    console.press(f"Fill 1 gap… in {app}/prod/")
    correct(console, "API_KEY", "Stage")
    save(console)
    return f"{app}/prod/API_KEY"


def grid_setting(console, app):
    console.node.client().create_secret(Name=f"{app}/dev/DEBUG", SecretString="true")
    open_grid(console, app)
    console.press("Compare values", f"Fill 2 gaps… in {app}/prod/")
    correct(console, "Value of DEBUG", "Stage")
    save(console)
    return f"{app}/prod/DEBUG"


def secret_text(console, app):
    console.go("secrets", f"{app}/dev/API_KEY")
    console.press("Edit value")
    correct(console, "Value", "Save")
    console.assert_text("The new value is current.")
    return f"{app}/dev/API_KEY"


def secret_row(console, app):
    console.go("new", name=f"{app}/rows")
    console.enter("Key of row 1", "token")
    correct(console, "Value of row 1", "Store secret")
    console.assert_text("The secret is stored.")
    return f"{app}/rows#token"


def database_login(console, app):
    console.go("new", name=f"{app}/db")
    console.press("Database login")
    console.enter("Host", "db.example.org")
    console.enter("User name", "shop")
    correct(console, "Password", "Store secret", "\ufeffnew")
    console.assert_text("The secret is stored.")
    return f"{app}/db#password"


def test_every_module_with_a_text_area_checks_it_or_holds_no_value():
    sources = {file.relative_to(PAGES).as_posix(): file.read_text() for file in PAGES.rglob("*.js")}
    unchecked = {name for name, text in sources.items() if "textarea(" in text and "typedText(" not in text}
    assert unchecked <= WITHOUT_VALUES


def test_typed_text_is_corrected_or_doubted_and_an_untouched_one_is_neither(window):
    page = window().load().page
    texts = [*CORRECTED, *ORDINARY, *DOUBTED]
    for text, verdict in zip(texts, page.evaluate(JUDGE, texts), strict=True):
        assert verdict["untouched"] == [text, ""]
        if text in DOUBTED:
            assert DOUBTED[text] in verdict["typed"][1], text
        else:
            assert verdict["typed"] == [CORRECTED.get(text, text), ""]
    typos = ["pasword", "passwrod", "passwort", "passwords", "Password", "db-host"]
    assert page.evaluate(SIMILAR, [*typos, "KEY2", "uri", "DB_PORT", "APP_KEY", "HTTPS_PROXY", "old_password"]) == typos


@LONG
def test_secret_set_judges_the_same_values_alike(window, node, sm, name, tmp_path):
    texts = [*CORRECTED, *ORDINARY, *DOUBTED]
    for index, (text, verdict) in enumerate(zip(texts, window().load().page.evaluate(JUDGE, texts), strict=True)):
        (tmp_path / "value").write_bytes(text.encode())
        command = "secret", "set", f"{name}/{index}", "--file", tmp_path / "value"
        done = conclave(*command, **node.client_environment())
        assert (done.returncode != 0) == (text in DOUBTED) and DOUBTED.get(text, "") in done.stderr, text
        if text in DOUBTED:
            assert conclave(*command, "--force", **node.client_environment()).returncode == 0
        assert value_of(sm, f"{name}/{index}") == verdict["typed"][0], text


def test_review_writes_nothing_until_its_doubts_are_waived(window, sm, app):
    sm.create_secret(Name=f"{app}/dev/db", SecretString='{"password": "old"}')
    console = window().load().sign_in()
    open_grid(console, app)
    console.press(f"Edit {app}/dev/API_KEY")
    console.enter("Value", "new \n")
    console.press("Stage", "Stage")
    console.assert_text(REFUSED)
    console.press("Continue anyway", "Add variable")
    console.enter("Name", "db#pasword")
    console.enter(f"Value in {app}/dev/", "new")
    console.press("Stage", "Review and save", "Save 2 secrets")
    console.assert_text(REFUSED, f"{app}/dev/db#pasword: is new, and the similar “password” would keep its value")
    assert value_of(sm, f"{app}/dev/API_KEY") == "old"
    console.press("Continue anyway")
    console.assert_text("Saved 2 secrets.")
    assert value_of(sm, f"{app}/dev/API_KEY") == "new "


@LONG
@pytest.mark.parametrize(
    "edit", [grid_cell, grid_new_variable, grid_gap, grid_setting, secret_text, secret_row, database_login]
)
def test_editor_of_a_secret_refuses_and_corrects(window, sm, app, edit):
    name, _, member = edit(window().load().sign_in(), app).partition("#")
    value = value_of(sm, name)
    assert (json.loads(value)[member] if member else value) == "new"


@LONG
@pytest.mark.parametrize("kind", ["String", "SecureString"])
def test_editors_of_a_parameter_refuse_and_correct(window, node, name, kind):
    def stored():
        return node.client(service="ssm").get_parameter(Name=f"/{name}", WithDecryption=True)["Parameter"]["Value"]

    console = window().load("parameters").sign_in()
    console.follow("Store a new parameter", "button")
    console.enter("Name", f"/{name}")
    console.control("Type", "combobox").select_option(kind)
    correct(console, "Value", "Store parameter", '{"a": 1}\n')
    console.press("Edit value")
    assert stored() == '{"a": 1}'
    if kind == "SecureString":
        console.press("Plain text")
    correct(console, "Value", "Save")
    console.assert_text(REFUSED, "is a JSON object, and the new value is not")
    console.press("Continue anyway")
    console.assert_text("The new value is current.")
    assert stored() == "new"


@LONG
def test_stored_and_quoted_values_keep_every_byte(window, sm, app):
    sm.create_secret(Name=f"{app}/dev/db", SecretString=json.dumps({"user": "shop", "password": " old\n"}))
    sm.put_secret_value(SecretId=f"{app}/dev/API_KEY", SecretString="\ufeff old\n")
    console = window().load("secrets", f"{app}/dev/db").sign_in()
    console.press("Edit value", ".env file")
    console.enter("Paste a .env file", 'PREFIX="[shop] \\n"')
    console.press("Key/value")
    console.enter("Value of row 1", "app\n")
    console.press("Save")
    console.assert_text("The new value is current.")
    assert json.loads(value_of(sm, f"{app}/dev/db")) == {"user": "app", "password": " old\n", "PREFIX": "[shop] \n"}

    console.go("new", name=f"{app}/pasted")
    console.enter("Value of row 1", '{"token": " a\\n"}')
    console.press("Store secret")
    console.assert_text("The secret is stored.")
    assert value_of(sm, f"{app}/pasted") == '{"token": " a\\n"}'

    open_grid(console, app)
    console.press("Copy to… API_KEY")
    console.tick("prod")
    console.press("Stage")
    save(console)
    assert value_of(sm, f"{app}/prod/API_KEY") == "\ufeff old\n"


@LONG
def test_file_with_a_line_in_doubt_is_not_staged(console, sm, app):
    open_grid(console.load().sign_in(), app)
    console.press("Import .env")
    console.enter("Paste a .env file", "DB_URL=postgres://app@$DB_HOST/shop")
    console.press("Stage")
    console.assert_text(REFUSED, "Line 1 (DB_URL): has a $NAME")
    check_accessibility(console, "doubts")
    console.press("Continue anyway")
    save(console)
    assert value_of(sm, f"{app}/dev/DB_URL") == "postgres://app@$DB_HOST/shop"


@LONG
def test_name_in_the_grid_opens_its_secret_without_a_read(console, sm, app):
    sm.create_secret(Name=f"{app}/prod/API_KEY", SecretString="other")
    console.load().sign_in()
    for link, stage in ("API_KEY", "dev"), (f"Open {app}/prod/API_KEY", "prod"):
        open_grid(console, app)
        check_accessibility(console, "grid-links")
        console.follow(link)
        expect(console.page.locator("h1")).to_have_text(f"{app}/{stage}/API_KEY")
    assert not any("GetSecretValue" in each.headers.get("x-amz-target", "") for each in console.requests)
