/* katena scrub DIR: the helper of node/state_check.h; not for users. */
#include "commands.h"

#include "base/child.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"

#include <stdio.h>

#define BYTES_PER_S (8u << 20) /* a small part of what an SD card reads */

int cmd_scrub(int argc, char **argv)
{
    if (argc != 2)
        return 2;
    mem_auto char *dir = mem_printf("%s/chain", argv[1]);
    const struct blockstore_options options = {
        .dir = dir, .read_only = true, .check_bytes_per_s = BYTES_PER_S};
    struct blockstore *store = NULL;
    struct err err;
    log_set_level(LOG_LEVEL_ERROR);
    int rc = blockstore_open(&store, &options, &err);
    if (rc == ERR_GONE) /* the node has pruned a segment just now */
        rc = ERR_UNAVAILABLE;
    rc = rc ?: blockstore_scrub(store, &err);
    blockstore_close(store);
    if (rc)
        fprintf(stderr, "%s\n", err.message);
    return rc ? CHILD_CODE_STATUS - rc : 0;
}
