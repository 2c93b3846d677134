/*
 * What the servers decide for a mirrored volume: its secondary, when it moves there, and what its claim says.
 * None of this is needed for safety (fencing_plan.h). Pure; objects are borrowed.
 */
#ifndef KATENA_MIRROR_PAIRING_PLAN_H
#define KATENA_MIRROR_PAIRING_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define PAIRING_REPLACE_US (600 * INT64_C(1000000)) /* a secondary that has been away is replaced */
#define PAIRING_CONNECT_US (90 * INT64_C(1000000))  /* and one that does not connect */
#define PAIRING_DOWN_US (60 * INT64_C(1000000))     /* a primary that is not ready loses the volume */

struct pairing_view {
    json_t *record;
    const json_t *claim;
    const json_t *capacity;  /* of the volume */
    json_t *nodes;           /* by their names */
    const json_t *pods;      /* of the claim, that have not ended */
    const json_t *placement; /* of those (replication/kept_placement_plan.h); may be NULL */
    /* The volumes of one pod go where the one with the first name is. This is that one's record. */
    const json_t *leader;
    json_t *resyncs; /* the records of other volumes for which pairing_resyncs holds, by name; may be NULL */
    int64_t unpaired_us; /* since this pair was made, or was last connected */
    int64_t awaited_us;  /* for so long pairing_awaits_connection has held for this pair */
    int64_t now_us;      /* by the wall clock */
    uint32_t servers;
    bool is_ext4;
    bool lacks_quorum; /* the other servers may have a later record */
};

/* Whether the secondary is ready and has no data, and the primary writes without it. That is also so for a
 * moment when any resync begins. */
bool pairing_awaits_connection(const struct pairing_view *v);

/* Whether a secondary is being filled, or is about to be. That takes much of the processors, disks and link
 * of both nodes, so a volume gets a new secondary only when neither node has a resync. */
bool pairing_resyncs(const json_t *record);

/* Changes the record. Returns in how many microseconds time alone may change it; 0: never. */
int64_t pairing_update(const struct pairing_view *v);

/* Whether a pod is on the former primary, and has to be removed by force so that it can be replaced. */
bool pairing_pod_is_stranded(const json_t *record, const json_t *pod);

struct pairing_condition {
    bool holds;
    const char *reason;
    char *message; /* the caller's */
};
struct pairing_condition pairing_condition(const struct pairing_view *v);

#endif
