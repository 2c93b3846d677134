/* See volume_trash.h. */
#include "cluster/volume_trash.h"

#include "base/mem.h"
#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "client/stack.h"
#include "cluster/agent_list.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "request/local.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define QUESTIONS_AT_ONCE 16
#define READ_PATIENCE_S 30
#define CHANGE_PATIENCE_S 600 /* millions of files, on an SD card */

static const char *const administrators[] = {"system:masters"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

static const json_t *member_named(const json_t *members, const char *name)
{
    const json_t *member;
    size_t i;
    json_array_foreach(json_at(members, "items"), i, member)
    {
        if (!strcmp(json_str_or_empty(member, "name"), name))
            return member;
    }
    return NULL;
}

static json_t *members_and_agents(struct api_server *server)
{
    json_t *list = nodes_list(server);
    agent_list_add(server, list);
    json_array_extend(json_at(list, "items"), json_at(list, "agents"));
    return list;
}

static bool is_agent(const json_t *member)
{
    return !strcmp(json_str_or_empty(member, "phase"), AGENT_LIST_PHASE);
}

static bool predates_trash(const json_t *member)
{
    return !is_agent(member) && !json_bool_at(member, "self") &&
           strverscmp(json_str_or_empty(member, "program", "version"), "0.7") < 0;
}

/* A node that is starting does not offer the service yet, which must not be mistaken for lost data. */
static int ask(struct api_server *server, const json_t *member, const json_t *question, int patience_s,
               json_t **answer, struct err *err)
{
    const char *node = json_str_or_empty(member, "name");
    if (!json_bool_at(member, "self") && !nodes_is_running(member))
        return err_set(err, ERR_UNAVAILABLE, "node %s is unreachable", node);
    int rc = peer_rpc_ask_json(server->neighbours, node, TRASH_SERVICE, question, patience_s, answer, err);
    if (rc == ERR_METHOD && predates_trash(member))
        return err_set(err, ERR_GONE, "node %s runs a release before 0.7.0, which has no volume trash", node);
    if (rc == ERR_METHOD || rc == ERR_TIMEOUT || rc == ERR_TOO_MANY)
        return err_set(err, ERR_UNAVAILABLE, "the volume trash of node %s is not responding", node);
    return rc;
}

static int ask_holder(struct api_server *server, const json_t *volume, const json_t *question, int patience_s,
                      struct err *err)
{
    const char *node = local_volume_node(volume);
    if (!local_volume_is_here(volume, node))
        return err_set(err, ERR_GONE,
                       "volume %s was not of a built-in class, so its data is not in the trash",
                       kube_name(volume));
    json_auto_t *members = members_and_agents(server);
    const json_t *member = member_named(members, node);
    if (!member)
        return err_set(err, ERR_GONE, "the data of volume %s was on node %s, which has left the cluster",
                       kube_name(volume), node);
    return ask(server, member, question, patience_s, NULL, err);
}

int volume_trash_check(struct api_server *server, const json_t *old_volume, struct err *err)
{
    json_auto_t *question = json_pack("{ss sO}", "action", "check", "volume", old_volume);
    return ask_holder(server, old_volume, question, READ_PATIENCE_S, err);
}

/* An agent may create volumes only for claims that are assigned to it. */
static int assign_to_agent(struct api_server *server, const json_t *claim, const json_t *volume,
                           struct err *err)
{
    const char *node = local_volume_node(volume);
    json_auto_t *agent = agent_find(server, node);
    if (!agent)
        return 0;
    json_auto_t *patch =
        json_pack("{s{ss s{ss ss}}}", "metadata", "uid", kube_uid(claim), "annotations",
                  STORAGE_SELECTED_NODE, node, STORAGE_PROVISIONER, storage_provisioner_for(volume));
    struct client *client = api_local_client(server, AGENT_REGISTRAR, administrators, 1);
    int rc = client_patch(client, &claims, NULL, kube_namespace(claim), kube_name(claim), CLIENT_PATCH_MERGE,
                          patch, NULL, err);
    api_local_client_free(client);
    return rc;
}

int volume_trash_restore(struct api_server *server, const json_t *old_volume, const json_t *new_claim,
                         struct err *err)
{
    json_auto_t *question =
        json_pack("{ss sO sO}", "action", "restore", "volume", old_volume, "claim", new_claim);
    return assign_to_agent(server, new_claim, old_volume, err)
               ?: ask_holder(server, old_volume, question, CHANGE_PATIENCE_S, err);
}

/* As much of the deleted PersistentVolume as identifies its data and its node. */
static json_t *volume_of_entry(const json_t *entry, const char *node, const json_t *claim)
{
    json_t *volume = json_pack(
        "{s{ss ss s{ss}} s{s{ss}}}", "metadata", "name", json_str_or_empty(claim, "spec", "volumeName"),
        "uid", json_str_or_empty(entry, "uid"), "annotations", STORAGE_MADE_BY,
        json_str_or_empty(entry, "provisioner"), "spec", "claimRef", "namespace", kube_namespace(claim));
    local_volume_place(volume, node, "");
    return volume;
}

int volume_trash_restore_claim(struct api_server *server, const char *node, const char *namespace,
                               const char *name, struct err *err)
{
    json_auto_t *claim = NULL, *entries = NULL, *members = members_and_agents(server);
    const json_t *member = member_named(members, node);
    struct client *client = api_local_client(server, AGENT_REGISTRAR, administrators, 1);
    int rc = client_get(client, &claims, namespace, name, &claim, err);
    api_local_client_free(client);
    if (rc || !member)
        return rc ?: err_set(err, ERR_GONE, "there is no node %s", node);
    const char *wanted = json_str_or_empty(claim, "spec", "volumeName");
    json_auto_t *question = json_pack("{ss s{ss ss}}", "action", "list", "filter", "namespace",
                                      kube_namespace(claim), "volume", wanted);
    if (ask(server, member, question, READ_PATIENCE_S, &entries, err))
        return err->code;
    const json_t *newest = json_array_get(entries, json_array_size(entries) - 1);
    if (!newest)
        return err_set(err, ERR_GONE, "the trash of node %s has no volume \"%s\" of the namespace %s", node,
                       wanted, namespace);
    json_auto_t *volume = volume_of_entry(newest, node, claim);
    return volume_trash_restore(server, volume, claim, err);
}

struct survey {
    struct api_server *server;
    const json_t *nodes, *question;
    int patience_s;
    struct reply {
        json_t *items;
        int rc;
        struct err err;
    } * replies;
};

/* An agent is not trusted, and terminals show what it sends. */
static bool is_plain_and_own(json_t *item, const json_t *agent)
{
    const char *key;
    json_t *value;
    json_object_foreach(item, key, value)
    {
        for (const uint8_t *c = (const uint8_t *)json_or_empty_(value); *c; c++)
            if (*c < ' ' || *c == 0x7f || (*c == 0xc2 && c[1] < 0xa0)) /* control characters */
                return false;
    }
    return json_equal(json_at(item, "node"), json_at(agent, "name"));
}

static void ask_one(void *arg, size_t i)
{
    const struct survey *s = arg;
    const json_t *node = json_array_get(s->nodes, i);
    struct reply *reply = &s->replies[i];
    json_auto_t *question = json_deep_copy(s->question);
    reply->rc = ask(s->server, node, question, s->patience_s, &reply->items, &reply->err);
    for (size_t k = 0; is_agent(node) && !reply->rc && k < json_array_size(reply->items); k++)
        if (!is_plain_and_own(json_array_get(reply->items, k), node))
            reply->rc = err_set(&reply->err, ERR_CORRUPT, "the agent has sent a malformed list");
}

static json_t *ask_all(struct api_server *server, const char *action, const json_t *filter, int patience_s)
{
    json_auto_t *members = members_and_agents(server),
                *question = json_pack("{ss sO*}", "action", action, "filter", filter);
    json_t *items = json_array(), *failures = json_array(), *nodes = json_at(members, "items");
    mem_auto struct reply *replies = mem_calloc(json_array_size(nodes), sizeof(*replies));
    thread_parallel_for(THREAD("trash-ask", .stack_size = CLIENT_STACK_SIZE), json_array_size(nodes),
                        QUESTIONS_AT_ONCE, ask_one,
                        &(struct survey){server, nodes, question, patience_s, replies});
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (!replies[i].rc)
            json_array_extend(items, replies[i].items);
        else if (replies[i].rc != ERR_GONE)
            json_array_append_new(failures,
                                  json_pack("{sO so*}", "node", json_at(json_array_get(nodes, i), "name"),
                                            "message", json_string(replies[i].err.message)));
        json_decref(replies[i].items);
    }
    return json_pack("{so so}", "items", items, "failures", failures);
}

json_t *volume_trash_list(struct api_server *server, const json_t *filter)
{
    return ask_all(server, "list", filter, READ_PATIENCE_S);
}

json_t *volume_trash_purge(struct api_server *server, const json_t *filter)
{
    return ask_all(server, "purge", filter, CHANGE_PATIENCE_S);
}
