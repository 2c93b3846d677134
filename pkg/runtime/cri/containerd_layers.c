/*
 * Protects images from power failures. containerd records an unpacked layer as complete without syncing its
 * files, so a power failure can leave them empty, and containerd would never unpack that layer again. A file
 * therefore lists the layers that are known to be on the disk. When containerd starts without any running
 * container, the other layers are removed, and unpacked again from the downloaded content.
 */
#include "cri/containerd_internal.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "cri/runtime.h"
#include "cri/store.h"

#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#define UNPACK_TIMEOUT_US (INT64_C(3600) * 1000000)

static char *record_path(const struct containerd__paths *paths)
{
    return mem_printf("%s/synced-layers.json", paths->dir);
}

/* Each layer's name, with the time at which it was unpacked. NULL: there is no record yet. */
static json_t *read_record(const struct containerd__paths *paths)
{
    mem_auto char *path = record_path(paths);
    mem_auto char *text = containerd__read_file(path);
    return text ? json_parse(text, strlen(text), NULL) : NULL;
}

/* The layers among the snapshots, in the form of the record. */
static json_t *layers_of(json_t *snapshots)
{
    json_t *layers = json_object(), *snapshot;
    const char *name;
    json_object_foreach(snapshots, name, snapshot)
    {
        if (json_bool_at(snapshot, "committed"))
            json_object_set(layers, name, json_at(snapshot, "created"));
    }
    return layers;
}

static json_t *unrecorded(json_t *layers, const json_t *record)
{
    json_t *names = json_object(), *created;
    const char *name;
    json_object_foreach(layers, name, created)
    {
        if (!json_equal(created, json_object_get(record, name)))
            json_object_set_new(names, name, json_true());
    }
    return names;
}

int containerd__sync(const char *dir, struct err *err)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || syncfs(fd) != 0 ? err_set_errno(err, "sync %s to disk", dir) : 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

static char *snapshotter_dir(const struct containerd__paths *paths)
{
    return mem_printf("%s/root/io.containerd.snapshotter.v1.%s", paths->dir, containerd__snapshotter(paths));
}

int containerd__record_layers(const struct containerd__paths *paths, struct err *err)
{
    json_auto_t *snapshots = store_snapshots(paths->socket, containerd__snapshotter(paths), err);
    if (!snapshots)
        return err->code;
    json_auto_t *layers = layers_of(snapshots), *record = read_record(paths),
                *added = unrecorded(layers, record);
    if (record && !json_object_size(added))
        return 0;
    mem_auto char *path = record_path(paths), *dir = snapshotter_dir(paths);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, layers);
    int rc = json_object_size(added) ? containerd__sync(dir, err) : 0;
    return rc ?: file_replace_durably(path, text.data, text.len, err);
}

int containerd__watch_layers(const struct containerd__paths *paths)
{
    mem_auto char *dir = snapshotter_dir(paths);
    int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd >= 0 && inotify_add_watch(fd, dir, IN_MODIFY) < 0) {
        close(fd);
        return -1;
    }
    return fd;
}

/* ---- repair ---- */

/* Its children first. Besides layers, those are the file systems of containers that have ended. */
static int remove_snapshot(const struct containerd__paths *paths, json_t *snapshots, const char *name,
                           struct err *err)
{
    const char *child;
    const json_t *snapshot;
    json_object_foreach(snapshots, child, snapshot)
    {
        if (!strcmp(json_str_or_empty(snapshot, "parent"), name) &&
            remove_snapshot(paths, snapshots, child, err))
            return err->code;
    }
    int rc = store_remove_snapshot(paths->socket, containerd__snapshotter(paths), name, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int unpack(const struct containerd__paths *paths, const char *image, struct err *err)
{
    mem_auto char *ctr = containerd_find_ctr(paths->socket);
    if (!ctr)
        return err_set(err, ERR_NOT_FOUND, "ctr is not installed");
    mem_auto char *digest = store_digest(paths->socket, image, err);
    if (!digest)
        return err->code;
    const char *const argv[] = {ctr,
                                "--address",
                                paths->socket,
                                "--namespace",
                                "k8s.io",
                                "snapshots",
                                "unpack",
                                "--snapshotter",
                                containerd__snapshotter(paths),
                                digest,
                                NULL};
    return subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = UNPACK_TIMEOUT_US}, NULL,
                          err);
}

/* An image whose content is incomplete is removed, so that it is pulled or imported again. After other
 * failures, containerd unpacks it when it creates a container. */
static void restore_image(const struct containerd__paths *paths, struct cri_runtime *rt,
                          const Cri__Image *image, const json_t *removed)
{
    Cri__ImageStatusResponse *status = NULL;
    struct err err;
    if (rt->ops->image_status(rt, image->id, &status, &err))
        return;
    mem_auto char *top = cri_image_top_layer(status);
    cri_free(status);
    if (!json_object_get(removed, top))
        return;
    const char *name = image->n_repo_tags ? image->repo_tags[0] : image->id;
    log_info("containerd", "unpacking image %s again, since it had not been synced to disk", name);
    if (!unpack(paths, name, &err))
        return;
    log_warn("containerd", "cannot unpack image %s: %s", name, err.message);
    if (strstr(err.message, "content digest"))
        rt->ops->remove_image(rt, image->id, &err);
}

static void restore_images(const struct containerd__paths *paths, const json_t *removed)
{
    struct cri_runtime *rt = cri_connect(paths->socket);
    Cri__ListImagesResponse *list = NULL;
    rt->ops->list_images(rt, &list, NULL);
    for (size_t i = 0; list && i < list->n_images; i++)
        restore_image(paths, rt, list->images[i], removed);
    cri_free(list);
    cri_disconnect(rt);
}

int containerd__repair_layers(const struct containerd__paths *paths, struct err *err)
{
    json_auto_t *record = read_record(paths);
    if (!record || containerd__has_shims(paths->socket))
        return 0;
    json_auto_t *snapshots = store_snapshots(paths->socket, containerd__snapshotter(paths), err);
    if (!snapshots)
        return err->code;
    json_auto_t *layers = layers_of(snapshots), *suspects = unrecorded(layers, record);
    const char *name;
    const json_t *unused;
    json_object_foreach(suspects, name, unused)
    {
        if (remove_snapshot(paths, snapshots, name, err))
            return err->code;
    }
    if (json_object_size(suspects))
        restore_images(paths, suspects);
    return 0;
}
