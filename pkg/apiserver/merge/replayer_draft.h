/*
 * A draft: the transactions of a merge that are to share a block, and the state as it will be after them.
 * Rolled-back transactions (orphans) are decided against it one by one, though none is in the chain yet.
 *
 * A thread has at most one open draft, and the read functions show it only to that thread.
 */
#ifndef KATENA_MERGE_REPLAYER_DRAFT_H
#define KATENA_MERGE_REPLAYER_DRAFT_H

#include "chain/bytemap.h"
#include "context/shared.h"

#define DRAFT_NONE BYTEMAP_NONE
#define DRAFT_OUTPUTS_MAX 960 /* a block has room for some writes of clients besides */
#define DRAFT_BYTES_MAX (7u << 20)

struct draft;

struct draft *draft_open(struct api_server *server);
void draft_close(struct draft *draft);

/* Entries are counted from 0. */
uint32_t draft_count(const struct draft *draft);
/* The last one that changes an object; DRAFT_NONE: none. */
uint32_t draft_last(const struct draft *draft, const struct resource_key *key);
/* Whether it has that transaction, or a rebased form of it. */
bool draft_has(const struct draft *draft, const uint8_t id[TX_ID_SIZE]);
/* An empty one has room for anything. */
bool draft_has_room(const struct draft *draft, size_t outputs, size_t bytes);

/* Whether it changes an object in that namespace. */
bool draft_writes_in(const struct draft *draft, const char *namespace);
/* Whether RBAC allows a transaction after the entries so far. */
bool draft_permits(struct draft *draft, const struct tx *tx);

/* Until the next call, what is added has to follow this entry, and is refused if that is. DRAFT_NONE: none.
 */
void draft_set_cause(struct draft *draft, uint32_t entry);
/* Whether RBAC forbids an entry, or one that it builds on or has as its cause. Takes DRAFT_NONE. */
bool draft_is_forbidden(const struct draft *draft, uint32_t entry);

enum draft_fit {
    DRAFT_STALE,
    DRAFT_SAME, /* what it builds on is there with the same content, or it needs a place in the block's order
                 */
    DRAFT_HOLDS
};
/* in_sequence, here and below: it has to follow the last one that was added so, and is refused if that one
 * is. One that RBAC forbids stays out of the sequence. */
enum draft_fit draft_fit(struct draft *draft, const struct tx *tx, bool in_sequence);

/* Adds a copy of one that holds. Returns its entry. */
uint32_t draft_add_as_is(struct draft *draft, const struct tx *tx, bool in_sequence);
/* Takes one that is not encoded yet. DRAFT_NONE: it cannot be. */
uint32_t draft_add(struct draft *draft, struct tx *tx, bool in_sequence, struct err *err);

/* What became of an entry. */
struct draft_result {
    int code;
    char *message;
    bool follows_refused; /* it builds on one that was refused, or has to follow one */
};

/* Submits all, and waits. Afterwards reads show the chain, and results stay until the next reset. */
void draft_commit(struct draft *draft);
const struct draft_result *draft_result(const struct draft *draft, uint32_t entry);
/* Forgets all entries, submitted or not. */
void draft_reset(struct draft *draft);

/* ---- reading, with or without a draft ---- */

/* False: there is no such object. *out is valid as long as the snapshot is, and the draft keeps its entries.
 */
bool orphan_state(struct api_server *server, struct state_snapshot *snapshot, const struct resource_key *key,
                  struct state_object *out);
/* The caller's; NULL: there is none. */
json_t *orphan_read_object(struct api_server *server, const struct resource_key *key);
/* The transaction that wrote an object last; zeros: there is no such object. */
void orphan_version(struct api_server *server, const struct resource_key *key, uint8_t out[TX_ID_SIZE]);
/* Whether the object of this name has this uid. */
bool orphan_exists(struct api_server *server, const struct resource_key *key, const char *uid);
/* Whether the open draft changes an object. */
bool orphan_is_drafted(const struct resource_key *key);
/* Whether the open draft has a version of the object with this uid, and does not remove it. */
bool orphan_uid_is_drafted(const char *uid);
/* Whether the open draft gives an index term to an object with another uid. */
bool orphan_term_is_drafted(const struct tx_index_term *term, const char *uid);

/* As blockstore_tx, and as the transaction at a place of the chain. The caller frees it. While a draft is
 * open, the blocks that were read last are kept: orphans come back by the hundred in one. */
int orphan_tx_read(struct api_server *server, const uint8_t id[TX_ID_SIZE], struct tx **out);
int orphan_tx_at(struct api_server *server, uint64_t height, uint32_t index, struct tx **out,
                 struct err *err);

#endif
