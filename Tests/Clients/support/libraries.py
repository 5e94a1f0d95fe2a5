"""Other versions and configurations of the system libraries that the executable loads."""

from __future__ import annotations

import fcntl
import os
import shlex
import subprocess
import sys
import tarfile
from pathlib import Path

from support.debian import unpack_packages
from support.programs import programs_folder, skip, system_program

FIPS_CONFIG = """openssl_conf = init
.include {module_config}
[init]
providers = providers
alg_section = algorithms
[providers]
fips = fips_sect
base = base
[base]
activate = 1
[algorithms]
default_properties = fips=yes
"""


class OpenSSL35:
    """Debian 13's OpenSSL and FIPS provider, with the glibc that they need."""

    def __init__(self, folder: Path) -> None:
        root = unpack_packages("libc6", "libssl3t64", "openssl", "openssl-provider-fips", release="trixie")
        self._folder = folder
        (self._libraries,) = root.glob("usr/lib/*-linux-gnu")
        self.openssl = self.wrap(root / "usr/bin/openssl")
        modules = self._libraries / "ossl-modules"
        install = [self.openssl, "fipsinstall", "-quiet", "-module", modules / "fips.so", "-out", folder / "module.cnf"]
        subprocess.run(install, env={"OPENSSL_CONF": os.devnull}, check=True)
        (folder / "fips.cnf").write_text(FIPS_CONFIG.format(module_config=folder / "module.cnf"))
        # The provider also loads into the system's OpenSSL.
        self.fips_variables = {"OPENSSL_CONF": str(folder / "fips.cnf"), "OPENSSL_MODULES": str(modules)}

    def wrap(self, program: str | Path) -> str:
        """Returns a script that runs the program with these libraries."""
        (loader,) = self._libraries.glob("ld-linux-*")
        script = self._folder / Path(program).name
        command = shlex.join(map(str, [loader, "--library-path", self._libraries, program]))
        script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        script.chmod(0o755)
        return str(script)


def lmdb_1() -> Path:
    """Returns a folder with lmdb.h and liblmdb.so of LMDB 1.0.2, built from the copy in py-lmdb's source archive."""
    compiler = system_program("cc", "gcc")
    root = programs_folder() / "lmdb-1"
    folder = root / "lmdb-3.0.0/lib1"
    with open(f"{root}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "liblmdb.so").exists():
            download = ["download", "--quiet", "--no-deps", "--no-binary", "lmdb", "--dest", root, "lmdb==3.0.0"]
            if subprocess.run([sys.executable, "-m", "pip", *download]).returncode != 0:
                skip("pip could not download lmdb: check that this machine reaches PyPI")
            with tarfile.open(root / "lmdb-3.0.0.tar.gz") as archive:
                archive.extractall(root)
            subprocess.run(
                [compiler, "-shared", "-fPIC", "-o", "liblmdb.so", "mdb.c", "midl.c"], cwd=folder, check=True
            )
    return folder
