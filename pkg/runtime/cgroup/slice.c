/* See slice.h. */
#include "cgroup/slice.h"

#include "base/mem.h"
#include "base/subprocess.h"

#include <assert.h>
#include <string.h>

#define TIMEOUT_US (30 * INT64_C(1000000))
#define PROPERTIES_MAX 8

static int run(const char **argv, struct err *err)
{
    const char *name = argv[0];
    mem_auto char *path = subprocess_find(name);
    if (!path)
        return err_set(err, ERR_NOT_FOUND, "%s is not installed", name);
    argv[0] = path;
    int rc = subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = TIMEOUT_US}, NULL, err);
    argv[0] = name;
    return rc;
}

static int systemctl(const char *verb, const char *name, struct err *err)
{
    return run((const char *[]){"systemctl", verb, name, NULL}, err);
}

/* systemctl cannot create a transient unit, and the properties of another would stay in /run after it. */
static int create(const char *name, struct err *err)
{
    return run((const char *[]){"busctl", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
                                "org.freedesktop.systemd1.Manager", "StartTransientUnit", "ssa(sv)a(sa(sv))",
                                name, "replace", "2", "DefaultDependencies", "b", "false", "TasksAccounting",
                                "b", "true", "0", NULL},
               err);
}

int slice_start(const char *name, struct err *err)
{
    struct err inactive;
    if (!systemctl("is-active", name, &inactive))
        return 0;
    return create(name, err) || systemctl("start", name, err)
               ? err_wrap(err, "start the systemd unit %s", name)
               : 0;
}

int slice_set(const char *name, const char *properties, struct err *err)
{
    const char *argv[4 + PROPERTIES_MAX + 1] = {"systemctl", "set-property", "--runtime", name};
    mem_auto char *words = mem_strdup(properties);
    char *rest = words;
    for (size_t i = 0; rest; i++) {
        assert(i < PROPERTIES_MAX);
        argv[4 + i] = strsep(&rest, " ");
    }
    return slice_start(name, err) ?: run(argv, err);
}

int slice_stop(const char *name, struct err *err)
{
    return systemctl("stop", name, err);
}
