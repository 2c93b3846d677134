/*
 * An agent's records of the replicas that it holds, by which the data can be recovered without a server.
 * <data-dir>/replicas/volume-NAME describes the newest complete copy of a volume, and volume-NAME_retained a
 * copy that a primary replaced without knowing it.
 *
 * Threads: whoever has the volume's shelf. The calls block.
 */
#ifndef KATENA_REPLICATION_REPLICA_RECORDS_H
#define KATENA_REPLICATION_REPLICA_RECORDS_H

#include "replication/copy.h"

/* Fetches the copy of a request (helpers/agent_replicas.h), and records it. */
int replica_records_take_copy(const char *data_dir, const struct copy_place *at, const json_t *request,
                              struct sink answer, struct err *err);
void replica_records_remove(const char *data_dir, const char *shelf);

/* ---- for another process, whether or not the agent runs ---- */

/* [{"volume", "namespace", "claim", "time", "id"}], the caller's. */
json_t *replica_records_list(const char *data_dir);
/* Writes the files of the newest copy into "data" in a new, private directory. A failure leaves none. */
int replica_records_extract(const char *data_dir, const char *volume, const char *directory, struct err *err);

#endif
