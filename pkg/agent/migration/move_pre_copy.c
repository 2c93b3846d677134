/*
 * Memory pre-copy: copies memory while the pod still runs, so that it is frozen only to transfer what has
 * changed since. It is optional: a container without a pre-copy is saved in full.
 */
#include "migration/move_internal.h"

#include "base/log.h"
#include "base/tree_remove.h"
#include "cgroup/processes.h"
#include "cri/checkpoint_restore.h"

#include <unistd.h>

/* The kubelet has gone on meanwhile, and may have started the container anew. */
static bool has_copy(const struct kubelet_container *c)
{
    const char *id = json_str(c->pod->move->record, "ahead", c->name);
    return id && !strcmp(id, json_str_or_empty(move_facts(c), "id"));
}

char *move_ahead_of(const struct kubelet_container *c)
{
    return has_copy(c) ? mem_printf("../../ahead/%s", c->name) : NULL;
}

int move_do_without_ahead(const struct kubelet_container *c, const char *dir, struct err *err)
{
    if (criu_under_way(dir))
        return err->code;
    log_warn("kubelet", "migrating %s/%s: memory pre-copy of container %s failed: %s", c->pod->namespace,
             c->pod->name, c->name, err->message);
    json_object_del(json_at(c->pod->move->record, "ahead"), c->name);
    return tree_remove(dir) ? err_set_errno(err, "remove %s", dir) : 0;
}

static int save_ahead(const struct kubelet_container *c, const json_t *object, struct err *err)
{
    mem_auto char *dir = move_path(c->pod, "ahead", c->name);
    if (criu_pre_copy(c->now.id, dir, err))
        return move_do_without_ahead(c, dir, err) ?: processes_thaw(object, c->now.id, err);
    json_set_str(json_object_ensure(c->pod->move->record, "ahead"), c->name, c->now.id);
    return 0;
}

int move_save_ahead(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    json_object_del(pod->move->record, "folders");
    int rc = move_add_memory(pod, "ahead", json_array_ensure(pod->move->record, "folders"), err);
    for (size_t i = 0; !rc && i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        if (move_carries(c) && c->now.state == POD_STATE_RUNNING)
            rc = save_ahead(c, object, err);
    }
    return rc;
}

/* CRIU outlives a katena that is killed, and thaws the container at its end: no further attempt may have
 * frozen that by then. If it was killed, too, the thawing is left to us. */
int move_retract(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        mem_auto char *dir = move_path(pod, "ahead", c->name);
        if (criu_under_way(dir))
            return err_set(err, ERR_UNAVAILABLE, "the pod's memory is still being copied");
        if (c->now.id && !access(dir, F_OK) && processes_thaw(object, c->now.id, err))
            return err->code;
    }
    move_forget_memory(pod);
    return 0;
}
