/*
 * The merge gate: whether a component may go on with what it reads (docs/internals/controllers.md). While a
 * partition heals, the changes of one side are missing until they have been replayed. Work for which the gate
 * is closed is put off for GATE_POLL_US. A client without other nodes always finds it open.
 *
 * Threads: any. Only GATE_DESTROY blocks.
 */
#ifndef KATENA_CLIENT_MERGE_GATE_H
#define KATENA_CLIENT_MERGE_GATE_H

#include "client/client.h"

#define GATE_POLL_US 200000

enum gate_need {
    /* For what can be corrected later. No merge that is known here is about to change the scope. One that has
     * made no progress for 8 s does not count. */
    GATE_ACT,
    /* For what cannot. In addition this node has finished its own merge, and so has each member that it
     * reaches, by that member's word. No time replaces that. It may take a request to each of them. */
    GATE_DESTROY,
};

/* A scope is a namespace, the name of an object that has none, or one of these. */
#define GATE_LOCAL "/local" /* only this node's merge counts: for those who merely follow the state */
/* Every merge counts. With GATE_DESTROY the members are asked anew, also over metered links. For other scopes
 * their word holds until one of them returns or merges. */
#define GATE_ALL "/all"

bool merge_gate_is_open(struct client *client, enum gate_need need, const char *scope);

/* Waits until it is open for GATE_ACT, or *stop (which may be NULL) is set. */
void merge_gate_await(struct client *client, const char *scope, const atomic_bool *stop);

#endif
