"""Helpers for the tests of templates."""

from __future__ import annotations

import subprocess
from typing import Callable

Run = Callable[..., subprocess.CompletedProcess]


def fill_template(text: str, name: str) -> bytes:
    return text.replace("NAME", name).encode()
