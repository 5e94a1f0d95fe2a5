"""Fixtures: a node for the whole session, nodes of a test's own, and clients.

With --cluster the tests of the API meet three nodes in place of the one, and nodes are killed and come back underneath.
"""
from __future__ import annotations

import fcntl
import itertools
import os
import shutil
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Callable, Iterator, Union

import pytest

from support.cluster import Cluster, Crashes
from support.marks import IS_LONG, shard_of_name
from support.node import MARKER, Node, new_name, new_token, new_value
from support.programs import programs_folder
from support.stored_cases import StoredCase, open_case

# The folder of the node that outlives a file.
SHARED = "session-node"
# The number of failures before the previous file began, and the folders that it made.
PREVIOUS_FILE = pytest.StashKey[tuple[int, set[Path]]]()
# What holds whichever node answers. The other files are about one process: its sockets, its files, its stops.
QUICK_API = {f"test_{part}.py" for part in ("batch", "delete_restore", "labels")}
API = QUICK_API | {f"test_{part}.py" for part in ("caching", "create", "errors", "list", "policies", "refused_operations", "tags", "values")}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--cluster", action="store_true", help="only the tests of the API, against three nodes that are killed and come back")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """pytest does not ask about a file that is named on the command line, so that runs even if it is slow."""
    number, count = config.option.slice or (0, 1)
    files = API if IS_LONG or shard_of_name(collection_path.name, count) == number else QUICK_API
    return True if config.getoption("--cluster") and collection_path.is_file() and collection_path.name not in files else None


def pytest_collection_modifyitems(config: pytest.Config, items: list) -> None:
    def is_chosen(item: pytest.Item) -> bool:
        return not config.getoption("--cluster") or (item.path.name in API and "make_node" not in item.fixturenames)

    config.hook.pytest_deselected(items=[item for item in items if not is_chosen(item)])
    items[:] = filter(is_chosen, items)


@pytest.fixture(scope="session")
def node(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Union[Node, Cluster]]:
    """The node that ordinary tests share, or the cluster. At its end no value of any test may be in its files."""
    directory = tmp_path_factory.mktemp(SHARED, numbered=False)
    if request.config.getoption("--cluster"):
        cluster = Cluster(directory)
        request.addfinalizer(cluster.end)
        crashes = Crashes(cluster.start())
        crashes.start()
        yield cluster
        crashes.end()
        nodes = cluster.nodes
    else:
        made = Node(directory)
        request.addfinalizer(made.end)
        made.init()
        yield made.start()
        nodes = [made]
    for one in nodes:
        status = one.stop()
        assert status == 0, f"SIGTERM must end the node with status 0, not {status}:\n{one.log_tail()}"
    for path in directory.rglob("*"):
        assert not path.is_file() or MARKER.encode() not in path.read_bytes(), f"a secret value is in {path}"


@pytest.fixture
def stored_case(tmp_path: Path) -> Iterator[Callable[[str], StoredCase]]:
    """Opens a case of `releases/cases` by its name. Its nodes are gone after the test."""
    with ExitStack() as stack:
        yield lambda name: stack.enter_context(open_case(name, tmp_path / name))


@pytest.fixture
def make_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Node]]:
    """Makes nodes of the test's own, initialised; they are gone after the test."""
    made: list = []

    def make(directory: Any = None, **options: Any) -> Node:
        fresh = Node(directory or tmp_path_factory.mktemp("node"), **options)
        made.append(fresh)
        fresh.init()
        return fresh

    yield make
    for one in made:
        one.end()


@pytest.fixture(scope="module", autouse=True)
def folders_of_a_passed_file_are_removed(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Each node reserves 64 MiB for its log, and pytest would keep hundreds of them: to the end of the run, and after any failure.

    The next file removes the folders, because pytest counts a failed teardown only after this fixture has ended."""
    session, base = request.session, tmp_path_factory.getbasetemp()
    failures, folders = session.stash.get(PREVIOUS_FILE, (0, set()))
    if session.testsfailed == failures:
        for folder in folders:
            shutil.rmtree(folder, ignore_errors=True)
    earlier, failures = set(base.iterdir()), session.testsfailed
    yield
    session.stash[PREVIOUS_FILE] = failures, set(base.iterdir()) - earlier - {base / SHARED}


@pytest.fixture
def dev_ports() -> Iterator[None]:
    """Lets one test at a time run `conclave dev`, which takes the lowest free ports: also those of another test's stopped node."""
    with open(programs_folder() / "dev-ports.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@pytest.fixture
def own_node(make_node: Callable[..., Node]) -> Node:
    """A started node that no other test touches."""
    return make_node().start()


@pytest.fixture(autouse=True)
def the_shared_node_still_serves(request: pytest.FixtureRequest) -> Iterator[None]:
    """After every test that had the shared node it must still answer."""
    yield
    if "node" in request.fixturenames:
        request.getfixturevalue("node").still_serves()


@pytest.fixture
def sm(node: Node) -> Any:
    """boto3, as users have it, without retries."""
    return node.client()


@pytest.fixture
def raw(node: Node) -> Any:
    """boto3 that lets everything through to the server."""
    return node.client(check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_name()


@pytest.fixture
def value() -> str:
    return new_value()


@pytest.fixture
def tokens() -> Iterator[str]:
    """Fresh ClientRequestTokens: next(tokens)."""
    return (new_token() for _ in itertools.count())


@pytest.fixture
def secret(sm: Any, name: str, value: str) -> dict:
    """A secret with one string version: what CreateSecret answered."""
    return sm.create_secret(Name=name, SecretString=value)


@pytest.fixture
def memory_stays(node: Node) -> Iterator[None]:
    """No input of the test may make the node keep much memory (values and buffers of the test included)."""
    before = node.memory()
    yield
    assert node.memory() - before < 96 * 1024 * 1024, "memory grew"


@pytest.fixture
def read(node: Node, secret: dict) -> Callable[..., Any]:
    """Makes a signed GetSecretValue, with any options of the signer."""

    def make(**options: Any) -> Any:
        return node.sign("GetSecretValue", {"SecretId": secret["Name"]}, **options)

    return make


def pytest_report_header() -> str:
    from support.node import executable

    try:
        return f"conclave: {os.path.relpath(executable(), Path(__file__).parents[2])}"
    except FileNotFoundError as error:
        return str(error)
