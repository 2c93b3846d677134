/*
 * Moves a retained volume to the node where it is needed: for a pod that also has another volume, or for a
 * swap. That node fetches it into a new directory and then points the volume to it. The old directory is then
 * a stray that equals what was fetched (kept_stray.c).
 */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "blob/bandwidth.h"
#include "pack/disk_reserve.h"
#include "pack/isolated.h"
#include "replication/baseline.h"
#include "replication/retained_plan.h"
#include "volume/cow/cow.h"
#include "volume/local/storage_disk.h"
#include "volume/volume.h"

#include <unistd.h>

#define PATIENCE_S 120

/* ---- sending ---- */

static int check_sendable(struct replication *k, const json_t *volume, struct err *err)
{
    const char *path = local_volume_path(volume);
    if (!retained_is(volume) || !local_volume_is_here(volume, k->node))
        return err_set(err, ERR_CONFLICT, "node %s does not retain that volume", k->node);
    if (retained_check_movable(volume, err))
        return err->code;
    if (strncmp(path, k->root, strlen(k->root)) != 0 || strrchr(path, '/') != path + strlen(k->root))
        return err_set(err, ERR_INVALID, "%s is outside the data directory", kube_name(volume));
    return replication_in_use(k, volume, path)
               ? err_set(err, ERR_CONFLICT, "a pod uses %s", kube_name(volume))
               : 0;
}

/* The answer is the number of bytes in the files, and a pack. */
int retained_serve_pack(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    json_auto_t *volume = NULL;
    buf_auto struct buf head = BUF_INIT;
    struct progress progress = {.stopping = &k->stopping, .waiting = &answer};
    int64_t bytes;
    if (client_get(k->client, &keep_volumes, NULL, json_str_or_empty(question, "volume"), &volume, err) ||
        check_sendable(k, volume, err))
        return err->code;
    const char *path = local_volume_path(volume);
    json_auto_t *before = kept_note_read(path), *note = kept_note(volume, NULL, true);
    if ((!json_bool_at(before, "held") && kept_note_write(path, note, err)) ||
        baseline_size(path, &progress, &bytes, err))
        return err->code;
    flow_put_number(&head, (uint64_t)bytes);
    const struct pack_reading how = {.heartbeat = progress_heartbeat(&progress), .compress = true};
    return answer.write(answer.arg, head.data, head.len, err) ?: pack_isolated(path, answer, &how, err);
}

/* ---- fetching ---- */

static int download(struct kept_pass *p, const char *folder, struct err *err)
{
    json_auto_t *question = json_pack("{ss}", "volume", p->kept->name);
    struct peer_rpc_call *call = NULL;
    uint64_t bytes = 0;
    int rc = volume_make_dirs(folder, 0755, err)
                 ?: peer_rpc_ask_bulk(p->keep->neighbours, local_volume_node(p->view.volume),
                                      REPLICATION_PACK_SERVICE, question, PATIENCE_S, &call, err);
    rc = rc ?: flow_read_number(peer_rpc_source(call), &bytes, err);
    if (!rc && disk_reserve_lacking(folder, bytes))
        rc = err_set(err, ERR_TOO_LARGE, "the disk of node %s has not enough space for it", p->keep->node);
    const struct pack_writing how = {.heartbeat = pack_heartbeat_of_flag(&p->keep->stopping)};
    rc = rc ?: pack_unpack_isolated(folder, peer_rpc_source(call), &how, err);
    rc = rc ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    return rc;
}

/* A pod may have been given the old directory meanwhile. */
static int name_directory(struct kept_pass *p, const char *path, const char *id, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *now = NULL;
    if (client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &now, err))
        return err->code;
    if (strcmp(local_volume_path(now), local_volume_path(v->volume)) != 0 || !retained_is(now))
        return err_set(err, ERR_CONFLICT, "the volume has changed");
    json_decref(v->volume);
    json_decref(v->state);
    v->volume = json_incref(now);
    v->state = kept_state(now);
    kept_note_leaving(v, id);
    local_volume_place(v->volume, p->keep->node, path);
    return kept_write(p, err);
}

int retained_fetch(struct kept_pass *p, struct err *err)
{
    mem_auto char *from = mem_strdup(local_volume_node(p->view.volume)), *path = kept_new_path(p);
    mem_auto char *unfinished = kept_unfinished_path(p);
    int rc = storage_disk_check(p->keep->data_dir, p->keep->root, err) ?: cow_remove(unfinished, err) ?: download(p, unfinished, err);
    mem_auto char *id = rc ? NULL : kept_id_of(p, unfinished);
    json_auto_t *note = kept_note(p->view.volume, id, false);
    if (!rc && !id)
        rc = err_set(err, ERR_IO, "cannot read %s", unfinished);
    rc = rc ?: kept_put_in_place(p, unfinished, path, note, err);
    cow_remove(unfinished, &(struct err){0});
    rc = rc ?: name_directory(p, path, id, err);
    if (rc)
        return err_wrap(err, "fetch the volume from node %s", from);
    mem_auto char *text =
        mem_printf("The volume has moved from node %s to node %s, with all its data", from, p->keep->node);
    kept_tell(p, EVENT_NORMAL, "VolumeMoved", text);
    return 0;
}

/* ---- for a pod ---- */

/* The node of the pod's first other volume that has one; one that is not retained comes first, and of two
 * retained ones that with the lower name stays where it is. */
static int node_beside(struct kept_pass *p, const json_t *pod, char **node, struct err *err)
{
    mem_auto char *lowest = mem_strdup(p->kept->name);
    json_t *entry;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, entry)
    {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, entry, &own);
        json_auto_t *volume = NULL;
        if (claim && replication_volume_of(p->keep, kube_namespace(pod), claim, &volume, err))
            return err->code;
        if (!*local_volume_node(volume) || (retained_is(volume) && strcmp(kube_name(volume), lowest) >= 0))
            continue;
        free(*node);
        *node = mem_strdup(local_volume_node(volume));
        if (!retained_is(volume))
            return 0;
        free(lowest);
        lowest = mem_strdup(kube_name(volume));
    }
    return 0;
}

/* The first pod decides, so that two pods do not move it back and forth. */
int retained_follow_pods(struct kept_pass *p, struct err *err)
{
    const struct kept_view *v = &p->view;
    const char *holder = local_volume_node(v->volume);
    const json_t *first = json_array_get(v->pods, 0), *pod;
    mem_auto char *beside = NULL;
    size_t i;
    json_array_foreach(v->pods, i, pod)
    {
        if (!strcmp(json_str_or_empty(pod, "spec", "nodeName"), holder))
            return 0;
    }
    if (!first || !retained_has_claim(v->volume) /* the pods are those of its former claim */ ||
        !strcmp(holder, p->keep->node) || !json_object_get(v->live, holder))
        return 0;
    const char *bound = json_str(first, "spec", "nodeName");
    if (!bound && node_beside(p, first, &beside, err))
        return err->code == ERR_FORBIDDEN ? 0 : err->code; /* that volume is not on this agent */
    return strcmp(bound ?: beside ?: "", p->keep->node) != 0 ? 0 : retained_fetch(p, err);
}
