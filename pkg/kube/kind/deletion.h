/*
 * Object deletion: immediate, or graceful, in which the object is marked first and stays until nothing holds
 * it and its grace period is over. Used for requests and for replay after a reorg. Pure.
 */
#ifndef KATENA_KIND_DELETION_H
#define KATENA_KIND_DELETION_H

#include "object/schema.h"

#include <jansson.h>

struct deletion_wish {
    int64_t grace_s;    /* -1: as the object says */
    const char *policy; /* "Background", "Foreground", "Orphan"; "": as it is */
};

enum deletion {
    DELETION_NOW,
    DELETION_MARK,    /* *marked is what the object becomes */
    DELETION_NOTHING, /* it is marked already */
};

/* What a deletion of live comes to. *marked is the caller's, whatever is returned. */
enum deletion deletion_decide(const struct schema_kind *kind, const json_t *live,
                              const struct deletion_wish *wish, int64_t now_us, json_t **marked);

/* Whether a marked object goes with this version of it: its grace period is over, and nothing holds it. */
bool deletion_due(const struct schema_kind *kind, const json_t *object);

#endif
