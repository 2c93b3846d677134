/*
 * Backs up images: each image in the container runtime is copied once, as the archive from `ctr images
 * export`.
 */
#include "backup/round_internal.h"

#include "base/mem.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "cri/containerd.h"
#include "image/images.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXPORT_MAX_US (INT64_C(3600) * 1000000)
#define FIXED_ARGUMENTS 9

/* As members, since their order means nothing. */
static json_t *names_of(const Cri__Image *image)
{
    json_t *names = json_object();
    for (size_t i = 0; i < image->n_repo_tags; i++)
        json_object_set_new(names, image->repo_tags[i], json_true());
    for (size_t i = 0; i < image->n_repo_digests; i++)
        json_object_set_new(names, image->repo_digests[i], json_true());
    return names;
}

static int run_export(struct round *r, const char *option, const char *path, json_t *names, struct err *err)
{
    mem_auto char *ctr = containerd_find_ctr(r->setup->runtime);
    if (!ctr)
        return err_set(err, ERR_UNAVAILABLE, "containerd's ctr command is not installed");
    const char *const fixed[FIXED_ARGUMENTS] = {
        ctr, "--address", r->setup->runtime, "--namespace", "k8s.io", "images", "export", option, path};
    mem_auto const char **argv = mem_calloc(FIXED_ARGUMENTS + json_object_size(names) + 1, sizeof(*argv));
    const char **next = mempcpy(argv, fixed, sizeof(fixed)), *name;
    json_t *value;
    json_object_foreach(names, name, value) *next++ = name;
    return subprocess_run(
        &(struct subprocess_call){.argv = argv, .timeout_us = EXPORT_MAX_US, .cancel_fd = r->stop_fd}, NULL,
        err);
}

/* Without --local, the ctr of containerd 2 may succeed before it has written the whole archive. That of 1.6
 * lacks the option. */
static int export_to(struct round *r, const char *path, json_t *names, struct err *err)
{
    int rc = run_export(r, "--local", path, names, err);
    return rc && strstr(err->message, "not defined: -local") ? run_export(r, "--", path, names, err) : rc;
}

struct export
{
    int fd, stop_fd;
};

static int write_export(void *arg, const void *data, size_t len, struct err *err)
{
    struct export *e = arg;
    struct sink file = sink_of_fd(&e->fd);
    bool stops = poll(&(struct pollfd){.fd = e->stop_fd, .events = POLLIN}, 1, 0) > 0;
    return stops ? ERR_UNAVAILABLE : file.write(file.arg, data, len, err);
}

/* If the second way fails too, ctr's error stands. */
static int export_image(struct round *r, const char *path, const char *id, json_t *names, struct err *err)
{
    int rc = export_to(r, path, names, err);
    if (!rc || !strstr(err->message, "content digest"))
        return rc;
    flow_auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const struct sink out = {write_export, &(struct export){fd, r->stop_fd}};
    return fd < 0 || images_export(r->setup->data_dir, r->setup->runtime, id, names, out) ? rc : 0;
}

static json_t *copy_image(struct round *r, const Cri__Image *image, json_t *names, struct err *err)
{
    mem_auto char *path = mem_printf("%s/.backup-image.tar", r->setup->data_dir);
    buf_auto struct buf text = BUF_INIT;
    struct stat st = {0};
    int rc = spool_check_room(r->setup->data_dir, image->size, err)
                 ?: export_image(r, path, image->id, names, err);
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (!rc && (fd < 0 || fstat(fd, &st) != 0))
        rc = err_set_errno(err, "cannot read %s", path);
    unlink(path);
    if (rc || copy_file(&r->chunks, fd, (uint64_t)st.st_size, &text, err))
        return NULL;
    return json_pack("{sO sI ss}", "names", names, "size", (json_int_t)st.st_size, "file", text.data);
}

void round_images(struct round *r)
{
    Cri__ListImagesResponse *list = NULL;
    struct err err;
    if (r->runtime->ops->list_images(r->runtime, &list, &err)) {
        round_failed(r, &err);
        return;
    }
    json_t *all = json_object();
    for (size_t i = 0; i < list->n_images; i++) {
        const Cri__Image *image = list->images[i];
        json_t *before = json_at(r->point, "images", image->id);
        json_auto_t *names = names_of(image), *copy = NULL;
        if (!json_object_size(names) || json_object_get(names, CONTAINERD_PAUSE_IMAGE))
            continue;
        bool known = json_equal(names, json_at(before, "names")) &&
                     round_may_reuse(r, json_str_or_empty(before, "file"));
        if (!known && !(copy = copy_image(r, image, names, &err))) {
            err_wrap(&err, "image %s", json_object_iter_key(json_object_iter(names)));
            round_failed(r, &err);
        }
        json_object_set(all, image->id, copy ?: before);
    }
    json_object_set_new(r->point, "images", all);
    cri_free(list);
}
