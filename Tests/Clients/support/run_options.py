"""Options that the tests of `conclave run` share."""

from __future__ import annotations

import pytest

# Without --restart, Conclave replaces itself with the program (exec). With --restart, the program is a child process.
BOTH_MODES = pytest.mark.parametrize("mode", [[], ["--restart"]], ids=["exec", "restart"])
