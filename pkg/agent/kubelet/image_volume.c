/* See image_volume.h. */
#include "kubelet/image_volume.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "codec/json.h"
#include "kubelet/pod_image.h"
#include "volume/volume.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#define LOWER "lowerdir="
#define LAYERS_MAX 200 /* whose short names fit into the page that the kernel takes */
#define FLAGS (MS_RDONLY | MS_NODEV)
#define RETRY_MIN_US INT64_C(1000000)
#define RETRY_MAX_US INT64_C(60000000)

struct layers {
    int fds[LAYERS_MAX];
    size_t count;
};

static char *view_key(const struct kubelet_pod *pod, const char *volume)
{
    return mem_printf("katena-volume-%s-%s", pod->uid, volume);
}

/* By their paths, some forty layers would fill the page. */
static int put_layers(struct buf *out, struct layers *layers, const char *paths, struct err *err)
{
    mem_auto char *list = mem_strdup(paths);
    buf_puts(out, LOWER);
    for (char *rest = list, *path; (path = strsep(&rest, ":"));) {
        if (layers->count == LAYERS_MAX)
            return err_set(err, ERR_TOO_LARGE, "the image has more than %d layers", LAYERS_MAX);
        int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
            return err_set_errno(err, "open %s", path);
        layers->fds[layers->count++] = fd;
        buf_printf(out, "/proc/self/fd/%d%s", fd, rest ? ":" : "");
    }
    return 0;
}

static int mount_file_system(const Cri__SnapshotMount *how, const char *path, const char *label,
                             struct err *err)
{
    buf_auto struct buf options = BUF_INIT;
    struct layers layers = {.count = 0};
    int rc = 0;
    for (size_t i = 0; !rc && i < how->n_options; i++) {
        buf_puts(&options, i ? "," : "");
        if (!strncmp(how->options[i], LOWER, strlen(LOWER)))
            rc = put_layers(&options, &layers, how->options[i] + strlen(LOWER), err);
        else
            buf_puts(&options, how->options[i]);
    }
    if (label)
        buf_printf(&options, ",context=\"%s\"", label);
    if (!rc && mount(how->source, path, how->type, FLAGS, buf_str(&options)) != 0)
        rc = err_set_errno(err, "mount %s at %s", how->type, path);
    while (layers.count > 0)
        close(layers.fds[--layers.count]);
    return rc;
}

/* A bind mount takes no label. An overlay takes two layers, so the empty place is one. */
static int mount_labelled(const char *folder, const char *path, const char *label, struct err *err)
{
    mem_auto char *layers = mem_printf(LOWER "%s:%s", folder, path);
    char overlay[] = "overlay";
    const Cri__SnapshotMount how = {.type = overlay, .source = overlay, .n_options = 1, .options = &layers};
    return mount_file_system(&how, path, label, err);
}

/* label: of SELinux, for all its files; NULL: none. */
static int mount_view(const Cri__SnapshotResponse *view, const char *path, const char *label, struct err *err)
{
    if (view->n_mounts != 1)
        return err_set(err, ERR_INVALID, "the runtime's snapshotter needs %zu mounts for it", view->n_mounts);
    const Cri__SnapshotMount *how = view->mounts[0];
    if (strcmp(how->type, "bind") != 0)
        return mounts_has(path) ? 0 : mount_file_system(how, path, label, err);
    if (label)
        return mounts_has(path) ? 0 : mount_labelled(how->source, path, label, err);
    /* It is the image's own folder, in which a subPath that is missing must not be made. */
    if ((!mounts_has(path) && mount(how->source, path, NULL, MS_BIND, NULL) != 0) ||
        mount(NULL, path, NULL, MS_BIND | MS_REMOUNT | FLAGS, NULL) != 0)
        return err_set_errno(err, "mount %s at %s", how->source, path);
    return 0;
}

static int failed(struct kubelet_container *c, const json_t *object, const char *volume,
                  const struct err *err)
{
    mem_auto char *message = mem_printf("image volume \"%s\": %s", volume, err->message);
    container_start_failed(c, object, "CreateContainerConfigError", message,
                           retry_time_us(++c->start_failures, RETRY_MIN_US, RETRY_MAX_US));
    return err->code;
}

/* The directory comes before the view, which is found by it in the end. */
static int mount_one(struct kubelet_container *c, const json_t *object, const char *name,
                     const json_t *source)
{
    struct kubelet *k = c->pod->kubelet;
    mem_auto char *dir = kubelet_pod_dir(c->pod), *key = view_key(c->pod, name);
    mem_auto char *path = mem_printf("%s/" VOLUME_IMAGES "/%s", dir, name);
    const struct cri_view view = {k->snapshotter, key};
    Cri__SnapshotResponse *mounts = NULL;
    struct err err;
    int rc = volume_make_dirs(path, 0755, &err) ?: k->rt->ops->view_image(k->rt, &view, NULL, &mounts, &err);
    if (rc == ERR_NOT_FOUND) {
        Cri__ImageStatusResponse *image = NULL;
        int missing = pod_image_ensure(c, object, json_str_or_empty(source, "reference"),
                                       json_str_or_empty(source, "pullPolicy"), &image);
        rc = missing ?: k->rt->ops->view_image(k->rt, &view, image, &mounts, &err);
        cri_free(image);
        if (missing)
            return missing;
    }
    if (!rc)
        rc = mount_view(mounts, path, k->selinux_label, &err);
    cri_free(mounts);
    return rc ? failed(c, object, name, &err) : 0;
}

int image_volumes_mount(struct kubelet_container *c, const json_t *object, const json_t *spec)
{
    size_t i;
    json_t *mount;
    json_array_foreach(json_object_get(spec, "volumeMounts"), i, mount)
    {
        const char *name = json_str_or_empty(mount, "name");
        const json_t *source = json_object_get(volume_named(object, name), "image");
        int rc = source ? mount_one(c, object, name, source) : 0;
        if (rc)
            return rc;
    }
    return 0;
}

int image_volumes_release(struct kubelet_pod *pod, struct err *err)
{
    struct kubelet *k = pod->kubelet;
    mem_auto char *own = kubelet_pod_dir(pod), *path = mem_printf("%s/" VOLUME_IMAGES, own);
    DIR *dir = k->snapshotter ? opendir(path) : NULL;
    if (!dir)
        return 0;
    mounts_detach_below(path);
    int rc = 0;
    for (const struct dirent *entry; !rc && (entry = readdir(dir));) {
        mem_auto char *key = view_key(pod, entry->d_name);
        if (*entry->d_name != '.')
            rc = k->rt->ops->remove_view(k->rt, &(struct cri_view){k->snapshotter, key}, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    closedir(dir);
    return rc;
}
