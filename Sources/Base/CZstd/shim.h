// The system's zstd as a Swift module. It is linked statically.
#if !__has_include(<zstd.h>)
#error "zstd.h is missing: install the package libzstd-dev"
#endif
#include <zstd.h>
