/* What the files of the aggregator share. */
#ifndef KATENA_AGGREGATOR_INTERNAL_H
#define KATENA_AGGREGATOR_INTERNAL_H

#include "aggregator/aggregator.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "https/pool.h"

#define AGGREGATOR_USER "system:auth-proxy" /* in its certificate */

extern const struct client_resource aggregator__services;

struct api_aggregator {
    struct api_server *server;
    struct client *client;
    struct worker worker;
    struct client_watch *service_watch;
    struct kinds_follower follower;
    int64_t pause_us; /* after a pass that failed */

    pthread_mutex_t lock; /* all below */
    struct remote *remotes;
    char *ca_pem, *cert_pem, *key_pem; /* NULL until they are needed, and then for good */
};

/* ---- aggregator.c ---- */

/* Of each server {"spec", "resources": that it served last, if it ever did, "available", "awaited": it has
 * neither answered nor failed yet}. The caller's; may be NULL. */
json_t *aggregator__known(struct api_server *server);

/* ---- target.c ---- */

/* Makes the three PEM texts, unless they are there. */
int aggregator__credentials(struct api_aggregator *a, struct err *err);
/* Asks the server of a spec what it serves. done is called unless an error is returned. */
int aggregator__discover(struct api_aggregator *a, const json_t *spec, https_done_fn done, void *arg,
                         struct err *err);
/* A request for a path (and query) below its group version, with all rights; returns as https_do does. */
int aggregator__ask(struct api_server *server, const json_t *spec, const char *method, const char *path,
                    struct https_answer *answer, struct err *err);
/* What it has answered; NULL: no success, or no JSON. */
json_t *aggregator__read(const struct https_answer *answer, struct err *err);

/* ---- publish.c: nothing is written that is so already ---- */

int aggregator__publish_local(struct api_aggregator *a, const json_t *services, struct err *err);
int aggregator__publish_authentication(struct api_aggregator *a, struct err *err);
/* The condition Available: its status, reason and message. */
int aggregator__publish_condition(struct api_aggregator *a, json_t *service, json_t *condition,
                                  struct err *err);

#endif
