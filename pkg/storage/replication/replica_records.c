/* See replica_records.h. */
#include "replication/replica_records.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "replication/replication_internal.h"
#include "volume/volume.h"

#include <sys/stat.h>
#include <unistd.h>

#define RETAINED "_retained" /* no name of a volume has an underscore */
#define RETAINED_US (REPLICATION_SECOND * 3600 * 24 * 7)

static char *record_path(const char *data_dir, const char *shelf)
{
    return mem_printf("%s/replicas/%s", data_dir, shelf);
}

static json_t *record_read(const char *data_dir, const char *shelf)
{
    mem_auto char *path = record_path(data_dir, shelf);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
}

static int record_write(const char *data_dir, const char *shelf, const json_t *request, struct err *err)
{
    mem_auto char *directory = record_path(data_dir, ""), *path = record_path(data_dir, shelf);
    json_auto_t *record = json_deep_copy(request);
    buf_auto struct buf text = BUF_INIT;
    json_object_del(record, "holder");
    json_object_del(record, "last");
    json_object_del(record, "state");
    json_object_del(record, "note");
    json_dump_buf(&text, record);
    return volume_make_dirs(directory, 0700, err) ?: file_replace_durably(path, text.data, text.len, err);
}

static void record_remove(const char *data_dir, const char *shelf, const char *suffix)
{
    mem_auto char *name = mem_printf("%s%s", shelf, suffix), *path = record_path(data_dir, name);
    unlink(path);
}

static json_t *retained_read(const char *data_dir, const char *shelf)
{
    mem_auto char *name = mem_printf("%s" RETAINED, shelf);
    return record_read(data_dir, name);
}

/* A primary that neither lists nor has sent the copy here may have older data: it was cut off, or restored.
 */
static int retain_if_unknown(const char *data_dir, const char *shelf, const json_t *request, struct err *err)
{
    json_auto_t *record = record_read(data_dir, shelf);
    const json_t *id = json_at(record, "id");
    if (!id || json_equal(id, json_at(request, "id")) || json_equal(id, json_at(request, "last")) ||
        json_equal(json_at(record, "run"), json_at(request, "run")))
        return 0;
    mem_auto char *name = mem_printf("%s" RETAINED, shelf);
    json_set_str(record, "volume", name + strlen(KEPT_SHELF));
    json_object_set(record, "retained", json_at(request, "time"));
    log_warn("storage",
             "%s: the primary does not know the copy of %s, so it is retained; see `katena agent replicas`",
             shelf + strlen(KEPT_SHELF), json_str_or_empty(record, "time"));
    return record_write(data_dir, name, record, err);
}

static void expire_retained(const char *data_dir, const char *shelf, const json_t *request)
{
    json_auto_t *record = retained_read(data_dir, shelf);
    if (record &&
        kube_time(json_str(request, "time")) - kube_time(json_str(record, "retained")) > RETAINED_US)
        record_remove(data_dir, shelf, RETAINED);
}

int replica_records_take_copy(const char *data_dir, const struct copy_place *at, const json_t *request,
                              struct sink answer, struct err *err)
{
    expire_retained(data_dir, at->shelf, request);
    int rc = retain_if_unknown(data_dir, at->shelf, request, err);
    json_auto_t *record = record_read(data_dir, at->shelf), *retained = retained_read(data_dir, at->shelf);
    json_auto_t *old =
        json_pack("[s* s* s*]", json_str(record, "id"), json_str(retained, "id"), json_str(request, "last"));
    rc = rc ?: kept_take_copy(at, request, old, answer, err);
    return rc ?: record_write(data_dir, at->shelf, request, err);
}

void replica_records_remove(const char *data_dir, const char *shelf)
{
    record_remove(data_dir, shelf, RETAINED);
    record_remove(data_dir, shelf, "");
}

json_t *replica_records_list(const char *data_dir)
{
    struct blobs *blobs = blobs_new(data_dir, NULL);
    json_auto_t *shelves = blob_shelves(blobs, KEPT_SHELF);
    json_t *records = json_array();
    for (size_t i = 0; i < json_array_size(shelves); i++) {
        const char *shelf = json_string_value(json_array_get(shelves, i));
        json_array_append_new(records, record_read(data_dir, shelf));
        json_array_append_new(records, retained_read(data_dir, shelf));
    }
    blobs_free(blobs);
    return records;
}

/* The volume's own directory is usually open to all users, and a pod may have left setuid files in it. */
int replica_records_extract(const char *data_dir, const char *volume, const char *directory, struct err *err)
{
    mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", volume);
    json_auto_t *record = record_read(data_dir, shelf);
    atomic_bool stopping = false;
    struct blob index;
    if (!copy_named(&index, json_str(record, "id")))
        return err_set(err, ERR_NOT_FOUND, "this agent has no replica of \"%s\": see `katena agent replicas`",
                       volume);
    if (mkdir(directory, 0700) != 0)
        return err_set_errno(err, "create %s", directory);
    mem_auto char *data = mem_printf("%s/data", directory);
    shelf[strcspn(shelf, "_")] = '\0'; /* without RETAINED */
    const struct copy_place at = {.blobs = blobs_new(data_dir, NULL), .shelf = shelf, .stopping = &stopping};
    int rc =
        mkdir(data, 0700) != 0 ? err_set_errno(err, "create %s", data) : copy_restore(&at, &index, data, err);
    if (rc)
        tree_remove(directory);
    blobs_free(at.blobs);
    return rc;
}
