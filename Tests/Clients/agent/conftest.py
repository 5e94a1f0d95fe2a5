"""Fixtures for the tests of the agent and of templates."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any, Callable

import pytest

from support.agent import FakeCluster, put
from support.node import MARKER, Node, executable, new_name
from support.templates import Run, fill_template
from support.waiting import wait_for


@pytest.fixture
def sample_secrets(fake_cluster: FakeCluster) -> None:
    put(fake_cluster, "x", "pl41n-x")
    put(fake_cluster, "y", "pl41n-y")


@pytest.fixture
def conclave(node: Node, tmp_path: Path) -> Run:
    def run(
        *words: object, input: bytes = b"", status: int = 0, stdout: int = subprocess.PIPE, **variables: str
    ) -> subprocess.CompletedProcess:
        done = subprocess.run(
            [executable(), *map(str, words)],
            env={**node.client_environment(), **variables},
            cwd=tmp_path,
            input=input,
            stdout=stdout,
            stderr=subprocess.PIPE,
            timeout=60,
        )
        assert MARKER.encode() not in done.stderr
        assert done.returncode == status, done.stderr
        assert status == 0 or not done.stdout
        return done

    return run


@pytest.fixture
def make_secret(sm: Any) -> Callable[[Any], str]:
    """Returns `make_secret(value)`, which creates a secret and returns its name."""

    def make(value: Any) -> str:
        member = (
            {"SecretBinary": value}
            if isinstance(value, bytes)
            else {"SecretString": value if isinstance(value, str) else json.dumps(value)}
        )
        return sm.create_secret(Name=new_name(), **member)["Name"]

    return make


@pytest.fixture(scope="module")
def secret_names() -> dict[str, str]:
    """The secrets that `render_values` has created for this module, by value."""
    return {}


@pytest.fixture
def render_values(start_agent, node: Node, make_secret, values: list[str], secret_names: dict, tmp_path: Path):
    """Returns `render_values(*texts)`, which gives for each text its results by value, without the refused values.

    VALUE stands for a placeholder with `filters`, the results' names end with `extension`, and the test's module defines
    the fixture `values`. One agent renders them all, since `conclave render` stops at the first refusal.
    """

    def render(*texts: str, filters: str = "", extension: str = ".out") -> list[dict[str, str]]:
        # Whole secrets, since the agent holds back every file with a member of a secret if one is refused.
        for value in set(values) - set(secret_names):
            secret_names[value] = make_secret(value)
        outputs = {}
        for text in texts:
            template = text.replace("VALUE", f"{{{{secret:NAME{filters}}}}}")
            for value in values:
                path = outputs[text, value] = tmp_path / f"{len(outputs)}{extension}"
                path.with_suffix(".in").write_bytes(fill_template(template, secret_names[value]))
        options = [f"--template={path.with_suffix('.in')}={path}" for path in outputs.values()]
        agent = start_agent(node.client_environment(), *options)

        def is_done() -> bool:
            log = agent.log.read_text()
            assert "cannot use a template" not in log
            return all(path.exists() or f"/{path.stem}.in': the value of" in log for path in outputs.values())

        wait_for(is_done, 60, "a file or a refusal for each template")
        assert agent.stop() == 0
        return [
            {value: outputs[text, value].read_bytes().decode() for value in values if outputs[text, value].exists()}
            for text in texts
        ]

    return render
