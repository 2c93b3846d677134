/*
 * An nftables table as a value, and the commands that turn one such table into another. Pure.
 *
 * The value is one JSON object, so parts of a table are merged like objects, and share their strings:
 *
 *     "chain NAME"             a line with its hook, which may be empty, then one for each rule
 *     "set NAME", "map NAME"   its type and flags
 *     "element SET KEY"        a map's value for the key; "" in a set
 *
 * The hook or type of a name never changes: a different one needs a different name.
 */
#ifndef KATENA_PROXY_TABLE_H
#define KATENA_PROXY_TABLE_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>

#define TABLE_NAME_MAX 48

/* A name that stands for any text: "KIND-HASH". */
void table_name(char out[TABLE_NAME_MAX], const char *kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Makes an empty chain. hook: "nat hook output priority -100"; NULL: other chains lead to it. */
void table_chain(json_t *table, const char *chain, const char *hook);
/* Appends a rule to a chain, which is made without a hook where it is missing. */
void table_rule(json_t *table, const char *chain, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Of the value of a "chain NAME". */
size_t table_rule_count(const char *chain);
/* Makes a set of this type; or a map, when the type has a colon. */
void table_set(json_t *table, const char *set, const char *format, ...) __attribute__((format(printf, 3, 4)));
bool table_has_set(const json_t *table, const char *set);
/* Adds a key to a set, or, with the chain to go to, to a map. */
void table_element(json_t *table, const char *set, const char *chain, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Appends the commands that change the table with this name ("ip katena-0123abcd") from before to now; none
 * where they are the same. before NULL: whatever the kernel has is replaced. */
void table_changes(struct buf *out, const char *name, json_t *before, json_t *now);

/* Notes a "chain", "set" or "map" with unknown content in a before. It is emptied then, unless it is a set
 * that packets fill. */
void table_found(json_t *before, const char *kind, const char *name);

#endif
