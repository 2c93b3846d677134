/* What the files of the catalog share. */
#ifndef KATENA_BACKUP_CATALOG_INTERNAL_H
#define KATENA_BACKUP_CATALOG_INTERNAL_H

#include "backup/catalog.h"
#include "backup/run.h"

#include <string.h>

/* The part of a backup that a query is about. */
struct selection {
    const struct catalog *catalog;
    struct moment moment;
    struct state_object *all; /* of the moment */
    size_t count;
    struct buf keys;        /* that decrypt them, one after the other */
    int64_t at_us;          /* INT64_MAX: the latest state */
    bool deleted;           /* the time was chosen because the root no longer exists */
    int64_t predecessor_us; /* the root is a claim that began empty, in the place of one of that time; or 0 */

    struct resource_key root; /* the selected object or namespace; without a name, the whole cluster */
    char *group, *resource;   /* of the root */
    json_t *object;           /* the root */
    json_t *points;           /* by node: the answer to "point", or an error message */
};

/* The question outlives the selection, which is to be freed in any case. */
int selection_load(struct selection *out, const struct catalog *catalog, const json_t *question,
                   struct err *err);
void selection_free(struct selection *s);
#define selection_auto __attribute__((cleanup(selection_free)))

bool selection_includes(const struct selection *s, const struct resource_key *key);
bool selection_namespace_is_terminating(const struct selection *s);
/* An object of the moment, decrypted; the caller's. NULL: ERR_NOT_FOUND or ERR_CORRUPT. */
json_t *selection_get(const struct selection *s, const struct resource_key *key, struct err *err);

static inline bool key_is_core(const struct resource_key *key, const char *resource)
{
    return !*key->group && !strcmp(key->resource, resource);
}

json_t *catalog_time(int64_t time_us);
/* Puts a question to the backup of any node. */
int catalog_ask(const struct catalog *catalog, const char *node, const json_t *question, json_t **answer,
                struct err *err);

/* The item of "volumes" for a claim; NULL: it had no volume. */
json_t *catalog_volume(const struct selection *s, const struct resource_key *claim);
int catalog_point(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err);
int catalog_files(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err);
int catalog_changes(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err);

#endif
