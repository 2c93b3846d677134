/*
 * Runs the product's collection of reports (rebalance/gather.h) on the producer and on each representative,
 * under a virtual clock. The linker replaces the requests between nodes, and the threads that wait for them.
 */
#include "fleet.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "consensus/roles.h"
#include "rebalance/gather.h"

#include <math.h>

#define WRAP(type, name, ...)                               \
    type wrap_##name(__VA_ARGS__) __asm__("__wrap_" #name); \
    type wrap_##name(__VA_ARGS__)

/* The node that asks. */
struct peer_rpc {
    struct fleet *fleet;
    const struct plan_round *round;
    const struct plan_report *reports;
    struct fleet_gathering *gathering;
    const struct fleet_node *self; /* NULL: the producer */
};

static double now_s;

WRAP(void, thread_parallel_for, const struct thread_options *options, size_t count, size_t width,
     void (*fn)(void *arg, size_t i), void *arg)
{
    double began_s = now_s, ended_s = now_s;
    (void)options;
    for (size_t i = 0; i < count; i++) {
        began_s = i % width ? began_s : ended_s;
        now_s = began_s;
        fn(arg, i);
        ended_s = fmax(ended_s, now_s);
    }
    now_s = ended_s;
}

WRAP(int, peer_rpc_write_json, struct sink answer, const json_t *value, struct err *err)
{
    (void)err;
    *(json_t **)answer.arg = json_deep_copy(value);
    return 0;
}

static json_t *serve(struct peer_rpc node, uint32_t place, const char *service, const json_t *question)
{
    json_t *answer = NULL;
    double began_s = now_s;
    node.self = &node.fleet->nodes[place];
    if (!strcmp(service, SERVICE_REPORT) || node.self->manner != FLEET_HONEST)
        return json_pack("[o]", plan_report_dump(&node.reports[place], node.round));
    gather_answer(&node, question, (struct sink){.arg = &answer}, NULL);
    node.gathering->groups_s = fmax(node.gathering->groups_s, now_s - began_s);
    return answer;
}

WRAP(int, peer_rpc_ask_json, struct peer_rpc *from, const char *name, const char *service,
     const json_t *question, int patience_s, json_t **out, struct err *err)
{
    uint32_t place = (uint32_t)strtoul(name + 1, NULL, 10);
    const struct fleet_node *to = &from->fleet->nodes[place];
    double deadline_s = now_s + patience_s;
    json_auto_t *answer = serve(*from, place, service, question);
    if (to != from->self)
        now_s += fleet_ask_s(from->fleet);
    if (to->manner == FLEET_SILENT || now_s >= deadline_s) {
        now_s = deadline_s;
        return err_set(err, ERR_TIMEOUT, "no answer");
    }
    *out = json_incref(answer);
    return 0;
}

void fleet_gather(struct fleet *f, struct fleet_gathering *out, int side, const struct plan_round *round,
                  const struct plan_report *reports)
{
    static const uint8_t seed[ROLES_SEED_SIZE] = "fleet";
    uint32_t live[PLAN_NODES_MAX], count = 0;
    roles_order(live, f->count, seed, (uint64_t)round->number);
    for (uint32_t i = 0; i < f->count; i++)
        if (f->nodes[live[i]].side == side)
            live[count++] = live[i];
    mem_auto struct plan_report *valid = mem_calloc(round->count, sizeof(*valid));
    struct peer_rpc producer = {.fleet = f, .round = round, .reports = reports, .gathering = out};
    *out = (struct fleet_gathering){0};
    log_set_level(LOG_LEVEL_WARN); /* each timeout is logged */
    now_s = 0;
    out->count = (uint32_t)gather_reports(valid, &producer, round, live, count);
    out->all_s = now_s;
    for (uint32_t i = 0; i < out->count; i++)
        out->heard[valid[i].place] = true;
}
