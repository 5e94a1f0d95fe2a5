#include "concurrency.h"

#include <stdlib.h>

// Swift Testing starts all tests at once, so those with a deadline would time out behind those that compute. A package has no setting for
// this, but all test targets are linked into one program, which runs this function before the library reads its environment.
__attribute__((constructor)) static void limit_test_concurrency(void) { setenv(TEST_CONCURRENCY_VARIABLE, "2", 0); }
