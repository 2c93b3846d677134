/* See quorum.h. */
#include "request/quorum.h"

#include "base/mem.h"
#include "context/partition.h"
#include "helpers/partition/partition_rule.h"
#include "ledger/quorum.h"

#include <string.h>

#define HAS_NO_QUORUM " has no quorum"
#define NO_QUORUM "%s reaches %u of %u %s and" HAS_NO_QUORUM
#define NOT_FINAL "changes made here are not final, and may be undone when the partition heals"

const char *quorum_noun(const struct ledger_reach *reach)
{
    return reach->committee ? "voters of the committee" : "nodes";
}

char *quorum_warning(struct api_server *server)
{
    bool has_quorum =
        ledger_reach(server->ledger).quorum && !ledger_has_majority_without_quorum(server->ledger);
    return has_quorum ? NULL : quorum_cut_off_warning(server, true);
}

char *quorum_cut_off_warning(struct api_server *server, bool writes)
{
    struct ledger_reach reach = ledger_reach(server->ledger);
    const char *risk = writes ? NOT_FINAL : "it may not show the changes of other servers";
    if (reach.quorum)
        return mem_printf("%s" HAS_NO_QUORUM " until the servers have caught up with each other: %s",
                          server->node_name, risk);
    return mem_printf(NO_QUORUM ": %s", server->node_name, reach.voters_reachable, reach.voters,
                      quorum_noun(&reach), risk);
}

bool quorum_has_warned(const json_t *warnings)
{
    return strstr(json_string_value(json_array_get(warnings, 0)) ?: "", HAS_NO_QUORUM);
}

static const char *consequence(const struct partition_view *view)
{
    if (view->policy == PARTITION_AVAILABLE)
        return NOT_FINAL;
    if (view->majority)
        return "this side counts as the majority, but " NOT_FINAL;
    return view->policy == PARTITION_STRICT ? "writes are refused here"
                                            : "leader elections and failovers wait here; " NOT_FINAL;
}

char *quorum_report(struct api_server *server, const char *namespace)
{
    struct ledger_reach reach = ledger_reach(server->ledger);
    struct partition_view view;
    if (reach.quorum)
        return NULL;
    api_partition_view(server, namespace, &view);
    return mem_printf(NO_QUORUM ". Under the partition policy %s, %s", server->node_name,
                      reach.voters_reachable, reach.voters, quorum_noun(&reach),
                      partition_policy_name(view.policy), consequence(&view));
}

static void put_head(struct buf *out, const char *name, const char *help)
{
    buf_printf(out, "# HELP katena_partition_%s %s\n# TYPE katena_partition_%s gauge\n", name, help, name);
}

void quorum_metrics(struct api_server *server, struct buf *out)
{
    struct partition_view view;
    api_partition_view(server, NULL, &view);
    put_head(out, "quorum", "Whether this node reaches enough nodes to make changes final.");
    buf_printf(out, "katena_partition_quorum %d\n", ledger_reach(server->ledger).quorum);
    put_head(out, "majority", "Whether this side counts as the majority under the cluster's policy.");
    buf_printf(out, "katena_partition_majority %d\n", view.majority);
    put_head(out, "policy", "The cluster's partition policy.");
    for (enum partition_policy one = PARTITION_AVAILABLE; one <= PARTITION_STRICT; one++)
        buf_printf(out, "katena_partition_policy{policy=\"%s\"} %d\n", partition_policy_name(one),
                   one == view.policy);
}
