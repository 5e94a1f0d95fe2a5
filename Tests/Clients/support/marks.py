"""Marks of tests. They stand apart because the benchmarks use other modules here, and have no pytest."""
import os

import pytest

LONG = pytest.mark.skipif(not os.environ.get("CONCLAVE_LONG"), reason="./Tests/run --long has it")
