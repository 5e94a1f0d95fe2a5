"""Accessibility and layout in both themes: axe-core finds no violation, and nothing overflows the window."""

import json

import pytest
from looks import check_accessibility

from support.functions import Invocation, register, zip_archive
from support.marks import LONG

SECRET = "prod/shop/database"


@pytest.fixture(scope="module")
def sample_data(node, sm):
    """Creates sample data for the pages to show."""
    login = {"engine": "postgres", "host": "db.example.org", "port": 5432, "username": "shop", "password": "an example"}
    sm.create_secret(
        Name=SECRET,
        Description="The shop's database login",
        SecretString=json.dumps(login),
        Tags=[{"Key": "team", "Value": "shop"}],
    )
    sm.create_secret(Name="prod/shop/payments", Description="Token for the payment provider", SecretString="x")
    sm.create_secret(Name="prod/mail/relay", Description="Password of the mail relay", SecretString="x")
    sm.create_secret(
        Name="production" * 20, Description="wide" * 60, Tags=[{"Key": "conclave:expires", "Value": "soon"}]
    )
    function = register(node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}), FunctionName="shop-database")
    sm.rotate_secret(SecretId=SECRET, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    for _ in range(4):
        Invocation(node, function).perform_step(json.dumps({**login, "password": "another example"})).end()


@LONG
def test_first_run_and_outage_pages_are_accessible(window, fresh_node):
    node = fresh_node
    console = window(node).load()
    console.submit_sign_in({"AccessKeyId": node.access_key_id, "SecretAccessKey": "wrong"})
    check_accessibility(console, "sign-in")
    check_accessibility(console.sign_in(), "empty")
    console.follow("Store your first secret")
    console.enter("Name", "my/first")
    console.press("Generate a value for row 1", "Store secret")
    console.assert_text("The secret is stored.")
    node.kill()
    console.follow("Cluster")
    check_accessibility(console, "outage")


@LONG
def test_rotation_tab_is_accessible(window, sample_data):
    console = window().load().sign_in()
    console.go("secrets", SECRET, "rotation")
    check_accessibility(console, "rotation")
