// The system's zlib as a Swift module. It is linked statically.
#ifndef CZLIB_SHIM_H
#define CZLIB_SHIM_H

#include <zlib.h>

#endif
