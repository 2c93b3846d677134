/*
 * Partial restore: brings one namespace, object or file from a backup into a running cluster
 * (docs/operations/partial-restore.md). It is an import whose source is a backup. Objects are written through
 * the API as the caller, and nodes write the data of volumes (backup/service.h).
 *
 * One thread. Errors are for the user.
 */
#ifndef KATENA_IMPORT_PARTIAL_H
#define KATENA_IMPORT_PARTIAL_H

#include "backup/repository.h"
#include "import/import.h"

/* A backup that this process reads itself, or else that of a node of the cluster. */
struct partial_source {
    struct import_api cluster;
    struct repository *vault;
    json_t *vault_options; /* by which nodes read the same target */
    const char *node;      /* NULL: any that has a backup */
};

/* A query of backup/catalog.h. *answer is the caller's. */
int partial_query(const struct partial_source *source, const json_t *question, json_t **answer,
                  struct err *err);

/* Texts are borrowed and valid UTF-8; NULL: not given. */
struct partial_options {
    struct partial_source source;
    const char *namespace, *kind, *name; /* kind NULL: the whole namespace */
    const char *at, *at_typed;           /* in RFC 3339, and as the user gave it */
    const char *file;
    const char *as, *to_namespace, *to_claim, *to_node, *to_dir;
    bool overwrite, allow_missing_data;

    /* Gets the plan before anything is changed, and returns whether to carry it out. */
    bool (*approves)(void *arg, const json_t *plan);
    void *arg;
};

/* Fills result, also after a failure. The plan is
 *
 *   {"node", "time", "deleted", "resumed", "changes": a count, "blocked": it cannot be carried out,
 *    "warning": optional, "steps": [{"action", "resource", "namespace", "name", "note"}]}
 *
 * Carrying it out adds "done", the "findings" of import.h, and for a file the name of the "previous" one. */
int partial_restore(const struct partial_options *options, json_t *result, struct err *err);
int partial_restore_file(const struct partial_options *options, json_t *result, struct err *err);

#endif
