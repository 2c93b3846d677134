/*
 * SIGUSR2: the program that lies where this one was started from takes its place, in the same process. The
 * port of the API stays open: its socket goes along, and requests wait in it for about half a second. So do
 * questions of pods for names.
 *
 * The first release does not know what to do with a socket, and could not listen beside it; so the program is
 * asked before (`katena takes-port`). One that does not run at all is not started, nor one that finds
 * a mistake in the configuration.
 *
 * Updates take the same way: the installed program passes both commands on (autoupgrade/binaries.h).
 */
#include "commands.h"
#include "output.h"
#include "server.h"
#include "settings.h"

#include "autoupgrade/binaries.h"
#include "base/child.h"
#include "base/deferred.h"
#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define API_VARIABLE "KATENA_LISTEN_FD"
#define KUBELET_VARIABLE "KATENA_KUBELET_FD"
#define DNS_VARIABLE "KATENA_DNS_FD"
#define ANSWER_S 60
#define NOT_RUN 127
#define UNKNOWN_COMMAND 2
#define MISCONFIGURED 78 /* EX_CONFIG */

/* 0: none. */
static int inherited_fd(const char *variable)
{
    const char *text = getenv(variable);
    int fd = text ? atoi(text) : 0;
    unsetenv(variable);
    if (fd <= STDERR_FILENO || fcntl(fd, F_SETFD, FD_CLOEXEC) != 0)
        return 0;
    return fd;
}

void server_inherit(struct node_options *options)
{
    options->listen_fd = inherited_fd(API_VARIABLE);
    options->kubelet_fd = inherited_fd(KUBELET_VARIABLE);
    options->dns_fd = inherited_fd(DNS_VARIABLE);
}

static int check_options(const struct node_options *options)
{
    struct err err;
    int rc = node_check_options(options, &err);
    if (rc)
        output_error("%s", err.message);
    return rc != 0;
}

int cmd_takes_port(int argc, char **argv)
{
    struct err err;
    if (deferred_check(deferred_functions, &err)) {
        log_error("server", "%s", err.message);
        return NOT_RUN;
    }
    return server_with_options(argc, argv, check_options) ? MISCONFIGURED : 0;
}

/* The arguments of the next program, with ours behind the command. The caller frees the array. */
static char **next_arguments(const char *command, int argc, char **argv)
{
    char **all = mem_calloc((size_t)argc + 3, sizeof(char *));
    memcpy(all + 1, argv, (size_t)argc * sizeof(*argv));
    all[0] = (char *)(uintptr_t)child_installed();
    all[1] = (char *)(uintptr_t)command;
    if (!strcmp(argv[0], "agent") && strcmp(command, "agent") != 0)
        all[argc + 1] = (char *)(uintptr_t) "--agent";
    return all;
}

void server_launch(const json_t *settings, int argc, char **argv)
{
    bool starts = !strcmp(argv[0], "server") || !strcmp(argv[0], "agent"),
         asked = !strcmp(argv[0], "takes-port");
    bool launched = strcmp(child_installed(), child_program()) != 0;
    bool once = settings_is_on(settings, "cleanup") || settings_is_on(settings, "cluster-reset");
    unsetenv(CHILD_INSTALLED);
    if (launched || (!starts && !asked) || settings_last(settings, "help"))
        return;
    mem_auto char *path =
        binaries_choose(settings_last(settings, "data-dir") ?: DEFAULT_DATA_DIR, starts && !once);
    if (!path)
        return;
    mem_auto char **all = next_arguments(argv[0], argc, argv);
    if (asked)
        alarm(ANSWER_S);
    setenv(CHILD_INSTALLED, child_installed(), 1);
    execv(path, all);
    log_error("server", "cannot start %s: %s", path, strerror(errno));
    exit(NOT_RUN);
}

bool server_on_trial(const char *data_dir)
{
    json_auto_t *state = binaries_state(data_dir);
    return binaries_on_trial(state);
}

/* The exit status of a command of the new program, whose complaints go to our log; -1: it does not run. */
static int ask_program(char **argv)
{
    pid_t pid;
    int status;
    int rc = posix_spawn(&pid, argv[0], NULL, NULL, argv, environ);
    while (!rc && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return !rc && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

enum server_next server_find_next(int argc, char **argv)
{
    mem_auto char **question = next_arguments("takes-port", argc, argv);
    int status = ask_program(question);
    if (status == 0 || status == UNKNOWN_COMMAND)
        return status ? SERVER_NEXT_LISTENS : SERVER_NEXT_TAKES_PORT;
    if (status == MISCONFIGURED)
        log_error("server",
                  "the configuration is invalid, so the reload is refused and the node keeps running");
    else
        log_error("server", "%s cannot be run, so the reload is refused and the node keeps running",
                  child_installed());
    return SERVER_NEXT_NONE;
}

static void leave_fd(const char *variable, int fd)
{
    char text[12];
    if (!fd)
        return;
    snprintf(text, sizeof(text), "%d", fd);
    setenv(variable, text, 1);
    fcntl(fd, F_SETFD, 0);
}

int server_replace(int argc, char **argv, const struct node_options *options)
{
    const char *program = child_installed();
    mem_auto char **all = next_arguments(argv[0], argc, argv);
    leave_fd(API_VARIABLE, options->listen_fd);
    leave_fd(KUBELET_VARIABLE, options->kubelet_fd);
    leave_fd(DNS_VARIABLE, options->dns_fd);
    execv(program, all);
    output_error("cannot start %s: %s", program, strerror(errno));
    return 1;
}
