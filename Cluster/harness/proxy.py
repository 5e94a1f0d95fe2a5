"""TCP proxies between nodes on loopback. What a link holds back is delivered when it is healed, as a network that
retransmits would.

A node advertises its proxy's address, so all nodes dial the same one; who dials is told by the process that owns the other end of
the connection.
"""
from __future__ import annotations

import asyncio
import functools
import os
import random
import subprocess
import threading
from contextlib import suppress
from typing import Callable, Coroutine, Iterable, Optional, TypeVar

T = TypeVar("T")

CHUNK_BYTES = 64 * 1024
# Of a slow link: how long each piece takes, and how many connections break at one.
SLOW_SECONDS, BREAKS = 0.2, 0.02
# The caller's slot if the nodes hide their sockets. It matches every cut, so that no partition is without effect.
ANY_NODE = -1


@functools.cache
def inspectable_prefix() -> list[str]:
    """The start of a command that runs a node so that we can list its sockets; empty for root, and where that is impossible.
    A node hides them from everybody but root and the owner of its user namespace."""
    prefix = ["unshare", "--map-root-user"]
    return prefix if os.geteuid() != 0 and subprocess.run([*prefix, "true"], capture_output=True).returncode == 0 else []


class LinkProxies:
    """One proxy per slot, on an event loop in a thread of its own. All methods may be called from any thread."""

    def __init__(self, delay_seconds: float = 0, source: Optional[str] = None) -> None:
        """`delay_seconds`: the latency of every link in each direction. It does not limit the bandwidth.
        `source`: the address from which the proxies connect."""
        self._source = (source, 0) if source else None
        self._delay_seconds = delay_seconds
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="proxies", daemon=True)
        self._thread.start()
        self._cut: set[tuple[int, int]] = set()
        # The cut links that have held something back since they were last healed.
        self.held: set[tuple[Optional[int], Optional[int]]] = set()
        self._slow: set[tuple[int, int]] = set()
        self._refused: set[tuple[int, int]] = set()
        # The slots that have lost a connection to a refusal since the last healing.
        self.refused_callers: set[Optional[int]] = set()
        # The caller's end of each open connection, with the slots of the caller and the called node.
        self._connections: dict[asyncio.StreamWriter, tuple[Optional[int], int]] = {}
        self._changed = self._run(self._new_event())
        self._slots: dict[int, int] = {}
        self._servers: list[asyncio.AbstractServer] = []

    @staticmethod
    async def _new_event() -> asyncio.Event:
        return asyncio.Event()

    def _run(self, work: Coroutine[None, None, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(10)

    def add(self, slot: int, target: str) -> str:
        """The address to dial instead of `target`."""
        return self._run(self._listen(slot, target))

    def belongs(self, pid: int, slot: int) -> None:
        self._slots[pid] = slot

    def cut(self, links: Iterable[tuple[int, int]]) -> None:
        self._cut = self._cut | set(links)

    def reconnect(self, links: Iterable[tuple[int, int]]) -> None:
        """Ends the cut of these links only."""
        self._cut = self._cut - set(links)
        self.held &= self._cut
        self._loop.call_soon_threadsafe(self._wake)

    def slow(self, links: Iterable[tuple[int, int]]) -> None:
        """What is lost on a bad link is sent again, so that it comes late; or the connection breaks."""
        self._slow = self._slow | set(links)

    def refuse(self, links: Iterable[tuple[int, int]]) -> None:
        """Closes the connections that the first slot of a link has made to the second, and each new one."""
        self._refused = self._refused | set(links)
        self._loop.call_soon_threadsafe(self._close_refused)

    def _close_refused(self) -> None:
        for writer, link in self._connections.items():
            if link in self._refused:
                self.refused_callers.add(link[0])
                writer.close()

    def heal(self, still_cut: Iterable[tuple[int, int]] = ()) -> None:
        self._cut, self._slow, self._refused = set(still_cut), set(), set()
        self.held, self.refused_callers = set(), set()
        self._loop.call_soon_threadsafe(self._wake)

    def stop(self) -> None:
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(10)

    def _wake(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    async def _close(self) -> None:
        for server in self._servers:
            server.close()
        for task in asyncio.all_tasks(self._loop) - {asyncio.current_task()}:
            task.cancel()

    async def _listen(self, slot: int, target: str) -> str:
        host, _, port = target.rpartition(":")

        async def accepted(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            caller = self._caller(writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1])
            self._connections[writer] = (caller, slot)
            self._close_refused()
            # `stop` cancels open connections, and asyncio would log a traceback for each.
            with suppress(asyncio.CancelledError):
                await self._join(caller, slot, reader, writer, host, int(port))
            del self._connections[writer]

        server = await asyncio.start_server(accepted, "127.0.0.1", 0)
        self._servers.append(server)
        return f"127.0.0.1:{server.sockets[0].getsockname()[1]}"

    async def _join(
        self, caller: Optional[int], slot: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, host: str, port: int
    ) -> None:
        await self._open((caller, slot))
        try:
            inner_reader, inner_writer = await asyncio.open_connection(host, port, local_addr=self._source)
        except OSError:
            writer.close()
            return
        there = asyncio.ensure_future(self._pump((caller, slot), reader, inner_writer))
        back = asyncio.ensure_future(self._pump((slot, caller), inner_reader, writer))
        await asyncio.wait({there, back})

    async def _pump(self, link: tuple[Optional[int], Optional[int]], reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while True:
                data = await reader.read(CHUNK_BYTES)
                # An end of the stream is held back as well: the other side learns nothing of it.
                await self._open(link)
                if not data or (link in self._slow and random.random() < BREAKS):
                    break
                self._after_delay(writer.write, data)
                await writer.drain()
        except OSError:
            pass
        finally:
            self._after_delay(writer.close)

    def _after_delay(self, action: Callable[..., None], *arguments: bytes) -> None:
        if self._delay_seconds:
            self._loop.call_later(self._delay_seconds, action, *arguments)
        else:
            action(*arguments)

    async def _open(self, link: tuple[Optional[int], Optional[int]]) -> None:
        """Returns when the link lets something through."""
        if link in self._slow:
            await asyncio.sleep(SLOW_SECONDS)
        while any(link[0] in (source, ANY_NODE) and link[1] in (target, ANY_NODE) for source, target in self._cut):
            self.held.add(link)
            await self._changed.wait()

    def _caller(self, port: int, dialled: int) -> Optional[int]:
        """The slot whose process has this port as its own end."""
        # The kernel's list can skip a line while other sockets come and go.
        inode = socket_inode(port, dialled) or socket_inode(port, dialled)
        if inode is None:
            return None
        unknown = None
        for pid, slot in list(self._slots.items()):
            try:
                if owns(pid, inode):
                    return slot
            except PermissionError:
                unknown = ANY_NODE
        return unknown


def socket_inode(port: int, dialled: int) -> Optional[str]:
    """Of the connected IPv4 socket on 127.0.0.1 with these ends. Connections to other ports can have the same local port."""
    ends = f" 0100007F:{port:04X} 0100007F:{dialled:04X} "
    with open("/proc/net/tcp") as sockets:
        return next((line.split()[9] for line in sockets if ends in line), None)


def owns(pid: int, inode: str) -> bool:
    try:
        descriptors = os.listdir(f"/proc/{pid}/fd")
    except (FileNotFoundError, ProcessLookupError):
        return False
    for descriptor in descriptors:
        try:
            if os.readlink(f"/proc/{pid}/fd/{descriptor}") == f"socket:[{inode}]":
                return True
        except OSError:
            continue
    return False
