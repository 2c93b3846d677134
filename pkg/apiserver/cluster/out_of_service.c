/* See out_of_service.h. */
#include "cluster/out_of_service.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "ledger/ledger.h"

#include <string.h>

#define VERSIONS_MAX 256 /* of the Node that are read back */

static const struct client_resource conflicts = {"katena.io", "v1alpha1", "conflicts"};

static bool puts_taint(const struct tx *tx, const struct resource_key *key)
{
    for (size_t i = 0; i < tx->output_count; i++)
        if (!key_compare(&tx->outputs[i].key, key)) {
            json_auto_t *node = json_parse_stored(tx->outputs[i].content, tx->outputs[i].content_len, NULL);
            return node_is_out_of_service(node);
        }
    return false;
}

/* Sets id to that of the version before. */
static bool step_back(const struct tx *tx, const struct resource_key *key, uint8_t id[TX_ID_SIZE])
{
    for (size_t i = 0; i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_DIRECT && !key_compare(&tx->inputs[i].key, key)) {
            memcpy(id, tx->inputs[i].tx_id, TX_ID_SIZE);
            return true;
        }
    return false;
}

/* The oldest transaction that can be read since which the Node has had the taint; NULL: none. */
static struct tx *find_origin(struct ledger *ledger, const char *node)
{
    const struct resource_key key = {"", kube_nodes.resource, "", node};
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object = {0};
    bool more = !ops->get(snapshot, &key, &object, NULL);
    ops->snapshot_end(snapshot);
    struct tx *origin = NULL, *tx;
    struct err err;
    for (int i = 0; more && i < VERSIONS_MAX && !blockstore_tx(ledger_store(ledger), object.tx_id, &tx, &err);
         i++) {
        bool tainted = !tx->pruned && puts_taint(tx, &key);
        more = tainted && step_back(tx, &key, object.tx_id);
        tx_free(tainted ? origin : tx);
        origin = tainted ? tx : origin;
    }
    return origin;
}

static json_t *conflict_of(const json_t *node, const json_t *dropped, const struct tx *origin)
{
    char id[2 * TX_ID_SIZE + 1] = "", when[TIMEFMT_MAX];
    buf_auto struct buf lost = BUF_INIT;
    json_dump_buf(&lost, dropped);
    json_t *conflict =
        json_pack("{s:{s:s, s:s, s:s, s:s}, s:s, s:s, s:[{s:s, s:s}]}", "object", "apiVersion", "v1", "kind",
                  "Node", "name", kube_name(node), "uid", kube_uid(node), "outcome", "Lost", "reason",
                  "the node is running, so its taint " PARTITION_OUT_OF_SERVICE " was removed", "losses",
                  "path", ".spec.taints", "loser", buf_str(&lost));
    if (origin) {
        hex_encode(id, origin->id, TX_ID_SIZE);
        timefmt_micro(when, origin->time_us);
        json_set_str(conflict, "transaction", id);
        json_set_str(conflict, "user", origin->user);
        json_set_str(conflict, "verb", origin->verb);
        json_set_str(conflict, "time", when);
    }
    mem_auto char *name = mem_printf("nodes.%.16s.out-of-service",
                                     *id ? id : json_str_or_empty(node, "metadata", "resourceVersion"));
    json_set_str(json_object_ensure(conflict, "metadata"), "name", name);
    return conflict;
}

/* Whatever keeps the Conflict from being written must not keep the taint. */
static void record_conflict(struct api_server *server, struct client *client, const json_t *node,
                            const json_t *dropped)
{
    struct err err;
    struct tx *origin = find_origin(server->ledger, kube_name(node));
    json_auto_t *conflict = conflict_of(node, dropped, origin);
    tx_free(origin);
    int rc = client_create(client, &conflicts, "kube-system", conflict, NULL, &err);
    if (rc && rc != ERR_EXISTS)
        log_error("partition", "a conflict could not be recorded: %s", err.message);
}

int out_of_service_drop(struct api_server *server, struct client *client, const char *name, struct err *err)
{
    json_auto_t *node = NULL, *kept = json_array(), *dropped = json_array();
    const struct client_request get = {
        .verb = CLIENT_GET, .resource = kube_nodes, .name = name, .in_switch = CLIENT_FAIL};
    int rc = client_do(client, &get, &node, err);
    if (rc || !node_is_out_of_service(node))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    size_t i;
    json_t *taint;
    json_array_foreach(json_at(node, "spec", "taints"), i, taint) json_array_append(
        strcmp(json_str_or_empty(taint, "key"), PARTITION_OUT_OF_SERVICE) ? kept : dropped, taint);
    record_conflict(server, client, node, dropped);
    json_object_set(json_object_get(node, "spec"), "taints", kept);
    rc = client_update(client, &kube_nodes, NULL, node, NULL, err);
    if (!rc)
        log_warn("partition", "this node is running, so its taint " PARTITION_OUT_OF_SERVICE " was removed");
    return rc;
}
