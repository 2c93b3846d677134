/* See alerts.h. It looks by the clock: nothing announces that a disk fills or a certificate ends. */
#include "alert/alerts.h"

#include "alert/alert_plan.h"
#include "alert/send.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "request/local.h"
#include "trouble/survey.h"

#define RECORD_NAMESPACE "kube-system"
#define RECORD_NAME "katena-alerts"
#define AFTER_US INT64_C(60000000)
#define LOOK_MAX_US INT64_C(15000000)
#define AGING_US INT64_C(300000000) /* objects that have not changed are judged again after this */
#define OWED_MAX 32
#define RETRY_MAX_US INT64_C(300000000)

struct alerts {
    struct api_server *server;
    struct alert_options options;
    struct client *client;
    struct worker worker;
    json_t *since;            /* of alert_plan */
    json_t *unrecorded;       /* told, but not in the record yet: the disk may be full */
    json_t *of_objects;       /* their troubles, … */
    uint8_t head[TX_ID_SIZE]; /* … at this block … */
    int64_t judged_us;        /* … and time */
    int64_t retry_us;
    json_t *owed; /* by receiver: messages that others have got */
    int64_t delivered_us, owed_pause_us;
};

static json_t *find_troubles(struct alerts *alerts)
{
    struct ledger_state state;
    ledger_state(alerts->server->ledger, &state);
    if (memcmp(alerts->head, state.head_hash, TX_ID_SIZE) != 0 ||
        clock_mono_us() - alerts->judged_us > AGING_US) {
        json_object_clear(alerts->of_objects);
        survey_objects(&(struct sight){alerts->server, NULL}, "", alerts->of_objects, NULL);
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
        log_debug("alerts", "what was told is not recorded yet: %s", err.message);
    else
        json_object_clear(alerts->unrecorded);
}

/* Sends what a receiver is owed, in order. Returns whether it has got all. */
static bool deliver(struct alerts *alerts, const char *receiver)
{
    json_t *owed = json_object_get(alerts->owed, receiver);
    struct err err;
    while (json_array_size(owed) && !atomic_load(&alerts->worker.stopping)) {
        if (alert_send(&alerts->options, receiver, json_array_get(owed, 0), &err)) {
            log_warn("alerts", "cannot tell %s", err.message);
            break;
        }
        json_array_remove(owed, 0);
    }
    return !json_array_size(owed);
}

/* Whether some receiver has got it; then the others are owed it. Else another node may have more luck. */
static bool tell(struct alerts *alerts, json_t *message)
{
    const char *receiver;
    json_t *owed;
    bool told = false;
    json_object_foreach(alerts->owed, receiver, owed)
    {
        if (json_array_size(owed) == OWED_MAX)
            json_array_remove(owed, 0);
        json_array_append(owed, message);
        told |= deliver(alerts, receiver);
    }
    if (told)
        log_info("alerts", "told: %s", json_str_or_empty(message, "title"));
    else
        json_object_foreach(alerts->owed, receiver, owed) json_array_remove(owed, json_array_size(owed) - 1);
    return told;
}

static void deliver_again(struct alerts *alerts, int64_t look_us)
{
    bool all = true;
    if (clock_mono_us() < alerts->delivered_us + alerts->owed_pause_us)
        return;
    for (size_t i = 0; i < alerts->options.receiver_count; i++)
        all &= deliver(alerts, alerts->options.receivers[i]);
    alerts->delivered_us = clock_mono_us();
    alerts->owed_pause_us = all ? 0 : worker_backoff(alerts->owed_pause_us, look_us, RETRY_MAX_US);
}

static int64_t pass(void *arg)
{
    struct alerts *alerts = arg;
    int64_t after_us = alerts->options.after_us ?: AFTER_US;
    int64_t look_us = after_us / 2 < LOOK_MAX_US ? after_us / 2 : LOOK_MAX_US;
    if (!client_settled(alerts->client))
        return look_us;
    json_auto_t *found = find_troubles(alerts), *members = find_members(alerts), *told = read_told(alerts);
    const struct alert_facts facts = {
        alerts->server->node_name, members, found, told, after_us, clock_mono_us()};
    json_auto_t *plan = told ? alert_plan(&facts, alerts->since) : NULL;
    bool failed = plan && !tell(alerts, json_object_get(plan, "message"));
    if (plan && !failed)
        json_object_update(alerts->unrecorded, json_object_get(plan, "record"));
    if (json_object_size(alerts->unrecorded))
        write_told(alerts);
    if (!plan)
        deliver_again(alerts, look_us);
    alerts->retry_us = failed ? worker_backoff(alerts->retry_us, look_us, RETRY_MAX_US) : 0;
    return alerts->retry_us ?: look_us;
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
                              .owed = json_object(),
                              .unrecorded = json_object(),
                              .of_objects = json_object()};
    for (size_t i = 0; i < options->receiver_count; i++)
        json_object_set_new_nocheck(alerts->owed, options->receivers[i], json_array());
    worker_init(&alerts->worker, pass, alerts);
    worker_start(&alerts->worker, "alerts");
    return alerts;
}

void alerts_stop(struct alerts *alerts)
{
    if (!alerts)
        return;
    worker_stop(&alerts->worker);
    worker_free(&alerts->worker);
    api_local_client_free(alerts->client);
    json_decref(alerts->since);
    json_decref(alerts->owed);
    json_decref(alerts->unrecorded);
    json_decref(alerts->of_objects);
    free(alerts);
}
