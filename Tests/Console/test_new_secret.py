"""The form for a new secret, and its password generator. Results are verified with boto3."""

import json
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT, executable, new_value

pytestmark = pytest.mark.about("secrets")

# The fake random source yields each byte equally often, so an unbiased generator picks each character equally often.
COUNTED_DRAW = """async alphabet => {
    const { password } = await import("/console/secrets/generator.js");
    let next = 0;
    crypto.getRandomValues = bytes => bytes.fill(next++ % 256);
    return password(alphabet.length * 12, [alphabet]);
}"""
SHORT_DRAWS = """async () => {
    const { password } = await import("/console/secrets/generator.js");
    return Array.from({ length: 200 }, () => password(2, ["a", "b"]));
}"""


def value_of(sm, name):
    return sm.get_secret_value(SecretId=name)["SecretString"]


def run_sample(language, code, node, folder):
    program = {"Python": [sys.executable], "CLI": ["sh", "-e"]}[language]
    environment = {
        **node.client_environment(),
        "PATH": f"{Path(executable()).parent}:{Path(sys.executable).parent}:/bin",
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    subprocess.run([*program, "-c", code], cwd=folder, env=environment, check=True, capture_output=True)


def test_a_name_and_a_generated_value_are_enough(console, sm, name):
    console.load("new", name=f"{name}/").sign_in().press("Store secret")
    console.assert_text("The name ends with a slash")
    console.enter("Name", f"{name}/<b>")
    console.press("Store secret")
    console.assert_text("Enter a name of only")
    console.enter("Name", f"{name}/token")
    console.press("Store secret")
    console.assert_text("The value is empty")
    console.press("Generate a value for row 1", "Store secret")
    console.assert_text("The secret is stored.", "Use this secret")
    assert re.fullmatch("[A-Za-z0-9]{32}", value_of(sm, f"{name}/token"))

    console.go("new", name=f"{name}/token")
    console.press("Plain text", "Generate a value", "Store secret")
    console.assert_text("This name is taken")
    console.enter("Name", f"{name}/other")
    console.expand("Generator settings")
    console.choose("Length", "64")
    console.choose("Characters", "Hexadecimal")
    console.press("Generate a value", "Store secret")
    console.assert_text("The secret is stored.")
    assert re.fullmatch("[0-9a-f]{64}", value_of(sm, f"{name}/other"))


def test_generator_is_unbiased_and_uses_every_character_class(window):
    page = window().load().page
    alphabet = "".join(map(chr, range(48, 110)))
    assert set(page.evaluate(SHORT_DRAWS)) == {"ab", "ba"}
    assert Counter(page.evaluate(COUNTED_DRAW, alphabet)) == dict.fromkeys(alphabet, 12)


@LONG
def test_form_and_generated_code_create_the_same_secret(console, node, sm, name, tmp_path):
    value = new_value()
    description = """It's "${quoted}" $(not run) \\"""
    console.load("new").sign_in().enter("Name", name)
    console.press("Database login")
    for label, text in {"User name": "app", "Password": value, "Host": "db.invalid", "Port": "5432"}.items():
        console.enter(label, text)
    expect(console.active_area.get_by_label("Password", exact=True)).to_have_attribute("autocomplete", "new-password")
    console.press("Key/value", "Database login")
    console.expand("Description and tags")
    console.enter("Description", description)
    console.press("Add tag")
    console.enter("Key of tag 1", "team")
    console.expand("Resource policy")
    console.enter("Policy", document("secretsmanager:GetSecretValue", Principal={"AWS": "*"}, Resource="*"))
    console.press("Store secret")
    console.assert_text("grants Public access")
    console.enter("Policy", document("secretsmanager:GetSecretValue", Principal={"AWS": ACCOUNT}, Resource="*"))
    console.expand("The same as code")
    console.press("Terraform")
    console.assert_text("aws_secretsmanager_secret_policy", "$${quoted}")
    language = "Python" if console.by_keyboard else "CLI"
    console.press(language, "Copy the code")
    code = console.clipboard()
    assert value not in code
    console.press("Store secret")
    console.assert_text("The secret is stored.")

    (tmp_path / "secret.txt").write_text(value_of(sm, name))
    run_sample(language, code.replace(name, f"{name}.twin"), node, tmp_path)
    for each in (name, f"{name}.twin"):
        found = sm.describe_secret(SecretId=each)
        assert (found["Description"], found["Tags"]) == (description, [{"Key": "team", "Value": ""}])
        assert json.loads(value_of(sm, each)) == {
            "engine": "postgres",
            "host": "db.invalid",
            "port": 5432,
            "username": "app",
            "password": value,
        }
        assert ACCOUNT in sm.get_resource_policy(SecretId=each)["ResourcePolicy"]


@LONG
@pytest.mark.parametrize(("language", "value"), [("CLI", "hidden"), ("Python", "für\r\n")], ids=["CLI", "Python"])
def test_generated_code_preserves_text_exactly(window, node, sm, name, tmp_path, language, value):
    console = window().load("new").sign_in()
    console.enter("Name", name)
    console.expand("Description and tags")
    console.enter("Description", "file://secret.txt")
    console.expand("The same as code")
    console.press(language, "Copy the code")
    (tmp_path / "secret.txt").write_bytes(value.encode())
    run_sample(language, console.clipboard(), node, tmp_path)
    assert (sm.describe_secret(SecretId=name)["Description"], value_of(sm, name)) == ("file://secret.txt", value)


@LONG
def test_without_policy_permission_the_field_is_absent_or_the_policy_text_is_kept(window, sm, user, name):
    console = window().load("new", name=name).sign_in(user(document("secretsmanager:CreateSecret", Resource="*")))
    expect(console.active_area.locator(".optional > details > summary")).to_have_text(
        ["Description", "Encryption", "The same as code"]
    )

    policy = document("secretsmanager:GetSecretValue", Principal={"AWS": ACCOUNT}, Resource="*")
    # A permission that covers only other secrets is found to be insufficient only after this secret is created.
    statements = [
        {"Effect": "Allow", "Action": "secretsmanager:CreateSecret", "Resource": "*"},
        {
            "Effect": "Allow",
            "Action": "secretsmanager:PutResourcePolicy",
            "Resource": "arn:aws:secretsmanager:*:*:secret:other/*",
        },
    ]
    console = (
        window().load("new", name=name).sign_in(user(json.dumps({"Version": "2012-10-17", "Statement": statements})))
    )
    console.enter("Value of row 1", "x")
    console.expand("Resource policy")
    console.enter("Policy", policy)
    console.press("Store secret")
    console.assert_text("The secret is stored, but without its resource policy", "secretsmanager:PutResourcePolicy")
    console.press("Copy policy")
    assert json.loads(console.clipboard()) == json.loads(policy)
    assert value_of(sm, name) == "x"


@LONG
def test_accessibility_and_layout(window):
    console = window().load("new", name="prod/shop/").sign_in()
    check_accessibility(console, "new")
    console.press(".env file")
    console.enter("Paste a .env file", "DB_USER=shop\nDB_URL=postgres://${HOST}/shop\nan example")
    check_accessibility(console, "new-env")
    console.enter("Paste a .env file", "DB_USER=shop\nDB_URL=postgres://db.example.org/shop")
    expect(console.control("Review secrets")).to_be_visible()
    console.active_area.get_by_role("radio", name="One JSON secret").check()
    console.press("Database login", "Generate password")
    console.enter("Name", "prod/shop/database")
    for fold in (
        "Generator settings",
        "Description and tags",
        "Encryption",
        "Resource policy",
        "The same as code",
    ):
        console.expand(fold)
    console.press("Add tag")
    check_accessibility(console, "new-unfolded")
