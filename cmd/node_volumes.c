/* See node_volumes.h. */
#include "node_volumes.h"

#include "progress.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "volume/local/local_volume_plan.h"
#include "mirror/mirror_record.h"

#include <stdio.h>
#include <unistd.h>

#define ASK_TIMEOUT_S 60L
#define LOOK_US 500000

struct cluster {
    const char *leaving;
    json_t *nodes, *claims; /* lists of objects */
    json_t *running;        /* a member for each node that is reachable, and stays */
    bool leaving_runs;
    bool planned; /* a running node has to make final copies */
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

/* That the pods may run on no other node puts no data at risk. */
static bool is_at_risk(const struct cluster *c, const json_t *volume)
{
    size_t i;
    json_t *claim;
    json_array_foreach(json_at(c->claims, "items"), i, claim)
    {
        if (!strcmp(json_str_or_empty(claim, "spec", "volumeName"), kube_name(volume)))
            return !strcmp(kube_condition_status(claim, "Kept"), "False") &&
                   strcmp(json_str_or_empty(kube_condition(claim, "Kept"), "reason"),
                          KEPT_NO_ELIGIBLE_NODE) != 0;
    }
    return false;
}

/* A node replicates only the directories that it has provisioned. */
static bool owes_final_copy(const struct cluster *c, const json_t *volume)
{
    return c->planned && c->leaving_runs && local_volume_has_own_directory(volume);
}

static const char *need_of_mirrored(const struct cluster *c, const json_t *volume)
{
    json_auto_t *record = mirror_record_of(volume);
    const char *peer = mirror_peer_of(record, c->leaving);
    bool in_sync = json_bool_at(record, "inSync"), peer_runs = json_at(c->running, peer);
    if (is_only_here(c, volume))
        return in_sync && peer_runs ? "mirrored volume that has not moved to its other node"
                                    : "mirrored volume whose latest writes are on no other running node";
    bool has_replica = mirror_is_member(record, c->leaving) || mirror_is_replaced(record, c->leaving);
    return has_replica && !peer_runs ? "last reachable replica of a mirrored volume" : NULL;
}

static bool can_move(const struct cluster *c, const json_t *volume)
{
    json_auto_t *record = mirror_record_of(volume);
    return is_only_here(c, volume) &&
           (storage_is_kept(volume) || json_at(c->running, mirror_peer_of(record, c->leaving)));
}

/* Why the volume needs the node; NULL: it does not. A holder that is down makes no newer copy. */
static const char *need_of(const struct cluster *c, const json_t *volume)
{
    if (!has_wanted_data(volume))
        return NULL;
    if (storage_is_mirrored(volume))
        return need_of_mirrored(c, volume);
    bool here = is_only_here(c, volume);
    if (!storage_is_kept(volume))
        return here ? "local volume" : NULL;
    json_auto_t *state = kept_state(volume);
    const json_t *newest = json_at(kept_newest_copy(&(struct kept_view){.state = state}), "id"), *copy;
    const char *node;
    bool copied = false;
    json_object_foreach(json_at(state, "on"), node, copy)
    {
        copied |= json_at(c->running, node) && json_equal(json_at(copy, "id"), newest) &&
                  !(here && kept_copy_is_displaced(volume, state, copy));
    }
    if (here && !copied)
        return "replicated volume whose latest replica is on no other running node";
    if (here && c->leaving_runs && is_at_risk(c, volume))
        return "replicated volume whose claim has the condition Kept=False";
    if (here)
        return owes_final_copy(c, volume) && !json_equal(json_at(state, "last"), newest)
                   ? "replicated volume that has not been handed over with a final copy"
                   : NULL;
    bool last = !copied && !json_at(c->running, local_volume_node(volume)) &&
                json_equal(json_at(state, "on", c->leaving, "id"), newest);
    return last ? "last reachable replica of a replicated volume" : NULL;
}

static void note_nodes(struct cluster *c, const json_t *nodes)
{
    size_t i;
    json_t *member;
    json_array_foreach(nodes, i, member)
    {
        const char *name = json_str_or_empty(member, "name");
        if (!strcmp(name, c->leaving))
            c->leaving_runs = nodes_is_running(member);
        else if (nodes_is_running(member) && !nodes_is_leaving(member))
            json_object_set_new(c->running, name, json_true());
    }
}

static bool is_cordoned(const struct cluster *c)
{
    size_t i;
    json_t *node;
    json_array_foreach(json_at(c->nodes, "items"), i, node)
    {
        if (!strcmp(kube_name(node), c->leaving))
            return json_bool_at(node, "spec", "unschedulable");
    }
    return false;
}

/* Adds a line for each volume that needs the node. *moving: all of them are about to leave it. */
static int find_needs(struct remote *remote, struct cluster *c, json_t *lines, bool *moving, struct err *err)
{
    json_auto_t *volumes = NULL, *nodes = NULL, *claims = NULL;
    if (remote_ask(remote, "GET", "/api/v1/persistentvolumes", NULL, ASK_TIMEOUT_S, &volumes, err) ||
        (json_array_size(json_at(volumes, "items")) &&
         (remote_ask(remote, "GET", "/api/v1/nodes", NULL, ASK_TIMEOUT_S, &nodes, err) ||
          remote_ask(remote, "GET", "/api/v1/persistentvolumeclaims", NULL, ASK_TIMEOUT_S, &claims, err))))
        return err_wrap(err, "cannot check the volumes of \"%s\" (--allow-data-loss skips that)", c->leaving);
    size_t i;
    json_t *volume;
    c->nodes = nodes;
    c->claims = claims;
    *moving = c->leaving_runs && is_cordoned(c);
    json_array_foreach(json_at(volumes, "items"), i, volume)
    {
        const char *need = need_of(c, volume);
        const json_t *claim = json_at(volume, "spec", "claimRef");
        if (!need)
            continue;
        *moving &= can_move(c, volume);
        json_array_append_new(lines, json_sprintf("%s/%s (%s): %s", json_str_or_empty(claim, "namespace"),
                                                  json_str_or_empty(claim, "name"), kube_name(volume), need));
    }
    c->nodes = c->claims = NULL;
    return 0;
}

static int check(struct remote *remote, const json_t *members, struct cluster c, int64_t until_us,
                 struct err *err)
{
    json_auto_t *running = json_object(), *lines = json_array();
    c.running = running;
    note_nodes(&c, json_at(members, "items"));
    note_nodes(&c, json_at(members, "agents"));
    for (bool moving = false;; usleep(LOOK_US)) {
        json_array_clear(lines);
        if (find_needs(remote, &c, lines, &moving, err))
            return err->code;
        if (!json_array_size(lines) || !moving || clock_mono_us() >= until_us)
            break;
        progress_show("Waiting for %s to hand over its replicated volumes", c.leaving);
    }
    size_t count = json_array_size(lines);
    progress_end();
    for (size_t i = 0; i < count; i++)
        fprintf(stderr, "%s\n", json_or_empty_(json_array_get(lines, i)));
    if (!count)
        return 0;
    return err_set(err, ERR_CONFLICT,
                   "\"%s\" has the only copy of %zu volume%s, so it was not removed. Move the data or delete "
                   "the claims first; a replicated volume moves when its node is drained. To remove the node "
                   "anyway, add --allow-data-loss: the data stays on its disk",
                   c.leaving, count, count == 1 ? "" : "s");
}

int node_volumes_check(struct remote *remote, const json_t *members, const char *node, struct err *err)
{
    return check(remote, members, (struct cluster){.leaving = node}, 0, err);
}

int node_volumes_await(struct remote *remote, const json_t *members, const char *node, int64_t timeout_us,
                       struct err *err)
{
    return check(remote, members, (struct cluster){.leaving = node, .planned = true},
                 clock_mono_us() + timeout_us, err);
}
