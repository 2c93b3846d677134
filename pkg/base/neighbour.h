/* What the host's routes say of an address. An edge facility; any thread. Sends nothing. */
#ifndef KATENA_BASE_NEIGHBOUR_H
#define KATENA_BASE_NEIGHBOUR_H

#include <stdbool.h>

/* Whether it is this host's, or in a network that the host is part of: no router is between. False for NULL,
 * and for what is no address. */
bool neighbour_at(const char *address);

#endif
