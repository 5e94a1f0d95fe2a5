"""Makes a node's syncs fail or hang, by a preloaded library."""

from __future__ import annotations

import subprocess
from pathlib import Path


def failing_syncs(path_part: str, trigger: Path, seconds: int | None = None) -> dict[str, str]:
    """The environment for a node whose syncs of matching files fail, or take `seconds`, while `trigger` exists."""
    library = trigger.with_name("failing_sync.so")
    if not library.exists():
        subprocess.run(
            ["gcc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("failing_sync.c")], check=True
        )
    delay = {"FAILING_SYNC_SECONDS": str(seconds)} if seconds else {}
    return {"LD_PRELOAD": str(library), "FAILING_SYNC_PATH": path_part, "FAILING_SYNC_TRIGGER": str(trigger), **delay}
