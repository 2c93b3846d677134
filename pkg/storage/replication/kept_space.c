/*
 * Whether this node has the disk space to take a volume over: a failover unpacks the copy into a directory
 * beside it. A node that lacks space says so in the volume's state, for the claim's condition and for the
 * choice of the next primary (kept_plan.h).
 */
#include "replication/replication_internal.h"

#include "pack/disk_reserve.h"

#include <sys/param.h>
#include <unistd.h>

/* Nothing announces that a disk fills up. */
#define CHECK_MIN_US (10 * REPLICATION_SECOND)
#define CHECK_MAX_US (300 * REPLICATION_SECOND)
#define CHANGE_SHARE 4 /* a smaller change of the amount is not worth a write */
#define NO_ENTRY (-1)

static void set_need(struct kept *kept, const char *holder, uint64_t bytes)
{
    pthread_mutex_lock(&kept->keep->lock);
    kept->restore_bytes = bytes;
    snprintf(kept->restore_from, sizeof(kept->restore_from), "%s", holder);
    pthread_mutex_unlock(&kept->keep->lock);
}

void kept_release_space(struct kept *kept)
{
    set_need(kept, "", 0);
}

/* The volumes of one node fail over together. One that does not fit even alone takes nothing from the others.
 * But they may belong to the same pod, so they have to prefer the same nodes. Returns the entry of "lacking".
 */
static int64_t find_shortage(struct kept_pass *p, uint64_t bytes)
{
    struct replication *k = p->keep;
    uint64_t available = disk_reserve_available(access(k->root, F_OK) == 0 ? k->root : k->data_dir), all = 0;
    bool all_fit_alone = true;
    if (bytes > available)
        return (int64_t)(bytes - available);
    pthread_mutex_lock(&k->lock);
    for (const struct kept *other = k->volumes; other; other = other->next) {
        if (strcmp(other->restore_from, p->kept->restore_from) != 0)
            continue;
        if (other->restore_bytes <= available)
            all += other->restore_bytes;
        else
            all_fit_alone = false;
    }
    pthread_mutex_unlock(&k->lock);
    return all > available ? (int64_t)(all - available) : all_fit_alone ? NO_ENTRY : 0;
}

static int64_t size_of(const json_t *copy, const char *member)
{
    return MAX(json_int_or(0, copy, member), 0) & (INT64_MAX >> 8);
}

/* Nothing is reported during a failover, in which the volumes of a pod have to agree on the node. */
int kept_check_space(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    const char *node = p->keep->node, *holder = local_volume_node(v->volume);
    const json_t *copy = kept_newest_copy(v);
    bool has_copy = json_at(v->state, "on", node);
    uint64_t bytes = (uint64_t)(size_of(copy, "bytes") + (has_copy ? 0 : size_of(copy, "storedBytes")));
    set_need(p->kept, holder, bytes);
    if (!strcmp(holder, node) || !json_object_get(v->live, holder) || kept_drained(v) ||
        kept_is_abandoned(v->volume, v->state) || kept_is_barred(v, node))
        return 0;
    const json_t *entries = json_at(v->state, "lacking");
    int64_t reported = json_at(entries, node) ? size_of(entries, node) : NO_ENTRY;
    int64_t lacking = bytes ? find_shortage(p, bytes) : NO_ENTRY;
    if (has_copy || lacking != NO_ENTRY)
        kept_waited(p, &(int64_t){0}, MIN(MAX(p->keeping.every_us, CHECK_MIN_US), CHECK_MAX_US));
    if (llabs(lacking - reported) <= reported / CHANGE_SHARE)
        return 0;
    if (lacking != NO_ENTRY)
        json_set_int(json_object_ensure(v->state, "lacking"), node, lacking);
    else
        json_object_del(json_object_get(v->state, "lacking"), node);
    int rc = kept_write(p, err);
    if (!rc) /* the entries of the holder's other volumes change with this one */
        replication_wake_all(p->keep);
    return rc;
}
