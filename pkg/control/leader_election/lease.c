/*
 * Leader leases of Strict ComponentNetworks, which consist of promises from the voting nodes (lease_plan.c).
 * Promises are kept only in memory. There is one thread per voting node, so an unresponsive node does not
 * delay requests to the others.
 */
#include "leader_election/component_internal.h"

#include "base/rand.h"

#define RENEW_US SECOND_US
#define ASK_AGAIN_US (SECOND_US / 5)

struct voter {
    struct voter *next;
    struct components *c;
    char *name;
    char asker[17]; /* random, since the numbers of another start anew */
    int64_t number;
    struct worker worker;
    json_t *grants; /* under the lock: {KEY: {"holder", "until"}} */
};

/* ---- promising ---- */

static bool agrees(struct components *c, const char *key, const char *claimed)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    char holder[LEASE_HOLDER_MAX];
    json_auto_t *network = NULL;
    struct err err;
    kube_key_split(parts, &namespace, &name);
    /* The leader asks again and again, and would step down while this waited for the end of a reorg. */
    struct client_request request = {.verb = CLIENT_GET,
                                     .resource = component_networks,
                                     .namespace = namespace,
                                     .name = name,
                                     .in_switch = CLIENT_GO_ON};
    if (!*namespace || !*name || client_do(c->o.client, &request, &network, &err))
        return false;
    lease_holder(holder, network);
    return !strcmp(holder, claimed) && !components_check_term(c, network);
}

int lease_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct components *c = arg;
    json_auto_t *granted = json_object();
    bool may_have_promised = clock_mono_us() < c->started_us + PROMISE_US; /* before this start */
    const char *key;
    json_t *holder;
    json_object_foreach(json_at(question, "claims"), key, holder)
    {
        if (!may_have_promised && agrees(c, key, json_or_empty_(holder)))
            json_object_set(granted, key, holder);
    }
    int64_t reseated_us = c->o.reseated_us ? c->o.reseated_us(c->o.arg) : 0;
    pthread_mutex_lock(&c->lock);
    promises_withhold(c->promises, granted, reseated_us, clock_mono_us());
    promises_grant(c->promises, question, granted, clock_mono_us());
    pthread_mutex_unlock(&c->lock);
    json_object_foreach(json_at(question, "ended"), key, holder)
    {
        log_info("component",
                 "%s: its leader has released the lease, because katena on the leader's node has exited",
                 key);
    }
    return peer_rpc_write_json(answer, granted, err);
}

/* ---- asking ---- */

/* What the question gives up no longer counts from here on. */
static json_t *next_question(struct voter *v)
{
    const char *key;
    json_t *grant;
    void *next;
    pthread_mutex_lock(&v->c->lock);
    json_t *claims = json_deep_copy(v->c->claims);
    json_object_foreach_safe(v->grants, next, key, grant)
    {
        if (!json_equal(json_at(claims, key), json_at(grant, "holder")))
            json_object_del(v->grants, key);
    }
    pthread_mutex_unlock(&v->c->lock);
    return json_pack("{ss ss sI so}", "process", v->c->process, "asker", v->asker, "number",
                     (json_int_t)++v->number, "claims", claims);
}

static int64_t ask(void *arg)
{
    struct voter *v = arg;
    struct components *c = v->c;
    json_auto_t *question = next_question(v), *granted = NULL;
    size_t wanted = json_object_size(json_at(question, "claims"));
    int64_t asked_us = clock_mono_us();
    struct err err;
    if (client_liveness(c->o.client, v->name) != CLIENT_LIVE ||
        peer_rpc_ask_json(c->o.peers, v->name, SERVICE_LEASE, question, 2, &granted, &err))
        return wanted ? RENEW_US : WORKER_NEVER;
    const char *key;
    json_t *holder;
    pthread_mutex_lock(&c->lock);
    json_object_foreach(granted, key, holder)
    {
        json_object_set_new(
            v->grants, key,
            json_pack("{ss sI}", "holder", json_or_empty_(holder), "until", (json_int_t)asked_us + LEASE_US));
    }
    pthread_mutex_unlock(&c->lock);
    reconciler_wake(c->file_writer);
    struct plan_time time = {.due_us =
                                 asked_us + (json_object_size(granted) < wanted ? ASK_AGAIN_US : RENEW_US)};
    return wanted ? plan_time_left(&time, clock_mono_us()) : WORKER_NEVER;
}

static void ensure_voter(struct components *c, const char *name)
{
    for (const struct voter *v = c->voters; v; v = v->next)
        if (!strcmp(v->name, name))
            return;
    struct voter *v = mem_alloc(sizeof(*v));
    *v = (struct voter){c->voters, c, mem_strdup(name), .grants = json_object()};
    c->voters = v;
    rand_suffix(v->asker, sizeof(v->asker) - 1);
    worker_init(&v->worker, ask, v);
    worker_start(&v->worker, "lease");
}

static void voter_drop(struct voter **at)
{
    struct voter *v = *at;
    *at = v->next;
    worker_stop(&v->worker);
    worker_free(&v->worker);
    json_decref(v->grants);
    free(v->name);
    free(v);
}

void lease_claim(struct components *c, json_t *claims, const json_t *nodes)
{
    pthread_mutex_lock(&c->lock);
    bool changed = !json_equal(claims, c->claims), any = json_object_size(claims) > 0;
    json_decref(c->claims);
    c->claims = claims;
    pthread_mutex_unlock(&c->lock);
    for (struct voter **at = &c->voters; *at;) {
        if (changed)
            worker_wake(&(*at)->worker);
        if (json_bool_at(nodes, (*at)->name, "votes"))
            at = &(*at)->next;
        else
            voter_drop(at);
    }
    const char *name;
    json_t *node;
    json_object_foreach((json_t *)nodes, name, node)
    {
        if (any && json_bool_at(node, "votes"))
            ensure_voter(c, name);
    }
}

static int64_t granted_until(const struct voter *v, const char *key, const char *holder, const json_t *nodes)
{
    return json_bool_at(nodes, v->name, "votes") && plan_says(holder, v->grants, key, "holder")
               ? json_int_or(0, v->grants, key, "until")
               : 0;
}

int64_t lease_until(struct components *c, const char *key, const char *holder, const json_t *nodes)
{
    size_t majority = lease_majority(nodes);
    int64_t latest_us = 0;
    pthread_mutex_lock(&c->lock);
    bool claimed = plan_says(holder, c->claims, key); /* or a question may be about to give it up */
    for (const struct voter *v = c->voters; claimed && v; v = v->next) {
        int64_t until_us = granted_until(v, key, holder, nodes);
        size_t as_long = 0;
        for (const struct voter *other = c->voters; until_us > latest_us && other; other = other->next)
            as_long += granted_until(other, key, holder, nodes) >= until_us;
        latest_us = as_long >= majority ? until_us : latest_us;
    }
    pthread_mutex_unlock(&c->lock);
    return latest_us > clock_mono_us() ? latest_us : 0;
}

void lease_release_message(struct components *c, const char *key, const char *holder, const json_t *nodes,
                           struct buf *out)
{
    json_auto_t *others = json_array();
    for (const struct voter *v = c->voters; v; v = v->next)
        if (strcmp(v->name, c->o.node_name) != 0 && json_bool_at(nodes, v->name, "live"))
            json_array_append_new(others, json_string(v->name));
    json_auto_t *release = json_array_size(others) ? c->o.directions(c->o.arg, others) : NULL;
    if (!release)
        return;
    json_object_set_new(release, "question",
                        json_pack("{ss s{ss}}", "process", c->process, "ended", key, holder));
    json_dump_buf(out, release);
}

void lease_end(struct components *c)
{
    while (c->voters)
        voter_drop(&c->voters);
}
