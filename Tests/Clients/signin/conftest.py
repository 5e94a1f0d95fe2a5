"""Fixtures for the tests of sign-in."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from support import audit
from support.cluster import Cluster
from support.findings import WATCHED
from support.keys import SHORT
from support.node import Node
from support.running import running_cluster
from support.sign_in import Browser, Login, ScriptedProvider, enable
from support.sign_in_flow import ADDRESSES, ALICE, check, grant


@pytest.fixture(scope="module")
def shared_provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        made.add_person("alice", **ALICE)
        yield made


@pytest.fixture
def flow_provider(shared_provider: ScriptedProvider) -> Iterator[ScriptedProvider]:
    """The provider of `cluster`, which is reset after each test."""
    yield shared_provider
    shared_provider.reset()


@pytest.fixture(scope="module")
def cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, shared_provider: ScriptedProvider
) -> Iterator[Cluster]:
    """A cluster with sign-in enabled. The test module's NODE_COUNT sets its size."""
    with running_cluster(tmp_path_factory.mktemp("flow"), request.module.NODE_COUNT, options=audit.AUDITED) as made:
        first = made.nodes[0]
        enable(first, shared_provider)
        for group, role in [("payments", "payments"), ("payments", "reports"), ("admins", "admin")]:
            grant(first, group, role)
        yield made


@pytest.fixture
def first_node(cluster: Cluster) -> Node:
    return cluster.nodes[0]


@pytest.fixture
def browser(first_node: Node, flow_provider: ScriptedProvider) -> Browser:
    return Browser(first_node, flow_provider, source=next(ADDRESSES))


@pytest.fixture
def login(first_node: Node) -> Login:
    return Login(first_node)


@pytest.fixture
def code(browser: Browser, login: Login) -> str:
    return login.code_of(browser.choose(browser.role_page(login.url(), "alice"), "payments"))


@pytest.fixture
def restore_settings(first_node: Node, flow_provider: ScriptedProvider) -> Iterator[None]:
    """Restores the sign-in settings and the discovery document after a test that changes them."""
    yield
    flow_provider.reset()
    enable(first_node, flow_provider)
    assert check(first_node)[0] == 0


@pytest.fixture(scope="module")
def mfa_cluster(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Cluster]:
    """A cluster with sign-in and short schedules, which accepts `otp` as a second factor."""
    with running_cluster(tmp_path_factory.mktemp("sessions"), options=(*SHORT, *WATCHED)) as made:
        enable(made.nodes[0], provider, "--mfa-amr", "otp")
        yield made
