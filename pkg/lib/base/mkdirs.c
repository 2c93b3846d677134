/* See mkdirs.h. */
#include "base/mkdirs.h"

#include "base/mem.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

static int make_one(const char *path, unsigned mode, struct err *err)
{
    return mkdir(path, mode) && errno != EEXIST ? err_set_errno(err, "cannot create %s", path) : 0;
}

int mkdirs_above(const char *path, unsigned mode, struct err *err)
{
    int rc = 0;
    for (const char *slash = path; !rc && *slash && (slash = strchr(slash + 1, '/'));) {
        mem_auto char *parent = mem_strndup(path, (size_t)(slash - path));
        rc = make_one(parent, mode, err);
    }
    return rc;
}

int mkdirs(const char *path, unsigned mode, struct err *err)
{
    return mkdirs_above(path, mode, err) ?: make_one(path, mode, err);
}
