/*
 * Coalesces the changes that are not yet published to subscribers: for each changed object, it keeps the
 * version that they last saw. During a reorg the state goes back and forth; only the net difference is
 * published.
 */
#ifndef KATENA_LEDGER_COALESCER_H
#define KATENA_LEDGER_COALESCER_H

#include "base/buf.h"
#include "state/state_store.h"

struct coalescer;

struct coalescer *coalescer_new(void);
void coalescer_free(struct coalescer *fold); /* takes NULL */

/* A change, of a block or of a block undone, that subscribers are not told. */
void coalescer_note(struct coalescer *fold, const struct state_change *change);

/* The same of a block undone. Where one switch follows another, what it takes back may be newer than what
 * subscribers saw, and somebody may have read it meanwhile: it counts as seen then. */
void coalescer_note_undone(struct coalescer *fold, const struct state_change *change);

size_t coalescer_bytes(const struct coalescer *fold);

/* Calls fn once with the changes that lead from what subscribers saw to a snapshot: deletions with the
 * resourceVersion told_rv, then the others ascending by resourceVersion. An object that is as it was is not
 * among them; one that is another object of the same name is deleted and added. */
typedef void (*fold_fn)(void *arg, const struct state_change *changes, size_t count);
int coalescer_difference(struct coalescer *fold, const struct state_store_ops *ops,
                         struct state_snapshot *snapshot, uint64_t told_rv, fold_fn fn, void *arg,
                         struct err *err);

/* Copies how the objects whose key bytes begin with prefix were last seen, by subscribers or readers, for
 * coalescer_read_published. */
void coalescer_copy_published(const struct coalescer *fold, const void *prefix, size_t prefix_len,
                              struct buf *out);

/* object NULL: not at all. */
typedef void (*fold_told_fn)(void *arg, const void *key, size_t key_len, const struct state_object *object);
void coalescer_read_published(const struct buf *copy, fold_told_fn fn, void *arg);

#endif
