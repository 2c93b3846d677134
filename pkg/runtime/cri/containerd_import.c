/*
 * Image import; see containerd.h. ctr accepts only uncompressed tars, so it reads from a pipe that a thread
 * fills.
 */
#include "cri/containerd_internal.h"

#include "base/architecture.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/thread.h"
#include "cri/archive_reader.h"
#include "cri/image.h"

#include <fcntl.h>
#include <libgen.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define IMPORT_TIMEOUT_US (INT64_C(4) * 3600 * 1000000) /* gigabytes, onto an SD card */
#define OWN_PLATFORM "--platform=linux/" ARCHITECTURE

struct feeder {
    struct archive_reader *reader;
    json_t *names;
    int fd;
    struct err err; /* of reading; if writing fails, ctr has ended and says why */
};

static int write_pipe(void *arg, const void *data, size_t len, struct err *err)
{
    struct feeder *f = arg;
    struct sink pipe = sink_of_fd(&f->fd);
    (void)err;
    return pipe.write(pipe.arg, data, len, NULL);
}

static void *feed(void *arg)
{
    struct feeder *f = arg;
    image_archive_scan(f->reader, &(struct sink){write_pipe, f}, f->names, &f->err);
    close(f->fd);
    return NULL;
}

static int run_ctr(const char *endpoint, const char *option, int input, int cancel_fd, struct err *err)
{
    mem_auto char *ctr = containerd_find_ctr(endpoint);
    const char *const argv[] = {ctr,      "--address", endpoint,      "--namespace",       "k8s.io",
                                "images", "import",    option ?: "-", option ? "-" : NULL, NULL};
    if (!ctr)
        return err_set(err, ERR_NOT_FOUND, "ctr is not installed");
    return subprocess_run(
        &(struct subprocess_call){
            .argv = argv, .input_fd = input, .cancel_fd = cancel_fd, .timeout_us = IMPORT_TIMEOUT_US},
        NULL, err);
}

static int import(const char *endpoint, const char *option, struct archive_reader *reader, int cancel_fd,
                  json_t *names, struct err *err)
{
    int ends[2];
    pthread_t thread;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_set_errno(err, "create a pipe");
    struct feeder feeder = {.reader = reader, .names = names, .fd = ends[1]};
    int rc =
        thread_start(&thread, THREAD("image-import", .signals = THREAD_BLOCK_SIGPIPE), feed, &feeder, err);
    if (rc) {
        close(ends[0]);
        close(ends[1]);
        return rc;
    }
    rc = run_ctr(endpoint, option, ends[0], cancel_fd, err);
    close(ends[0]);
    pthread_join(thread, NULL);
    return rc && feeder.err.code ? err_set(err, feeder.err.code, "%s", feeder.err.message) : rc;
}

/* A reported import survives a power failure. The node's own containerd has its content below the directory
 * of its socket. */
static int sync_content(const char *endpoint, struct err *err)
{
    mem_auto char *path = mem_strdup(endpoint);
    return containerd__sync(dirname(path), err);
}

/* By default, ctr 1.6 requires the contents of each platform in an image's index that this machine can run,
 * such as 386 on amd64. But an exported image has those of one platform only. */
int containerd_import_from(const char *endpoint, struct archive_reader *reader, int cancel_fd, json_t *names,
                           struct err *err)
{
    bool twice = archive_reader_can_rewind(reader);
    int rc = import(endpoint, twice ? NULL : OWN_PLATFORM, reader, cancel_fd, names, err);
    if (rc && twice && strstr(err->message, "content digest") && archive_reader_rewind(reader)) {
        json_array_clear(names);
        rc = import(endpoint, OWN_PLATFORM, reader, cancel_fd, names, err);
    }
    if (rc && strstr(err->message, "might be filtered out"))
        return err_set(err, ERR_CORRUPT, "it has no image for the CPU architecture of this node");
    return rc ?: sync_content(endpoint, err);
}

int containerd_import(const char *endpoint, const char *tar_path, struct err *err)
{
    struct archive_reader *reader = archive_reader_open(tar_path, err);
    json_auto_t *names = json_array();
    int rc = reader ? containerd_import_from(endpoint, reader, 0, names, err) : err->code;
    archive_reader_close(reader);
    return rc;
}
