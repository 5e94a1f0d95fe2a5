"""The console's pages for KMS keys."""

import base64

import pytest
from looks import check_accessibility
from playwright.sync_api import expect

from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT, new_value
from support.signing_keys import signing_key

pytestmark = pytest.mark.about("kms")


def test_key_is_created_rotated_used_and_disabled(console, node, sm, name):
    kms = node.client(service="kms")
    alias = f"alias/{name}"
    sm.create_secret(Name=name, SecretString=new_value())
    console.load("keys").sign_in().press("Create key")
    console.enter("Alias", name)
    console.press("Create", "Rotate now", "Set a schedule", "Save")
    console.assert_text("Every 365 days")
    key = kms.describe_key(KeyId=alias)["KeyMetadata"]["KeyId"]
    assert kms.get_key_rotation_status(KeyId=key)["KeyRotationEnabled"]

    console.go("secrets", name)
    console.press("Edit details")
    console.enter("Encryption key", alias)
    console.press("Save", "Edit value", "Save")
    console.follow("Keys")
    expect(console.row(alias)).to_contain_text("EnabledEvery 365 days")
    console.follow(alias)
    console.press("Schedule deletion", "Schedule deletion", "Cancel deletion", "Enable", "Disable", "Disable")
    console.assert_text("The key is disabled")
    assert kms.describe_key(KeyId=key)["KeyMetadata"]["KeyState"] == "Disabled"
    console.go("secrets", name)
    console.press("Retrieve value")
    console.assert_text("is disabled", "Look at its key under Keys")


@LONG
def test_signing_key_shows_its_type_and_public_key_but_no_rotation(window, node, name):
    kms = node.client(service="kms")
    key = signing_key(kms)
    kms.create_alias(AliasName=f"alias/{name}", TargetKeyId=key)
    console = window().load("keys").sign_in()
    expect(console.row(f"alias/{name}")).to_contain_text("SignsECC_NIST_P256")
    console.follow(f"alias/{name}")
    console.press("Show public key")
    console.assert_text("ECDSA_SHA_256", base64.b64encode(kms.get_public_key(KeyId=key)["PublicKey"])[:64].decode())
    expect(console.control("Rotate now")).to_have_count(0)
    check_accessibility(console, "signing-key")


@LONG
def test_each_offered_signing_key_is_created(window, node, name):
    kms = node.client(service="kms")
    console = window().load("keys").sign_in()
    for spec in (
        "ECC_NIST_P256",
        "ECC_NIST_P384",
        "ECC_NIST_P521",
        "ECC_NIST_EDWARDS25519",
        "RSA_2048",
        "RSA_3072",
        "RSA_4096",
    ):
        console.go("keys")
        console.press("Create key")
        console.enter("Alias", f"{name}-{spec}")
        console.control("Purpose", "combobox").select_option(spec)
        console.press("Create")
        expect(console.control("Show public key")).to_be_visible(timeout=30_000)
        key = kms.describe_key(KeyId=f"alias/{name}-{spec}")["KeyMetadata"]
        assert (key["KeySpec"], key["KeyUsage"]) == (spec, "SIGN_VERIFY")


@LONG
def test_each_service_is_offered_only_its_own_managed_key(window, node, name):
    kms = node.client(service="kms")
    kms.create_alias(AliasName=f"alias/{name}", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    console = window().load("keys").sign_in()
    for page, query, managed in (
        ("new", {}, "alias/aws/secretsmanager"),
        ("parameters", {"create": "/"}, "alias/aws/ssm"),
    ):
        console.go(page, **query)
        expect(console.page.locator(f"datalist option[value='alias/{name}']")).to_have_count(1)
        assert [
            option.get_attribute("value")
            for option in console.page.locator("datalist option[value^='alias/aws/']").all()
        ] == [managed]


@LONG
def test_the_managed_key_of_parameters_has_no_actions(window):
    console = window().load("keys", "alias/aws/ssm").sign_in()
    expect(console.active_area.locator("h1")).to_have_text("alias/aws/ssm")
    console.assert_text("The cluster", "Enabled", "auto-ssm-1")
    for label in ("Disable", "Schedule deletion", "Rotate now", "Set a schedule", "Turn off", "Edit key policy"):
        expect(console.control(label)).to_have_count(0)


@LONG
def test_duplicate_alias_creates_no_key(window, node, name):
    kms = node.client(service="kms")
    kms.create_alias(AliasName=f"alias/{name}", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    keys = kms.list_keys()["Keys"]
    console = window().load("keys").sign_in()
    console.press("Create key")
    console.enter("Alias", name)
    console.press("Create")
    console.assert_text("This alias is taken")
    assert kms.list_keys()["Keys"] == keys


@LONG
def test_concurrently_changed_key_policy_is_not_overwritten(window, node):
    kms = node.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    console = window().load("keys", key).sign_in()
    console.press("Edit key policy", "Save")
    console.assert_text("The policy is saved")
    console.press("Edit key policy")
    kms.put_key_policy(
        KeyId=key, PolicyName="default", Policy=document("kms:*", Resource="*", Principal={"AWS": ACCOUNT})
    )
    console.press("Save")
    console.assert_text("Somebody has changed this policy")


@LONG
def test_failure_is_shown_even_after_leaving_the_page(window, node):
    kms = node.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    console = window().load("keys").sign_in()
    held = []
    console.page.route(
        "**/*", lambda route: held.append(route) if "ableKey" in str(route.request.headers) else route.fallback()
    )
    for presses in (["Disable", "Disable"], ["Enable"]):
        console.go("keys", key)
        console.press(*presses)
        console.back()
        kms.schedule_key_deletion(KeyId=key)
        held.pop().fallback()
        console.assert_text("pending deletion")
        console.press("Close")
        kms.cancel_key_deletion(KeyId=key)


@LONG
def test_disabled_buttons_name_the_missing_permission(window, node, user):
    kms = node.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.enable_key_rotation(KeyId=key)
    console = (
        window()
        .load("keys")
        .sign_in(user(document(["kms:List*", "kms:Describe*", "kms:Get*", "kms:DisableKey"], Resource="*")))
    )
    console.assert_not_offered("Create key", "kms:CreateKey")
    console.go("keys", key)
    rights = {
        "Schedule deletion": "ScheduleKeyDeletion",
        "Rotate now": "RotateKeyOnDemand",
        "Set a schedule": "EnableKeyRotation",
        "Turn off": "DisableKeyRotation",
        "Edit key policy": "PutKeyPolicy",
    }
    for label, right in rights.items():
        console.assert_not_offered(label, f"kms:{right}")
    console.press("Disable", "Disable")
    console.assert_not_offered("Enable", "kms:EnableKey")
    kms.schedule_key_deletion(KeyId=key)
    console.go("keys", key)
    console.assert_not_offered("Cancel deletion", "kms:CancelKeyDeletion")


@LONG
def test_accessibility_and_layout(window, node):
    kms = node.client(service="kms")
    kms.create_alias(
        AliasName="alias/shop", TargetKeyId=kms.create_key(Description="For the shop's secrets")["KeyMetadata"]["KeyId"]
    )
    console = window().load("keys").sign_in()
    check_accessibility(console, "keys")
    console.follow("alias/shop")
    check_accessibility(console, "key")
