/*
 * Queries of what a backup contains. They are JSON, so that a node and the command line can both answer them.
 *
 * The actions "list" and "objects" select the cluster, a "namespace", or an object by "kind" and "name", as
 * of the time "at". Without a time they use the latest state, or the last one that has a deleted selection.
 *
 *   list     {"node", "time", "deleted", "oldest",
 *             "volumes": [{"namespace", "claim", and "node" and "time", or why the copy is "missing"}],
 *             for the cluster "namespaces": [{"name", "objects"}], else "objects": [{"resource", "name"}],
 *             for a claim also "copies": [TIME], and the "files" of its directory "path"}
 *   objects  the same, with the "resource" of the selection, "objects" as {RESOURCE: [object]}, their
 *            namespace and definitions as "required", and the "volume" and the "copy" of each claim
 *
 * The other actions take a time "until" in microseconds:
 *
 *   point    the volumes of this node's restore point. With the "names" of backup_names_of, only that volume,
 *            with its newest copy in that point or an earlier one
 *   files    the "copies" of a "volume" or its "names", and the "files" of its "copy"
 *   changes  the "time" and the base64 of a "file" of changes.h, from any node of the "cluster"; or nothing
 *
 * Threads and errors: as in repository.h. The caller owns the results.
 */
#ifndef KATENA_BACKUP_CATALOG_H
#define KATENA_BACKUP_CATALOG_H

#include "backup/repository.h"

struct catalog {
    struct repository *vault;
    /* To ask other nodes, whose targets may differ. If it is NULL or a node does not respond, that node's
     * backup is looked for in this target. */
    struct api_server *server;
};

int catalog_answer(const struct catalog *catalog, const json_t *question, json_t **answer, struct err *err);

/* A JSON string of any bytes: unless they are UTF-8, those beyond ASCII become "?". */
json_t *catalog_text(const char *bytes);

#endif
