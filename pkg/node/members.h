/* Reads the servers of the cluster from the head of the chain. Any thread. */
#ifndef KATENA_NODE_MEMBERS_H
#define KATENA_NODE_MEMBERS_H

#include "ledger/ledger.h"
#include "validator/registry.h"

#include <jansson.h>

/* Returns how many there are. The caller frees *out. */
size_t node_load_members(struct ledger *ledger, struct registry_validator **out);

/* A new array with the {"ip", "port"} at which they take peers. Host names are left out. */
json_t *node_member_addresses(struct ledger *ledger);

#endif
