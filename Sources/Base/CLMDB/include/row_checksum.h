#ifndef CLMDB_ROW_CHECKSUM_H
#define CLMDB_ROW_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/// Returns a 64-bit checksum of a key and its value. It detects accidental corruption, not tampering. Checksums are
/// stored, so the algorithm must never change.
uint64_t row_checksum(const void *key, size_t key_count, const void *value, size_t value_count);

#endif
