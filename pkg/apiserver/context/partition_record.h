/*
 * The partition state that a node keeps across restarts, in <data-dir>/partition.json
 * (docs/internals/replay.md, "Sides of a partition"). Any thread.
 */
#ifndef KATENA_CONTEXT_PARTITION_RECORD_H
#define KATENA_CONTEXT_PARTITION_RECORD_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct partition_record {
    /* clock_mono_us of the last contact with a majority, without and with the witness. Before this boot it
     * is negative. */
    int64_t contact_us, witnessed_us;
    json_t *acknowledged;    /* a member's name -> the position of the chain that it had when it was lost */
    uint64_t missing_height; /* of a block that a peer had, and this node has not got; 0: none */
    bool by_witness;         /* this side was the majority by the witness. It is false after a boot */
    /* While blocks are missing: the names of the servers that were out of service at this node's shutdown.
     * The others may have gone on without a quorum, and a quorum with these servers would discard what they
     * wrote. */
    json_t *avoided;
};

/* False: there is none that can be read. The caller frees it in any case. */
bool partition_record_load(struct partition_record *out, const char *data_dir);
void partition_record_free(struct partition_record *record);
int partition_record_save(const struct partition_record *record, const char *data_dir, struct err *err);

#endif
