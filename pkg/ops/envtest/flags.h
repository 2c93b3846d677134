/*
 * Reads a command line as etcd and kube-apiserver do: --NAME=VALUE, --NAME VALUE, or --NAME for true. A flag
 * that the table lacks is refused. Pure.
 */
#ifndef KATENA_ENVTEST_FLAGS_H
#define KATENA_ENVTEST_FLAGS_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* Names the flags that the user wants skipped, with commas. */
#define ENVTEST_IGNORE_VARIABLE "KATENA_ENVTEST_IGNORE_FLAGS"

struct flag_value {
    const struct flag *flag;
    const char *text;
    void *field;   /* in the settings, at the flag's offset */
    json_t *texts; /* an array that owns text, and whatever else has to live as long as the settings */
};

struct flag {
    const char *name;
    /* NULL: no client can observe what the flag does. An error need not name the flag. */
    int (*take)(const struct flag_value *value, struct err *err);
    size_t offset;
    bool is_list;     /* take gets each item between commas */
    const char *only; /* for flag_take_only */
};

/* Sets a const char *, to NULL for an empty text. */
int flag_take_text(const struct flag_value *value, struct err *err);
/* Accepts only the value by which katena works. */
int flag_take_only(const struct flag_value *value, struct err *err);
/* Go's spellings of true and false. ERR_INVALID for other texts. */
int flag_parse_bool(bool *out, const char *text, struct err *err);

struct flags {
    const struct flag *table; /* ends with a row without a name */
    void *settings;
    json_t *texts;       /* see struct flag_value */
    const char *ignored; /* the value of ENVTEST_IGNORE_VARIABLE; may be NULL */
};

/* arguments are NULL-terminated, without the command's name. ERR_INVALID names the first flag that is
 * refused, and says why. */
int flags_parse(const struct flags *flags, const char *const *arguments, struct err *err);

/* A new array of the items between commas, trimmed, without empty ones. text may be NULL. */
json_t *flags_split(const char *text);

#endif
