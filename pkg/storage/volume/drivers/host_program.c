/* See host_program.h. */
#include "volume/drivers/host_program.h"

#include "base/mem.h"
#include "base/subprocess.h"

#define PATIENCE_US (120 * INT64_C(1000000))

static int missing(const char *name, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "%s is not installed on the node", name);
}

int host_program_check(const char *name, struct err *err)
{
    mem_auto char *path = subprocess_find(name);
    return path ? 0 : missing(name, err);
}

int host_program_run(const char **argv, int cancel_fd, struct err *err)
{
    return host_program_read(argv, cancel_fd, NULL, err);
}

int host_program_read(const char **argv, int cancel_fd, struct buf *out, struct err *err)
{
    const char *name = argv[0];
    mem_auto char *path = *name == '/' ? mem_strdup(name) : subprocess_find(name);
    if (!path)
        return missing(name, err);
    argv[0] = path;
    int rc = subprocess_run(
        &(struct subprocess_call){.argv = argv, .timeout_us = PATIENCE_US, .cancel_fd = cancel_fd}, out, err);
    argv[0] = name;
    return rc;
}
