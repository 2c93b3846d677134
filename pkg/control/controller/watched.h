/*
 * The kinds that a manager watches: all stored kinds of a kind set. The list changes only while no key is
 * being reconciled, so a reconciler may iterate over it.
 */
#ifndef KATENA_CONTROLLER_WATCHED_H
#define KATENA_CONTROLLER_WATCHED_H

#include "controller/manager_internal.h"

struct watched_list {
    const struct kind_set *kinds; /* a reference; NULL at first */
    struct watched **items;
    size_t count;
    unsigned ever; /* how many there have been */
};

/* Has the kinds of another set, whose reference goes over. Those that are there already stay, with their
 * watches; new ones have none yet; those that are not served any more end. Returns by how many there are
 * more, or fewer, that are not synced. */
long watched_list_update(struct watched_list *list, struct manager *manager, const struct kind_set *kinds);
/* Ends them all. */
void watched_list_free(struct watched_list *list);

#endif
