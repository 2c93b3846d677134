/*
 * Caches the number of objects of a kind, for the first page of a list. They are counted once, and the count
 * is then updated from the chain's changes, so that a page costs the same however many objects follow it. Any
 * thread.
 */
#ifndef KATENA_WATCH_LIST_COUNT_H
#define KATENA_WATCH_LIST_COUNT_H

#include "context/shared.h"

struct list_counts;

struct list_counts *list_counts_new(void);
void list_counts_free(struct list_counts *counts);

/* Objects of the kind in the namespace ("": all of them) at the position rv; -1 when they have to be counted.
 */
int64_t list_count_get(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                       uint64_t rv);
/* Somebody has counted them. */
void list_count_put(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                    uint64_t rv, int64_t count);

#endif
