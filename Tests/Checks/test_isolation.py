"""Tests that isolation.py reports each kind of state that Swift tests share. ./Tests/lint runs this."""

from __future__ import annotations

import unittest

from isolation import CHECKS, stop_signals, unlisted_sharing

SHARING = {
    "process": [
        "let old = umask(0)",
        "Glibc.setrlimit(resource, &limit)",
        'setenv("A", "b", 1)',
        "FileManager.default.changeCurrentDirectoryPath(path)",
        "ProcessHardening.apply()",
    ],
    "signal": ["signal(SIGPIPE, SIG_IGN)", "raise(SIGTERM)", "kill(getpid(), SIGHUP)", "ProcessEvents()"],
    "descriptor": ["open(\n    path(of: 1), O_RDONLY)", "socket(AF_INET, CInt(SOCK_STREAM.rawValue), 0)", "Pipe()"],
    "lock": ["flock(descriptor, LOCK_EX)", "DirectoryLock.acquire(in: path)"],
    "disk": ['mount("tmpfs", path, "tmpfs", 0, "")', "SmallDisk.with(byteCount: 1) { _ in }"],
    "port": ['server.bind(host: "::1", port: 8443)', "TestNode.start(2, port: old.port)", "$0.port = 8443"],
}
HARMLESS = [
    "open(path(of: 1), O_RDONLY | O_CLOEXEC)",
    "socket(AF_INET, CInt(SOCK_STREAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)",
    "try open(sealed)",
    "semaphore.signal()",
    "func kill() {}",
    'server.bind(host: "::1", port: 0)',
    'run("umask(0)") // umask(0)',
]


def problems(code: str, listing: str = "") -> list[str]:
    return list(unlisted_sharing({"Tests/A.swift": code}, listing))


class IsolationTests(unittest.TestCase):
    def test_each_use_must_be_isolated_or_listed_with_a_reason(self) -> None:
        for check in CHECKS:
            for code in SHARING[check]:
                with self.subTest(code):
                    self.assertEqual(len(problems(code)), 1)
                    self.assertEqual(len(problems(code, f"{check} A.swift 1: ")), 1)
                    self.assertEqual(len(problems(f"{code}\n{code}", f"{check} A.swift 1: reason")), 1)
                    self.assertEqual(problems(code, f"{check} A.swift 1: reason"), [])
                    self.assertEqual(problems(f"#expect(processExitsWith: .success) {{ do {{}}\n{code} }}"), [])

    def test_harmless_code_passes(self) -> None:
        self.assertEqual(problems("\n".join(HARMLESS)), [])

    def test_code_after_an_exit_test_is_reported_with_its_line(self) -> None:
        (problem,) = problems('#expect(processExitsWith: .signal(SIGKILL)) {\n parse("{", #""{"#) // {\n}\numask(0)')
        self.assertIn("lines [4]", problem)

    def test_stale_entry_is_reported(self) -> None:
        self.assertEqual(len(problems("", "lock A.swift 1: reason")), 1)

    def test_sigstop_in_a_python_test_is_reported(self) -> None:
        for code in ("os.kill(pid, signal.SIGSTOP)", 'run(["kill", "-STOP", pid])', 'shell("kill -s STOP 1")'):
            with self.subTest(code):
                (problem,) = stop_signals({"Tests/Clients/test_a.py": f"node.pause()  # no SIGSTOP\n{code}"})
                self.assertIn("test_a.py:2", problem)


if __name__ == "__main__":
    unittest.main()
