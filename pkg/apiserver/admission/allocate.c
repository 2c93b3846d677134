/* See allocate.h. */
#include "admission/allocate.h"

#include "base/mem.h"
#include "context/call.h"

#include <assert.h>
#include <stdio.h>

struct api_allocator {
    pthread_mutex_t lock;
    struct api_reserved *reserved; /* copies of what the calls hold */
    struct ip_pair networks;
};

struct api_allocator *allocator_new(const char *cidr, struct err *err)
{
    struct ip_pair networks;
    if (!ip_pair_parse_networks(&networks, cidr)) {
        err_set(err, ERR_BAD_REQUEST, "\"%s\" is not a valid service CIDR", cidr);
        return NULL;
    }
    struct api_allocator *allocator = mem_zalloc(sizeof(*allocator));
    pthread_mutex_init(&allocator->lock, NULL);
    allocator->networks = networks;
    return allocator;
}

void allocator_free(struct api_allocator *allocator)
{
    if (!allocator)
        return;
    assert(!allocator->reserved);
    pthread_mutex_destroy(&allocator->lock);
    free(allocator);
}

const struct ip_pair *allocator_networks(const struct api_allocator *allocator)
{
    return &allocator->networks;
}

static struct api_reserved **find(struct api_reserved **list, const char *term, const char *value)
{
    while (*list && (strcmp((*list)->term, term) != 0 || strcmp((*list)->value, value) != 0))
        list = &(*list)->next;
    return list;
}

static void push(struct api_reserved **list, const char *term, const char *value)
{
    struct api_reserved *entry = mem_zalloc(sizeof(*entry));
    snprintf(entry->term, sizeof(entry->term), "%s", term);
    snprintf(entry->value, sizeof(entry->value), "%s", value);
    entry->next = *list;
    *list = entry;
}

static void drop(struct api_reserved **at)
{
    struct api_reserved *entry = *at;
    *at = entry->next;
    free(entry);
}

bool allocate_taken(struct api_server *server, const char *term, const char *value, const char *own_uid)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_iter *iter = ops->iter_index(snapshot, term, value);
    struct state_object state;
    bool found = false;
    while (!found && ops->iter_next(iter, &state))
        found = strcmp(state.uid, own_uid) != 0;
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return found;
}

bool allocate_reserve(struct api_server *server, struct api_reserved **list, const char *term,
                      const char *value, const char *own_uid)
{
    struct api_allocator *allocator = server->allocator;
    pthread_mutex_lock(&allocator->lock);
    bool free_here = !*find(&allocator->reserved, term, value);
    if (free_here)
        push(&allocator->reserved, term, value);
    pthread_mutex_unlock(&allocator->lock);
    if (!free_here)
        return false;
    push(list, term, value);
    /* By a snapshot that is newer than the reservation: whoever held the value before has let it go only
     * after its block. */
    if (!allocate_taken(server, term, value, own_uid))
        return true;
    struct api_reserved *only = *list;
    *list = only->next;
    only->next = NULL;
    allocate_release(server, only);
    return false;
}

void allocate_release(struct api_server *server, struct api_reserved *reserved)
{
    if (!reserved)
        return;
    struct api_allocator *allocator = server->allocator;
    pthread_mutex_lock(&allocator->lock);
    while (reserved) {
        struct api_reserved **at = find(&allocator->reserved, reserved->term, reserved->value);
        assert(*at);
        drop(at);
        drop(&reserved);
    }
    pthread_mutex_unlock(&allocator->lock);
}
