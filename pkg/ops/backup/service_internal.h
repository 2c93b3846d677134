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
    struct keyed_mutex claims; /* that are being written to */
};

struct service_request {
    struct backup_service *service;
    const json_t *question;
    struct sink client;
    struct repository vault;
    char *destination; /* owned; reading the backup fails when the disk of this path is nearly full */
};

/* The actions "volume" and "file". The claim is locked. */
int service_restore_volume(struct service_request *r, json_t *answer, struct err *err);
int service_restore_file(struct service_request *r, json_t *answer, struct err *err);

#endif
