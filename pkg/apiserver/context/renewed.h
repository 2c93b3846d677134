/*
 * Overlays in-memory Lease renewals, which are not in the chain, on stored objects
 * (docs/internals/leases.md). The table is read here, and maintained by request/renewals.h. Any thread; a
 * caller that uses a snapshot takes the snapshot first.
 */
#ifndef KATENA_CONTEXT_RENEWED_H
#define KATENA_CONTEXT_RENEWED_H

#include "context/call.h"
#include "renewal/table.h"

/* The index term of an open version. */
#define RENEWED_TERM "renewal"
#define RENEWED_TERM_VALUE "open"
/* And that of the members which it excludes, if any: eight hexadecimal digits of each key, and a comma. */
#define RENEWED_WITHOUT_TERM "renewalWithout"

struct api_renewed {
    pthread_mutex_t lock;
    struct renewal_table table;
};

static inline bool renewed_kind(const struct schema_kind *kind)
{
    return kind_rules(kind)->renewal != NULL;
}

/* Lays its newest renewal over an object of such a kind, or over its text. Returns the version of
 * that; 0: there is none. */
uint64_t renewed_show(struct api_server *server, const struct schema_kind *kind, json_t *object);
void renewed_show_text(struct api_server *server, const struct schema_kind *kind, struct buf *text);
/* The same for a certain renewal. */
void renewed_apply(const struct schema_kind *kind, const struct renewal *renewal, json_t *object);
/* The same for call->live and its state, of any kind. */
void renewed_live(struct api_call *call);

/* Before a client's read of any kind, and its snapshot: 429 where it might show less than was seen. */
int renewed_check_read(struct api_call *call);

/* For a version of the chain, of any kind: that of its newest renewal, or itself. */
uint64_t renewed_version(struct api_server *server, const struct schema_kind *kind, uint64_t base);
/* For a version of any kind: the position of the chain that it stands for, and the newest version there. */
struct renewal_gap renewed_gap(struct api_server *server, const struct schema_kind *kind, uint64_t rv);
/* Whether anything was renewed after rv, so that the state there cannot be shown any more. */
bool renewed_since(struct api_server *server, const struct schema_kind *kind, uint64_t rv);

#endif
