/* See pause_image.h. */
#include "cri/pause_image.h"

#include "base/mem.h"
#include "cri/containerd.h"
#include "cri/image.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define APPEAR_TRIES 500
#define APPEAR_PAUSE_MS 10

static pthread_mutex_t import_lock = PTHREAD_MUTEX_INITIALIZER;

static int has_pause_image(struct cri_runtime *rt, const char *id, bool *present, struct err *err)
{
    Cri__ImageStatusResponse *status = NULL;
    int rc = rt->ops->image_status(rt, CONTAINERD_PAUSE_IMAGE, &status, err);
    *present = rc == 0 && status->image && !strcmp(status->image->id, id);
    cri_free(status);
    return rc;
}

static int write_archive(const char *path, const struct buf *archive, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "create %s", path);
    bool ok = write(fd, archive->data, archive->len) == (ssize_t)archive->len;
    int rc = ok ? 0 : err_set_errno(err, "write %s", path);
    close(fd);
    return rc;
}

/* The CRI plugin learns of an imported image by an event, shortly after the import. */
static int import(struct cri_runtime *rt, const char *data_dir, const struct buf *archive, const char *id,
                  struct err *err)
{
    mem_auto char *tar = mem_printf("%s/containerd/pause.tar", data_dir);
    mem_auto char *socket = containerd_socket(data_dir);
    int rc = write_archive(tar, archive, err) ?: containerd_import(socket, tar, err);
    unlink(tar);
    for (int i = 0; !rc && i < APPEAR_TRIES; i++) {
        bool present;
        rc = has_pause_image(rt, id, &present, err);
        if (present)
            return 0;
        poll(NULL, 0, APPEAR_PAUSE_MS);
    }
    return rc ?: err_set(err, ERR_TIMEOUT, "the sandbox image does not appear after its import");
}

int pause_image_ensure(struct cri_runtime *rt, const char *data_dir, struct err *err)
{
    buf_auto struct buf archive = BUF_INIT;
    char id[IMAGE_ID_MAX];
    bool present;
    image_pause_archive(&archive, id, CONTAINERD_PAUSE_IMAGE);
    int rc = has_pause_image(rt, id, &present, err);
    if (rc || present)
        return rc;
    pthread_mutex_lock(&import_lock);
    rc = has_pause_image(rt, id, &present, err); /* another thread may have imported it meanwhile */
    if (!rc && !present)
        rc = import(rt, data_dir, &archive, id, err);
    pthread_mutex_unlock(&import_lock);
    return rc;
}
