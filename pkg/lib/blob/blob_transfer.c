/*
 * Blob transfer between nodes. The request is {"shelf": NAME, "blobs": {DIGEST: {"size": N, "from": N}, …}};
 * the response is their bytes from the offset "from" on, in that order.
 */
#include "blob/blob_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blob/bandwidth.h"
#include "codec/json.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define BATCH 1024
#define PATIENCE_S 30
#define TELL_US 1000000

static int send_one(int dir, const char *digest, const json_t *wish, struct sink answer, struct err *err)
{
    struct blob blob;
    struct stat st;
    int64_t size = json_int_or(-1, wish, "size"), from = json_int_or(0, wish, "from");
    if (!blob_named(&blob, digest, size) || from < 0 || from > size)
        return err_set(err, ERR_BAD_REQUEST, "invalid range of a blob");
    flow_auto_fd int fd = openat(dir, digest, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_size != size || lseek(fd, from, SEEK_SET) < 0)
        return err_set(err, ERR_NOT_FOUND, "it has no blob %s", digest);
    return flow_copy(answer, source_of_fd(&fd), (uint64_t)(size - from), err);
}

int blob_send(const char *folder, const json_t *question, struct sink answer, struct err *err)
{
    flow_auto_fd int dir = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int rc = dir < 0 ? err_set(err, ERR_NOT_FOUND, "it has no such blobs") : 0;
    const char *digest;
    json_t *wish;
    json_object_foreach(json_object_get(question, "blobs"), digest, wish)
    {
        rc = rc ?: send_one(dir, digest, wish, answer, err);
    }
    return rc;
}

int blob__serve(void *blobs, const json_t *question, struct sink answer, struct err *err)
{
    mem_auto char *folder = blob__path(blobs, json_str_or_empty(question, "shelf"), "", "");
    return blob_send(folder, question, answer, err);
}

/* ---- fetching ---- */

struct batch {
    struct blobs *blobs;
    const char *node, *service, *shelf;
    const struct sink *waiting;
    json_t *wishes;
    struct blob *wanted;
    size_t count;
    struct peer_rpc_call *call;
    int64_t tell_us; /* when who waits is next told that bytes come */
};

static int read_piece(struct batch *batch, void *out, size_t len, struct err *err)
{
    struct source answer = peer_rpc_source(batch->call);
    int rc = answer.read(answer.arg, out, len, err);
    if (rc || !batch->waiting || clock_mono_us() < batch->tell_us)
        return rc;
    batch->tell_us = clock_mono_us() + TELL_US;
    return batch->waiting->write(batch->waiting->arg, "", 0, err);
}

/* Under a bandwidth limit, one read could take longer than the timeout of the node that waits. */
static int read_and_tell(void *arg, void *out, size_t len, struct err *err)
{
    struct batch *batch = arg;
    int rc = 0;
    for (size_t done = 0, piece; !rc && done < len; done += piece) {
        piece = peer_rpc_piece(batch->call, len - done);
        rc = read_piece(batch, (char *)out + done, piece, err);
    }
    return rc;
}

static void wish_for(struct batch *batch, const struct blob *blob)
{
    struct stat st;
    if (json_object_get(batch->wishes, blob->digest) || blob_has(batch->blobs, batch->shelf, blob))
        return;
    mem_auto char *part = blob__path(batch->blobs, batch->shelf, blob->digest, BLOB_PART);
    json_int_t from = stat(part, &st) == 0 && (uint64_t)st.st_size <= blob->size ? st.st_size : 0;
    json_object_set_new(batch->wishes, blob->digest,
                        json_pack("{sI sI}", "size", (json_int_t)blob->size, "from", from));
    batch->wanted[batch->count++] = *blob;
}

/* ERR_STALE: it may be the beginning that was wrong, which a power cut or another node left. */
static int receive_one(struct batch *batch, const struct blob *blob, struct source answer, struct err *err)
{
    struct blob_writer *w = NULL;
    uint64_t from = (uint64_t)json_int_or(0, batch->wishes, blob->digest, "from");
    int rc = blob__resume(batch->blobs, batch->shelf, blob->digest, from, &w, err);
    if (rc)
        return rc;
    mem_auto char *part = mem_strdup(w->path);
    rc = flow_copy(blob_sink(w), answer, blob->size - from, err);
    struct blob got = blob__pause(w);
    if (rc || !strcmp(got.digest, blob->digest))
        return rc;
    bool gone = unlink(part) == 0;
    return err_set(err, from && gone ? ERR_STALE : ERR_CORRUPT, "its copy of blob %s has the wrong digest",
                   blob->digest);
}

/* *again: it is worth another try at once. */
static int fetch_batch(struct batch *batch, bool *again, struct err *err)
{
    struct peer_rpc *n = batch->blobs->neighbours;
    struct peer_rpc_call *call = NULL;
    json_auto_t *question = json_pack("{ss sO}", "shelf", batch->shelf, "blobs", batch->wishes);
    size_t whole = 0;
    int rc = n ? peer_rpc_ask_bulk(n, batch->node, batch->service, question, PATIENCE_S, &call, err)
               : err_set(err, ERR_UNAVAILABLE, "there are no other nodes");
    while (!rc && whole < batch->count) {
        batch->call = call;
        rc = receive_one(batch, &batch->wanted[whole], (struct source){read_and_tell, batch}, err);
        whole += !rc;
    }
    peer_rpc_hang_up(call);
    *again = rc == ERR_STALE;
    return blob_commit(batch->blobs, batch->shelf, batch->wanted, whole, err) ?: rc;
}

/* like: what all batches have in common. */
static int fetch(struct batch like, const struct blob *list, size_t count, struct err *err)
{
    mem_auto struct blob *wanted = mem_calloc(BATCH, sizeof(*wanted));
    for (size_t done = 0, repeats = 0; done < count;) {
        json_auto_t *wishes = json_object();
        struct batch batch = like;
        batch.wishes = wishes;
        batch.wanted = wanted;
        size_t next = done;
        while (next < count && batch.count < BATCH)
            wish_for(&batch, &list[next++]);
        bool again = false;
        int rc = batch.count ? fetch_batch(&batch, &again, err) : 0;
        if (again && repeats++ < count)
            continue;
        if (rc)
            return err ? err_wrap(err, "fetch from node %s", like.node) : rc;
        done = next;
    }
    return 0;
}

int blob_fetch_from(struct blobs *b, const char *node, const char *service, const char *shelf,
                    const struct blob *list, size_t count, struct err *err)
{
    return fetch((struct batch){.blobs = b, .node = node, .service = service, .shelf = shelf}, list, count,
                 err);
}

int blob_fetch_for(struct blobs *b, const char *node, const char *shelf, const struct blob *list,
                   size_t count, const struct sink *waiting, struct err *err)
{
    struct batch like = {
        .blobs = b, .node = node, .service = BLOB_SERVICE, .shelf = shelf, .waiting = waiting};
    return fetch(like, list, count, err);
}

int blob_fetch(struct blobs *b, const char *node, const char *shelf, const struct blob *list, size_t count,
               struct err *err)
{
    return blob_fetch_for(b, node, shelf, list, count, NULL, err);
}
