/* See foreign_dir.h. */
#include "base/foreign_dir.h"

#include "base/mem.h"
#include "base/path_probe.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILES_NEEDED 2 /* one name alone may be a coincidence */
#define ENTRIES_MAX 256

/* RKE2 has the layout of k3s. */
static const struct {
    const char *owner, *files[12];
    const char *installed[8]; /* one of them shows that this is more than a backup; empty: nothing can */
} layouts[] = {
    {"k3s",
     {"server/db/state.db", "server/db/etcd", "server/tls", "server/cred", "server/token", "agent/containerd",
      "agent/etc/containerd", "agent/client-kubelet.crt", "agent/kubelet.kubeconfig", "data/current"},
     {"agent/containerd", "agent/etc/containerd", "agent/client-kubelet.crt", "agent/kubelet.kubeconfig",
      "data/current", "data/.lock"}},
    {"k0s",
     {"db/state.db", "pki/admin.conf", "manifests/bootstraprbac", "kubelet.conf", "worker-profile.yaml"},
     {"bin/kube-apiserver", "bin/kubelet", "kubelet.conf", "worker-profile.yaml"}},
    {"another kubelet",
     {"cpu_manager_state", "memory_manager_state", "kubeadm-flags.env", "pod-resources"},
     {NULL}},
    {"another containerd", {"io.containerd.metadata.v1.bolt", "io.containerd.content.v1.content"}, {NULL}},
    {"etcd", {"member/wal", "member/snap"}, {NULL}},
};

enum evidence { ANY_COPY, INSTALLATION };

/* ---- paths ---- */

/* Of an absolute path. The root becomes "". */
static void go_up(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash)
        *slash = '\0';
}

/* As realpath, also where the last parts do not exist. The root is "". The caller frees it. */
static char *resolve(const char *path)
{
    mem_auto char *parts = mem_strdup(path);
    char *done = (*path == '/' ? NULL : realpath(".", NULL)) ?: mem_strdup(""), *rest = NULL;
    for (const char *part = strtok_r(parts, "/", &rest); part; part = strtok_r(NULL, "/", &rest)) {
        if (!strcmp(part, "..")) {
            go_up(done);
        } else if (strcmp(part, ".") != 0) {
            mem_auto char *next = mem_printf("%s/%s", done, part);
            free(done);
            done = realpath(next, NULL) ?: mem_strdup(next);
        }
    }
    if (!done[strspn(done, "/")])
        *done = '\0';
    return done;
}

/* A bind mount gives one directory two names. */
static bool is_same(const char *a, const char *b)
{
    struct stat x, y;
    return !strcmp(a, b) || (!stat(a, &x) && !stat(b, &y) && x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

bool path_is_within(const char *path, const char *dir)
{
    mem_auto char *inner = resolve(path), *outer = resolve(dir);
    for (; *inner; go_up(inner))
        if (is_same(inner, outer))
            return true;
    return !*outer;
}

/* ---- directories of others ---- */

static size_t count_present(const char *dir, const char *const *files)
{
    size_t count = 0;
    for (; *files; files++) {
        mem_auto char *path = mem_printf("%s/%s", dir, *files);
        count += !faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW);
    }
    return count;
}

static bool recognize(struct foreign_dir *out, const char *dir, enum evidence needed)
{
    for (size_t i = 0; i < sizeof(layouts) / sizeof(*layouts); i++) {
        if (count_present(dir, layouts[i].files) < FILES_NEEDED)
            continue;
        if (needed == INSTALLATION && *layouts[i].installed && !count_present(dir, layouts[i].installed))
            continue;
        out->owner = layouts[i].owner;
        snprintf(out->path, sizeof(out->path), "%s", dir);
        return true;
    }
    return false;
}

bool foreign_dir_around(struct foreign_dir *out, const char *path)
{
    mem_auto char *dir = resolve(path);
    for (; *dir; go_up(dir))
        if (recognize(out, dir, INSTALLATION))
            return true;
    return false;
}

/* A pod may keep anything in its volume, and containerd/root belongs to katena's own containerd. */
static bool has_own_contents(const char *name)
{
    return !strcmp(name, "storage") || !strcmp(name, "containerd");
}

/* AT_STATX_DONT_SYNC does not ask a file server. */
static bool is_hanging_mount(const char *path)
{
    struct statx status;
    return !statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, 0, &status) &&
           status.stx_attributes & STATX_ATTR_MOUNT_ROOT && !path_responds(path);
}

static bool search(struct foreign_dir *out, const char *path, bool goes_deeper)
{
    DIR *dir = opendir(path);
    bool found = false;
    const struct dirent *entry;
    for (int seen = 0; dir && !found && seen < ENTRIES_MAX && (entry = readdir(dir)); seen++) {
        if (*entry->d_name == '.' || (entry->d_type != DT_DIR && entry->d_type != DT_UNKNOWN))
            continue;
        mem_auto char *child = mem_printf("%s/%s", path, entry->d_name);
        if (is_hanging_mount(child))
            continue;
        found = recognize(out, child, ANY_COPY) ||
                (goes_deeper && !has_own_contents(entry->d_name) && search(out, child, false));
    }
    if (dir)
        closedir(dir);
    return found;
}

bool foreign_dir_below(struct foreign_dir *out, const char *data_dir)
{
    mem_auto char *dir = resolve(data_dir);
    return recognize(out, dir, ANY_COPY) || search(out, *dir ? dir : "/", true);
}
