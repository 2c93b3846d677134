/* katena stored-objects DIR GROUP RESOURCE NAMESPACE NAME: the helper of node/node.h; not for users. */
#include "commands.h"

#include "chain/key.h"
#include "codec/json.h"
#include "node/node.h"

#include <stdio.h>

int cmd_stored_objects(int argc, char **argv)
{
    json_auto_t *items = json_array();
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (argc != 6)
        return 2;
    if (node_stored_objects(argv[1], &(struct resource_key){argv[2], argv[3], argv[4], argv[5]}, items,
                            &err)) {
        fprintf(stderr, "%s\n", err.message);
        return 1;
    }
    json_dump_buf(&text, items);
    return fputs(buf_str(&text), stdout) < 0 || fflush(stdout);
}
