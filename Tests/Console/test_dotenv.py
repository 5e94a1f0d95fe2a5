""".env files in the console, which must parse them as `conclave import env` does."""

import base64
import json
import random
import textwrap

from looks import check_accessibility
from playwright.sync_api import expect

from support.env_import import PLACEHOLDERS, TABLE, import_env_files, random_file, write_env_files
from support.marks import LONG
from support.node import new_value
from support.operator import conclave

READ = """async texts => {
    const { readDotenv } = await import("/console/secrets/dotenv.js");
    const { Doubts } = await import("/console/ui/doubts.js");
    return texts.map((text) => {
        const doubts = new Doubts();
        const { variables, problems } = readDotenv(text, doubts);
        return { variables: Object.fromEntries(variables), problems, doubts: doubts.lines };
    });
}"""


def test_lines_are_accepted_and_rejected_as_by_import(window):
    readings = window().load().page.evaluate(READ, list(TABLE))
    assert {text: read["variables"].get("A") for text, read in zip(TABLE, readings) if TABLE[text]} == {
        text: value for text, value in TABLE.items() if value
    }
    # `import` rejects only variable B of that file, whereas the console accepts or rejects a file as a whole.
    assert {text for text, read in zip(TABLE, readings) if read["problems"] or read["doubts"]} == {
        "B=c\\\\\nA=b",
        *(text for text in TABLE if not TABLE[text]),
    }


def test_placeholders_are_refused_and_doubted_as_by_import(window):
    readings = window().load().page.evaluate(READ, [f"A='{value}'" for value in PLACEHOLDERS])
    verdicts = ["refused" if read["problems"] else "doubted" if read["doubts"] else "stored" for read in readings]
    assert dict(zip(PLACEHOLDERS, verdicts)) == PLACEHOLDERS


@LONG
def test_references_are_doubted_as_by_import(window, node, name, tmp_path):
    doubted = ["B=b\nA=$B", "B=b\nA='${B}'", "A=pg://app@$DB_HOST/shop", 'A="$HOME/bin"', "A=x,$PATH", "A=h:$PORT"]
    ordinary = ["B=b\nA='$B'", "A='$DB_HOST'", "A=$2y$05$AB_CD", "A=pa$WORD", "A=a$DB_HOST", "A=$OUTSIDE", 'A=" b "']
    texts = doubted + ordinary
    for text, file, read in zip(texts, write_env_files(tmp_path, texts), window().load().page.evaluate(READ, texts)):
        done = conclave("import", "env", file, "--prefix", f"{name}/{file.stem}/", **node.client_environment())
        assert not read["problems"] and bool(read["doubts"]) == (done.returncode != 0) == (text in doubted), text


def test_multiline_value_is_rejected_without_appearing_in_the_message(window):
    rng = random.Random(2)
    values = [
        *(textwrap.fill(base64.b64encode(rng.randbytes(count)).decode(), width) for count, width in [(49, 64), (50, 64), (71, 76), (160, 76)]),
        "QUJDREVGR0hJSktM\nTU5PUFFSU1RVVg==", "QUJDREVGR0hJSktM\n_w==", '{\n"s3c": "v"\n}', "{\n  s3c=v\n\n  s3c2=w\n}", "one\\\ns3c=v",
        "-----BEGIN KEY-----\n\ns3cret=\ns3c2=v\n-----END KEY-----", "'it's\ns3c=v'", "$(cat <<EOF\ns3c=v\nEOF\n)", '"""\ns3c=v\n"""',
        '"oops\ns3c=3\nD="4"', "ENC[AES256_GCM,data:s3c]",
    ]  # fmt: skip
    for value, read in zip(
        values, window().load().page.evaluate(READ, [f"Y=y\r\n\r\nA={value}\nZ=z" for value in values])
    ):
        assert read["problems"][0].startswith(("Line 3 ", "Line 4 ")), value
        assert not [
            line
            for line in ["s3c", *value.split("\n")]
            if len(line) > 2 and line.rstrip("=") in " ".join(read["problems"])
        ]


@LONG
def test_random_files_are_parsed_as_by_import(window, node, tmp_path):
    rng = random.Random(3)
    lines = [random_file(rng) for _ in range(60)]
    texts = [text[: text.index("V4=")].removesuffix("export ") for text in lines]
    results = import_env_files(node, write_env_files(tmp_path, texts))
    assert 10 < sum(not result.refused for result in results) < 50
    for text, result, read in zip(texts, results, window().load().page.evaluate(READ, texts)):
        assert (read["variables"], bool(read["problems"])) == (result.stored, bool(result.refused)), text


def test_pasted_file_becomes_rows_and_errors_name_their_lines(console, sm, name):
    value = new_value()
    console.load("new").sign_in().enter("Name", name)

    def paste(label, text):
        console.page.evaluate("text => navigator.clipboard.writeText(text)", text)
        console.active_area.get_by_label(label, exact=True).press("Control+v")

    paste(
        "Key of row 1",
        f"# Shop\r\nexport USER=shop # the name\r\nPASSWORD='{value} #$'\r\nPEM=\"a\r\nb\"\r\nUSER=shop\r\nEMPTY=\r\n",
    )
    expect(console.active_area.get_by_label("Key of row 4", exact=True)).to_have_value("EMPTY")
    console.press("Add row")
    paste("Key of row 5", f"A=1\n{value}\n\nA=2")
    console.press("Store secret")
    console.assert_text(
        "The .env file cannot be read.", "Line 2 is not NAME=VALUE", "Line 4 gives the variable of line 1 another value"
    )
    console.assert_no_text(value)
    console.enter("Paste a .env file", "USER=<b>\n__proto__=$USER")
    console.assert_text("Found 2 variables", "replaces the value of USER", "refers to an earlier variable")
    console.press("Key/value")
    console.assert_text("has a line in doubt")
    console.press("Close", "Store secret")
    console.assert_text("Nothing was saved.")
    console.press("Continue anyway")
    console.assert_text("The secret is stored.")
    stored = json.loads(sm.get_secret_value(SecretId=name)["SecretString"])
    assert list(stored.items()) == [
        ("USER", "<b>"),
        ("PASSWORD", f"{value} #$"),
        ("PEM", "a\nb"),
        ("EMPTY", ""),
        ("__proto__", "$USER"),
    ]


@LONG
def test_uploaded_file_is_merged_into_existing_members(window, sm, name):
    sm.create_secret(Name=name, SecretString='{"id": 1.0, "port": 5432}')
    console = window().load("secrets", name).sign_in()
    console.press("Edit value", ".env file")

    def choose(content):
        with console.page.expect_file_chooser() as chooser:
            console.press("Choose a file")
        chooser.value.set_files({"name": ".env", "mimeType": "text/plain", "buffer": content})

    choose("A=ü".encode("latin-1"))
    console.assert_text("not text in UTF-8 or UTF-16")
    choose("A=ü".encode("utf-16-le"))
    console.assert_text("This file has zero bytes")
    for form in ("utf-16-be", "utf-16-le", "utf-8"):
        choose(f"\ufeffport=6432\r\n{form}=ü\r\n".encode(form))
        expect(console.active_area.get_by_label("Paste a .env file")).to_have_value(f"port=6432\n{form}=ü\n")
    console.press("Save")
    console.assert_text("The new value is current")
    assert sm.get_secret_value(SecretId=name)["SecretString"] == '{"id": 1.0, "port": 6432, "utf-8": "ü"}'


@LONG
def test_opening_the_file_editor_does_not_change_a_plain_value(window, sm, name):
    sm.create_secret(Name=name, SecretString="first")
    console = window().load("secrets", name).sign_in()
    for value in ("pass=word", "#password", "# Shop\r\nA=1\r\n"):
        sm.put_secret_value(SecretId=name, SecretString=value)
        console.press("Edit value", ".env file")
        console.assert_text("only the variables are saved")
        console.press("Key/value", "Plain text", "Save")
        console.assert_text("The new value is current")
        assert sm.get_secret_value(SecretId=name)["SecretString"] == value


@LONG
def test_the_snippet_gives_a_program_the_variables_of_the_file(window, name):
    console = window().load("new", name=name).sign_in()
    console.press(".env file")
    console.enter("Paste a .env file", "DB_USER=shop\nPORT=80")
    console.press("Store secret")
    console.assert_text(f"--secret {name}")
    console.go("secrets", name, "overview")
    console.assert_text("--env ", f"={name}")
    console.press("Retrieve value")
    console.assert_text(f"--secret {name}")
    console.choose("Take", "The whole value")
    console.press("Hide", "Retrieve value")
    console.assert_text("DB_USER", "--env ", f"={name}")


@LONG
def test_file_is_stored_as_one_secret_per_variable_as_by_import(window, node, sm, name, tmp_path):
    text = "TF_VAR_db_password='a b'\nConnectionStrings__Default=x\nlog.level=info\n"
    sm.create_secret(Name=f"{name}/log.level", SecretString="debug")
    console = window().load("new", name=name).sign_in()
    console.press(".env file")
    console.enter("Paste a .env file", f"{text}EMPTY=")
    console.active_area.get_by_role("radio", name="One secret per variable").check()
    check_accessibility(console, "new-secrets-from-dotenv")
    console.press("Review secrets")
    console.assert_text("Empty variables are left out", "EMPTY")
    console.press("Save 3 secrets")
    console.assert_text("Saved 2 secrets. 1 not saved.")
    assert sm.get_secret_value(SecretId=f"{name}/log.level")["SecretString"] == "debug"
    console.press(f"Use mine for {name}/log.level", "Save 1 secret")
    console.assert_rows(["ConnectionStrings__Default", "TF_VAR_db_password", "log.level"])
    (tmp_path / ".env").write_text(text)
    imported = conclave("import", "env", tmp_path / ".env", "--prefix", f"{name}/", **node.client_environment())
    assert "3 equal" in imported.stdout + imported.stderr
