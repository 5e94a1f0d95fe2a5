"""Lists, reads and damages the files of a data directory."""

from __future__ import annotations

import os
import random
import struct
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from support.node import Node

# See SegmentHeader.swift and Record.swift.
SEGMENT_HEADER_BYTES = 12_288
RECORD_HEADER_BYTES = 40
COMMAND_RECORD = 2

SCAN_ATTEMPTS = 20


def list_files(*places: Path) -> set[Path]:
    """The regular files among `places` and anywhere below them."""
    paths = [Path(folder, name) for place in places for folder, _, names in os.walk(place) for name in names]
    return {path for path in (*places, *paths) if path.is_file()}


def read_files(*places: Path) -> Iterator[tuple[Path, bytes]]:
    """Yields each file in `places` with its content. A running node renames its files, so the scan starts again if one
    has vanished.
    """
    for _ in range(SCAN_ATTEMPTS):
        paths = sorted(list_files(*places))
        assert paths, f"there is no file in {places}"
        with suppress(FileNotFoundError):
            yield from ((path, path.read_bytes()) for path in paths)
            return
    raise AssertionError(f"a file in {places} vanished during each of {SCAN_ATTEMPTS} scans")


def files_containing(text: bytes, *places: Path) -> list[Path]:
    return [path for path, content in read_files(*places) if text in content]


def data_files(node: Node) -> list[str]:
    """The paths of all files with content, relative to the data directory. Files that are being written are omitted."""
    paths = (path for path in list_files(node.data) if ".partial" not in path.name)
    return sorted(str(path.relative_to(node.data)) for path in paths if path.stat().st_size)


def damage_byte(path: Path, offset: int, mask: int = 1) -> None:
    """Changes a byte as a failing disk would, without changing the modification time."""
    before = path.stat()
    with path.open("r+b", buffering=0) as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ mask]), offset)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def damage_random_byte(path: Path, rng: random.Random) -> tuple[int, int]:
    """Damages a byte before the file's preallocated zeros. Returns the offset and the mask."""
    offset = rng.randrange(len(path.read_bytes().rstrip(b"\0")) or path.stat().st_size)
    mask = rng.choice([1 << rng.randrange(8), rng.randrange(1, 256)])
    damage_byte(path, offset, mask)
    return offset, mask


def damage_command(node: Node, number: int) -> None:
    """Flips a bit in the payload of a command in the newest file of the log. -1 is the last command."""
    path = max((node.data / "log").glob("*.wal"))
    content = path.read_bytes()
    payloads = []
    offset = SEGMENT_HEADER_BYTES
    while content[offset + 4]:
        length, kind = struct.unpack_from("<IB", content, offset)
        if kind == COMMAND_RECORD:
            payloads.append(offset + RECORD_HEADER_BYTES)
        offset += RECORD_HEADER_BYTES + (length + 7) // 8 * 8
    damage_byte(path, payloads[number] + 20)
