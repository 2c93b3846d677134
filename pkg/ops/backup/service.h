/*
 * What a node does with its backup on request (cluster/backups.h). It has no thread while nobody asks. The
 * "action" of a request is a query of catalog.h, or one of these:
 *
 *   state   that of backup_state, and whether the node "hasVolumes". With "check", it reads the target
 *           for the names of the "volumes" that have a copy, or why it is "unusable"
 *   now     makes a backup round
 *   volume  creates the volume that a "claim" in a "namespace" names, from the old "volume" and its "copy"
 *   file    restores a file into the volume of that claim (restore_file.h)
 *
 * The last two read the backup of "node", from the target with the options "source" if there are any, and
 * only check with "dryRun". They continue when the client disconnects, and can be repeated.
 * With "agent", the volume is on that node.
 *
 * An agent has other actions, for which its server has checked the claim and gives it a grant (relay.h):
 *
 *   copy    see agent_copy.h
 *   root    the "path" of new volumes like the "volume", if it "hasVolumes"
 *   fill    creates the directory of the "target" volume with a "limit", and responds with its "annotations"
 *   file    as above, into the "target" volume
 */
#ifndef KATENA_BACKUP_SERVICE_H
#define KATENA_BACKUP_SERVICE_H

#include "backup/backup.h"

struct backup_service;

/* All that the arguments point to lasts until the service is stopped. backup NULL: none is configured.
 * storage_path: the node's default-local-storage-path, or NULL. */
struct backup_service *backup_service_start(const struct backup_setup *setup, struct backup *backup,
                                            bool has_volumes, const char *storage_path);
void backup_service_stop(struct backup_service *service); /* NULL is fine */

/* backup_finish for an agent, whose servers do it. On a server it does nothing. */
void backup_service_finish(struct backup_service *service, int64_t until_us);

#endif
