/*
 * Applies the partition policy to a write (docs/internals/requests.md, "In a partition"). These are steps of
 * the verbs, on the request's thread; they fill call->partition.
 */
#ifndef KATENA_REQUEST_VERBS_PARTITION_H
#define KATENA_REQUEST_VERBS_PARTITION_H

#include "context/partition.h"
#include "request/verbs.h"

/* ---- verbs_partition.c ---- */

/* Before the verb of a write, so that no webhook is asked in vain: 503 where the request alone decides. */
int partition_check_request(struct api_call *call);
/* For each object that is written, or left as it is. The merge and the server's own writes always pass. */
int partition_check_write(struct api_call *call, const struct call_write *write);
/* Whether it is a conditional write of a program, which a merge may replay only onto an unchanged object. */
bool partition_is_exact(const struct api_call *call, const struct call_write *write);
/* Warns a client, once, if this node has no quorum. Also from a ledger_done_fn. */
void partition_warn(struct api_call *call);
/* The write is answered with success only once the majority has it. */
void partition_require(struct api_call *call, const struct partition_view *view);
/* 503 for one that the majority has not confirmed. */
int partition_unconfirmed(struct api_call *call);

/* ---- verbs_election.c ---- */

/* For a client's write of a Lease under Safe or Strict. *decided: it renews, takes over or deletes the Lease,
 * and no other rule applies. */
int election_check(struct api_call *call, const struct call_write *write, const struct partition_view *view,
                   bool *decided);
/* Whether the write pins the Lease to another node than its live version does. */
bool election_repins(const struct api_call *call);
/* Adds the terms that pin a Lease; they borrow from the call and its snapshot. */
void election_add_terms(struct api_call *call, struct kind_terms *terms);

#endif
