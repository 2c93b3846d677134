/* See ca_rotation.h. */
#include "cluster/ca_rotation.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "cluster/ca_rotation_cleanup.h"
#include "cluster/ca_rotation_plan.h"
#include "cluster/forced_removal.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/encryption_keys.h"
#include "context/key_envelope.h"
#include "pki/rotation.h"
#include "validator/program.h"
#include "validator/rotation.h"
#include "context/feature_level.h"

#include <string.h>

#define view_auto __attribute__((cleanup(view_free)))

/* The members are read last, so they are no older than the step that the chain shows. */
static void view_take(struct ca_rotation_view *view, struct api_server *server)
{
    struct ledger_state state;
    cluster_keys_load(&view->chain, server->ledger);
    json_auto_t *list = nodes_list(server);
    ledger_state(server->ledger, &state);
    view->members = json_incref(json_at(list, "items"));
    view->quorum = state.quorum;
    view->encryption_keys = encryption_keys_count(server->seal_keys);
    view->generation = pki_generation(server->pki);
    view->compromised_generation = pki_compromised_generation(server->pki);
}

static void view_free(struct ca_rotation_view *view)
{
    cluster_keys_free(&view->chain);
    json_decref(view->members);
}

static bool exists(struct api_server *server, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object object;
    int rc = ops->get(snapshot, key, &object, NULL);
    ops->snapshot_end(snapshot);
    return !rc;
}

/* ---- requests ---- */

/* With a mistyped name, the stolen node would get the new keys. */
static int check_node(struct api_server *server, const struct ca_rotation_view *view,
                      const struct api_user *user, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("/katena/v1/nodes/%s", name);
    int rc = api_authorize(server, user, &(struct rbac_attributes){.verb = "delete", .path = path}, err);
    if (rc || ca_rotation_member(view, name) || ca_rotation_names(view, name) ||
        exists(server, &(struct resource_key){"", "nodes", "", name}))
        return rc;
    return err_set(
        err, ERR_NOT_FOUND,
        "the cluster has no node \"%s\"; see katena node list. If it was removed earlier, run: katena "
        "certificate rotate-ca --compromised",
        name);
}

/* With exactly half of the votes, the forced removal of one node restores the quorum. */
static int ensure_quorum(struct api_server *server, const struct ca_rotation_view *view,
                         const json_t *request, struct err *err)
{
    const json_t *nodes = json_at(request, "nodes"), *lost = NULL;
    if (ca_rotation_has_quorum(view))
        return 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *member = ca_rotation_member(view, json_or_empty_(json_array_get(nodes, i)));
        if (json_bool_at(member, "acting") && !nodes_is_running(member) && !nodes_is_leaving(lost))
            lost = member;
    }
    if (lost && json_bool_at(request, "force"))
        return lost_remove(server, json_str_or_empty(lost, "name"), err);
    return err_set(err, ERR_UNAVAILABLE,
                   "replacing the keys needs a quorum of %zu voting nodes; see katena node list%s",
                   view->quorum, lost ? ". If exactly half of them are reachable, add --force" : "");
}

int ca_rotation_request(struct api_server *server, const struct api_user *user, const json_t *request,
                        struct buf *out, struct err *err)
{
    const json_t *nodes = json_at(request, "nodes");
    json_auto_t *next = NULL;
    view_auto struct ca_rotation_view view;
    view_take(&view, server);
    int rc = ca_rotation_check_request(request, err);
    for (size_t i = 0; !rc && i < json_array_size(nodes); i++)
        rc = check_node(server, &view, user, json_or_empty_(json_array_get(nodes, i)), err);
    if (!rc)
        rc = ca_rotation_declare(&next, &view, request, clock_wall_us(), err)
                 ?: feature_level_require(server, PROGRAM_LEVEL_KEYS, "replacing the cluster's keys", err);
    if (!rc && (next || json_bool_at(request, "force")))
        rc = ensure_quorum(server, &view, request, err);
    if (!rc && next) {
        json_set_str(next, "coordinator", server->node_name);
        json_set_str(next, "user", user->name);
        rc = cluster_keys_write(server->ledger, &rotation_current_key, &view.chain.current, next, err);
    }
    if (!rc)
        buf_printf(out, "{\"generation\":%d}",
                   (int)json_int_or(view.chain.current.generation, next, "generation"));
    return rc;
}

/* ---- steps ---- */

static int issue(struct api_server *server, const struct ca_rotation_view *view, struct err *err)
{
    json_auto_t *later = encryption_keys_later(server->seal_keys), *bundle = NULL;
    const struct pki_rotation rotation = {.generation = view->chain.current.generation,
                                          .compromised = cluster_keys_is_compromise(&view->chain),
                                          .now_s = clock_wall_us() / 1000000,
                                          .overlap_s =
                                              json_int_or(0, view->chain.current.value, "overlapSeconds"),
                                          .later_seal_keys = later};
    mem_auto char *path = mem_printf("%s/chain/node.key", server->data_dir);
    uint8_t node_key[NODE_KEY_SIZE];
    int rc = pki_bundle_make(&bundle, server->pki, &rotation, err) ?: node_key_load(node_key, path, err);
    if (rc)
        return rc;
    json_auto_t *recipients = ca_rotation_recipients(view);
    json_auto_t *envelope = key_envelope_make(bundle, recipients, node_key);
    explicit_bzero(node_key, sizeof(node_key));
    return cluster_keys_write(server->ledger, &rotation_keys_key, &view->chain.keys, envelope, err);
}

static int enforce(struct api_server *server, const struct cluster_keys *chain, struct err *err)
{
    json_auto_t *value = json_pack("{si}", "generation", (int)chain->current.generation);
    return cluster_keys_write(server->ledger, &rotation_enforced_key, &chain->enforced, value, err);
}

static int finish(struct api_server *server, const struct ca_rotation_view *view, const atomic_bool *stopping,
                  struct err *err)
{
    json_auto_t *value = json_deep_copy(view->chain.current.value);
    json_object_set_new(value, "complete", json_true());
    return ca_rotation_clean_up(server, view, stopping, json_array_ensure(value, "warnings"), err)
               ?: cluster_keys_write(server->ledger, &rotation_current_key, &view->chain.current, value, err);
}

int ca_rotation_advance(struct api_server *server, const atomic_bool *stopping, struct err *err)
{
    view_auto struct ca_rotation_view view;
    view_take(&view, server);
    const struct ca_rotation_step step = ca_rotation_next(&view);
    if (step.action == CA_ROTATION_NONE || step.action == CA_ROTATION_WAIT || !ca_rotation_is_driver(&view))
        return 0;
    log_info("keys", "generation %u: %s", view.chain.current.generation, step.text);
    switch (step.action) {
    case CA_ROTATION_REMOVE:
        return nodes_remove(server, step.node, err);
    case CA_ROTATION_ISSUE:
        return issue(server, &view, err);
    case CA_ROTATION_ENFORCE:
        return enforce(server, &view.chain, err);
    default:
        return finish(server, &view, stopping, err);
    }
}

/* ---- status ---- */

json_t *ca_rotation_status(struct api_server *server)
{
    if (!exists(server, &rotation_current_key))
        return NULL;
    view_auto struct ca_rotation_view view;
    view_take(&view, server);
    const json_t *current = view.chain.current.value;
    if (!current)
        return NULL;
    const struct ca_rotation_step step = ca_rotation_next(&view);
    json_t *status =
        json_pack("{sb sb ss sO* sO* sO* sO*}", "compromised", cluster_keys_is_compromise(&view.chain),
                  "complete", step.action == CA_ROTATION_NONE, "step", step.text, "startTime",
                  json_at(current, "startTime"), "nodes", json_at(current, "nodes"), "warnings",
                  json_at(current, "warnings"), "issuer", json_at(view.chain.keys.value, "issuer"));
    json_set_int(status, "generation", view.chain.current.generation);
    if (view.generation == view.chain.current.generation && pki_overlap_end_s(server->pki)) {
        char end[TIMEFMT_MAX];
        timefmt_seconds(end, pki_overlap_end_s(server->pki));
        json_set_str(status, "overlapEnd", end);
    }
    return status;
}
