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
    if (!has_content(path, &text) && file_replace(path, buf_str(&text), text.len, err))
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
