/* See updater.h. Each step returns the time at which the next pass is due. */
#include "autoupgrade/updater.h"

#include "autoupgrade/binaries.h"
#include "autoupgrade/order.h"
#include "autoupgrade/release.h"
#include "base/architecture.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "katena_version.h"
#include "reconcile/reconciler.h"

#include <signal.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define RETRY_US (30 * SECOND_US)
#define AGENT_LOOK_US (300 * SECOND_US) /* no event says that another agent is down */
#define CLOCK_LOOK_S 600                /* it may be set meanwhile */

struct updater {
    struct updater_options o;
    struct reconciler *reconciler;
    char *key; /* of this node in the order */
    int64_t started_us;
};

/* One pass over an order. */
struct step {
    struct updater *u;
    json_t *order, *data, *others, *release;
    struct order_times times;
    struct blob program;
};

/* Of two that have read the same order, one can write. */
static bool say(const struct step *s, const char *state)
{
    struct err err;
    if (!strcmp(json_str_or_empty(s->data, s->u->key), state))
        return true;
    json_set_str(s->data, s->u->key, state);
    int rc = client_update(s->u->o.client, &kube_configmaps, NULL, s->order, NULL, &err);
    if (rc != ERR_CONFLICT)
        log_write(rc ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "update", "%s", rc ? err.message : state);
    return !rc;
}

static int64_t rest(const struct step *s, const char *state, int64_t us)
{
    return say(s, state) ? us : RETRY_US;
}

static json_t *live_among(const struct updater *u, json_t *nodes)
{
    json_t *live = json_object(), *value;
    const char *name;
    json_object_foreach(nodes, name, value)
    {
        if (client_liveness(u->o.client, name) == CLIENT_LIVE)
            json_object_set_new(live, name, json_true());
    }
    return live;
}

/* ---- before a trial ---- */

static int check(struct step *s, const json_t *state, struct err *err)
{
    s->release = release_open(json_str_or_empty(s->data, "release"), json_str_or_empty(s->data, "signature"),
                              s->u->o.release_key, err);
    if (!s->release)
        return err->code;
    if (!release_program(&s->program, s->release, ARCHITECTURE))
        return err_set(err, ERR_NOT_FOUND, "it has no binary for " ARCHITECTURE);
    int rc = release_check_later(s->release, KATENA_VERSION, json_int_or(0, state, "current", "signed"), err);
    return rc ? rc : order_read_times(&s->times, s->data, err);
}

static bool fetch(const struct step *s)
{
    struct blobs *blobs = s->u->o.blobs;
    json_auto_t *live = live_among(s->u, s->others);
    struct err err;
    const char *name;
    json_t *value;
    if (blob_has(blobs, ORDER_SHELF, &s->program))
        return true;
    json_object_foreach(live, name, value)
    {
        if (!blob_fetch(blobs, name, ORDER_SHELF, &s->program, 1, &err)) {
            blob_keep_only(blobs, ORDER_SHELF, &s->program, 1);
            return true;
        }
        log_write(err.code == ERR_NOT_FOUND ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN, "update", "from %s: %s", name,
                  err.message);
    }
    return false;
}

/* Also one that is down, perhaps of this very program; not one that was removed. */
static bool another_tries(const struct step *s)
{
    const char *name;
    json_t *state;
    json_object_foreach(s->others, name, state)
    {
        if (!strcmp(json_or_empty_(state), ORDER_TRYING) &&
            client_liveness(s->u->o.client, name) != CLIENT_LIVENESS_UNKNOWN)
            return true;
    }
    return false;
}

static bool agent_waits(const struct step *s)
{
    json_auto_t *nodes = order_other_agents(s->data, s->u->o.node_name);
    json_object_update(nodes, s->others);
    json_auto_t *live = live_among(s->u, nodes);
    return order_agent_waits(s->data, s->u->o.node_name, live);
}

static int time_of_day_s(void)
{
    time_t now = time(NULL);
    struct tm local = {0};
    localtime_r(&now, &local);
    return local.tm_hour * 3600 + local.tm_min * 60 + local.tm_sec;
}

static int64_t give_up(const struct step *s, const char *why)
{
    json_object_set_new(s->data, s->u->o.is_agent ? ORDER_AGENT_FAILED : "failed",
                        json_sprintf("on %s, the new binary %s", s->u->o.node_name, why));
    return rest(s, "went back", RECONCILE_NEVER);
}

static int64_t begin(const struct step *s)
{
    const struct updater_options *o = &s->u->o;
    buf_auto struct buf program = BUF_INIT;
    struct err err;
    json_auto_t *trial = json_pack("{ss sI ss sI sI so}", "digest", s->program.digest, "signed",
                                   (json_int_t)json_int_or(0, s->release, "signed"), "order",
                                   kube_uid(s->order), "us", (json_int_t)s->times.trial_us, "seconds",
                                   (json_int_t)((s->times.trial_us + s->times.timeout_us) / SECOND_US),
                                   "peers", live_among(s->u, s->others));
    if (blob_read(o->blobs, ORDER_SHELF, &s->program, &program, &err) ||
        binaries_offer(o->data_dir, &program, trial, &err)) {
        err_wrap(&err, "could not be installed");
        return give_up(s, err.message);
    }
    kill(getpid(), SIGUSR2); /* as a user asks for the next program */
    return SECOND_US;
}

static int64_t follow(struct step *s, const json_t *state)
{
    const char *said = json_str_or_empty(s->data, s->u->key);
    bool has_turn = !strcmp(said, ORDER_TRYING), failed = order_has_failed(s->data, s->u->o.is_agent);
    struct err err;
    if (!strcmp(said, ORDER_DONE) || (failed && !has_turn))
        return RECONCILE_NEVER;
    if (!strcmp(json_str_or_empty(state, "failed", "order"), kube_uid(s->order)))
        return give_up(s, json_str_or_empty(state, "failed", "why"));
    int rc = check(s, state, &err);
    if (*s->program.digest && !strcmp(json_str_or_empty(state, "current", "digest"), s->program.digest))
        return rest(s, ORDER_DONE, RECONCILE_NEVER);
    if (rc) {
        err_wrap(&err, ORDER_REFUSES);
        return rest(s, err.message, RECONCILE_NEVER);
    }
    if (!fetch(s))
        return rest(s, "waits for the program", RETRY_US);
    int wait_s = order_wait_s(&s->times, time_of_day_s());
    if (wait_s)
        return rest(s, "waits for the window", MIN(wait_s, CLOCK_LOOK_S) * SECOND_US);
    if (another_tries(s) || failed)
        return rest(s, ORDER_READY, RECONCILE_NEVER);
    if (s->u->o.is_agent && agent_waits(s))
        return rest(s, ORDER_READY, AGENT_LOOK_US);
    return has_turn ? begin(s) : rest(s, ORDER_TRYING, RECONCILE_NEVER);
}

/* ---- in a trial ---- */

/* It has lasted, and if there were other servers, it gets on with one. */
static int64_t judge(struct updater *u, const json_t *trial)
{
    int64_t left_us = u->started_us + json_int_or(0, trial, "us") - clock_mono_us();
    json_auto_t *live = live_among(u, json_at(trial, "peers"));
    struct err err;
    if (left_us > 0)
        return left_us;
    if (json_object_size(json_at(trial, "peers")) && !json_object_size(live))
        return RECONCILE_NEVER;
    if (!binaries_pass(u->o.data_dir, &err))
        return 0;
    log_warn("update", "%s", err.message);
    return RETRY_US;
}

static int64_t pass(void *arg)
{
    struct updater *u = arg;
    json_auto_t *state = binaries_state(u->o.data_dir), *order = NULL;
    struct err err;
    if (json_at(state, "trial")) /* else it is about to be started, or withdrawn */
        return binaries_on_trial(state) ? judge(u, json_at(state, "trial")) : SECOND_US;
    merge_gate_await(u->o.client, GATE_ALL, reconciler_stopping(u->reconciler));
    int rc = client_get(u->o.client, &kube_configmaps, ORDER_NAMESPACE, ORDER_NAME, &order, &err);
    if (rc)
        return rc == ERR_NOT_FOUND ? RECONCILE_NEVER : RETRY_US;
    json_t *data = json_object_ensure(order, "data");
    json_auto_t *others = order_others(data, u->o.node_name);
    struct step step = {.u = u, .order = order, .data = data, .others = others};
    int64_t due_us = follow(&step, state);
    json_decref(step.release);
    return due_us;
}

struct updater *updater_start(const struct updater_options *options)
{
    static const struct reconcile_source sources[] = {
        {&kube_configmaps, .namespace = ORDER_NAMESPACE, .selector = "metadata.name=" ORDER_NAME}, {0}};
    struct updater *u = mem_alloc(sizeof(*u));
    *u = (struct updater){
        .o = *options,
        .key = mem_printf("%s%s", options->is_agent ? ORDER_AGENT : ORDER_NODE, options->node_name),
        .started_us = clock_mono_us()};
    u->reconciler = reconciler_new(
        &(struct reconciler_options){"updater", u->o.client, .arg = u, .pass = pass, .resident = true});
    reconciler_follow_members(u->reconciler, NULL);
    reconciler_watch(u->reconciler, sources);
    reconciler_wake(u->reconciler); /* a trial is judged without a server too */
    return u;
}

void updater_stop(struct updater *u)
{
    if (!u)
        return;
    reconciler_free(u->reconciler);
    free(u->key);
    free(u);
}
