/* The messages that users get while this node has no quorum. Any thread. */
#ifndef KATENA_REQUEST_QUORUM_H
#define KATENA_REQUEST_QUORUM_H

#include "context/shared.h"

/* "node3 reaches 1 of 3 nodes and has no quorum: …", which the caller frees; NULL: it has one. */
char *quorum_warning(struct api_server *server);
/* The warning for a response that comes from this node's own state, which the caller frees. */
char *quorum_cut_off_warning(struct api_server *server, bool writes);
/* Whether a response's warnings (may be NULL) begin with one of these. */
bool quorum_has_warned(const json_t *warnings);
/* The first with the policy of a namespace (NULL: the cluster's), and what that means on this side. */
char *quorum_report(struct api_server *server, const char *namespace);

/* Appends the gauges katena_partition_*. */
void quorum_metrics(struct api_server *server, struct buf *out);

/* What to call the voters in a message. */
struct ledger_reach;
const char *quorum_noun(const struct ledger_reach *reach);

#endif
