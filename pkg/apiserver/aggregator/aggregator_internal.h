/* What the files of the aggregator share. */
#ifndef KATENA_AGGREGATOR_INTERNAL_H
#define KATENA_AGGREGATOR_INTERNAL_H

#include "aggregator/aggregator.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "https/pool.h"
#include "reconcile/reconciler.h"

#define AGGREGATOR_USER "system:auth-proxy"       /* in its certificate */
#define AGGREGATOR_ASKER "system:kube-aggregator" /* the user of its own questions */
#define AGGREGATOR_ANSWER_MAX (16 << 20)
#define AGGREGATOR_OBJECTS_MAX 100000 /* of one list */

extern const struct client_resource aggregator__services;

struct api_aggregator {
    struct api_server *server;
    struct client *client;
    struct reconciler *reconciler;
    int64_t pause_us; /* after a pass that failed */
    struct other_servers *others;
    atomic_bool interrupted;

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
/* A request of the API's own, with all rights. */
struct aggregator_question {
    const char *method;                                     /* NULL: GET */
    const char *path;                                       /* and query, below the group version */
    const char *accept;                                     /* NULL: JSON */
    const json_t *body;                                     /* of a PATCH a merge patch; may be NULL */
    int lasts_s;                                            /* by which it may take longer than others */
    bool (*sink)(void *arg, const char *bytes, size_t len); /* as in struct https_request */
    void *sink_arg;
    const atomic_bool *give_up; /* NULL: at aggregator_interrupt */
};
/* Waits for the answer, and returns as https_do does. Never ERR_NOT_FOUND. */
int aggregator__ask(struct api_server *server, const json_t *spec, const struct aggregator_question *question,
                    struct https_answer *answer, struct err *err);
/* What it has answered; NULL: no success, or no JSON. */
json_t *aggregator__read(const struct https_answer *answer, struct err *err);

/* ---- list.c ---- */

/* An object with only the ties of this one, the caller's. */
json_t *aggregator__ties(const json_t *object);
/* Reads the collection at all->path in pages, as one list of such objects, the caller's. Its metadata has
 * "continue" if there were too many. ERR_NOT_FOUND: the path is not served. */
int aggregator__list(struct api_server *server, const json_t *spec, const struct aggregator_question *all,
                     json_t **out, struct err *err);

/* ---- namespaces.c ---- */

/* Of an APIResource. */
bool aggregator__has_verb(const json_t *resource, const char *verb);
/* As empty of struct other_servers. */
json_t *aggregator__empty_namespace(struct api_server *server, const char *namespace, json_t *failures);

/* ---- others.c: on the aggregator's thread, or while it does not run ---- */

struct other_servers *aggregator__others_new(struct api_aggregator *a);
/* Mirrors what the servers are known to have now, and nothing else. */
void aggregator__others_update(struct other_servers *self);
void aggregator__others_free(struct other_servers *self);

/* ---- publish.c: nothing is written that is so already ---- */

int aggregator__publish_local(struct api_aggregator *a, const json_t *services, struct err *err);
int aggregator__publish_authentication(struct api_aggregator *a, struct err *err);
/* The condition Available: its status, reason and message. */
int aggregator__publish_condition(struct api_aggregator *a, json_t *service, json_t *condition,
                                  struct err *err);

#endif
