/*
 * The scrubber reads stored blobs at a limited rate, and removes those that do not match their digest or that
 * the disk cannot read (docs/internals/blobs.md). Their owner then finds them missing, and fetches them
 * again.
 *
 * A cycle over all shelves begins with the first wake-up, and is repeated while there are shelves. Any
 * thread.
 */
#ifndef KATENA_BLOB_SCRUB_H
#define KATENA_BLOB_SCRUB_H

#include "base/thread_pool.h"
#include "blob/blob.h"

struct blob_scrubber;

/* Called on a thread of the pool when a shelf has lost a blob, and at its end: files may also have vanished.
 */
typedef void (*blob_scrubbed_fn)(void *arg, const char *shelf);

/* For the shelves that begin with one of the prefixes, up to a NULL. What is passed in outlives it. */
struct blob_scrubber *blob_scrubber_new(struct blobs *b, struct pool *pool, const char *const *prefixes,
                                        blob_scrubbed_fn fn, void *arg);
/* There may be shelves now. Cheap; it does not hasten a cycle that is scheduled. */
void blob_scrubber_wake(struct blob_scrubber *s);
void blob_scrubber_free(struct blob_scrubber *s); /* after the pool has stopped */

#endif
