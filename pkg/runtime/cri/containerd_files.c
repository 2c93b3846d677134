/* The paths of a node's containerd, and helpers that read and write small files and run commands. */
#include "cri/containerd_internal.h"

#include "base/buf.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/mkdirs.h"
#include "cri/oci_runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

/* containerd adds ".ttrpc" to the path of its socket. */
#define SOCKET_PATH_MAX (sizeof(((struct sockaddr_un *)0)->sun_path) - 1 - sizeof(".ttrpc"))

void containerd__paths_init(struct containerd__paths *paths, const char *data_dir)
{
    *paths = (struct containerd__paths){0};
    paths->dir = mem_printf("%s/containerd", data_dir);
    paths->config = mem_printf("%s/config.toml", paths->dir);
    paths->pid = mem_printf("%s/containerd.pid", paths->dir);
    paths->inputs = mem_printf("%s/containerd.inputs", paths->dir);
    paths->log = mem_printf("%s/containerd.log", paths->dir);
    paths->bridge = mem_printf("%s/bridge", paths->dir);
    paths->state = mem_printf("%s/state", paths->dir);
    paths->runc = mem_printf("%s/katena-runc", paths->dir);
    paths->sealed = mem_printf("%s/%s", paths->dir, OCI_RUNTIME_HANDLER);
    paths->results = containerd__own_results(data_dir);
    paths->socket = mem_printf("%s/containerd.sock", paths->dir);
    if (strlen(paths->socket) > SOCKET_PATH_MAX) {
        uint8_t digest[crypto_hash_sha256_BYTES];
        char hex[17];
        crypto_hash_sha256(digest, (const unsigned char *)data_dir, strlen(data_dir));
        hex_encode(hex, digest, 8);
        paths->run = mem_printf("/run/katena-%s", hex);
        free(paths->socket);
        paths->socket = mem_printf("%s/containerd.sock", paths->run);
    }
}

void containerd__paths_free(struct containerd__paths *paths)
{
    free(paths->dir);
    free(paths->config);
    free(paths->pid);
    free(paths->inputs);
    free(paths->log);
    free(paths->bridge);
    free(paths->state);
    free(paths->runc);
    free(paths->sealed);
    free(paths->socket);
    free(paths->results);
    free(paths->run);
}

char *containerd_socket(const char *data_dir)
{
    struct containerd__paths paths;
    containerd__paths_init(&paths, data_dir);
    char *socket = mem_strdup(paths.socket);
    containerd__paths_free(&paths);
    return socket;
}

int containerd__make_dirs(const char *path, struct err *err)
{
    return mkdirs(path, 0711, err);
}

static bool write_text(const char *path, const char *text, int flags, int mode)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, mode);
    ssize_t len = (ssize_t)strlen(text);
    bool ok = fd >= 0 && write(fd, text, (size_t)len) == len && ftruncate(fd, len) == 0;
    if (fd >= 0)
        close(fd);
    return ok;
}

/* Where a full disk has no room for another file, the one that is there still takes it. */
int containerd__write_file(const char *path, const char *text, int mode, struct err *err)
{
    char *old mem_auto = containerd__read_file(path);
    if (old && !strcmp(old, text))
        return 0;
    char *temporary mem_auto = mem_printf("%s.new", path);
    if (write_text(temporary, text, O_CREAT | O_TRUNC, mode) && rename(temporary, path) == 0)
        return 0;
    int error = errno;
    unlink(temporary);
    if (write_text(path, text, 0, 0))
        return 0;
    errno = error;
    return err_set_errno(err, "write %s", path);
}

char *containerd__read_file(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    struct buf text = BUF_INIT;
    char chunk[4096];
    for (ssize_t n; (n = read(fd, chunk, sizeof(chunk))) > 0;)
        buf_append(&text, chunk, (size_t)n);
    close(fd);
    buf_reserve(&text, 1);
    return text.len ? buf_steal(&text) : (buf_free(&text), mem_strdup(""));
}

int containerd__run(const char *const *argv, struct err *err)
{
    pid_t pid;
    sigset_t none;
    posix_spawnattr_t attributes;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
    int rc = posix_spawnp(&pid, argv[0], &actions, &attributes, (char *const *)(uintptr_t)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    if (rc != 0) {
        errno = rc;
        return err_set_errno(err, "run %s", argv[0]);
    }
    int status;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        return err_set(err, ERR_INTERNAL, "%s failed with status %d", argv[0], WEXITSTATUS(status));
    return 0;
}
