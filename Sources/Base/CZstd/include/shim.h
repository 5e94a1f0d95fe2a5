// The system's zstd as a Swift module. It is linked statically.
#ifndef CZSTD_SHIM_H
#define CZSTD_SHIM_H

#include <zstd.h>

#endif
