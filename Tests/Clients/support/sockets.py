"""Holds many connections open."""

from __future__ import annotations

import resource
import select
import socket

import pytest


def require_open_files(count: int) -> None:
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    if files_max < count:
        pytest.skip(f"needs {count} open files: raise ulimit -Hn")


def is_closed_by_peer(connection: socket.socket) -> bool:
    """Neither waits nor reads."""
    poll = select.poll()
    poll.register(connection, select.POLLRDHUP)
    return bool(poll.poll(0))
