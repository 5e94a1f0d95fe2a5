"""A checkout switches between its quick and its optimized build, and nobody takes one for the other."""

import lzma
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.marks import LONG
from support.node import REPOSITORY, executable, plain_environment

pytestmark = pytest.mark.about("kernel", "dev")

QUICK_EXECUTABLE = "#!/bin/sh\necho 1.0.0\necho 'This is a quick build.' >&2\n"
# Stands in for the compiler. Like SwiftPM, it puts the products into a folder to which `release` links.
SWIFT = """#!/bin/bash -e
[[ ! -e broken ]]
while [[ "$1" != --scratch-path ]]; do shift; done
mkdir -p "$2/triple/release"
ln -sfT triple/release "$2/release"
cp --update "$PRODUCT" "$2/release/conclave"
"""


def script(path, text):
    path.write_text(text)
    path.chmod(0o755)
    return path


def test_only_a_quick_build_says_that_it_is_one(own_node):
    # Only a quick build has the switch for planted mistakes, whose name is in its reflection data.
    is_quick = b"\0plantedFault\0" in Path(executable()).read_bytes()
    done = subprocess.run([executable(), "--version"], capture_output=True, text=True, check=True)
    assert re.fullmatch(r"\d+\.\d+\.\d+\n", done.stdout)
    assert re.fullmatch(r".*quick build.*--release.*\n" if is_quick else "", done.stderr)
    assert own_node.log.read_text().count("quick build") == is_quick


@pytest.mark.parametrize(
    "command",
    [
        "CONCLAVE_BINARY=./quick $ROOT/Deploy/build dist",
        "CONCLAVE_BINARY=./quick $ROOT/Benchmarks/run",
        "CONCLAVE_BINARY=/bin/true $ROOT/Benchmarks/run --beside quick",
        "CONCLAVE_BINARY=/bin/true $ROOT/Benchmarks/run --instructions quick.xz",
    ],
)
def test_packages_and_benchmarks_refuse_a_quick_build(tmp_path, command):
    script(tmp_path / "quick", QUICK_EXECUTABLE)
    (tmp_path / "quick.xz").write_bytes(lzma.compress(QUICK_EXECUTABLE.encode()))
    done = subprocess.run(
        ["bash", "-c", command.replace("$ROOT", '"$0"'), REPOSITORY],
        cwd=tmp_path,
        env=plain_environment(),
        capture_output=True,
        text=True,
    )
    assert done.returncode != 0 and "is a quick build" in done.stderr
    assert not (tmp_path / "dist").exists()


@pytest.mark.parametrize("command", ["swift_build quick", "swift_build optimized", "swift_quick test", "Tests/fuzz 1"])
def test_every_build_with_flags_of_ours_pins_the_build_system(tmp_path, command):
    (tmp_path / "Tests").mkdir()
    shutil.copy(REPOSITORY / "Tests/fuzz", tmp_path / "Tests")
    shutil.copytree(REPOSITORY / "Cluster", tmp_path / "Cluster", ignore=shutil.ignore_patterns("harness"))
    script(tmp_path / "swift", '#!/bin/sh\necho "$*" >"${0%/*}/arguments"; exit 1\n')
    environment = plain_environment()
    environment["PATH"] = f"{tmp_path}:{environment['PATH']}"
    subprocess.run(["bash", "-c", f"source Cluster/lib.sh; {command}"], cwd=tmp_path, env=environment)
    assert " --build-system native " in (tmp_path / "arguments").read_text()


@pytest.fixture
def shell(tmp_path, dev_ports):
    """Runs commands in a checkout whose builds copy the executable under test."""
    shutil.copytree(REPOSITORY / "Cluster", tmp_path / "Cluster")
    (tmp_path / "Tests").symlink_to(REPOSITORY / "Tests")
    script(tmp_path / "swift", SWIFT)
    environment = plain_environment(CONCLAVE_VENV=sys.prefix, PRODUCT=executable())
    environment["PATH"] = f"{tmp_path}:{environment['PATH']}"

    def run(command, fails=False):
        done = subprocess.run(["bash", "-ec", command], cwd=tmp_path, env=environment, capture_output=True, text=True)
        assert (done.returncode != 0) == fails, done.stdout + done.stderr
        return done.stdout + done.stderr

    yield run
    run("./Cluster/down")


@LONG
@pytest.mark.timeout(600)
def test_quick_release_and_quick_again_in_one_checkout(shell, tmp_path):
    def builds_in_use():
        """Of the path that scripts call, the node and the runner."""
        pids = [int(file.read_text()) for file in tmp_path.glob(".conclave/*/*/pid")]
        paths = [Path(f"/proc/{pid}/cmdline").read_text().partition("\0")[0] for pid in pids]
        return [Path(path).resolve().parents[2].name for path in (tmp_path / ".build/release/conclave", *paths)]

    def conclave(arguments):
        return shell(f"source .conclave/env; printf kept | .build/release/conclave {arguments}")

    shell("./Cluster/up --nodes 1")
    conclave("secret set mine")
    shell("touch broken; ./Cluster/up --release", fails=True)
    shell("rm broken")
    for option, chosen, other in (
        ("", "quick", "optimized"),
        ("--release", "optimized", "quick"),
        ("", "optimized", "quick"),
        ("--quick", "quick", "optimized"),
    ):
        assert ("restarts with" in shell(f"./Cluster/up {option}")) == bool(option)
        # The build of another script changes nothing.
        shell(f"source Cluster/lib.sh; use_build {other}; build_executables")
        assert builds_in_use() == [chosen] * 3
        assert conclave("secret get mine") == "kept"

    assert "either" in shell("./Cluster/up --quick --release", fails=True)
    assert "CONCLAVE_BINARY" in shell("CONCLAVE_BINARY=/bin/true ./Cluster/up --release", fails=True)
