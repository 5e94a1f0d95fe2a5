// The system's zstd as a Swift module.
#if !__has_include(<zstd.h>)
#error "zstd.h is missing: install the package libzstd-dev"
#endif
#include <zstd.h>
