/* See orphans_eviction.h. */
#include "merge/orphans_eviction.h"

#include "base/mem.h"
#include "client/eviction.h"
#include "client/kube.h"
#include "merge/orphans_draft.h"
#include "merge/survey.h"
#include "request/local.h"
#include "request/verbs_unreachable.h"

static bool ends_on_a_node(const struct orphan_part *part)
{
    return kind_rules(part->kind)->grace_s != NULL;
}

static bool reports_lost_node(const struct orphan_part *part)
{
    const char *reason = json_str_or_empty(part->orphan, "reason");
    return part->kind->after_partition == SCHEMA_AFTER_RECORD && orphan_is_by_controller(part->tx) &&
           (!strcmp(reason, "TaintManagerEviction") || !strcmp(reason, "NodeNotReady"));
}

/* Whoever cleaned up after the pod would not do so again when it really ends. */
static bool releases_evicted_pod(const struct orphan_part *part)
{
    return ends_on_a_node(part) && part->verb == REPLAY_CHANGE && pod_evicted_as_unreachable(part->base) &&
           json_array_size(json_at(part->orphan, "metadata", "finalizers")) <
               json_array_size(json_at(part->base, "metadata", "finalizers"));
}

bool orphan_follows_from_eviction(const struct orphan_part *part)
{
    return unreachable_wrote(part->tx) || reports_lost_node(part) || releases_evicted_pod(part);
}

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

int orphans_delete_records(struct api_server *server, uint64_t after, uint64_t until, struct err *err)
{
    json_auto_t *names = json_object();
    struct record_search search = {server, orphan_conflicts_new(server), names};
    const char *name;
    json_t *value;
    int rc = orphans_each(server, after, until, find_records, &search, err);
    orphan_conflicts_free(search.conflicts);
    json_object_foreach(names, name, value) rc = rc ?: delete_record(server, name, err);
    return rc;
}
