/*
 * Decides whether a write to a renewable object (a Lease) counts as a renewal: see docs/internals/leases.md.
 */
#include "request/verbs.h"

#include "codec/json_clone.h"
#include "request/renewals.h"
#include "request/verbs_partition.h"

#define SECOND_US (1000 * 1000LL)
/* A node that is unsure takes its own clock for the holder's, and so delays a take-over by one duration. Both
 * have a bound: the difference of the clocks is this part of the duration at most. */
#define SKEW_PARTS 8
#define DURATION_MAX_US (600 * SECOND_US)

/* The time to which a client's write renews call->live; 0: it does more than that, or that is not now. */
static int64_t renewed_to(const struct api_call *call, const struct call_write *write)
{
    const struct kind_renewal *rules = kind_rules(call->kind)->renewal;
    if (!call->done || !write->object || write->remove)
        return 0;
    int64_t time_us = rules->time_us(write->object), duration_us = rules->duration_us(write->object);
    if (time_us <= rules->time_us(call->live) || duration_us > DURATION_MAX_US ||
        llabs(time_us - call->now_us) >= duration_us / SKEW_PARTS)
        return 0;
    json_auto_t *renewed = json_clone(call->live);
    rules->set(renewed, time_us);
    return meta_same(write->object, renewed) ? time_us : 0;
}

/* Whether it is confirmed, as far as the partition policy asks, when all members in reach serve it. */
static bool is_confirmed_by(const struct api_call *call, const struct ledger_reach *reach)
{
    return !call->partition.confirms ||
           (call->partition.holders ? reach->voters_reachable >= call->partition.holders : reach->quorum);
}

/* What is renewed seldom would lapse in between, and be written twice. Only the chain checks a lock. */
static bool may_open(struct api_call *call, int64_t time_us)
{
    const struct ledger_reach reach = ledger_reach(call->server->ledger);
    return time_us - kind_rules(call->kind)->renewal->time_us(call->live) < RENEWAL_LAPSE_US / 2 &&
           !call->request->commit_final && !commit_wants_final(call->live) && !call->quota.names &&
           !call->live_state.lock_len && is_confirmed_by(call, &reach) &&
           renewals_may_open(call->server, call->renewal.base, &reach, call->renewal.without);
}

/* The server's own writes are made from what the chain has. They bring along what was renewed since, or may
 * have been: then a time that no client has seen, of whom some compare only seconds. */
static void bring_along(struct api_call *call, json_t *object)
{
    const struct kind_renewal *rules = kind_rules(call->kind)->renewal;
    enum renewal_standing standing = renewals_close(call->server, call->live_state.rv, call->live_state.rv);
    if (!object)
        return;
    json_auto_t *shown = json_clone(call->live);
    renewed_show(call->server, call->kind, shown);
    int64_t time_us = rules->time_us(shown);
    if (standing == RENEWAL_UNKNOWN)
        time_us = time_us + SECOND_US > call->now_us ? time_us + SECOND_US : call->now_us;
    if (time_us > rules->time_us(object))
        rules->set(object, time_us);
}

/* harmless: it takes nothing from a holder on the strength of what its client has read. */
static int close_version(struct api_call *call, bool harmless)
{
    enum renewal_standing standing = renewals_close(call->server, call->renewal.base, call->live_state.rv);
    call->renewal.overtaken |= standing == RENEWAL_OVERTAKEN;
    if (standing != RENEWAL_UNKNOWN || harmless)
        return 0;
    call->retry_after_s = 1;
    return err_set(&call->err, ERR_TOO_MANY,
                   "this node does not know yet when %s was last renewed, please try again later",
                   call->live_state.key.name);
}

/* To a node that has stood still, a Lease that others have renewed looks expired, and one that they have
 * taken over looks held. By two thirds of the duration, holders commonly give up. */
static int check_awake(struct api_call *call)
{
    int64_t duration_us = kind_rules(call->kind)->renewal->duration_us(call->live);
    if (!call->done || call->request->in_process || !duration_us ||
        renewals_missed_us(call->server) < duration_us / 3 * 2)
        return 0;
    call->retry_after_s = 1;
    return err_set(&call->err, ERR_TOO_MANY,
                   "this node was stalled and may not know who holds %s, please try again later",
                   call->live_state.key.name);
}

int commit_renewal(struct api_call *call, const struct call_write *write)
{
    int rc = check_awake(call);
    if (rc)
        return rc;
    int64_t time_us = renewed_to(call, write);
    call->renewal.opens = time_us && may_open(call, time_us);
    if (!state_has_term(&call->live_state, RENEWED_TERM, RENEWED_TERM_VALUE))
        return 0;
    if (!call->done) {
        bring_along(call, write->object);
        return 0;
    }
    if (!call->renewal.opens || election_repins(call) ||
        strcmp(call->renewal.without, state_term(&call->live_state, RENEWED_WITHOUT_TERM)) != 0)
        return close_version(call, time_us || (write->remove && !write->strict));
    /* The answer has to be what readers get: the stored object with another time. */
    json_t *managers = json_at(call->live, "metadata", "managedFields");
    if (managers)
        json_object_set(json_object_get(write->object, "metadata"), "managedFields", managers);
    call->renewal.time_us = time_us;
    return 0;
}
