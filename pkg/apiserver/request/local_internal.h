/* The in-process client: local_client.c (requests), local_watch.c, local_partition.c and local_metrics.c. */
#ifndef KATENA_REQUEST_LOCAL_INTERNAL_H
#define KATENA_REQUEST_LOCAL_INTERNAL_H

#include "base/watchdog.h"
#include "client/partition.h"
#include "request/local.h"
#include "request/verbs.h"

struct local_client {
    struct client base;
    struct api_server *server;
    char *user, *manager;
    char **groups;
    struct api_user identity;
    struct local_metrics *metrics; /* NULL: its requests are not counted */
    struct local_client *parent;   /* of one that client_as has made */
    struct local_client *next;     /* those of a parent, beginning with its own; under its lock */

    /* The dispatcher: one thread for all watches of the client, begun with the first one. */
    pthread_mutex_t lock;
    pthread_cond_t work; /* a watch may have events, or the end has come */
    pthread_cond_t idle; /* a callback has returned */
    pthread_t thread;
    bool running, stopping, takes_turns;
    struct local_watch *watches;
    struct watchdog_probe probe;

    /* Who is told when other nodes come and go; NULL: nobody. */
    client_members_fn members_fn;
    void *members_arg;
};

extern const struct client_partition_ops local_partition_ops;

/* Opens a watch with the initial state; the caller frees the answer, which has retry_after_s during a chain
 * switch. NULL: no such resource. */
struct api_response *local_watch_open(struct local_client *client, const struct client_resource *resource,
                                      const char *namespace, const char *field_selector);

struct client_watch *local_watch_start(struct client *client, const struct client_resource *resource,
                                       const char *namespace, const char *field_selector, client_watch_fn fn,
                                       void *arg);
struct client_watch *local_watch_start_metadata(struct client *client, const struct client_resource *resource,
                                                bool ties, client_watch_fn fn, void *arg);
void local_watch_stop(struct client_watch *watch);
void local_dispatcher_start(struct local_client *client);
void local_dispatcher_stop(struct local_client *client);

/* metrics may be NULL. */
void local_metrics_record(struct local_metrics *metrics, enum api_verb verb, int code, int64_t began_us);
void local_metrics_free(struct local_metrics *metrics);

#endif
