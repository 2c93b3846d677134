/* See options.h. */
#include "backup/options.h"

#include "base/hex.h"
#include "base/retention.h"
#include "base/timefmt.h"

#include <stdlib.h>
#include <string.h>

static bool begins(const char *text, const char *with)
{
    return text && !strncmp(text, with, strlen(with));
}

static int check_s3(const struct backup_options *o, struct err *err)
{
    const char *path = o->target + strlen(BACKUP_S3);
    if (!*path || *path == '/' || path[strspn(path, BACKUP_S3_PATH)] || strstr(path, "//") ||
        strstr(path, "/."))
        return err_set(err, ERR_INVALID,
                       "backup takes s3://BUCKET/PREFIX of letters, digits and -_./, not \"%s\"", o->target);
    if (o->region && o->region[strspn(o->region, BACKUP_S3_PATH)])
        return err_set(err, ERR_INVALID, "backup-s3-region takes a name such as eu-west-1, not \"%s\"",
                       o->region);
    if ((!begins(o->endpoint, "https://") && !begins(o->endpoint, "http://")) ||
        strpbrk(o->endpoint, " ,?#") || !strstr(o->endpoint, "//")[2])
        return err_set(err, ERR_INVALID,
                       "a backup to S3 needs backup-s3-endpoint, such as https://s3.example");
    if (!o->access_key || !o->secret_key)
        return err_set(err, ERR_INVALID,
                       "a backup to S3 needs backup-s3-access-key and backup-s3-secret-key");
    return 0;
}

/* "none" is the key that everybody knows, so there is one format. */
static int read_key(struct backup_options *o, struct err *err)
{
    memset(o->key_bytes, 0, sizeof(o->key_bytes));
    if (o->key && (!strcmp(o->key, "none") || hex_decode(o->key_bytes, sizeof(o->key_bytes), o->key)))
        return 0;
    return err_set(
        err, ERR_INVALID,
        "a backup contains the cluster's keys, so it requires backup-key: the 64 digits from `katena backup "
        "key`, or \"none\" if everyone who can read the backup may control the cluster");
}

static int read_duration(int64_t *out, const char *name, const char *text, struct err *err)
{
    if (timefmt_duration(text, out) && *out >= 1000000)
        return 0;
    return err_set(err, ERR_INVALID,
                   "%s takes a duration of at least one second, such as 1h or 7d, not \"%s\"", name, text);
}

static int read_keep(int64_t *out, const char *text, struct err *err)
{
    int rc = read_duration(out, "backup-keep", text, err);
    if (!rc)
        retention_parse(text, out);
    return rc;
}

int backup_options_check(struct backup_options *o, struct err *err)
{
    if (!o->target)
        return o->key || o->endpoint
                   ? err_set(err, ERR_INVALID,
                             "the option backup is missing: it gives the location of the backup")
                   : 0;
    if (*o->target != '/' && !begins(o->target, BACKUP_S3))
        return err_set(err, ERR_INVALID,
                       "backup takes the absolute path of a directory, or s3://BUCKET/PREFIX, not \"%s\"",
                       o->target);
    int rc = *o->target == '/' ? 0 : check_s3(o, err);
    if (!rc)
        rc = read_key(o, err);
    if (!rc)
        rc = read_keep(&o->keep_us, o->keep ?: BACKUP_KEEP_DEFAULT, err);
    return rc ? rc : read_duration(&o->every_us, "backup-data-every", o->every ?: BACKUP_EVERY_DEFAULT, err);
}
