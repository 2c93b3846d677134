/* See replayer_triggers.h. */
#include "merge/replayer_triggers.h"

#include "base/hex.h"
#include "base/mem.h"
#include "client/kube.h"
#include "helpers/partition/eviction.h"
#include "helpers/placement.h"
#include "merge/replayer_branch.h"
#include "merge/replayer_eviction.h"

struct triggers {
    json_t *departures, *arrivals; /* {a place: [{id, name}]}: writes of pods that are not answered yet */
    json_t *answers;               /* {a controller's write: {id, name}} */
    json_t *nominations;           /* {a node: [{namespace, name, uid, time}]} */
    json_t *nominees;              /* {a pod's UID: whether the branch has left it} */
    json_t *autoscalers;           /* {a target: a set of names} */
    json_t *device_rules;          /* a set of names */
};

static struct triggers *triggers_new(void)
{
    struct triggers *t = mem_alloc(sizeof(*t));
    *t = (struct triggers){json_object(), json_object(), json_object(), json_object(),
                           json_object(), json_object(), json_object()};
    return t;
}

void triggers_free(struct triggers *t)
{
    if (!t)
        return;
    json_t *all[] = {t->departures, t->arrivals,    t->answers,     t->nominations,
                     t->nominees,   t->autoscalers, t->device_rules};
    for (size_t i = 0; i < sizeof(all) / sizeof(json_t *); i++)
        json_decref(all[i]);
    free(t);
}

/* ---- pods that leave or join a workload ---- */

/* Where a pod counts for its controller, the caller's; NULL: nowhere. The pods of a place can replace each
 * other. */
static char *place_of(const json_t *pod)
{
    const json_t *owner = kube_controller(pod);
    if (!owner || kube_deleting(pod))
        return NULL;
    const char *kind = json_str_or_empty(owner, "kind");
    return mem_printf("%s/%s", json_str_or_empty(owner, "uid"),
                      !strcmp(kind, "DaemonSet")     ? placement_node_of(pod)
                      : !strcmp(kind, "StatefulSet") ? kube_name(pod)
                                                     : "");
}

static char *write_name(const struct orphan_part *part)
{
    char id[2 * TX_ID_SIZE + 1];
    hex_encode(id, part->tx->id, TX_ID_SIZE);
    return mem_printf("%s/%s", id, part->output->key.name);
}

static void leave_open(json_t *places, const char *place, const struct orphan_part *part)
{
    char id[2 * TX_ID_SIZE + 1];
    hex_encode(id, part->tx->id, TX_ID_SIZE);
    json_array_append_new(json_array_ensure(places, place),
                          json_pack("{ss ss}", "id", id, "name", part->output->key.name));
}

/* The newest, since a controller reacts at once, and older ones may need no answer. False: none is open. */
static bool answer(struct triggers *t, json_t *places, const char *place, const struct orphan_part *part)
{
    json_t *open = json_object_get(places, place);
    size_t count = json_array_size(open);
    if (!count)
        return false;
    mem_auto char *name = write_name(part);
    json_object_set(t->answers, name, json_array_get(open, count - 1));
    json_array_remove(open, count - 1);
    return true;
}

/* The pods of unreachable nodes and their replacements have rules of their own (replayer_eviction.h). */
static void note_membership(struct triggers *t, const struct orphan_part *part)
{
    mem_auto char *before = place_of(part->base), *after = place_of(part->orphan);
    bool by_owner = branch_workload_of(part->tx) != NULL;
    if ((before && after && !strcmp(before, after)) || orphan_follows_from_eviction(part))
        return;
    if (before && !(by_owner && part->verb == REPLAY_DELETE && answer(t, t->arrivals, before, part)))
        leave_open(t->departures, before, part);
    if (after && !(by_owner && part->verb == REPLAY_CREATE))
        leave_open(t->arrivals, after, part);
    else if (after && !kube_annotation(part->orphan, EVICTION_REPLACES))
        answer(t, t->departures, after, part);
}

bool triggers_find_pod(const struct triggers *t, const struct orphan_part *part, uint8_t id[TX_ID_SIZE],
                       struct resource_key *key)
{
    mem_auto char *name = write_name(part);
    const json_t *found = t ? json_object_get(t->answers, name) : NULL;
    *key = part->output->key;
    key->name = json_str_or_empty(found, "name");
    return found && hex_decode(id, TX_ID_SIZE, json_str_or_empty(found, "id"));
}

/* ---- preemption ---- */

static void note_nomination(struct triggers *t, const struct orphan_part *part, int64_t time_us)
{
    const struct tx_output *output = part->output;
    const char *node = json_str_or_empty(part->orphan, "status", "nominatedNodeName");
    if (part->verb == REPLAY_DELETE && json_object_get(t->nominees, output->uid))
        json_object_set_new(t->nominees, output->uid, json_false());
    if (!*node || !orphan_is_by_scheduler(part->tx) || json_at(part->orphan, "spec", "nodeName"))
        return;
    json_object_set_new(t->nominees, output->uid, json_true());
    json_array_append_new(json_array_ensure(t->nominations, node),
                          json_pack("{ss ss ss sI}", "namespace", output->key.namespace, "name",
                                    output->key.name, "uid", output->uid, "time", (json_int_t)time_us));
}

const char *triggers_find_preemptor(const struct triggers *t, const char *node, int64_t time_us,
                                    struct resource_key *key)
{
    if (!t)
        return NULL;
    const json_t *nominations = json_object_get(t->nominations, node);
    for (size_t i = json_array_size(nominations); i-- > 0;) {
        const json_t *item = json_array_get(nominations, i);
        const char *uid = json_str_or_empty(item, "uid");
        if (json_int_or(0, item, "time") > time_us)
            continue;
        *key = (struct resource_key){"", "pods", json_str_or_empty(item, "namespace"),
                                     json_str_or_empty(item, "name")};
        return json_is_true(json_object_get(t->nominees, uid)) ? uid : NULL;
    }
    return NULL;
}

/* ---- objects that govern others ---- */

static void note_rule(struct triggers *t, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    const json_t *spec = json_at(part->orphan ?: part->base, "spec"),
                 *target = json_at(spec, "scaleTargetRef");
    if (json_at(spec, "taint"))
        json_object_set_new(t->device_rules, key->name, json_true());
    if (!target)
        return;
    mem_auto char *name = mem_printf("%s/%s/%s", key->namespace, json_str_or_empty(target, "kind"),
                                     json_str_or_empty(target, "name"));
    json_object_set_new(json_object_ensure(t->autoscalers, name), key->name, json_true());
}

json_t *triggers_autoscalers(const struct triggers *t, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    mem_auto char *name = mem_printf("%s/%s/%s", key->namespace, part->kind->kind, key->name);
    return t ? json_object_get(t->autoscalers, name) : NULL;
}

json_t *triggers_device_rules(const struct triggers *t)
{
    return t ? t->device_rules : NULL;
}

/* ---- adding ---- */

bool triggers_may_include(const struct tx *tx, const struct resource_key *key)
{
    if (!orphan_is_pod(key) || !strcmp(tx->subresource, "binding"))
        return false;
    return orphan_is_by_scheduler(tx) || (strcmp(tx->subresource, "status") != 0 &&
                                          (orphan_is_by_controller(tx) || !orphan_is_by_component(tx)));
}

void triggers_note(struct triggers **triggers, const struct orphan_part *part, int64_t time_us)
{
    *triggers = *triggers ?: triggers_new();
    if (orphan_is_pod(&part->output->key)) {
        note_membership(*triggers, part);
        note_nomination(*triggers, part, time_us);
    } else {
        note_rule(*triggers, part);
    }
}
