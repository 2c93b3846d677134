/* See node_follow.h. */
#include "node/node_follow.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/kubeconfig.h"
#include "codec/json.h"
#include "context/pod_range_settings.h"
#include "context/internal_object.h"
#include "helpers/agent_protocol.h"
#include "node/node_agent.h"
#include "pki/client_cert.h"
#include "request/revocations.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define ANSWER_US (2 * SECOND_US) /* for the command that has added a range */
#define SPREAD_US (30 * SECOND_US)
#define RETRY_US (10 * SECOND_US)

static void wake_in(const struct node *node, int64_t us)
{
    const struct itimerspec when = {.it_value = {us / SECOND_US, us % SECOND_US * 1000}};
    timerfd_settime(node->follow_fd, 0, &when, NULL);
}

void node_follow_wake(void *node)
{
    wake_in(node, 1);
}

static void on_block(void *node, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    (void)height;
    (void)head_rv;
    for (size_t i = 0; i < count; i++)
        if (internal_object_is_key(&changes[i].object.key, INTERNAL_POD_RANGES) ||
            internal_object_is_key(&changes[i].object.key, INTERNAL_REVOCATIONS))
            node_follow_wake(node);
}

void node_follow_start(struct node *node)
{
    node->follow_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (node->agent)
        return;
    ledger_subscribe(node->ledger, on_block, node);
    node->pod_ranges = pod_ranges_load(node->ledger, node->cluster_cidr);
}

void node_follow_free(struct node *node)
{
    if (node->pod_ranges)
        close(node->follow_fd);
    free(node->pod_ranges);
}

/* Servers restart in turn, so that the quorum stays, and agents at random times. */
static int64_t restart_delay_us(const struct node *node)
{
    if (node->agent)
        return rand_below(SPREAD_US);
    mem_auto struct registry_validator *members = NULL;
    int64_t count = (int64_t)node_load_members(node->ledger, &members), place = 0;
    while (place < count && strcmp(members[place].name, node->name) != 0)
        place++;
    return ANSWER_US + place * SPREAD_US / MAX(count, 1);
}

static char *current_pod_ranges(const struct node *node)
{
    if (!node->agent)
        return pod_ranges_load(node->ledger, node->cluster_cidr);
    json_auto_t *state = uplink_state(node->agent->uplink);
    return mem_strdup(json_str_or_empty(state, "podRanges"));
}

/* Ranges are only appended, so a shorter list is that of a server or branch that is behind. */
static bool has_other_pod_ranges(struct node *node)
{
    mem_auto char *ranges = current_pod_ranges(node);
    int64_t now_us = clock_mono_us();
    if (!strncmp(ranges, node->pod_ranges, strlen(ranges))) {
        node->follow_due_us = 0;
        return false;
    }
    node->follow_due_us = node->follow_due_us ?: now_us + restart_delay_us(node);
    if (now_us < node->follow_due_us) {
        wake_in(node, node->follow_due_us - now_us);
        return false;
    }
    log_info("node", "restarting with the pod ranges %s", ranges);
    return true;
}

static bool reissue(struct node *node, const char *server_url)
{
    mem_auto char *next = mem_printf("%s.new", node->kubeconfig);
    struct err err;
    int rc = pki_write_kubeconfig(node->pki, next, server_url, node->options.kubeconfig_name, &err);
    if (!rc && rename(next, node->kubeconfig) != 0)
        rc = err_set_errno(&err, "cannot rename %s", next);
    if (rc) {
        log_warn("node", "cannot replace the revoked kubeconfig: %s", err.message);
        wake_in(node, RETRY_US);
    } else {
        log_info("node", "the certificate in %s was revoked: restarting with a new one", node->kubeconfig);
    }
    return !rc;
}

/* The restart then updates the copy of --write-kubeconfig. */
static bool replace_revoked_kubeconfig(struct node *node)
{
    buf_auto struct buf text = BUF_INIT;
    struct kubeconfig config;
    struct client_cert cert;
    struct err err;
    if (!revocations_exist(node->api) || file_read(&text, node->kubeconfig, NULL))
        return false;
    bool replaced =
        !kubeconfig_read(&config, &(struct kubeconfig_source){node->kubeconfig, buf_str(&text), text.len}, 1,
                         &err) &&
        !client_cert_read(&cert, config.cert_data ?: "", NULL, &err) &&
        revocations_has(node->api, cert.serial) && reissue(node, config.server);
    kubeconfig_free(&config);
    return replaced;
}

bool node_follow_is_outdated(struct node *node)
{
    uint64_t expirations;
    (void)!read(node->follow_fd, &expirations, sizeof(expirations));
    if (!node_has_all_features(node) && node_agent_level(node) >= AGENT_FEATURES_LEVEL) {
        log_info("node", "restarting with the features of the cluster's new level");
        return true;
    }
    json_auto_t *state = node->agent ? uplink_state(node->agent->uplink) : NULL;
    if (state && json_bool_at(state, "wireguard") != node->agent->server_encrypts) {
        log_info("node", "restarting with the flannel-backend of the server");
        return true;
    }
    return has_other_pod_ranges(node) || (!node->agent && replace_revoked_kubeconfig(node));
}
