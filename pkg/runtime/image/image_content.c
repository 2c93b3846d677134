/*
 * Access to containerd's content store. It keeps the blobs of all its namespaces in one directory, by digest,
 * and fetches none that is already there. That directory is read directly, and written through ctr, from an
 * OCI archive that is generated while ctr reads it.
 */
#include "image/images_internal.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/thread.h"
#include "codec/json.h"
#include "cri/containerd.h"
#include "cri/image.h"
#include "cri/store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHA256 "sha256:"
#define MANIFEST_MAX (4 << 20)
#define STAGE "katena-neighbours" /* a namespace that CRI does not see */
#define STAGED_NAME "katena.local/%s:1"
#define CTR_US (INT64_C(30) * 60 * 1000000)

static bool named(struct blob *out, const char *digest, int64_t size)
{
    return !strncmp(digest, SHA256, strlen(SHA256)) && blob_named(out, digest + strlen(SHA256), size);
}

static bool described(struct blob *out, const json_t *descriptor)
{
    return named(out, json_str_or_empty(descriptor, "digest"), json_int_or(-1, descriptor, "size"));
}

static char *path_of(const struct images *images, const struct blob *blob)
{
    return mem_printf("%s/%s", images->content_dir, blob->digest);
}

/* -1: containerd does not have it. */
static int64_t size_here(const struct images *images, const struct blob *blob)
{
    struct stat st;
    mem_auto char *path = path_of(images, blob);
    return stat(path, &st) == 0 ? st.st_size : -1;
}

/* ---- giving ---- */

static bool list_blob(const struct images *images, json_t *list, const char *digest, bool layer,
                      struct blob *out)
{
    int64_t size = named(out, digest, 0) ? size_here(images, out) : -1;
    if (size < 0 || json_array_size(list) == IMAGE_BLOBS_MAX)
        return false;
    out->size = (uint64_t)size;
    json_array_append_new(
        list, json_pack("{ss sI sb}", "digest", digest, "size", (json_int_t)size, "layer", layer));
    return true;
}

static json_t *list_document(const struct images *images, json_t *list, const char *digest)
{
    struct blob blob;
    if (!list_blob(images, list, digest, false, &blob) || blob.size > MANIFEST_MAX)
        return NULL;
    mem_auto char *path = path_of(images, &blob);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
}

static bool list_parts(const struct images *images, json_t *list, const json_t *manifest, const char *id)
{
    struct blob blob;
    size_t i;
    json_t *layer;
    if (strcmp(json_str_or_empty(manifest, "config", "digest"), id) != 0 ||
        !list_blob(images, list, id, false, &blob))
        return false;
    json_array_foreach(json_object_get(manifest, "layers"), i, layer)
    {
        list_blob(images, list, json_str_or_empty(layer, "digest"), true, &blob);
    }
    return true;
}

static json_t *platform_text(const json_t *platform)
{
    const char *variant = json_str(platform, "variant");
    return platform
               ? json_sprintf("%s/%s%s%s", json_str_or_empty(platform, "os"),
                              json_str_or_empty(platform, "architecture"), variant ? "/" : "", variant ?: "")
               : NULL;
}

/* Of an image for several platforms, the id is that of the one which containerd chose for this machine. */
json_t *image_content(const struct images *images, const char *digest, const char *id)
{
    json_auto_t *list = json_array(), *root = list_document(images, list, digest);
    const json_t *choices = json_object_get(root, "manifests"), *chosen = NULL;
    bool found = list_parts(images, list, root, id);
    for (size_t i = 0; !found && i < json_array_size(choices); i++) {
        chosen = json_array_get(choices, i);
        json_auto_t *manifest = list_document(images, list, json_str_or_empty(chosen, "digest"));
        found = list_parts(images, list, manifest, id);
    }
    if (!found)
        return NULL;
    const char *usual =
        choices ? "application/vnd.oci.image.index.v1+json" : "application/vnd.oci.image.manifest.v1+json";
    return json_pack("{s{ss ss sO} so* sO}", "root", "mediaType", json_str(root, "mediaType") ?: usual,
                     "digest", digest, "size", json_at(json_array_get(list, 0), "size"), "platform",
                     platform_text(json_object_get(chosen, "platform")), "blobs", list);
}

/* The record of the shelf's image, if the agent's server has listed that or it is imported; the caller's. */
static json_t *record_for_agent(struct images *images, const json_t *question)
{
    const char *shelf = json_str_or_empty(question, "shelf"), *name;
    const json_t *listed;
    json_object_foreach(json_at(question, "images"), name, listed)
    {
        mem_auto char *key = image_key(images, name);
        if (!strcmp(key, shelf))
            return image_record_find(images, name);
    }
    json_auto_t *pull = image_record_by_key(images, shelf);
    return json_at(pull, "import") ? json_incref(pull) : NULL;
}

static bool agent_may_have(struct images *images, const json_t *question)
{
    json_auto_t *pull = record_for_agent(images, question);
    json_auto_t *content =
        image_content(images, json_str_or_empty(pull, "digest"), json_str_or_empty(pull, "id"));
    json_auto_t *others = json_copy(json_at(question, "blobs"));
    const json_t *descriptor;
    struct blob blob;
    size_t i;
    json_array_foreach(json_at(content, "blobs"), i, descriptor)
    {
        if (described(&blob, descriptor))
            json_object_del(others, blob.digest);
    }
    return !json_object_size(others);
}

int image_content_serve(void *images, const json_t *question, struct sink answer, struct err *err)
{
    if (json_at(question, "images") && !agent_may_have(images, question))
        return err_set(err, ERR_FORBIDDEN, "the blobs are not of an image that this agent may have");
    return blob_send(((struct images *)images)->content_dir, question, answer, err);
}

/* ---- the archive ---- */

struct archive {
    struct images *images;
    const char *shelf;
    const json_t *content;
    const char *names[2]; /* the second may be NULL */
    bool for_pods;
    int fd;
};

static int write_archive(void *arg, const void *data, size_t len, struct err *err)
{
    struct archive *a = arg;
    struct sink pipe = sink_of_fd(&a->fd);
    return peer_rpc_interrupted(a->images->sharing.neighbours) ? ERR_UNAVAILABLE
                                                               : pipe.write(pipe.arg, data, len, err);
}

static int put_file(struct sink out, const char *name, struct source from, uint64_t size)
{
    static const char zeros[IMAGE_TAR_BLOCK];
    buf_auto struct buf head = BUF_INIT;
    image_tar_header(&head, name, size);
    int rc = out.write(out.arg, head.data, head.len, NULL);
    rc = rc ?: flow_copy(out, from, size, NULL);
    return rc ?: out.write(out.arg, zeros, -size % IMAGE_TAR_BLOCK, NULL);
}

static int put_document(struct sink out, const char *name, const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    return put_file(out, name, source_of_bytes(&(struct source_bytes){text.data, text.len}), text.len);
}

static int put_layout(struct sink out)
{
    json_auto_t *layout = json_pack("{ss}", "imageLayoutVersion", "1.0.0");
    return put_document(out, "oci-layout", layout);
}

static void add_to_index(json_t *index, const json_t *content, const char *name)
{
    json_t *root = json_deep_copy(json_object_get(content, "root"));
    json_object_set_new(root, "annotations", json_pack("{ss}", "io.containerd.image.name", name));
    json_set_int(index, "schemaVersion", 2);
    json_array_append_new(json_array_ensure(index, "manifests"), root);
}

static int put_blob(struct archive *a, const json_t *descriptor)
{
    struct blob blob;
    flow_auto_fd int fd = -1;
    if (!described(&blob, descriptor) || blob.size > IMAGE_TAR_FILE_MAX)
        return ERR_INVALID;
    mem_auto char *path = path_of(a->images, &blob), *name = mem_printf("blobs/sha256/%s", blob.digest);
    if (blob_open(a->images->sharing.blobs, a->shelf, &blob, &fd, NULL)) {
        if (!a->for_pods && json_bool_at(descriptor, "layer"))
            return 0;
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    return put_file((struct sink){write_archive, a}, name, source_of_fd(&fd), blob.size);
}

/* The index comes last: after a failure there is none, and ctr fails, too. */
static void *archive_main(void *arg)
{
    struct archive *a = arg;
    const struct sink out = {write_archive, a};
    json_auto_t *index = json_object();
    const json_t *blobs = json_object_get(a->content, "blobs");
    for (size_t i = 0; i < 2 && a->names[i]; i++)
        add_to_index(index, a->content, a->names[i]);
    int rc = put_layout(out);
    for (size_t i = 0; !rc && i < json_array_size(blobs); i++)
        rc = put_blob(a, json_array_get(blobs, i));
    if (!rc)
        put_document(out, "index.json", index);
    close(a->fd);
    return NULL;
}

/* words: those behind "ctr images", four at most. */
static int ctr(const struct images *images, const char *namespace, const char *const *words, int input,
               struct err *err)
{
    mem_auto char *program = containerd_find_ctr(images->endpoint);
    const char *argv[11] = {program, "--address", images->endpoint, "--namespace", namespace, "images"};
    for (size_t i = 0; words[i]; i++)
        argv[6 + i] = words[i];
    struct subprocess_call call = {.argv = argv, .timeout_us = CTR_US, .input_fd = input};
    return program ? subprocess_run(&call, NULL, err) : err_set(err, ERR_NOT_FOUND, "ctr is not installed");
}

static int import(struct archive *a, struct err *err)
{
    const char *platform = json_str(a->content, "platform");
    mem_auto char *which = platform ? mem_printf("--platform=%s", platform) : mem_strdup("--all-platforms");
    const char *const words[] = {"import", which, a->for_pods ? "--no-unpack=false" : "--no-unpack", "-",
                                 NULL};
    int ends[2];
    pthread_t writer;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_set_errno(err, "import");
    a->fd = ends[1];
    int rc = thread_start(&writer, THREAD("image-archive"), archive_main, a, err);
    if (rc) {
        close(ends[0]);
        close(ends[1]);
        return rc;
    }
    rc = ctr(a->images, a->for_pods ? "k8s.io" : STAGE, words, ends[0], err);
    close(ends[0]);
    pthread_join(writer, NULL);
    return rc;
}

/* ---- taking ---- */

int image_stage(struct images *images, const char *shelf, const json_t *offer, uint64_t *bytes,
                struct err *err)
{
    mem_auto char *name = mem_printf(STAGED_NAME, shelf);
    mem_auto struct blob *missing = mem_calloc(IMAGE_BLOBS_MAX, sizeof(*missing));
    struct archive archive = {
        .images = images, .shelf = shelf, .content = json_at(offer, "content"), .names = {name}};
    size_t count = 0, i;
    json_t *descriptor;
    *bytes = 0;
    json_array_foreach(json_at(offer, "content", "blobs"), i, descriptor)
    {
        if (i == IMAGE_BLOBS_MAX || !described(&missing[count], descriptor) ||
            missing[count].size > IMAGE_TAR_FILE_MAX)
            return err_set(err, ERR_INVALID, "it has a layer that cannot be shared with other nodes");
        if (size_here(images, &missing[count]) < 0)
            *bytes += missing[count++].size;
    }
    if (!count)
        return 0;
    struct blobs *blobs = images->sharing.blobs;
    int rc = blob_fetch_from(blobs, json_str_or_empty(offer, "node"), IMAGE_BLOB_SERVICE, shelf, missing,
                             count, err);
    rc = rc ?: import(&archive, err);
    if (!rc)
        blob_keep_only(blobs, shelf, missing, 1); /* that the shelf is there tells that something is staged */
    return rc;
}

void image_unstage(struct images *images, const char *shelf)
{
    json_auto_t *there = blob_shelves(images->sharing.blobs, shelf);
    mem_auto char *name = mem_printf(STAGED_NAME, shelf);
    if (json_array_size(there) &&
        !ctr(images, STAGE, (const char *[]){"remove", "--sync", name, NULL}, 0, NULL))
        blob_keep_only(images->sharing.blobs, shelf, NULL, 0);
}

int image_adopt(struct images *images, const char *shelf, const json_t *offer, const struct image_wish *wish,
                struct err *err)
{
    const json_t *content = json_object_get(offer, "content");
    mem_auto char *by_digest =
        mem_printf("%s@%s", wish->repository, json_str_or_empty(content, "root", "digest"));
    struct archive archive = {images, shelf, content, {by_digest, wish->name}, true, -1};
    return import(&archive, err);
}

/* ---- exporting ---- */

static int export_blob(const struct images *images, struct sink out, const json_t *descriptor)
{
    struct blob blob;
    if (!described(&blob, descriptor) || blob.size > IMAGE_TAR_FILE_MAX)
        return ERR_INVALID;
    mem_auto char *path = path_of(images, &blob), *name = mem_printf("blobs/sha256/%s", blob.digest);
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return put_file(out, name, source_of_fd(&fd), blob.size);
}

int images_export(const char *data_dir, const char *endpoint, const char *id, json_t *names, struct sink out)
{
    static const char end[2 * IMAGE_TAR_BLOCK];
    mem_auto char *dir = mem_printf(IMAGE_CONTENT_DIR, data_dir);
    const struct images images = {.content_dir = dir};
    json_auto_t *index = json_object(), *blobs = json_object();
    const char *key;
    json_t *value;
    struct err err;
    size_t i;
    json_object_foreach(names, key, value)
    {
        mem_auto char *digest = store_digest(endpoint, key, &err);
        json_auto_t *content = digest ? image_content(&images, digest, id) : NULL;
        if (!content)
            return ERR_NOT_FOUND;
        add_to_index(index, content, key);
        json_t *blob;
        json_array_foreach(json_at(content, "blobs"), i, blob)
            json_object_set(blobs, json_str_or_empty(blob, "digest"), blob);
    }
    int rc = put_layout(out);
    json_object_foreach(blobs, key, value) rc = rc ?: export_blob(&images, out, value);
    return rc ?: put_document(out, "index.json", index) ?: out.write(out.arg, end, sizeof(end), NULL);
}
