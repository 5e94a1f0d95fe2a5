// Regular expression matching with the system's PCRE2, which is linked statically.
#ifndef CPCRE2_PATTERN_H
#define CPCRE2_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

typedef enum __attribute__((enum_extensibility(closed))) {
    PatternVerdictMatches,
    PatternVerdictDiffers,
    PatternVerdictMalformed,
    PatternVerdictTooCostly,
} PatternVerdict;

// Tests whether the whole subject matches or, with `is_list`, whether every comma-separated item does. Pattern and
// subject are UTF-8. The subject is not copied. Thread-safe.
PatternVerdict pattern_match(const char *pattern, size_t pattern_length, const void *subject, size_t subject_length, bool is_list);

#endif
