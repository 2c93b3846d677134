/* The backup service of an agent (service.h), and its requests for a copy (agent_requests.h). */
#include "backup/service_internal.h"

#include "backup/agent_copy.h"
#include "backup/relay.h"
#include "backup/round_internal.h"
#include "backup/triggers.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/agent_protocol.h"

#define CHUNKS "chunks/"
#define TRIGGER_US INT64_C(2000000) /* for the other pods of a drain */
#define REQUEST_US INT64_C(120000000)
#define PATIENCE_S 10

struct backup_agent {
    struct backup_service *service;
    struct cri_runtime *runtime;
    struct reconciler *requests;
    struct backup_triggers *triggers;
    atomic_bool final; /* the pods have exited */
    pthread_mutex_t node_lock;
    struct round_memory memory; /* under the lock of the claim "" */
};

/* ---- the server's repository ---- */

static int get_chunk(void *request, const char *name, struct buf *out, struct err *err)
{
    const struct service_request *r = request;
    return backup_relay_get(r->service->setup.rpc, r->question, strrchr(name, '/') + 1, out, err);
}

/* The server records damage itself. */
static int put_chunk(void *request, const char *name, const void *bytes, size_t len, struct err *err)
{
    const struct service_request *r = request;
    buf_auto struct buf head = BUF_INIT;
    if (strncmp(name, CHUNKS, strlen(CHUNKS)) != 0)
        return 0;
    flow_put_number(&head, AGENT_COPY_CHUNK);
    flow_put_number(&head, len);
    return r->client.write(r->client.arg, head.data, head.len, err)
               ?: r->client.write(r->client.arg, bytes, len, err);
}

/* ---- the actions ---- */

static int copy(struct service_request *r, json_t **answer, struct err *err)
{
    struct backup_agent *a = r->service->agent;
    json_auto_t *stored = json_object(), *problems = json_object(), *damaged = json_object();
    json_auto_t *point = json_pack("{so*}", "volumes", json_deep_copy(json_at(r->question, "before")));
    struct round round = {.setup = &r->service->setup,
                          .runtime = a->runtime,
                          .node_lock = &a->node_lock,
                          .chunks = {.vault = &r->vault, .stored = stored},
                          .point = point,
                          .problems = problems,
                          .final = a->final,
                          .memory = &a->memory,
                          .damaged = damaged,
                          .suspects = json_bool_at(r->question, "suspects")};
    buf_auto struct buf last = BUF_INIT;
    if (!hex_decode(r->vault.chunk_key, BACKUP_KEY_SIZE, json_str_or_empty(r->question, "key")))
        return err_set(err, ERR_BAD_REQUEST, "the request has no key");
    if (backup_relay_list(r->service->setup.rpc, r->question, stored, err) || service_lock(r, "", err))
        return err->code;
    round_copy_volumes(&round, json_at(r->question, "volumes"), json_at(r->question, "node"));
    keyed_mutex_unlock(&r->service->claims, "");
    if (json_at(problems, ROUND_ALL_VOLUMES))
        return (*err = round.failure).code;
    *answer = json_pack("{sO sO so*}", "volumes", json_at(point, "volumes"), "problems", problems, "failure",
                        round.failure.code ? catalog_text(round.failure.message) : NULL);
    flow_put_number(&last, AGENT_COPY_RESULT);
    return r->client.write(r->client.arg, last.data, last.len, err);
}

/* Two servers may ask for the same. */
static int restore(struct service_request *r, bool whole, json_t *answer, struct err *err)
{
    json_auto_t *volume = json_deep_copy(json_at(r->question, "target"));
    if (service_lock(r, kube_name(volume), err))
        return err->code;
    int rc = whole ? service_fill_volume(r, volume, json_str(r->question, "limit"), err)
                   : service_write_file(r, volume, answer, err);
    keyed_mutex_unlock(&r->service->claims, kube_name(volume));
    if (whole)
        json_object_set(answer, "annotations", json_at(volume, "metadata", "annotations"));
    return rc;
}

int service_agent_act(struct service_request *r, json_t **answer, struct err *err)
{
    const struct backup_service *s = r->service;
    const char *action = json_str_or_empty(r->question, "action");
    r->vault = (struct repository){.remote = {get_chunk, put_chunk, r},
                                   .tags_chunks = true,
                                   .node = s->setup.node_name,
                                   .give_up = &s->stopping,
                                   .on_access = service_keep_going,
                                   .on_access_arg = r};
    if (!strcmp(action, "copy"))
        return copy(r, answer, err);
    if (!strcmp(action, "root")) {
        mem_auto char *root = service_storage_root(s, json_at(r->question, "volume"));
        *answer = json_pack("{sb so}", "hasVolumes", s->has_volumes, "path", catalog_text(root));
        return 0;
    }
    if (strcmp(action, "fill") != 0 && strcmp(action, "file") != 0)
        return err_set(err, ERR_BAD_REQUEST, "an agent has no backup of its own");
    *answer = json_object();
    return restore(r, !strcmp(action, "fill"), *answer, err);
}

/* ---- asking for a copy ---- */

static int ask_server(struct peer_rpc *rpc, const char *server, int64_t until_us, json_t **outcome,
                      struct err *err)
{
    json_auto_t *question = json_object();
    struct peer_rpc_call *call = NULL;
    if (peer_rpc_ask(rpc, server, AGENT_BACKUP_NOW, question, PATIENCE_S, &call, err))
        return err->code;
    peer_rpc_set_deadline(call, until_us);
    int rc = peer_rpc_read_json(peer_rpc_source(call), outcome, err);
    peer_rpc_hang_up(call);
    return rc;
}

/* The response of the first server that copies this agent's volumes, the caller's. NULL: none does, or err. A
 * server without a backup has no such service. */
static json_t *request_copy(const struct backup_setup *s, int64_t until_us, struct err *err)
{
    json_auto_t *servers = s->servers(s->arg);
    size_t count;
    mem_auto const char **names = json_sorted_keys(servers, &count);
    for (size_t i = 0; i < count; i++) {
        json_auto_t *outcome = NULL;
        struct err why;
        int rc = ask_server(s->rpc, names[i], until_us, &outcome, &why);
        if (json_object_size(outcome))
            return json_incref(outcome);
        if (rc && rc != ERR_METHOD && !err->code)
            *err = why;
    }
    return NULL;
}

static int64_t pass(void *agent)
{
    const struct backup_agent *a = agent;
    if (!a->final)
        json_decref(request_copy(&a->service->setup, clock_mono_us() + REQUEST_US, &(struct err){0}));
    return RECONCILE_NEVER;
}

static void on_trigger(void *requests)
{
    reconciler_add_after(requests, "", TRIGGER_US);
}

void backup_service_finish(struct backup_service *s, int64_t until_us)
{
    if (!s || !s->agent)
        return;
    struct err err = {0};
    const char *claim;
    json_t *problem;
    s->agent->final = true;
    json_auto_t *outcome = request_copy(&s->setup, until_us, &err);
    if (!outcome && err.code)
        log_warn("backup", "the node shuts down without a final backup of its volumes: %s", err.message);
    json_object_foreach(outcome, claim, problem)
        round_log_final(claim, *json_or_empty_(problem) ? json_or_empty_(problem) : NULL);
}

/* ---- start and end ---- */

struct backup_agent *service_agent_start(struct backup_service *s)
{
    struct backup_agent *a = mem_alloc(sizeof(*a));
    *a = (struct backup_agent){s, cri_connect(s->setup.runtime), .node_lock = PTHREAD_MUTEX_INITIALIZER};
    a->requests = reconciler_new(&(struct reconciler_options){
        "backup-requests", s->setup.client, .node_name = s->setup.node_name, .arg = a, .pass = pass});
    a->triggers = backup_triggers_start(a->requests, s->setup.node_name, on_trigger, a->requests);
    return a;
}

void service_agent_interrupt(struct backup_agent *a)
{
    cri_abort(a->runtime);
}

void service_agent_free(struct backup_agent *a)
{
    backup_triggers_stop(a->triggers);
    reconciler_free(a->requests);
    cri_disconnect(a->runtime);
    round_memory_free(&a->memory);
    free(a);
}
