/*
 * A best-effort distributed lock per image. Nodes that want an image at the same time would each find that no
 * peer has it, so one of them grants the lock to one node at a time. The lock lasts as long as its
 * connection. A node that does not get it continues without; at worst an image is fetched twice.
 */
#include "image/images_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"

#define LOOK_S 1
#define PATIENCE_S 20
#define GIVERS_TRIED 4
#define TURN_MAX_US (INT64_C(24) * 3600 * 1000000) /* a slow line is not to carry an image twice */

static json_t *live_nodes(struct images *images, const char *key, bool with_agents)
{
    json_auto_t *all = NULL, *by_lot = json_object();
    struct err err;
    size_t i, count;
    json_t *node, *names = json_array();
    client_list(images->sharing.client, &kube_nodes, NULL, NULL, NULL, &all, &err);
    json_array_foreach(all, i, node)
    {
        if (!with_agents && node_is_agent(node) && strcmp(kube_name(node), images->node) != 0)
            continue;
        mem_auto char *both = mem_printf("%s %s", key, kube_name(node));
        struct blob lot = blob_of(both, strlen(both));
        if (client_liveness(images->sharing.client, kube_name(node)) == CLIENT_LIVE)
            json_set_str(by_lot, lot.digest, kube_name(node));
    }
    mem_auto const char **lots = json_sorted_keys(by_lot, &count);
    for (i = 0; i < count; i++)
        json_array_append(names, json_object_get(by_lot, lots[i]));
    return names;
}

json_t *image_nodes(struct images *images, const char *key)
{
    return live_nodes(images, key, false);
}

json_t *image_nodes_and_agents(struct images *images, const char *key)
{
    return live_nodes(images, key, true);
}

struct peer_rpc_call *image_turn_ask(struct images *images, const json_t *nodes, const char *key,
                                     bool *waited)
{
    json_auto_t *question = json_pack("{ss ss}", "key", key, "node", images->node);
    for (size_t i = 0; i < json_array_size(nodes) && i < GIVERS_TRIED; i++) {
        struct peer_rpc_call *call = NULL;
        json_auto_t *answer = NULL;
        const char *giver = json_string_value(json_array_get(nodes, i));
        int rc = peer_rpc_ask(images->sharing.neighbours, giver, IMAGE_TURN_SERVICE, question, PATIENCE_S,
                              &call, NULL);
        rc = rc ?: peer_rpc_read_json(peer_rpc_source(call), &answer, NULL);
        *waited = json_bool_at(answer, "waited");
        if (!rc)
            return call;
        peer_rpc_hang_up(call);
    }
    return NULL;
}

/* A node that loses its power closes no connection, but the peers notice. */
int image_turn_serve(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct images *images = arg;
    mem_auto char *key = mem_printf("cluster/%s", json_str_or_empty(question, "key"));
    bool waited = false;
    for (; !keyed_mutex_try_lock(&images->fetching, key, waited ? LOOK_S * INT64_C(1000000) : 0);
         waited = true)
        if (peer_rpc_linger(answer, 0, err))
            return err->code;
    json_auto_t *word = json_pack("{sb}", "waited", waited);
    int rc = peer_rpc_write_json(answer, word, err);
    int64_t until_us = clock_mono_us() + TURN_MAX_US;
    while (!rc && peer_rpc_stays(answer, LOOK_S * 1000) && clock_mono_us() < until_us &&
           client_liveness(images->sharing.client, json_str_or_empty(question, "node")) != CLIENT_DOWN)
        ;
    keyed_mutex_unlock(&images->fetching, key);
    return rc;
}
