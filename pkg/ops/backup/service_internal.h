/* What the files of the backup service share. */
#ifndef KATENA_BACKUP_SERVICE_INTERNAL_H
#define KATENA_BACKUP_SERVICE_INTERNAL_H

#include "backup/service.h"
#include "base/keyed_mutex.h"
#include "pack/flow.h"

struct backup_service {
    struct backup_setup setup;
    struct backup *backup;
    bool has_volumes;
    const char *storage_path;
    atomic_bool stopping;
    struct keyed_mutex claims;  /* that are being written to; "": an agent copies its volumes */
    struct backup_agent *agent; /* NULL on a server */
};

struct service_request {
    struct backup_service *service;
    const json_t *question;
    struct sink client;
    struct repository vault;
    char *destination; /* owned; reading the backup fails when the disk of this path is nearly full */
};

/* Keeps the client of a struct service_request waiting, or fails if the work must end. */
int service_keep_going(void *request, struct err *err);
/* Locks a key of the service's claims. */
int service_lock(struct service_request *r, const char *key, struct err *err);

/* ---- service_volumes.c ---- */

/* The actions "volume" and "file". The claim is locked. */
int service_restore_volume(struct service_request *r, json_t *answer, struct err *err);
int service_restore_file(struct service_request *r, json_t *answer, struct err *err);

/* Their parts on the node that has the volume. Where new volumes of the original's class are, the caller's:
 */
char *service_storage_root(const struct backup_service *s, const json_t *original);
int service_fill_volume(struct service_request *r, json_t *volume, const char *limit, struct err *err);
int service_write_file(struct service_request *r, const json_t *volume, json_t *answer, struct err *err);

/* ---- service_agent.c ---- */

struct backup_agent *service_agent_start(struct backup_service *s);
void service_agent_interrupt(struct backup_agent *agent);
void service_agent_free(struct backup_agent *agent);
int service_agent_act(struct service_request *r, json_t **answer, struct err *err);

#endif
