/* path_plan: two nodes end on the same path, and on one that works, whatever was lost on the way. */
#include "unit.h"

#include "proxy/path_plan.h"

#include <stdlib.h>

#define STEP_US 100000
#define INTERVAL_US INT64_C(30000000)

enum link { WORKS, DROPS_LARGE, DROPS_ONE_WAY, DROPS_ALL, LINKS };

struct pair {
    struct path paths[2];
    enum link link;
    unsigned seed, loss_percent;
    int64_t now_us;
};

static void deliver(struct pair *p, int from, struct path_action action)
{
    bool direct = action.send < PATH_ASK;
    bool dropped = p->link == DROPS_ALL || (p->link == DROPS_LARGE && action.full_size) ||
                   (p->link == DROPS_ONE_WAY && from == 1);
    if (!action.send || (direct && dropped) || (unsigned)rand_r(&p->seed) % 100 < p->loss_percent)
        return;
    struct path_action answer = path_receive(&p->paths[!from], action.send, p->now_us, INTERVAL_US);
    answer.full_size = answer.send == PATH_PONG && action.full_size;
    if (action.send == PATH_PONG && answer.send) /* its own answer is for no round */
        path_receive(&p->paths[from], p->link == DROPS_ONE_WAY ? PATH_NOTHING : answer.send, p->now_us,
                     INTERVAL_US);
    else
        deliver(p, !from, answer);
}

static void run(struct pair *p, int64_t duration_us)
{
    for (int64_t end_us = p->now_us + duration_us; p->now_us < end_us; p->now_us += STEP_US)
        for (int i = 0; i < 2; i++)
            deliver(p, i, path_tick(&p->paths[i], p->now_us, INTERVAL_US));
}

static void both_end_on_the_path_that_works(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < 500; trial++) {
        struct pair p = {.seed = trial};
        for (int phase = 0; phase < 6; phase++) {
            p.link = (enum link)(rand_r(&p.seed) % LINKS);
            if (rand_r(&p.seed) % 3 == 0) /* a restart */
                p.paths[rand_r(&p.seed) % 2] = (struct path){0};
            p.loss_percent = 50;
            run(&p, rand_r(&p.seed) % 600 * STEP_US);
            p.loss_percent = 0;
            run(&p, 6 * INTERVAL_US);
            if (p.paths[0].tunnel != (p.link != WORKS) || p.paths[1].tunnel != p.paths[0].tunnel)
                fail_msg("trial %u, link %d: tunnel %d and %d", trial, p.link, p.paths[0].tunnel,
                         p.paths[1].tunnel);
        }
    }
}

static void a_node_that_never_answers_keeps_its_route(void **state)
{
    (void)state;
    struct pair p = {.loss_percent = 100};
    run(&p, 10 * INTERVAL_US);
    assert_false(p.paths[0].tunnel);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(both_end_on_the_path_that_works),
    cmocka_unit_test(a_node_that_never_answers_keeps_its_route),
};

UNIT_MAIN(tests)
