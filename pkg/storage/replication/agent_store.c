/* See agent_store.h. */
#include "replication/agent_store.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/agent_node.h"
#include "client/task_pool.h"
#include "replication/replica_records.h"
#include "replication/replication_internal.h"

#define CHECK_US (3600 * REPLICATION_SECOND)
#define CHECK_TIMEOUT_S 60

struct agent_store {
    struct task check;
    struct agent_store_options o;
    struct pool *pool;
    struct blob_scrubber *scrubber;
    atomic_bool stopping, in_majority;
    atomic_bool in_use; /* it has replicas, or volumes may list some */
    int64_t retry_us;   /* of the check */
    pthread_mutex_t lock;
    json_t *busy;     /* under lock: the shelves that are being written */
    json_t *unlisted; /* under lock: by shelf, since when no volume has listed it */
};

/* ---- requests of primaries ---- */

static int lock_shelf(struct agent_store *s, const char *shelf, struct err *err)
{
    if (strpbrk(shelf, "/_"))
        return err_set(err, ERR_BAD_REQUEST, "the request does not name a volume");
    pthread_mutex_lock(&s->lock);
    bool busy = json_object_get(s->busy, shelf);
    json_object_set_new(s->busy, shelf, json_true());
    json_object_del(s->unlisted, shelf);
    pthread_mutex_unlock(&s->lock);
    return busy ? err_set(err, ERR_TOO_MANY, "it is busy with the volume") : 0;
}

static void unlock_shelf(struct agent_store *s, const char *shelf)
{
    pthread_mutex_lock(&s->lock);
    json_object_del(s->busy, shelf);
    pthread_mutex_unlock(&s->lock);
}

static int serve_store(void *store, const json_t *request, struct sink answer, struct err *err)
{
    struct agent_store *s = store;
    mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", json_str_or_empty(request, "volume"));
    if (lock_shelf(s, shelf, err))
        return err->code;
    const struct copy_place at = {.blobs = s->o.blobs, .shelf = shelf, .stopping = &s->stopping};
    int rc = replica_records_take_copy(s->o.data_dir, &at, request, answer, err);
    unlock_shelf(s, shelf);
    s->in_use = true;
    blob_scrubber_wake(s->scrubber);
    pool_schedule(s->pool, &s->check, clock_mono_us() + s->o.check_us);
    return rc;
}

static int delete_replica(struct agent_store *s, const char *shelf, struct err *err)
{
    if (lock_shelf(s, shelf, err))
        return err->code;
    replica_records_remove(s->o.data_dir, shelf);
    blob_keep_only(s->o.blobs, shelf, NULL, 0);
    unlock_shelf(s, shelf);
    log_info("storage", "%s: the replica on this agent is deleted", shelf + strlen(KEPT_SHELF));
    return 0;
}

static int serve_delete(void *store, const json_t *request, struct sink answer, struct err *err)
{
    (void)answer;
    mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", json_str_or_empty(request, "volume"));
    return delete_replica(store, shelf, err);
}

/* ---- comparing the disk with what the volumes list ---- */

static int ask_servers(struct agent_store *s, const json_t *request, json_t **response, struct err *err)
{
    json_auto_t *nodes = NULL;
    json_t *node;
    size_t i;
    int rc = client_list(s->o.client, &kube_nodes, NULL, NULL, NULL, &nodes, err)
                 ?: err_set(err, ERR_UNAVAILABLE, "no server is reachable");
    json_array_foreach(nodes, i, node)
    {
        if (rc && !node_is_agent(node) && client_liveness(s->o.client, kube_name(node)) == CLIENT_LIVE)
            rc = peer_rpc_ask_json(s->o.rpc, kube_name(node), AGENT_REPLICAS_CHECK, request, CHECK_TIMEOUT_S,
                                   response, err);
    }
    return rc;
}

static int report_lost(struct agent_store *s, json_t *held, struct err *err)
{
    json_auto_t *lost = json_object(), *response = NULL;
    const char *volume;
    json_t *id;
    json_object_foreach(held, volume, id)
    {
        mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", volume);
        struct blob index;
        if (!copy_named(&index, json_string_value(id)) ||
            !copy_is_whole(&(struct copy_place){.blobs = s->o.blobs, .shelf = shelf}, &index))
            json_object_set(lost, volume, id);
    }
    json_auto_t *request = json_pack("{sO}", "lost", lost);
    return json_object_size(lost) ? ask_servers(s, request, &response, err) : 0;
}

/* A new copy is listed only after it has arrived, and a merge may list an old one again. */
static bool has_expired(struct agent_store *s, const char *shelf, bool listed)
{
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&s->lock);
    int64_t since_us = json_int_or(now_us, s->unlisted, shelf);
    if (listed)
        json_object_del(s->unlisted, shelf);
    else
        json_set_int(s->unlisted, shelf, since_us);
    pthread_mutex_unlock(&s->lock);
    return !listed && now_us - since_us >= s->o.check_us;
}

static int check(struct agent_store *s, struct err *err)
{
    json_auto_t *shelves = blob_shelves(s->o.blobs, KEPT_SHELF), *response = NULL;
    json_auto_t *stored = json_object(), *request = json_pack("{sO}", "stored", stored);
    for (size_t i = 0; i < json_array_size(shelves); i++)
        json_object_set_new(stored, json_string_value(json_array_get(shelves, i)) + strlen(KEPT_SHELF),
                            json_true());
    int rc = ask_servers(s, request, &response, err);
    for (size_t i = 0; !rc && i < json_array_size(shelves); i++) {
        const char *shelf = json_string_value(json_array_get(shelves, i));
        const char *volume = shelf + strlen(KEPT_SHELF);
        bool listed = json_at(response, "held", volume) || json_at(response, "needed", volume);
        if (has_expired(s, shelf, listed) || (!listed && !json_bool_at(response, "allowed")))
            rc = delete_replica(s, shelf, err);
    }
    if (json_array_size(shelves) || json_object_size(json_at(response, "held")))
        s->in_use = true;
    return rc ?: report_lost(s, json_at(response, "held"), err);
}

static int64_t run_check(struct task *task)
{
    struct agent_store *s = (struct agent_store *)task;
    struct err err;
    s->in_use = false;
    if (!check(s, &err)) {
        s->retry_us = 0;
        return s->in_use ? clock_mono_us() + s->o.check_us : POOL_NEVER;
    }
    log_debug("storage", "cannot check the replicas on this agent: %s", err.message);
    s->in_use = true;
    s->retry_us = worker_backoff(s->retry_us, REPLICATION_SECOND, CHECK_US);
    return clock_mono_us() + s->retry_us;
}

static void on_scrubbed(void *store, const char *shelf)
{
    struct agent_store *s = store;
    (void)shelf;
    pool_schedule(s->pool, &s->check, 0);
}

/* It may have missed requests while it was away. */
static void on_members(void *store)
{
    struct agent_store *s = store;
    struct partition_view side;
    client_partition(s->o.client, NULL, &side);
    if (!atomic_exchange(&s->in_majority, side.majority) && side.majority && s->in_use)
        pool_schedule(s->pool, &s->check, 0);
}

struct agent_store *agent_store_start(const struct agent_store_options *options)
{
    json_auto_t *shelves = blob_shelves(options->blobs, KEPT_SHELF);
    struct agent_store *s = mem_alloc(sizeof(*s));
    *s = (struct agent_store){.o = *options,
                              .pool = task_pool_new("replication"),
                              .in_use = options->allowed || json_array_size(shelves),
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .busy = json_object(),
                              .unlisted = json_object()};
    s->o.check_us = options->check_us ?: CHECK_US;
    task_init(&s->check, run_check, NULL);
    static const char *const prefixes[] = {KEPT_SHELF, NULL};
    s->scrubber = blob_scrubber_new(s->o.blobs, s->pool, prefixes, on_scrubbed, s);
    if (json_array_size(shelves))
        blob_scrubber_wake(s->scrubber);
    peer_rpc_serve(s->o.rpc, AGENT_REPLICAS_STORE, serve_store, s);
    peer_rpc_serve(s->o.rpc, AGENT_REPLICAS_DELETE, serve_delete, s);
    client_on_members(s->o.client, on_members, s);
    on_members(s);
    return s;
}

void agent_store_stop(struct agent_store *s)
{
    if (!s)
        return;
    s->stopping = true;
    client_on_members(s->o.client, NULL, NULL);
    peer_rpc_withdraw(s->o.rpc, AGENT_REPLICAS_STORE);
    peer_rpc_withdraw(s->o.rpc, AGENT_REPLICAS_DELETE);
    pool_free(s->pool);
    blob_scrubber_free(s->scrubber);
    json_decref(s->busy);
    json_decref(s->unlisted);
    free(s);
}
