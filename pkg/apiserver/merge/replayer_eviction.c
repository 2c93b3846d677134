/* See replayer_eviction.h. */
#include "merge/replayer_eviction.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/partition/eviction.h"
#include "merge/replayer_draft.h"
#include "merge/survey.h"
#include "request/local.h"
#include "request/verbs_unreachable.h"

#define GARBAGE_COLLECTOR "system:serviceaccount:kube-system:generic-garbage-collector"
#define OWNERS_DEPTH 4

static bool ends_on_a_node(const struct orphan_part *part)
{
    return kind_rules(part->kind)->grace_s != NULL;
}

static bool reports_lost_node(const struct orphan_part *part)
{
    const char *reason = json_str_or_empty(part->orphan, "reason");
    return part->kind->after_partition == SCHEMA_AFTER_RECORD && orphan_is_by_controller(part->tx) &&
           (!strcmp(reason, "TaintManagerEviction") || !strcmp(reason, "DeviceTaintManagerEviction") ||
            !strcmp(reason, "NodeNotReady"));
}

/* Whoever cleaned up after the pod would not do so again when it really ends. */
static bool releases_evicted_pod(const struct orphan_part *part)
{
    return ends_on_a_node(part) && part->verb == REPLAY_CHANGE && pod_evicted_as_unreachable(part->base) &&
           orphan_finalizes(part);
}

bool orphan_follows_from_eviction(const struct orphan_part *part)
{
    return unreachable_wrote(part->tx) || reports_lost_node(part) || releases_evicted_pod(part);
}

/* ---- what went with a removed pod ---- */

static bool still_runs(const json_t *pod)
{
    return kube_pod_active(pod) || pod_evicted_as_unreachable(pod);
}

/* The object that a reference names by its name and UID, the caller's; NULL: there is none. */
static json_t *read_referenced(struct api_server *server, const struct resource_key *key,
                               const json_t *reference)
{
    json_auto_t *object = orphan_read_object(server, key);
    return !strcmp(kube_uid(object), json_str_or_empty(reference, "uid")) ? json_incref(object) : NULL;
}

/* Through at most so many owners. */
static bool belongs_to_running_pod(struct api_server *server, const struct kind_set *kinds,
                                   const json_t *object, int depth)
{
    size_t i;
    json_t *reference;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, reference)
    {
        const struct schema_kind *kind = kind_set_by_api_version(
            kinds, json_str_or_empty(reference, "apiVersion"), json_str_or_empty(reference, "kind"));
        if (!kind)
            continue;
        const struct resource_key key = {kind->group, kind->plural,
                                         kind->namespaced ? kube_namespace(object) : "",
                                         json_str_or_empty(reference, "name")};
        json_auto_t *owner =
            orphan_is_pod(&key) || depth > 1 ? read_referenced(server, &key, reference) : NULL;
        if (owner && orphan_is_pod(&key) && still_runs(owner))
            return true;
        /* Only the first owner is followed further, which bounds the reads. */
        if (owner && !i && !orphan_is_pod(&key) && !kube_deleting(owner) &&
            belongs_to_running_pod(server, kinds, owner, depth - 1))
            return true;
    }
    return false;
}

/* A deletion by a controller, or the end of one that was not replayed. */
static bool removes_dependent(struct api_server *server, const struct orphan_part *part)
{
    if (part->verb != REPLAY_DELETE || !json_at(part->base, "metadata", "ownerReferences"))
        return false;
    if (kube_deleting(part->base) && strncmp(part->tx->verb, "delete", strlen("delete")) != 0) {
        json_auto_t *current = orphan_read_object(server, &part->output->key);
        return !kube_deleting(current) &&
               belongs_to_running_pod(server, part->kinds, part->base, OWNERS_DEPTH);
    }
    int depth = !strcmp(part->tx->user, GARBAGE_COLLECTOR) ? OWNERS_DEPTH : 1;
    return orphan_is_by_controller(part->tx) &&
           belongs_to_running_pod(server, part->kinds, part->base, depth);
}

static bool has_consumer(const json_t *claim, const json_t *consumer)
{
    const json_t *consumers = json_at(claim, "status", "reservedFor");
    for (size_t i = 0; i < json_array_size(consumers); i++)
        if (json_equal(json_array_get(consumers, i), consumer))
            return true;
    return false;
}

/* A pod whose ResourceClaim loses its devices is evicted. */
static bool releases_devices(struct api_server *server, const struct orphan_part *part)
{
    size_t i;
    json_t *consumer;
    if (part->verb != REPLAY_CHANGE || !orphan_is_by_controller(part->tx))
        return false;
    json_array_foreach(json_at(part->base, "status", "reservedFor"), i, consumer)
    {
        const struct resource_key key = {json_str_or_empty(consumer, "apiGroup"),
                                         json_str_or_empty(consumer, "resource"), part->output->key.namespace,
                                         json_str_or_empty(consumer, "name")};
        bool released = orphan_is_pod(&key) && !has_consumer(part->orphan, consumer);
        json_auto_t *pod = released ? read_referenced(server, &key, consumer) : NULL;
        if (pod && still_runs(pod))
            return true;
    }
    return false;
}

bool orphan_follows_from_removal(struct api_server *server, const struct orphan_part *part)
{
    return removes_dependent(server, part) || releases_devices(server, part);
}

/* ---- deletions of evicted pods ---- */

bool orphan_decide_evicted(struct replay_decision *out, const struct orphan_part *part, const json_t *current,
                           int64_t now_us)
{
    if (!ends_on_a_node(part) || part->verb != REPLAY_DELETE ||
        strcmp(kube_uid(current), part->output->uid) != 0 ||
        !(pod_evicted_as_unreachable(part->base) || pod_evicted_as_unreachable(current)))
        return false;
    const struct deletion_wish wish = {
        .grace_s = json_int_or(0, part->orphan, "metadata", "deletionGracePeriodSeconds"), .policy = ""};
    json_auto_t *marked = NULL;
    enum deletion outcome = deletion_decide(part->kind, current, &wish, now_us, &marked);
    bool evicted = pod_evicted_as_unreachable(current);
    if (evicted)
        eviction_confirm(marked, now_us);
    *out = (struct replay_decision){.outcome = outcome == DELETION_NOW ? REPLAY_REMOVE : REPLAY_NOTHING};
    if (outcome == DELETION_MARK || (outcome == DELETION_NOTHING && evicted))
        *out = (struct replay_decision){.outcome = REPLAY_PUT, .merged = json_incref(marked)};
    return true;
}

/* ---- pods that have only a record ---- */

struct record_search {
    struct api_server *server;
    struct orphan_conflicts *conflicts;
    json_t *names; /* a set */
};

bool orphan_deletes_pods(const struct tx *tx)
{
    return orphan_is_pod(&tx->outputs[0].key) && !orphan_is_by_controller(tx) &&
           (!strncmp(tx->verb, "delete", strlen("delete")) || !strcmp(tx->subresource, "eviction"));
}

static bool is_users_deletion(const struct record_search *search, uint64_t number, const struct tx *tx,
                              size_t index)
{
    struct orphan_part part;
    orphan_part_open(search->server, &part, tx, index);
    bool by_user = part.policy == ORPHAN_MERGE;
    orphan_part_close(&part);
    json_auto_t *intent = orphan_intent(tx);
    uint64_t fork_rv = ledger_orphan_fork(search->server->ledger, number, tx->time_us);
    return by_user && !orphan_revoked(search->server, search->conflicts, tx, intent, fork_rv);
}

static void find_records(void *arg, uint64_t number, const struct tx *tx)
{
    struct record_search *search = arg;
    for (size_t i = 0; i < tx->output_count && orphan_deletes_pods(tx); i++) {
        mem_auto char *name = mem_printf(EVICTION_RECORD_PREFIX "%s", tx->outputs[i].uid);
        const struct resource_key key = {eviction_records.group, eviction_records.resource,
                                         EVICTION_RECORD_NAMESPACE, name};
        if (orphan_exists(search->server, &key, NULL) && is_users_deletion(search, number, tx, i))
            json_object_set_new(search->names, name, json_true());
    }
}

/* A switch may be waiting for this thread. */
static int delete_record(struct api_server *server, const char *name, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    const struct client_request request = {.verb = CLIENT_DELETE,
                                           .resource = eviction_records,
                                           .namespace = EVICTION_RECORD_NAMESPACE,
                                           .name = name,
                                           .in_switch = CLIENT_GO_ON};
    struct client *client = api_local_client(server, ORPHAN_API_SERVER, groups, 1);
    int rc = client_do(client, &request, NULL, err);
    api_local_client_free(client);
    if (orphan_is_temporary(rc))
        return rc;
    err_clear(err);
    return 0;
}

int replayer_delete_records(struct api_server *server, uint64_t after, uint64_t until, struct err *err)
{
    json_auto_t *names = json_object();
    struct record_search search = {server, orphan_conflicts_new(server), names};
    const char *name;
    json_t *value;
    int rc = replayer_each(server, after, until, find_records, &search, err);
    orphan_conflicts_free(search.conflicts);
    json_object_foreach(names, name, value) rc = rc ?: delete_record(server, name, err);
    return rc;
}
