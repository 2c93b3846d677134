/* See key_rotation.h. */
#include "cluster/key_rotation.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "cluster/locked_rotation.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/cluster_keys.h"
#include "context/encryption_keys.h"
#include "request/local.h"
#include "validator/program.h"
#include "context/feature_level.h"

#define SERVICE "sealing-key"
#define PATIENCE_S 30
#define ANNOTATION "katena.io/sealed-at" /* a write that changes nothing would not be one */

json_t *key_rotation_members(const json_t *items)
{
    json_t *members = json_object(), *node;
    size_t i;
    json_array_foreach(items, i, node)
        json_object_set(members, json_str_or_empty(node, "name"), json_at(node, "key"));
    return members;
}

/* In this order: a node that joins here is either given the key, or among the members by now. */
static int on_key(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct api_server *server = arg;
    (void)answer;
    int rc = cluster_keys_check_settled(server, err)
                 ?: encryption_keys_take(server->seal_keys, json_str_or_empty(question, "key"),
                                         json_bool_at(question, "use"), err);
    json_auto_t *nodes = nodes_list(server), *members = key_rotation_members(json_at(nodes, "items"));
    if (!rc && !json_equal(members, json_at(question, "members")))
        rc = err_set(err, ERR_CONFLICT, "a node is joining or leaving: try again");
    return rc;
}

int key_rotation_start(struct api_server *server, struct err *err)
{
    int rc = encryption_keys_open(&server->seal_keys, server->data_dir, pki_seal_key(server->pki), err);
    if (rc)
        return rc;
    peer_rpc_serve(server->neighbours, SERVICE, on_key, server);
    locked_rotation_start(server);
    return 0;
}

void key_rotation_stop(struct api_server *server)
{
    if (server->seal_keys) {
        peer_rpc_withdraw(server->neighbours, SERVICE);
        locked_rotation_stop(server);
    }
    encryption_keys_free(server->seal_keys);
    server->seal_keys = NULL;
}

static int check_cluster(struct api_server *server, const json_t *nodes, struct err *err)
{
    const json_t *node;
    size_t i;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        bool there = json_bool_at(node, "self") || json_bool_at(node, "live");
        if (!there || nodes_is_leaving(node))
            return err_set(
                err, ERR_CONFLICT,
                "%s is unreachable or leaving, and every node needs the key: wait for it, or remove it",
                json_str_or_empty(node, "name"));
    }
    return feature_level_require(server, PROGRAM_LEVEL_SEALING, "rotating the encryption key", err);
}

static int tell_all(struct api_server *server, json_t *members, const char *key, bool use, struct err *err)
{
    json_auto_t *question = json_pack("{ss sb sO}", "key", key, "use", use, "members", members);
    const char *name;
    json_t *value;
    json_object_foreach(members, name, value)
    {
        if (peer_rpc_ask_json(server->neighbours, name, SERVICE, question, PATIENCE_S, NULL, err))
            return err_wrap(err, "%s has not stored the key", name);
    }
    return 0;
}

int key_rotation_rewrite(struct client *client, const json_t *secret, const char *time, struct err *err)
{
    json_auto_t *patch = json_pack("{s{s{ss}}}", "metadata", "annotations", ANNOTATION, time);
    int rc = client_patch(client, &kube_secrets, NULL, kube_namespace(secret), kube_name(secret),
                          CLIENT_PATCH_MERGE, patch, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* One that is refused keeps no other from it. */
static int seal_again(struct api_server *server, json_t *members, struct client *client, struct err *err)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, clock_wall_us());
    json_auto_t *secrets = NULL;
    const json_t *secret;
    size_t i;
    int rc = client_list(client, &kube_secrets, NULL, NULL, NULL, &secrets, err);
    json_array_foreach(secrets, i, secret)
    {
        struct err why;
        int code = locked_rotation_run(server, members, kube_namespace(secret), kube_name(secret), &why);
        if (code == ERR_NOT_FOUND)
            code = key_rotation_rewrite(client, secret, now, &why);
        if (code)
            rc = err_set(err, code, "the new key is in use, but Secret %s/%s could not be re-encrypted: %s",
                         kube_namespace(secret), kube_name(secret), why.message);
    }
    return rc;
}

int key_rotation_run(struct api_server *server, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    json_auto_t *nodes = nodes_list(server), *members = key_rotation_members(json_at(nodes, "items"));
    uint8_t key[PKI_SEAL_KEY_SIZE];
    char digits[2 * sizeof(key) + 1];
    rand_bytes(key, sizeof(key));
    hex_encode(digits, key, sizeof(key));
    if (check_cluster(server, nodes, err) || tell_all(server, members, digits, false, err) ||
        tell_all(server, members, digits, true, err))
        return err->code;
    struct client *client = api_local_client(server, "system:apiserver", administrators, 1);
    int rc = seal_again(server, members, client, err);
    api_local_client_free(client);
    return rc;
}
