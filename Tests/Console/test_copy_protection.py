"""A copy in the console keeps what protects its source, or waits until the person drops that protection."""

import pytest
from botocore.exceptions import ClientError
from looks import check_accessibility
from test_environments import copy_to, create, show, value_of

from support.functions import policy
from support.keys import make_key
from support.marks import LONG
from support.secret_cli import deny, granted_user

pytestmark = LONG


def assert_denied(somebody, name):
    with pytest.raises(ClientError, match="AccessDenied"):
        somebody.sm.get_secret_value(SecretId=name)


def test_new_secrets_get_the_deny_and_the_key_also_through_a_staged_copy(window, node, sm):
    dev, staging, prod = folders = create(sm, {"x": ["1"]})
    bob, carol = (granted_user(node, read=dev.removesuffix("dev/")) for _ in range(2))
    key = make_key(node, {"Effect": "Deny", "Principal": {"AWS": carol.arn}, "Action": "kms:Decrypt", "Resource": "*"})
    statement = {"Effect": "Deny", "Principal": {"AWS": bob.arn}, "Action": "secretsmanager:*", "Resource": "*"}
    sm.put_resource_policy(SecretId=dev + "x", ResourcePolicy=policy(statement))
    sm.update_secret(SecretId=dev + "x", KmsKeyId=key)
    console = show(window(), folders)
    copy_to(console, "x", "dev", "staging")
    copy_to(console, "x", "staging", "prod")
    console.press("Review and save")
    console.assert_text("It gets the Deny statements and the KMS key of its source.")
    console.press("Save 2 secrets")
    console.assert_text("Saved 2 secrets.")
    for name in (staging + "x", prod + "x"):
        assert (value_of(sm, name), sm.describe_secret(SecretId=name)["KmsKeyId"]) == ("1", key)
        assert_denied(bob, name)
        assert_denied(carol, name)


def test_a_copy_that_would_end_a_deny_waits_for_consent(window, node, sm):
    dev, staging, _ = folders = create(sm, {"new": ["1"], "old": ["2", "before"], "late": ["3"], "plain": ["4"]})
    bob = granted_user(node, read=dev.removesuffix("dev/"))
    for name in ("new", "old"):
        deny(node, bob, "GetSecretValue", dev + name)
    console = show(window(), folders)
    for name in ("new", "old", "late", "plain"):
        copy_to(console, name, "dev", "staging")
    console.press("Review and save")
    console.assert_text("This copy would lose a protection.", bob.arn.rpartition("/")[2])
    check_accessibility(console, "environments-protection")
    deny(node, bob, "GetSecretValue", dev + "late")
    console.press("Save 4 secrets")
    console.assert_text("Saved 1 secret. 3 not saved.")
    assert value_of(sm, staging + "old") == "before"
    for name in ("new", "old"):
        console.tick(f"Drop this protection for {staging}{name}")
    console.press("Save 3 secrets")
    console.assert_text("Saved 3 secrets. 1 not saved.")
    assert [value_of(sm, staging + name) for name in ("new", "old")] == ["1", "2"]
    with pytest.raises(ClientError, match="ResourceNotFound"):
        value_of(sm, staging + "late")


def test_a_new_secret_with_two_differently_protected_sources_waits_for_consent(window, node, sm):
    dev, staging, prod = folders = create(sm, {"db": ['{"a": "1"}', '{"b": "2"}']})
    for folder in (dev, staging):
        somebody = granted_user(node, read=dev.removesuffix("dev/"))
        statement = {"Effect": "Deny", "Principal": {"AWS": somebody.arn}, "Action": "*", "Resource": "*"}
        sm.put_resource_policy(SecretId=folder + "db", ResourcePolicy=policy(statement))
    console = show(window(), folders)
    console.press("Compare db")
    copy_to(console, "db#a", "dev", "prod")
    copy_to(console, "db#b", "staging", "prod")
    console.press("Review and save")
    console.assert_text("the sources have different policies")
    console.press("Save 1 secret")
    console.assert_text("1 not saved.")
    with pytest.raises(ClientError, match="ResourceNotFound"):
        value_of(sm, prod + "db")
