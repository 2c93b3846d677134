/* See release_guard.h. */
#include "blockstore/release_guard.h"

#include "base/file.h"
#include "base/mem.h"
#include "blockstore/blockstore_internal.h"

#include <unistd.h>

int release_guard_ensure(struct blockstore *store, struct err *err)
{
    static const char text[] =
        "This chain has feature level 8 or later. Start katena 0.11.0 or later on it.\n";
    if (store->guarded)
        return 0;
    mem_auto char *path = mem_printf("%s/" BLOCKSTORE_READY, store->dir);
    int rc = access(path, F_OK) ? file_replace_durably(path, text, sizeof(text) - 1, err) : 0;
    store->guarded = !rc;
    return rc ? err_set(err, ERR_UNAVAILABLE, "cannot write %s: the disk is full or failing", path) : 0;
}
