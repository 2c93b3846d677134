/* See confinement.h. */
#include "cri/confinement.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "pack/flow.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CGROUPS "/sys/fs/cgroup/"

static int beyond(struct err *err, const char *what, const char *which)
{
    return err_set(err, ERR_FORBIDDEN, "a process has something that the pod's spec does not allow: %s%s",
                   what, which);
}

static bool has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_string_value(json_array_get(list, i)) ?: "", text))
            return true;
    return false;
}

/* ---- rights ---- */

static uint64_t capabilities_of(const json_t *names)
{
    /* By their numbers. */
    static const char *const all[] = {
        "CHOWN",
        "DAC_OVERRIDE",
        "DAC_READ_SEARCH",
        "FOWNER",
        "FSETID",
        "KILL",
        "SETGID",
        "SETUID",
        "SETPCAP",
        "LINUX_IMMUTABLE",
        "NET_BIND_SERVICE",
        "NET_BROADCAST",
        "NET_ADMIN",
        "NET_RAW",
        "IPC_LOCK",
        "IPC_OWNER",
        "SYS_MODULE",
        "SYS_RAWIO",
        "SYS_CHROOT",
        "SYS_PTRACE",
        "SYS_PACCT",
        "SYS_ADMIN",
        "SYS_BOOT",
        "SYS_NICE",
        "SYS_RESOURCE",
        "SYS_TIME",
        "SYS_TTY_CONFIG",
        "MKNOD",
        "LEASE",
        "AUDIT_WRITE",
        "AUDIT_CONTROL",
        "SETFCAP",
        "MAC_OVERRIDE",
        "MAC_ADMIN",
        "SYSLOG",
        "WAKE_ALARM",
        "BLOCK_SUSPEND",
        "AUDIT_READ",
        "PERFMON",
        "BPF",
        "CHECKPOINT_RESTORE",
    };
    uint64_t bits = 0;
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        mem_auto char *name = mem_printf("CAP_%s", all[i]);
        bits |= (uint64_t)has_text(names, name) << i;
    }
    return bits;
}

static uint64_t field(const char *status, const char *name, uint64_t absent)
{
    const char *line = strstr(status, name);
    return line ? strtoull(line + strlen(name), NULL, 16) : absent;
}

static bool has_ids(const char *status, const char *name, long long id)
{
    mem_auto char *line = mem_printf("\n%s:\t%lld\t%lld\t%lld\t%lld\n", name, id, id, id, id);
    return strstr(status, line);
}

int confinement_check_rights(const json_t *config, const char *status, struct err *err)
{
    const json_t *process = json_at(config, "process"),
                 *bounding = json_at(process, "capabilities", "bounding");
    uint64_t held = field(status, "\nCapBnd:", UINT64_MAX) | field(status, "\nCapPrm:", UINT64_MAX) |
                    field(status, "\nCapInh:", UINT64_MAX);
    if (held & ~capabilities_of(bounding))
        return beyond(err, "capabilities", "");
    if (json_at(config, "linux", "seccomp") && !field(status, "\nSeccomp:", 0))
        return beyond(err, "all system calls", "");
    if (!json_bool_at(process, "noNewPrivileges")) /* then a program of the image may have changed its user */
        return 0;
    if (!field(status, "\nNoNewPrivs:", 0))
        return beyond(err, "privilege escalation", "");
    int64_t uid = json_int_or(0, process, "user", "uid"), gid = json_int_or(0, process, "user", "gid");
    if (uid && (!has_ids(status, "Uid", uid) || !has_ids(status, "Gid", gid)))
        return beyond(err, "another user or group", "");
    return 0;
}

/* ---- namespaces ---- */

static bool same_file(const char *a, const char *b)
{
    struct stat one, other;
    return !stat(a, &one) && !stat(b, &other) && one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

static int check_thread(const json_t *config, const char *dir, struct err *err)
{
    mem_auto char *path = mem_printf("%s/status", dir);
    buf_auto struct buf status = BUF_INIT;
    size_t i;
    const json_t *namespace;
    json_array_foreach(json_at(config, "linux", "namespaces"), i, namespace)
    {
        const char *type = json_str_or_empty(namespace, "type"), *joined = json_str(namespace, "path");
        const char *name = !strcmp(type, "network") ? "net" : !strcmp(type, "mount") ? "mnt" : type;
        mem_auto char *own = mem_printf("%s/ns/%s", dir, name), *host = mem_printf("/proc/self/ns/%s", name);
        if (joined ? !same_file(own, joined) : same_file(own, host))
            return beyond(err, "a namespace of type ", type);
    }
    int rc = file_read(&status, path, err);
    return rc ? rc : confinement_check_rights(config, buf_str(&status), err);
}

/* ---- mounts ---- */

/* Notes the id of the mount that a path of the container leads to, if there is such a path. source: what has
 * to be there; NULL: anything. */
static int allow(json_t *allowed, int root, const char *path, const char *source, bool read_only,
                 struct err *err)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
    flow_auto_fd int fd = -1;
    do /* any mount or rename on the host makes it doubt a ".." */
        fd = (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
    while (fd < 0 && errno == EAGAIN);
    struct statx file;
    struct statvfs system;
    if (fd < 0 || statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &file) || fstatvfs(fd, &system))
        return errno == ENOENT ? 0 : err_set_errno(err, "inspect %s of the container", path);
    mem_auto char *opened = mem_printf("/proc/self/fd/%d", fd), *id = mem_printf("%llu", file.stx_mnt_id);
    if (!(file.stx_attributes & STATX_ATTR_MOUNT_ROOT) || (source && !same_file(opened, source)))
        return beyond(err, "other contents at ", path);
    if (read_only && !(system.f_flag & ST_RDONLY))
        return beyond(err, "write access to ", path);
    json_object_set_new(allowed, id, json_true());
    return 0;
}

static int allow_all(json_t *allowed, int root, const json_t *config, struct err *err)
{
    size_t i;
    const json_t *item;
    int rc = allow(allowed, root, "/", NULL, json_bool_at(config, "root", "readonly"), err);
    json_array_foreach(json_at(config, "mounts"), i, item)
    {
        bool bound = !strcmp(json_str_or_empty(item, "type"), "bind");
        rc = rc
                 ?: allow(allowed, root, json_str_or_empty(item, "destination"),
                          bound ? json_str(item, "source") : NULL,
                          bound && has_text(json_at(item, "options"), "ro"), err);
    }
    json_array_foreach(json_at(config, "linux", "maskedPaths"), i, item)
    {
        rc = rc ?: allow(allowed, root, json_string_value(item), NULL, false, err);
    }
    json_array_foreach(json_at(config, "linux", "readonlyPaths"), i, item)
    {
        rc = rc ?: allow(allowed, root, json_string_value(item), NULL, true, err);
    }
    return rc;
}

static int check_mounts(const json_t *config, pid_t pid, int root, struct err *err)
{
    mem_auto char *path = mem_printf("/proc/%d/mountinfo", pid);
    json_auto_t *allowed = json_object();
    buf_auto struct buf text = BUF_INIT;
    if (allow_all(allowed, root, config, err) || file_read(&text, path, err))
        return err->code;
    for (char *rest = text.data; rest && *rest;) {
        const char *line = strsep(&rest, "\n");
        char id[24], part[4096], place[4096], access[3];
        if (sscanf(line, "%23s %*s %*s %4095s %4095s %2s", id, part, place, access) != 4)
            return err_set(err, ERR_CORRUPT, "%s cannot be parsed", path);
        /* One mount of the configuration stands for all of version 1. */
        bool cgroup = !strncmp(place, CGROUPS, strlen(CGROUPS)) && strstr(line, " - cgroup") &&
                      strstr(part, json_str_or_empty(config, "linux", "cgroupsPath"));
        bool kernel = strstr(line, " - cgroup") || strstr(line, " - sysfs ");
        if ((!cgroup && !json_object_get(allowed, id)) || (kernel && strcmp(access, "ro") != 0))
            return beyond(err, "a mount at ", place);
    }
    return 0;
}

/* Version 1 has a tree for each thing that is limited. */
static int check_cgroups(const json_t *config, pid_t pid, struct err *err)
{
    mem_auto char *path = mem_printf("/proc/%d/cgroup", pid);
    buf_auto struct buf text = BUF_INIT;
    int rc = file_read(&text, path, err);
    for (char *rest = text.data; !rc && rest;) {
        const char *line = strsep(&rest, "\n");
        bool limits = strstr(line, ":devices:") || strstr(line, ":memory:") || strstr(line, ":pids:") ||
                      strstr(line, ":cpu");
        if (limits && !strstr(line, json_str_or_empty(config, "linux", "cgroupsPath")))
            rc = beyond(err, "the cgroup ", line);
    }
    return rc;
}

int confinement_check(const json_t *config, pid_t pid, struct err *err)
{
    mem_auto char *root_path = mem_printf("/proc/%d/root", pid), *tasks = mem_printf("/proc/%d/task", pid);
    flow_auto_fd int root = open(root_path, O_PATH | O_CLOEXEC);
    DIR *threads = root < 0 ? NULL : opendir(tasks);
    if (!threads)
        return err_set_errno(err, "inspect process %d", pid);
    int rc = check_mounts(config, pid, root, err) ?: check_cgroups(config, pid, err);
    for (const struct dirent *entry; !rc && (entry = readdir(threads));) {
        mem_auto char *dir = mem_printf("%s/%s", tasks, entry->d_name);
        rc = *entry->d_name == '.' ? 0 : check_thread(config, dir, err);
    }
    closedir(threads);
    return rc;
}
