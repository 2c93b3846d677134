/* See programs.h. */
#include "context/programs.h"

#include "base/mem.h"
#include "context/partition_advice.h"
#include "context/partition_state.h"
#include "helpers/partition/partition_rule.h"
#include "kind/minority.h"
#include "ledger/readiness.h"

#include <string.h>

bool user_is_program(const struct api_user *user)
{
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], "system:serviceaccounts") || !strcmp(user->groups[i], PROGRAMS_GROUP))
            return true;
    return false;
}

bool programs_exempt(const struct schema_kind *kind, const char *namespace)
{
    return schema_stored(kind)->after_partition == SCHEMA_AFTER_RECORD ||
           minority_is_heartbeat(kind, namespace);
}

static bool rule_applies(struct api_server *server, const struct api_user *user)
{
    return user_is_program(user) && api_partition_consistency(server) == CONSISTENCY_ON;
}

bool program_opts_out(struct api_server *server, const struct api_user *user,
                      const struct partition_view *view)
{
    return view->policy == PARTITION_SAFE && rule_applies(server, user) &&
           api_partition_account_is_available(server, user->name);
}

bool program_needs_majority(struct api_server *server, const struct api_user *user,
                            const struct partition_view *view)
{
    return view->policy != PARTITION_AVAILABLE && rule_applies(server, user) &&
           !program_opts_out(server, user, view);
}

static const char *describe(const struct partition_view *view)
{
    if (view->majority)
        return "has no confirmation from the majority";
    return view->quorum ? "is catching up with the majority" : "is not in the majority";
}

int program_refuse(struct api_server *server, const struct api_user *user, const struct partition_view *view,
                   struct err *err)
{
    api_partition_note_refused(server, user->name);
    if (ledger_readiness(server->ledger) != LEDGER_READY)
        return partition_refuse_unready(server, err);
    mem_auto char *advice = partition_advice(server);
    return err_set(
        err, ERR_UNAVAILABLE,
        "%s %s (it reaches %u of %u servers), and under the partition policy %s only the "
        "majority serves a program's writes, and its reads without a resourceVersion. To work "
        "on every side of later partitions, label %s with " PARTITION_POLICY_LABEL "=Available. %s",
        server->node_name, describe(view), view->reachable, view->members,
        partition_policy_name(view->policy),
        view->policy == PARTITION_STRICT ? "the namespace" : "the ServiceAccount or the namespace", advice);
}
