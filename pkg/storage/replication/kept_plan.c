/* See kept_plan.h. */
#include "replication/kept_plan.h"

#include "base/mem.h"
#include "blob/blob.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "replication/kept_placement_plan.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#define HAD_MAX 8
#define CLOCK_SKEW_US INT64_C(30000000)

static bool says(const json_t *object, const char *member, const char *text)
{
    return *text && !strcmp(json_str_or_empty(object, member), text);
}

bool kept_lists(const json_t *texts, const char *text)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        if (!strcmp(json_or_empty_(json_array_get(texts, i)), text))
            return true;
    return false;
}

json_t *kept_ids(const json_t *state)
{
    json_t *ids = json_array(), *copy;
    const char *node;
    json_object_foreach(json_object_get(state, "on"), node, copy)
    {
        if (!kept_lists(ids, json_str_or_empty(copy, "id")))
            json_array_append(ids, json_object_get(copy, "id"));
    }
    return ids;
}

/* ---- nodes ---- */

bool kept_node_lost(const struct kept_view *v, const char *node)
{
    const json_t *object = json_object_get(v->nodes, node);
    return !json_object_get(v->live, node) && (!object || node_is_out_of_service(object) ||
                                               strcmp(kube_condition_status(object, "Ready"), "True") != 0);
}

bool kept_is_barred(const struct kept_view *v, const char *node)
{
    return !node_is_allowed(json_object_get(v->nodes, node), AGENT_ALLOW_REPLICAS);
}

/* The values of an object in the order of its names. */
static json_t *in_order(const json_t *by_key)
{
    size_t count;
    mem_auto const char **keys = json_sorted_keys(by_key, &count);
    json_t *values = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append(values, json_object_get(by_key, keys[i]));
    return values;
}

/* The order follows from the holder, not from the volume: those of one pod are to come to one node. */
static json_t *candidates(const struct kept_view *v, const json_t *preferred)
{
    const char *holder = local_volume_node(v->volume), *name;
    json_auto_t *by_lot = json_object();
    json_t *node;
    json_object_foreach(v->nodes, name, node)
    {
        mem_auto char *both = mem_printf("%s %s", holder, name);
        struct blob lot = blob_of(both, strlen(both));
        mem_auto char *key =
            mem_printf("%d%d%s", node_is_agent(node), !json_object_get(preferred, name), lot.digest);
        if (strcmp(name, holder) != 0 && json_object_get(v->live, name) && needs_replicas_met(node))
            json_set_str(by_lot, key, name);
    }
    return in_order(by_lot);
}

json_t *kept_keepers(const struct kept_view *v)
{
    return candidates(v, json_object_get(v->state, "on"));
}

/* Of equal copies those on servers come first, so that no agent can hold up a failover that does not need it.
 */
static json_t *newest_first(const struct kept_view *v)
{
    json_auto_t *by_age = json_object();
    const char *name;
    json_t *copy;
    json_object_foreach(json_object_get(v->state, "on"), name, copy)
    {
        uint64_t age = (uint64_t)INT64_MAX - (uint64_t)json_int_or(0, copy, "number");
        mem_auto char *key =
            mem_printf("%016jx %d %s", (uintmax_t)age, node_is_agent(json_object_get(v->nodes, name)), name);
        json_set_str(by_age, key, name);
    }
    return in_order(by_age);
}

json_t *kept_newest_copy(const struct kept_view *v)
{
    json_auto_t *order = newest_first(v);
    return json_at(v->state, "on", json_or_empty_(json_array_get(order, 0)));
}

/* A failover sets "from", and a verdict that changes the primary removes it. */
bool kept_copy_is_displaced(const json_t *volume, const json_t *state, const json_t *copy)
{
    const char *of = json_str(copy, "of");
    return of && !json_at(state, "from") && strcmp(of, local_volume_path(volume)) != 0;
}

int64_t kept_last_number(const struct kept_view *v)
{
    int64_t listed = json_int_or(0, kept_newest_copy(v), "number") & (INT64_MAX >> 1);
    int64_t dropped = json_int_or(0, v->state, "number") & (INT64_MAX >> 1);
    return listed > dropped ? listed : dropped;
}

/* The numbers never begin again: a comparison tells by them which replica descends from which copy. */
void kept_set_copies(struct kept_view *v, json_t *on)
{
    int64_t last = kept_last_number(v);
    json_object_set_new(v->state, "on", on);
    if (kept_last_number(v) < last)
        json_set_int(v->state, "number", last);
}

static size_t count_servers(const struct kept_view *v, const json_t *names)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(names); i++)
        count += !node_is_agent(json_object_get(v->nodes, json_or_empty_(json_array_get(names, i))));
    return count;
}

/* Copies are numbered, since clocks jump. One that is known keeps its time. An agent may only claim to have a
 * copy, so it never takes the place of a server. */
void kept_note_copies(struct kept_view *v, const json_t *nodes, const json_t *copy, size_t wanted)
{
    const json_t *old = json_object_get(v->state, "on");
    json_auto_t *order = newest_first(v);
    const json_t *newest = kept_newest_copy(v);
    bool known = says(newest, "id", json_str_or_empty(copy, "id")) &&
                 !kept_copy_is_displaced(v->volume, v->state, newest);
    json_auto_t *made = json_deep_copy(known ? newest : copy);
    json_t *on = json_object();
    if (!known)
        json_set_int(made, "number", kept_last_number(v) + 1);
    json_object_update_missing_new(made,
                                   json_pack("{sO* sO*}", "bytes", json_at(copy, "bytes"), "storedBytes",
                                             json_at(copy, "storedBytes"))); /* if it predates 0.11.0 */
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_object_set(on, json_or_empty_(json_array_get(nodes, i)), made);
    size_t before_server = count_servers(v, nodes), before_agent = json_array_size(nodes);
    for (size_t i = 0; i < json_array_size(order); i++) {
        const char *name = json_or_empty_(json_array_get(order, i));
        const json_t *node = json_object_get(v->nodes, name);
        size_t *before = node_is_agent(node) ? &before_agent : &before_server;
        bool replaced =
            json_array_size(nodes) && kept_copy_is_displaced(v->volume, v->state, json_at(old, name));
        if (*before >= wanted || !node || replaced || json_object_get(on, name) ||
            !strcmp(name, local_volume_node(v->volume)))
            continue;
        json_object_set(on, name, json_object_get(old, name));
        ++*before;
    }
    kept_set_copies(v, on);
}

/* ---- going on elsewhere ---- */

/* Who deletes its Node, or takes it out of service, says that it does not run. */
int64_t kept_failover_delay(const struct kept_view *v, int64_t failover_us)
{
    const char *holder = local_volume_node(v->volume);
    const json_t *node = json_object_get(v->nodes, holder);
    if (json_object_get(v->live, holder) || !partition_may_take_over(&v->partition))
        return KEPT_NEVER;
    if (!node || node_is_out_of_service(node))
        return 0;
    return kept_node_lost(v, holder) && !node_is_autonomous(node) ? failover_us : KEPT_NEVER;
}

/* Under Strict a pod may run for as long as its object exists. */
static bool is_written_off(const struct kept_view *v, const json_t *pod)
{
    const char *node = json_str(pod, "spec", "nodeName");
    return node && kube_deleting(pod) && kept_node_lost(v, node) && v->partition.policy != PARTITION_STRICT;
}

bool kept_pod_is_stranded(const struct kept_view *v, const json_t *pod)
{
    return is_written_off(v, pod) && partition_may_take_over(&v->partition) &&
           !says(json_at(pod, "spec"), "nodeName", local_volume_node(v->volume));
}

static bool is_needed_on_holder(const struct kept_view *v)
{
    const char *holder = local_volume_node(v->volume);
    size_t i;
    json_t *pod;
    json_array_foreach(v->pods, i, pod)
    {
        if (says(json_at(pod, "spec"), "nodeName", holder) && !is_written_off(v, pod))
            return true;
    }
    return false;
}

bool kept_wanted_elsewhere(const struct kept_view *v)
{
    return json_array_size(v->pods) && !is_needed_on_holder(v);
}

/* The pods of a shared volume need not be on its node. */
bool kept_suits(const struct kept_view *v, const json_t *node)
{
    return (storage_is_shared(v->volume) || kept_placement_allows(v->pods, node)) &&
           kept_placement_allows(v->placement, node) && (!node_is_agent(node) || needs_copies_met(node)) &&
           !json_bool_at(node, "spec", "unschedulable");
}

const char *kept_follows_to(const struct kept_view *v)
{
    size_t i;
    json_t *pod;
    json_array_foreach(v->pods, i, pod)
    {
        const char *node = json_str_or_empty(pod, "spec", "nodeName");
        if (*node && strcmp(node, local_volume_node(v->volume)) != 0 && !kube_deleting(pod) &&
            move_brings(pod, local_volume_path(v->volume)))
            return node;
    }
    const char *gather = json_str(v->state, "gather");
    return gather && strcmp(gather, local_volume_node(v->volume)) != 0 ? gather : NULL;
}

bool kept_drained(const struct kept_view *v)
{
    bool cordoned = json_bool_at(v->nodes, local_volume_node(v->volume), "spec", "unschedulable");
    return (cordoned || kept_follows_to(v)) && !is_needed_on_holder(v);
}

bool kept_is_abandoned(const json_t *volume, const json_t *state)
{
    return json_at(state, "failed", local_volume_node(volume));
}

/* A later pod has named that node itself, and so would each replacement. */
bool kept_pod_is_left_behind(const struct kept_view *v, const json_t *pod, const char *node)
{
    const json_t *from = json_at(v->state, "from");
    return json_str(from, "abandoned") && says(from, "node", node) &&
           says(json_at(pod, "spec"), "nodeName", node) && strcmp(local_volume_node(v->volume), node) != 0 &&
           !storage_is_shared(v->volume) &&
           kube_created(pod) < kube_time(json_str(from, "abandoned")) + CLOCK_SKEW_US;
}

/* Such a node is still tried, after the others: space may have been freed since. */
#define DOUBTS_MAX 2
static int doubts_about(const struct kept_view *v, const char *node)
{
    return json_at(v->state, "failed", node) ? DOUBTS_MAX : json_at(v->state, "lacking", node) != NULL;
}

int kept_rank(const struct kept_view *v, const char *node)
{
    const char *target = kept_follows_to(v);
    if (target)
        return strcmp(target, node) != 0 ? -1 : 0;
    json_auto_t *all = candidates(v, NULL);
    int rank = 0;
    for (int doubts = 0; doubts <= DOUBTS_MAX; doubts++) {
        for (size_t i = 0; i < json_array_size(all); i++) {
            const char *name = json_or_empty_(json_array_get(all, i));
            bool fits = kept_suits(v, json_object_get(v->nodes, name)) && doubts_about(v, name) == doubts;
            if (fits && !strcmp(name, node))
                return rank;
            rank += fits;
        }
    }
    return -1;
}

bool kept_has_successor(const json_t *volume, const json_t *nodes)
{
    json_auto_t *state = kept_state(volume), *ready = json_object();
    const struct kept_view v = {.volume = (json_t *)volume,
                                .state = state,
                                .nodes = ready,
                                .live = ready,
                                .placement = json_at(state, "placement")};
    const char *name;
    json_t *node;
    json_object_foreach((json_t *)nodes, name, node)
    {
        if (!strcmp(kube_condition_status(node, "Ready"), "True"))
            json_object_set(ready, name, node);
    }
    json_object_foreach(ready, name, node)
    {
        if (kept_rank(&v, name) == 0)
            return true;
    }
    return false;
}

json_t *kept_sources(const struct kept_view *v)
{
    const char *last = kept_node_lost(v, local_volume_node(v->volume)) ? NULL : json_str(v->state, "last");
    json_auto_t *names = newest_first(v);
    json_t *sources = json_array();
    for (size_t i = 0, matching = 0; i < json_array_size(names); i++) {
        const char *name = json_or_empty_(json_array_get(names, i));
        if (json_object_get(v->live, name) && (!last || says(json_at(v->state, "on", name), "id", last)))
            json_array_insert(sources, json_at(v->matching, name) ? matching++ : json_array_size(sources),
                              json_array_get(names, i));
    }
    return sources;
}

int64_t kept_source_time_us(const struct kept_view *v)
{
    json_auto_t *sources = kept_sources(v);
    return kube_time(json_str(v->state, "on", json_or_empty_(json_array_get(sources, 0)), "time"));
}

bool kept_replica_is_lost(const struct kept_view *v)
{
    return kept_node_lost(v, local_volume_node(v->volume)) || kept_is_abandoned(v->volume, v->state);
}

/* Of agents, only these take part in a comparison: any other could claim the most changes. */
static void note_former(struct kept_view *v, const char *holder)
{
    json_t *former = json_at(v->state, "former"), *path;
    const char *agent;
    void *next;
    json_object_foreach_safe(former, next, agent, path)
    {
        if (!json_object_get(v->nodes, agent))
            json_object_del(former, agent);
    }
    if (json_object_get(v->nodes, holder) && kept_replica_is_lost(v))
        json_set_str(json_object_ensure(v->state, "former"), holder, local_volume_path(v->volume));
}

void kept_note_leaving(struct kept_view *v, const char *id)
{
    const char *holder = local_volume_node(v->volume), *before = json_str(v->state, "from", "id");
    if (before && *before && !kept_lists(json_at(v->state, "had"), before))
        json_array_append_new(json_array_ensure(v->state, "had"), json_string(before));
    while (json_array_size(json_at(v->state, "had")) > HAD_MAX)
        json_array_remove(json_at(v->state, "had"), 0);
    json_object_set_new(v->state, "from",
                        json_pack("{ss ss ss sb}", "node", holder, "path", local_volume_path(v->volume), "id",
                                  id, "lost", kept_replica_is_lost(v)));
    note_former(v, holder);
    json_object_del(v->state, "last");
    json_object_del(v->state, "gather");
    json_object_del(v->state, "failed");
}

bool kept_went_on_with(const json_t *state, const char *id)
{
    return says(json_at(state, "from"), "id", id) || kept_lists(json_at(state, "had"), id);
}

/* ---- directories ---- */

bool kept_is_undecided(const struct kept_view *v, const char *path, const json_t *note)
{
    const json_t *from = json_at(v->state, "from");
    bool handed_over = !json_bool_at(from, "lost") && says(from, "path", path);
    return json_bool_at(note, "held") && !json_bool_at(note, "stale") && !handed_over &&
           !json_at(v->state, "displaced", path);
}

bool kept_is_ahead(const struct kept_view *v, const char *path, const json_t *note)
{
    json_auto_t *sources = kept_sources(v);
    const json_t *copy = json_at(v->state, "on", json_or_empty_(json_array_get(sources, 0)));
    if (kept_lineage_is_stale(note, path, v->state))
        return false;
    if (!kept_node_lost(v, local_volume_node(v->volume)))
        return !json_bool_at(note, "held") && says(copy, "id", json_str_or_empty(note, "base"));
    if (!copy)
        return kept_is_undecided(v, path, note) && !json_bool_at(note, "lineage", "reverted");
    return says(copy, "of", path) || says(copy, "id", json_str_or_empty(note, "base"));
}

bool kept_is_spare(const struct kept_view *v, const char *path, const json_t *note, const char *id)
{
    const json_t *verdict = json_at(v->state, "displaced", path);
    json_auto_t *ids = kept_ids(v->state);
    if (json_at(verdict, "common")) /* the copies may be of this replica, and about to be replaced */
        return says(verdict, "common", id);
    return kept_went_on_with(v->state, id) || kept_lists(ids, id) ||
           (!json_bool_at(note, "held") && says(note, "base", id));
}

json_t *kept_note(const json_t *volume, const char *base, bool held)
{
    const json_t *spec = json_object_get(volume, "spec");
    json_auto_t *record = retained_is(volume) ? retained_record(volume) : NULL;
    const char *policy = json_str(record, "reclaimPolicy") ?: json_str(spec, "persistentVolumeReclaimPolicy");
    return json_pack("{ss ss* ss* s{sO* sO* sO* sO*} ss* sb}", "volume", kube_name(volume), "created",
                     json_str(volume, "metadata", "creationTimestamp"), "reclaimPolicy", policy, "spec",
                     "accessModes", json_at(spec, "accessModes"), "capacity", json_at(spec, "capacity"),
                     "claimRef", json_at(spec, "claimRef"), "storageClassName",
                     json_at(spec, "storageClassName"), "base", base, "held", held);
}

/* Returns the reason why no other node could take the volume over, and appends the details; NULL: one could.
 * If there are only agents, and none that could, their replicas serve to restore the volume's own node. */
static const char *failover_obstacle(const struct kept_view *v, struct buf *text)
{
    buf_auto struct buf shortage = BUF_INIT;
    size_t count, servers = 0;
    mem_auto const char **names = json_sorted_keys(v->nodes, &count);
    for (size_t i = 0; i < count; i++) {
        const json_t *node = json_object_get(v->nodes, names[i]);
        int64_t lacking = json_int_or(0, v->state, "lacking", names[i]);
        if (!strcmp(names[i], local_volume_node(v->volume)) || !needs_replicas_met(node) ||
            kept_node_lost(v, names[i]))
            continue;
        servers += !node_is_agent(node);
        if (!kept_suits(v, node))
            continue;
        if (!lacking)
            return NULL;
        if (!shortage.len)
            buf_printf(&shortage, "%s lacks %jd MiB", names[i], (intmax_t)((lacking - 1) >> 20) + 1);
    }
    if (!servers)
        return NULL;
    if (shortage.len)
        buf_printf(text, ": no node has the free disk space to restore it; %s", shortage.data);
    else
        buf_puts(text, ": it cannot fail over, because each other server is cordoned, or is ruled out by the "
                       "pods' node selector, affinity, tolerations or other volumes");
    return shortage.len ? "NoSpace" : KEPT_NO_ELIGIBLE_NODE;
}

json_t *kept_condition(const struct kept_view *v, const char *problem)
{
    json_auto_t *order = newest_first(v);
    buf_auto struct buf text = BUF_INIT;
    size_t reached = 0;
    buf_printf(&text, "On node %s", local_volume_node(v->volume));
    for (size_t i = 0; i < json_array_size(order); i++) {
        const char *name = json_or_empty_(json_array_get(order, i));
        if (kept_node_lost(v, name) || !strcmp(name, local_volume_node(v->volume)) ||
            kept_copy_is_displaced(v->volume, v->state, json_at(v->state, "on", name)))
            continue;
        buf_printf(&text, "%s %s (%s)", reached++ ? "," : ", copied to", name,
                   json_str_or_empty(v->state, "on", name, "time"));
    }
    buf_printf(&text, "%s%s%s", reached ? "" : " only", problem ? ": " : "", problem ?: "");
    const char *failure = problem ? "CopyFailed" : !reached ? "NoCopy" : failover_obstacle(v, &text);
    return json_pack("{ss ss ss ss}", "type", "Kept", "status", failure ? "False" : "True", "reason",
                     failure ?: "Copied", "message", buf_str(&text));
}
