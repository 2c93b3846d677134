/*
 * Collects the inputs of renewal/election.h, and responds as it decides. A Lease's pin is two index terms of
 * its version: clients can neither see nor set them, and a renewal that leaves them unchanged needs no write.
 */
#include "request/verbs_partition.h"

#include "base/clock.h"
#include "base/mem.h"
#include "chain/block.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/metered.h"
#include "context/partition_advice.h"
#include "context/programs.h"
#include "context/rv.h"
#include "helpers/partition/partition_rule.h"
#include "kind/minority.h"
#include "ledger/metered.h"
#include "ledger/quorum.h"
#include "object/registry.h"
#include "peer/meter.h"
#include "renewal/election.h"
#include "request/quorum.h"
#include "validator/registry.h"

#include <stdio.h>

#define PIN_TERM "pinnedTo"
#define SINCE_TERM "pinnedSince" /* the first version with that pin, which itself lacks this term */

/* ---- pins ---- */

/* "": the live version has none. */
static const char *live_term(const struct api_call *call, const char *name)
{
    return call->has_live ? state_term(&call->live_state, name) : "";
}

static uint64_t pinned_since(const struct api_call *call)
{
    uint64_t rv = 0;
    return rv_parse(live_term(call, SINCE_TERM), &rv) && rv ? rv : call->renewal.base ?: call->live_state.rv;
}

bool election_repins(const struct api_call *call)
{
    return call->partition.pins && strcmp(call->partition.pin, live_term(call, PIN_TERM)) != 0;
}

void election_add_terms(struct api_call *call, struct kind_terms *terms)
{
    bool repins = election_repins(call);
    const char *pin = repins ? call->partition.pin : live_term(call, PIN_TERM);
    if (!*pin)
        return;
    kind_terms_add(terms, PIN_TERM, pin);
    if (repins)
        return;
    rv_format(call->partition.pinned_since, pinned_since(call));
    kind_terms_add(terms, SINCE_TERM, call->partition.pinned_since);
}

/* Most Nodes need not be parsed for this. */
static bool can_pin(struct api_call *call, const char *name)
{
    const struct schema_kind *kind = registry_by_resource("", "v1", "nodes");
    const struct resource_key key = {kind->group, kind->plural, "", name};
    struct state_object state;
    if (!*name || ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &key, &state, NULL) ||
        !memmem(state.content, state.content_len, PARTITION_AUTONOMOUS, strlen(PARTITION_AUTONOMOUS)))
        return false;
    json_auto_t *node = object_parse(call->server, &state, NULL);
    return node_is_autonomous(node) && !node_is_out_of_service(node) && !node_is_agent(node);
}

/* A pod reaches any node through the kubernetes Service, and its token names its own. */
static const char *node_of_client(const struct api_call *call)
{
    return json_str(call->request->user.token, "node", "name") ?: call->server->node_name;
}

static void choose_pin(struct api_call *call, const struct call_write *write)
{
    const char *node = node_of_client(call);
    bool held = !write->remove && *minority_lease_holder(write->object);
    call->partition.pins = true;
    snprintf(call->partition.pin, sizeof(call->partition.pin), "%s", held && can_pin(call, node) ? node : "");
}

static bool is_unreachable(const struct api_call *call, const char *node)
{
    mem_auto struct ledger_validator *members = mem_alloc(REGISTRY_MAX * sizeof(*members));
    size_t count = ledger_validators(call->server->ledger, members, REGISTRY_MAX);
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        if (!strcmp(members[i].name, node))
            return !members[i].live && !members[i].self;
    return false;
}

static bool is_metered(struct api_server *server, const char *node)
{
    pthread_rwlock_rdlock(&server->peers_lock);
    bool marked = server->peers && peers_is_marked(server->peers, node, true);
    pthread_rwlock_unlock(&server->peers_lock);
    json_auto_t *self = ledger_read_node(server->ledger, server->node_name, false);
    json_auto_t *other = ledger_read_node(server->ledger, node, false);
    return strcmp(node, server->node_name) != 0 && (marked || metered_link(self, other));
}

static enum election_pin pin_of(struct api_call *call, const struct ledger_reach *reach)
{
    const char *pin = live_term(call, PIN_TERM);
    if (!can_pin(call, pin))
        return ELECTION_UNPINNED;
    if (reach->reachable < reach->members && is_unreachable(call, pin))
        return ELECTION_PIN_AWAY;
    if (strcmp(pin, node_of_client(call)) != 0)
        return is_metered(call->server, pin) ? ELECTION_PIN_METERED : ELECTION_PIN_OTHER;
    struct ledger_state state;
    ledger_state(call->server->ledger, &state);
    return block_time_of_rv(pinned_since(call)) <= state.final_time_us ? ELECTION_PIN_OURS : ELECTION_PIN_NEW;
}

/* ---- the case ---- */

static int64_t later(int64_t a_us, int64_t b_us)
{
    return a_us > b_us ? a_us : b_us;
}

/* Where a witness changes sides, only the last refusal tells when this side was the minority. */
static int64_t informed_us(const struct api_call *call, const struct partition_view *view,
                           const struct ledger_reach *reach, enum election_pin pin)
{
    int64_t since_us = reach->regained_us;
    if (pin == ELECTION_PIN_OTHER || pin == ELECTION_PIN_METERED)
        since_us = later(since_us, reach->returned_us);
    if (view->by_witness)
        since_us = later(since_us, atomic_load(&call->server->verbs->election_refused_us));
    return since_us ? clock_mono_us() - since_us : INT64_MAX;
}

static struct election_case case_of(struct api_call *call, const struct call_write *write,
                                    const struct partition_view *view)
{
    const struct kind_renewal *rules = kind_rules(call->kind)->renewal;
    struct ledger_reach reach = ledger_reach(call->server->ledger);
    enum election_pin pin = pin_of(call, &reach);
    return (struct election_case){
        .majority = view->majority,
        .local = view->policy == PARTITION_SAFE && !view->quorum &&
                 !program_needs_majority(call->server, &call->request->user, view) &&
                 api_created_on_this_side(call->server, call->live),
        .deletes = write->remove,
        .pin = pin,
        /* client-go leaves a duration of one second when it releases a Lease. */
        .duration_us = later(rules->duration_us(call->live), rules->duration_us(write->object)),
        .age_us = call->now_us - later(rules->time_us(call->live), kube_created(call->live)),
        .informed_us = informed_us(call, view, &reach, pin)};
}

/* A write that changes nothing may repeat a renewal that was not confirmed. */
static bool elects(const struct api_call *call, const struct call_write *write)
{
    if (write->remove || meta_same(write->object, call->live))
        return *minority_lease_holder(call->live);
    return !json_equal(json_at(write->object, "spec"), json_at(call->live, "spec"));
}

/* A 503 has no Retry-After: an elector repeats the write by itself, and should log the reason. */
static int answer(struct api_call *call, enum election_verdict verdict, const struct partition_view *view)
{
    const char *name = call->live_state.key.name;
    const struct ledger_reach reach = ledger_reach(call->server->ledger);
    mem_auto char *advice = NULL;
    switch (verdict) {
    case ELECTION_EXEMPT:
        break;
    case ELECTION_CONFIRM:
        partition_require(call, view);
        break;
    case ELECTION_NO_MAJORITY:
        atomic_store(&call->server->verbs->election_refused_us, clock_mono_us());
        advice = partition_advice(call->server);
        return err_set(&call->err, ERR_UNAVAILABLE,
                       "%s reaches %u of %u %s, and the partition policy %s lets only the majority renew, "
                       "take over or delete the Lease %s. %s",
                       call->server->node_name, reach.voters_reachable, reach.voters, quorum_noun(&reach),
                       partition_policy_name(view->policy), name, advice);
    case ELECTION_HOLDER_AWAY:
        advice = partition_taint_command(call->server, live_term(call, PIN_TERM));
        return err_set(&call->err, ERR_UNAVAILABLE,
                       "the Lease %s is held through the autonomous node %s, which is unreachable. Only if "
                       "that node is switched off, run: %s",
                       name, live_term(call, PIN_TERM), advice);
    case ELECTION_TOO_EARLY:
        call->retry_after_s = 1;
        return err_set(
            &call->err, ERR_TOO_MANY,
            "the Lease %s may have been renewed on another side of a partition, please try again later",
            name);
    }
    return 0;
}

int election_check(struct api_call *call, const struct call_write *write, const struct partition_view *view,
                   bool *decided)
{
    *decided = call->has_live && elects(call, write);
    if (*decided || !call->has_live)
        choose_pin(call, write);
    if (!*decided)
        return 0;
    const struct election_case c = case_of(call, write, view);
    return answer(call, election_decide(&c), view);
}
