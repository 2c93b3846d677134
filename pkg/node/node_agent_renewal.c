/* Renews an agent's certificate: when that is due, after a rejection, and when the servers are others. */
#include "node/node_agent.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/json.h"

#define LOOK_US INT64_C(600000000) /* the clock may be set meanwhile */
#define BACKOFF_MIN_US INT64_C(1000000)
#define BACKOFF_MAX_US INT64_C(120000000)

static bool is_due(const struct node *node)
{
    struct agent_credentials credentials = {0};
    struct err err;
    if (agent_credentials_load(&credentials, node->data_dir, &err))
        return false;
    bool due = clock_wall_us() / 1000000 >= credentials.renew_s;
    agent_credentials_free(&credentials);
    return due;
}

/* One server at a time, so that a stop need not wait for all. */
static int renew(const struct node *node, struct err *err)
{
    json_auto_t *urls = uplink_urls(node->agent->uplink);
    struct agent_join_options options = {.data_dir = node->data_dir, .token = node->options.token};
    int rc = err_set(err, ERR_UNAVAILABLE, "no server is known");
    for (size_t i = 0; rc && rc != ERR_UNAUTHORIZED && i < json_array_size(urls) && !node->agent->stopping;
         i++) {
        options.servers = json_string_value(json_array_get(urls, i));
        rc = agent_renew(&options, err);
    }
    return rc;
}

int64_t node_agent_renew(void *arg)
{
    struct node *node = arg;
    struct node_agent *a = node->agent;
    json_auto_t *state = uplink_state(a->uplink);
    json_t *servers = json_at(state, "urls");
    struct err err;
    if (node_outcome(node) == NODE_REMOVED)
        return WORKER_NEVER;
    int64_t wait_us = a->renew_after_us - clock_mono_us();
    a->servers = a->servers ?: json_incref(servers);
    if (!a->rejected && (!servers || json_equal(servers, a->servers)) && !is_due(node))
        return LOOK_US;
    if (wait_us > 0)
        return wait_us;
    int rc = renew(node, &err);
    a->rejected = false;
    a->backoff_us =
        worker_backoff(-wait_us > BACKOFF_MAX_US ? 0 : a->backoff_us, BACKOFF_MIN_US, BACKOFF_MAX_US);
    a->renew_after_us = clock_mono_us() + a->backoff_us;
    if (rc == ERR_UNAUTHORIZED) {
        log_error("agent", NODE_AGENT_REMOVED, node->data_dir);
        node_agent_end(node, NODE_REMOVED);
        return WORKER_NEVER;
    }
    if (rc) {
        log_warn("agent", "cannot renew the certificate: %s", err.message);
    } else {
        json_decref(a->servers);
        a->servers = json_incref(servers);
    }
    return a->backoff_us;
}
