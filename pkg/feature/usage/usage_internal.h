/* Shared by usage.c and sampler.c. Any thread. */
#ifndef KATENA_USAGE_USAGE_INTERNAL_H
#define KATENA_USAGE_USAGE_INTERNAL_H

#include "usage/usage.h"

/* The caller's; NULL: there is none. */
json_t *usage_stored_object(struct api_server *server, const struct resource_key *key);

#endif
