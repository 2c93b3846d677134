/* Batched deletion: deletes several objects at once, so that their transactions share blocks. */
#ifndef KATENA_CONTROLLER_REMOVALS_H
#define KATENA_CONTROLLER_REMOVALS_H

#include "client/client.h"

#define REMOVALS_MAX 64 /* at once */

struct removals {
    struct client *client;
    struct client_call *calls;
    json_t *held; /* what the calls borrow from */
    size_t count;
    struct err err; /* the first failure */
};

void removals_begin(struct removals *r, struct client *client);
/* resource is borrowed until the end. policy is the propagation policy. What is gone already, and what has
 * the name of another object now, is no failure. */
void removals_add(struct removals *r, const struct client_resource *resource, json_t *object,
                  const char *policy);
/* Makes those that are left, and frees. Returns the first failure. */
int removals_end(struct removals *r, struct err *err);

#endif
