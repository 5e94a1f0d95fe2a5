"""A pytest plugin with the fixtures that several folders or suites share. Their pytest.ini files load it."""

from __future__ import annotations

import shutil
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support.admin import admin_json
from support.agent import ROLE, Agent, FakeCluster
from support.audit import AUDITED
from support.ci_jobs import JobIssuer
from support.cluster import Cluster
from support.grants import node_with_sign_in
from support.keys import SHORT
from support.node import MARKER, Node
from support.regions import AWAY, Regions, share_accounts
from support.runner import running_runner
from support.running import running_cluster, running_node, running_regions
from support.s3 import STORES, S3Proxy, Store
from support.secret_cli import SecretCLI
from support.sign_in import ScriptedProvider, enable
from support.snapshots import schedule
from support.waiting import wait_for
from support.watch import SECONDS, WatchProcess

# ---------------------------------------------------------------- nodes


@pytest.fixture(scope="module")
def audited_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node with an audit trail and metrics."""
    with running_node(tmp_path_factory.mktemp("audited"), options=AUDITED) as node:
        yield node


@pytest.fixture(scope="module")
def quiet_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node without debug logging, for tests that make many requests."""
    with running_node(tmp_path_factory.mktemp("quiet"), log_level="info") as node:
        yield node


@pytest.fixture(scope="module")
def sign_in_node(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Node]:
    """An audited node at which the people of `provider` can sign in."""
    with node_with_sign_in(tmp_path_factory.mktemp("sign-in"), provider) as node:
        yield node


@pytest.fixture(scope="module")
def runner_server(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Node]:
    """An audited node with sign-in, short schedules and a runner."""
    with running_node(tmp_path_factory.mktemp("runner"), options=(*AUDITED, *SHORT)) as node:
        enable(node, provider)
        with running_runner(node, node.directory):
            yield node


@pytest.fixture
def backed_up(make_node: Callable[..., Node], tmp_path: Path) -> Node:
    """An audited node with a continuous backup in `tmp_path / "backups"`."""
    (tmp_path / "backups").mkdir()
    node = make_node(options=["--snapshot-directory", str(tmp_path / "backups"), "--audit", "true", *SHORT]).start()
    schedule(node, "--every", "1h")
    wait_for(
        lambda: admin_json(node, "operator", "snapshot", "list", "--format", "json")[0].get("ranges"), 60, "a range"
    )
    return node


# ---------------------------------------------------------------- clusters and regions


@pytest.fixture(scope="module")
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three nodes that the tests of a file share. They start with the file's CLUSTER_OPTIONS, if it has any."""
    options = getattr(request.module, "CLUSTER_OPTIONS", ())
    with running_cluster(tmp_path_factory.mktemp("cluster"), options=options) as cluster:
        yield cluster


@pytest.fixture
def own_cluster(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Cluster]:
    """Like `cluster`, but for one test."""
    with running_cluster(tmp_path / "cluster", options=getattr(request.module, "CLUSTER_OPTIONS", ())) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def paired_regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    """Two regions that the tests of a file share, each with its own accounts."""
    with running_regions(tmp_path_factory.mktemp("regions")) as regions:
        yield regions


@pytest.fixture
def standby(tmp_path: Path) -> Iterator[Regions]:
    """Two regions with shared accounts and no rule."""
    with running_regions(tmp_path) as regions:
        share_accounts(regions)
        yield regions


@pytest.fixture
def regions(standby: Regions) -> Regions:
    """A primary and its standby, with a rule for every name."""
    standby.region_command(standby.home, "standby", "add", AWAY)
    return standby


# ---------------------------------------------------------------- other services


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    """An OpenID Connect provider, for signing in."""
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        yield made


@pytest.fixture(scope="module")
def job_issuer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[JobIssuer]:
    """An issuer of the tokens that CI jobs get."""
    with JobIssuer(tmp_path_factory.mktemp("issuer")) as issuer:
        yield issuer


@pytest.fixture(scope="module", params=STORES)
def s3_store(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    made = request.param(tmp_path_factory.mktemp("store"))
    yield made
    made.end()
    shutil.rmtree(made.folder / "data", ignore_errors=True)


@pytest.fixture
def s3_proxy(s3_store: Store) -> Iterator[S3Proxy]:
    """A proxy for `s3_store` that injects faults."""
    made = S3Proxy(s3_store)
    yield made
    made.end()


# ---------------------------------------------------------------- commands and containers


@pytest.fixture
def cli(node: Node) -> SecretCLI:
    """Runs `conclave secret` as the root of the node's account."""
    return SecretCLI(node.client_environment())


@pytest.fixture
def watch(tmp_path: Path) -> Iterator[Callable[..., WatchProcess]]:
    """Returns a function that starts `conclave secret watch` and waits until it is watching."""
    started: list[WatchProcess] = []

    def start(
        node: Node,
        *arguments: object,
        command: str = "secret watch",
        ready: str = "watching for changes",
        **variables: str,
    ) -> WatchProcess:
        started.append(
            WatchProcess(
                tmp_path / f"watch-{len(started)}",
                {**node.client_environment(), **variables},
                *command.split(),
                *arguments,
            )
        )
        started[-1].wait_for_log_text(ready)
        return started[-1]

    yield start
    for one in started:
        one.process.send_signal(signal.SIGCONT)
        one.process.terminate()
        one.process.wait(SECONDS)
        assert MARKER not in one.log.read_text()


@pytest.fixture
def fake_cluster(tmp_path: Path) -> Iterator[FakeCluster]:
    """A scripted server in place of a cluster, for the agent and other clients."""
    folder = tmp_path / "cluster"
    folder.mkdir()
    made = FakeCluster(folder)
    yield made
    made.end()


@pytest.fixture
def pod(fake_cluster: FakeCluster, tmp_path: Path) -> dict:
    """The environment that a platform gives a container with a web identity."""
    token = tmp_path / "identity"
    token.write_text("a.b.c\n")
    return {
        **fake_cluster.environment,
        "AWS_ROLE_ARN": ROLE,
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(token),
        "AWS_ROLE_SESSION_NAME": "pod-1",
    }


@pytest.fixture
def start_agent(tmp_path: Path) -> Iterator[Callable[..., Agent]]:
    """Yields start_agent(environment, *options), which returns an agent that has its first credentials.

    On teardown, asserts that no log contains a secret.
    """
    made: list[Agent] = []

    def start(environment: dict, *options: str) -> Agent:
        agent = Agent(tmp_path, environment, *options)
        made.append(agent)
        wait_for(agent.credentials, 60, "the first credentials")
        return agent

    yield start
    for agent in made:
        agent.process.kill()
        agent.process.wait()
        log = agent.log.read_text()
        assert "s3cr3t" not in log and "t0k3n" not in log and "pl41n" not in log


@pytest.fixture
def containers() -> Iterator[list]:
    """A list for the test's containers. Running ones are stopped when the test ends."""
    created: list = []
    yield created
    running = [container.process for container in created if container.process is not None]
    for process in running:
        process.terminate()
    for process in running:
        process.wait(60)
