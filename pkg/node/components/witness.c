/* Connects the witness of ServiceObjectives and Oracles to the peers and the API. */
#include "node/components/components.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/objective.h"
#include "http/proxy/pod_dial.h"
#include "http/resource/overlay.h"
#include "node/agent_join.h"
#include "object/registry.h"
#include "peer/peer.h"
#include "request/local.h"
#include "witness/sensor.h"
#include "witness/witness.h"

/* ---- on a server ---- */

struct objectives {
    const struct node_env *env;
    struct witness *witness;
};

static void send_note(void *arg, const uint8_t *key, const void *note, size_t len)
{
    const struct node_env *env = arg;
    if (env->peers)
        peers_send(env->peers, key, PEER_CHANNEL_NOTES, note, len);
}

static void on_note(void *witness, const uint8_t key[PEER_KEY_SIZE], const void *note, size_t len)
{
    witness_receive(witness, key, note, len);
}

static int request_as(void *arg, const json_t *author, const struct client_request *request, struct err *err)
{
    size_t count = json_array_size(json_at(author, "groups"));
    mem_auto const char **groups = mem_calloc(count + 1, sizeof(*groups));
    for (size_t i = 0; i < count; i++)
        groups[i] = json_or_empty_(json_array_get(json_at(author, "groups"), i));
    struct client *client =
        api_local_client(((const struct node_env *)arg)->api,
                         json_str(author, "username") ?: "system:anonymous", groups, count);
    int rc = client_do(client, request, NULL, err);
    api_local_client_free(client);
    return rc;
}

static void *start_objectives(const struct node_env *env)
{
    struct objectives *o = mem_alloc(sizeof(*o));
    o->env = env;
    o->witness = witness_start(
        &(struct witness_options){.reader = env->reader,
                                  .writer = node_env_client(env, WITNESS_USER, RIGHTS_OF_USER),
                                  .ledger = env->ledger,
                                  .rpc = env->rpc,
                                  .kubelet_ops = env->kubelet_ops,
                                  .kubelet = env->kubelet,
                                  .pod_relay = {env->runs_pods ? NULL : pod_dial, env->api, NULL},
                                  .data_dir = env->data_dir,
                                  .node_name = env->node_name,
                                  .cluster_cidr = env->pod_ranges,
                                  .send = send_note,
                                  .request_as = request_as,
                                  .arg = node_env_as_arg(env)});
    api_set_overlay(env->api, registry_by_resource("katena.io", "v1alpha1", "serviceobjectives"),
                    witness_show_current, o->witness);
    if (env->peers)
        peers_divert_notes(env->peers, WITNESS_NOTE, on_note, o->witness);
    return o;
}

static void stop_objectives(void *state)
{
    struct objectives *o = state;
    if (o->env->peers)
        peers_divert_notes(o->env->peers, WITNESS_NOTE, NULL, NULL);
    api_set_overlay(o->env->api, NULL, NULL, NULL);
    witness_stop(o->witness);
    free(o);
}

const struct node_component objectives_component = {.start = start_objectives, .stop = stop_objectives};

void objectives_put_metrics(void *state, struct buf *out)
{
    const struct objectives *o = state;
    witness_put_metrics(o->witness, out);
}

/* ---- on an agent ---- */

struct oracles {
    struct peer_rpc *rpc;
    char *key_file;
    struct sensor sensor;
};

static void *start_oracles(const struct node_env *env)
{
    struct oracles *o = mem_alloc(sizeof(*o));
    o->rpc = env->rpc;
    o->key_file = agent_key_file(env->data_dir);
    o->sensor = (struct sensor){env->kubelet_ops, env->kubelet, env->reader, env->node_name, o->key_file};
    peer_rpc_serve(o->rpc, SENSOR_SERVICE, sensor_serve, &o->sensor);
    return o;
}

static void stop_oracles(void *state)
{
    struct oracles *o = state;
    peer_rpc_withdraw(o->rpc, SENSOR_SERVICE);
    free(o->key_file);
    free(o);
}

const struct node_component oracles_component = {.start = start_oracles, .stop = stop_oracles};
