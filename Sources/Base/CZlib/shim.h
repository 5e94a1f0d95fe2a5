// The system's zlib as a Swift module. It is linked statically.
#if !__has_include(<zlib.h>)
#error "zlib.h is missing: install the package zlib1g-dev"
#endif
#include <zlib.h>
