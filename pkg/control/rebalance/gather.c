/* See gather.h. */
#include "rebalance/gather.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "rebalance/overlay.h"

struct query {
    struct peer_rpc *peers;
    const char *node, *service;
    json_t *question, *answer;
    int timeout_s;
};

static void run_query(void *queries, size_t i)
{
    struct query *e = (struct query *)queries + i;
    struct err err;
    if (peer_rpc_ask_json(e->peers, e->node, e->service, e->question, e->timeout_s, &e->answer, &err))
        log_info("balance", "asking %s (%s): %s", e->node, e->service, err.message);
}

/* Frees the questions. */
static json_t *run_queries(struct query *queries, size_t count, size_t items_max)
{
    json_t *all = json_array();
    thread_parallel_for(THREAD("balance-ask"), count, count, run_query, queries);
    for (struct query *e = queries; e < queries + count; e++) {
        if (json_array_size(e->answer) <= items_max)
            json_array_extend(all, e->answer);
        json_decref(e->question);
        json_decref(e->answer);
    }
    return all;
}

json_t *gather_ask(struct peer_rpc *n, const json_t *nodes, const char *service, const json_t *question)
{
    size_t count = json_array_size(nodes);
    mem_auto struct query *queries = mem_calloc(count + 1, sizeof(*queries));
    for (size_t i = 0; i < count; i++)
        queries[i] = (struct query){.peers = n,
                                    .node = json_string_value(json_array_get(nodes, i)) ?: "",
                                    .service = service,
                                    .question = json_deep_copy(question),
                                    .timeout_s = OVERLAY_MEMBER_S};
    return run_queries(queries, count, 1);
}

int gather_answer(void *peers, const json_t *question, struct sink answer, struct err *err)
{
    const json_t *nodes = json_at(question, "nodes");
    if (json_array_size(nodes) > OVERLAY_GROUP_MAX)
        return err_set(err, ERR_INVALID, "a group has at most %d nodes", OVERLAY_GROUP_MAX);
    json_auto_t *reports = gather_ask(peers, nodes, SERVICE_REPORT, question);
    return peer_rpc_write_json(answer, reports, err);
}

static json_t *ask_groups(struct peer_rpc *n, const struct plan_round *round, const uint32_t *places,
                          uint32_t count)
{
    uint32_t groups = overlay_groups(count);
    mem_auto struct query *queries = mem_calloc(groups, sizeof(*queries));
    for (uint32_t group = 0; group < groups; group++) {
        uint32_t first = overlay_first(count, group);
        json_t *nodes = json_array();
        for (uint32_t i = first; i < overlay_first(count, group + 1); i++)
            json_array_append_new(nodes, json_string(round->nodes[places[i]]->name));
        queries[group] = (struct query){
            .peers = n,
            .node = round->nodes[places[first]]->name,
            .service = groups < count ? SERVICE_REPORTS : SERVICE_REPORT,
            .question = json_pack("{sI so}", "round", (json_int_t)round->number, "nodes", nodes),
            .timeout_s = OVERLAY_GROUP_S};
    }
    return run_queries(queries, groups, OVERLAY_GROUP_MAX);
}

size_t gather_reports(struct plan_report *out, struct peer_rpc *n, const struct plan_round *round,
                      const uint32_t *places, uint32_t count)
{
    bool heard[PLAN_NODES_MAX] = {false};
    json_auto_t *values = ask_groups(n, round, places, count);
    for (size_t i = 0; i < json_array_size(values); i++) {
        struct plan_report report;
        if (plan_report_read(&report, round, json_array_get(values, i), NULL))
            continue;
        out[report.place] = report;
        heard[report.place] = true;
    }
    size_t got = 0;
    for (uint32_t place = 0; place < round->count; place++)
        if (heard[place])
            out[got++] = out[place];
    return got;
}
