/* What the files of an import share. */
#ifndef KATENA_IMPORT_INTERNAL_H
#define KATENA_IMPORT_INTERNAL_H

#include "import/findings.h"
#include "import/import.h"
#include "import/plan.h"

#define IMPORT_MANAGER "katena-import"

/* One object on its way. */
struct item {
    const char *resource;
    const json_t *object; /* as it is there */
    json_t *wanted;       /* owned */
    bool unrelated;       /* it is here, without its owners yet */
};

struct import {
    const struct import_options *options;
    json_t *resources; /* {RESOURCE: {"path": of its group and version, "plural", "status": it has that
                          subresource}} */
    json_t *source;    /* see plan.h */
    json_t *nodes;     /* of this cluster: {NAME: whether it is the one on this host} */
    json_t *uids;      /* the new ones by the old */
    json_t *defined;   /* resources whose definitions come along */
    json_t *events;    /* to record at the end: [{object, messages}] */
    struct findings_cluster cluster;
    struct item *items;
    size_t count, created, found, failed;
    bool unreachable; /* a failure was that of the connection or of a node */
    bool restores;    /* the source is a backup (partial.h) */
};

static inline int import_ask(const struct import_api *api, const char *method, const char *path,
                             const json_t *body, json_t **out, struct err *err)
{
    return api->ask(api->arg, method, path, body, out, err);
}

/* A line of the report. */
void import_tell(const struct import *im, const char *word, const struct item *item, const char *text);
void import_failed(struct import *im, const struct item *item, const struct err *err);

/* Appends all objects of a resource that the source serves, from either cluster. */
int import_list(struct import *im, const struct import_api *api, const char *resource, json_t *all,
                struct err *err);

/* The list of struct findings_cluster: what is here, and what comes along. */
json_t *import_future_objects(void *import, const char *resource);
void import_find(struct import *im, const struct item *item, const char *word);
void import_record_events(struct import *im);

/* A request to this cluster about an object, or without one about the item's resource. more ends the path. */
int import_request(struct import *im, const char *method, const struct item *item, const json_t *object,
                   const char *more, json_t **out, struct err *err);
/* Changes the item's object in this cluster, if it exists, and retries after conflicts. */
typedef void (*import_change_fn)(const struct import *im, const struct item *item, json_t *found);
void import_update(struct import *im, const struct item *item, const char *subresource,
                   import_change_fn change);
/* Whether an object of this cluster still needs import_finish. */
bool import_is_unfinished(const struct item *item, const json_t *found);

int import_read(struct import *im, struct err *err); /* fills resources and source */
void import_volumes(struct import *im);              /* copies all, or none */
void import_create(struct import *im, struct item *item);
void import_finish(struct import *im, const struct item *item); /* when all are created */

#endif
