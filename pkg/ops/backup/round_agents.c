/*
 * The volumes of agents in a round. Their copies (agent_copy.h) run beside it, and one that takes longer than
 * the round waits is taken by a later one. So no agent delays the backup of the others.
 */
#include "backup/round_internal.h"

#include "backup/agent_copy.h"
#include "backup/agent_limits_plan.h"
#include "backup/volumes_plan.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "reconcile/reconciler.h"

#include <sys/param.h>
#include <unistd.h>

#define WAIT_US INT64_C(60000000)
#define REQUESTED_WAIT_US (10 * WAIT_US)
#define LOOK_US 20000

struct round_agents {
    const struct backup_setup *setup;
    const atomic_bool *give_up;
    struct reconciler *copies;
    json_t *checked; /* the rounds': the agents that have looked for lost chunks since the last suspicion */
    pthread_mutex_t lock;
    pthread_cond_t ended;
    json_t *jobs;  /* by agent: {"tag", "order", "stored"}, then when it "began", and last its "result" */
    json_t *usage; /* by tag: {"bytes" that count as sent at a "time", "cut": a limit has ended that copy} */
};

static const struct client_resource persistent_volumes = {"", "v1", "persistentvolumes"};

/* Under the lock. */
static int64_t duration_for_next(const struct round_agents *a)
{
    size_t running = 0, young = 0;
    const char *agent;
    json_t *job;
    json_object_foreach(a->jobs, agent, job)
    {
        bool runs = json_at(job, "began") && !json_at(job, "result");
        running += runs;
        young += runs && clock_mono_us() < json_int_or(0, job, "began") + AGENT_COPY_YOUNG_US;
    }
    return agent_copy_duration_us(running, young);
}

/* Under the lock. Returns the deadline of the job. */
static int64_t await_turn(struct round_agents *a, json_t *job)
{
    int64_t duration_us;
    while (!(duration_us = duration_for_next(a)) && !*a->give_up) {
        struct timespec until;
        clock_gettime(CLOCK_MONOTONIC, &until);
        until.tv_sec++;
        pthread_cond_clockwait(&a->ended, &a->lock, CLOCK_MONOTONIC, &until);
    }
    json_set_int(job, "began", clock_mono_us());
    return clock_mono_us() + duration_us;
}

static int copy(void *arg, const char *agent, int64_t *again_us, struct err *err)
{
    struct round_agents *a = arg;
    struct repository vault;
    (void)again_us, (void)err;
    pthread_mutex_lock(&a->lock);
    json_t *job = json_at(a->jobs, agent), *order = json_at(job, "order");
    struct chunks to = {.vault = &vault, .stored = json_at(job, "stored"), .deadline_us = await_turn(a, job)};
    const json_t *usage = json_at(a->usage, json_str_or_empty(job, "tag"));
    int64_t daily = agent_daily_bytes(json_at(order, "volumes")), now_us = clock_mono_us();
    int64_t allowance = daily - agent_sent_bytes(json_int_or(0, usage, "bytes"), daily,
                                                 now_us - json_int_or(0, usage, "time"));
    pthread_mutex_unlock(&a->lock);
    repository_open(&vault, a->setup->options, a->setup->node_name, a->give_up);
    chunks_tag_as(&vault, kube_uid(json_at(order, "node")));
    json_t *result = agent_copy(a->setup, &to, order, &allowance);
    repository_close(&vault);
    pthread_mutex_lock(&a->lock);
    json_object_set_new(a->usage, json_str_or_empty(job, "tag"),
                        json_pack("{sI sI sb}", "bytes", (json_int_t)(daily - MAX(allowance, 0)), "time",
                                  (json_int_t)now_us, "cut",
                                  allowance < 0 || clock_mono_us() >= to.deadline_us));
    json_object_set_new(job, "result", result);
    pthread_cond_broadcast(&a->ended);
    pthread_mutex_unlock(&a->lock);
    return 0;
}

struct round_agents *round_agents_new(const struct backup_setup *setup, const atomic_bool *give_up)
{
    struct round_agents *a = mem_alloc(sizeof(*a));
    *a = (struct round_agents){setup,
                               give_up,
                               .lock = PTHREAD_MUTEX_INITIALIZER,
                               .checked = json_object(),
                               .ended = PTHREAD_COND_INITIALIZER,
                               .jobs = json_object(),
                               .usage = json_object()};
    a->copies = reconciler_new(&(struct reconciler_options){"backup-agents", setup->client, .arg = a,
                                                            .sync = copy, .keys_max = AGENT_COPIES_MAX});
    return a;
}

void round_agents_stop(struct round_agents *a)
{
    reconciler_stop(a->copies);
}

void round_agents_free(struct round_agents *a)
{
    reconciler_free(a->copies);
    json_decref(a->checked);
    json_decref(a->jobs);
    json_decref(a->usage);
    free(a);
}

/* A copy that a limit has ended continues with its chunks. */
json_t *round_agents_tags(struct round_agents *a)
{
    json_t *tags = json_object(), *job, *usage;
    const char *agent, *tag;
    void *next;
    pthread_mutex_lock(&a->lock);
    json_object_foreach_safe(a->usage, next, tag, usage)
    {
        if (clock_mono_us() > json_int_or(0, usage, "time") + 2 * AGENT_DAY_US)
            json_object_del(a->usage, tag);
        else if (json_bool_at(usage, "cut"))
            json_object_set_new(tags, tag, json_true());
    }
    json_object_foreach(a->jobs, agent, job)
        json_object_set_new(tags, json_str_or_empty(job, "tag"), json_true());
    pthread_mutex_unlock(&a->lock);
    return tags;
}

/* ---- results ---- */

static void fail(struct round *r, const char *text)
{
    struct err err;
    err_set(&err, ERR_UNAVAILABLE, "%s", text);
    round_failed(r, &err);
}

/* Returns whether the agent's copy is still running. */
static bool take_result(struct round *r, const char *agent)
{
    struct round_agents *a = r->agents;
    pthread_mutex_lock(&a->lock);
    json_auto_t *job = json_incref(json_at(a->jobs, agent));
    json_t *result = json_at(job, "result");
    if (result)
        json_object_del(a->jobs, agent);
    pthread_mutex_unlock(&a->lock);
    if (!result)
        return job;
    json_object_update(r->chunks.stored, json_at(job, "stored"));
    json_object_update(r->agent_copies, json_at(result, "volumes"));
    json_object_update(r->problems, json_at(result, "problems"));
    if (json_str(result, "failure")) {
        json_object_del(a->checked, agent);
        fail(r, json_str(result, "failure"));
    }
    return false;
}

/* Without a connection it is the Node that raises an alert, and not the backup. */
static void skip(struct round *r, const json_t *order, const char *why)
{
    mem_auto char *text = mem_printf("agent %s %s", kube_name(json_at(order, "node")), why);
    const json_t *volume;
    size_t i;
    json_array_foreach(json_at(order, "volumes"), i, volume)
        json_set_str(r->problems, kube_name(volume), text);
    if (r->requested)
        fail(r, text);
}

static void skip_absent(struct round *r, const char *agent, const json_t *order)
{
    const json_t *volume;
    size_t i;
    skip(r, order, "is not connected");
    json_array_foreach(json_at(order, "volumes"), i, volume)
    {
        if (!json_at(r->agent_copies, kube_name(volume)))
            json_object_set_new(r->absent_agents, agent, json_true());
    }
}

/* ---- a round ---- */

static void begin_copy(struct round *r, json_t *order)
{
    const json_t *node = json_at(order, "node");
    struct repository named = *r->chunks.vault;
    chunks_tag_as(&named, kube_uid(node));
    const struct chunk_tag tag = chunks_tag(&named);
    explicit_bzero(&named, sizeof(named));
    json_t *stored = json_object(), *before = json_object_ensure(order, "before"), *each;
    const char *name;
    size_t i;
    json_object_foreach(r->chunks.stored, name, each)
    {
        if (!strcmp(chunks_tag_of(name), tag.text))
            json_object_set_new(stored, name, json_true());
    }
    json_array_foreach(json_at(order, "volumes"), i, each)
    {
        json_t *last = json_at(r->agent_copies, kube_name(each));
        json_object_del(r->problems, kube_name(each));
        if (json_at(stored, json_str_or_empty(last, "pack")))
            json_object_set(before, kube_name(each), last);
    }
    json_object_set_new(order, "suspects", json_boolean(!json_at(r->agents->checked, kube_name(node))));
    json_object_set_new(r->agents->checked, kube_name(node), json_true());
    pthread_mutex_lock(&r->agents->lock);
    json_object_set_new(
        r->agents->jobs, kube_name(node),
        json_pack("{ss so so}", "tag", tag.text, "order", json_deep_copy(order), "stored", stored));
    pthread_mutex_unlock(&r->agents->lock);
    reconciler_add(r->agents->copies, kube_name(node));
}

static int list(struct round *r, json_t **nodes, json_t **volumes, struct err *err)
{
    if (round_hold_node(r, err))
        return err->code;
    int rc = client_list(r->setup->client, &persistent_volumes, NULL, NULL, NULL, volumes, err);
    if (!rc && json_array_size(*volumes))
        rc = client_list(r->setup->client, &kube_nodes, NULL, NULL, NULL, nodes, err);
    round_release_node(r);
    return rc;
}

/* A copy stays while its volume exists: the agent may be lost, or another server may copy it now, which has
 * only an older one so far. */
static void keep_copies(struct round *r, const json_t *volumes)
{
    json_auto_t *wanted = json_object();
    const char *name;
    json_t *each;
    size_t i;
    json_array_foreach(volumes, i, each)
        json_object_set_new(wanted, kube_name(each), json_boolean(backup_includes_volume(each)));
    json_object_foreach(json_at(r->point, "volumes"), name, each)
    {
        if (json_at(each, "agent") && (!volumes || json_bool_at(wanted, name)) &&
            !json_at(r->agent_copies, name))
            json_object_set(r->agent_copies, name, each);
    }
}

/* Also those of agents that have gone, or that another server copies now. */
static void take_late_results(struct round *r)
{
    json_auto_t *agents = json_object();
    const char *agent;
    json_t *each;
    pthread_mutex_lock(&r->agents->lock);
    json_object_foreach(r->agents->jobs, agent, each) json_object_set_new(agents, agent, json_true());
    pthread_mutex_unlock(&r->agents->lock);
    json_object_foreach(agents, agent, each) take_result(r, agent);
}

json_t *round_agents_begin(struct round *r)
{
    json_auto_t *nodes = NULL, *volumes = NULL;
    struct err err;
    if (list(r, &nodes, &volumes, &err))
        round_failed_for_all(r, &err);
    if (r->suspects)
        json_object_clear(r->agents->checked);
    keep_copies(r, volumes);
    take_late_results(r);
    json_t *orders = backup_copies_agents(nodes, r->setup->node_name) ? backup_agent_volumes(volumes, nodes)
                                                                      : json_object(),
           *order;
    const char *agent;
    void *next;
    json_object_foreach_safe(orders, next, agent, order)
    {
        bool wanted = r->only_agents ? json_at(r->only_agents, agent) != NULL : !r->final;
        bool connected = kube_annotation(json_at(order, "node"), AGENT_SERVER) != NULL;
        if (wanted && !connected)
            skip_absent(r, agent, order);
        if (!wanted || !connected)
            json_object_del(orders, agent);
        else if (!take_result(r, agent))
            begin_copy(r, order);
        else if (r->requested || r->only_agents)
            json_object_set_new(order, "outdated", json_true());
    }
    return orders;
}

static bool may_wait(const struct round *r, int64_t until_us)
{
    int64_t final_us = *r->final_us;
    return !*r->agents->give_up && (r->final || !final_us) &&
           clock_mono_us() < MIN(until_us, final_us ?: until_us);
}

static void note_outcome(struct round *r, const char *agent, const json_t *order)
{
    json_t *outcome = json_object_ensure(r->agent_outcomes, agent), *volume;
    size_t i;
    json_array_foreach(json_at(order, "volumes"), i, volume)
    {
        const json_t *claim = json_at(volume, "spec", "claimRef");
        mem_auto char *name =
            mem_printf("%s/%s", json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name"));
        json_set_str(outcome, name, json_str_or_empty(r->problems, kube_name(volume)));
    }
}

/* Returns whether it is still running. A copy that began before somebody asked for one lacks the latest
 * writes, so another follows it, which finds its chunks stored. */
static bool await_copy(struct round *r, const char *agent, json_t *order, int64_t until_us)
{
    for (;; usleep(LOOK_US)) {
        bool runs = take_result(r, agent);
        if (!runs && json_object_del(order, "outdated") != 0)
            return false;
        if (!runs)
            begin_copy(r, order);
        if (!may_wait(r, until_us))
            return true;
    }
}

void round_agents_end(struct round *r, json_t *orders)
{
    int64_t until_us = clock_mono_us() + (r->requested ? REQUESTED_WAIT_US : WAIT_US);
    json_t *all = json_object_ensure(r->point, "volumes"), *each;
    const char *name;
    void *next;
    json_object_foreach(orders, name, each)
    {
        if (await_copy(r, name, each, until_us))
            skip(r, each, "has not finished its copy yet");
        note_outcome(r, name, each);
    }
    json_object_foreach_safe(all, next, name, each)
    {
        if (json_at(each, "agent"))
            json_object_del(all, name);
    }
    json_object_update_missing(all, r->agent_copies);
    if (!r->runtime && !json_object_size(all))
        json_object_del(r->point, "volumes");
}
