// A C target needs one source file.
#include "shim.h"
