/* See folder.h. */
#include "leader_election/folder.h"

#include "base/mem.h"
#include "base/rand.h"
#include "base/tree_remove.h"
#include "leader_election/plan.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define NAMES_MAX 1000
#define REMOVED_MAX 100000 /* what is left counts against the pod's limits, and goes with the pod */

char *folder_path(const char *data_dir, const json_t *pod)
{
    const char *volume = network_volume(pod);
    return volume
               ? mem_printf("%s/pods/%s/volumes/kubernetes.io~empty-dir/%s", data_dir, kube_uid(pod), volume)
               : NULL;
}

int folder_open(int dir, const char *name)
{
    return openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

int folder_make(int dir, const char *name)
{
    bool made = mkdirat(dir, name, 0777) == 0;
    int fd = made || errno == EEXIST ? folder_open(dir, name) : -1;
    if (made && fd >= 0)
        fchmod(fd, 0777);
    return fd;
}

/* To open a device would do something already. */
int folder_open_file(int dir, const char *name)
{
    flow_auto_fd int place = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    if (place < 0 || fstat(place, &st) != 0)
        return -1;
    mem_auto char *path = mem_printf("/proc/self/fd/%d", place);
    errno = EINVAL;
    return S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
}

int folder_create(int dir, const char *name, const void *data, size_t len)
{
    unlinkat(dir, name, 0);
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0 || (fchmod(fd, 0644) == 0 && write(fd, data, len) == (ssize_t)len))
        return fd;
    close(fd);
    errno = ENOSPC;
    return -1;
}

bool folder_read(int dir, const char *name, struct buf *out, size_t max)
{
    flow_auto_fd int fd = folder_open_file(dir, name);
    mem_auto char *bytes = mem_alloc(max);
    ssize_t len = fd < 0 ? -1 : read(fd, bytes, max);
    buf_clear(out);
    buf_append(out, bytes, len > 0 ? (size_t)len : 0);
    return len >= 0;
}

bool folder_says(int dir, const char *name, const char *text)
{
    buf_auto struct buf there = BUF_INIT;
    return folder_read(dir, name, &there, strlen(text) + 1) && !strcmp(buf_str(&there), text);
}

json_t *folder_names(int dir)
{
    json_t *names = json_array();
    int fd = folder_open(dir, ".");
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);
    if (!stream) {
        flow_close(&fd);
        return names;
    }
    for (struct dirent *entry; json_array_size(names) < NAMES_MAX && (entry = readdir(stream));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            json_array_append_new(names, json_string_nocheck(entry->d_name));
    closedir(stream);
    return names;
}

void folder_remove(int dir, const char *name)
{
    char hidden[16] = ".";
    rand_suffix(hidden + 1, sizeof(hidden) - 2);
    tree_remove_at(dir, renameat(dir, name, dir, hidden) == 0 ? hidden : name, REMOVED_MAX);
}
