/* The syntax of CoreDNS' configuration: lines of words, each with an optional block in braces. Pure. */
#ifndef KATENA_DNS_COREFILE_H
#define KATENA_DNS_COREFILE_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

struct corefile_line {
    int number;
    char **words;
    size_t count; /* at least 1 */
    bool has_block;
    struct corefile_line *block, *next;
};

/* *out is the first line, NULL if there is none; the caller frees it. ERR_INVALID names the line. */
int corefile_parse(struct corefile_line **out, const char *text, struct err *err);
void corefile_free(struct corefile_line *lines);

/* "" behind the last word. */
static inline const char *corefile_word(const struct corefile_line *line, size_t index)
{
    return index < line->count ? line->words[index] : "";
}

/* Whether a word is one of a list with a space before and after each item. */
bool corefile_is_one_of(const char *word, const char *list);

#endif
