/* See child.h. */
#include "base/child.h"

#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/oom_score.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define CHILD_NICE 10
#define USAGE_STATUS 2

const char *child_program(void)
{
    static char path[PATH_MAX];
    if (!*path && readlink("/proc/self/exe", path, sizeof(path) - 1) < 0)
        *path = '\0';
    return path;
}

const char *child_installed(void)
{
    static char path[PATH_MAX];
    if (!*path)
        snprintf(path, sizeof(path), "%s", getenv(CHILD_INSTALLED) ?: child_program());
    return path;
}

int child_start(pid_t *out, const char *const argv[], int output, int errors, struct err *err)
{
    sigset_t none, defaults;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_t actions;
    sigemptyset(&none);
    sigemptyset(&defaults);
    sigaddset(&defaults, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    mem_auto char **env = no_proxy_environment(environ);
    int rc = posix_spawn(out, "/proc/self/exe", &actions, &attributes, (char *const *)(uintptr_t)argv, env);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    if (rc)
        return err_set(err, ERR_UNAVAILABLE, "cannot run %s %s: %s", argv[0], argv[1] ?: "", strerror(rc));
    setpriority(PRIO_PROCESS, (id_t)*out, CHILD_NICE); /* it must not slow the node down */
    oom_score_unprotect(*out);
    return 0;
}

int child_start_detached(pid_t *out, const char *const argv[], int input, int output)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &all);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSID);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    if (output < 0)
        posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    else
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    int error =
        posix_spawn(out, "/proc/self/exe", &actions, &attributes, (char *const *)(uintptr_t)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

int child_error(int exit_status, int errors, struct err *err)
{
    static const char prefix[] = "katena: ";
    char text[ERR_MESSAGE_MAX] = "";
    ssize_t n = pread(errors, text, sizeof(text) - 1, 0);
    while (n > 0 && text[n - 1] == '\n')
        text[--n] = '\0';
    const char *message = strncmp(text, prefix, sizeof(prefix) - 1) == 0 ? text + sizeof(prefix) - 1 : text;
    int code = exit_status == USAGE_STATUS       ? ERR_BAD_REQUEST
               : exit_status > CHILD_CODE_STATUS ? CHILD_CODE_STATUS - exit_status
                                                 : ERR_INTERNAL;
    return err_set(err, code, "%s", *message ? message : "katena was terminated");
}
