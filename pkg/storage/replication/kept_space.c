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
 */
static uint64_t find_shortage(struct kept_pass *p, uint64_t bytes)
{
    struct replication *k = p->keep;
    uint64_t available = disk_reserve_available(access(k->root, F_OK) == 0 ? k->root : k->data_dir), all = 0;
    if (bytes > available)
        return bytes - available;
    pthread_mutex_lock(&k->lock);
    for (const struct kept *other = k->volumes; other; other = other->next)
        if (!strcmp(other->restore_from, p->kept->restore_from) && other->restore_bytes <= available)
            all += other->restore_bytes;
    pthread_mutex_unlock(&k->lock);
    return all > available ? all - available : 0;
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
    if (!strcmp(holder, node) || !json_object_get(v->live, holder) || json_at(v->state, "last"))
        return 0;
    int64_t reported = size_of(json_at(v->state, "lacking"), node);
    int64_t lacking = bytes ? (int64_t)find_shortage(p, bytes) : 0;
    if (has_copy || lacking)
        kept_waited(p, &(int64_t){0}, MIN(MAX(p->keeping.every_us, CHECK_MIN_US), CHECK_MAX_US));
    if (llabs(lacking - reported) <= reported / CHANGE_SHARE)
        return 0;
    if (lacking)
        json_set_int(json_object_ensure(v->state, "lacking"), node, lacking);
    else
        json_object_del(json_object_get(v->state, "lacking"), node);
    return kept_write(p, err);
}
