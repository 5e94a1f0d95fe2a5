"""The console's writes keep a login that a rotation owns, unless the person chooses a new one."""

from __future__ import annotations

import json

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.marks import LONG
from support.owned_logins import OwnedLogin

pytestmark = [LONG, pytest.mark.about("rotation")]

NEW_LOGIN = "The database has this login already. Replace the current one."


@pytest.fixture(scope="module")
def node(rotation_node):
    return rotation_node


def test_editor_stores_another_login_only_by_choice(console, node):
    owned = OwnedLogin(node, "password")
    console.load("secrets", owned.name).sign_in().press("Edit value", "Plain text")
    console.enter("Value", "typed-by-hand")
    console.press("Save")
    console.assert_text("Nothing was saved", "another password")
    check_accessibility(console, "login-refused")
    assert owned.value() == owned.text()
    console.tick(NEW_LOGIN)
    console.press("Save")
    console.assert_text("The new value is current.")
    assert owned.value() == "typed-by-hand"


@pytest.mark.parametrize("choice", ["Keep the current login", "The database has this login"])
def test_pasted_file_with_an_old_password_is_saved_only_by_choice(console, node, name, choice):
    owned = OwnedLogin(node, "url", f"prod/{name}/")
    pasted = owned.text(password=owned.first["password"], setting="second")
    console.load("environments", folders=owned.folder).sign_in().press("Import .env")
    console.enter("Paste a .env file", f"DB={pasted}")
    console.press("Stage", "Review and save", "Save 1 secret")
    console.assert_text("Not saved.", "another password")
    assert owned.value() == owned.text()
    console.press(f"{choice} for {owned.name}", "Save 1 secret")
    console.assert_text("Saved 1 secret.")
    expect(console.control("Review and save")).to_be_hidden()
    assert owned.value() == (owned.text(setting="second") if choice.startswith("Keep") else pasted)


@pytest.mark.parametrize("page", ["history", "versions"])
def test_wrong_setting_is_taken_back_after_two_rotations(console, node, name, page):
    owned = OwnedLogin(node, "members", f"prod/{name}/")
    owned.sm.put_secret_value(SecretId=owned.name, SecretString=owned.text(setting="wrong"))
    for _ in range(2):
        owned.rotate(setting="wrong")
    if page == "history":
        console.load("environments", "history", folders=owned.folder).sign_in()
        console.row("root changed").last.get_by_role("button", name="Take back").click()
    else:
        console.load("secrets", owned.name, "versions").sign_in().press(f"Make current {owned.first_version}")
    console.assert_text("Its database login stays as it is now")
    console.press("Take back" if page == "history" else "Make current")
    console.assert_text("The change is taken back." if page == "history" else "settings are current now.")
    assert json.loads(owned.value()) == json.loads(owned.text(setting="first"))
