/*
 * The CNI result cache on a read-only root file system. libcni caches each pod's result in /var/lib/cni, and
 * that path is not configurable. On such a host the results go to <data-dir>/cni/results:
 *
 *     /var/lib/cni exists   that directory is mounted on it, until the cleanup
 *     it does not           only containerd and its children see it: their own mount namespace has a copy of
 *                           /var/lib that contains it. Mounts below the data directory stay visible to all
 */
#include "cri/containerd_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define VAR_LIB "/var/lib"

char *containerd__own_results(const char *data_dir)
{
    return mem_printf("%s/cni/results", data_dir);
}

/* What is mounted in the file system of a path is to be seen by others who have it, too. */
static int share_mounts(const char *path, struct err *err)
{
    char *at mem_auto = mem_strdup(path);
    while (mount(NULL, at, NULL, MS_SHARED, NULL) != 0) {
        char *slash = strrchr(at, '/');
        if (errno != EINVAL || !at[1])
            return err_set_errno(err, "share the mounts of %s", path);
        slash[slash == at] = '\0'; /* nothing is mounted here, but further up */
    }
    return 0;
}

int containerd__prepare_results(const char *data_dir, struct err *err)
{
    char *own mem_auto = containerd__own_results(data_dir);
    bool exists = mkdir(CONTAINERD__RESULTS, 0755) == 0 || errno == EEXIST;
    if (exists && access(CONTAINERD__RESULTS, W_OK) == 0)
        return 0;
    int rc = containerd__make_dirs(own, err);
    if (rc || !exists)
        return rc ? rc : share_mounts(data_dir, err);
    return mount(own, CONTAINERD__RESULTS, NULL, MS_BIND, NULL) == 0
               ? 0
               : err_set_errno(err, "mount %s over " CONTAINERD__RESULTS, own);
}

void containerd__release_results(const char *data_dir)
{
    char *own mem_auto = containerd__own_results(data_dir);
    struct stat ours, used;
    if (stat(own, &ours) == 0 && stat(CONTAINERD__RESULTS, &used) == 0 && ours.st_dev == used.st_dev &&
        ours.st_ino == used.st_ino)
        umount2(CONTAINERD__RESULTS, MNT_DETACH);
}

void containerd__each_note(const struct containerd__paths *paths, const char *pattern,
                           void (*fn)(const char *path, const json_t *note, const void *arg), const void *arg)
{
    char *own mem_auto = mem_printf("%s/results", paths->results);
    const char *place = access(own, F_OK) == 0 ? own : CONTAINERD__RESULTS "/results";
    DIR *notes = opendir(place);
    for (const struct dirent *entry; notes && (entry = readdir(notes));) {
        char *path mem_auto = mem_printf("%s/%s", place, entry->d_name);
        json_auto_t *note = fnmatch(pattern, entry->d_name, 0) == 0 ? json_load_file(path, 0, NULL) : NULL;
        if (note)
            fn(path, note, arg);
    }
    if (notes)
        closedir(notes);
}

const char *containerd__noted_network(const json_t *note)
{
    size_t i;
    json_t *interface;
    json_array_foreach(json_at(note, "result", "interfaces"), i, interface)
    {
        if (json_str(interface, "sandbox"))
            return json_str(interface, "sandbox");
    }
    return "";
}

char **containerd__list_cover(void)
{
    DIR *dir = access(CONTAINERD__RESULTS, F_OK) != 0 ? opendir(VAR_LIB) : NULL;
    if (!dir)
        return NULL;
    char **names = mem_calloc(1, sizeof(*names));
    size_t count = 0;
    for (const struct dirent *entry; (entry = readdir(dir));) {
        if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, ".."))
            continue;
        names = mem_reallocarray(names, count + 2, sizeof(*names));
        names[count++] = mem_strdup(entry->d_name);
        names[count] = NULL;
    }
    closedir(dir);
    return names;
}

void containerd__free_cover(char **names)
{
    for (size_t i = 0; names && names[i]; i++)
        free(names[i]);
    free(names);
}

/* Shows one entry of the covered directory in the new one. */
static bool show(int covered, const char *name)
{
    struct stat entry;
    char to[PATH_MAX], from[PATH_MAX];
    if (fstatat(covered, name, &entry, AT_SYMLINK_NOFOLLOW) != 0)
        return errno == ENOENT;
    snprintf(to, sizeof(to), VAR_LIB "/%s", name);
    if (S_ISLNK(entry.st_mode)) {
        ssize_t len = readlinkat(covered, name, from, sizeof(from) - 1);
        from[len > 0 ? len : 0] = '\0';
        return len > 0 && symlink(from, to) == 0;
    }
    snprintf(from, sizeof(from), "/proc/self/fd/%d/%s", covered, name);
    int made = S_ISDIR(entry.st_mode) ? mkdir(to, 0755) : mknod(to, S_IFREG | 0600, 0);
    return made == 0 && mount(from, to, NULL, MS_BIND | MS_REC, NULL) == 0;
}

bool containerd__cover(char *const *names, const char *own)
{
    static const char *const mounts[] = {VAR_LIB, "/var", "/"};
    bool apart = unshare(CLONE_NEWNS) == 0;
    int covered = open(VAR_LIB, O_PATH | O_DIRECTORY | O_CLOEXEC);
    /* The host keeps its own: the file system that has the directory no longer tells it of mounts. */
    for (size_t i = 0; apart && i < 3; i++)
        if (mount(NULL, mounts[i], NULL, MS_SLAVE, NULL) == 0)
            break;
    if (!apart || covered < 0 || mount("tmpfs", VAR_LIB, "tmpfs", 0, "mode=0755,size=1m") != 0)
        return false;
    for (; *names; names++)
        if (!show(covered, *names))
            return false;
    return mkdir(CONTAINERD__RESULTS, 0755) == 0 && mount(own, CONTAINERD__RESULTS, NULL, MS_BIND, NULL) == 0;
}
