/* See shared.h. */
#include "context/shared.h"

struct ledger *api_ledger(const struct api_server *server)
{
    return server->ledger;
}

struct pki *api_pki(const struct api_server *server)
{
    return server->pki;
}

const char *api_node_name(const struct api_server *server)
{
    return server->node_name;
}

const char *api_data_dir(const struct api_server *server)
{
    return server->data_dir;
}

struct peer_rpc *api_peer_rpc(const struct api_server *server)
{
    return server->neighbours;
}
