/* client/partition.h for the in-process client. */
#include "request/local_internal.h"

#include "context/consistency.h"
#include "context/partition.h"
#include "ledger/merging.h"

#include <string.h>

static struct api_server *server_of(struct client *client)
{
    return ((struct local_client *)client)->server;
}

static void view(struct client *client, const char *namespace, struct partition_view *out)
{
    api_partition_view(server_of(client), namespace, out);
}

static bool created_on_this_side(struct client *client, const json_t *object)
{
    return api_created_on_this_side(server_of(client), object);
}

static bool is_final(struct client *client, const json_t *object)
{
    return api_is_final(server_of(client), object);
}

/* A node that catches up shows intermediate states, too: a Job without the pod that has long done its work.
 */
static bool may_act(struct api_server *server, const char *scope)
{
    if (!strcmp(scope, GATE_LOCAL))
        return !ledger_is_merging(server->ledger);
    return !consistency_is_in_doubt(server) && !api_partition_is_behind(server) &&
           !ledger_merge_touches(server->ledger, strcmp(scope, GATE_ALL) ? scope : NULL);
}

static bool has_merged(struct ledger *ledger)
{
    struct ledger_state state;
    ledger_state(ledger, &state);
    return !state.switching && !state.orphans && !state.needs_snapshot && !state.outrun;
}

static bool gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    struct api_server *server = server_of(client);
    if (!may_act(server, scope))
        return false;
    if (need == GATE_ACT)
        return true;
    return has_merged(server->ledger) &&
           (!server->members_merged ||
            server->members_merged(server->members_arg, !strcmp(scope, GATE_ALL))) &&
           has_merged(server->ledger);
}

static void require_proof(struct client *client)
{
    api_require_proof_of_contact(server_of(client));
}

static bool majority_is_current(struct client *client, int64_t age_us)
{
    return api_majority_is_current(server_of(client), age_us);
}

const struct client_partition_ops local_partition_ops = {.view = view,
                                                         .created_on_this_side = created_on_this_side,
                                                         .is_final = is_final,
                                                         .majority_is_current = majority_is_current,
                                                         .require_proof = require_proof,
                                                         .gate_is_open = gate_is_open};
