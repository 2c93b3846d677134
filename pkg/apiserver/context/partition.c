/*
 * See partition.h and partition_state.h. The policy, the labels and the witness are those of the final block;
 * members and taints are those of the head.
 */
#include "context/partition_state.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "context/creations.h"
#include "context/node_events.h"
#include "context/partition_record.h"
#include "context/rv.h"
#include "helpers/partition/partition_rule.h"
#include "ledger/catch_up.h"
#include "ledger/member_view.h"
#include "ledger/quorum.h"
#include "ledger/returns.h"

#include <stdio.h>
#include <string.h>

#define REFUSED_MAX 32
#define HEARD_AGE_US (100 * 1000)        /* a view's heard_us may be that much too old */
#define BEHIND_MAX_US (10 * 1000 * 1000) /* for blocks that may be of a branch that loses */

struct api_partition {
    struct api_server *server;
    struct creations *creations;

    /* Belong to the thread that has the ledger's core. */
    struct member_view roster;
    uint64_t config_rv;  /* of the block that config is of */
    uint64_t changed_rv; /* up to here, blocks may change it when they become final */
    uint64_t branch;     /* ledger_branch at the last look */
    bool independent;    /* this server is autonomous, or all its links are metered */

    atomic_bool awaits_quorum;

    /* Guards the rest. Only the core's thread changes config and link, and reads them without it. */
    pthread_mutex_t lock;
    struct partition_config config;
    struct partition_member *members;
    size_t count;
    uint32_t quorum, standby, standby_reachable;
    bool committee, withdrawn, catching_up;
    bool suspended; /* by an outdated member */
    bool half, witness;
    int64_t witness_us, shared_us;
    struct partition_view strict, lenient; /* without and with the witness */
    int64_t decided_us;
    json_t *acknowledged;    /* see partition_record.h */
    uint64_t missing_height; /* likewise */
    json_t *avoided;         /* likewise */
    bool resumes;            /* the record's by_witness, as it was read */
    json_t *refused;         /* users' names, as members */
    bool unsaved;
    struct partition_link link; /* zeros: none */
    int64_t detached_us;        /* the last contact that was known when the link went */
    void (*on_change)(void *arg);
    void *on_change_arg;
};

/* ---- deciding; the lock is held ---- */

static int64_t heard_us(const struct api_partition *p, const struct partition_member *peer, int64_t now_us)
{
    return p->link.arg ? p->link.heard_us(p->link.arg, peer->key) : p->detached_us ?: now_us;
}

/* voters has room for REGISTRY_MAX. returned: whether those that are still catching up count as reachable. */
static struct partition_facts gather_facts(const struct api_partition *p, struct partition_voter *voters,
                                           bool returned)
{
    int64_t now_us = clock_mono_us();
    struct partition_facts facts = {.voters = voters,
                                    .quorum = p->quorum,
                                    .committee = p->committee,
                                    .standby = p->standby,
                                    .standby_reachable = p->standby_reachable,
                                    .withdrawn = p->withdrawn || ledger_is_stalled(p->server->ledger),
                                    .catching_up = p->catching_up,
                                    .witness = p->witness,
                                    .witness_us = p->witness_us};
    for (const struct partition_member *m = p->members; m < p->members + p->count; m++)
        if (m->voting)
            voters[facts.count++] =
                (struct partition_voter){m->reachable && (returned || !m->returning), m->out_of_service,
                                         m->self ? now_us : heard_us(p, m, now_us)};
    return facts;
}

static void call_on_change(const struct api_partition *p)
{
    if (p->on_change && (p->count > 1 || (p->count && p->members->out_of_service)))
        p->on_change(p->on_change_arg);
}

/* A majority without a quorum goes on by itself until the others have caught up, since they could confirm
 * nothing before that. */
static bool decide_without_returning(struct api_partition *p)
{
    struct partition_voter voters[REGISTRY_MAX];
    if (!p->lenient.majority || p->lenient.quorum)
        return false;
    const struct partition_facts facts = gather_facts(p, voters, false);
    const struct partition_view view = partition_decide(&facts, PARTITION_SAFE, 0);
    if (!view.majority || view.quorum)
        return false;
    p->lenient = view;
    p->half = partition_is_half(&facts);
    return true;
}

/* Returns whether this side has become the majority, or ceased to be. */
static bool decide(struct api_partition *p)
{
    struct partition_voter voters[REGISTRY_MAX];
    struct partition_facts facts = gather_facts(p, voters, true);
    bool was_strict = p->strict.majority, was_lenient = p->lenient.majority;
    bool uses_witness = !p->suspended && partition_config_uses(&p->config, PARTITION_SAFE);
    if (!uses_witness || !decide_without_returning(p)) {
        p->half = uses_witness && partition_is_half(&facts);
        facts.witness = p->witness && p->half;
        p->lenient = partition_decide(&facts, PARTITION_SAFE, p->lenient.minority_since_us);
    }
    p->witness &= p->half;
    p->strict = partition_decide(&facts, PARTITION_STRICT, p->strict.minority_since_us);
    ledger_set_majority(p->server->ledger, p->lenient.majority && !p->lenient.quorum);
    p->decided_us = clock_mono_us();
    if (!p->half)
        p->witness_us = 0;
    bool changed = p->strict.majority != was_strict || p->lenient.majority != was_lenient;
    p->unsaved |= changed;
    if (changed)
        json_object_clear(p->refused);
    return changed;
}

/* ---- following the ledger; the caller has the core ---- */

static struct resource_key key_of_node(const char *name)
{
    return (struct resource_key){"", "nodes", "", name};
}

static bool mentions(const struct state_object *node, const char *text)
{
    return memmem(node->content, node->content_len, text, strlen(text));
}

static bool mentions_taint(const struct state_object *node)
{
    return mentions(node, PARTITION_OUT_OF_SERVICE);
}

/* NULL unless it has the text, so that most Nodes need not be parsed. Any thread. */
static json_t *read_node_with(struct ledger *ledger, const char *name, const char *text)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object;
    const struct resource_key key = key_of_node(name);
    json_t *node = NULL;
    if (!ops->get(snapshot, &key, &object, NULL) && mentions(&object, text))
        node = json_parse_stored(object.content, object.content_len, NULL);
    ops->snapshot_end(snapshot);
    return node;
}

static bool is_out_of_service(struct ledger *ledger, const char *name)
{
    json_auto_t *node = read_node_with(ledger, name, PARTITION_OUT_OF_SERVICE);
    return node_is_out_of_service(node);
}

static bool is_independent(struct api_server *server)
{
    json_auto_t *node = read_node_with(server->ledger, server->node_name, METERED_LABEL);
    return !strcmp(json_str_or_empty(node, "metadata", "labels", METERED_LABEL), "true") ||
           api_node_is_autonomous(server, server->node_name);
}

/* An earlier release counts once that is final, like a change of the policy. 0.1.0 reports no level, and
 * leaves that of a later release in the chain; other nodes report theirs when they join, or first vote. */
static bool is_outdated(const struct api_partition *p, const struct member_view_member *member)
{
    const json_t *final = json_object_get(p->config.members, member->name);
    if (member->self || !final)
        return false;
    if (p->link.arg && p->link.runs_first_release(p->link.arg, member->key))
        return true;
    return member->level < PROGRAM_LEVEL_PARTITION &&
           json_int_or(0, final, "level") < PROGRAM_LEVEL_PARTITION &&
           (member->level || json_bool_at(final, "voting"));
}

static void log_suspension(const struct api_partition *p, const struct partition_member *outdated)
{
    const char *policy = partition_policy_name(p->config.policy);
    if (p->config.policy == PARTITION_AVAILABLE || p->suspended == (outdated != NULL))
        return;
    if (outdated)
        log_warn("partition",
                 "the partition policy %s is not in force: %s runs an earlier release, so the cluster "
                 "behaves as under Available",
                 policy, outdated->name);
    else
        log_info("partition", "the partition policy %s is in force", policy);
}

/* Makes the members anew from the roster, the config and the Nodes. */
static void refresh(struct api_partition *p)
{
    struct partition_member *members = mem_calloc(p->roster.count, sizeof(*members));
    const struct partition_member *outdated = NULL;
    uint32_t reachable = 0, standby = 0, standby_reachable = 0;
    for (size_t i = 0; i < p->roster.count; i++) {
        const struct member_view_member *from = &p->roster.members[i];
        members[i] =
            (struct partition_member){.self = from->self,
                                      .voting = from->acting,
                                      .reachable = from->live,
                                      .returning = from->returning,
                                      .out_of_service = (from->self || !from->live || from->returning) &&
                                                        is_out_of_service(p->server->ledger, from->name),
                                      .outdated = is_outdated(p, from)};
        memcpy(members[i].name, from->name, sizeof(members[i].name));
        memcpy(members[i].key, from->key, TX_KEY_SIZE);
        reachable += from->acting && from->live;
        standby += from->standby;
        standby_reachable += from->standby && from->live;
        outdated = members[i].outdated ? &members[i] : outdated;
    }
    log_suspension(p, outdated);
    p->independent = p->roster.count > 1 && is_independent(p->server);
    p->awaits_quorum = p->roster.count > 1 && !p->independent && p->config.consistency == CONSISTENCY_ON &&
                       ledger_level(p->server->ledger) >= PROGRAM_LEVEL_FINAL;
    pthread_mutex_lock(&p->lock);
    free(p->members);
    p->members = members;
    p->count = p->roster.count;
    p->quorum = p->roster.quorum;
    p->committee = p->roster.committee;
    p->standby = standby;
    p->standby_reachable = standby_reachable;
    p->suspended = outdated != NULL;
    bool returns =
        reachable + standby_reachable > p->strict.reachable || (p->withdrawn && !p->roster.given_up);
    p->catching_up |= returns && p->on_change && !p->strict.majority;
    p->withdrawn = p->roster.given_up;
    decide(p);
    call_on_change(p);
    pthread_mutex_unlock(&p->lock);
}

static bool was_live(const struct api_partition *p, const uint8_t *key)
{
    for (size_t i = 0; i < p->roster.count; i++)
        if (!memcmp(p->roster.members[i].key, key, TX_KEY_SIZE))
            return p->roster.members[i].live;
    return false;
}

static uint64_t rv_of_block(struct ledger *ledger, uint64_t height)
{
    struct err err;
    struct block_header header;
    return blockstore_header_at(ledger_store(ledger), height, &header, &err) ? 0 : block_head_rv(&header);
}

static void note_acknowledged(struct api_partition *p, const struct member_view_member *member)
{
    int64_t rv = (int64_t)rv_of_block(p->server->ledger, member->common_height);
    pthread_mutex_lock(&p->lock);
    if (rv > json_int_or(0, p->acknowledged, member->name)) {
        json_set_int(p->acknowledged, member->name, rv);
        p->unsaved = true;
    }
    pthread_mutex_unlock(&p->lock);
}

/* stopping: this node is about to lose all its peers. */
static void read_roster(struct api_partition *p, bool stopping)
{
    struct member_view roster = ledger_member_view(p->server->ledger);
    for (const struct member_view_member *m = roster.members; m < roster.members + roster.count; m++)
        if (!m->self && (stopping || !m->live) && was_live(p, m->key))
            note_acknowledged(p, m);
    free(p->roster.members);
    p->roster = roster;
}

static int read_config(struct api_partition *p, struct err *err)
{
    struct ledger *ledger = p->server->ledger;
    struct partition_config config;
    int rc = partition_config_load(&config, ledger_store(ledger), ledger_final_height(ledger), err);
    if (!rc) {
        p->config_rv = rv_of_block(ledger, config.height);
        pthread_mutex_lock(&p->lock);
        struct partition_config old = p->config;
        p->config = config;
        config = old;
        pthread_mutex_unlock(&p->lock);
    }
    partition_config_free(&config);
    return rc;
}

/* Reads the config again if blocks that may change it have become final, and returns whether it did. While a
 * switch of branches lasts, subscribers hear of no block. */
static bool follow_finality(struct api_partition *p)
{
    struct err err;
    struct ledger *ledger = p->server->ledger;
    bool may_differ = p->config_rv < p->changed_rv || ledger_branch(ledger) != p->branch;
    if (!may_differ || p->config.height == ledger_final_height(ledger))
        return false;
    if (!read_config(p, &err))
        return true;
    log_error("partition", "cannot read the partition policy: %s", err.message);
    return false;
}

static bool changes_taint(const struct state_change *change)
{
    const struct resource_key node = key_of_node(change->object.key.name);
    return !key_compare(&change->object.key, &node) &&
           (mentions_taint(&change->object) || (change->has_old && mentions_taint(&change->old)));
}

static bool changes_independence(const struct api_partition *p, const struct state_change *change)
{
    const struct resource_key own = key_of_node(p->server->node_name);
    return p->roster.count > 1 && !key_compare(&change->object.key, &own) &&
           is_independent(p->server) != p->independent;
}

static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    struct api_partition *p = arg;
    uint64_t branch = ledger_branch(p->server->ledger);
    bool nodes = branch != p->branch, config = branch != p->branch;
    (void)height;
    p->branch = branch;
    for (size_t i = 0; i < count; i++) {
        nodes |= changes_taint(&changes[i]) || changes_independence(p, &changes[i]);
        config |= partition_config_concerns(&changes[i]);
    }
    if (config)
        p->changed_rv = head_rv;
    if (!follow_finality(p) && !nodes)
        return;
    refresh(p);
    api_events_emit(p->server, LEDGER_EVENT_MEMBERS);
}

/* Runs before the listeners of api_events, since it has subscribed later. */
static void on_event(void *arg, enum ledger_event event)
{
    struct api_partition *p = arg;
    if (event == LEDGER_EVENT_MEMBERS) {
        read_roster(p, false);
        refresh(p);
    } else if (event == LEDGER_EVENT_FINAL && follow_finality(p)) {
        refresh(p);
        api_events_emit(p->server, LEDGER_EVENT_MEMBERS);
    }
}

/* ---- start and stop ---- */

/* Until it hears a majority, a node that starts is the minority that it may have been before. */
static void recall(struct api_partition *p)
{
    struct partition_record record;
    struct ledger_state state;
    ledger_state(p->server->ledger, &state);
    if (!partition_record_load(&record, p->server->data_dir)) {
        int64_t ago_us = ledger_clock_us(p->server->ledger) - state.final_time_us;
        record.contact_us = record.witnessed_us = clock_mono_us() - (ago_us > 0 ? ago_us : 0);
    }
    p->strict.minority_since_us = record.contact_us;
    p->lenient.minority_since_us = record.witnessed_us;
    p->acknowledged = record.acknowledged;
    p->missing_height = record.missing_height;
    p->avoided = record.avoided;
    p->resumes = record.by_witness;
}

struct start {
    struct api_partition *partition;
    struct err *err;
    int rc;
};

/* With the core, so that no block comes between the first look and the subscription. */
static void begin(void *arg)
{
    struct start *start = arg;
    struct api_partition *p = start->partition;
    struct ledger *ledger = p->server->ledger;
    struct blockstore_head head;
    start->rc = blockstore_head(ledger_store(ledger), &head, start->err) ?: read_config(p, start->err);
    if (start->rc)
        return;
    p->changed_rv = block_head_rv(&head.header);
    p->branch = ledger_branch(ledger);
    read_roster(p, false);
    refresh(p);
    ledger_subscribe(ledger, on_block, p);
    ledger_subscribe_events(ledger, on_event, p);
}

int api_partition_start(struct api_server *server, struct err *err)
{
    struct api_partition *p = mem_zalloc(sizeof(*p));
    struct start start = {p, err, 0};
    p->server = server;
    p->creations = creations_new(server->ledger);
    p->refused = json_object();
    pthread_mutex_init(&p->lock, NULL);
    server->partition = p;
    recall(p);
    ledger_with_core(server->ledger, begin, &start);
    return start.rc;
}

static void end(void *arg)
{
    read_roster(arg, true);
}

/* The lock is held. */
static void note_missing(struct api_partition *p)
{
    p->missing_height = PARTITION_HEIGHT_UNKNOWN;
    json_decref(p->avoided);
    p->avoided = json_object();
    for (const struct partition_member *m = p->members; m < p->members + p->count; m++)
        if (m->voting && m->out_of_service && !m->reachable && !p->committee)
            json_object_set_new(p->avoided, m->name, json_true());
}

void api_partition_stop(struct api_server *server)
{
    struct err err;
    struct api_partition *p = server->partition;
    if (!p)
        return;
    ledger_with_core(server->ledger, end, p);
    pthread_mutex_lock(&p->lock);
    bool others_go_on = p->strict.reachable > 1 && (p->strict.majority || p->strict.quorum);
    if (others_go_on)
        note_missing(p);
    p->unsaved |= p->lenient.majority || others_go_on;
    pthread_mutex_unlock(&p->lock);
    if (api_partition_save(server, &err))
        log_warn("partition", "%s", err.message);
}

void api_partition_free(struct api_server *server)
{
    struct api_partition *p = server->partition;
    if (!p)
        return;
    creations_free(p->creations);
    partition_config_free(&p->config);
    json_decref(p->acknowledged);
    json_decref(p->avoided);
    json_decref(p->refused);
    free(p->roster.members);
    free(p->members);
    pthread_mutex_destroy(&p->lock);
    free(p);
    server->partition = NULL;
}

/* ---- for the API's other parts ---- */

struct attachment {
    struct api_partition *partition;
    struct partition_link link;
};

static void attach(void *arg)
{
    const struct attachment *attachment = arg;
    struct api_partition *p = attachment->partition;
    pthread_mutex_lock(&p->lock);
    decide(p);
    p->detached_us = p->link.arg ? p->strict.heard_us : 0;
    p->link = attachment->link;
    pthread_mutex_unlock(&p->lock);
    if (p->link.arg)
        refresh(p);
}

void api_partition_attach(struct api_server *server, const struct partition_link *link)
{
    struct attachment attachment = {server->partition, link ? *link : (struct partition_link){0}};
    ledger_with_core(server->ledger, attach, &attachment);
}

/* It has counted as the majority since the peer connected, but none of its components has run yet. */
static void begin_catch_up(struct api_partition *p)
{
    p->catching_up = true;
    p->strict.minority_since_us = p->strict.heard_us;
    p->lenient.minority_since_us = p->lenient.heard_us;
    decide(p);
}

void api_partition_on_change(struct api_server *server, void (*fn)(void *arg), void *arg)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    p->on_change = fn;
    p->on_change_arg = arg;
    pthread_mutex_unlock(&p->lock);

    /* From here on, refresh notes a peer that connects. One may have connected while this node started. */
    struct ledger_state chain;
    ledger_state(server->ledger, &chain);
    pthread_mutex_lock(&p->lock);
    if (fn && p->strict.reachable > 1 && !ledger_is_caught_up(&chain))
        begin_catch_up(p);
    call_on_change(p);
    pthread_mutex_unlock(&p->lock);
}

struct partition_state api_partition_state(struct api_server *server)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    struct partition_state state = {.members = mem_dup(p->members, p->count * sizeof(*p->members)),
                                    .count = p->count,
                                    .view = p->strict,
                                    .catching_up = p->catching_up,
                                    .missing_height = p->missing_height,
                                    .resumes = p->resumes,
                                    .shared_us = p->shared_us,
                                    .half = p->half};
    snprintf(state.witness, sizeof(state.witness), "%s", partition_config_witness(&p->config) ?: "");
    pthread_mutex_unlock(&p->lock);
    return state;
}

void api_partition_set_witness(struct api_server *server, bool reached, int64_t last_us)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    p->witness = reached;
    p->witness_us = last_us;
    bool changed = decide(p);
    pthread_mutex_unlock(&p->lock);
    if (changed)
        api_events_emit(server, LEDGER_EVENT_MEMBERS);
}

void api_partition_peer_has_witness(struct api_server *server)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    p->shared_us = clock_mono_us();
    pthread_mutex_unlock(&p->lock);
}

void api_partition_caught_up(struct api_server *server)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    p->catching_up = false;
    bool changed = decide(p);
    pthread_mutex_unlock(&p->lock);
    if (changed)
        api_events_emit(server, LEDGER_EVENT_MEMBERS);
}

void api_partition_set_missing(struct api_server *server, uint64_t height)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    p->unsaved |= height != p->missing_height;
    p->missing_height = height;
    if (!height) {
        json_decref(p->avoided);
        p->avoided = NULL;
    }
    pthread_mutex_unlock(&p->lock);
}

int api_partition_save(struct api_server *server, struct err *err)
{
    struct api_partition *p = server->partition;
    struct partition_record record = {0};
    pthread_mutex_lock(&p->lock);
    if (p->unsaved && p->count > 1) {
        decide(p);
        record = (struct partition_record){
            p->strict.heard_us, p->lenient.heard_us,   json_deep_copy(p->acknowledged),
            p->missing_height,  p->lenient.by_witness, json_deep_copy(p->avoided)};
        p->unsaved = false;
    }
    pthread_mutex_unlock(&p->lock);
    int rc = record.acknowledged ? partition_record_save(&record, server->data_dir, err) : 0;
    partition_record_free(&record);
    pthread_mutex_lock(&p->lock);
    p->unsaved |= rc != 0;
    pthread_mutex_unlock(&p->lock);
    return rc;
}

/* ---- consistency ---- */

bool api_partition_awaits_quorum(struct api_server *server)
{
    return server->partition->awaits_quorum;
}

enum partition_consistency api_partition_consistency(struct api_server *server)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    enum partition_consistency stored = p->config.consistency;
    pthread_mutex_unlock(&p->lock);
    bool available = ledger_available_level(server->ledger) >= CONSISTENCY_LEVEL;
    return stored == CONSISTENCY_ON && !available ? CONSISTENCY_SUSPENDED : stored;
}

bool api_partition_account_is_available(struct api_server *server, const char *user)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    bool available = json_object_get(p->config.accounts, user) != NULL;
    pthread_mutex_unlock(&p->lock);
    return available;
}

void api_partition_note_refused(struct api_server *server, const char *user)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    if (!p->strict.majority && json_object_size(p->refused) < REFUSED_MAX)
        json_object_set_new(p->refused, user, json_true());
    pthread_mutex_unlock(&p->lock);
}

json_t *api_partition_refused(struct api_server *server)
{
    struct api_partition *p = server->partition;
    json_t *names = json_array(), *unused;
    const char *name;
    pthread_mutex_lock(&p->lock);
    json_object_foreach(p->refused, name, unused) json_array_append_new(names, json_string(name));
    pthread_mutex_unlock(&p->lock);
    return names;
}

/* ---- views ---- */

void api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    if (clock_mono_us() - p->decided_us > HEARD_AGE_US)
        decide(p); /* which changes nothing else */
    enum partition_policy policy =
        p->suspended ? PARTITION_AVAILABLE : partition_config_policy(&p->config, namespace);
    *out = policy == PARTITION_STRICT ? p->strict : p->lenient;
    out->policy = policy;
    pthread_mutex_unlock(&p->lock);
}

bool api_majority_is_current(struct api_server *server, int64_t age_us)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    if (clock_mono_us() - p->decided_us > HEARD_AGE_US)
        decide(p);
    bool old = p->lenient.majority && clock_mono_us() - p->lenient.heard_us >= age_us;
    bool probing = old && p->link.probe_idle && p->link.probe_idle(p->link.arg, age_us);
    pthread_mutex_unlock(&p->lock);
    return !probing;
}

void api_require_proof_of_contact(struct api_server *server)
{
    struct api_partition *p = server->partition;
    pthread_mutex_lock(&p->lock);
    if (p->link.require_proof)
        p->link.require_proof(p->link.arg);
    pthread_mutex_unlock(&p->lock);
}

bool api_created_on_this_side(struct api_server *server, const json_t *object)
{
    struct api_partition *p = server->partition;
    size_t count = 0;
    pthread_mutex_lock(&p->lock);
    mem_auto struct absent_member *absent = mem_calloc(p->count, sizeof(*absent));
    for (const struct partition_member *m = p->members; m < p->members + p->count; m++) {
        if (m->reachable)
            continue;
        memcpy(absent[count].key, m->key, TX_KEY_SIZE);
        absent[count++].acknowledged_rv = (uint64_t)json_int_or(0, p->acknowledged, m->name);
    }
    pthread_mutex_unlock(&p->lock);
    return creations_unknown_to(p->creations, json_str_or_empty(object, "metadata", "uid"), absent, count);
}

bool api_partition_is_behind(struct api_server *server)
{
    struct api_partition *p = server->partition;
    struct ledger_state chain;
    pthread_mutex_lock(&p->lock);
    bool returning = p->catching_up;
    pthread_mutex_unlock(&p->lock);
    if (!returning)
        return false;
    ledger_state(server->ledger, &chain);
    bool recent = clock_mono_us() - ledger_last_return_us(server->ledger) < BEHIND_MAX_US;
    return !chain.stuck && (chain.outrun || (chain.behind && recent));
}

bool api_node_is_autonomous(struct api_server *server, const char *name)
{
    json_auto_t *node = read_node_with(server->ledger, name, PARTITION_AUTONOMOUS);
    return node_is_autonomous(node);
}

bool api_is_final(struct api_server *server, const json_t *object)
{
    uint64_t rv;
    return rv_parse(json_str_or_empty(object, "metadata", "resourceVersion"), &rv) && rv &&
           ledger_is_final(server->ledger, rv);
}
