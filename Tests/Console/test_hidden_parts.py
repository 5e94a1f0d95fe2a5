"""Tabs, cards and columns that the console leaves out when they would be empty."""

from __future__ import annotations

from looks import check_accessibility
from playwright.sync_api import expect

from support.admin import admin_output
from support.identities import document
from support.marks import LONG
from support.node import ACCOUNT


@LONG
def test_replication_is_offered_unless_there_is_only_one_region(window, sm, user, regions, name):
    sm.create_secret(Name=name, SecretString="x")
    alone = window().load("secrets", name).sign_in()
    expect(alone.control("Versions", "link")).to_be_visible()
    expect(alone.control("Replication", "link")).to_have_count(0)
    alone.go("secrets", name, "replication")
    expect(alone.control("Replication", "link")).to_have_attribute("aria-current", "page")
    alone.assert_text("No replicas")
    alone.go("new")
    alone.assert_text("Resource policy")
    alone.assert_no_text("Replicas in other regions")

    # This user may not ask for the regions, so the console cannot tell that there is only one.
    unaware = window().load("secrets", name).sign_in(user(document("secretsmanager:*", Resource="*")))
    expect(unaware.control("Replication", "link")).to_be_visible()
    assert not [each for each in unaware.requests if each.headers.get("x-amz-target") == "Conclave.DescribeCluster"]

    regions.home.client().create_secret(Name=name, SecretString="x")
    paired = window(regions.home).load("secrets", name).sign_in()
    expect(paired.control("Replication", "link")).to_be_visible()
    paired.go("new")
    paired.expand("Replicas in other regions")
    paired.press("Add replica")
    check_accessibility(paired, "new-replica")


@LONG
def test_an_almost_empty_cluster_has_no_empty_cards_or_columns(window, fresh_node):
    admin_output(fresh_node, "cluster", "account", "set", ACCOUNT)
    console = window(fresh_node).load().sign_in()
    console.assert_text("Needs attention")
    console.assert_no_text("Recent changes")
    fresh_node.client().create_secret(Name="dev/shop/KEY", SecretString="x")
    fresh_node.client(service="ssm").put_parameter(Name="/shop/level", Value="x", Type="String")
    console.go("overview")
    console.assert_text("Recent changes")
    console.assert_no_text("Expires soon")
    expect(console.active_area.locator(".tile small:first-child")).to_have_text(["Findings", "Nodes", "Backups"])
    check_accessibility(console, "overview-almost-empty")
    console.go("parameters")
    expect(console.active_area.locator("th")).to_have_text(["Name"])
    console.go("cluster")
    console.assert_text("Disk free")
    expect(console.control("Lag", "columnheader")).to_have_count(0)
