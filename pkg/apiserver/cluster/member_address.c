/* See member_address.h. */
#include "cluster/member_address.h"

#include "cluster/nodes.h"
#include "codec/json.h"

#include <string.h>

bool member_address(char *out, size_t size, struct api_server *server, const char *name)
{
    json_auto_t *nodes = nodes_list(server);
    const json_t *node;
    size_t i;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        const char *peer = json_or_empty_(json_array_get(json_at(node, "addresses"), 0)),
                   *colon = strrchr(peer, ':');
        if (colon && !strcmp(json_str_or_empty(node, "name"), name))
            return (size_t)snprintf(out, size, "%.*s:%d", (int)(colon - peer), peer, server->port) < size;
    }
    return false;
}
