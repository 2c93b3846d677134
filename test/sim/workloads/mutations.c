/* Each mutation replaces one decision of the product at link time; an invariant has to notice. See check.h.
 */
#include "check.h"

#include "context/partition_record.h"
#include "helpers/partition/partition_rule.h"
#include "helpers/partition/start_plan.h"
#include "replication/split_brain_plan.h"
#include "replication/mount_guard_plan.h"
#include "kubelet/partition/fence.h"
#include "kubelet/partition/suspicion_plan.h"
#include "merge/merge_plan.h"
#include "merge/release/release_internal.h"
#include "merge/replayer_cause.h"
#include "merge/report/report.h"
#include "renewal/election.h"

#include <stdio.h>
#include <string.h>

enum mutation {
    DELETE_DATA,
    KEEP_HOLDER,
    COUNT_BYTES,
    KILL_EVICTED,
    REPLAY_STEPS,
    KEEP_EFFECTS,
    SPLIT_RELEASE,
    NO_WARNING,
    NO_REPORT,
    START_EARLY,
    ALWAYS_MAJORITY,
    START_ANYWHERE,
    RENEW_ANYWHERE,
    NO_FENCING,
    IGNORE_AUTONOMY,
    IGNORE_WITNESS,
    FORGET_SHUTDOWN,
    MUTATIONS
};

static const struct {
    const char *name;
    enum invariant noticed_by;
} mutations[MUTATIONS] = {
    [DELETE_DATA] = {"delete-data", ROWS_RETAINED},
    [KEEP_HOLDER] = {"keep-holder", BUSIER_REPLICA_STAYS},
    [COUNT_BYTES] = {"count-bytes", SERVING_REPLICA_STAYS},
    [KILL_EVICTED] = {"kill-evicted", NO_RESTART},
    [REPLAY_STEPS] = {"replay-steps", RESULT_AT_ONCE},
    [KEEP_EFFECTS] = {"keep-effects", EFFECTS_DROPPED},
    [SPLIT_RELEASE] = {"split-release", RELEASE_IS_WHOLE},
    [NO_WARNING] = {"no-warning", WARNING},
    [NO_REPORT] = {"no-report", MERGE_REPORTED},
    [START_EARLY] = {"start-early", IRREVERSIBLE_WAITS},
    [ALWAYS_MAJORITY] = {"always-majority", WRITES_REFUSED},
    [START_ANYWHERE] = {"start-anywhere", MINORITY_WAITS},
    [RENEW_ANYWHERE] = {"renew-anywhere", ONE_LEADER},
    [NO_FENCING] = {"no-fencing", NEVER_TWO},
    [IGNORE_AUTONOMY] = {"ignore-autonomy", AUTONOMOUS},
    [IGNORE_WITNESS] = {"ignore-witness", MAJORITY_TAKES_OVER},
    [FORGET_SHUTDOWN] = {"forget-shutdown", GRANTED_ONCE},
};

static enum mutation chosen = MUTATIONS;

bool mutation_choose(const char *name)
{
    for (chosen = 0; chosen < MUTATIONS && strcmp(mutations[chosen].name, name) != 0;)
        chosen++;
    return chosen < MUTATIONS;
}

bool mutation_concerns(enum invariant invariant)
{
    return chosen == MUTATIONS || mutations[chosen].noticed_by == invariant;
}

void mutations_print(void)
{
    for (enum mutation m = 0; m < MUTATIONS; m++)
        fprintf(stderr, "      %-16s by %s\n", mutations[m].name, invariant_names[mutations[m].noticed_by]);
}

/* ---- a merge deletes no volume data ---- */

WRAP(enum mount_guard_state, mount_guard_decide, const struct mount_guard_view *view)
{
    enum mount_guard_state state = __real_mount_guard_decide(view);
    return chosen == DELETE_DATA && state == GUARD_SUSPECT ? GUARD_RELEASED : state;
}

WRAP(const json_t *, split_brain_winner, const json_t *replicas, const json_t *holder, const char *node)
{
    return chosen == KEEP_HOLDER ? holder : __real_split_brain_winner(replicas, holder, node);
}

WRAP(void, split_brain_mark_superseded, json_t *replicas, const json_t *base)
{
    if (chosen != COUNT_BYTES)
        __real_split_brain_mark_superseded(replicas, base);
}

/* ---- suspicion ends with the partition ---- */

WRAP(enum suspicion_step, suspicion_decide, const struct suspicion_view *view)
{
    return chosen == KILL_EVICTED ? SUSPICION_STOP : __real_suspicion_decide(view);
}

/* ---- results, not steps ---- */

/* Each step gets a block of its own. */
WRAP(void, merge_plan_finish, struct merge_plan *plan, const struct merge_limits *limits)
{
    static const struct merge_limits one_step = {.outputs = 1, .bytes = 1, .pack_bytes = 1};
    __real_merge_plan_finish(plan, chosen == REPLAY_STEPS ? &one_step : limits);
}

WRAP(bool, orphan_lacks_cause, const struct cause_search *search, const struct tx *tx)
{
    return chosen != KEEP_EFFECTS && __real_orphan_lacks_cause(search, tx);
}

/* Helm's writes are replayed one by one. */
WRAP(int, releases_settle, struct api_server *server, struct orphan_aliases *aliases, uint64_t until,
     struct err *err)
{
    return chosen == SPLIT_RELEASE ? 0 : __real_releases_settle(server, aliases, until, err);
}

/* ---- users are told ---- */

WRAP(char *, quorum_warning, struct api_server *server)
{
    return chosen == NO_WARNING ? NULL : __real_quorum_warning(server);
}

WRAP(void, merges_note_orphans, struct api_server *server, const struct merge_orphans *orphans)
{
    if (chosen != NO_REPORT)
        __real_merges_note_orphans(server, orphans);
}

/* ---- irreversible pods ---- */

WRAP(bool, client_is_final, struct client *client, const json_t *object)
{
    return chosen == START_EARLY || __real_client_is_final(client, object);
}

/* ---- the policies ---- */

WRAP(struct partition_view, partition_decide, const struct partition_facts *facts,
     enum partition_policy policy, int64_t since_us)
{
    struct partition_facts seen = *facts;
    seen.witness &= chosen != IGNORE_WITNESS;
    struct partition_view view = __real_partition_decide(&seen, policy, since_us);
    view.majority |= chosen == ALWAYS_MAJORITY;
    return view;
}

WRAP(enum start_verdict, start_decide, const struct start_case *c)
{
    enum start_verdict verdict = __real_start_decide(c);
    return chosen == START_ANYWHERE && verdict == START_MINORITY ? START_NOW : verdict;
}

WRAP(enum election_verdict, election_decide, const struct election_case *c)
{
    return chosen == RENEW_ANYWHERE ? ELECTION_EXEMPT : __real_election_decide(c);
}

WRAP(bool, fence_holds, struct turn *turn)
{
    return chosen != NO_FENCING && __real_fence_holds(turn);
}

WRAP(bool, node_is_autonomous, const json_t *node)
{
    return chosen != IGNORE_AUTONOMY && __real_node_is_autonomous(node);
}

/* A node does not remember that the others still ran when it stopped. */
WRAP(bool, partition_record_load, struct partition_record *out, const char *data_dir)
{
    bool found = __real_partition_record_load(out, data_dir);
    out->missing_height = chosen == FORGET_SHUTDOWN ? 0 : out->missing_height;
    return found;
}
