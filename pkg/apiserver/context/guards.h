/*
 * Request dependencies ("guards"): the objects that decide a request's outcome. These are the one that it
 * writes, the binding and role that allow it, the definition of its kind, and all that admission reads. A
 * reorg may have rolled back changes of them that clients have seen, and that wait for replay
 * (docs/internals/requests.md).
 *
 * Code that reads such an object records it here. If it waits for replay (is "displaced"), the request fails
 * at its next call_check_left, and api_handle makes it wait for that object (watch/await.h).
 *
 * This applies only to requests of external clients, so the merge never waits for itself. Threads: the
 * request's.
 */
#ifndef KATENA_CONTEXT_GUARDS_H
#define KATENA_CONTEXT_GUARDS_H

#include "context/call.h"

/* Before the call reads anything. */
void guards_begin(struct api_call *call);

/* A write has read this object, or found it missing. Without a name, and also without a namespace or a
 * resource (NULL): all such objects. */
void guards_note(struct api_call *call, const struct resource_key *key);

/* The policy has allowed the request this: an error unless a binding and a role that are in place do. Reads
 * have that guard, too. */
int guards_check_right(struct api_call *call, const struct rbac_attributes *attributes);

/* Notes the definition of a custom kind. An error if the request's kind is not made of that any more: only a
 * new request gets the right one. */
int guards_check_definition(struct api_call *call);

/* Whether a kind may be unknown only because its definition is displaced. Any thread. */
bool guards_kind_is_displaced(struct api_server *server, const char *group, const char *resource);

/* The call has failed with rc. If a displaced object may be the reason, it fails with 429 instead. */
int guards_explain(struct api_call *call, int rc);

#endif
