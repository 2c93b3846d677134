/*
 * See helm.h. A pass handles the charts that this node is responsible for one at a time, because Helm uses
 * more memory than all of katena. The status holds the digest of what was deployed, so neither a restart nor
 * another node deploys it again.
 */
#include "helm/helm.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/worker.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helm/record.h"
#include "helm/release.h"
#include "helpers/partition/minority.h"
#include "quarantine/quarantine.h"
#include "reconcile/reconciler.h"

#define BAD_INPUT "BadInput"
#define FINALIZER "wrangler.cattle.io/on-helm-chart-remove" /* which objects from k3s have already */
#define NO_HELM "NoHelm"
#define RETRY_MIN_US INT64_C(2000000)
#define RETRY_MAX_US INT64_C(600000000)
#define STAND_BY_US INT64_C(30000000)
#define LOOK_US INT64_C(30000000) /* for what no watch tells: Helm, or a ConfigMap, that was missing */

static const struct client_resource charts = {"helm.cattle.io", "v1", "helmcharts"};
static const struct client_resource configs = {"helm.cattle.io", "v1", "helmchartconfigs"};

struct helm {
    struct client *client;
    struct event_recorder *events;
    char *data_dir, *node;
    struct reconciler *reconciler; /* all below belongs to its pass */
    /* By the uid of a chart: {"of": the digest that failed, "count", "pause", "until"; "others": until when
     * another node may work; "standBy": until when it may begin}. */
    json_t *delays;
};

/* One chart in one pass. */
struct turn {
    struct helm *h;
    struct helm_input in; /* as it was found */
    json_t *chart;        /* as it is by now */
    json_t *delay;        /* its own */
    bool stands_by;       /* the chart is another node's */
};

static int get_beside(void *arg, const struct client_resource *resource, const char *name, json_t **out,
                      struct err *err)
{
    static const struct reconcile_source secrets[] = {{&kube_secrets, .metadata = true}, {0}};
    struct turn *t = arg;
    struct helm *h = t->h;
    if (resource == &kube_secrets)
        reconciler_watch(h->reconciler, secrets);
    return client_get(h->client, resource, kube_namespace(t->chart), name, out, err);
}

/* ---- writing ---- */

/* Takes the change. Unless `anyway`, it is for the version of the chart that is known here. */
static bool patch(struct turn *t, const char *subresource, json_t *change, bool anyway)
{
    const char *same = anyway ? "uid" : "resourceVersion";
    json_t *changed = NULL;
    struct err err;
    json_object_set(json_object_ensure(change, "metadata"), same, json_at(t->chart, "metadata", same));
    int rc = client_patch(t->h->client, &charts, subresource, kube_namespace(t->chart), kube_name(t->chart),
                          CLIENT_PATCH_MERGE, change, &changed, &err);
    json_decref(change);
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("helm", "%s: %s", kube_name(t->chart), err.message);
    if (rc)
        return false;
    json_decref(t->chart);
    t->chart = changed;
    return true;
}

/* That it is at work, or cannot be, only one node can say of a version; what came of it is told in any case.
 */
static bool report(struct turn *t, const char *reason, const char *message, const char *digest)
{
    json_auto_t *status = helm_status(t->chart, t->h->node, reason, message, digest, clock_wall_us());
    if (json_equal(status, json_at(t->chart, "status")))
        return true;
    log_info("helm", "%s/%s: %s: %s", kube_namespace(t->chart), kube_name(t->chart), reason, message);
    if (!strcmp(reason, BAD_INPUT))
        event_record_kind(t->h->events, "helm.cattle.io/v1", "HelmChart", t->chart, EVENT_WARNING, reason,
                          "%s", message);
    if (!digest)
        json_object_set_new(status, "digest", json_null());
    return patch(t, "status", json_pack("{sO*}", "status", status),
                 strcmp(reason, HELM_AT_WORK) != 0 && strcmp(reason, NO_HELM) != 0);
}

static bool hold(struct turn *t, bool held)
{
    if (kube_has_finalizer(t->chart, FINALIZER) == held)
        return true;
    json_t *list = held ? json_pack("[s]", FINALIZER) : json_array(), *one;
    size_t i;
    json_array_foreach(json_at(t->chart, "metadata", "finalizers"), i, one)
    {
        if (strcmp(json_or_empty_(one), FINALIZER) != 0)
            json_array_append(list, one);
    }
    return patch(t, NULL, json_pack("{s{so}}", "metadata", "finalizers", list), false);
}

/* ---- one chart: each returns when to look at it again ---- */

static int64_t note_failure(struct turn *t)
{
    int64_t pause_us = worker_backoff(json_int_or(0, t->delay, "pause"), RETRY_MIN_US, RETRY_MAX_US);
    json_set_int(t->delay, "count", json_int_or(0, t->delay, "count") + 1);
    json_set_int(t->delay, "pause", pause_us);
    json_set_int(t->delay, "until", clock_mono_us() + pause_us);
    return pause_us;
}

/* After failures of the same plan; 0 or less: it may be tried now. */
static int64_t pause_left(struct turn *t, const struct helm_plan *plan)
{
    const char *of = plan ? plan->digest : "removal";
    if (strcmp(json_str_or_empty(t->delay, "of"), of) != 0) {
        json_object_clear(t->delay);
        json_set_str(t->delay, "of", of);
    }
    if (plan && json_int_or(0, t->delay, "count") > json_int_or(INT64_MAX, t->chart, "spec", "backOffLimit"))
        return RECONCILE_NEVER;
    return json_int_or(0, t->delay, "until") - clock_mono_us();
}

/* A chart may become this node's while another is at work on it. That one has its time, as long as it lives.
 */
static int64_t others_time_left(struct turn *t)
{
    const char *node = json_str_or_empty(t->chart, "status", "node");
    if (strcmp(json_str_or_empty(kube_condition(t->chart, "Ready"), "reason"), HELM_AT_WORK) != 0 ||
        !strcmp(node, t->h->node) || client_liveness(t->h->client, node) != CLIENT_LIVE) {
        json_object_del(t->delay, "others");
        return 0;
    }
    if (!json_at(t->delay, "others"))
        json_set_int(t->delay, "others", clock_mono_us() + HELM_STEPS * helm_timeout_us(t->chart));
    return json_int_or(0, t->delay, "others") - clock_mono_us();
}

/* Nothing tells that a node has `--disable helm`, but that it leaves undone what is due. */
static int64_t stand_by_left(struct turn *t, bool due)
{
    if (!t->stands_by || !due) {
        json_object_del(t->delay, "standBy");
        return 0;
    }
    if (!json_at(t->delay, "standBy"))
        json_set_int(t->delay, "standBy", clock_mono_us() + STAND_BY_US);
    return json_int_or(0, t->delay, "standBy") - clock_mono_us();
}

/* plan NULL: the release is to go. */
static int64_t carry_out(struct turn *t, const struct helm_plan *plan)
{
    struct err err;
    int64_t pause_us = pause_left(t, plan), others_us = others_time_left(t);
    if (pause_us > 0 || others_us > 0)
        return pause_us > others_us ? pause_us : others_us;
    mem_auto char *program = subprocess_find("helm");
    if (!program) {
        mem_auto char *message = mem_printf("node %s has no `helm` binary: install katena's package, which "
                                            "includes it, or put it on the PATH",
                                            t->h->node);
        report(t, NO_HELM, message, NULL);
        return LOOK_US;
    }
    if ((plan && !hold(t, true)) || !report(t, HELM_AT_WORK, "Helm is running", NULL))
        return RETRY_MIN_US;
    helm_records_migrate(t->h->client, t->chart);
    int rc = helm_release(program, &t->in, plan, reconciler_stop_fd(t->h->reconciler), &err);
    if (rc && !*reconciler_stopping(t->h->reconciler))
        report(t, plan ? "InstallFailed" : "UninstallFailed", err.message, NULL);
    bool done = !rc && (plan ? report(t, HELM_DEPLOYED, "the release matches the HelmChart", plan->digest)
                             : hold(t, false));
    return done ? RECONCILE_NEVER : note_failure(t);
}

static int64_t deploy(struct turn *t)
{
    json_auto_t *config = NULL;
    struct helm_plan plan = {.files = NULL};
    struct err err;
    int64_t again_us = RECONCILE_NEVER;
    int rc = get_beside(t, &configs, kube_name(t->chart), &config, &err);
    t->in.config = config;
    if (!rc || rc == ERR_NOT_FOUND)
        rc = helm_plan_make(&plan, &t->in, &err);
    bool due = rc || strcmp(plan.digest, json_str_or_empty(t->chart, "status", "digest")) != 0;
    int64_t wait_us = stand_by_left(t, due);
    if (wait_us > 0) {
        again_us = wait_us;
    } else if (rc) {
        report(t, BAD_INPUT, err.message, NULL);
        again_us = LOOK_US;
    } else if (due) {
        again_us = carry_out(t, &plan);
    }
    helm_plan_free(&plan);
    return again_us;
}

static int64_t uninstall(struct turn *t)
{
    int64_t wait_us = stand_by_left(t, true);
    return wait_us > 0 ? wait_us : carry_out(t, NULL);
}

static int64_t take_turn(struct helm *h, json_t *chart, json_t *delay, bool stands_by)
{
    struct turn t = {.h = h, .chart = json_incref(chart), .delay = delay, .stands_by = stands_by};
    t.in = (struct helm_input){.chart = chart, .data_dir = h->data_dir, .get = get_beside, .arg = &t};
    int64_t again_us = !kube_deleting(chart)                  ? deploy(&t)
                       : kube_has_finalizer(chart, FINALIZER) ? uninstall(&t)
                                                              : RECONCILE_NEVER;
    json_decref(t.chart);
    return again_us;
}

/* ---- passes ---- */

/* A node without Helm says so of its charts. Then any node that has it may begin, and keeps the chart while
 * it lives. */
static bool is_for_this_node(struct helm *h, const json_t *chart)
{
    const char *last = json_str_or_empty(chart, "status", "node");
    bool offered = !strcmp(json_str_or_empty(kube_condition(chart, "Ready"), "reason"), NO_HELM);
    char key[KUBE_KEY_MAX];
    kube_key(key, chart);
    if (!strcmp(last, h->node))
        return true;
    mem_auto char *program = subprocess_find("helm");
    if (!client_owns(h->client, &charts, key, strlen(key)))
        return offered && program;
    return program || offered || client_liveness(h->client, last) != CLIENT_LIVE;
}

/* Not while a live node is at work on this version of the chart, or has failed at it. */
static bool may_stand_in(struct helm *h, const json_t *chart)
{
    const json_t *ready = kube_condition(chart, "Ready");
    mem_auto char *program = subprocess_find("helm");
    return program &&
           (!strcmp(json_str_or_empty(ready, "reason"), HELM_DEPLOYED) ||
            json_int_or(0, ready, "observedGeneration") != json_int_or(0, chart, "metadata", "generation") ||
            client_liveness(h->client, json_str_or_empty(chart, "status", "node")) != CLIENT_LIVE);
}

/* Helm would fail, and use up the chart's attempts. */
static bool is_read_only(struct helm *h, const json_t *chart)
{
    const char *target = json_str_or_empty(chart, "spec", "targetNamespace");
    return minority_is_read_only(h->client, kube_namespace(chart)) ||
           (*target && minority_is_read_only(h->client, target));
}

static int64_t run_pass(void *arg)
{
    struct helm *h = arg;
    json_auto_t *all = NULL;
    struct err err;
    if (client_list(h->client, &charts, NULL, NULL, NULL, &all, &err)) {
        log_warn("helm", "%s", err.message);
        return LOOK_US;
    }
    json_auto_t *before = h->delays;
    int64_t next_us = RECONCILE_NEVER;
    h->delays = json_object();
    for (size_t i = 0; i < json_array_size(all) && !*reconciler_stopping(h->reconciler); i++) {
        json_t *chart = json_array_get(all, i);
        bool stands_by = !is_for_this_node(h, chart);
        quarantine_auto struct quarantine_mark mark =
            quarantine_begin(&(struct quarantine_work){"Helm controller", &charts, .object = chart});
        if (mark.refused || is_read_only(h, chart) || (stands_by && !may_stand_in(h, chart)))
            continue;
        json_t *delay = json_incref(json_at(before, kube_uid(chart))) ?: json_object();
        int64_t again_us = take_turn(h, chart, delay, stands_by);
        json_object_set_new(h->delays, kube_uid(chart), delay);
        next_us = again_us < next_us ? again_us : next_us;
    }
    return next_us;
}

/* Charts may have objects of any kind, so it acts as an administrator. */
static void *start(const struct node_env *env)
{
    static const struct reconcile_source sources[] = {
        {&charts, .metadata = true}, {&configs, .metadata = true}, {0}};
    struct helm *h = mem_zalloc(sizeof(*h));
    h->client = node_env_client(env, HELM_USER, RIGHTS_OF_ADMIN);
    h->events = event_recorder_new(h->client, "helm-controller", env->node_name);
    h->data_dir = mem_strdup(env->data_dir);
    h->node = mem_strdup(env->node_name);
    h->reconciler = reconciler_new(
        &(struct reconciler_options){"helm", h->client, .arg = h, .pass = run_pass, .gate = GATE_ALL});
    reconciler_watch(h->reconciler, sources);
    reconciler_follow_members(h->reconciler, NULL);
    return h;
}

static void stop(void *state)
{
    struct helm *h = state;
    reconciler_free(h->reconciler);
    event_recorder_free(h->events);
    json_decref(h->delays);
    free(h->data_dir);
    free(h->node);
    free(h);
}

const struct node_component helm_component = {.start = start, .stop = stop};
