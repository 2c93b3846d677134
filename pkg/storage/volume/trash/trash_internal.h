/* Shared by trash.c, which fills and empties the trash, and trash_service.c, which answers the API. */
#ifndef KATENA_VOLUME_TRASH_INTERNAL_H
#define KATENA_VOLUME_TRASH_INTERNAL_H

#include "base/thread_pool.h"
#include "client/event.h"
#include "pack/disk_reclaim.h"
#include "volume/trash/trash.h"
#include "volume/trash/trash_store.h"

#include <pthread.h>

struct trash {
    struct task task;
    struct client *client, *reader;
    struct peer_rpc *rpc;
    struct event_recorder *events;
    struct pool *pool;
    struct disk_reclaimer reclaimer;
    char *dir, *node;
    atomic_bool stopping;
    /* Its holder owns the entries in TRASH_RESTORING. Taken before `lock`. */
    pthread_mutex_t restoring;
    /* Guards the entries, in memory and on disk. Never held during an API request or disk_reclaim. */
    pthread_mutex_t lock;
    struct trash_entry *entries; /* oldest first */
};

extern const struct client_resource trash_volumes;

struct trash_time trash_now(void);
/* *volume stays NULL if there is none of that name. */
int trash_get_volume(struct trash *t, const char *name, json_t **volume, struct err *err);

/* With `lock` held. They free the entry, unless they fail. cause completes "deleted from the trash …". */
int trash_purge(struct trash *t, struct trash_entry *entry, const char *event_type, const char *cause,
                struct err *err);
int trash_forget(struct trash *t, struct trash_entry *entry, struct err *err);

/* With `restoring` held. Completes or reverses the restores that were interrupted. name NULL: those of all
 * volumes; one that fails does not stop the others. */
int trash_settle_restores(struct trash *t, const char *name, struct err *err);

int trash_serve(void *trash, const json_t *question, struct sink answer, struct err *err);

#endif
