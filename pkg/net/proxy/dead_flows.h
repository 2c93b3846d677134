/*
 * Resets TCP connections through Services whose endpoints have stopped responding. Nothing else would end
 * them: a client that writes retransmits for a quarter of an hour, and one that only reads waits forever.
 *
 * A connection to the Service `kubernetes` is reset when the endpoint's node is not a live member, and has
 * either left the endpoints or does not answer. One to any other Service is reset when the endpoint has left
 * the Service and its host does not answer (probes.h).
 *
 * No state is kept per flow: everything follows from the conntrack table and the model, so a restart loses
 * nothing. One thread.
 */
#ifndef KATENA_PROXY_DEAD_FLOWS_H
#define KATENA_PROXY_DEAD_FLOWS_H

#include "client/client.h"
#include "proxy/ruleset.h"

struct dead_flows;

/* client tells which nodes are live. Both outlive the result. */
struct dead_flows *dead_flows_new(const struct ruleset_options *options, struct client *client);
void dead_flows_free(struct dead_flows *d);

/* Takes what the next sweep needs of the model. */
void dead_flows_plan(struct dead_flows *d, const struct proxy_model *m);

/* Goes through the flows once. Returns when that is due again, unless an endpoint leaves or the members
 * change before; INT64_MAX: never. A failure is left in err. Times are of the monotonic clock. */
int64_t dead_flows_sweep(struct dead_flows *d, int64_t now_us, struct err *err);

#endif
