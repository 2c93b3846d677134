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
#define RESEND_SERVICE "sealing-keys-again"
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

static int tell(struct api_server *server, const char *name, json_t *members, const char *key, bool use,
                struct err *err)
{
    json_auto_t *question = json_pack("{ss sb sO}", "key", key, "use", use, "members", members);
    return peer_rpc_ask_json(server->neighbours, name, SERVICE, question, PATIENCE_S, NULL, err);
}

/* The keys go to the member of that name, as in a rotation, and never to whoever has asked. */
static int on_resend(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct api_server *server = arg;
    const char *name = json_str_or_empty(question, "member");
    json_auto_t *nodes = nodes_list(server), *members = key_rotation_members(json_at(nodes, "items"));
    json_auto_t *later = encryption_keys_later(server->seal_keys);
    const json_t *key;
    size_t i;
    (void)answer;
    if (!json_object_get(members, name))
        return err_set(err, ERR_FORBIDDEN, "%.63s is no member of this cluster", name);
    json_array_foreach(json_at(later, "keys"), i, key)
    {
        if (tell(server, name, members, json_or_empty_(key), json_equal(key, json_at(later, "inUse")), err))
            return err->code;
    }
    return 0;
}

void key_rotation_on_missing(struct api_server *server, void (*fn)(void *arg), void *arg)
{
    encryption_keys_on_missing(server->seal_keys, fn, arg);
}

int key_rotation_fetch(struct api_server *server, bool *added, struct err *err)
{
    json_auto_t *nodes = nodes_list(server), *question = json_pack("{ss}", "member", server->node_name);
    size_t count = encryption_keys_count(server->seal_keys), i;
    const json_t *node;
    int rc = 0;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        const char *name = json_str_or_empty(node, "name");
        if (json_bool_at(node, "self") || !json_bool_at(node, "live"))
            continue;
        if (peer_rpc_ask_json(server->neighbours, name, RESEND_SERVICE, question, PATIENCE_S, NULL, err))
            rc = err_wrap(err, "%s has not sent its encryption keys", name);
    }
    *added = encryption_keys_count(server->seal_keys) > count;
    return rc;
}

int key_rotation_start(struct api_server *server, struct err *err)
{
    int rc = encryption_keys_open(&server->seal_keys, server->data_dir, pki_seal_key(server->pki), err);
    if (rc)
        return rc;
    peer_rpc_serve(server->neighbours, SERVICE, on_key, server);
    peer_rpc_serve(server->neighbours, RESEND_SERVICE, on_resend, server);
    locked_rotation_start(server);
    return 0;
}

void key_rotation_stop(struct api_server *server)
{
    if (server->seal_keys) {
        peer_rpc_withdraw(server->neighbours, RESEND_SERVICE);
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
    const char *name;
    json_t *value;
    json_object_foreach(members, name, value)
    {
        if (tell(server, name, members, key, use, err))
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
