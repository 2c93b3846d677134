/* The backup options in the configuration: the destination and its settings. Pure. */
#ifndef KATENA_BACKUP_OPTIONS_H
#define KATENA_BACKUP_OPTIONS_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

#define BACKUP_KEY_SIZE 32
#define BACKUP_KEEP_DEFAULT "30d"
#define BACKUP_EVERY_DEFAULT "15m"
#define BACKUP_S3 "s3://"
/* What needs no escaping in a URL. */
#define BACKUP_S3_PATH "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"

/* The texts are borrowed; NULL: not given. */
struct backup_options {
    const char *target; /* a folder, or s3://BUCKET[/PREFIX]; NULL: there is no backup */
    const char *key, *keep, *every;
    const char *endpoint, *region, *access_key, *secret_key, *ca_file;
    bool by_helper;              /* a folder is used through target_helper */
    struct peer_rpc *limited_by; /* has the bandwidth limit for S3; NULL: there is none */

    /* What backup_options_check makes of them. */
    uint8_t key_bytes[BACKUP_KEY_SIZE];
    int64_t keep_us, every_us;
};

/* The name of each option, and its member. */
#define BACKUP_OPTIONS(X)                 \
    X("backup", target)                   \
    X("backup-key", key)                  \
    X("backup-keep", keep)                \
    X("backup-data-every", every)         \
    X("backup-s3-endpoint", endpoint)     \
    X("backup-s3-region", region)         \
    X("backup-s3-access-key", access_key) \
    X("backup-s3-secret-key", secret_key) \
    X("backup-s3-ca", ca_file)

/* ERR_INVALID names the option, and never repeats a key. With a backup-keep that is easily misread, keep_us
 * is RETENTION_FOREVER_US. */
int backup_options_check(struct backup_options *options, struct err *err);

#endif
