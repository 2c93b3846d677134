/* Sets of small numbers, written as Jobs write the indexes of their pods: "1,3-5,7". Pure. */
#ifndef KATENA_OBJECT_INDEXES_H
#define KATENA_OBJECT_INDEXES_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

/* Ranges in ascending order that do not touch. Zeroed it is the empty set. */
struct indexes {
    struct index_range {
        int64_t first, last;
    } * items;
    size_t count;
};
#define indexes_auto __attribute__((cleanup(indexes_free)))
void indexes_free(struct indexes *set);

void indexes_add(struct indexes *set, int64_t index);
bool indexes_has(const struct indexes *set, int64_t index);
int64_t indexes_size(const struct indexes *set);
/* How many are in both. Like the next one it costs by ranges, not by numbers. */
int64_t indexes_common(const struct indexes *a, const struct indexes *b);
/* Adds to set what is in other. */
void indexes_unite(struct indexes *set, const struct indexes *other);
/* Takes from set what is in other. */
void indexes_subtract(struct indexes *set, const struct indexes *other);

/* Fills an empty set from a text in ascending order whose numbers are below limit; "" is the empty set. An
 * error leaves what was read before it. */
int indexes_parse(struct indexes *set, const char *text, int64_t limit, struct err *err);
void indexes_put(struct buf *out, const struct indexes *set);

#endif
