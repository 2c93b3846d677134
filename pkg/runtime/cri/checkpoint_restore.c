/* See checkpoint_restore.h. */
#include "cri/checkpoint_restore.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "cri/confinement.h"
#include "cri/containerd_internal.h"
#include "pack/pack.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <mntent.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#define RUNC_ROOT "/run/containerd/runc/k8s.io"
#define OVERRIDES "criu-overrides.conf" /* in the bundle */
#define PARENT "parent"                 /* the link from a save to the one before */
#define SOFT_DIRTY (UINT64_C(1) << 55)  /* in an entry of /proc/PID/pagemap */
#define SAVE_US INT64_C(600000000)
#define COMPLAINTS_MAX 3
#define COMPLAINT_MAX 250

/* The kubelet holds packets back, for all containers of a pod at once. */
#define SETTINGS "skip-in-flight\nnetwork-lock skip\ncpu-cap=fpu,ins\nghost-limit 1G\n"

static int write_settings(const char *path, bool connections, const char *more, struct err *err)
{
    mem_auto char *text = mem_printf(SETTINGS "%s%s", connections ? "" : "tcp-close\n", more);
    return containerd__write_file(path, text, 0600, err);
}

bool criu_possible(void)
{
    mem_auto char *criu = subprocess_find("criu");
    return criu != NULL;
}

/* Asks about a page that has just been written. */
bool criu_tracks_memory(void)
{
    uint64_t entry = 0;
    off_t at = (off_t)((uintptr_t)&entry / (uintptr_t)getpagesize() * sizeof(entry));
    flow_auto_fd int fd = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    return fd >= 0 && pread(fd, &entry, sizeof(entry), at) == sizeof(entry) && (entry & SOFT_DIRTY);
}

/* On which runc finds our CRIU, and CRIU finds tar. */
static char *search_path(void)
{
    mem_auto char *criu = subprocess_find("criu");
    return mem_printf("%s:%s", criu ? dirname(criu) : "/usr/local/sbin", portable_system_path());
}

static char *in_bundle(const char *data_dir, const char *id, const char *name)
{
    return mem_printf("%s/containerd/state/io.containerd.runtime.v2.task/k8s.io/%s/%s", data_dir, id, name);
}

char *criu_shared_memory(const char *data_dir, const char *sandbox_id)
{
    return mem_printf("%s/containerd/state/io.containerd.grpc.v1.cri/sandboxes/%s/shm", data_dir, sandbox_id);
}

int criu_upper_dir(const char *data_dir, const char *id, char **out, struct err *err)
{
    mem_auto char *named = in_bundle(data_dir, id, "rootfs"), *root = realpath(named, NULL);
    FILE *mounts = root ? setmntent("/proc/self/mounts", "re") : NULL;
    struct mntent mount;
    char line[16384];
    *out = NULL;
    if (!mounts)
        return err_set_errno(err, "look for %s", named);
    while (!*out && getmntent_r(mounts, &mount, line, sizeof(line))) {
        const char *option = strcmp(mount.mnt_dir, root) ? NULL : hasmntopt(&mount, "upperdir");
        const char *value = option ? option + strlen("upperdir=") : NULL;
        if (value)
            *out = mem_strndup(value, strcspn(value, ","));
    }
    endmntent(mounts);
    return *out ? 0
                : err_set(err, ERR_INVALID, "the data directory's file system does not support overlayfs");
}

int criu_explain(const char *dir, const char *log, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", dir, log), *text = containerd__read_file(path);
    buf_auto struct buf said = BUF_INIT;
    char *rest = text;
    if (text && strstr(text, "Can't get rlimit 0: Operation not permitted"))
        return err_set(err, err->code,
                       "CRIU cannot save processes of another user or group than root, since "
                       "this node lacks CAP_SYS_RESOURCE; try mode Files");
    for (int count = 0; rest && count < COMPLAINTS_MAX;) {
        const char *error = strstr(strsep(&rest, "\n"), "Error (");
        const char *words = error ? strstr(error, "): ") : NULL;
        if (!words || strstr(words, "RLIMIT_NOFILE")) /* it goes on without raising its own */
            continue;
        buf_puts(&said, count++ ? "; " : "");
        utf8_append_mended(&said, words + 3, strnlen(words + 3, COMPLAINT_MAX));
    }
    return said.len ? err_set(err, err->code, "CRIU: %s", said.data) : err->code;
}

/* option: one more of runc's. */
static int checkpoint(const char *id, const char *dir, const char *option, bool connections, struct err *err)
{
    mem_auto char *settings = mem_printf("%s/settings", dir), *places = search_path();
    mem_auto char *path = mem_printf("PATH=%s", places),
                  *config = mem_printf("CRIU_CONFIG_FILE=%s", settings);
    mem_auto char *locker = subprocess_find("flock");
    /* Only flock ends with us. Its child has the lock, too. */
    const char *const argv[] = {locker ?: "flock",
                                dir,
                                containerd__find_runc(),
                                "--root",
                                RUNC_ROOT,
                                "checkpoint",
                                "--leave-running",
                                "--tcp-established",
                                "--file-locks",
                                option,
                                "--image-path",
                                dir,
                                "--work-path",
                                dir,
                                id,
                                NULL};
    const char *const env[] = {path, config, NULL};
    if (containerd__make_dirs(dir, err) || write_settings(settings, connections, "", err))
        return err->code;
    int rc =
        subprocess_run(&(struct subprocess_call){.argv = argv, .env = env, .timeout_us = SAVE_US}, NULL, err);
    return rc ? criu_explain(dir, "dump.log", err) : 0;
}

int criu_checkpoint(const char *id, const char *dir, const char *ahead, bool connections, struct err *err)
{
    mem_auto char *option = mem_printf("--parent-path=%s", ahead ?: "");
    return checkpoint(id, dir, option, connections, err);
}

int criu_pre_copy(const char *id, const char *dir, struct err *err)
{
    return checkpoint(id, dir, "--pre-dump", true, err);
}

/* parent: NULL for none. */
static int set_parent(const char *dir, const char *parent, struct err *err)
{
    flow_auto_fd int fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || (unlinkat(fd, PARENT, 0) && errno != ENOENT) || (parent && symlinkat(parent, fd, PARENT)))
        return err_set_errno(err, "set %s/" PARENT, dir);
    return 0;
}

int criu_join(const char *dir, const char *ahead, struct err *err)
{
    mem_auto char *first = ahead ? mem_printf("%s/%s", dir, ahead) : NULL;
    int rc = set_parent(dir, ahead, err);
    return rc || !first ? rc : set_parent(first, NULL, err);
}

bool criu_under_way(const char *dir)
{
    flow_auto_fd int fd = open(dir, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB);
}

char *criu_pages(const char *dir, uint64_t number)
{
    return mem_printf("%s/pages-%ju.img", dir, (uintmax_t)number);
}

static char *order_path_of(const char *data_dir, const char *id)
{
    return mem_printf("%s/containerd/" CRIU_ORDERS "/%s", data_dir, id);
}

int criu_order(const char *data_dir, const char *id, const char *layer, const char *memory, bool connections,
               struct err *err)
{
    mem_auto char *dir = order_path_of(data_dir, ""), *path = order_path_of(data_dir, id);
    mem_auto char *places = search_path();
    json_auto_t *order = json_pack("{sb ss ss* ss}", "connections", connections, "layer", layer, "memory",
                                   memory, "path", places);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, order);
    int rc = containerd__make_dirs(dir, err);
    return rc ? rc : file_replace(path, text.data, text.len, err);
}

void criu_order_remove(const char *data_dir, const char *id)
{
    mem_auto char *path = order_path_of(data_dir, id);
    unlink(path);
}

static json_t *read_json(const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, err) ? NULL : json_parse(buf_str(&text), text.len, err);
}

static int unpack_layer(const char *layer, const char *bundle, struct err *err)
{
    mem_auto char *root = mem_printf("%s/rootfs", bundle);
    flow_auto_fd int fd = open(layer, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return err_set_errno(err, "open %s", layer);
    return pack_unpack(root, source_of_fd(&fd), &(struct pack_options){.layer = true}, err);
}

/* With cgroups of version 1, runc would show a restored container those of runc itself. With version 2 it
 * would let CRIU put the processes into the cgroup that the save names. Only settings that an annotation
 * names count more than runc's. */
static int give_own_cgroups(const char *bundle, struct err *err)
{
    mem_auto char *path = mem_printf("%s/config.json", bundle),
                  *overrides = mem_printf("%s/" OVERRIDES, bundle);
    buf_auto struct buf settings = BUF_INIT, text = BUF_INIT;
    json_auto_t *config = read_json(path, err);
    if (!config)
        return err->code;
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    if (!mounts)
        return err_set_errno(err, "read the mounts");
    for (const struct mntent *mount; (mount = getmntent(mounts));)
        if (!strcmp(mount->mnt_type, "cgroup"))
            buf_printf(&settings, "external mnt[%s]:%s%s\n", mount->mnt_dir, mount->mnt_dir,
                       json_str_or_empty(config, "linux", "cgroupsPath"));
    endmntent(mounts);
    if (!settings.len)
        buf_printf(&settings, "cgroup-root %s\n", json_str_or_empty(config, "linux", "cgroupsPath"));
    json_set_str(json_object_ensure(config, "annotations"), "org.criu.config", overrides);
    json_dump_buf(&text, config);
    return file_replace(overrides, buf_str(&settings), settings.len, err)
               ?: file_replace(path, text.data, text.len, err);
}

/* argv, with those for a restore in the place of its verb. */
static char **restore_arguments(char **argv, char **verb, const char *memory)
{
    const char *const words[] = {"restore",      "--detach", "--tcp-established", "--file-locks",
                                 "--image-path", memory,     "--work-path",       memory};
    size_t count = 0, more = sizeof(words) / sizeof(*words);
    while (argv[count])
        count++;
    char **out = mem_calloc(count + more, sizeof(*out)), **to = out;
    for (; *argv; argv++) {
        for (size_t i = 0; argv == verb && i < more; i++)
            *to++ = mem_strdup(words[i]);
        if (argv != verb)
            *to++ = *argv;
    }
    return out;
}

int criu_obey(const char *order_path, const char *bundle, char ***argv, struct err *err)
{
    char **verb = *argv + 1;
    while (*verb && strcmp(*verb, "create") != 0 && strcmp(*verb, "start") != 0)
        verb++;
    if (!*verb)
        return 0;
    json_auto_t *order = read_json(order_path, err);
    if (!order || (bundle && unpack_layer(json_str_or_empty(order, "layer"), bundle, err)))
        return err->code;
    const char *memory = json_str(order, "memory");
    if (!memory)
        return 0;
    if (!bundle) { /* what is restored needs no start */
        *argv = NULL;
        return 0;
    }
    if (give_own_cgroups(bundle, err))
        return err->code;
    mem_auto char *settings = mem_printf("%s/criu.conf", bundle); /* never those that came along */
    setenv("CRIU_CONFIG_FILE", settings, 1);
    setenv("PATH", json_str_or_empty(order, "path"), 1);
    *argv = restore_arguments(*argv, verb, memory);
    return write_settings(settings, json_bool_at(order, "connections"), "leave-stopped\n", err);
}

int criu_verify(const char *data_dir, const char *id, const json_t *pids, struct err *err)
{
    mem_auto char *path = in_bundle(data_dir, id, "config.json"),
                  *overrides = in_bundle(data_dir, id, OVERRIDES);
    json_auto_t *config = read_json(path, err);
    if (!config || file_replace(overrides, "", 0, err)) /* they are not for the next save */
        return err->code;
    int rc =
        json_array_size(pids) ? 0 : err_set(err, ERR_FORBIDDEN, "no process is in the container's cgroup");
    for (size_t i = 0; !rc && i < json_array_size(pids); i++)
        rc = confinement_check(config, (pid_t)json_integer_value(json_array_get(pids, i)), err);
    return rc;
}
