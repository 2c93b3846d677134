/* See node_volumes.h. */
#include "node_volumes.h"

#include "base/mem.h"
#include "client/kube.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "volume/local/local_volume_plan.h"

#include <stdio.h>

#define ASK_TIMEOUT_S 60L

struct cluster {
    const char *leaving;
    json_t *nodes, *claims; /* lists of objects */
    json_t *running;        /* a member for each node that is reachable, and stays */
    bool leaving_runs;
};

static bool is_on(const json_t *volume, const char *name, const json_t *labels)
{
    size_t i;
    json_t *term;
    json_array_foreach(json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), i, term)
    {
        if (placement_term_matches(term, name, labels))
            return true;
    }
    return false;
}

/* The node's object may have been deleted before. */
static bool is_only_here(const struct cluster *c, const json_t *volume)
{
    bool here = !strcmp(local_volume_node(volume), c->leaving), elsewhere = false;
    size_t i;
    json_t *node;
    json_array_foreach(json_at(c->nodes, "items"), i, node)
    {
        bool *where = strcmp(kube_name(node), c->leaving) != 0 ? &elsewhere : &here;
        *where |= is_on(volume, kube_name(node), json_at(node, "metadata", "labels"));
    }
    return here && !elsewhere;
}

static bool has_wanted_data(const json_t *volume)
{
    bool released = !strcmp(json_str_or_empty(volume, "status", "phase"), "Released");
    bool retained = !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Retain");
    return *local_volume_path(volume) && json_at(volume, "spec", "claimRef") && (!released || retained);
}

static bool copying_fails(const struct cluster *c, const json_t *volume)
{
    size_t i;
    json_t *claim;
    json_array_foreach(json_at(c->claims, "items"), i, claim)
    {
        if (!strcmp(json_str_or_empty(claim, "spec", "volumeName"), kube_name(volume)))
            return !strcmp(kube_condition_status(claim, "Kept"), "False");
    }
    return false;
}

/* Why the volume needs the node; NULL: it does not. A holder that is down makes no newer copy. */
static const char *need_of(const struct cluster *c, const json_t *volume)
{
    if (!has_wanted_data(volume))
        return NULL;
    bool here = is_only_here(c, volume);
    if (!storage_is_kept(volume))
        return here ? "local volume" : NULL;
    json_auto_t *state = kept_state(volume);
    const json_t *newest = json_at(kept_newest_copy(&(struct kept_view){.state = state}), "id"), *copy;
    const char *node;
    bool copied = false;
    json_object_foreach(json_at(state, "on"), node, copy)
    {
        copied |= json_at(c->running, node) && json_equal(json_at(copy, "id"), newest);
    }
    if (here && !copied)
        return "replicated volume whose latest replica is on no other running node";
    if (here)
        return c->leaving_runs && copying_fails(c, volume)
                   ? "replicated volume whose replicas are out of date"
                   : NULL;
    bool last = !copied && !json_at(c->running, local_volume_node(volume)) &&
                json_equal(json_at(state, "on", c->leaving, "id"), newest);
    return last ? "last reachable replica of a replicated volume" : NULL;
}

static void note_members(struct cluster *c, const json_t *members)
{
    size_t i;
    json_t *member;
    json_array_foreach(json_at(members, "items"), i, member)
    {
        const char *name = json_str_or_empty(member, "name");
        if (!strcmp(name, c->leaving))
            c->leaving_runs = nodes_is_running(member);
        else if (nodes_is_running(member) && !nodes_is_leaving(member))
            json_object_set_new(c->running, name, json_true());
    }
}

int node_volumes_check(struct remote *remote, const json_t *members, const char *node, struct err *err)
{
    json_auto_t *volumes = NULL, *nodes = NULL, *claims = NULL, *running = json_object();
    if (remote_ask(remote, "GET", "/api/v1/persistentvolumes", NULL, ASK_TIMEOUT_S, &volumes, err) ||
        (json_array_size(json_at(volumes, "items")) &&
         (remote_ask(remote, "GET", "/api/v1/nodes", NULL, ASK_TIMEOUT_S, &nodes, err) ||
          remote_ask(remote, "GET", "/api/v1/persistentvolumeclaims", NULL, ASK_TIMEOUT_S, &claims, err))))
        return err_wrap(err, "cannot check the volumes of \"%s\" (--allow-data-loss skips that)", node);
    struct cluster c = {.leaving = node, .nodes = nodes, .claims = claims, .running = running};
    size_t i, count = 0;
    json_t *volume;
    note_members(&c, members);
    json_array_foreach(json_at(volumes, "items"), i, volume)
    {
        const char *need = need_of(&c, volume);
        const json_t *claim = json_at(volume, "spec", "claimRef");
        if (need)
            fprintf(stderr, "%s/%s (%s): %s\n", json_str_or_empty(claim, "namespace"),
                    json_str_or_empty(claim, "name"), kube_name(volume), need);
        count += need != NULL;
    }
    if (!count)
        return 0;
    return err_set(err, ERR_CONFLICT,
                   "\"%s\" has the only copy of %zu volume%s, so it was not removed. Move the data or delete "
                   "the claims first; a replicated volume moves when its node is drained. To remove the node "
                   "anyway, add --allow-data-loss: the data stays on its disk",
                   node, count, count == 1 ? "" : "s");
}
