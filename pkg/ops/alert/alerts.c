/* See alerts.h. It checks periodically: no event announces that a disk fills up or a certificate expires. */
#include "alert/alerts.h"

#include "alert/alert_plan.h"
#include "alert/outbox.h"
#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "diagnosis/diagnosis.h"
#include "health/survey.h"
#include "reconcile/reconciler.h"
#include "request/local.h"

#include <sys/param.h>

#define RECORD_NAMESPACE "kube-system"
#define RECORD_NAME "katena-alerts"
#define AFTER_US INT64_C(60000000)
#define LOOK_MAX_US INT64_C(15000000)
#define AGING_US INT64_C(300000000) /* objects that have not changed are judged again after this */
#define STARTING_AGING_US INT64_C(30000000)
#define LIMIT_MIN_US INT64_C(30000000)
#define LIMIT_MAX_US INT64_C(300000000)
#define RETRY_MAX_US INT64_C(300000000)

struct alerts {
    struct api_server *server;
    struct alert_options options;
    struct client *client;
    struct reconciler *reconciler;
    json_t *since;            /* of alert_plan */
    json_t *unrecorded;       /* told, but not in the record yet: the disk may be full */
    json_t *explained;        /* the alerts that were due in the last pass, by id */
    json_t *of_objects;       /* their troubles, … */
    uint8_t head[TX_ID_SIZE]; /* … at this block … */
    int64_t judged_us;        /* … and time */
    bool starting;            /* some object was not well, and may become a trouble by its age */
    int64_t look_us;
    struct outbox *outbox;
    struct deadline *deadline; /* for a pass that leaves nothing unsent, … */
    int64_t limit_us;          /* … this long after the last such one */
};

static bool all_are_well(json_t *counts)
{
    const char *resource;
    const json_t *count;
    json_object_foreach(counts, resource, count)
    {
        if (json_int_or(0, count, "well") < json_int_or(0, count, "all"))
            return false;
    }
    return true;
}

static json_t *find_problems(struct alerts *alerts)
{
    struct ledger_state state;
    ledger_state(api_ledger(alerts->server), &state);
    if (memcmp(alerts->head, state.head_hash, TX_ID_SIZE) != 0 ||
        clock_mono_us() - alerts->judged_us > (alerts->starting ? STARTING_AGING_US : AGING_US)) {
        json_auto_t *counts = json_object();
        json_object_clear(alerts->of_objects);
        survey_objects(&(struct visible_objects){alerts->server, NULL}, "", alerts->of_objects, counts);
        alerts->starting = !all_are_well(counts);
        memcpy(alerts->head, state.head_hash, TX_ID_SIZE);
        alerts->judged_us = clock_mono_us();
    }
    json_t *found = json_deep_copy(alerts->of_objects);
    survey_node(alerts->server, found);
    return found;
}

static json_t *find_members(struct alerts *alerts)
{
    json_auto_t *list = nodes_list(alerts->server);
    json_t *members = json_object(), *node;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, node)
        json_object_set(members, json_str_or_empty(node, "name"), json_object_get(node, "live"));
    return members;
}

/* The record is made before it is needed: in a cut both sides would make one, and one of them would lose. */
static json_t *read_told(struct alerts *alerts)
{
    json_auto_t *record = NULL;
    struct err err;
    int rc = client_get(alerts->client, &kube_configmaps, RECORD_NAMESPACE, RECORD_NAME, &record, &err);
    if (rc == ERR_NOT_FOUND) {
        record = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "v1", "kind", "ConfigMap", "metadata", "name",
                           RECORD_NAME);
        client_create(alerts->client, &kube_configmaps, RECORD_NAMESPACE, record, NULL, &err);
    } else if (rc) {
        return NULL;
    }
    json_t *told = json_object_ensure(record, "data"), *entry;
    const char *id;
    json_object_foreach(alerts->unrecorded, id, entry)
    {
        if (json_is_null(entry))
            json_object_del(told, id);
        else
            json_object_set(told, id, entry);
    }
    return json_incref(told);
}

static void write_told(struct alerts *alerts)
{
    json_auto_t *patch = json_pack("{s:o}", "data", json_deep_copy(alerts->unrecorded));
    struct err err;
    if (client_patch(alerts->client, &kube_configmaps, NULL, RECORD_NAMESPACE, RECORD_NAME,
                     CLIENT_PATCH_MERGE, patch, NULL, &err))
        log_debug("alerts", "cannot record the sent alerts yet: %s", err.message);
    else
        json_object_clear(alerts->unrecorded);
}

/* A diagnosis reads the whole cluster, so an alert that stays due keeps its first one. */
static void explain(struct alerts *alerts, json_t *due)
{
    json_auto_t *earlier = alerts->explained, *fresh = json_array();
    json_t *alert;
    size_t i;
    alerts->explained = json_object();
    json_array_foreach(due, i, alert)
    {
        const char *id = json_str_or_empty(alert, "id");
        if (json_equal(json_at(earlier, id, "status"), json_at(alert, "status")))
            json_object_set(alert, "diagnosis", json_at(earlier, id, "diagnosis"));
        else
            json_array_append(fresh, alert);
        json_object_set(alerts->explained, id, alert);
    }
    diagnosis_explain_problems(alerts->server, fresh);
}

static int64_t pass(void *arg)
{
    struct alerts *alerts = arg;
    if (!merge_gate_is_open(alerts->client, GATE_ACT, GATE_LOCAL))
        return alerts->look_us;
    json_auto_t *found = find_problems(alerts), *members = find_members(alerts), *told = read_told(alerts);
    const struct alert_facts facts = {
        api_node_name(alerts->server), members, found, told, alerts->options.after_us, clock_mono_us(),
        alerts->options.ignored};
    json_auto_t *plan = told ? alert_plan(&facts, alerts->since) : NULL;
    json_t *due = json_object_get(plan, "alerts");
    explain(alerts, due);
    int rc = due ? outbox_send(alerts->outbox, due) : 0;
    if (due && !rc) {
        log_info(
            "alerts", "alert sent: %s%s%s",
            strcmp(json_str_or_empty(json_array_get(due, 0), "status"), "resolved") != 0 ? "" : "Resolved: ",
            json_str_or_empty(json_array_get(due, 0), "title"), json_array_size(due) > 1 ? ", and more" : "");
        json_object_update(alerts->unrecorded, json_object_get(plan, "record"));
    }
    if (json_object_size(alerts->unrecorded))
        write_told(alerts);
    bool failed = rc == ERR_UNAVAILABLE; /* what was rejected is not sent again, and costs nothing to offer */
    if (told && !failed)
        deadline_set(alerts->deadline, clock_mono_us() + alerts->limit_us);
    return failed ? RECONCILE_FAILED : alerts->look_us;
}

struct alerts *alerts_start(struct api_server *server, const struct alert_options *options)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    if (!options->receiver_count)
        return NULL;
    struct alerts *alerts = mem_alloc(sizeof(*alerts));
    *alerts = (struct alerts){.server = server,
                              .options = *options,
                              .client = api_local_client(server, "system:katena:alerts", groups, 2),
                              .since = json_object(),
                              .unrecorded = json_object(),
                              .of_objects = json_object()};
    int64_t after_us = alerts->options.after_us = options->after_us ?: AFTER_US;
    alerts->look_us = MIN(after_us / 2, LOOK_MAX_US);
    alerts->limit_us = MAX(MIN(5 * after_us, LIMIT_MAX_US), LIMIT_MIN_US);
    alerts->deadline = deadline_new(ALERT_TASK, NULL, NULL, NULL);
    deadline_set(alerts->deadline, clock_mono_us() + alerts->limit_us);
    alerts->outbox = outbox_start(&alerts->options, api_node_name(server), alerts->look_us, alerts->limit_us);
    alerts->reconciler = reconciler_new(&(struct reconciler_options){
        "alerts", alerts->client, .arg = alerts, .pass = pass, .backoff_min_us = alerts->look_us,
        .backoff_max_us = RETRY_MAX_US, .resident = true});
    reconciler_wake(alerts->reconciler);
    return alerts;
}

void alerts_stop(struct alerts *alerts)
{
    if (!alerts)
        return;
    outbox_interrupt(alerts->outbox);
    reconciler_free(alerts->reconciler);
    outbox_free(alerts->outbox);
    deadline_free(alerts->deadline);
    api_local_client_free(alerts->client);
    json_decref(alerts->since);
    json_decref(alerts->explained);
    json_decref(alerts->unrecorded);
    json_decref(alerts->of_objects);
    free(alerts);
}
