"""Finds rows and pages in a node's LMDB file, and damages them."""

from __future__ import annotations

import os
import random
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

PAGE_BYTES = 4096
HEADER_BYTES = 16
NO_PAGE = 2**64 - 1
# Offsets in a meta page: the root page of the table catalog, and the commit number.
CATALOG_ROOT = 128
COMMIT = 144
BRANCH_FLAG = 1
OVERFLOW_FLAG = 1


@dataclass(frozen=True)
class Row:
    """A key-value pair in the file. Offsets are relative to the start of the file."""

    key: bytes
    key_offset: int
    value_offset: int
    value_bytes: int

    @property
    def page(self) -> int:
        return self.key_offset // PAGE_BYTES


class StateFile:
    """A view of the last commit at the time the file was read. Changes are written to the file itself, even under a
    running node.
    """

    def __init__(self, data: Path) -> None:
        self.path = data / "state" / "data.mdb"
        self.content = self.path.read_bytes()
        meta = max((0, PAGE_BYTES), key=lambda start: self._number(start + COMMIT))
        # The B-tree pages of each table, by table name. The catalog has the empty name.
        self.pages: dict[str, list[int]] = {"": []}
        self.rows: dict[str, list[Row]] = {}
        for entry in self._walk(self._number(meta + CATALOG_ROOT), self.pages[""]):
            name = entry.key.decode()
            self.rows[name] = list(self._walk(self._number(entry.value_offset + 40), self.pages.setdefault(name, [])))

    def _number(self, offset: int) -> int:
        return int.from_bytes(self.content[offset : offset + 8], "little")

    def _walk(self, page: int, pages: list[int]) -> Iterator[Row]:
        if page == NO_PAGE:
            return
        pages.append(page)
        start = page * PAGE_BYTES
        flags, lower = struct.unpack_from("<HH", self.content, start + 10)
        for offset in struct.unpack_from(f"<{(lower - HEADER_BYTES) // 2}H", self.content, start + HEADER_BYTES):
            number, node_flags, key_bytes = struct.unpack_from("<IHH", self.content, start + offset)
            key = start + offset + 8
            if flags & BRANCH_FLAG:
                yield from self._walk(number, pages)
                continue
            value = (
                self._number(key + key_bytes) * PAGE_BYTES + HEADER_BYTES
                if node_flags & OVERFLOW_FLAG
                else key + key_bytes
            )
            yield Row(self.content[key : key + key_bytes], key, value, number)

    def row(self, table: str, part: bytes = b"") -> Row:
        """The first row whose key contains `part`."""
        return next(row for row in self.rows[table] if part in row.key)

    def write(self, offset: int, content: bytes) -> None:
        descriptor = os.open(self.path, os.O_WRONLY)
        try:
            os.pwrite(descriptor, content, offset)
        finally:
            os.close(descriptor)

    def flip(self, offset: int, bit: int = 0) -> None:
        self.write(offset, bytes([self.content[offset] ^ 1 << bit]))

    def flip_key(self, row: Row, bit: int = 0) -> None:
        self.flip(row.key_offset + len(row.key) - 1, bit)

    def corrupt_value(self, row: Row) -> None:
        """Inverts the value's last four bytes, since a salvage could correct a single flipped bit."""
        end = row.value_offset + row.value_bytes
        self.write(end - 4, bytes(byte ^ 0xFF for byte in self.content[end - 4 : end]))

    def zero(self, page: int) -> None:
        self.write(page * PAGE_BYTES, bytes(PAGE_BYTES))

    def damage_at_random(self, rng: random.Random) -> str:
        """Flips a bit in a key, a value or a page header, or zeroes a page. Returns a description of the damage."""
        table = rng.choice(sorted(name for name, pages in self.pages.items() if pages))
        page = rng.choice(self.pages[table])
        kind = rng.choice(["key", "value", "header", "zeroes"] if table else ["header", "zeroes"])
        if kind == "zeroes":
            self.zero(page)
        elif kind == "header":
            self.flip(page * PAGE_BYTES + rng.randrange(10, HEADER_BYTES + 2), rng.randrange(8))
        else:
            row = rng.choice(self.rows[table])
            start, count = (row.key_offset, len(row.key)) if kind == "key" else (row.value_offset, row.value_bytes)
            self.flip(start + rng.randrange(count), rng.randrange(8))
        return f"{kind} in {table or 'the list of tables'}"
