"""Revealing and copying values in the lists of secrets and parameters."""

import json

from looks import check_accessibility

from support.marks import LONG
from support.node import new_value


@LONG
def test_secret_list_reveals_and_copies_values_and_members(console, sm, name):
    token, password = new_value(), new_value()
    sm.create_secret(Name=f"{name}/token", SecretString=token)
    sm.create_secret(Name=f"{name}/db", SecretString=json.dumps({"user": "shop", "password": password}))
    console.load("secrets", folder=f"{name}/").sign_in().press(f"Copy {name}/token")
    assert console.clipboard() == token and token not in console.page.content()
    console.press(f"Reveal {name}/db", f"Copy password of {name}/db")
    assert console.clipboard() == password
    sm.put_secret_value(SecretId=f"{name}/db", SecretString=json.dumps({"user": "other"}))
    console.press(f"Copy user of {name}/db")
    console.assert_text("The value has changed")
    console.press("Close", f"Hide {name}/db")
    assert password not in console.page.content()


@LONG
def test_parameter_list_decrypts_on_request_and_hides_after_a_timeout(window, node, name):
    value = new_value()
    node.client(service="ssm").put_parameter(Name=f"/{name}/key", Value=value, Type="SecureString")
    console = window()
    console.page.clock.install()
    console.load("parameters", folder=f"/{name}/").sign_in().press(f"Copy /{name}/key")
    assert console.clipboard() == value and value not in console.page.content()
    console.press(f"Reveal /{name}/key")
    console.assert_text(value)
    console.page.clock.fast_forward(31_000)
    console.assert_no_text(value)
    check_accessibility(console, "parameter-list-values")
