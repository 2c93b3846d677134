/* See partition_advice.h. */
#include "context/partition_advice.h"

#include "base/mem.h"
#include "context/partition_state.h"
#include "ledger/quorum.h"
#include "ledger/readiness.h"

#include <string.h>

/* So that it fits into an error's message. The next refusal names the remaining servers. */
#define ADVICE_MAX 1200

static bool has_node(struct api_server *server, const char *name)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object object;
    bool found = !ops->get(snapshot, &(struct resource_key){"", "nodes", "", name}, &object, NULL);
    ops->snapshot_end(snapshot);
    return found;
}

char *partition_taint_command(struct api_server *server, const char *node)
{
    if (has_node(server, node))
        return mem_printf("kubectl taint node %s " PARTITION_OUT_OF_SERVICE "=nodeshutdown:NoExecute", node);
    return mem_printf(
        "echo '{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"metadata\":{\"name\":\"%s\"},\"spec\":"
        "{\"taints\":[{\"key\":\"" PARTITION_OUT_OF_SERVICE "\",\"effect\":\"NoExecute\"}]}}' | "
        "kubectl create -f -",
        node);
}

/* NULL: no voter is missing. */
static char *advise_taints(struct api_server *server)
{
    buf_auto struct buf names = BUF_INIT, commands = BUF_INIT;
    struct partition_state state = api_partition_state(server);
    size_t count = 0;
    for (const struct partition_member *m = state.members; m < state.members + state.count; m++) {
        if (!m->voting || m->reachable || m->out_of_service)
            continue;
        mem_auto char *command = partition_taint_command(server, m->name);
        if (names.len + commands.len + strlen(m->name) + strlen(command) > ADVICE_MAX)
            break;
        buf_printf(&names, "%s%s", count ? " and " : "", m->name);
        buf_printf(&commands, "%s%s", count ? " && " : "", command);
        count++;
    }
    free(state.members);
    const char *cause = state.half && *state.witness && state.missing_height
                            ? "The other half may have later writes, so the witness does not count. Start "
                              "that half if you can. "
                            : "";
    return count ? mem_printf("%sOnly if %s %s switched off, run: %s", cause, names.data,
                              count > 1 ? "are" : "is", commands.data)
                 : NULL;
}

char *partition_advice(struct api_server *server)
{
    const struct ledger_reach reach = ledger_reach(server->ledger);
    struct err err;
    if (ledger_readiness(server->ledger) != LEDGER_READY && partition_refuse_unready(server, &err))
        return mem_strdup(err.message);
    if (ledger_is_outdated(server->ledger)) /* no taint makes it the majority */
        return ledger_divergence(server->ledger) ?: mem_strdup("Use another server");
    if (!reach.quorum && reach.committee)
        return mem_strdup("See `katena committee status`");
    return (reach.quorum ? NULL : advise_taints(server)) ?: mem_strdup("Try again");
}

int partition_refuse_unready(struct api_server *server, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "%s is not ready: %s. Use another server. " PARTITION_LIST_ADVICE,
                   server->node_name, ledger_readiness_text(ledger_readiness(server->ledger)));
}

/* ---- voters without a Node ---- */

static char *describe_vote(const char *node, const char *state)
{
    return mem_printf("the server %s %s counts towards the quorum. If it is gone for good, run `katena node "
                      "remove %s`, or start its "
                      "successor with `--replace %s`",
                      node, state, node, node);
}

char *partition_deletion_warning(struct api_server *server, const char *node)
{
    struct partition_state state = api_partition_state(server);
    bool votes = false;
    for (const struct partition_member *m = state.members; m < state.members + state.count; m++)
        votes |= m->voting && !strcmp(m->name, node);
    free(state.members);
    return votes && state.count > 1 ? describe_vote(node, "keeps its vote without a Node, and") : NULL;
}

void partition_warn_of_hidden_voters(struct api_server *server, json_t *warnings)
{
    struct partition_state state = api_partition_state(server);
    for (const struct partition_member *m = state.members; m < state.members + state.count; m++) {
        if (!m->voting || m->reachable || has_node(server, m->name))
            continue;
        mem_auto char *warning = describe_vote(m->name, "is unreachable and has no Node, but");
        json_array_append_new(warnings, json_string(warning));
    }
    free(state.members);
}
