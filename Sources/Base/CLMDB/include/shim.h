// The system's liblmdb as a Swift module. Every constant that LMDB uses is a plain macro which Swift imports by itself,
// so nothing is added here.
#ifndef CLMDB_SHIM_H
#define CLMDB_SHIM_H

#if !__has_include(<lmdb.h>)
#error "lmdb.h is missing: install the package liblmdb-dev"
#endif
#include <lmdb.h>

#endif
