/* See pairing_plan.h. */
#include "mirror/pairing_plan.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "base/ports.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "mirror/mirror_network.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"
#include "replication/kept_placement_plan.h"

#include <string.h>
#include <sys/param.h>

#define QUOTED(x) #x
#define TEXT_OF(macro) QUOTED(macro)
#define REFUSED_MAX 8
#define OVERTAKING_FACTOR \
    4 /* a volume does not wait for the resync of one that is more than so many times larger */
/* The scheduler may bind a pod to the former primary just after a failover. A later one has asked for it. */
#define STRANDED_US (5 * INT64_C(1000000))

static const char *primary_of(const struct pairing_view *v)
{
    return json_str_or_empty(v->record, "primary");
}

static const char *secondary_of(const struct pairing_view *v)
{
    return json_str_or_empty(v->record, "secondary");
}

static bool is_ready(const struct pairing_view *v, const char *name)
{
    const json_t *node = json_at(v->nodes, name);
    return !strcmp(kube_condition_status(node, "Ready"), "True") && !node_is_out_of_service(node);
}

static bool is_cordoned(const struct pairing_view *v, const char *name)
{
    return json_bool_at(v->nodes, name, "spec", "unschedulable");
}

static bool runs_pods(const struct pairing_view *v, const char *name)
{
    return is_ready(v, name) && !is_cordoned(v, name) &&
           kept_placement_allows(v->placement, json_at(v->nodes, name));
}

/* Whether the pods could start there, together with their other mirrored volumes. */
static bool fits_pods(const struct pairing_view *v, const char *name)
{
    const char *leading = json_str_or_empty(v->leader, "primary");
    return runs_pods(v, leading) ? !strcmp(name, leading) : runs_pods(v, name);
}

static bool pod_awaits_move(const struct pairing_view *v)
{
    return !storage_is_for_many(v->claim) && !fits_pods(v, primary_of(v)) &&
           !kept_has_pod_on(v->pods, primary_of(v)) && kept_has_pod_on(v->pods, "");
}

/* The first node whose entry has that member; NULL: none. */
static const char *reporter_of(const json_t *record, const char *member)
{
    const char *name;
    json_t *report;
    json_object_foreach(json_at(record, "replicas"), name, report)
    {
        if (json_str(report, member))
            return name;
    }
    return NULL;
}

/* ---- the secondary ---- */

static uint64_t score_of(const struct pairing_view *v, const char *name, const json_t *node)
{
    uint64_t rank = (uint64_t)runs_pods(v, name) << 2 | (uint64_t)mirror_is_member(v->leader, name) << 1 |
                    !node_is_agent(node);
    uint64_t order = fnv64_text(fnv64_text(FNV64_START, name), json_str_or_empty(v->leader, "id"));
    return (rank + 1) << 32 | order >> 32;
}

/* NULL: there is none. One on which the pods may not run still saves the data, unless that is on two nodes
 * already. */
static const char *best_candidate(const struct pairing_view *v)
{
    bool must_fit =
        pod_awaits_move(v) && (json_bool_at(v->record, "inSync") || json_at(v->record, "replaced"));
    const char *name, *best = NULL;
    uint64_t best_score = 0;
    json_t *node;
    json_object_foreach(v->nodes, name, node)
    {
        if (mirror_is_member(v->record, name) || json_at(v->record, "refused", name) || !is_ready(v, name) ||
            !(v->is_ext4 ? needs_ext4_mirrors_met : needs_mirrors_met)(node) || !needs_replicas_met(node) ||
            (must_fit && !fits_pods(v, name)) || score_of(v, name, node) <= best_score)
            continue;
        best = name;
        best_score = score_of(v, name, node);
    }
    return best;
}

static bool secondary_lacks_data(const json_t *record)
{
    const char *secondary = json_str(record, "secondary");
    return secondary && (!json_at(record, "replicas", secondary) ||
                         mirror_has_state(record, secondary, MIRROR_INCONSISTENT));
}

bool pairing_resyncs(const json_t *record)
{
    return !json_bool_at(record, "inSync") && secondary_lacks_data(record) &&
           !reporter_of(record, "problem") &&
           (mirror_primary_writes(record) || !json_bool_at(record, "started"));
}

/* The volume whose resync has to end before that node becomes the secondary; NULL: none. */
static const char *resync_ahead(const struct pairing_view *v, const char *candidate)
{
    const char *name;
    json_t *other;
    json_object_foreach(v->resyncs, name, other)
    {
        if ((mirror_is_member(other, primary_of(v)) || mirror_is_member(other, candidate)) &&
            is_ready(v, json_str_or_empty(other, "primary")) && is_ready(v, json_str(other, "secondary")) &&
            storage_size(other) / OVERTAKING_FACTOR <= storage_size(v->record))
            return name;
    }
    return NULL;
}

/* NULL: there is no candidate, or the volume has to wait. */
static const char *next_secondary(const struct pairing_view *v)
{
    const char *best = best_candidate(v);
    return best && !resync_ahead(v, best) ? best : NULL;
}

bool pairing_awaits_connection(const struct pairing_view *v)
{
    return secondary_lacks_data(v->record) && is_ready(v, secondary_of(v)) &&
           mirror_has_state(v->record, primary_of(v), MIRROR_ALONE);
}

/* Why the secondary cannot be one; NULL: that is not known. */
static const char *refusal_of(const struct pairing_view *v)
{
    const char *secondary = secondary_of(v);
    const json_t *report = json_at(v->record, "replicas", secondary);
    if (json_bool_at(report, "unable"))
        return json_str_or_empty(report, "problem");
    return v->awaited_us >= PAIRING_CONNECT_US
               ? json_str(report, "problem")
                     ?: "there is no connection to it over UDP port " TEXT_OF(PORT_MIRRORS)
               : NULL;
}

/* Without a quorum, a replica on the other side may have taken over, and the merge would have to choose
 * between that and this change. None can have while the only current replica is on this side. */
static bool may_change_secondary(const struct pairing_view *v)
{
    return !v->lacks_quorum || (!json_bool_at(v->record, "inSync") && is_ready(v, primary_of(v)));
}

/* While the primary cannot write, even an old replica may be all that is left. */
static void review_secondary(const struct pairing_view *v)
{
    const char *secondary = secondary_of(v), *primary = primary_of(v);
    const json_t *node = json_at(v->nodes, secondary);
    bool primary_writes = is_ready(v, primary) && mirror_primary_writes(v->record);
    bool in_sync = json_bool_at(v->record, "inSync");
    const char *refusal = primary_writes && !in_sync ? refusal_of(v) : NULL;
    if (refusal && json_object_size(json_at(v->record, "refused")) >= REFUSED_MAX)
        json_object_del(v->record, "refused");
    if (refusal)
        json_set_str(json_object_ensure(v->record, "refused"), secondary, refusal);
    bool delays_start = !json_bool_at(v->record, "started") && !is_ready(v, secondary);
    bool is_lost = !in_sync && (delays_start || (v->unpaired_us >= PAIRING_REPLACE_US && next_secondary(v)));
    if (!node || refusal || (primary_writes && (is_lost || !node_is_allowed(node, AGENT_ALLOW_REPLICAS))))
        mirror_record_set_secondary(v->record, next_secondary(v));
}

static void find_secondary(const struct pairing_view *v)
{
    if (v->unpaired_us >= PAIRING_REPLACE_US)
        json_object_del(v->record, "refused");
    if (next_secondary(v))
        mirror_record_set_secondary(v->record, next_secondary(v));
}

/* ---- moving ---- */

static bool is_wanted_on_secondary(const struct pairing_view *v)
{
    const char *secondary = secondary_of(v);
    const json_t *pod;
    size_t i;
    if (storage_is_for_many(v->claim)) /* its pods may be anywhere */
        return !is_cordoned(v, secondary) && (is_cordoned(v, primary_of(v)) || !is_ready(v, primary_of(v)));
    json_array_foreach(v->pods, i, pod)
    {
        if (!strcmp(json_str_or_empty(pod, "spec", "nodeName"), secondary) && !kube_deleting(pod) &&
            !pairing_pod_is_stranded(v->record, pod))
            return true;
    }
    return runs_pods(v, secondary) &&
           (!runs_pods(v, primary_of(v)) || mirror_is_primary(v->leader, secondary));
}

/* If a pod can start on neither node, the volume moves by way of a new secondary. */
static void replace_unfit_secondary(const struct pairing_view *v)
{
    const json_t *replaced = json_at(v->nodes, json_str_or_empty(v->record, "replaced"));
    if (!may_change_secondary(v) || !is_ready(v, primary_of(v)) || !mirror_primary_writes(v->record))
        return;
    if (!replaced || !node_is_allowed(replaced, AGENT_ALLOW_REPLICAS))
        json_object_del(v->record, "replaced");
    bool is_unfit = json_bool_at(v->record, "inSync") && !json_at(v->record, "target") &&
                    pod_awaits_move(v) && !fits_pods(v, secondary_of(v));
    const char *next = is_unfit ? next_secondary(v) : NULL;
    if (!next)
        return;
    json_set_str(v->record, "replaced", secondary_of(v));
    mirror_record_set_secondary(v->record, next);
}

static int64_t ready_changed_us(const struct pairing_view *v, const char *name)
{
    return kube_time(
        json_str_or_empty(kube_condition(json_at(v->nodes, name), "Ready"), "lastTransitionTime"));
}

/* In how long a primary that is not ready loses the volume whatever its pods tolerate; -1: never. Nodes that
 * were away together are given the same time to return. */
static int64_t time_until_lost(const struct pairing_view *v)
{
    if (!json_bool_at(v->record, "inSync") || is_ready(v, primary_of(v)) || !runs_pods(v, secondary_of(v)))
        return -1;
    int64_t since_us = MAX(ready_changed_us(v, primary_of(v)), ready_changed_us(v, secondary_of(v)));
    return MAX(since_us + PAIRING_DOWN_US - v->now_us, 0);
}

/* This is for a primary that is still connected. A verification that fails is not waited for: the takeover
 * then retains the other replica. */
static void update_target(const struct pairing_view *v)
{
    bool is_down = !is_ready(v, primary_of(v));
    bool is_lost = !time_until_lost(v) || (json_bool_at(v->record, "replicas", primary_of(v), "hung") &&
                                           !json_bool_at(v->record, "replicas", secondary_of(v), "hung"));
    bool is_free = is_down ? !kept_pod_stays_on(v->pods, primary_of(v)) && json_array_size(v->pods)
                           : !kept_has_pod_on(v->pods, primary_of(v));
    bool waits = !is_down && mirror_awaits_verification(v->record) && !reporter_of(v->record, "problem");
    json_object_del(v->record, "target");
    json_object_del(v->record, "forced");
    if (!json_bool_at(v->record, "inSync") || !is_ready(v, secondary_of(v)) ||
        !(is_lost || (is_free && !waits && is_wanted_on_secondary(v))))
        return;
    json_set_str(v->record, "target", secondary_of(v));
    if (is_down || is_lost)
        json_object_set_new(v->record, "forced", json_true());
}

/* A request can be lowered again while a replica fails to grow. Otherwise DRBD may already have that size. */
static void update_size(const struct pairing_view *v)
{
    const json_t *requests = json_at(v->claim, "spec", "resources", "requests");
    const json_t *wanted = storage_size(requests) > storage_size(v->capacity) ? requests : v->capacity;
    int64_t present = storage_size(v->record);
    bool is_lowered = storage_size(wanted) < present && reporter_of(v->record, "problem");
    if (is_lowered && present > json_int_or(0, v->record, "withdrawn"))
        json_set_int(v->record, "withdrawn", present);
    if (is_lowered || storage_size(wanted) > present)
        json_object_set(v->record, "storage", json_at(wanted, "storage"));
}

int64_t pairing_update(const struct pairing_view *v)
{
    if (!json_at(v->record, "id"))
        return 0;
    update_size(v);
    if (may_change_secondary(v))
        (*secondary_of(v) ? review_secondary : find_secondary)(v);
    if (!*secondary_of(v) && !best_candidate(v))
        json_object_set_new(v->record, "started", json_true());
    update_target(v);
    replace_unfit_secondary(v);
    if (json_bool_at(v->record, "inSync"))
        return MAX(time_until_lost(v), 0);
    int64_t replace_us = MAX(PAIRING_REPLACE_US - v->unpaired_us, 0),
            refuse_us = PAIRING_CONNECT_US - v->awaited_us;
    return pairing_awaits_connection(v) && refuse_us > 0 ? MIN(refuse_us, replace_us ?: refuse_us)
                                                         : replace_us;
}

bool pairing_pod_is_stranded(const json_t *record, const json_t *pod)
{
    const char *former = json_str(record, "former");
    return former && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), former) &&
           !mirror_is_primary(record, former) &&
           kube_created(pod) <= kube_time(json_str_or_empty(record, "time")) + STRANDED_US;
}

/* ---- the condition ---- */

static const char *guarantee_of(uint32_t servers)
{
    if (servers >= 3)
        return "Any one node, disk or link may fail";
    return servers == 2
               ? "With two servers, the witness or a taint decides a failover. If only the path between "
                 "the servers fails, both replicas may accept writes: add a third server"
               : "With one server, the loss of an agent fails over. While the server is down, "
                 "nothing fails over, and the volume is suspended if a replica is there";
}

static struct pairing_condition without_secondary(const struct pairing_view *v)
{
    const char *candidate = best_candidate(v), *ahead = candidate ? resync_ahead(v, candidate) : NULL;
    if (ahead)
        return (struct pairing_condition){
            false, "Creating",
            mem_printf("Only on node %s. The replica on node %s waits until the volume %s is in sync",
                       primary_of(v), candidate, ahead)};
    void *refused = json_object_iter(json_at(v->record, "refused"));
    mem_auto char *why =
        refused ? mem_printf("Node %s cannot have one: %s", json_object_iter_key(refused),
                             json_or_empty_(json_object_iter_value(refused)))
                : mem_strdup("No other node is ready and has drbd-utils, the modules drbd and "
                             "wireguard, and, if it is an agent, the label " AGENT_ALLOW_REPLICAS "=true");
    return (struct pairing_condition){false, "NoReplica",
                                      mem_printf("Only on node %s. %s", primary_of(v), why)};
}

static struct pairing_condition out_of_sync(const struct pairing_view *v)
{
    const char *primary = primary_of(v), *secondary = secondary_of(v);
    if (!is_ready(v, primary))
        return (struct pairing_condition){
            false, "PrimaryLost",
            mem_printf("Only node %s has the latest writes, and it is not ready. If it is lost for good, "
                       "see `katena volume promote`",
                       primary)};
    if (!*secondary)
        return without_secondary(v);
    bool resyncs = mirror_has_state(v->record, primary, MIRROR_RESYNCING) ||
                   mirror_has_state(v->record, primary, MIRROR_REPLICATING);
    return (struct pairing_condition){false, resyncs ? STORAGE_MIRROR_RESYNCING : "Degraded",
                                      mem_printf("Only on node %s. The replica on node %s is %s", primary,
                                                 secondary, resyncs ? "catching up" : "not connected")};
}

struct pairing_condition pairing_condition(const struct pairing_view *v)
{
    const char *failing = reporter_of(v->record, "problem"), *retaining = reporter_of(v->record, "retained");
    const char *hung =
        json_bool_at(v->record, "replicas", primary_of(v), "hung") ? primary_of(v) : secondary_of(v);
    if (json_bool_at(v->record, "replicas", hung, "hung"))
        return (struct pairing_condition){false, "ReplicaFailed",
                                          mem_printf("On node %s: the replica's I/O hangs or fails. Check "
                                                     "its disk, and reboot the node if that works",
                                                     hung)};
    if (failing)
        return (struct pairing_condition){
            false, "ReplicaFailed",
            mem_printf("On node %s: %s", failing, json_str(v->record, "replicas", failing, "problem"))};
    if (!json_at(v->record, "id"))
        return (struct pairing_condition){false, "Creating",
                                          mem_strdup("The first replica is being created")};
    if (!json_bool_at(v->record, "inSync"))
        return out_of_sync(v);
    if (mirror_awaits_verification(v->record))
        return (struct pairing_condition){
            true, STORAGE_MIRROR_VERIFYING,
            mem_printf(
                "On node %s, mirrored to %s. That replica is being compared after a restart, and a drain "
                "waits for the result",
                primary_of(v), secondary_of(v))};
    if (retaining)
        return (struct pairing_condition){
            false, "ImageRetained",
            mem_printf("Node %s may have had writes that the volume lacks. Inspect the image %s there, "
                       "and delete it",
                       retaining, json_str(v->record, "replicas", retaining, "retained"))};
    const json_t *secondary = json_at(v->nodes, secondary_of(v));
    bool is_stuck = is_ready(v, secondary_of(v)) && !kept_placement_allows(v->placement, secondary);
    return (struct pairing_condition){
        true, "InSync",
        mem_printf("On node %s, mirrored to %s%s. %s", primary_of(v), secondary_of(v),
                   is_stuck ? ", where its pods may not run" : "", guarantee_of(v->servers))};
}
