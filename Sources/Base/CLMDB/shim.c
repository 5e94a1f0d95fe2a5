// Refuses to compile against an unsupported LMDB. LMDBLibrary.swift checks the same bounds at run time.
#include "shim.h"

// 0.9.10 (2013) brought `MDB_MAP_RESIZED` and `mdb_env_set_mapsize` on an open environment; 0.9.14 `mdb_env_copy2`.
#if MDB_VERSION_FULL < MDB_VERINT(0, 9, 14)
#error "liblmdb 0.9.14 or later is needed"
#endif

// LMDB 1.0, whose previews start at 0.9.90, has another file format than the one that FileLayout.swift reads.
#if MDB_VERSION_FULL >= MDB_VERINT(0, 9, 90)
#error "LMDB 1.0 is not supported, since it has another file format: build with liblmdb 0.9"
#endif
