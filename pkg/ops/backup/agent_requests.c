/* See agent_requests.h. */
#include "backup/agent_requests.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "helpers/agent_protocol.h"

#include <sys/param.h>

/* Each may add a restore point. */
#define INTERVAL_US INT64_C(60000000)
#define BURST 5
#define LOOK_MS 50

struct agent_requests {
    struct peer_rpc *rpc;
    struct reconciler *rounds;
    atomic_bool stopping;
    pthread_mutex_t lock; /* for what follows */
    json_t *waiting;      /* by agent: an object that its requests share, and that gets the "outcome" */
    json_t *charged_us;   /* by agent: until when its requests have used up the rate */
};

/* NULL: too many. */
static json_t *enqueue(struct agent_requests *q, const char *agent)
{
    int64_t now_us = clock_mono_us();
    json_t *shared = NULL;
    pthread_mutex_lock(&q->lock);
    int64_t charged_us = MAX(json_int_or(0, q->charged_us, agent), now_us) + INTERVAL_US;
    if (charged_us <= now_us + BURST * INTERVAL_US) {
        json_set_int(q->charged_us, agent, charged_us);
        shared = json_incref(json_object_ensure(q->waiting, agent));
    }
    pthread_mutex_unlock(&q->lock);
    return shared;
}

static int serve(void *requests, const json_t *question, struct sink answer, struct err *err)
{
    struct agent_requests *q = requests;
    json_auto_t *shared = enqueue(q, json_str_or_empty(question, "agent")), *outcome = NULL;
    if (!shared)
        return err_set(err, ERR_TOO_MANY, "this agent has asked for too many backups");
    reconciler_wake(q->rounds);
    while (!outcome) {
        if (q->stopping)
            return err_set(err, ERR_UNAVAILABLE, "the server is stopping");
        if (peer_rpc_linger(answer, LOOK_MS, err))
            return err->code;
        pthread_mutex_lock(&q->lock);
        outcome = json_deep_copy(json_at(shared, "outcome"));
        pthread_mutex_unlock(&q->lock);
    }
    return json_is_string(outcome) ? err_set(err, ERR_UNAVAILABLE, "%s", json_string_value(outcome))
                                   : peer_rpc_write_json(answer, outcome, err);
}

struct agent_requests *agent_requests_start(struct peer_rpc *rpc, struct reconciler *rounds)
{
    struct agent_requests *q = mem_alloc(sizeof(*q));
    *q = (struct agent_requests){rpc, rounds, .lock = PTHREAD_MUTEX_INITIALIZER, .waiting = json_object(),
                                 .charged_us = json_object()};
    peer_rpc_serve(rpc, AGENT_BACKUP_NOW, serve, q);
    return q;
}

void agent_requests_stop(struct agent_requests *q)
{
    q->stopping = true;
    peer_rpc_withdraw(q->rpc, AGENT_BACKUP_NOW);
}

void agent_requests_free(struct agent_requests *q)
{
    json_decref(q->waiting);
    json_decref(q->charged_us);
    free(q);
}

bool agent_requests_waiting(struct agent_requests *q)
{
    pthread_mutex_lock(&q->lock);
    bool any = json_object_size(q->waiting);
    pthread_mutex_unlock(&q->lock);
    return any;
}

json_t *agent_requests_take(struct agent_requests *q)
{
    pthread_mutex_lock(&q->lock);
    json_t *taken = q->waiting;
    q->waiting = json_object();
    pthread_mutex_unlock(&q->lock);
    return taken;
}

void agent_requests_put_back(struct agent_requests *q, const json_t *taken)
{
    const char *agent;
    json_t *shared;
    pthread_mutex_lock(&q->lock);
    json_object_foreach((json_t *)taken, agent, shared)
    {
        if (json_object_get(q->waiting, agent)) /* it has asked again since */
            json_set_str(shared, "outcome", "the server is stopping");
        else
            json_object_set(q->waiting, agent, shared);
    }
    pthread_mutex_unlock(&q->lock);
}

void agent_requests_answer(struct agent_requests *q, const json_t *taken, const json_t *outcomes,
                           const char *failure)
{
    const char *agent;
    json_t *shared;
    pthread_mutex_lock(&q->lock);
    json_object_foreach((json_t *)taken, agent, shared)
        json_object_set_new(shared, "outcome", failure ? json_string(failure) : json_deep_copy(json_at(outcomes, agent)) ?: json_object());
    pthread_mutex_unlock(&q->lock);
}
