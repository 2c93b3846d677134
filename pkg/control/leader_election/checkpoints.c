/*
 * Stores the checkpoints of Works as blobs, in one blob directory (shelf) per Work. They are replicated to a
 * second node before the status names them, and the previous ones are kept until then. See
 * component_internal.h.
 */
#include "leader_election/component_internal.h"

#include "base/disk_space.h"
#include "client/merge_gate.h"
#include "codec/json_texts.h"
#include "leader_election/folder.h"
#include "object/names.h"
#include "object/quantity.h"
#include "pack/pack.h"

#include <fcntl.h>
#include <sys/stat.h>

#define COPY_PATIENCE_S 120
#define USUAL_LIMIT_PERCENT 10 /* of the disk */

static char *shelf_of(const json_t *work)
{
    return mem_printf(CHECKPOINT_SHELF "%s", kube_uid(work));
}

static bool is_type(const char *name)
{
    static const char *const taken[] = {"data", "finished", "failed", NULL};
    return *name != '.' && !schema_has_text(taken, name) &&
           name_check_config_key(&(struct name_faults){0}, name);
}

static bool blob_of_checkpoint(struct blob *out, const json_t *checkpoint)
{
    return blob_named(out, json_str(checkpoint, "digest"), json_int_or(0, checkpoint, "size"));
}

/* The caller frees them. */
static struct blob *blobs_of(const json_t *checkpoints, size_t *count)
{
    struct blob *blobs = mem_calloc(json_array_size(checkpoints) + 1, sizeof(*blobs));
    *count = 0;
    for (size_t i = 0; i < json_array_size(checkpoints); i++)
        *count += blob_of_checkpoint(&blobs[*count], json_array_get(checkpoints, i));
    return blobs;
}

/* work: as the node knows it that wants them here. */
static int fetch(struct components *c, const char *node, const json_t *work, const json_t *checkpoints,
                 const struct sink *waiting, struct err *err)
{
    mem_auto char *shelf = shelf_of(work);
    size_t count;
    mem_auto struct blob *blobs = blobs_of(checkpoints, &count);
    pthread_mutex_lock(&c->blob_lock);
    work_announce(json_object_ensure(c->announced, shelf), work, checkpoints);
    int rc = blob_fetch_for(c->o.blobs, node, shelf, blobs, count, waiting, err);
    pthread_mutex_unlock(&c->blob_lock);
    return rc;
}

/* ---- the limit of a namespace ---- */

static int64_t namespace_limit(const struct components *c)
{
    struct statvfs fs;
    if (c->o.checkpoint_limit)
        return c->o.checkpoint_limit;
    return statvfs(c->o.data_dir, &fs) == 0 ? (int64_t)disk_space_share(&fs, USUAL_LIMIT_PERCENT) : INT64_MAX;
}

/* Whether a Work may have checkpoints of so many bytes on this node. Those that they replace do not count, so
 * that a Work at the limit can go on. Those of other Works are measured, since users may write their status.
 */
static int check_limit(struct components *c, const json_t *work, int64_t bytes, struct err *err)
{
    json_auto_t *works = NULL;
    int rc = client_list(c->o.client, &component_works, kube_namespace(work), NULL, NULL, &works, err);
    for (size_t i = 0; i < json_array_size(works); i++) {
        mem_auto char *shelf = shelf_of(json_array_get(works, i));
        if (strcmp(kube_uid(json_array_get(works, i)), kube_uid(work)) != 0)
            bytes = quantity_sum(bytes, (int64_t)blob_shelf_bytes(c->o.blobs, shelf));
    }
    int64_t limit = namespace_limit(c);
    if (rc || bytes <= limit)
        return rc;
    return err_set(
        err, ERR_TOO_LARGE,
        "the checkpoints of namespace %s would exceed the checkpoint-limit of node %s (%lld bytes)",
        kube_namespace(work), c->o.node_name, (long long)limit);
}

static int64_t bytes_of(const json_t *checkpoints)
{
    size_t count;
    mem_auto struct blob *blobs = blobs_of(checkpoints, &count);
    int64_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes = quantity_sum(bytes, (int64_t)blobs[i].size);
    return bytes;
}

/* ---- to the pod ---- */

/* Its time keeps its rank, and lies before all that the pod will write, whatever the clocks say. */
static int restore_one(struct components *c, const char *shelf, const json_t *checkpoint, int dir,
                       size_t rank, struct err *err)
{
    const char *type = json_str_or_empty(checkpoint, "type");
    struct blob blob;
    if (!is_type(type) || !blob_of_checkpoint(&blob, checkpoint))
        return err_set(err, ERR_INVALID, "status.checkpoints[%zu] does not identify a checkpoint", rank);
    flow_auto_fd int from = -1, to = folder_create(dir, type, "", 0);
    if (to < 0)
        return err_set_errno(err, "write checkpoint %s", type);
    int rc = blob_open(c->o.blobs, shelf, &blob, &from, err)
                 ?: flow_copy(pack_sparse_sink(&to), source_of_fd(&from), blob.size, err);
    futimens(to, (struct timespec[]){{.tv_nsec = UTIME_NOW}, {.tv_sec = (time_t)rank + 1}});
    return rc;
}

int checkpoints_restore(struct components *c, const json_t *work, int dir, const json_t *nodes,
                        struct err *err)
{
    const json_t *checkpoints = json_at(work, "status", "checkpoints"),
                 *copies = json_at(work, "status", "copies");
    mem_auto char *shelf = shelf_of(work);
    if (!json_array_size(checkpoints))
        return 0;
    int rc = ERR_GONE;
    for (size_t i = 0; rc && i < json_array_size(copies); i++) {
        const char *node = json_or_empty_(json_array_get(copies, i));
        int said =
            !json_at(nodes, node) ? ERR_NOT_FOUND
            : json_bool_at(nodes, node, "live")
                ? fetch(c, node, work, checkpoints, NULL, err)
                : err_set(err, ERR_UNAVAILABLE, "waiting for node %s, which has its checkpoints", node);
        rc = said == ERR_NOT_FOUND ? rc : said;
    }
    for (size_t i = 0; !rc && i < json_array_size(checkpoints); i++)
        rc = restore_one(c, shelf, json_array_get(checkpoints, i), dir, i, err);
    return rc;
}

/* ---- from the pod ---- */

struct found {
    const char *type;
    struct stat st;
};

static int by_time(const void *a, const void *b)
{
    const struct found *x = a, *y = b;
    if (x->st.st_mtim.tv_sec != y->st.st_mtim.tv_sec)
        return x->st.st_mtim.tv_sec < y->st.st_mtim.tv_sec ? -1 : 1;
    return (int)(x->st.st_mtim.tv_nsec - y->st.st_mtim.tv_nsec) ?: strcmp(x->type, y->type);
}

static int take_in(struct components *c, const char *shelf, int fd, uint64_t size, struct blob *out,
                   struct err *err)
{
    struct blob_writer *writer = NULL;
    pthread_mutex_lock(&c->blob_lock);
    int rc = blob_begin(c->o.blobs, shelf, &writer, err)
                 ?: flow_copy(blob_sink(writer), source_of_fd(&fd), size, err);
    if (rc)
        blob_abandon(writer);
    else
        rc = blob_end(writer, out, err);
    pthread_mutex_unlock(&c->blob_lock);
    return rc;
}

struct storing {
    struct components *c;
    const json_t *work;
    int dir;
    int64_t max_bytes;
    int64_t bytes;        /* of all files that are to be kept */
    json_t *known, *seen; /* checkpoints by the stamps of their files: before, and now */
    json_t *checkpoints;
    bool any_new;
};

static int store_one(struct storing *s, const struct found *file, struct err *err)
{
    const char *type = file->type;
    flow_auto_fd int fd = folder_open_file(s->dir, type);
    struct stat st;
    struct blob blob = {.size = 0};
    if (fd < 0 || fstat(fd, &st) != 0)
        return err_set_errno(err, "read checkpoint %s", type);
    if (st.st_size > s->max_bytes)
        return err_set(err, ERR_TOO_LARGE,
                       "checkpoint %s is not stored: it is larger than the network's checkpoints.maxBytes",
                       type);
    mem_auto char *shelf = shelf_of(s->work);
    mem_auto char *stamp =
        mem_printf("%llu %lld %lld.%ld", (unsigned long long)st.st_ino, (long long)st.st_size,
                   (long long)st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
    bool here = blob_of_checkpoint(&blob, json_at(s->known, stamp)) && blob_has(s->c->o.blobs, shelf, &blob);
    s->bytes = quantity_sum(s->bytes - file->st.st_size, st.st_size); /* it may have grown since */
    if (!here && check_limit(s->c, s->work, s->bytes, err))
        return err_wrap(err, "checkpoint %s is not stored", type);
    int rc = here ? 0 : take_in(s->c, shelf, fd, (uint64_t)st.st_size, &blob, err);
    if (rc)
        return rc;
    json_t *checkpoint = plan_find(json_at(s->work, "status", "checkpoints"), "type", type);
    if (plan_says(blob.digest, checkpoint, "digest")) {
        json_incref(checkpoint);
    } else {
        checkpoint =
            json_pack("{ss ss sI ss}", "type", type, "digest", blob.digest, "size", (json_int_t)blob.size,
                      "by", json_str_or_empty(s->work, "status", "component"));
        plan_set_time(checkpoint, "time", clock_wall_us());
        s->any_new = true;
    }
    json_object_set(s->seen, stamp, checkpoint);
    json_array_append_new(s->checkpoints, checkpoint);
    return 0;
}

int checkpoints_store(struct components *c, const json_t *work, int dir, json_t *known, json_t *status,
                      struct err *err)
{
    json_auto_t *network = NULL, *names = folder_names(dir), *seen = json_object(),
                *checkpoints = json_array();
    struct storing s = {c, work, dir, .known = known, .seen = seen, .checkpoints = checkpoints};
    int rc = client_get(c->o.client, &component_networks, kube_namespace(work),
                        json_str_or_empty(work, "spec", "network"), &network, err);
    quantity_value(json_str_or_empty(network, "spec", "checkpoints", "maxBytes"), &s.max_bytes);
    size_t count = 0, keep = (size_t)json_int_or(0, network, "spec", "checkpoints", "keep");
    mem_auto struct found *files = mem_calloc(json_array_size(names) + 1, sizeof(*files));
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct found *file = &files[count];
        file->type = json_string_value(json_array_get(names, i));
        count += is_type(file->type) && fstatat(dir, file->type, &file->st, AT_SYMLINK_NOFOLLOW) == 0 &&
                 S_ISREG(file->st.st_mode);
    }
    qsort(files, count, sizeof(*files), by_time);
    size_t oldest = count > keep ? count - keep : 0;
    for (size_t i = oldest; i < count; i++)
        s.bytes = quantity_sum(s.bytes, files[i].st.st_size);
    for (size_t i = oldest; !rc && i < count; i++)
        rc = store_one(&s, &files[i], err);
    json_object_clear(known);
    json_object_update(known, seen);
    mem_auto char *shelf = shelf_of(work);
    pthread_mutex_lock(&c->blob_lock);
    work_announce(json_object_ensure(c->announced, shelf), work, checkpoints);
    pthread_mutex_unlock(&c->blob_lock);
    if (!rc && s.any_new) {
        json_object_set(status, "checkpoints", checkpoints);
        json_object_set_new(status, "copies", json_pack("[s]", c->o.node_name));
    }
    return rc;
}

/* ---- the second copy ---- */

int checkpoints_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct components *c = arg;
    json_auto_t *work = NULL;
    int rc = client_get(c->o.client, &component_works, json_str_or_empty(question, "namespace"),
                        json_str_or_empty(question, "name"), &work, err);
    const json_t *theirs = json_at(question, "work");
    if (!rc &&
        (strcmp(kube_uid(work), kube_uid(theirs)) != 0 || plan_says("Failed", work, "status", "phase") ||
         plan_says("Finished", work, "status", "phase")))
        return err_set(err, ERR_CONFLICT,
                       "on that node the Work is unknown or has already ended"); /* and would sweep them */
    const json_t *checkpoints = json_at(question, "checkpoints");
    rc = rc ?: check_limit(c, work, bytes_of(checkpoints), err);
    return rc ?: fetch(c, json_str_or_empty(question, "node"), theirs, checkpoints, &answer, err);
}

int checkpoints_copy(struct components *c, const json_t *work, const json_t *nodes, json_t *status,
                     struct err *err)
{
    json_auto_t *others = json_array();
    const char *name, *own = c->o.node_name;
    json_t *node;
    if (!json_array_size(json_at(status, "checkpoints")))
        return 0;
    json_object_foreach((json_t *)nodes, name, node)
    {
        if (!strcmp(name, own) || !json_bool_at(node, "live") || !json_bool_at(node, "serves"))
            continue;
        if (json_has_text(json_at(status, "copies"), name) && json_has_text(json_at(status, "copies"), own))
            return 0;
        bool has_most = json_has_text(json_at(work, "status", "copies"), name);
        json_array_insert_new(others, has_most ? 0 : json_array_size(others), json_string(name));
    }
    json_t *known = json_pack("{s{ss sO*} s{sO*}}", "metadata", "uid", kube_uid(work), "resourceVersion",
                              json_at(work, "metadata", "resourceVersion"), "status", "checkpoints",
                              json_at(work, "status", "checkpoints"));
    json_auto_t *question =
        json_pack("{ss ss ss so sO}", "namespace", kube_namespace(work), "name", kube_name(work), "node", own,
                  "work", known, "checkpoints", json_at(status, "checkpoints"));
    for (size_t i = 0; i < json_array_size(others); i++) {
        name = json_string_value(json_array_get(others, i));
        if (!peer_rpc_ask_json(c->o.peers, name, SERVICE_CHECKPOINTS, question, COPY_PATIENCE_S, NULL, err)) {
            json_object_set_new(status, "copies", json_pack("[ss]", own, name));
            return 0;
        }
    }
    return json_array_size(others) ? err_wrap(err, "its checkpoints are not replicated to a second node") : 0;
}

/* ---- their end ---- */

static void sweep_shelves(struct components *c, const json_t *shelves, const json_t *works)
{
    json_auto_t *needed = json_object(), *announced = c->announced;
    json_t *item;
    size_t i, count;
    c->announced = json_object();
    json_array_foreach(works, i, item)
    {
        mem_auto char *shelf = shelf_of(item);
        json_object_set_new(needed, shelf,
                            work_checkpoints_needed(item, json_at(announced, shelf)) ?: json_true());
        json_object_set(c->announced, shelf, json_at(announced, shelf));
    }
    json_array_foreach(shelves, i, item)
    {
        const json_t *checkpoints = json_at(needed, json_string_value(item));
        if (json_is_true(checkpoints))
            continue;
        mem_auto struct blob *blobs = blobs_of(checkpoints, &count);
        blob_keep_only(c->o.blobs, json_string_value(item), blobs, count);
    }
}

/* The Works are read under the lock, so that no shelf is newer than they are. */
void checkpoints_sweep(struct components *c)
{
    struct err err;
    pthread_mutex_lock(&c->blob_lock);
    json_auto_t *shelves = blob_shelves(c->o.blobs, CHECKPOINT_SHELF), *works = NULL;
    if ((json_array_size(shelves) || json_object_size(c->announced)) &&
        merge_gate_is_open(c->o.client, GATE_DESTROY, GATE_LOCAL) &&
        !components_open_works(c, &works, &err) && merge_gate_is_open(c->o.client, GATE_ACT, GATE_LOCAL))
        sweep_shelves(c, shelves, works);
    pthread_mutex_unlock(&c->blob_lock);
}
