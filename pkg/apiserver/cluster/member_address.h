/* Finds the address of a member that runs no pods, and so has no Node object with its address. Any thread. */
#ifndef KATENA_CLUSTER_MEMBER_ADDRESS_H
#define KATENA_CLUSTER_MEMBER_ADDRESS_H

#include "context/shared.h"

/* The host at which its peers reach it, with the port of this node's API. False: there is no such member. */
bool member_address(char *out, size_t size, struct api_server *server, const char *name);

#endif
