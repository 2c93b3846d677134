/* The target node fetches the state that the source saves. move_internal.h describes the protocol. */
#include "migration/move_internal.h"

#include "blob/peer_rpc.h"
#include "cri/checkpoint_restore.h"
#include "pack/pack.h"
#include "volume/volume.h"

#include <fcntl.h>

#define PATIENCE_S 30
#define CONTAINER_NAME_MAX 255

static int no_room(struct err *err)
{
    return err_set(err, ERR_IO,
                   "not enough disk space to receive the pod's files and leave %d %% of the disk free",
                   DISK_RESERVE_SPARE_PERCENT);
}

/* In mode Files the layers are unpacked after the handover, when there is no way back. Kept volumes come
 * then, too, each as a copy and as a directory. */
static int reserve_unpacking(struct kubelet_pod *pod, struct err *err)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < pod->container_count; i++)
        bytes += move_layer_bytes(pod->containers[i]);
    uint64_t volumes = 2 * (uint64_t)json_int_or(0, pod->move->heard, "followBytes");
    if (volumes && disk_reserve_lacking(pod->kubelet->data_dir, bytes + volumes))
        return no_room(err);
    return disk_reserve_take(&pod->move->room, pod->kubelet->data_dir, bytes) ? no_room(err) : 0;
}

struct meter {
    const struct kubelet *kubelet;
    struct source from;
    int64_t bytes, deadline_us;
};

static int read_metered(void *arg, void *out, size_t len, struct err *err)
{
    struct meter *meter = arg;
    if (clock_wall_us() > meter->deadline_us)
        return err_set(err, ERR_TIMEOUT, MOVE_LATE);
    if (len > sizeof(uint64_t) &&
        disk_reserve_lacking(meter->kubelet->data_dir, len)) /* not for each number */
        return no_room(err);
    meter->bytes += (int64_t)len;
    return meter->from.read(meter->from.arg, out, len, err);
}

struct fetch {
    struct kubelet_pod *pod;
    const json_t *folders;
    struct source from;
    struct pack_options options;
};

/* growing NULL: none is. */
static int take_folders(struct fetch *f, const json_t *growing, bool grown, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(f->folders); i++) {
        const char *folder = json_string_value(json_array_get(f->folders, i));
        if (move_grows(growing, folder) == grown)
            rc = pack_unpack(folder, f->from, &f->options, err);
    }
    return rc;
}

static int take_saved(struct fetch *f, struct err *err)
{
    return take_folders(f, NULL, false, err);
}

static bool has_container(const struct kubelet_pod *pod, const char *name)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (!strcmp(pod->containers[i]->name, name))
            return true;
    return false;
}

/* No pack has been unpacked there yet, so no link is on the way. */
static int take_growth(struct fetch *f, struct err *err)
{
    buf_auto struct buf name = BUF_INIT;
    uint64_t number;
    if (flow_read_text(f->from, &name, CONTAINER_NAME_MAX, err) || flow_read_number(f->from, &number, err))
        return err->code;
    if (!has_container(f->pod, buf_str(&name)) || (number && move_mode(f->pod) != MOVE_MEMORY))
        return err_set(err, ERR_CORRUPT, "the source sent data that does not belong to the pod");
    mem_auto char *place = move_path(f->pod, number ? "memory" : "layers", buf_str(&name));
    mem_auto char *path = number ? criu_pages(place, number) : mem_strdup(place);
    if (number && volume_make_dirs(place, 0700, err))
        return err->code;
    flow_auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    return fd < 0 ? err_set_errno(err, "create %s", path) : pack_unpack_range(fd, f->from, &f->options, err);
}

static int take_record(struct fetch *f, struct err *err)
{
    struct pod_move *move = f->pod->move;
    json_auto_t *record = NULL;
    if (peer_rpc_read_json(f->from, &record, err))
        return err->code;
    if (move_side_of(record).state != MOVE_SAVED ||
        move_side_of(record).attempt != move_side_of(move->record).attempt)
        return err_set(err, ERR_CORRUPT, "the source has not saved the pod");
    move_hear(f->pod, json_incref(record));
    return 0;
}

static int take_stream(struct fetch *f, struct err *err)
{
    json_auto_t *growing = move_growing(f->pod);
    uint64_t part = MOVE_PART_NONE;
    int rc = 0;
    while (!rc && !(rc = flow_read_number(f->from, &part, err)) && part != MOVE_PART_REST) {
        if (part == MOVE_PART_STILL)
            rc = take_folders(f, growing, false, err);
        else if (part == MOVE_PART_GROWTH)
            rc = take_growth(f, err);
        else if (part != MOVE_PART_NONE)
            rc = err_set(err, ERR_CORRUPT, "the source sent data that this release does not understand");
    }
    return rc ?: take_record(f, err) ?: take_folders(f, growing, true, err);
}

/* Those that the source has in the state in which it was last heard. counter: a member of the status. */
static int fetch_folders(struct kubelet_pod *pod, const json_t *folders, const char *counter, struct err *err)
{
    struct pod_move *move = pod->move;
    bool streams = json_bool_at(move->heard, "streams");
    struct peer_rpc_call *call = NULL;
    if (move_ask(pod, streams ? MOVE_SERVICE_STREAM : MOVE_SERVICE_FOLDERS, PATIENCE_S, &call, err))
        return err->code;
    struct meter meter = {pod->kubelet, peer_rpc_source(call), 0, json_int_or(0, move->record, "deadline")};
    struct fetch f = {pod, folders, {read_metered, &meter}, {.durable = move_mode(pod) == MOVE_FILES}};
    int rc = (streams ? take_stream : take_saved)(&f, err) ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    json_set_int(move_status(pod), counter, meter.bytes);
    return rc;
}

int move_fetch_ahead(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    json_auto_t *folders = json_array();
    (void)object;
    int rc = move_add_memory(pod, "ahead", folders, err) ?: fetch_folders(pod, folders, "bytesAhead", err);
    return rc ? err_wrap(err, "pre-copy the pod's memory") : 0;
}

int move_fetch(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    struct pod_move *move = pod->move;
    json_auto_t *folders = NULL;
    int64_t began_us = clock_mono_us();
    if (move_folders(pod, object, &folders, err))
        return err->code;
    int rc = fetch_folders(pod, folders, "bytes", err) ?: reserve_unpacking(pod, err);
    json_object_set(move->record, "ahead", json_object_ensure(move->heard, "ahead"));
    json_object_set(move->record, "containers", json_object_ensure(move->heard, "containers"));
    json_object_update_missing(move_status(pod), json_at(move->heard, "status"));
    int64_t overlap_us = json_int_or(0, move->heard, "overlap");
    json_set_int(move_status(pod), "sentMillis", (clock_mono_us() - began_us - overlap_us) / 1000);
    return rc ? err_wrap(err, "fetch the pod's state") : 0;
}
