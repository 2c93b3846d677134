/* katena envtest: makes a directory for KUBEBUILDER_ASSETS. Its scripts run envtest_stand_ins.c. */
#include "commands.h"
#include "output.h"

#include "base/child.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/mkdirs.h"
#include "base/subprocess.h"
#include "envtest/controllers.h"
#include "envtest/flags.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SCRIPT_HEAD "#!/bin/sh\n# Written by `katena envtest`.\n"
#define SCRIPT_MAX 65536

const struct help envtest_help = {
    .name = "envtest",
    .summary = "Create a directory with which envtest runs tests against katena",
    .description =
        "Create DIR with stand-ins for etcd and kube-apiserver, and print its absolute path. With that path "
        "in "
        "$KUBEBUILDER_ASSETS, Go tests that use controller-runtime's envtest run against this binary. They "
        "need neither root nor containerd. DIR also gets a link to kubectl, if one is installed.",
    .usage = HELP_LIST({"DIR", NULL}),
    .sections = {{"Environment of the tests",
                  HELP_LIST(
                      {ENVTEST_CONTROLLERS_VARIABLE,
                       "Controllers to run, separated by commas: gc for garbage collection and the deletion "
                       "of namespaces, all, or single names such as deployment (default: none)."},
                      {ENVTEST_IGNORE_VARIABLE,
                       "Flags of kube-apiserver or etcd to skip, separated by commas. Otherwise a flag "
                       "that asks for something which katena cannot provide is refused."})}},
    .options = HELP_LIST(HELP_JSON),
    .notes = "Example: KUBEBUILDER_ASSETS=$(katena envtest bin/katena-envtest) go test ./...",
};

static const struct {
    const char *name, *command;
} stand_ins[] = {{"etcd", "envtest-etcd"}, {"kube-apiserver", "envtest-apiserver"}};
#define STAND_INS (sizeof(stand_ins) / sizeof(*stand_ins))

static int check_replaceable(const char *dir, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    buf_auto struct buf text = BUF_INIT;
    struct stat st;
    if (lstat(path, &st))
        return errno == ENOENT ? 0 : err_set_errno(err, "cannot use %s", path);
    if (S_ISREG(st.st_mode) && st.st_size < SCRIPT_MAX && !file_read(&text, path, err) &&
        !strncmp(buf_str(&text), SCRIPT_HEAD, strlen(SCRIPT_HEAD)))
        return 0;
    return err_set(err, ERR_EXISTS, "%s exists, and katena did not write it: choose another directory", path);
}

/* By a rename, since tests may be using the directory. */
static int write_script(const char *dir, const char *name, const char *command, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, SCRIPT_HEAD "exec '");
    for (const char *c = child_installed(); *c; c++)
        if (*c == '\'')
            buf_puts(&text, "'\\''");
        else
            buf_putc(&text, *c);
    buf_printf(&text, "' %s \"$@\"\n", command);
    mem_auto char *path = mem_printf("%s/%s", dir, name), *draft = mem_printf("%s.%d", path, getpid());
    int rc = file_replace(draft, text.data, text.len, err);
    if (!rc && (chmod(draft, 0755) || rename(draft, path))) {
        rc = err_set_errno(err, "cannot write %s", path);
        unlink(draft);
    }
    return rc;
}

/* One that is there and works stays. Returns whether there is one now. */
static bool link_kubectl(const char *path)
{
    if (!access(path, X_OK))
        return true;
    mem_auto char *found = subprocess_find("kubectl"), *target = found ? realpath(found, NULL) : NULL;
    if (target && access(path, F_OK))
        unlink(path); /* a link that leads nowhere */
    return target && (!symlink(target, path) || !access(path, X_OK));
}

static int make_assets(const char *given, struct err *err)
{
    if (mkdirs(given, 0777, err))
        return err->code;
    mem_auto char *dir = realpath(given, NULL);
    int rc = dir ? 0 : err_set_errno(err, "cannot use %s", given);
    for (size_t i = 0; !rc && i < STAND_INS; i++)
        rc = check_replaceable(dir, stand_ins[i].name, err);
    for (size_t i = 0; !rc && i < STAND_INS; i++)
        rc = write_script(dir, stand_ins[i].name, stand_ins[i].command, err);
    if (rc)
        return rc;
    mem_auto char *kubectl = mem_printf("%s/kubectl", dir);
    bool has_kubectl = link_kubectl(kubectl);
    if (!has_kubectl)
        output_error("%s has no kubectl; only tests that run it need one", dir);
    output_result(json_pack("{so sb}", "directory", output_string(dir), "kubectl", has_kubectl), "%s", dir);
    return 0;
}

int cmd_envtest(int argc, char **argv)
{
    struct err err;
    int status = output_take_format(&argc, argv);
    if (status >= 0)
        return status;
    if (argc != 2 || *argv[1] == '-' || !*argv[1])
        return help_exit(&envtest_help, help_is_option(argv[argc - 1]));
    if (!make_assets(argv[1], &err))
        return 0;
    output_error("%s", err.message);
    return 1;
}
