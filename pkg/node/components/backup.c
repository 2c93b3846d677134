/* Connects backups: their schedule on a server, and the service that reads the volumes of each node. */
#include "node/components/components.h"

#include "backup/backup.h"
#include "backup/relay.h"
#include "backup/service.h"
#include "base/clock.h"
#include "base/mem.h"
#include "replication/replication.h"

struct backups {
    bool on_agent;
    char *runtime_socket; /* for hooks */
    struct backup_relay *relay;
    struct backup *backup; /* NULL: this node has no schedule */
    struct backup_service *service;
};

static json_t *live_servers(void *env)
{
    return node_env_servers(env);
}

/* It reads the store itself, so no role would keep anything from it. */
static void *start(const struct node_env *env)
{
    const struct node_options *options = env->options;
    struct backups *b = mem_alloc(sizeof(*b));
    *b = (struct backups){.on_agent = env->on_agent,
                          .runtime_socket = env->kubelet ? node_runtime_socket(options, env->data_dir) : NULL,
                          .relay = env->api ? backup_relay_start(env->rpc, env->node_name) : NULL};
    struct backup_setup setup = {.options = &options->backup,
                                 .server = env->api,
                                 .ledger = env->ledger,
                                 .rpc = env->rpc,
                                 .relay = b->relay,
                                 .servers = live_servers,
                                 .arg = node_env_as_arg(env),
                                 .client = node_env_client(env, "system:katena:backup", RIGHTS_OF_ADMIN),
                                 .data_dir = env->data_dir,
                                 .node_name = env->node_name,
                                 .runtime = b->runtime_socket};
    if (env->api && backup_concerns(&options->backup, env->data_dir))
        b->backup = backup_start(&setup);
    b->service = backup_service_start(&setup, b->backup, node_env_state(env, &local_volumes_component),
                                      options->storage_path);
    return b;
}

static void stop(void *state)
{
    struct backups *b = state;
    backup_service_stop(b->service);
    backup_stop(b->backup);
    backup_relay_stop(b->relay);
}

static void free_backups(void *state)
{
    struct backups *b = state;
    backup_free(b->backup);
    free(b->runtime_socket);
    free(b);
}

const struct node_component backup_component = {.start = start, .stop = stop, .free = free_backups};

/* The replicas come first, since a failover uses them. But one that hangs leaves the backup half of the time.
 */
void backup_save_volumes(void *state, struct replication *replication, int64_t end_us)
{
    struct backups *b = state;
    if (b->backup || b->on_agent)
        replication_flush_await(replication, end_us - (end_us - clock_mono_us()) / 2);
    if (b->backup)
        backup_finish(b->backup, end_us);
    backup_service_finish(b->service, end_us);
    replication_flush_await(replication, end_us);
    replication_flush_report(replication);
}
