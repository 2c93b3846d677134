/* See agent_admit.h. */
#include "cluster/agent_admit.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "cluster/agent_confirm.h"
#include "cluster/join_admit.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "context/agent_identity.h"
#include "context/cluster_keys.h"
#include "context/internal_object.h"
#include "context/partition.h"
#include "context/partition_config.h"
#include "context/pod_range_settings.h"
#include "kubelet/node/pod_network.h"
#include "pki/client_key.h"
#include "pki/join_secret.h"
#include "pki/rotation.h"
#include "request/local.h"
#include "context/feature_level.h"

#include <string.h>

#define RENEWAL_COST_US 5000000

struct admission {
    struct api_server *server;
    struct rate_limit *renewals;
    struct client *client;
    struct agent_join_request request;
    char key[2 * TX_KEY_SIZE + 1];
    json_t *node; /* that has the agent's name; NULL: none */
};

static int read_node(struct admission *a, struct err *err)
{
    json_decref(a->node);
    a->node = NULL;
    int code = client_get(a->client, &kube_nodes, NULL, a->request.name, &a->node, err);
    return code == ERR_NOT_FOUND ? 0 : code;
}

static bool is_registered(const struct admission *a)
{
    const struct state_store_ops *ops = ledger_store_ops(a->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(a->server->ledger));
    bool member = agent_name_is_member(a->server, snapshot, a->request.name);
    ops->snapshot_end(snapshot);
    return !member && !strcmp(kube_annotation(a->node, AGENT_KEY) ?: "", a->key) && !kube_deleting(a->node);
}

/* Whether no other side of a partition can know better which agents there are. */
static bool is_current(const struct admission *a)
{
    struct partition_view view;
    api_partition_view(a->server, NULL, &view);
    return view.quorum && merge_gate_is_open(a->client, GATE_ACT, GATE_ALL);
}

static int64_t head_rv(struct ledger *ledger)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    uint64_t rv = ops->snapshot_rv(snapshot);
    ops->snapshot_end(snapshot);
    return (int64_t)rv;
}

/* ---- joining ---- */

/* A new node would get the Secrets of the pods that an earlier one has left. */
static int check_name(const struct admission *a, struct err *err)
{
    const char *name = a->request.name;
    if (a->node || !strcmp(name, a->server->node_name) ||
        client_liveness(a->client, name) != CLIENT_LIVENESS_UNKNOWN)
        return err_set(
            err, ERR_EXISTS,
            "the cluster already has another node \"%s\". Choose another name with --node-name, or, "
            "if that node is permanently gone, remove it first: katena node remove %s",
            name, name);
    mem_auto char *selector = mem_printf("spec.nodeName=%s", name);
    json_auto_t *pods = NULL;
    int code = client_list(a->client, &kube_pods, NULL, NULL, selector, &pods, err);
    for (size_t i = 0; !code && i < json_array_size(pods); i++)
        if (json_at(json_array_get(pods, i), "status", "startTime"))
            code = err_set(err, ERR_TOO_MANY,
                           "pods of an earlier node \"%s\" are not deleted yet; this agent waits until then. "
                           "See: kubectl get pods -A --field-selector %s",
                           name, selector);
    return code;
}

/* Applies lists that may be empty. */
static int apply(json_t *node, const char *labels, const char *taints, struct err *err)
{
    const struct registration wanted = {*labels ? labels : NULL, *taints ? taints : NULL};
    if (wanted.labels && registration_check_labels(labels, err))
        return err_wrap(err, "--node-label");
    if (wanted.taints && registration_check_taints(taints, err))
        return err_wrap(err, "--node-taint");
    registration_set(node, &wanted);
    return 0;
}

/* The agent's own options may add taints, but only repeat the labels of a token for agents. That its link is
 * metered, it knows best. With any other token it could join as a server, so it chooses its labels. */
static int describe_node(const struct admission *a, const json_t *token, json_t *node, struct err *err)
{
    const json_t *approved = join_secret_is_for_agents(token) ? token : NULL;
    mem_auto char *labels = join_secret_field(approved, JOIN_TOKEN_LABELS);
    mem_auto char *taints = join_secret_field(approved, JOIN_TOKEN_TAINTS);
    json_auto_t *wanted = json_object();
    if (apply(wanted, a->request.labels, "", err) ||
        apply(node, approved ? "" : a->request.labels, a->request.taints, err) ||
        apply(node, labels, taints, err))
        return err->code;
    json_t *metadata = json_object_ensure(node, "metadata"), *value;
    const char *key, *metered = kube_label(wanted, METERED_LABEL);
    if (metered && !kube_label(node, METERED_LABEL))
        json_set_str(json_object_ensure(metadata, "labels"), METERED_LABEL, metered);
    json_object_foreach(json_at(wanted, "metadata", "labels"), key, value)
    {
        if (!json_equal(value, json_at(node, "metadata", "labels", key)))
            return err_set(err, ERR_FORBIDDEN,
                           "an agent cannot label itself. Remove --node-label, or use a token that has the "
                           "label: katena token create --agent --node-label %s=%s",
                           key, json_string_value(value));
    }
    json_set_str(metadata, "name", a->request.name);
    json_set_str(json_object_ensure(metadata, "labels"), "kubernetes.io/hostname", a->request.name);
    json_object_set_new(metadata, "annotations",
                        json_pack("{ss ss}", AGENT_KEY, a->key, AGENT_TOKEN, a->request.token.id));
    return 0;
}

/* In a cluster that an earlier release has created, the administrator opts in. */
static void allow_load_balancers(const struct admission *a, json_t *node)
{
    json_auto_t *settings = internal_object_get(a->server->ledger, PARTITION_SETTINGS,
                                                PARTITION_SETTINGS_NAME, (uint8_t[TX_ID_SIZE]){0});
    if (json_bool_at(settings, "agentLoadBalancers") && !kube_label(node, AGENT_ALLOW_LOAD_BALANCER))
        json_set_str(json_at(node, "metadata", "labels"), AGENT_ALLOW_LOAD_BALANCER, "true");
}

static int create_node(struct admission *a, json_t *token, struct err *err)
{
    json_auto_t *node = json_object();
    mem_auto char *user = mem_printf("%s/%s", a->key, a->request.name);
    if (check_name(a, err) || describe_node(a, token, node, err) ||
        join_admit_claim_token(a->client, token, user, err))
        return err->code;
    allow_load_balancers(a, node);
    return client_create(a->client, &kube_nodes, NULL, node, &a->node, err);
}

/* Each step finds what an interrupted join has done. */
static int join(struct admission *a, json_t *token, struct err *err)
{
    char network[POD_NETWORK_MAX];
    if (!is_current(a)) /* two sides could give away one name or pod CIDR */
        return err_set(err, ERR_UNAVAILABLE,
                       "%s has no quorum, so no agent can join there; see `katena node list`",
                       a->server->node_name);
    if (feature_level_require(a->server, PROGRAM_LEVEL_AGENTS, "an agent", err))
        return err->code = ERR_UNAVAILABLE; /* so that the agent waits */
    if (read_node(a, err) || (!is_registered(a) && create_node(a, token, err)))
        return err->code;
    if (json_at(a->node, "spec", "podCIDR"))
        return 0;
    mem_auto char *ranges = pod_ranges_load(a->server->ledger, a->server->cluster_cidr);
    return pod_network_claim(network, a->client, a->request.name, ranges, &(struct registration){0}, err);
}

/* ---- renewing ---- */

/* An agent stops its pods when it learns of its removal, so that has to be certain. */
static int check_registered(struct admission *a, struct err *err)
{
    bool certain = is_current(a) && head_rv(a->server->ledger) >= a->request.joined_rv;
    int code = read_node(a, err);
    if (code || is_registered(a))
        return code;
    if (certain && is_current(a))
        return err_set(err, ERR_GONE, "the agent \"%s\" was removed from the cluster", a->request.name);
    return err_set(err, ERR_UNAVAILABLE, "%s does not know the agent \"%s\", but has no quorum or is behind",
                   a->server->node_name, a->request.name);
}

/* A renewal may cause a request to each of the servers that the agent knows. */
static int charge_renewal(const struct admission *a, struct err *err)
{
    if (rate_limit_charge(a->renewals, a->request.name, RENEWAL_COST_US, 0, clock_mono_us()) < 0)
        return err_set(err, ERR_TOO_MANY, "the agent \"%s\" renews too often: try again later",
                       a->request.name);
    return 0;
}

/* ---- both ---- */

static int respond(const struct admission *a, struct buf *out, struct err *err)
{
    const struct agent_join_request *request = &a->request;
    mem_auto char *user = mem_printf(AGENT_USER_PREFIX "%s", request->name), *cert = NULL;
    mem_auto char *uid = mem_printf(AGENT_UID_GROUP_PREFIX "%s", kube_uid(a->node));
    const char *const groups[] = {AGENTS_GROUP, uid};
    struct agent_trust trust;
    if (client_key_certify(a->server->pki, request->certificate_key, user, groups, 2, &cert, err) ||
        agent_confirm_current(a->server, &trust, err))
        return err->code;
    /* During an overlap its token may name a former CA. It gets the current one at its next renewal. */
    if (*request->token.id && pki_trusted_ca_by_hash(a->server->pki, request->token.ca_hash))
        memcpy(trust.ca_hash, request->token.ca_hash, PKI_HASH_SIZE);
    json_auto_t *response = json_pack("{ss so}", "certificate", cert, "trust", agent_trust_encode(&trust));
    if (*request->token.id)
        json_set_int(response, "joined", head_rv(a->server->ledger));
    else if (!agent_trust_equal(&trust, &request->trust))
        json_object_set_new(response, "signatures",
                            agent_confirm_gather(a->server, &request->trust, request->nonce));
    json_dump_buf(out, response);
    return 0;
}

static int serve(struct admission *a, const char *address, struct buf *out, struct err *err)
{
    if (!join_challenge_holds(a->request.challenge, pki_seal_key(a->server->pki), clock_wall_us() / 1000000))
        return err_set(err, ERR_UNAVAILABLE, "the challenge has expired or belongs to another cluster");
    if (!*a->request.token.id && ledger_level(a->server->ledger) < PROGRAM_LEVEL_AGENTS)
        return err_set(err, ERR_UNAVAILABLE, "%s knows no agents yet", a->server->node_name);
    if (!*a->request.token.id)
        return check_registered(a, err) ?: charge_renewal(a, err) ?: respond(a, out, err);
    if (cluster_keys_distrusted(a->server))
        return err_set(err, ERR_TOO_MANY,
                       "the cluster's keys are being replaced; this node waits until then");
    json_auto_t *token = NULL;
    if (join_admit_agent_token(a->server, &a->request.token, a->request.key, address, &token, err))
        return err->code; /* not logged, since anybody can cause it */
    int code = join(a, token, err) ?: respond(a, out, err);
    if (code)
        log_warn("join", "the agent %s was refused: %s", a->request.name, err->message);
    else
        log_info("join", "the agent %s has joined the cluster", a->request.name);
    return code;
}

int agent_admit(struct api_server *server, struct rate_limit *renewals, const struct buf *body,
                const char *address, struct buf *out, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    mem_auto struct admission *a = mem_zalloc(sizeof(*a));
    int code = agent_join_request_decode(&a->request, body->data ?: "", body->len, err);
    if (!code) {
        a->server = server;
        a->renewals = renewals;
        a->client = api_local_client(server, AGENT_REGISTRAR, administrators, 1);
        hex_encode(a->key, a->request.key, TX_KEY_SIZE);
        code = serve(a, address, out, err);
    }
    if (!code)
        err_clear(err); /* of steps that have gone on after an error */
    api_local_client_free(a->client);
    json_decref(a->node);
    explicit_bzero(&a->request.token, sizeof(a->request.token));
    return code;
}
