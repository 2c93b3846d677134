/* See replayer_branch.h. */
#include "merge/replayer_branch.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/partition/eviction.h"
#include "helpers/sleep.h"
#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_triggers.h"

#define CLIENTS_MAX 8 /* that are noted for one object */

static const struct branch_workload workloads[] = {
    {"deployment-controller", "Deployment", "apps", "deployments", false},
    {"replicaset-controller", "ReplicaSet", "apps", "replicasets", false},
    {"replication-controller", "ReplicationController", "", "replicationcontrollers", false},
    {"statefulset-controller", "StatefulSet", "apps", "statefulsets", false},
    {"daemon-set-controller", "DaemonSet", "apps", "daemonsets", false},
    {"job-controller", "Job", "batch", "jobs", true},
    {"cronjob-controller", "CronJob", "batch", "cronjobs", true},
};

/* The creation or deletion of an object, or a change of its spec. */
struct spec_write {
    uint8_t id[TX_ID_SIZE];
    int64_t time_us;
    enum replay_verb verb;
    bool by_client;
    uint32_t next; /* of the same object, in no order; BYTEMAP_NONE: none */
    bool judged;   /* verdict holds while the object has this version */
    uint8_t version[TX_ID_SIZE];
    enum branch_spec verdict;
};

struct branch {
    uint64_t newest;       /* the number of the last transaction */
    struct buf writes;     /* struct spec_write */
    struct bytemap by_key; /* the first of an object's writes */
    struct arena keys;
    /* {a UID, or the name of a namespace or a CRD: {a client: the time of its last reaction}} */
    json_t *reactions;
    struct triggers *triggers; /* NULL: none */
};

struct branch *branch_new(void)
{
    return mem_zalloc(sizeof(struct branch));
}

void branch_clear(struct branch *branch)
{
    buf_free(&branch->writes);
    bytemap_free(&branch->by_key);
    arena_free(&branch->keys);
    json_decref(branch->reactions);
    triggers_free(branch->triggers);
    *branch = (struct branch){0};
}

void branch_free(struct branch *branch)
{
    branch_clear(branch);
    free(branch);
}

const struct triggers *branch_triggers(const struct branch *branch)
{
    return branch->triggers;
}

/* ---- specs ---- */

const struct branch_workload *branch_workload_of(const struct tx *tx)
{
    for (size_t i = 0; i < sizeof(workloads) / sizeof(*workloads); i++)
        if (orphan_is_by(tx, workloads[i].account))
            return &workloads[i];
    return NULL;
}

static bool is_workload(const struct resource_key *key)
{
    for (size_t i = 0; i < sizeof(workloads) / sizeof(*workloads); i++)
        if (!strcmp(key->resource, workloads[i].resource) && !strcmp(key->group, workloads[i].group))
            return true;
    return false;
}

static json_t *spec_only(const json_t *object)
{
    return json_pack("{s{} sO*}", "metadata", "spec", json_at(object, "spec"));
}

static json_t *spec_and_sleep(const json_t *workload)
{
    const json_t *annotations = json_at(workload, "metadata", "annotations");
    return json_pack("{s{s{sO* sO*}} sO*}", "metadata", "annotations", SLEEP_IDLE_AFTER,
                     json_at(annotations, SLEEP_IDLE_AFTER), SLEEP_ASLEEP, json_at(annotations, SLEEP_ASLEEP),
                     "spec", json_at(workload, "spec"));
}

static json_t *labels_and_taints(const json_t *node)
{
    return json_pack("{s{sO*} s{sO*}}", "metadata", "labels", json_at(node, "metadata", "labels"), "spec",
                     "taints", json_at(node, "spec", "taints"));
}

static json_t *labels_and_owners(const json_t *pod)
{
    return json_pack("{s{sO* sO*}}", "metadata", "labels", json_at(pod, "metadata", "labels"),
                     "ownerReferences", json_at(pod, "metadata", "ownerReferences"));
}

static json_t *rules_only(const json_t *role)
{
    return json_pack("{s{} sO* sO*}", "metadata", "rules", json_at(role, "rules"), "aggregationRule",
                     json_at(role, "aggregationRule"));
}

/* Reduces an object to the fields that controllers act on. The caller's. */
typedef json_t *(*spec_fn)(const json_t *object);

/* NULL: no write is dropped for want of a spec of this kind. */
static spec_fn spec_of(const struct resource_key *key)
{
    static const struct {
        const char *group, *resource;
        spec_fn spec;
    } others[] = {{"", "nodes", labels_and_taints},
                  {"", "pods", labels_and_owners},
                  {"autoscaling", "horizontalpodautoscalers", spec_only},
                  {"rbac.authorization.k8s.io", "roles", rules_only},
                  {"rbac.authorization.k8s.io", "clusterroles", rules_only},
                  {"resource.k8s.io", "devicetaintrules", spec_only}};
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        if (!strcmp(key->resource, others[i].resource) && !strcmp(key->group, others[i].group))
            return others[i].spec;
    return is_workload(key) ? spec_and_sleep : NULL;
}

static bool changes_spec(const struct orphan_part *part)
{
    spec_fn spec = spec_of(&part->output->key);
    json_auto_t *before = spec(part->base), *after = spec(part->orphan);
    return part->verb != REPLAY_CHANGE || !json_equal(before, after);
}

static void note_spec(struct branch *branch, const struct orphan_part *part, int64_t time_us)
{
    buf_auto struct buf key = BUF_INIT;
    if (!changes_spec(part))
        return;
    key_encode(&key, &part->output->key);
    struct spec_write write = {.time_us = time_us,
                               .verb = part->verb,
                               .by_client = !orphan_is_by_component(part->tx),
                               .next = bytemap_get(&branch->by_key, key.data, key.len)};
    memcpy(write.id, part->tx->id, TX_ID_SIZE);
    bytemap_set(&branch->by_key, arena_dup(&branch->keys, key.data, key.len), key.len,
                (uint32_t)(branch->writes.len / sizeof(write)));
    buf_append(&branch->writes, &write, sizeof(write));
}

/* The writes that led to an object's spec at some time. */
struct spec_history {
    struct spec_write *last;
    const struct spec_write *first_change; /* since its creation */
    bool created, deleted;                 /* by the branch: before that time; at any time */
};

static struct spec_history find_history(struct branch *branch, const struct resource_key *key,
                                        int64_t time_us)
{
    struct spec_write *writes = (struct spec_write *)branch->writes.data;
    struct spec_history history = {0};
    buf_auto struct buf bytes = BUF_INIT;
    int64_t created_us = 0;
    key_encode(&bytes, key);
    uint32_t head = bytemap_get(&branch->by_key, bytes.data, bytes.len);
    for (uint32_t i = head; i != BYTEMAP_NONE; i = writes[i].next) {
        history.deleted |= writes[i].verb == REPLAY_DELETE;
        if (writes[i].time_us > time_us || (writes[i].verb == REPLAY_DELETE && !writes[i].by_client))
            continue;
        if (writes[i].verb == REPLAY_CREATE && writes[i].time_us > created_us)
            created_us = writes[i].time_us;
        if (!history.last || writes[i].time_us > history.last->time_us)
            history.last = &writes[i];
    }
    for (uint32_t i = head; i != BYTEMAP_NONE; i = writes[i].next)
        if (writes[i].verb == REPLAY_CHANGE && writes[i].time_us > created_us &&
            writes[i].time_us <= time_us &&
            (!history.first_change || writes[i].time_us < history.first_change->time_us))
            history.first_change = &writes[i];
    history.created = created_us != 0;
    return history;
}

/* Whether result has all that the branch changed in the spec, from its first change to its last. */
static bool has_changes(struct api_server *server, const struct spec_write *first_change,
                        const struct orphan_part *last, const json_t *result)
{
    struct orphan_part first;
    struct replay_decision decision;
    struct tx *tx =
        first_change ? orphan_part_read(server, &first, first_change->id, &last->output->key) : NULL;
    if (!tx)
        return true;
    spec_fn spec = spec_of(&last->output->key);
    json_auto_t *base = spec(first.base), *orphan = spec(last->orphan), *current = spec(result);
    replay_decide(
        &decision,
        &(struct replay_case){
            .kind = last->kind, .verb = REPLAY_CHANGE, .base = base, .orphan = orphan, .current = current});
    bool has = decision.outcome == REPLAY_NOTHING && !decision.loss_count;
    replay_decision_free(&decision);
    orphan_part_close(&first);
    tx_free(tx);
    return has;
}

/* A write that is in the chain is judged by its own result, since later steps may be there too. */
static enum branch_spec judge(struct api_server *server, const struct spec_history *history,
                              const struct orphan_part *last)
{
    const struct resource_key *key = &last->output->key;
    struct orphan_past past;
    bool included = !orphan_past_find(server, last->tx, &past, NULL);
    const struct tx_output *made = orphan_past_output(&past, key);
    json_auto_t *result = made       ? orphan_content(server, made)
                          : included ? NULL
                                     : orphan_read_object(server, key);
    orphan_past_close(&past);
    if (last->verb == REPLAY_DELETE)
        return strcmp(kube_uid(result), last->output->uid) != 0 || deletion_is_irrevocable(result)
                   ? BRANCH_SPEC_KEPT
                   : BRANCH_SPEC_LOST;
    if (result)
        return has_changes(server, history->first_change, last, result) ? BRANCH_SPEC_KEPT : BRANCH_SPEC_LOST;
    if (included)
        return BRANCH_SPEC_KEPT;
    return history->created && !history->deleted ? BRANCH_SPEC_LOST : BRANCH_SPEC_UNCHANGED;
}

enum branch_spec branch_spec_at(struct branch *branch, struct api_server *server,
                                const struct resource_key *key, int64_t time_us, uint8_t id[TX_ID_SIZE])
{
    struct spec_history history = find_history(branch, key, time_us);
    struct spec_write *write = history.last;
    struct orphan_part last;
    uint8_t version[TX_ID_SIZE];
    if (!write)
        return BRANCH_SPEC_UNCHANGED;
    memcpy(id, write->id, TX_ID_SIZE);
    orphan_version(server, key, version);
    if (write->judged && !memcmp(version, write->version, TX_ID_SIZE))
        return write->verdict;
    struct tx *tx = orphan_part_read(server, &last, write->id, key);
    if (!tx)
        return BRANCH_SPEC_UNCHANGED;
    write->verdict = judge(server, &history, &last);
    write->judged = true;
    memcpy(write->version, version, TX_ID_SIZE);
    orphan_part_close(&last);
    tx_free(tx);
    return write->verdict;
}

bool branch_last_write(struct branch *branch, const struct resource_key *key, int64_t time_us,
                       uint8_t id[TX_ID_SIZE])
{
    const struct spec_write *write = find_history(branch, key, time_us).last;
    if (write)
        memcpy(id, write->id, TX_ID_SIZE);
    return write;
}

/* ---- the reactions of other clients ---- */

/* An operator may share its user with a person. */
static char *client_name(const struct tx *tx, const struct orphan_writer *writer)
{
    return mem_printf("%s (%s)", tx->user, *writer->manager ? writer->manager : "unknown");
}

static void note_reaction(struct branch *branch, const char *subject, const char *client, int64_t time_us)
{
    if (!*subject)
        return;
    branch->reactions = branch->reactions ?: json_object();
    json_t *clients = json_object_ensure(branch->reactions, subject);
    int64_t known_us = json_int_or(0, clients, client);
    if (time_us > known_us && (known_us || json_object_size(clients) < CLIENTS_MAX))
        json_set_int(clients, client, time_us);
}

static void note_reactions(struct branch *branch, const struct orphan_part *part,
                           const struct orphan_writer *writer)
{
    const struct resource_key *key = &part->output->key;
    const json_t *object = part->orphan ?: part->base,
                 *owners = json_at(object, "metadata", "ownerReferences");
    mem_auto char *client = client_name(part->tx, writer);
    for (size_t i = 0; i < json_array_size(owners); i++)
        note_reaction(branch, json_str_or_empty(json_array_get(owners, i), "uid"), client, writer->time_us);
    if (part->verb == REPLAY_DELETE) {
        note_reaction(branch, json_str_or_empty(object, "spec", "claimRef", "uid"), client, writer->time_us);
        note_reaction(branch, json_str_or_empty(object, "spec", "claimRef", "namespace"), client,
                      writer->time_us);
    }
    if (orphan_finalizes(part) || !strcmp(part->tx->subresource, "status"))
        note_reaction(branch, part->output->uid, client, writer->time_us);
    if (orphan_finalizes(part)) {
        mem_auto char *definition = mem_printf("%s.%s", key->resource, key->group);
        note_reaction(branch, key->namespace, client, writer->time_us);
        note_reaction(branch, definition, client, writer->time_us);
    }
}

char *branch_reactions(const struct branch *branch, const struct orphan_part *part)
{
    const struct tx_output *output = part->output;
    struct orphan_writer writer;
    struct buf text = BUF_INIT;
    const char *client;
    json_t *time;
    if (!branch)
        return NULL;
    json_auto_t *clients = json_object();
    json_object_update(clients, json_at(branch->reactions, output->uid));
    if (part->verb == REPLAY_DELETE && merge_is_container(merge_class_of(&output->key)))
        json_object_update(clients, json_at(branch->reactions, output->key.name));
    orphan_writer_of(&writer, part->tx);
    mem_auto char *self = client_name(part->tx, &writer);
    json_object_foreach(clients, client, time)
    {
        if (json_integer_value(time) > writer.time_us && strcmp(client, self) != 0)
            buf_printf(&text, "%s%s",
                       text.len ? ", " : "other clients may have acted on it, and their work is not undone: ",
                       client);
    }
    return text.len ? buf_steal(&text) : NULL;
}

/* ---- adding ---- */

void branch_add(struct branch *branch, struct api_server *server, uint64_t number, const struct tx *tx)
{
    if (number <= branch->newest)
        return;
    branch->newest = number;
    bool by_client = !orphan_is_by_component(tx);
    for (size_t i = 0; i < tx->output_count; i++) {
        struct orphan_part part;
        struct orphan_writer writer;
        const struct resource_key *key = &tx->outputs[i].key;
        bool has_spec =
            (by_client ? spec_of(key) != NULL : is_workload(key)) && strcmp(tx->subresource, "status") != 0;
        bool may_trigger = triggers_may_include(tx, key);
        if (!has_spec && !by_client && !may_trigger)
            continue;
        orphan_writer_of(&writer, tx);
        orphan_part_open(server, &part, tx, i);
        if (has_spec)
            note_spec(branch, &part, writer.time_us);
        if (has_spec || may_trigger)
            triggers_note(&branch->triggers, &part, writer.time_us);
        /* What a built-in provisioner did to a volume is dropped with its cause. */
        if (by_client && !(part.policy == ORPHAN_AS_IS && merge_class_of(key) == MERGE_VOLUME))
            note_reactions(branch, &part, &writer);
        orphan_part_close(&part);
    }
}
