"""Checks that no Swift test can disturb another through the process that they share. ./Tests/lint runs this.

Tests run side by side in one process. The child of an exit test inherits the descriptors without O_CLOEXEC whose numbers
are below its own pipes, and any child holds all descriptors between fork and exec. So closing a descriptor may not free
its disk space, lock or port at once.

The body of an exit test has a process of its own, and may do anything. Every other match must be listed in
isolation.txt. The check reads text, and does not follow calls: it knows product code by the names below.

Also checks that no Python test sends SIGSTOP itself: the signal takes effect some time after the call, so the process
can still answer a request. The harness waits until the process has stopped.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LIST = "Tests/Checks/isolation.txt"

COMMENT_OR_STRING = re.compile(r'(?s)//[^\n]*|(#+)".*?"\1|""".*?"""|"(?:\\.|[^"\\\n])*"')
EXIT_TEST = re.compile(r"\bprocessExitsWith:[^{]*\{")
FUNCTION = r"(?:\b(?:Glibc|Foundation)\.|(?<![\w.])(?<!func ))"
ARGUMENTS = r"(?:[^()]|\([^()]*\))*?(?:\([^()]*?)?"
ISOLATE = "move the code into #expect(processExitsWith: .success) { ... }"
CHECKS = {
    "process": (
        rf"{FUNCTION}(?:umask|setrlimit|prlimit|f?chdir|chroot|(?:set|unset|put|clear)env|set(?:e|re|res)?[ug]id|prctl"
        r"|setlocale|mlockall|unshare)\(|\b(?:changeCurrentDirectoryPath|LoggingSystem\.bootstrap|ProcessHardening"
        r"|ProcessRestart|FileDescriptorBudget|LockedArena|ProgramMark)\b",
        f"the test uses a setting or a limit of the whole process; inject the value, or {ISOLATE}",
    ),
    "signal": (
        rf"{FUNCTION}(?:(?:signal|sigaction|sigprocmask|pthread_sigmask|kill|killpg|alarm)\(|raise\(SIG|waitpid\(-1)"
        r"|\b(?:makeSignalSource|ProcessEvents|CaughtSignals|Interruption)\b",
        f"a signal can reach other tests; {ISOLATE}",
    ),
    "descriptor": (
        rf"{FUNCTION}(?:(?:open|openat|socket|socketpair)\((?={ARGUMENTS}\b(?:O|SOCK)_)(?!{ARGUMENTS}_CLOEXEC)"
        r"|(?:creat|mkstemp|pipe|dup|dup2)\()|\bPipe\(",
        f"child processes inherit the descriptor; use O_CLOEXEC, or {ISOLATE}",
    ),
    "lock": (
        rf"{FUNCTION}(?:flock|lockf)\(|\b(?:F_(?:OFD_)?SETLKW?|DirectoryLock|SharedFolder\.withLock)\b",
        f"a child process can keep the lock; {ISOLATE}",
    ),
    "disk": (
        rf"{FUNCTION}mount\(|\bSmallDisk\.with\b",
        f"a child process can keep the space of a deleted file; {ISOLATE}",
    ),
    "port": (
        rf"\b(?:bind|start|listen)\({ARGUMENTS}\bport: (?!0\b|Int\b|ReservedPort\?)|(?:listenPort:|\.port =) (?!0\b)",
        f"the port may be in use; bind port 0, or take a ReservedPort and {ISOLATE}",
    ),
}

STOP_SIGNAL = re.compile(r"(?:-|-s |SIG)STOP\b")
PAUSE = "use the node's pause(), or pause_process() of harness.process, which wait until the process has stopped"


def read_tests(root: Path, suffix: str) -> dict[str, str]:
    return {str(path.relative_to(root)): path.read_text() for path in sorted(root.glob(f"Tests/**/*.{suffix}"))}


def stop_signals(sources: dict[str, str]) -> Iterator[str]:
    for path, source in sources.items():
        for number, line in enumerate(source.splitlines(), 1):
            if not path.startswith("Tests/Checks/") and STOP_SIGNAL.search(line.partition("# ")[0]):
                yield f"{path}:{number}: the test sends SIGSTOP; {PAUSE}"


def shared_code(source: str) -> str:
    """Removes comments, strings and the bodies of exit tests, and keeps the line numbers."""
    code = COMMENT_OR_STRING.sub(lambda match: "\n" * match[0].count("\n"), source)
    while exit_test := EXIT_TEST.search(code):
        end = exit_test.end()
        depth = 1
        while depth and end < len(code):
            depth += {"{": 1, "}": -1}.get(code[end], 0)
            end += 1
        code = code[: exit_test.start()] + "\n" * code.count("\n", exit_test.start(), end) + code[end:]
    return code


def unlisted_sharing(sources: dict[str, str], listing: str) -> Iterator[str]:
    entries = re.findall(r"(?m)^(\w+) (\S+) (\d+): \S", listing)
    allowed = {(check, name): int(count) for check, name, count in entries}
    for path, source in sources.items():
        code = shared_code(source)
        name = Path(path).name
        for check, (pattern, advice) in CHECKS.items():
            lines = [code.count("\n", 0, match.start()) + 1 for match in re.finditer(rf"\b(?:{pattern})", code)]
            if lines and len(lines) != allowed.pop((check, name), 0):
                yield f"{path}, lines {lines}: {advice}; or put '{check} {name} {len(lines)}: REASON' in {LIST}"
    for check, name in allowed:
        yield f"{LIST}: nothing matches '{check} {name}'; remove the entry"


if __name__ == "__main__":
    sharing = unlisted_sharing(read_tests(ROOT, "swift"), (ROOT / LIST).read_text())
    sys.exit("\n".join([*sharing, *stop_signals(read_tests(ROOT, "py"))]) or None)
