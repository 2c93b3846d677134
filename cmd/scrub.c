/* katena scrub DIR [tables]: the helper of node/state_check.h; not for users. */
#include "commands.h"

#include "base/child.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "blockstore/scrub.h"

#include <stdio.h>
#include <string.h>

#define BYTES_PER_S (8u << 20) /* a small part of what an SD card reads */

int cmd_scrub(int argc, char **argv)
{
    bool only_tables = argc == 3 && !strcmp(argv[2], "tables"); /* a node waits for that to start */
    if (argc != 2 && !only_tables)
        return 2;
    mem_auto char *dir = mem_printf("%s/chain", argv[1]);
    const struct blockstore_options options = {
        .dir = dir, .read_only = true, .check_bytes_per_s = only_tables ? 0 : BYTES_PER_S};
    struct blockstore *store = NULL;
    struct err err;
    log_set_level(LOG_LEVEL_ERROR);
    int rc = blockstore_open(&store, &options, &err);
    /* The node has pruned a segment just now, or is about to find out which file is at fault. */
    if (rc == ERR_GONE || (rc && only_tables))
        rc = ERR_UNAVAILABLE;
    rc = rc ?: (only_tables ? blockstore_check_tables : blockstore_scrub)(store, &err);
    blockstore_close(store);
    if (rc)
        fprintf(stderr, "%s\n", err.message);
    return rc ? CHILD_CODE_STATUS - rc : 0;
}
