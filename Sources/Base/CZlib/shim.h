// The system's zlib as a Swift module.
#if !__has_include(<zlib.h>)
#error "zlib.h is missing: install the package zlib1g-dev"
#endif
#include <zlib.h>
