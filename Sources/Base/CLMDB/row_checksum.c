#include "row_checksum.h"

#include <string.h>

// Each step is a bijection of the state and of the word, so damage within one word always changes the result.
static inline __attribute__((always_inline)) uint64_t step(uint64_t state, uint64_t word) {
    state = (state ^ word) * 0x9E3779B97F4A7C15u;
    return state << 29 | state >> 35;
}

static uint64_t absorb(uint64_t state, const unsigned char *bytes, size_t count) {
    state = step(state, count);
    size_t offset = 0;
#pragma clang loop unroll_count(4)
    for (; offset + 8 <= count; offset += 8) {
        uint64_t word;
        memcpy(&word, bytes + offset, 8);
        state = step(state, word);
    }
    uint64_t tail = 0;
    for (; offset < count; offset++) tail = tail << 8 | bytes[offset];
    return step(state, tail);
}

uint64_t row_checksum(const void *key, size_t key_count, const void *value, size_t value_count) {
    uint64_t state = absorb(absorb(1, key, key_count), value, value_count);
    // Checksums are summed, so every input bit must affect every output bit.
    return step(state ^ state >> 32, 0);
}
