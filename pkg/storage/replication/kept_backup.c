/*
 * The backup of a replicated volume, which `katena restore --data-only` has left in LOCAL_FROM_BACKUP with a
 * note {"volume", "time"}. If the volume needs it, it becomes this node's copy, from which kept_failover.c
 * restores the volume. Otherwise it is removed; the backup target still has it.
 */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "client/merge_gate.h"
#include "volume/cow/cow.h"

#include <unistd.h>

char *kept_backup_path(const struct kept_pass *p)
{
    return mem_printf("%s/" LOCAL_FROM_BACKUP "/%s", p->keep->root, p->kept->name);
}

static bool member_has_copy_since(const struct kept_pass *p, int64_t time_us)
{
    const char *node;
    json_t *copy;
    json_object_foreach(json_object_get(p->view.state, "on"), node, copy)
    {
        if (kube_time(json_str(copy, "time")) >= time_us &&
            (json_object_get(p->view.live, node) ||
             client_liveness(p->keep->watcher, node) != CLIENT_LIVENESS_UNKNOWN))
            return true;
    }
    return false;
}

/* Without a reachable copy, the volume waits for a member that has a newer one. */
static bool is_best_source(const struct kept_pass *p, int64_t time_us)
{
    int64_t reachable_us = kept_source_time_us(&p->view);
    return reachable_us ? reachable_us < time_us : !member_has_copy_since(p, time_us);
}

static int list_as_copy(struct kept_pass *p, const char *path, const char *time, struct err *err)
{
    struct copy_memory memory = {0};
    struct blob index;
    int rc = copy_make(&p->place, path, &memory, 0, &index, err) ?: copy_commit(&p->place, &memory, err);
    if (!rc) {
        mem_auto char *id = copy_id(&index);
        json_object_set_new(json_object_ensure(p->view.state, "on"), p->keep->node,
                            json_pack("{ss ss ss sI sI sI}", "id", id, "time", time, "of", path, "number",
                                      (json_int_t)kept_last_number(&p->view) + 1, "bytes",
                                      (json_int_t)memory.bytes, "storedBytes",
                                      (json_int_t)memory.stored_bytes));
        json_object_del(p->view.state, "last");
        rc = kept_write(p, err);
    }
    copy_forget(&memory);
    return rc;
}

int kept_use_backup(struct kept_pass *p, struct err *err)
{
    mem_auto char *path = kept_backup_path(p);
    json_auto_t *note = local_volume_is_here(p->view.volume, p->keep->node) ? kept_note_read(path) : NULL;
    const char *time = json_str(note, "time");
    if (!time || !is_best_source(p, kube_time(time)))
        return 0;
    if (cow_open(path, err))
        return err->code;
    return access(path, F_OK) == 0 ? list_as_copy(p, path, time, err) : 0;
}

int kept_drop_backup(struct kept_pass *p, struct err *err)
{
    mem_auto char *path = kept_backup_path(p);
    json_auto_t *note = kept_note_read(path);
    const json_t *volume = p->view.volume;
    const bool is_elsewhere = !local_volume_is_here(volume, p->keep->node) &&
                              (!volume || json_object_get(p->view.live, local_volume_node(volume)));
    if (!note || !(is_elsewhere || kept_is_primary(p)))
        return 0;
    if (!merge_gate_is_open(p->keep->watcher, GATE_DESTROY, GATE_ALL)) {
        kept_waited(p, &(int64_t){0}, 10 * REPLICATION_SECOND);
        return 0;
    }
    int rc = cow_remove(path, err);
    if (!rc)
        kept_note_remove(path);
    return rc;
}
