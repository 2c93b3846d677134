/*
 * Regular expressions as Go's regexp package reads them, which is how Kubernetes reads `pattern` in schemas
 * and `matches` in CEL. Matching takes time linear in the text. Patterns and texts are UTF-8 and may have
 * U+0000. Any number of threads may match with one pattern.
 */
#ifndef KATENA_PATTERN_PATTERN_H
#define KATENA_PATTERN_PATTERN_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

struct pattern;

/* The caller frees the result. NULL with ERR_INVALID and Go's message: "error parsing regexp: ...". */
struct pattern *pattern_compile(const char *source, size_t len, struct err *err);
void pattern_free(struct pattern *pattern); /* takes NULL */

/* Whether some part of the text matches. */
bool pattern_matches(const struct pattern *pattern, const char *text, size_t len);

/* The leftmost match that begins at byte `from` or later: the bytes from *start up to *end. */
bool pattern_find(const struct pattern *pattern, size_t *start, size_t *end, const char *text, size_t len,
                  size_t from);

/* The instructions of the compiled pattern: a byte of text takes that many steps at worst. */
size_t pattern_size(const struct pattern *pattern);

/* As pattern_compile, for the two functions below. */
struct pattern *pattern_compile_capturing(const char *source, size_t len, struct err *err);

/* Replaces all matches as Go's ReplaceAllString does: $1, ${1} and $name stand for groups, $$ for a dollar
 * sign. The caller frees the result; NULL: nothing matches. */
char *pattern_replace(const struct pattern *pattern, const char *text, const char *replacement);
/* ERR_INVALID: the replacement names a group that the pattern lacks. */
int pattern_check_replacement(const struct pattern *pattern, const char *replacement, struct err *err);

/* As pattern_compile_capturing, with at most 256 KiB of memory for the pattern and for matching. */
struct pattern *pattern_compile_small(const char *source, size_t len, struct err *err);

struct pattern_group {
    size_t start, len; /* 0 and 0 for one that has matched nothing, or that the pattern does not have */
};

/* Fills count groups: the leftmost match, and then the groups of the pattern. False: nothing matches. */
bool pattern_find_groups(const struct pattern *pattern, struct pattern_group *groups, size_t count,
                         const char *text, size_t len);
/* The number of the group with that name or number; -1: there is none. */
int pattern_group_number(const struct pattern *pattern, const char *name);

#endif
