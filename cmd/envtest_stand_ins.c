/* The processes that envtest starts as etcd and kube-apiserver, by the scripts of envtest.c. */
#include "commands.h"
#include "output.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mem_tune.h"
#include "envtest/control_plane.h"
#include "envtest/controllers.h"
#include "envtest/etcd.h"
#include "envtest/flags.h"
#include "envtest/lifetime.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* envtest passes a flag such as --insecure-port only if a line of this text begins with it. */
static bool answers_help(const char *name, int argc, char **argv)
{
    if (argc != 2 || !help_is_option(argv[1]))
        return false;
    printf("This is katena's stand-in for %s, which envtest starts. See `katena help envtest`.\n", name);
    return true;
}

static bool is_discarded(int fd)
{
    struct stat own, null;
    return !fstat(fd, &own) && !stat("/dev/null", &null) && S_ISCHR(own.st_mode) &&
           own.st_rdev == null.st_rdev;
}

/* By default envtest discards our output, and reports a timeout. The reason then goes to the test's own. */
static int fail(const char *name, const struct err *err)
{
    if (is_discarded(STDOUT_FILENO) && is_discarded(STDERR_FILENO)) {
        mem_auto char *path = mem_printf("/proc/%d/fd/%d", getppid(), STDERR_FILENO);
        int fd = open(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
        if (fd >= 0) {
            dup2(fd, STDERR_FILENO);
            close(fd);
        }
    }
    output_error("%s: %s", name, err->message);
    return 1;
}

int cmd_envtest_etcd(int argc, char **argv)
{
    struct lifetime lifetime;
    struct etcd_stand_in *etcd;
    struct err err;
    if (answers_help("etcd", argc, argv))
        return 0;
    if (lifetime_begin(&lifetime, &err) ||
        etcd_start(&etcd, (const char *const *)argv + 1, getenv(ENVTEST_IGNORE_VARIABLE), &err))
        return fail("etcd", &err);
    etcd_stop(etcd, lifetime_await(&lifetime));
    return 0;
}

/* The webhooks of tests are on the loopback, for which Go never uses $HTTPS_PROXY. */
static void exempt_loopback_from_proxy(void)
{
    const char *given = getenv("no_proxy") ?: getenv("NO_PROXY") ?: "";
    mem_auto char *hosts = mem_printf("localhost,127.0.0.1,127.0.0.0/8,::1,%s", given);
    if (strcmp(given, "*") != 0)
        setenv("no_proxy", hosts, 1);
}

static int run_apiserver(const struct envtest_settings *settings, struct err *err)
{
    struct lifetime lifetime;
    struct control_plane *plane;
    mem_auto char *data_dir = NULL;
    exempt_loopback_from_proxy();
    if (lifetime_begin(&lifetime, err) || etcd_claim_directory(&data_dir, settings->etcd_url, err) ||
        control_plane_start(&plane, settings, data_dir, err))
        return err->code;
    log_info("envtest", "serving the API on %s port %d", settings->api.bind_address, settings->api.port);
    bool abandoned = lifetime_await(&lifetime);
    control_plane_stop(plane);
    if (abandoned)
        lifetime_remove_temporary(settings->cert_dir);
    return 0;
}

int cmd_envtest_apiserver(int argc, char **argv)
{
    const struct envtest_environment environment = {getenv(ENVTEST_CONTROLLERS_VARIABLE),
                                                    getenv(ENVTEST_IGNORE_VARIABLE)};
    struct envtest_settings settings;
    struct err err;
    if (answers_help("kube-apiserver", argc, argv))
        return 0;
    mem_tune();
    int rc = envtest_settings_parse(&settings, (const char *const *)argv + 1, &environment, &err)
                 ?: run_apiserver(&settings, &err);
    envtest_settings_free(&settings);
    return rc ? fail("kube-apiserver", &err) : 0;
}
