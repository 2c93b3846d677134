/* See backups.h. */
#include "cluster/backups.h"

#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/agent_identity.h"

#define STATE_PATIENCE_S 10
#define PATIENCE_S 900 /* one request to a slow bucket, or syncing a restored volume to an SD card */
#define NODES_AT_ONCE 8

/* Fails at once where connecting would take until a timeout. */
static int check_running(struct api_server *server, const char *name, struct err *err)
{
    json_auto_t *nodes = nodes_list(server);
    const json_t *node;
    size_t i;
    if (!strcmp(name, server->node_name))
        return 0;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        if (!strcmp(json_str_or_empty(node, "name"), name))
            return nodes_is_running(node) ? 0 : err_set(err, ERR_UNAVAILABLE, "node %s is unreachable", name);
    }
    return err_set(err, ERR_NOT_FOUND, "the cluster has no node \"%s\"", name);
}

static int ask(struct api_server *server, const char *node, const json_t *question, int patience_s,
               struct buf *answer, struct err *err)
{
    struct peer_rpc_call *call = NULL;
    int rc = server->neighbours ? check_running(server, node, err) : ERR_METHOD;
    rc = rc ?: peer_rpc_ask(server->neighbours, node, BACKUPS_SERVICE, question, patience_s, &call, err);
    rc = rc ?: flow_read_text(peer_rpc_source(call), answer, BACKUPS_ANSWER_MAX, err) ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    if (rc == ERR_METHOD)
        return err_set(err, ERR_UNAVAILABLE, "node %s is still starting, or runs a release before 0.7.0",
                       node);
    return rc;
}

int backups_ask(struct api_server *server, const char *node, const json_t *question, struct buf *answer,
                struct err *err)
{
    const char *action = json_str_or_empty(question, "action"), *owner = json_str_or_empty(question, "node");
    json_auto_t *agent = agent_find(server, node), *addressed = json_copy((json_t *)question);
    json_object_del(addressed, "agent");
    if (!agent)
        return ask(server, node, addressed, PATIENCE_S, answer, err);
    if (strcmp(action, "volume") != 0 && strcmp(action, "file") != 0)
        return err_set(err, ERR_NOT_FOUND, "node %s is an agent: its volumes are in the backup of a server",
                       node);
    /* The server whose backup has the copy knows its target. */
    json_set_str(addressed, "agent", node);
    bool by_owner = !json_at(question, "source") && !check_running(server, owner, &(struct err){0});
    return ask(server, by_owner ? owner : server->node_name, addressed, PATIENCE_S, answer, err);
}

struct survey {
    struct api_server *server;
    json_t *items;
    bool check;
};

static void add_state(void *arg, size_t i)
{
    const struct survey *survey = arg;
    json_t *item = json_array_get(survey->items, i);
    json_auto_t *question = json_pack("{ss sb}", "action", "state", "check", survey->check);
    buf_auto struct buf answer = BUF_INIT;
    struct err err;
    if (ask(survey->server, json_str_or_empty(item, "node"), question, STATE_PATIENCE_S, &answer, &err))
        json_set_str(item, "error", err.message);
    else
        json_object_update_new(item, json_parse(buf_str(&answer), answer.len, NULL));
}

json_t *backups_states(struct api_server *server, bool check)
{
    json_auto_t *nodes = nodes_list(server);
    struct survey survey = {server, json_array(), check};
    const json_t *node;
    size_t i;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        json_array_append_new(survey.items, json_pack("{ss sb}", "node", json_str_or_empty(node, "name"),
                                                      "self", json_bool_at(node, "self")));
    }
    thread_parallel_for(THREAD("backup-state"), json_array_size(survey.items), NODES_AT_ONCE, add_state,
                        &survey);
    return json_pack("{so}", "items", survey.items);
}
