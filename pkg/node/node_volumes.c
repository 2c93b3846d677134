/* Starts and stops what keeps the data of volumes: the trash, replicas, local volumes and backups. */
#include "node/node_agent.h"

#include "backup/backup.h"
#include "backup/relay.h"
#include "backup/service.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "node/node_merges.h"
#include "object/storage.h"
#include "replication/agent_store.h"
#include "volume/local/local_volumes.h"
#include "volume/trash/trash.h"
#include "volume_snapshot/snapshotter.h"
#include "mirror/mirror.h"
#include "mirror/drbd.h"
#include "mirror/replica.h"
#include "base/mem.h"
#include "share/share.h"
#include "share/ganesha.h"

/* Also without the provisioner, so that old entries expire. */
void node_start_trash(struct node *node)
{
    node->storage_client = node_client(node, "system:kube-local-volumes", RIGHTS_OF_USER);
    node->trash = trash_start(&(struct trash_options){.client = node->storage_client,
                                                      .reader = node->controller_client,
                                                      .rpc = node->neighbours,
                                                      .data_dir = node->data_dir,
                                                      .node_name = node->name});
}

void node_stop_trash(struct node *node)
{
    trash_stop(node->trash);
}

static void count_servers(void *node, struct replication_members *out)
{
    struct uplink *uplink = ((struct node *)node)->agent->uplink;
    json_auto_t *state = uplink_state(uplink);
    size_t servers = json_object_size(json_at(state, "live"));
    int64_t return_us = uplink_return_us(uplink);
    *out = (struct replication_members){servers, return_us ? 0 : servers, return_us, !return_us};
    const char *name;
    json_t *live;
    json_object_foreach(json_at(state, "live"), name, live) out->unreachable +=
        return_us && !json_is_true(live);
}

static void start_replica_store(struct node *node)
{
    json_auto_t *own = uplink_node(node->agent->uplink);
    node->replicas = agent_store_start(
        &(struct agent_store_options){.client = node_client(node, NULL, RIGHTS_OF_NODE),
                                      .rpc = node->neighbours,
                                      .blobs = node->blobs,
                                      .data_dir = node->data_dir,
                                      .allowed = node_is_allowed(own, AGENT_ALLOW_REPLICAS)});
}

void node_start_replication(struct node *node)
{
    bool has_disk = !node->options.control_plane_only && !(node->options.disabled & NODE_STORAGE);
    struct replication_options options = {.client = node->controller_client,
                                          .neighbours = node->neighbours,
                                          .blobs = node->blobs,
                                          .data_dir = node->data_dir,
                                          .node_name = node->name,
                                          .cluster = node_merges_view(node),
                                          .role =
                                              has_disk ? REPLICATION_SERVER : REPLICATION_DISKLESS_SERVER};
    if (node->agent) {
        options.cluster = (struct replication_cluster){count_servers, node};
        options.role = REPLICATION_AGENT;
    }
    if (has_disk && !node_has_all_features(node))
        start_replica_store(node);
    else if (has_disk || !node->agent)
        node->keep = replication_start(&options);
}

void node_interrupt_replication(struct node *node)
{
    replication_interrupt(node->keep);
}

void node_stop_replication(struct node *node)
{
    replication_stop(node->keep);
    agent_store_stop(node->replicas);
}

void node_start_mirrors(struct node *node)
{
    mem_auto char *address = mem_strndup(node->ips, strcspn(node->ips, ","));
    if (!node->agent)
        node->mirror_controller = mirror_controller_start(node->controller_client);
    if (!node->options.control_plane_only && !(node->options.disabled & NODE_STORAGE) &&
        node_has_all_features(node))
        node->mirrors = mirror_node_start(node->controller_client, node->data_dir, node->name, address);
}

void node_stop_mirrors(struct node *node)
{
    mirror_node_stop(node->mirrors);
    mirror_controller_stop(node->mirror_controller);
}

/* A node without volumes of its own still keeps its pods from the exports of others. */
void node_start_shares(struct node *node)
{
    if (!node->agent)
        node->share_controller = share_controller_start(node->controller_client);
    if (!node->options.control_plane_only && node_has_all_features(node))
        node->shares = share_node_start(node->controller_client, node->data_dir, node->name);
}

void node_stop_shares(struct node *node)
{
    share_node_stop(node->shares);
    share_controller_stop(node->share_controller);
}

void node_start_snapshotter(struct node *node)
{
    node->snapshotter = snapshotter_start(node->controller_client);
}

void node_stop_snapshotter(struct node *node)
{
    snapshotter_stop(node->snapshotter);
}

static uint32_t level_of(void *arg)
{
    const struct node *node = arg;
    return node->agent ? node_agent_level(node) : ledger_available_level(node->ledger);
}

static int check_host(const json_t *volume, struct err *err)
{
    return (storage_is_mirrored(volume) ? drbd_load(err) : 0)
               ?: storage_is_shared(volume) ? ganesha_check(err)
                                            : 0;
}

/* With DRBD's metadata, generously. */
static uint64_t replica_space(int64_t capacity)
{
    uint64_t image = replica_size(capacity);
    return image + image / 1024 + (2 << 20);
}

void node_start_local_volumes(struct node *node)
{
    const struct local_volumes_options options = {.copies = node->keep ? replication_hooks(node->keep)
                                                                       : (struct local_volumes_copies){0},
                                                  .level = level_of,
                                                  .level_arg = node,
                                                  .check_host = check_host,
                                                  .replica_space = replica_space,
                                                  .trash = node->trash,
                                                  .client = node->storage_client,
                                                  .path = node->options.storage_path,
                                                  .backup = node->options.backup.target,
                                                  .data_dir = node->data_dir,
                                                  .node_name = node->name};
    node->local_volumes = local_volumes_start(&options);
}

void node_stop_local_volumes(struct node *node)
{
    local_volumes_stop(node->local_volumes);
}

static json_t *live_servers(void *node)
{
    json_auto_t *state = uplink_state(((struct node *)node)->agent->uplink);
    return json_deep_copy(json_at(state, "live")) ?: json_object();
}

/* It reads the store itself, so no role would keep anything from it. */
void node_start_backup(struct node *node)
{
    node->backup_relay = node->api ? backup_relay_start(node->neighbours, node->name) : NULL;
    node->runtime_socket = node->kubelet_context ? node_runtime_socket(node) : NULL;
    struct backup_setup setup = {.options = &node->options.backup,
                                 .server = node->api,
                                 .ledger = node->ledger,
                                 .rpc = node->neighbours,
                                 .relay = node->backup_relay,
                                 .servers = live_servers,
                                 .arg = node,
                                 .client = node_client(node, "system:katena:backup", RIGHTS_OF_ADMIN),
                                 .data_dir = node->data_dir,
                                 .node_name = node->name,
                                 .runtime = node->runtime_socket};
    if (node->api && backup_concerns(&node->options.backup, node->data_dir))
        node->backup = backup_start(&setup);
    node->backup_service =
        backup_service_start(&setup, node->backup, node->local_volumes, node->options.storage_path);
}

void node_stop_backup(struct node *node)
{
    backup_service_stop(node->backup_service);
    backup_stop(node->backup);
    backup_relay_stop(node->backup_relay);
}

void node_free_backup(struct node *node)
{
    backup_free(node->backup);
    free(node->runtime_socket);
}
