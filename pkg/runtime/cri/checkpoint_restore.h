/*
 * Checkpoint and restore of containers of the node's own containerd, with runc and CRIU.
 *
 * CRI has no call to restore. So the kubelet leaves a restore request under the new container's id, and the
 * wrapper around runc (oci_runtime.h) turns `create` into `restore`. To containerd it is an ordinary start.
 *
 *   connections   TCP connections are preserved, which requires the same IP address. Otherwise the restored
 *                 process finds them closed
 *   ahead         a directory written by criu_pre_copy, relative to dir; NULL if there is none
 *
 * Any thread; the calls block. Returned strings belong to the caller.
 */
#ifndef KATENA_CRI_CHECKPOINT_RESTORE_H
#define KATENA_CRI_CHECKPOINT_RESTORE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define CRIU_ORDERS "orders"               /* a folder in containerd's */
#define CRIU_ORDER_VARIABLE "KATENA_ORDER" /* tells the runtime the path of one */

/* Whether the node has CRIU. */
bool criu_possible(void);
/* Whether its kernel tracks which pages a process writes, which criu_pre_copy needs. */
bool criu_tracks_memory(void);

/* Where the writable layer of a running container is, until that is removed. */
int criu_upper_dir(const char *data_dir, const char *id, char **out, struct err *err);
/* Where a sandbox has its /dev/shm. */
char *criu_shared_memory(const char *data_dir, const char *sandbox_id);

/* Saves the processes of a frozen container into a new folder, and leaves them frozen. To interrupt CRIU
 * would damage them, so it goes on when this process ends: nobody may thaw them while it is under way. */
int criu_checkpoint(const char *id, const char *dir, const char *ahead, bool connections, struct err *err);
/* The same for only the memory of a container that runs, and goes on. A save can leave out what has not been
 * written since the last of these. */
int criu_pre_copy(const char *id, const char *dir, struct err *err);
bool criu_under_way(const char *dir);
/* The path of a file of a save that has pages of memory. They are numbered from 1, and CRIU only appends. */
char *criu_pages(const char *dir, uint64_t number);
/* Puts what CRIU has complained of in a log of dir, if anything, in the place of err's message. */
int criu_explain(const char *dir, const char *log, struct err *err);

/* Has a save that came from another node take the rest of its pages from ahead, whatever it says itself. */
int criu_join(const char *dir, const char *ahead, struct err *err);

/* The container that was created is to start with a packed layer, and from memory, a folder of
 * criu_checkpoint (NULL: afresh). Processes that are restored are stopped until they get SIGCONT. */
int criu_order(const char *data_dir, const char *id, const char *layer, const char *memory, bool connections,
               struct err *err);
void criu_order_remove(const char *data_dir, const char *id);

/* For the runtime, with runc's arguments: carries an order out. *argv become those that runc is to have, for
 * the life of the process; NULL: nothing is left to do. bundle: NULL where they name none. */
int criu_obey(const char *order_path, const char *bundle, char ***argv, struct err *err);

/* Ends a restore. ERR_FORBIDDEN unless all of these restored processes keep within the container's
 * configuration. */
int criu_verify(const char *data_dir, const char *id, const json_t *pids, struct err *err);

#endif
