/* katena server --write-kubeconfig FILE, as k3s has it. */
#include "server_options.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CA_LINE "    certificate-authority-data:"

int server_parse_kubeconfig_mode(const struct option_value *value, struct err *err)
{
    const char *digits = value->text + (strncmp(value->text, "0o", 2) != 0 ? 0 : 2);
    char *end;
    long mode = strtol(digits, &end, 8);
    if (*end || mode <= 0 || mode > 0777 || !(mode & S_IRUSR))
        return err_set(err, ERR_INVALID,
                       "takes an octal mode with which the owner can read, such as 0644, not \"%s\"",
                       value->text);
    value->arguments->kubeconfig.mode = (mode_t)mode;
    return 0;
}

int server_parse_kubeconfig_group(const struct option_value *value, struct err *err)
{
    const struct group *entry = getgrnam(value->text);
    char *end;
    long long number = strtoll(value->text, &end, 10);
    if (!entry && (*end || end == value->text || number < 0 || number >= UINT32_MAX))
        return err_set(err, ERR_INVALID, "takes the name or number of a group, not \"%s\"", value->text);
    value->arguments->kubeconfig.group = entry ? entry->gr_gid : (gid_t)number;
    value->arguments->kubeconfig.has_group = true;
    return 0;
}

static bool has_content(const char *path, const struct buf *text)
{
    buf_auto struct buf old = BUF_INIT;
    return !file_read(&old, path, NULL) && !strcmp(buf_str(&old), buf_str(text));
}

/* Whether old is an earlier version of the node's kubeconfig: it has the same keys in the same lines, and the
 * same CA. kubectl reorders the keys whenever it changes a file. */
static bool is_earlier_version(const char *old, const char *own)
{
    while (*old && *own) {
        size_t old_len = strcspn(old, "\n"), own_len = strcspn(own, "\n");
        size_t same = strncmp(own, CA_LINE, strlen(CA_LINE)) != 0 ? strcspn(own, ":\n") : own_len;
        if (strncmp(old, own, same + 1) != 0)
            return false;
        old += old_len + (old[old_len] != '\0');
        own += own_len + (own[own_len] != '\0');
    }
    return !*old && !*own;
}

/* Any other file may hold the only copy of its owner's credentials. No backup is ever overwritten. */
static int back_up_foreign(const char *path, const struct buf *own, struct err *err)
{
    buf_auto struct buf old = BUF_INIT;
    struct stat st;
    if (stat(path, &st) || !st.st_size)
        return 0;
    if (file_read(&old, path, err))
        return err->code;
    if (is_earlier_version(buf_str(&old), buf_str(own)))
        return 0;
    for (unsigned number = 1;; number++) {
        mem_auto char *backup = mem_printf("%s.backup-%u", path, number);
        if (has_content(backup, &old))
            return 0;
        if (!access(backup, F_OK))
            continue;
        if (file_replace_durably(backup, old.data, old.len, err))
            return err_wrap(err, "cannot save its present contents");
        if (lchown(backup, st.st_uid, st.st_gid))
            log_warn("server", "cannot set the owner of %s: %s", backup, strerror(errno));
        log_warn("server", "%s had other contents than this cluster's kubeconfig; they are saved in %s", path,
                 backup);
        return 0;
    }
}

static int set_access(const char *path, const struct kubeconfig_copy *copy, struct err *err)
{
    struct stat st;
    if (stat(path, &st) ||
        (copy->has_group && st.st_gid != copy->group && chown(path, (uid_t)-1, copy->group)) ||
        (copy->mode && (st.st_mode & ALLPERMS) != copy->mode && chmod(path, copy->mode)))
        return err_set_errno(err, "cannot set its group and mode");
    return 0;
}

static int write_copy(const char *source, const char *named, const struct kubeconfig_copy *copy,
                      struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto char *path = realpath(named, NULL) ?: mem_strdup(named); /* a symbolic link stays one */
    mem_auto char *parent = mem_strdup(path);
    struct stat st;
    if (!stat(path, &st) && !S_ISREG(st.st_mode))
        return err_set(err, ERR_INVALID, "it is not a regular file");
    if (file_read(&text, source, err))
        return err->code;
    /* Such as ~/.kube; if that fails, so does the write. */
    const char *dir = dirname(parent);
    if (!mkdir(dir, 0700) && copy->mode & (S_IRGRP | S_IROTH))
        chmod(dir, 0755);
    if (!has_content(path, &text) &&
        (back_up_foreign(path, &text, err) || file_replace(path, buf_str(&text), text.len, err)))
        return err->code;
    return set_access(path, copy, err);
}

int server_check_kubeconfig_path(const char *path, struct err *err)
{
    mem_auto char *parent = mem_strdup(path);
    struct stat st;
    if (!stat(path, &st) && !S_ISREG(st.st_mode))
        return err_set(err, ERR_INVALID, "%s is not a regular file", path);
    char *dir = dirname(parent);
    if (access(dir, F_OK) && errno == ENOENT) /* write_copy creates one directory */
        dir = dirname(dir);
    mem_auto char *inside = mem_printf("%s/.", dir);
    return access(inside, W_OK) ? err_set_errno(err, "cannot write in %s", dir) : 0;
}

void server_copy_kubeconfig(const char *source, const struct kubeconfig_copy *copy)
{
    const char *path = copy->path ?: copy->mode || copy->has_group ? SHARED_KUBECONFIG : NULL;
    struct err err;
    if (path && write_copy(source, path, copy, &err))
        log_error("server", "cannot write the kubeconfig to %s: %s", path, err.message);
    else if (path)
        log_info("server", "the kubeconfig is also in %s", path);
}
