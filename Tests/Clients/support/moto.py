"""moto's server, which stands in for AWS as the source of an import."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.certificates import Authority
from support.node import START_SECONDS, plain_environment
from support.waiting import wait_for


@contextmanager
def moto_server(folder: Path) -> Iterator[tuple[str, str]]:
    """Starts the server. Yields its endpoint and the path of its CA certificate."""
    authority = Authority(folder)
    log = folder / "moto.log"
    certificate, key = authority.issue()
    command = [
        sys.executable,
        "-m",
        "moto.server",
        "-H",
        "127.0.0.1",
        "-p",
        "0",
        "-c",
        str(certificate),
        "-k",
        str(key),
    ]
    with (
        open(log, "w") as output,
        subprocess.Popen(command, env=plain_environment(), stdout=output, stderr=output) as server,
    ):
        try:
            found = wait_for(
                lambda: re.search(r"https://127\.0\.0\.1:\d+", log.read_text()),
                START_SECONDS,
                "moto to listen",
                every=0.1,
            )
            yield found[0], str(authority.file)
        finally:
            server.kill()
