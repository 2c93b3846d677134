/* See survey.h. */
#include "merge/survey.h"

#include "ledger/merging.h"
#include "merge/release/release_internal.h"
#include "merge/replayer_branch.h"
#include "merge/replayer_eviction.h"
#include "merge/replayer_thread.h"
#include "merge/report/report.h"

int replayer_each(struct api_server *server, uint64_t after, uint64_t until, orphan_fn fn, void *arg,
                  struct err *err)
{
    while (after < until) {
        struct tx *tx;
        ledger_merge_progress(server->ledger);
        int rc = ledger_orphan_next(server->ledger, after, &after, &tx, err);
        if (rc == ERR_NOT_FOUND) {
            err_clear(err);
            return 0;
        }
        if (rc)
            return rc;
        if (after <= until)
            fn(arg, after, tx);
        tx_free(tx);
    }
    return 0;
}

struct arrivals {
    struct api_server *server;
    struct branch *branch;
    struct merge_orphans orphans;
    bool has_records; /* of Helm */
    bool deletes_pods;
};

static void note_arrival(void *arg, uint64_t number, const struct tx *tx)
{
    struct arrivals *arrivals = arg;
    struct merge_orphans *orphans = &arrivals->orphans;
    struct release_record record;
    arrivals->has_records |= release_record_of(&record, &tx->outputs[0].key);
    arrivals->deletes_pods |= orphan_deletes_pods(tx);
    branch_add(arrivals->branch, arrivals->server, number, tx);
    orphans->until = number;
    if (!orphans->earliest || tx->time_us < orphans->earliest_us) {
        orphans->earliest = number;
        orphans->earliest_us = tx->time_us;
    }
}

int replayer_survey(struct api_server *server, struct orphan_aliases *aliases, uint64_t *surveyed,
                    struct err *err)
{
    struct arrivals arrivals = {.server = server, .branch = aliases->branch, .orphans = {.after = *surveyed}};
    /* Replay itself reports an orphan that cannot be read, and stops there. */
    replayer_each(server, *surveyed, UINT64_MAX, note_arrival, &arrivals, err);
    err_clear(err);
    if (!arrivals.orphans.until)
        return 0;
    merges_note_orphans(server, &arrivals.orphans);
    if (!replayer_await_branch(server->orphans))
        return err_set(err, ERR_UNAVAILABLE, "the winning branch is not complete yet");
    int rc = arrivals.has_records ? releases_settle(server, aliases, arrivals.orphans.until, err) : 0;
    if (!rc && arrivals.deletes_pods)
        rc = replayer_delete_records(server, *surveyed, arrivals.orphans.until, err);
    if (!rc)
        *surveyed = arrivals.orphans.until;
    return rc;
}
