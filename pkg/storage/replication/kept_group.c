/*
 * Finds the group of a replicated volume (kept_group_plan.h), and takes its volumes for a round. The pass
 * that is due makes the round for all of them, while it has their shelves, so their own passes wait.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "replication/kept_placement_plan.h"

#include <unistd.h>

#define BUSY_MAX_US (2 * REPLICATION_SECOND)
#define LOOK_US 10000
#define GATHER_LOOK_US (5 * REPLICATION_SECOND) /* the changes of a sibling wake no pass */

int kept_find_group(struct kept_pass *p, json_t *group, struct err *err)
{
    json_auto_t *names = json_copy(p->view.siblings);
    json_object_set(group, p->kept->name, p->view.volume);
    for (size_t i = 0; i < json_array_size(names) && json_object_size(group) < KEPT_GROUP_MAX; i++) {
        const char *name = json_or_empty_(json_array_get(names, i));
        json_auto_t *volume = NULL;
        int rc = json_at(group, name) ? 0 : replication_get(p->keep, &keep_volumes, NULL, name, &volume, err);
        if (rc && rc != ERR_FORBIDDEN)
            return rc;
        if (!kept_can_be_sibling(volume) ||
            !json_equal(json_at(volume, "spec", "claimRef", "namespace"),
                        json_at(p->view.volume, "spec", "claimRef", "namespace")))
            continue;
        json_auto_t *state = kept_state(volume);
        json_object_set(group, name, volume);
        json_array_extend(names, json_at(state, "siblings"));
    }
    return 0;
}

static int find_group_node(struct kept_pass *p, const char **node, struct err *err)
{
    json_auto_t *group = json_object(), *pinned = json_object();
    const char *name;
    json_t *volume;
    if (kept_find_group(p, group, err))
        return err->code;
    json_object_foreach(group, name, volume)
    {
        json_auto_t *pods = NULL;
        if (claim_volume_pods(p->keep->client, volume, NULL, &pods, err))
            return err->code;
        if (kept_pod_stays_on(pods, local_volume_node(volume)))
            json_object_set_new(pinned, name, json_true());
    }
    *node = kept_group_node(&p->view, group, pinned);
    kept_waited(p, &(int64_t){0}, GATHER_LOOK_US);
    return 0;
}

/* A pod whose volumes are on two nodes gets no node, and agents do not see such a pod. */
int kept_gather(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    const char *node = NULL;
    if (p->keep->role == REPLICATION_AGENT || !kept_can_be_sibling(v->volume) ||
        !client_owns(p->keep->watcher, &keep_volumes, p->kept->name, strlen(p->kept->name)))
        return 0;
    if (json_array_size(v->siblings) && kept_pod_stays_on(v->pods, "") && find_group_node(p, &node, err))
        return err->code;
    if (!node || local_volume_is_here(v->volume, node))
        return json_object_del(v->state, "gather") == 0 ? kept_write(p, err) : 0;
    if (!strcmp(json_str_or_empty(v->state, "gather"), node))
        return 0;
    json_set_str(v->state, "gather", node);
    return kept_write(p, err);
}

/* Of two passes that want each other's volume, the one with the lower name waits, and the other gives up. */
static struct kept *take(const struct kept_pass *p, const char *name)
{
    int64_t until_us = strcmp(p->kept->name, name) < 0 ? clock_mono_us() + BUSY_MAX_US : 0;
    struct kept *kept;
    while (!(kept = replication_take_volume(p->keep, name)) && clock_mono_us() < until_us &&
           !p->keep->stopping)
        usleep(LOOK_US);
    return kept;
}

/* It has no copy that a newer one of the others would fail to match, and must not keep them from any. */
static bool is_never_copied(const struct kept_pass *p)
{
    return *p->kept->problem && !json_object_size(json_at(p->view.state, "on"));
}

static void leave(struct kept_pass *member)
{
    replication_leave_volume(member->kept);
    kept_pass_clear(member);
    free(member);
}

static int join(struct kept_group *g, struct kept *kept, struct err *err)
{
    struct kept_pass *member = mem_alloc(sizeof(*member));
    kept_pass_init(member, kept);
    member->flush &= g->members[0]->flush;
    int rc = kept_look(member, err);
    if (rc || !kept_is_primary(member) || kept_volume_is_stale(member->view.volume) ||
        is_never_copied(member)) {
        leave(member);
        return rc;
    }
    g->members[g->count++] = member;
    return kept_prepare_copy(member, err);
}

int kept_group_take(struct kept_group *g, struct kept_pass *p, struct err *err)
{
    const char *name;
    json_t *volume;
    *g = (struct kept_group){.members = {p}, .count = 1, .volumes = json_object()};
    if (kept_find_group(p, g->volumes, err))
        return err->code;
    json_object_foreach(g->volumes, name, volume)
    {
        if (!strcmp(name, p->kept->name) || !local_volume_is_here(volume, p->keep->node))
            continue;
        struct kept *kept = take(p, name);
        g->is_busy = !kept;
        if (!kept)
            return err_set(err, ERR_TOO_MANY, "the volume %s is busy", name);
        if (join(g, kept, err))
            return err_wrap(err, "volume %s", name);
    }
    return 0;
}

void kept_group_leave(struct kept_group *g)
{
    while (g->count > 1)
        leave(g->members[--g->count]);
    json_decref(g->volumes);
}
