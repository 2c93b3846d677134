/* See merge_gate.h. */
#include "client/merge_gate.h"

#include "client/partition.h"

#include <poll.h>

#define AWAIT_POLL_MS 10

bool merge_gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    const struct client_partition_ops *ops = client->ops->partition;
    return !ops || !ops->gate_is_open || ops->gate_is_open(client, need, scope);
}

void merge_gate_await(struct client *client, const char *scope, const atomic_bool *stop)
{
    while (!merge_gate_is_open(client, GATE_ACT, scope) && !(stop && atomic_load(stop)))
        poll(NULL, 0, AWAIT_POLL_MS);
}
