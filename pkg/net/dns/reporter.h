/*
 * Records the problems of the custom configuration (custom.h) as Events of its ConfigMap, one of each for the
 * cluster. It has a thread only while there is something to record.
 *
 * Threads: any; no call but reporter_free blocks.
 */
#ifndef KATENA_DNS_REPORTER_H
#define KATENA_DNS_REPORTER_H

#include "client/client.h"

struct reporter;

struct reporter *reporter_new(struct client *client);
void reporter_free(struct reporter *reporter);

/* The ConfigMap has changed. Its messages replace those that are not recorded yet. NULL: it is gone. */
void reporter_set(struct reporter *reporter, const json_t *configmap, const json_t *problems);

/* servers: as in struct custom_route. */
void reporter_add_loop(struct reporter *reporter, const char *servers);

#endif
