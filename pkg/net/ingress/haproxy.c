/*
 * See haproxy.h. There is no master process: it would double the memory use, only to do what this file does.
 */
#include "ingress/haproxy.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "ingress/certificate.h"
#include "ingress/haproxy_filters.h"

#include <errno.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define ADMIN "admin.sock"
#define ANSWER_TIMEOUT_S 10
#define START_TIMEOUT_US INT64_C(60000000)

/* ---- commands ---- */

static int exchange(int fd, const char *command, struct buf *answer, struct err *err)
{
    mem_auto char *line = mem_printf("%s\n", command);
    char block[4096];
    ssize_t n = send(fd, line, strlen(line), MSG_NOSIGNAL);
    while (n > 0 && (n = recv(fd, block, sizeof(block), 0)) > 0)
        buf_append(answer, block, (size_t)n);
    return n < 0 ? err_set_errno(err, "haproxy does not respond") : 0;
}

/* ERR_NOT_FOUND: nobody is there. */
static int ask(const char *dir, const char *command, struct buf *answer, struct err *err)
{
    const struct timeval timeout = {.tv_sec = ANSWER_TIMEOUT_S};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "%s/" ADMIN, dir);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), rc;
    if (fd < 0)
        return err_set_errno(err, "cannot reach haproxy");
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        rc = exchange(fd, command, answer, err);
    else if (errno == ENOENT || errno == ECONNREFUSED)
        rc = err_set(err, ERR_NOT_FOUND, "haproxy has exited");
    else
        rc = err_set_errno(err, "cannot reach haproxy");
    close(fd);
    return rc;
}

int haproxy_look(const char *dir, struct haproxy_info *out, struct err *err)
{
    buf_auto struct buf answer = BUF_INIT;
    *out = (struct haproxy_info){.pid = 0};
    int rc = ask(dir, "show info", &answer, err);
    if (!rc && !haproxy_config_info(out, buf_str(&answer)))
        return err_set(err, ERR_UNAVAILABLE, "haproxy does not report its running configuration");
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A server that still has connections is not deleted: it stays disabled until the next change. */
static int order(const char *dir, const char *command, struct err *err)
{
    buf_auto struct buf answer = BUF_INIT;
    int rc = ask(dir, command, &answer, err);
    const char *text = buf_str(&answer);
    int len = (int)strcspn(text, "\n");
    if (rc || !len || strstr(text, "New server registered") || !strncmp(command, "del ", 4))
        return rc;
    return err_set(err, ERR_INVALID, "haproxy refuses \"%s\": %.*s", command, len, text);
}

int haproxy_set_servers(const char *dir, const struct ingress_plan *plan, struct err *err)
{
    buf_auto struct buf state = BUF_INIT;
    int rc = ask(dir, "show servers state", &state, err);
    json_auto_t *commands = haproxy_config_commands(plan, buf_str(&state));
    for (size_t i = 0; (!rc || rc == ERR_INVALID) && i < json_array_size(commands); i++)
        rc = order(dir, json_or_empty_(json_array_get(commands, i)), err) ?: rc;
    return rc;
}

/* ---- files ---- */

static int prepare(const char *dir, struct err *err)
{
    mem_auto char *root = mem_printf("%s/" HAPROXY_ROOT, dir),
                  *path = mem_printf("%s/" HAPROXY_DEFAULT_PEM, dir);
    if ((mkdir(dir, 0700) && errno != EEXIST) || (mkdir(root, 0711) && errno != EEXIST) || chmod(root, 0711))
        return err_set_errno(err, "cannot create %s", root);
    if (access(path, F_OK) == 0)
        return 0;
    mem_auto char *pem = ingress_certificate_default(err);
    return pem ? file_replace(path, pem, strlen(pem), err) : err->code;
}

static int write_files(const char *dir, json_t *files, struct err *err)
{
    int rc = prepare(dir, err);
    const char *name;
    const json_t *text;
    json_object_foreach(files, name, text)
    {
        mem_auto char *path = mem_printf("%s/%s", dir, name);
        rc = rc ?: file_replace(path, json_string_value(text), json_string_length(text), err);
    }
    return rc;
}

static void remove_keys(const char *dir, json_t *files)
{
    const char *name;
    const json_t *text;
    json_object_foreach(files, name, text)
    {
        mem_auto char *path = mem_printf("%s/%s", dir, name);
        if (strstr(name, ".pem") || !strcmp(name, HAPROXY_USERS))
            unlink(path);
    }
}

/* ---- processes ---- */

/* argv[0] is filled in. */
static int run(const char *dir, json_t *files, const char **argv, struct err *err)
{
    mem_auto char *program = subprocess_find("haproxy");
    const char *const env[] = {NULL};
    const struct subprocess_call call = {
        .argv = argv, .env = env, .dir = dir, .timeout_us = START_TIMEOUT_US};
    if (!program)
        return err_set(err, ERR_NOT_FOUND, "haproxy is not installed: apt install haproxy");
    argv[0] = program;
    return write_files(dir, files, err) ?: subprocess_run(&call, NULL, err);
}

/* Keeps the text of the first alert, without the process ID and the line, which differ each time. */
static void keep_first_alert(struct err *err)
{
    mem_auto char *all = mem_strdup(err->message);
    char *alert = strstr(all, "[ALERT]"), *next = alert ? strstr(alert + 1, " [ALERT]") : NULL;
    if (next)
        *next = '\0';
    const char *text = alert ? strstr(alert, "] : ") ?: strstr(alert, ") : ") : NULL;
    if (text)
        err_set(err, ERR_INVALID, "%s", text + strlen("] : "));
}

int haproxy_check(const char *dir, const struct haproxy_setup *setup, struct err *err)
{
    mem_auto char *own = mem_printf("%s/check", dir);
    json_auto_t *files = haproxy_config_files(setup, ADMIN);
    const char *argv[] = {NULL, "-c", "-f", HAPROXY_CONFIG, NULL};
    const int rc = run(own, files, argv, err);
    tree_remove(own);
    if (rc == ERR_INVALID)
        keep_first_alert(err);
    return rc;
}

int haproxy_start(const char *dir, const struct haproxy_setup *setup, int before, struct err *err)
{
    /* A socket of the same name would be taken over, too, and for a moment either process would answer there.
     */
    mem_auto char *own = mem_printf("%s/%lld.sock", dir, (long long)clock_mono_us());
    mem_auto char *admin = mem_printf("%s/" ADMIN, dir), *pid = mem_printf("%d", before);
    mem_auto char *config = mem_printf("%s/" HAPROXY_CONFIG, dir);
    json_auto_t *files = haproxy_config_files(setup, own);
    const char *argv[] = {NULL, "-D", "-f", config, before ? "-x" : NULL, admin, "-sf", pid, NULL};
    int rc = run(dir, files, argv, err);
    if (!rc && rename(own, admin) != 0)
        rc = err_set_errno(err, "cannot rename %s", own);
    unlink(own);
    remove_keys(dir, files);
    return rc && rc != ERR_NOT_FOUND ? err_wrap(err, "haproxy does not start") : rc;
}

/* Ours are those that have our directory as their root. */
void haproxy_end(const char *dir, bool at_once)
{
    mem_auto char *root = mem_printf("%s/" HAPROXY_ROOT, dir), *admin = mem_printf("%s/" ADMIN, dir);
    struct stat ours, theirs;
    glob_t all = {0};
    if (stat(root, &ours) != 0)
        return;
    unlink(admin);
    glob("/proc/[0-9]*/root", GLOB_NOSORT, NULL, &all);
    for (size_t i = 0; i < all.gl_pathc; i++)
        if (stat(all.gl_pathv[i], &theirs) == 0 && theirs.st_dev == ours.st_dev &&
            theirs.st_ino == ours.st_ino)
            kill((pid_t)strtol(all.gl_pathv[i] + strlen("/proc/"), NULL, 10), at_once ? SIGKILL : SIGUSR1);
    globfree(&all);
}
