/* client/partition.h for the in-process client. */
#include "request/local_internal.h"

#include "base/clock.h"
#include "context/partition.h"
#include "ledger/merging.h"
#include "ledger/quorum.h"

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
static bool settled_in(struct client *client, const char *scope)
{
    struct api_server *server = server_of(client);
    return !api_partition_is_behind(server) && !ledger_merge_touches(server->ledger, scope);
}

static bool all_merged(struct client *client)
{
    struct ledger *ledger = server_of(client)->ledger;
    const struct ledger_reach reach = ledger_reach(ledger);
    bool just_returned = reach.members > 1 && clock_mono_us() - reach.returned_us < PARTITION_MERGE_BEGINS_US;
    return reach.reachable == reach.members && !just_returned && !ledger_merge_anywhere(ledger);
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
                                                         .all_merged = all_merged,
                                                         .majority_is_current = majority_is_current,
                                                         .require_proof = require_proof,
                                                         .settled_in = settled_in};
