/*
 * Key rotation for a running node (katena node rotate-keys). The chain binds a node's key to its name and
 * does not change it, so the node leaves, under the rules for any change of the validators, and rejoins under
 * the same name. Its data, its pods and its other keys stay.
 */
#include "node/node_internal.h"

#include "base/clock.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ledger/ledger.h"
#include "pki/join_secret.h"
#include "pki/pki.h"
#include "server/server.h"

#define PORTS_MAX 8
#define TOKEN_TTL_S 3600 /* as long as the others may take to confirm that the node has left */

static int make_token(struct node *node, struct client *client, struct join_token *token, struct err *err)
{
    uint8_t hash[PKI_HASH_SIZE];
    int code = pki_ca_hash(hash, pki_ca_cert(node->pki), err);
    if (code)
        return code;
    join_token_make(token, hash);
    json_auto_t *secret =
        join_secret_make(token, clock_wall_us() / 1000000 + TOKEN_TTL_S, true, "a new key for a node");
    return client_create(client, &kube_secrets, JOIN_TOKEN_NAMESPACE, secret, NULL, err);
}

/* The ports at which nodes have their APIs, by the endpoints of the kubernetes Service; this node's first. */
static size_t find_ports(int ports[PORTS_MAX], const struct node *node, struct client *client)
{
    json_auto_t *endpoints = NULL;
    size_t count = 0, i, k;
    const json_t *subset;
    ports[count++] = node->options.port;
    client_get(client, &kube_endpoints, "default", "kubernetes", &endpoints, NULL);
    json_array_foreach(json_at(endpoints, "subsets"), i, subset)
    {
        int port = (int)json_int_or(0, json_array_get(json_at(subset, "ports"), 0), "port");
        for (k = 0; k < count && ports[k] != port;)
            k++;
        if (k == count && count < PORTS_MAX)
            ports[count++] = port;
    }
    return count;
}

int node_rotate_key(void *arg, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    struct node *node = arg;
    struct join_token token;
    int ports[PORTS_MAX];
    struct client *client = api_local_client(node->api, "system:apiserver", administrators, 1);
    size_t port_count = find_ports(ports, node, client);
    int code = make_token(node, client, &token, err);
    api_local_client_free(client);
    if (!code)
        code = node_peers_rotate(node->peers, &token, ports, port_count, err);
    explicit_bzero(&token, sizeof(token));
    return code ? code : ledger_remove_validator(node->ledger, node->name, err);
}
