/* See replayer_keys.h. */
#include "merge/replayer_keys.h"

#include "context/cluster_keys.h"
#include "ledger/stamp.h"
#include "merge/survey.h"
#include "pki/rotation.h"

static void refuse(void *arg, uint64_t number, const struct tx *tx)
{
    struct api_orphans *o = arg;
    size_t before = orphan_conflicts_untold(o->conflicts);
    if (ledger_has_stamp(o->server->ledger, tx) || replayer_has_switched(o))
        return;
    if (!replayer_is_included(o, orphan_root(tx))) {
        /* orphan_revoked gives it the reason. */
        struct orphan_attempt *attempt =
            orphan_attempt_decide(o->server, &o->aliases, o->conflicts, tx, 0, NULL);
        orphan_attempt_tell(attempt, o->conflicts);
        orphan_attempt_free(attempt);
    }
    replayer_conclude(o, number, before);
    if (orphan_conflicts_untold(o->conflicts) > REPLAYER_UNREPORTED_MAX)
        replayer_report(o);
}

struct search {
    const struct ledger *ledger;
    bool found;
};

static void note_unstamped(void *arg, uint64_t number, const struct tx *tx)
{
    struct search *search = arg;
    (void)number;
    search->found |= !ledger_has_stamp(search->ledger, tx);
}

/* Until its restart this node cannot write, not even a Conflict. */
static bool lacks_keys(struct api_server *server)
{
    cluster_keys_auto struct cluster_keys state;
    cluster_keys_load(&state, server->ledger);
    return cluster_keys_retire(&state, server->pki);
}

static bool is_clear(struct api_orphans *o)
{
    struct err err;
    struct search search = {o->server->ledger, false};
    replayer_each(o->server, o->surveyed, UINT64_MAX, note_unstamped, &search, &err);
    return !search.found;
}

/* Replay itself reports an orphan that cannot be read, and stops there. */
bool replayer_refuse_unstamped(struct api_orphans *o)
{
    struct err err;
    if (lacks_keys(o->server))
        return false;
    if (!pki_compromised_generation(o->server->pki) || is_clear(o))
        return true;
    if (!o->told_count)
        replayer_each(o->server, o->surveyed, UINT64_MAX, refuse, o, &err);
    replayer_report(o);
    return is_clear(o);
}
