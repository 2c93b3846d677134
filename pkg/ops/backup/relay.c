/* See relay.h. The response to an agent is one text: a chunk, or else the names of all. */
#include "backup/relay.h"

#include "backup/chunks.h"
#include "base/mem.h"
#include "base/rand.h"
#include "blob/bandwidth.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "helpers/agent_protocol.h"

#define PATIENCE_S 900 /* one request to a slow bucket, or a pod's command */
#define NAME_LEN (CHUNK_NAME_MAX - 1)
#define NAMES_MAX ((size_t)256 << 20) /* those of about 3 TB */

struct backup_relay {
    struct peer_rpc *rpc;
    const char *node;
    pthread_mutex_t lock; /* for the grants and their readers */
    pthread_cond_t left;
    struct backup_grant *grants;
};

void backup_grant_open(struct backup_relay *relay, struct backup_grant *grant, json_t *question)
{
    pthread_mutex_init(&grant->lock, NULL);
    rand_id(&grant->id, sizeof(grant->id));
    json_set_str(question, "server", relay->node);
    json_set_int(question, "grant", grant->id);
    pthread_mutex_lock(&relay->lock);
    grant->next = relay->grants;
    relay->grants = grant;
    pthread_mutex_unlock(&relay->lock);
}

void backup_grant_close(struct backup_relay *relay, struct backup_grant *grant)
{
    pthread_mutex_lock(&relay->lock);
    struct backup_grant **place = &relay->grants;
    while (*place != grant)
        place = &(*place)->next;
    *place = grant->next;
    while (grant->readers)
        pthread_cond_wait(&relay->left, &relay->lock);
    pthread_mutex_unlock(&relay->lock);
    pthread_mutex_destroy(&grant->lock);
}

/* The agent's server has set "agent". One reader at a time bounds the memory that an agent can take. */
static struct backup_grant *enter(struct backup_relay *relay, const json_t *question)
{
    pthread_mutex_lock(&relay->lock);
    struct backup_grant *grant = relay->grants;
    while (grant && (grant->id != json_int_or(-1, question, "grant") || grant->readers ||
                     strcmp(grant->agent, json_str_or_empty(question, "agent")) != 0))
        grant = grant->next;
    if (grant)
        grant->readers++;
    pthread_mutex_unlock(&relay->lock);
    return grant;
}

static void leave(struct backup_relay *relay, struct backup_grant *grant)
{
    pthread_mutex_lock(&relay->lock);
    grant->readers--;
    pthread_cond_broadcast(&relay->left);
    pthread_mutex_unlock(&relay->lock);
}

static int read_granted(const struct backup_grant *grant, const char *chunk, struct buf *out, struct err *err)
{
    const char *name;
    json_t *value;
    if (chunk)
        return json_object_get(grant->chunks, chunk)
                   ? chunks_get(grant->vault, chunk, out, err)
                   : err_set(err, ERR_NOT_FOUND, "the backup has no such chunk for this agent");
    json_object_foreach(grant->chunks, name, value) buf_puts(out, name);
    return 0;
}

static int serve(void *relay, const json_t *question, struct sink answer, struct err *err)
{
    struct backup_grant *grant = enter(relay, question);
    buf_auto struct buf text = BUF_INIT, length = BUF_INIT;
    if (!grant)
        return err_set(err, ERR_FORBIDDEN, "this agent may not read the backup now");
    pthread_mutex_lock(&grant->lock);
    int rc = read_granted(grant, json_str(question, "chunk"), &text, err);
    pthread_mutex_unlock(&grant->lock);
    flow_put_number(&length, text.len);
    rc = rc ?: answer.write(answer.arg, length.data, length.len, err) ?: answer.write(answer.arg, buf_str(&text), text.len, err);
    leave(relay, grant);
    return rc;
}

struct backup_relay *backup_relay_start(struct peer_rpc *rpc, const char *node)
{
    struct backup_relay *relay = mem_alloc(sizeof(*relay));
    *relay = (struct backup_relay){rpc, node, PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, NULL};
    peer_rpc_serve(rpc, AGENT_BACKUP_CHUNKS, serve, relay);
    return relay;
}

void backup_relay_stop(struct backup_relay *relay)
{
    if (relay)
        peer_rpc_withdraw(relay->rpc, AGENT_BACKUP_CHUNKS);
    free(relay);
}

int backup_ask_agent(struct peer_rpc *rpc, const char *agent, const json_t *question,
                     struct peer_rpc_call **call, struct err *err)
{
    int rc = peer_rpc_ask_bulk(rpc, agent, BACKUPS_SERVICE, question, PATIENCE_S, call, err);
    return rc == ERR_METHOD ? err_set(err, ERR_UNAVAILABLE,
                                      "agent %s is still starting, or runs a release before 0.11.0", agent)
                            : rc;
}

/* ---- on the agent ---- */

static int ask(struct peer_rpc *rpc, const json_t *granted, const char *chunk, struct buf *out,
               struct err *err)
{
    json_auto_t *question =
        json_pack("{sI ss*}", "grant", (json_int_t)json_int_or(0, granted, "grant"), "chunk", chunk);
    struct peer_rpc_call *call = NULL;
    int rc = peer_rpc_ask_bulk(rpc, json_str_or_empty(granted, "server"), AGENT_BACKUP_CHUNKS, question,
                               PATIENCE_S, &call, err);
    rc = rc ?: flow_read_text(peer_rpc_source(call), out, NAMES_MAX, err) ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    return rc;
}

int backup_relay_get(struct peer_rpc *rpc, const json_t *question, const char *chunk, struct buf *out,
                     struct err *err)
{
    return ask(rpc, question, chunk, out, err);
}

int backup_relay_list(struct peer_rpc *rpc, const json_t *question, json_t *names, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = ask(rpc, question, NULL, &text, err);
    for (size_t at = 0; !rc && at + NAME_LEN <= text.len; at += NAME_LEN)
        json_object_setn_new(names, text.data + at, NAME_LEN, json_true());
    return rc;
}
