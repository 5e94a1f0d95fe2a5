#include "concurrency.h"

#include <stdlib.h>

// Swift Testing starts all tests at once, so tests with deadlines would time out while CPU-heavy tests run. A package
// has no setting for this, but all test targets are linked into one program, which runs this constructor before the
// library reads its environment.
__attribute__((constructor)) static void limit_test_concurrency(void) { setenv(TEST_CONCURRENCY_VARIABLE, "2", 0); }
