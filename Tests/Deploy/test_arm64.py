"""Tests the only file with arm64-specific code, compiled for baseline ARMv8.0 and run in an emulator."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import pytest

from machine import run
from support.node import REPOSITORY

SOURCE = REPOSITORY / "Sources/Base/CChecksum"
# Prints the CRC register for every alignment and length. Every emulated CPU has the CRC extension, so WITHOUT_CRC hides
# it.
PROGRAM = r"""
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include "checksum.h"

unsigned long __real_getauxval(unsigned long type);
static unsigned long hidden;
unsigned long __wrap_getauxval(unsigned long type) { return __real_getauxval(type) & ~hidden; }

int main(int count, char **arguments) {
    if (getenv("WITHOUT_CRC")) hidden = HWCAP_CRC32;
    if (!checksum_has_crc32c()) return puts("tables") < 0;
    static unsigned char bytes[4096];
    size_t size = fread(bytes, 1, sizeof bytes, fopen(arguments[1], "rb"));
    for (size_t start = 0; start < 8; start++)
        for (size_t end = start; end <= size; end++) printf("%u\n", checksum_crc32c(~0u, bytes + start, end - start));
}
"""


def registers(content: bytes) -> list[int]:
    """Returns the CRC-32C register before the first byte and after each byte, as RFC 3720 defines it."""
    found = [0xFFFFFFFF]
    for byte in content:
        state = found[-1] ^ byte
        for _ in range(8):
            state = state >> 1 ^ 0x82F63B78 * (state & 1)
        found.append(state)
    return found


@pytest.mark.skipif(not shutil.which("qemu-aarch64"), reason="not installed: qemu-user")
def test_checksum_uses_crc_instructions_only_if_the_cpu_has_them(tmp_path: Path) -> None:
    assert registers(b"123456789")[-1] ^ 0xFFFFFFFF == 0xE3069283
    program = tmp_path / "program"
    content = random.Random(1).randbytes(1000)
    (tmp_path / "content").write_bytes(content)
    run(
        "clang",
        "--target=aarch64-linux-gnu",
        "-O2",
        "-Wall",
        "-Werror",
        "-static",
        "-fuse-ld=lld",
        "-Wl,--wrap=getauxval",
        f"-I{SOURCE}/include",
        "-o",
        program,
        SOURCE / "checksum.c",
        "-x",
        "c",
        "-",
        typed=PROGRAM,
    )
    emulated = ("qemu-aarch64", "-cpu", "cortex-a53", program, tmp_path / "content")
    assert run(*emulated).stdout.split() == [str(state) for start in range(8) for state in registers(content[start:])]
    assert run("env", "WITHOUT_CRC=1", *emulated).stdout == "tables\n"
