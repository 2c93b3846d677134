/* The cuts and merges that this node has seen since its start, which the chain does not keep: it has only the
 * branch that won. Any thread. */
#ifndef KATENA_PAGE_CUTS_H
#define KATENA_PAGE_CUTS_H

#include "context/shared.h"

struct cuts;
struct cuts *cuts_start(struct api_server *server);
void cuts_stop(struct cuts *cuts);

/* The last ones, oldest first, the caller's: [{timeUs, node, what}]. A node was "cut" off or came "back", or
 * this one left its branch and "merged" its changes into the other. */
json_t *cuts_read(struct cuts *cuts);

#endif
