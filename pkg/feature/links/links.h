/*
 * Links between clusters (docs/internals/cluster-links.md): anchors, exports and subscriptions.
 *
 * There is no thread until a ClusterLink or a LinkSubscription exists. Then each is a task in this
 * component's own pool, on the node that it is assigned to. Every node serves other clusters, and signs what
 * it has verified.
 *
 * Any thread. Functions may block for seconds, unless they say otherwise.
 */
#ifndef KATENA_LINKS_LINKS_H
#define KATENA_LINKS_LINKS_H

#include "client/node_component.h"
#include "http/extension.h"

#define LINKS_PATH "/katena/v1/link"

struct blockstore;
struct links;

/* Its state is the struct links, from links_new. */
extern const struct api_extension links_extension;
extern const struct node_component links_component; /* starts and stops that */

void *links_new(struct api_server *server);
/* reader is only used for watches, and must outlive links_stop. */
void links_start(struct links *links, struct client *reader);
void links_stop(struct links *links); /* also without a start */
void links_free(void *state);         /* when no request is in progress */

/* Whether a request to LINKS_PATH is from a linked cluster. Does not block. */
int links_authenticate(struct links *links, const struct buf *request, struct err *err);
/* Appends the response. ERR_TOO_MANY: too many requests are in progress. */
int links_serve(struct links *links, const struct buf *request, struct buf *response, struct err *err);

/* These return the caller's object, or NULL with err. */

/* {"identity"} of this cluster. Records the current validator set if that has not been done. */
json_t *links_identity(struct links *links, struct err *err);
/* The anchors that this cluster holds of a linked one: {"holder", "series": [{"chain", "anchors"}]}, with the
 * current series first. */
json_t *links_holdings(struct links *links, const char *name, struct err *err);
/* Asks one linked cluster, or with name NULL all, for their holdings: {"links": [the result of links_compare,
 * with "link"]}. */
json_t *links_audit(struct links *links, const char *name, struct err *err);

/* Compares another cluster's holdings with the chain in a store. Returns the caller's {"valid", "series":
 * [{"anchors", "byHeader", "byReceipt", "unknown", "differing", "lastMatching", "firstDiffering",
 * "otherChain"}]}. */
json_t *links_compare(struct blockstore *store, const json_t *holdings);

#endif
