/*
 * iSCSI sessions, which the host's open-iscsi opens and maintains. iscsi is that member of a disk
 * (scsi_plan.h). They use katena's own open-iscsi interface, so the host's sessions and records stay
 * separate, even those of the same target. cancel_fd is as in base/subprocess.h.
 *
 * Threads: any, one at a time for a target.
 */
#ifndef KATENA_VOLUME_ISCSI_SESSION_H
#define KATENA_VOLUME_ISCSI_SESSION_H

#include "base/err.h"

#include <jansson.h>

/* Fails, with the way out, where the host has no open-iscsi. */
int iscsi_check_host(struct err *err);

/* Logs in at each portal that has no session, and has the LUN looked for. One session is enough. secret: for
 * CHAP; NULL: none. */
int iscsi_log_in(const json_t *iscsi, const json_t *secret, int cancel_fd, struct err *err);

/* The paths to the LUN that there are now (scsi_device.h). The caller's. */
json_t *iscsi_paths(const json_t *iscsi);

/* Ends the sessions, and removes what open-iscsi keeps for them. Succeeds when there is nothing. */
int iscsi_log_out(const json_t *iscsi, int cancel_fd, struct err *err);

#endif
