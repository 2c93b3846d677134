/* See env_file.h. No message includes the file's contents, which may be secret. */
#include "kubelet/container/env_file.h"

#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FILE_MAX (1 << 20)
#define BLANKS " \t\r"

static int refuse(const char *text, const char *at, const char *fault, struct err *err)
{
    size_t line = 1;
    for (; text < at; text++)
        line += *text == '\n';
    return err_set(err, ERR_INVALID, "couldn't parse env file: line %zu %s", line, fault);
}

int env_file_find(struct buf *out, const char *text, const char *key, struct err *err)
{
    for (const char *at = text;; at += strcspn(at, "\n")) {
        at += strspn(at, BLANKS "\n");
        if (!*at)
            return 0;
        if (*at == '#')
            continue;
        size_t len = strcspn(at, "=\n");
        if (at[len] != '=' || !len || strchr(BLANKS, at[len - 1]))
            return refuse(text, at, "does not begin with NAME=", err);
        bool wanted = len == strlen(key) && !memcmp(at, key, len);
        const char *value = at + len + 1;
        if (*value == ' ' || *value == '\t') { /* empty, as for a shell */
            if (wanted)
                return 0;
            continue;
        }
        const char *end = *value == '\'' ? strchr(value + 1, '\'') : NULL;
        if (!end)
            return refuse(text, at, "has no value between single quotes", err);
        at = end + 1 + strspn(end + 1, BLANKS);
        if (!strchr("#\n", *at))
            return refuse(text, at, "has text after its value", err);
        if (wanted) {
            buf_append(out, value + 1, (size_t)(end - value - 1));
            return 0;
        }
    }
}

/* Containers may have put anything there. What is no plain file is not even opened: a pipe would wait, and a
 * device is the host's. */
static int open_plain(int *fd, const char *dir, const char *path, struct err *err)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    struct stat st;
    int root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC), rc = 0;
    if (root < 0)
        return err_set_errno(err, "open %s", dir);
    int found = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
    mem_auto char *again = found < 0 ? NULL : mem_printf("/proc/self/fd/%d", found);
    if (found < 0 && errno == ENOENT)
        rc = err_set(err, ERR_NOT_FOUND, "couldn't parse env file: there is no \"%s\"", path);
    else if (found >= 0 && (fstat(found, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > FILE_MAX))
        rc = err_set(err, ERR_INVALID,
                     "couldn't parse env file: \"%s\" is not a regular file of at most 1 MiB", path);
    else if (found < 0 || (*fd = open(again, O_RDONLY | O_NONBLOCK | O_CLOEXEC)) < 0)
        rc = err_set_errno(err, "open env file \"%s\"", path);
    if (found >= 0)
        close(found);
    close(root);
    return rc;
}

int env_file_read(struct buf *out, const char *dir, const char *path, const char *key, struct err *err)
{
    int fd = -1, rc = open_plain(&fd, dir, path, err);
    if (rc)
        return rc;
    buf_auto struct buf text = BUF_INIT;
    char part[4096];
    ssize_t got = 0;
    while (text.len < FILE_MAX && (got = read(fd, part, sizeof(part))) > 0)
        buf_append(&text, part, (size_t)got);
    rc = got < 0 ? err_set_errno(err, "read env file \"%s\"", path) : 0;
    close(fd);
    if (rc)
        return rc;
    const char *start = buf_str(&text), *end = start + strlen(start);
    rc = env_file_find(out, start, key, err);
    return !out->len && end < start + text.len ? refuse(start, end, "has a NUL byte", err) : rc;
}
