"""Fixtures: one browser, and a three-node cluster with an audit trail."""

from __future__ import annotations

import pytest
from browser import Console, chromium

from support.audit import AUDITED
from support.grants import node_with_sign_in, put_grant
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.running import running_cluster, running_node, running_regions
from support.sign_in import MockProvider


@pytest.fixture(scope="session")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("cluster"), options=AUDITED) as cluster:
        # Only callers in the cluster's account see node findings, and without them the console never reports a healthy
        # cluster.
        assert conclave("cluster", "account", "set", ACCOUNT, "--data-dir", cluster.nodes[0].data).returncode == 0
        yield cluster


@pytest.fixture(scope="session")
def regions(tmp_path_factory):
    """Two regions with one node each and no audit trail."""
    with running_regions(tmp_path_factory.mktemp("regions"), options=("--audit", "false")) as regions:
        yield regions


@pytest.fixture(scope="session")
def node(cluster):
    return cluster.nodes[1]


@pytest.fixture(scope="session")
def sm(node):
    return node.client()


@pytest.fixture(scope="session")
def iam(node):
    return node.client(service="iam")


@pytest.fixture
def restart_nodes(cluster):
    def start_all():
        for node in cluster.nodes:
            if not node.is_running:
                node.start(same_port=True)
        cluster.wait_until_healthy()

    yield start_all
    start_all()


@pytest.fixture
def fresh_node(tmp_path, request):
    node = Node(tmp_path)
    request.addfinalizer(node.end)
    node.init()
    return node.start()


@pytest.fixture(scope="module")
def rotation_node(tmp_path_factory):
    """A separate node, because failing rotations and runners affect a whole account and would disturb `cluster`."""
    with running_node(tmp_path_factory.mktemp("rotations")) as node:
        yield node


@pytest.fixture
def name():
    return new_name("console-")


@pytest.fixture
def window(browser, node):
    """Returns a function that opens a window. Teardown fails if any window recorded an error or console output."""
    opened = []

    def open_one(at=node, by_keyboard=False):
        opened.append(Console(browser, at, by_keyboard))
        return opened[-1]

    yield open_one
    for console in opened:
        console.context.close()
    assert [complaint for console in opened for complaint in console.complaints] == []


@pytest.fixture(params=[False, pytest.param(True, marks=LONG)], ids=["mouse", "keyboard"])
def by_keyboard(request):
    return request.param


@pytest.fixture
def console(window, by_keyboard):
    """A console window. With --long, a test that uses it runs twice: with the mouse and with the keyboard."""
    return window(by_keyboard=by_keyboard)


@pytest.fixture
def user(iam):
    """Returns a function that creates a user with the given policy and returns its access key."""

    def make(policy):
        name = iam.create_user(UserName=new_name("user-"))["User"]["UserName"]
        iam.put_user_policy(UserName=name, PolicyName="work", PolicyDocument=policy)
        return iam.create_access_key(UserName=name)["AccessKey"]

    return make


@pytest.fixture
def reader(node, iam):
    """Returns a function that creates a user who may read only the given folder, and returns its access key."""

    def make(folder):
        name = iam.create_user(UserName=new_name("reader-"))["User"]["UserName"]
        granted = conclave("access", "grant", "--read", f"{folder}*", "--user", name, **node.client_environment())
        assert granted.returncode == 0, granted.stderr
        return iam.create_access_key(UserName=name)["AccessKey"]

    return make


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with MockProvider(tmp_path_factory.mktemp("provider")) as provider:
        yield provider


@pytest.fixture
def teams(tmp_path_factory):
    with (
        MockProvider(tmp_path_factory.mktemp("provider")) as provider,
        node_with_sign_in(tmp_path_factory.mktemp("teams"), provider) as node,
    ):
        for name, team in ("ben", "shop"), ("eve", "support"):
            provider.add_person(name, email=f"{name}@example.org", email_verified=True, groups=[team])
        for folder in "shop/dev/", "shop/staging/":
            put_grant(node, Team="shop", Right="write", Pattern=f"{folder}*")
        put_grant(node, Team="shop", Pattern="shop/prod/*", Approvers="platform")
        put_grant(node, Team="support", Pattern="shop/dev/*")
        yield node, provider
