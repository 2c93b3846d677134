/* See consistency.h. */
#include "context/consistency.h"

#include "context/partition_advice.h"
#include "context/partition_state.h"
#include "ledger/contact.h"
#include "ledger/readiness.h"

bool consistency_applies(struct api_server *server, const char *user, const char *namespace)
{
    if (!api_partition_awaits_quorum(server))
        return false;
    struct partition_view view;
    api_partition_view(server, namespace && *namespace ? namespace : NULL, &view);
    return view.policy == PARTITION_STRICT ||
           (view.policy == PARTITION_SAFE && !(user && api_partition_account_is_available(server, user)));
}

bool consistency_is_in_doubt(struct api_server *server)
{
    return ledger_contact(server->ledger) == CONTACT_SEEKING && consistency_applies(server, NULL, NULL);
}

static bool is_staged(void *server, const struct tx *tx)
{
    return tx->output_count && consistency_applies(server, tx->user, tx->outputs[0].key.namespace);
}

void consistency_start(struct api_server *server)
{
    ledger_stage_by(server->ledger, is_staged, server);
}

void consistency_stop(struct api_server *server)
{
    ledger_stage_by(server->ledger, NULL, NULL);
}

int consistency_refuse(struct api_server *server, struct err *err)
{
    if (ledger_readiness(server->ledger) != LEDGER_READY)
        return partition_refuse_unready(server, err);
    return err_set(
        err, ERR_UNAVAILABLE,
        "%s reaches other servers, but they have not confirmed that it has the newest writes: one "
        "of them may be catching up or merging. Try again, or use another server. " PARTITION_LIST_ADVICE,
        server->node_name);
}
