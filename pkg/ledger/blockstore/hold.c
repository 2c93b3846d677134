/* See hold.h. */
#include "blockstore/hold.h"

#include "base/file.h"
#include "base/mem.h"
#include "blockstore/blockstore_internal.h"

#include <errno.h>
#include <unistd.h>

int64_t blockstore_held_us(const struct blockstore *store)
{
    mem_auto char *path = mem_printf("%s/hold", store->dir);
    buf_auto struct buf text = BUF_INIT;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return BLOCKSTORE_NO_HOLD;
    /* An unreadable file holds everything until it is written again. */
    return file_read(&text, path, NULL) ? 0 : strtoll(buf_str(&text), NULL, 10);
}

int blockstore_hold(struct blockstore *store, int64_t from_us, struct err *err)
{
    mem_auto char *path = mem_printf("%s/hold", store->dir), *text = mem_printf("%lld\n", (long long)from_us);
    if (from_us == blockstore_held_us(store))
        return 0;
    if (from_us != BLOCKSTORE_NO_HOLD)
        return file_replace_durably(path, text, strlen(text), err);
    return unlink(path) ? err_set_errno(err, "cannot remove %s", path) : 0;
}

int64_t blockstore_prune_margin_us(struct blockstore *store)
{
    return blockstore_margin_us(store);
}
