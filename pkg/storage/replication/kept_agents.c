/* Agents as secondaries, from the side of the primary and the servers. They are trusted less than servers. */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blob/peer_rpc_timed.h"
#include "client/agent_node.h"
#include "client/merge_gate.h"
#include "helpers/node_features.h"

#include <limits.h>
#include <sys/param.h>

#define STORE_MIN_S 10
#define DELETE_TIMEOUT_S 10

/* ---- sending a copy ---- */

static void set_recipient(struct kept *kept, const char *agent)
{
    pthread_mutex_lock(&kept->keep->lock);
    kept->recipient = agent;
    pthread_mutex_unlock(&kept->keep->lock);
}

/* The next copy waits for this, so the time is limited. The agent keeps the chunks that it has received. */
int kept_send_to_agent(struct kept_pass *p, const char *agent, const json_t *question, struct err *err)
{
    const json_t *claim = json_at(p->view.volume, "spec", "claimRef");
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, clock_wall_us() / REPLICATION_SECOND);
    json_auto_t *request =
        json_pack("{ss* ss* ss ss*}", "namespace", json_str(claim, "namespace"), "claim",
                  json_str(claim, "name"), "time", now, "last", json_str(p->view.state, "on", agent, "id"));
    json_object_update(request, (json_t *)question);
    bool passive = !needs_copies_met(json_object_get(p->view.nodes, agent));
    if (passive) {
        json_object_del(request, "state");
        json_object_del(request, "note");
    }
    json_object_set_new(p->kept->agents, agent, json_true());
    json_set_str(request, "run", p->kept->run);
    int limit_s = (int)MIN(MAX(p->keeping.every_us / REPLICATION_SECOND, STORE_MIN_S), INT_MAX);
    set_recipient(p->kept, agent);
    int rc = peer_rpc_ask_within(p->keep->neighbours, agent, passive ? AGENT_REPLICAS_STORE : KEPT_SERVICE,
                                 request, limit_s, err);
    set_recipient(p->kept, NULL);
    if (rc == ERR_TIMEOUT)
        return err_set(err, rc,
                       "the agent did not finish in time. If its link is slow, raise the "
                       "PersistentVolume's annotation kept.katena.io/every");
    return rc;
}

/* Knowing a digest is not enough: the agent gets only the copy that it is being sent. */
int kept_serve_agent_blobs(void *keep, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = keep;
    const char *agent = json_str_or_empty(question, "agent"), *shelf = json_str_or_empty(question, "shelf");
    bool granted = false;
    pthread_mutex_lock(&k->lock);
    for (const struct kept *kept = k->volumes; kept; kept = kept->next)
        granted |= kept->recipient && !strcmp(kept->recipient, agent) && !strcmp(kept->shelf, shelf);
    pthread_mutex_unlock(&k->lock);
    if (!granted)
        return err_set(err, ERR_FORBIDDEN, "that volume is not being replicated to agent %s", agent);
    mem_auto char *folder = mem_printf("%s/blobs/%s", k->data_dir, shelf);
    return blob_send(folder, question, answer, err);
}

/* ---- taking it away ---- */

void kept_delete_from_agents(struct kept_pass *p)
{
    json_auto_t *request = json_pack("{ss}", "volume", p->kept->name);
    const char *agent;
    json_t *value;
    void *next;
    json_object_foreach_safe(p->kept->agents, next, agent, value)
    {
        if (p->view.volume && (json_at(p->view.state, "on", agent) || !kept_is_barred(&p->view, agent)))
            continue;
        peer_rpc_ask_within(p->keep->neighbours, agent, AGENT_REPLICAS_DELETE, request, DELETE_TIMEOUT_S,
                            &(struct err){0}); /* an agent that misses or lacks this finds out by itself */
        json_object_del(p->kept->agents, agent);
    }
}

static int withdraw(struct kept_pass *p, json_t *permitted, struct err *err)
{
    size_t left = json_object_size(permitted);
    mem_auto char *text =
        mem_printf("An agent has lost the label " AGENT_ALLOW_REPLICAS
                   ", so its replica is deleted. No other node has taken it. Copies left: %zu",
                   left);
    kept_set_copies(&p->view, json_incref(permitted));
    int rc = kept_write(p, err);
    if (!rc)
        kept_tell(p, EVENT_WARNING, "ReplicaWithdrawn", text);
    return rc;
}

/* One round of copying comes first, so that the volume does not lack a replica if another node can take it.
 */
int kept_reconcile_agents(struct kept_pass *p, struct err *err)
{
    struct kept *kept = p->kept;
    json_t *on = json_object_get(p->view.state, "on"), *copy;
    json_auto_t *permitted = json_object();
    const char *node;
    json_object_foreach(on, node, copy)
    {
        if (node_is_agent(json_object_get(p->view.nodes, node)))
            json_object_set_new(kept->agents, node, json_true());
        if (!kept_is_barred(&p->view, node))
            json_object_set(permitted, node, copy);
    }
    kept_delete_from_agents(p);
    bool tried = kept->replaces_agent;
    kept->replaces_agent = json_object_size(permitted) < json_object_size(on);
    if (!kept->replaces_agent)
        return 0;
    if (!tried) {
        kept->copied_us = kept->copy_retry_us = 0;
        p->due_us = clock_mono_us();
        return 0;
    }
    return withdraw(p, permitted, err);
}

/* ---- the check of an agent that cannot read volumes (agent_store.h) ---- */

/* As in kept_secondary.c, the entry stays while the primary is lost. */
static int forget_copy(struct replication *k, const json_t *volume, const char *agent, struct err *err)
{
    if (client_liveness(k->watcher, local_volume_node(volume)) != CLIENT_LIVE)
        return 0;
    json_auto_t *state = kept_state(volume);
    struct kept_pass p = {.keep = k, .view = {.volume = json_deep_copy(volume), .state = state}};
    json_t *others = json_copy(json_object_get(state, "on"));
    json_object_del(others, agent);
    kept_set_copies(&p.view, others);
    int rc = kept_write(&p, err);
    json_decref(p.view.volume);
    return rc;
}

/* Whether a replica that the volume does not list may still be needed to recover it. */
static bool is_needed(struct replication *k, const json_t *volume, const json_t *state, bool allowed)
{
    struct local_keeping keeping;
    if (!storage_is_kept(volume) || kept_is_over(volume))
        return false;
    if (client_liveness(k->watcher, local_volume_node(volume)) != CLIENT_LIVE)
        return true;
    return allowed && (local_volume_keeping(volume, &keeping, NULL) ||
                       json_object_size(json_at(state, "on")) < keeping.copies);
}

/* The agent deletes what the response omits, so a server that may be behind gives none. */
int kept_serve_agent_check(void *keep, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = keep;
    const char *agent = json_str_or_empty(question, "agent");
    mem_auto char *named = mem_printf("metadata.name=%s", agent);
    json_auto_t *nodes = NULL, *volumes = NULL, *held = json_object(), *needed = json_object();
    struct partition_view side;
    json_t *volume;
    size_t i;
    client_partition(k->watcher, NULL, &side);
    if (!side.majority || !merge_gate_is_open(k->watcher, GATE_DESTROY, GATE_ALL))
        return err_set(err, ERR_UNAVAILABLE, "server %s may lack recent changes", k->node);
    if (client_list(k->client, &kube_nodes, NULL, NULL, named, &nodes, err) ||
        client_list(k->watcher, &keep_volumes, NULL, NULL, NULL, &volumes, err))
        return err->code;
    bool allowed = node_is_allowed(json_array_get(nodes, 0), AGENT_ALLOW_REPLICAS);
    json_array_foreach(volumes, i, volume)
    {
        json_auto_t *state = kept_state(volume);
        json_t *id = json_at(state, "on", agent, "id");
        if (json_at(question, "stored", kube_name(volume)) && is_needed(k, volume, state, allowed))
            json_object_set_new(needed, kube_name(volume), json_true());
        if (!id)
            continue;
        json_object_set(held, kube_name(volume), id);
        if (json_equal(id, json_at(question, "lost", kube_name(volume))) &&
            forget_copy(k, volume, agent, err))
            return err->code;
    }
    json_auto_t *response = json_pack("{sb sO sO}", "allowed", allowed, "needed", needed, "held", held);
    return peer_rpc_write_json(answer, response, err);
}
