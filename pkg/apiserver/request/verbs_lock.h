/*
 * The API's side of key locks (docs/security/locks.md#api): it builds the lock of each new version, and
 * refuses early what the chain would refuse. Signatures are verified by the chain's rules only.
 * All functions run on the thread of the request, and fail with call->err.
 */
#ifndef KATENA_REQUEST_VERBS_LOCK_H
#define KATENA_REQUEST_VERBS_LOCK_H

#include "lock/content.h"
#include "request/verbs.h"

static inline bool call_is_locked(const struct api_call *call)
{
    return call->has_live && lock_has_keys(call->live_state.lock, call->live_state.lock_len);
}

static inline bool call_involves_lock(const struct api_call *call)
{
    return call->request->lock || call_is_locked(call);
}

/* What a write that involves a lock puts into its transaction. */
struct locked_write {
    struct buf lock;          /* empty: the lock ends */
    struct buf authorization; /* empty: only free fields change */
    struct buf ciphertext;    /* of an encrypted object that stays locked */
    uint8_t salt[LOCK_SALT_SIZE];
};
void locked_write_free(struct locked_write *write);
#define locked_write_auto __attribute__((cleanup(locked_write_free)))

/* Fills *out, which is zeros. If the object stays locked, call->text becomes its text. */
int lock_prepare(struct api_call *call, const struct call_write *write, struct locked_write *out);

/* call_commit for an unsigned write of a locked object. */
int lock_commit_unsigned(struct api_call *call, const struct call_write *write);

/* 400 for a request that cannot take the parameter "lock". */
int lock_check_request(struct api_call *call);
/* 403 if call->live is locked and the request is not signed, or if locked objects would go with it. */
int lock_check_deletion(struct api_call *call);

/* Respond with an object as it is stored, and its lock: as they are, and as the write would make them. */
int lock_show(struct api_call *call);
int lock_propose(struct api_call *call, const struct call_write *write);

#endif
