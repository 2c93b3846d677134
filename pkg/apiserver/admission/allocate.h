/*
 * Allocation of cluster IPs and node ports for Services. Allocated values are in the state (index terms
 * "clusterIP" and "nodePort"). Pending allocations are in a table of this process, so that two concurrent
 * creates do not choose the same value. Between servers, the chain decides (counters_claim_exclusive).
 */
#ifndef KATENA_ADMISSION_ALLOCATE_H
#define KATENA_ADMISSION_ALLOCATE_H

#include "base/err.h"
#include "base/ip.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define ALLOCATE_PORT_FIRST 30000
#define ALLOCATE_PORT_LAST 32767

struct allocate_range {
    int first, last;
};
/* Reads "FIRST-LAST". For any other text it returns false, and *out is the default range. */
bool allocate_range_parse(struct allocate_range *out, const char *text);

struct api_allocator;
struct api_call;
struct api_server;

/* One reserved value; a list hangs on each call. */
struct api_reserved {
    struct api_reserved *next;
    char term[16];
    char value[48];
};

/* Reserves value for the list, unless another call holds it or some other Service than own_uid (may be "")
 * has it. A value that the list holds already is refused too. */
bool allocate_reserve(struct api_server *server, struct api_reserved **list, const char *term,
                      const char *value, const char *own_uid);

/* Whether another object than that with own_uid has the term in the chain. */
bool allocate_taken(struct api_server *server, const char *term, const char *value, const char *own_uid);

/* The networks for Services that the cluster was made with. They say which families it has. */
const struct ip_pair *allocator_networks(const struct api_allocator *allocator);

/* Gives a Service its families and their addresses (allocate_address.c). */
int allocate_addresses(struct api_call *call, json_t *service);

struct api_allocator *allocator_new(const char *cidr, struct err *err);
void allocator_free(struct api_allocator *allocator);
/* Gives a Service what it lacks. */
int allocate_service(struct api_call *call, json_t *service);
/* Ends the reservation of a call: the addresses are in the chain now, or nobody's. */
void allocate_release(struct api_server *server, struct api_reserved *reserved);

#endif
