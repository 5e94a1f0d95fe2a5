"""Tests that `LastAccessedDate` is consistent across the nodes of a cluster."""

from __future__ import annotations

import pytest

from support.cluster import Cluster
from support.marks import LONG
from support.node import new_name

pytestmark = pytest.mark.about("secrets")

QUERIES = [
    lambda sm, name: sm.describe_secret(SecretId=name),
    lambda sm, name: sm.list_secret_version_ids(SecretId=name)["Versions"][0],
    lambda sm, name: sm.list_secrets(Filters=[{"Key": "name", "Values": [name]}])["SecretList"][0],
]


@LONG
def test_access_date_shown_by_one_node_is_shown_by_all(tmp_path):
    cluster = Cluster(tmp_path)
    try:
        leader, others = cluster.start().leader_and_others()
        clients = [node.client() for node in (leader, *others)]
        for reader in clients:
            for first in QUERIES:
                name = new_name()
                reader.create_secret(Name=name, SecretString="x")
                reader.get_secret_value(SecretId=name)
                day = first(reader, name)["LastAccessedDate"]
                assert [query(sm, name).get("LastAccessedDate") for query in QUERIES for sm in clients] == [day] * 9
    finally:
        cluster.end()
