#include "pattern.h"

#if !__has_include(<pcre2.h>)
#error "pcre2.h is missing: install the package libpcre2-dev"
#endif
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

enum { STEPS_MAX = 1000000, DEPTH_MAX = 100000, HEAP_KIB_MAX = 32 * 1024, MILLISECONDS_MAX = 200, ITEMS_PER_LOOK = 64 };

struct budget {
    int64_t end;
    unsigned items;
};

// Uses CPU time, so that a busy machine rejects no more patterns than an idle one.
static int64_t thread_milliseconds(void) {
    struct timespec now = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// Callout that runs before each pattern item. A single PCRE2 step may scan the whole subject, so the step limit alone
// does not bound the time.
static int check_time(pcre2_callout_block *block, void *data) {
    (void)block;
    struct budget *budget = data;
    return ++budget->items % ITEMS_PER_LOOK == 0 && thread_milliseconds() > budget->end ? PCRE2_ERROR_CALLOUT : 0;
}

static PatternVerdict run(const pcre2_code *code, const void *subject, size_t length, struct budget *budget) {
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    int result = PCRE2_ERROR_NOMEMORY;
    if (data && limits) {
        pcre2_set_match_limit(limits, STEPS_MAX);
        pcre2_set_depth_limit(limits, DEPTH_MAX);
        pcre2_set_heap_limit(limits, HEAP_KIB_MAX);
        pcre2_set_callout(limits, check_time, budget);
        result = pcre2_match(code, length ? subject : "", length, 0, 0, data, limits);
    }
    pcre2_match_context_free(limits);
    pcre2_match_data_free(data);
    if (result >= 0) return PatternVerdictMatches;
    int is_no_text = result <= PCRE2_ERROR_UTF8_ERR1 && result >= PCRE2_ERROR_UTF8_ERR21;
    return result == PCRE2_ERROR_NOMATCH || is_no_text ? PatternVerdictDiffers : PatternVerdictTooCostly;
}

PatternVerdict pattern_match(const char *pattern, size_t pattern_length, const void *subject, size_t subject_length, bool is_list) {
    pcre2_compile_context *dialect = pcre2_compile_context_create(NULL);
    if (!dialect) return PatternVerdictTooCostly;
    // As in Java, a dot matches no carriage return.
    pcre2_set_newline(dialect, PCRE2_NEWLINE_ANYCRLF);
    uint32_t options = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;
    int error;
    PCRE2_SIZE offset;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, pattern_length, options, &error, &offset, dialect);
    pcre2_compile_context_free(dialect);
    if (!code) return error == PCRE2_ERROR_PATTERN_TOO_LARGE ? PatternVerdictTooCostly : PatternVerdictMalformed;
    // All list items share one time budget.
    struct budget budget = {thread_milliseconds() + MILLISECONDS_MAX, 0};
    const char *item = subject_length ? subject : "", *end = item + subject_length;
    PatternVerdict verdict;
    for (;;) {
        const char *comma = is_list ? memchr(item, ',', (size_t)(end - item)) : NULL;
        verdict = run(code, item, (size_t)((comma ? comma : end) - item), &budget);
        if (verdict != PatternVerdictMatches || !comma) break;
        item = comma + 1;
    }
    pcre2_code_free(code);
    return verdict;
}
