/*
 * Merges a Helm release as one unit (docs/internals/replay.md). An abandoned branch's rolled-back
 * transactions (orphans) for a release are replayed only if the chain still has the release as that branch
 * found it; otherwise all of them are dropped, with one Conflict. For the thread of replayer.c.
 *
 *   release_units.c     which releases the orphans changed, and which orphans belong to each
 *   release_verdict.c   whether a unit is replayed
 *   release_drop.c      removes the orphans of the units that are not
 *   release_copy.c      keeps the last record of those units, for its values
 */
#ifndef KATENA_MERGE_RELEASE_INTERNAL_H
#define KATENA_MERGE_RELEASE_INTERNAL_H

#include "helm/record.h"
#include "merge/replayer_internal.h"

#define RELEASE_NAME_MAX 253

/* A Secret or ConfigMap in which Helm keeps one revision. */
struct release_record {
    char release[RELEASE_NAME_MAX + 1];
    int64_t revision;
};

/* What one branch did to one release. Sets are JSON objects. */
struct release_unit {
    char *namespace, *release;
    uint64_t first; /* the number of its first write of a record */
    uint8_t first_id[TX_ID_SIZE];
    uint64_t fork_rv;
    json_t *nodes;   /* keys, in hex, of those that accepted its writes of records */
    json_t *writers; /* by user: the field managers of those writes */
    json_t *hooks;   /* "Kind/name" */
    /* By name, each record that it wrote: "found", the id of the version that it found, and "data", a
     * fingerprint of that, where known; "left", the id of the version that it left. Ids are absent for none.
     */
    json_t *records;
    int64_t lowest_created, highest; /* revisions; 0: none */
    char *result;                    /* its last revision in words; NULL: it only removed records */
    char *command;                   /* that has this result */
    json_t *record;                  /* of that revision; NULL likewise, or it was uninstalled */

    char *rival;  /* what stays instead of it, in words; NULL: it is replayed */
    json_t *kept; /* by uid: "Kind name" of what stays although it lost */
    bool copied;  /* see release_copy_create */
};

struct release_units {
    struct api_server *server;
    struct release_unit *items;
    size_t count;
    json_t *with_claims; /* namespaces in which orphans create PersistentVolumeClaims */
};

/* Decides the releases of all orphans up to that number. ERR_UNAVAILABLE: that is not possible yet. */
int releases_settle(struct api_server *server, struct orphan_aliases *aliases, uint64_t until,
                    struct err *err);

/* ---- release_units.c ---- */

/* False: the key names no record. */
bool release_record_of(struct release_record *out, const struct resource_key *key);
/* A fingerprint of a record's content as a JSON string, the caller's; NULL: it has none. */
json_t *release_record_data(const json_t *record);
/* "revision 2 (deployed, chart app-1.0) by admin at TIME", the caller's. tx may be NULL. */
char *release_describe(const struct resource_key *key, const json_t *record, const struct tx *tx);

int release_units_read(struct release_units *units, uint64_t until, struct err *err);
void release_units_free(struct release_units *units);
bool release_unit_has_node(const struct release_unit *unit, const struct tx *tx);
/* The unit of the Helm run that made a write; NULL: none did. object is any version of what it writes. */
struct release_unit *release_unit_of(const struct release_units *units, const struct orphan_part *part,
                                     const json_t *object);

/* ---- release_verdict.c ---- */

/* Sets unit->rival if it lost. */
int release_decide(struct api_server *server, struct release_unit *unit, struct err *err);
/* Whether it is the Event by which a branch claims a release. */
bool release_is_claim(const struct resource_key *key);

/* ---- release_copy.c ---- */

/* Copies the last record of a unit that lost, and sets unit->copied unless there is none or the API refuses
 * it. Fails only if it has to be tried again. */
int release_copy_create(struct api_server *server, struct release_unit *unit, struct err *err);
/* The command that prints the copy's values, the caller's. */
char *release_copy_command(const struct release_unit *unit);
/* Makes the copy a dependent of the unit's Conflict, once that is written. Fails likewise. */
int release_copy_attach(struct api_server *server, const struct release_unit *unit, const char *conflict,
                        struct err *err);

#endif
