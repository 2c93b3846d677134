/* See volume_trash.h. */
#include "cluster/volume_trash.h"

#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "object/storage_trash.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define READ_PATIENCE_S 30
#define CHANGE_PATIENCE_S 600 /* millions of files, on an SD card */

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

static bool predates_trash(const json_t *member)
{
    return !json_bool_at(member, "self") &&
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
    json_auto_t *members = nodes_list(server);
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

int volume_trash_restore(struct api_server *server, const json_t *old_volume, const json_t *new_claim,
                         struct err *err)
{
    json_auto_t *question =
        json_pack("{ss sO sO}", "action", "restore", "volume", old_volume, "claim", new_claim);
    return ask_holder(server, old_volume, question, CHANGE_PATIENCE_S, err);
}

static json_t *ask_all(struct api_server *server, const char *action, const json_t *filter, int patience_s)
{
    json_auto_t *members = nodes_list(server),
                *question = json_pack("{ss sO*}", "action", action, "filter", filter);
    json_t *items = json_array(), *failures = json_array(), *member;
    size_t i;
    json_array_foreach(json_at(members, "items"), i, member)
    {
        json_auto_t *answer = NULL;
        struct err err;
        int rc = ask(server, member, question, patience_s, &answer, &err);
        if (!rc)
            json_array_extend(items, answer);
        else if (rc != ERR_GONE)
            json_array_append_new(failures, json_pack("{sO so*}", "node", json_at(member, "name"), "message",
                                                      json_string(err.message)));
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
