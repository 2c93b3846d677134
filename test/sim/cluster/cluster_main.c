/* clustersim [--seed N] [--seeds N] [--random N] [--nodes N] [--mutate NAME] [--phases N] [--skew-ms N]
 * [--trace | --messages] [--earlier LIBRARY] [--far] [--starved] [--lost] [--back] [--aggregates] [--cost]
 * [--committee] [--witness] [--programs] [--hosts] [--until VIOLATION]; see cluster.h. */
#include "cluster.h"

#include "seed.h"

#include <sodium.h>
#include <stdlib.h>

/* With --aggregates a bit more than VOTE_LIST_MAX validators act at first, so that both forms of certificates
 * occur. */
#define AGGREGATES_NODES 50
#define AGGREGATES_LIARS 4

/* What a mutation breaks may show elsewhere first in one world, so some more are played. */
#define WORLDS_BROKEN 5

static const char *const mutations[] = {
    "nothing",      "drop-orphans", "report-nothing", "early-durable", "false-have",  "lose-have",
    "deaf",         "forged-votes", "lose-votes",     "old-record",    "no-index",    "rotten-state",
    "stuck-branch", "lose-tx",      "restless",       "ask-again",     "impatient",   "early-level",
    "no-claim",     "unstaged",     "show-staged",    "local-read",    "no-recovery", "silent-disk",
    "own-clock",    "no-eviction",  "hasty",          "never-final",
};

struct arguments {
    uint64_t seed, seeds;
    uint32_t random; /* further worlds, from the seed of seed_draw on */
    uint32_t nodes;
    uint32_t mutation;
    const char *until; /* no world is played after one whose violation has this text; may be NULL */
    uint32_t phases;   /* of trouble; 0: as the seed says */
    int64_t skew_us;   /* at most that in place of what the seed says; -1: as it says */
    int trace;
    bool cost;
    bool far, starved, lost, back, committee, witness, programs, hosts;
    struct cluster_program earlier; /* zeros: none */
    bool aggregates;
};

static int usage(const char *program)
{
    fprintf(stderr,
            "usage: %s [--seed N] [--seeds N] [--random N] [--nodes N] [--mutate NAME] [--phases N] "
            "[--skew-ms N] "
            "[--trace | --messages] [--earlier LIBRARY] [--far] [--starved] [--lost] [--back] [--aggregates] "
            "[--committee] [--witness] [--programs] [--hosts] [--cost] [--until VIOLATION]\nmutations:",
            program);
    for (size_t i = 1; i < sizeof(mutations) / sizeof(mutations[0]); i++)
        fprintf(stderr, " %s", mutations[i]);
    fputc('\n', stderr);
    return 2;
}

static uint32_t mutation_find(const char *name)
{
    for (uint32_t i = 0; i < sizeof(mutations) / sizeof(mutations[0]); i++)
        if (strcmp(mutations[i], name) == 0)
            return i;
    return CLUSTER_NONE;
}

static bool arguments_parse(struct arguments *a, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--trace") == 0) {
            a->trace = 1;
        } else if (strcmp(argv[i], "--messages") == 0) {
            a->trace = 2;
        } else if (strcmp(argv[i], "--cost") == 0) {
            a->cost = true;
        } else if (strcmp(argv[i], "--aggregates") == 0) {
            a->aggregates = true;
        } else if (strcmp(argv[i], "--committee") == 0) {
            a->committee = true;
        } else if (strcmp(argv[i], "--lost") == 0) {
            a->lost = true;
        } else if (strcmp(argv[i], "--witness") == 0) {
            a->witness = true;
        } else if (strcmp(argv[i], "--programs") == 0) {
            a->programs = true;
        } else if (strcmp(argv[i], "--hosts") == 0) {
            a->hosts = true;
        } else if (strcmp(argv[i], "--back") == 0) {
            a->back = true;
        } else if (strcmp(argv[i], "--far") == 0) {
            a->far = true;
        } else if (strcmp(argv[i], "--starved") == 0) {
            a->starved = true;
        } else if (i + 1 == argc) {
            return false;
        } else if (strcmp(argv[i], "--seed") == 0) {
            a->seed = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--seeds") == 0) {
            a->seeds = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--until") == 0) {
            a->until = argv[++i];
        } else if (strcmp(argv[i], "--random") == 0) {
            a->random = (uint32_t)strtoul(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--nodes") == 0) {
            a->nodes = (uint32_t)strtoul(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--phases") == 0) {
            a->phases = (uint32_t)strtoul(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--skew-ms") == 0) {
            a->skew_us = 1000 * strtoll(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--earlier") == 0) {
            if (!cluster_program_load(&a->earlier, argv[++i]))
                return false;
        } else if (strcmp(argv[i], "--mutate") == 0) {
            a->mutation = mutation_find(argv[++i]);
        } else {
            return false;
        }
    }
    return a->mutation != CLUSTER_NONE && a->nodes <= CLUSTER_NODES_MAX;
}

/* Votes take longer than a round: by 130 to 600 ms each way, or by processors that make 100 to 300 steps in a
 * second and disks to match. */
static void options_slow(struct cluster_options *o, const struct arguments *a, struct cluster_world *dice)
{
    o->slowness = 6;
    o->deep = o->evaluates = false;
    if (a->far) {
        o->latency_min_us = cluster_draw_us(dice, 130000, 600000);
        o->latency_max_us += o->latency_min_us;
    }
    if (a->starved) {
        o->step_us = cluster_draw_us(dice, 3300, 10000);
        o->write_max_us = 10 * o->step_us;
    }
}

/* There are enough standby nodes to replace a quorum. An exchange may leave one voter less than the size, and
 * four tolerate one liar. Seats change one at a time, so convergence takes longer. */
static void options_committee(struct cluster_options *o, const struct arguments *a,
                              struct cluster_world *dice)
{
    o->liars = o->liars > 0;
    o->committee = o->liars ? 5 : 3 + cluster_draw(dice, 3);
    uint32_t least = o->committee + finality_quorum(o->committee, false);
    o->nodes = a->nodes > least ? a->nodes : least + cluster_draw(dice, 2);
    o->slowness *= 2;
    o->deep = false;
}

static void options_hosts(struct cluster_options *o, const struct arguments *a)
{
    static const uint32_t sizes[] = {1, 2, 3, 5};
    o->hosts = true;
    o->nodes = a->nodes ?: sizes[o->seed % 4];
    o->phases = a->phases ?: 1;
    o->churn = o->bare = o->deep = o->evaluates = false;
    o->liars = 0;
}

/* A world's size and manners come from its seed too. */
static struct cluster_options options_draw(const struct arguments *a, uint64_t seed)
{
    struct cluster_options o = cluster_options_default();
    struct cluster_world dice = {.random = seed ^ 0x636c7573746572u};
    o.seed = seed;
    o.nodes = a->nodes ? a->nodes : 2 + cluster_draw(&dice, 6);
    if (cluster_draw(&dice, 4) == 0 && o.nodes > 3 && !a->mutation)
        o.liars = 1 + cluster_draw(&dice, (o.nodes - 1) / 3);
    o.churn = !a->mutation && o.nodes > 2 && cluster_draw(&dice, 4) == 0;
    bool grown = o.churn && cluster_draw(&dice, 2);
    o.bare = grown && o.liars == 0; /* a small set tolerates none */
    o.evaluates = !a->mutation && cluster_draw(&dice, 10) == 0;
    o.serial_disk = cluster_draw(&dice, 2);
    uint32_t skew = cluster_draw(&dice, 4);
    o.skew_max_us = skew == 0 ? 0 : skew == 3 ? 500000 : 200000;
    o.phases = a->phases;
    if (a->skew_us >= 0)
        o.skew_max_us = a->skew_us;
    o.latency_max_us = cluster_draw(&dice, 2) ? 3000 : 20000;
    o.write_max_us = cluster_draw(&dice, 3) ? 3000 : 30000;
    o.write_fails = cluster_draw(&dice, 3) ? 0 : 50;
    o.mutation = a->mutation;
    o.deep = !o.churn && (cluster_draw(&dice, 10) == 0 || a->mutation == MUTATE_ASK_AGAIN);
    if (o.deep) /* long branches are to be fetched and written in time */
        o.write_max_us = 3000;
    o.trace = a->trace;
    o.back = a->back;
    o.programs = a->programs;
    if (a->earlier.step) { /* two nodes of the first release may never find where deep branches part */
        o.earlier = &a->earlier;
        o.deep = o.evaluates = false;
        o.liars = 0;
    }
    if (a->far || a->starved)
        options_slow(&o, a, &dice);
    if (a->lost || a->witness) {
        o.lost = a->lost;
        o.witness = !a->lost;
        o.nodes += o.nodes % 2;
        o.churn = o.bare = o.deep = false;
        o.liars = 0;
    }
    if (a->hosts)
        options_hosts(&o, a);
    if (a->committee && !a->lost && !a->witness)
        options_committee(&o, a, &dice);
    if (a->aggregates) {
        o.aggregates = o.churn = true;
        o.bare = false;
        o.nodes = a->nodes ? a->nodes : AGGREGATES_NODES;
        o.liars = o.liars ? AGGREGATES_LIARS : 0;
    }
    return o;
}

static void total_add(struct cluster_stats *total, const struct cluster_stats *s)
{
    total->submitted += s->submitted;
    total->included += s->included;
    total->rejected += s->rejected;
    total->lost += s->lost;
    total->messages += s->messages;
    total->blocks += s->blocks;
    total->crashes += s->crashes;
    total->switches += s->switches;
    total->orphans += s->orphans;
    total->reported += s->reported;
    total->joins += s->joins;
    total->leaves += s->leaves;
    total->lies += s->lies;
    total->seeds += s->seeds;
    total->upgrades += s->upgrades;
    total->ways_back += s->ways_back;
    total->late += s->late;
    total->staged += s->staged;
    total->reads += s->reads;
    total->warned += s->warned;
    total->answer_us_sum += s->answer_us_sum;
    if (s->answer_us_max > total->answer_us_max)
        total->answer_us_max = s->answer_us_max;
    if (s->converged_us > total->converged_us)
        total->converged_us = s->converged_us;
}

static void total_print(const struct cluster_stats *t, uint64_t worlds)
{
    printf(
        "%ju worlds: %ju transactions (%ju included, %ju rejected, %ju of unknown fate), %ju blocks, %ju "
        "messages, %ju crashes, %ju chain switches, %ju orphans (%ju reported), %ju joins, %ju leaves, %ju "
        "lies, %ju seeds\n",
        (uintmax_t)worlds, (uintmax_t)t->submitted, (uintmax_t)t->included, (uintmax_t)t->rejected,
        (uintmax_t)t->lost, (uintmax_t)t->blocks, (uintmax_t)t->messages, (uintmax_t)t->crashes,
        (uintmax_t)t->switches, (uintmax_t)t->orphans, (uintmax_t)t->reported, (uintmax_t)t->joins,
        (uintmax_t)t->leaves, (uintmax_t)t->lies, (uintmax_t)t->seeds);
    if (t->upgrades)
        printf("%ju upgrades of a node, %ju ways back\n", (uintmax_t)t->upgrades, (uintmax_t)t->ways_back);
    if (t->staged)
        printf("%ju final writes, %ju confirmed reads, %ju writes with a warning\n", (uintmax_t)t->staged,
               (uintmax_t)t->reads, (uintmax_t)t->warned);
    uint64_t answered = t->included + t->rejected;
    printf("%ju refused transactions are in the chain: a part that was cut off had included them\n",
           (uintmax_t)t->late);
    printf("answered in %.3f s on average, %.2f s at most; converged after healing in %.2f s at most\n",
           answered ? (double)t->answer_us_sum / 1e6 / (double)answered : 0, (double)t->answer_us_max / 1e6,
           (double)t->converged_us / 1e6);
}

/* head: of the first node at the end. */
static bool run(const struct arguments *a, uint64_t seed, struct cluster_stats *total,
                uint8_t head[HASH_SIZE])
{
    struct cluster_options options = options_draw(a, seed);
    struct cluster_world w;
    cluster_begin(&w, &options);
    bool ok = cluster_play(&w);
    if (!ok)
        printf("seed %ju, %u nodes, %u liars%s: violated: %s\n", (uintmax_t)seed, w.o.nodes, w.o.liars,
               w.o.bare    ? ", grown"
               : w.o.churn ? ", churn"
               : w.o.deep  ? ", deep"
                           : "",
               w.failure);
    total_add(total, &w.stats);
    memcpy(head, chain_store_head(&w.nodes[0].store)->header.hash, HASH_SIZE);
    bool is_last = !ok && a->until && strstr(w.failure, a->until);
    cluster_end(&w);
    fflush(stdout);
    if (is_last)
        exit(1);
    return ok;
}

/* The same seed gives the same world. */
static bool is_repeatable(const struct arguments *a)
{
    struct cluster_stats forgotten = {0};
    uint8_t first[HASH_SIZE], again[HASH_SIZE];
    if (!run(a, a->seed, &forgotten, first) || !run(a, a->seed, &forgotten, again))
        return false;
    if (memcmp(first, again, HASH_SIZE) != 0)
        printf("seed %ju: violated: two runs differ\n", (uintmax_t)a->seed);
    return memcmp(first, again, HASH_SIZE) == 0;
}

static bool run_all(const struct arguments *a)
{
    struct cluster_stats total = {0};
    uint8_t head[HASH_SIZE];
    uint64_t worlds = 0, broken = 0, broken_max = a->mutation ? WORLDS_BROKEN : 1;
    if (a->seeds > 1 && !a->mutation && !is_repeatable(a))
        return false;
    for (uint64_t seed = a->seed; seed < a->seed + a->seeds && broken < broken_max; seed++, worlds++)
        broken += !run(a, seed, &total, head);
    if (broken)
        return false;
    uint64_t drawn = a->random ? seed_draw() : 0;
    for (uint64_t seed = drawn; seed < drawn + a->random; seed++, worlds++)
        if (!run(a, seed, &total, head))
            return false;
    total_print(&total, worlds);
    return true;
}

int main(int argc, char **argv)
{
    struct arguments a = {.seed = 1, .seeds = 1, .skew_us = -1};
    struct err err;
    if (!arguments_parse(&a, argc, argv) || sodium_init() < 0)
        return usage(argv[0]);
    if (a.aggregates && bls_require(&err)) {
        fprintf(stderr, "%s\n", err.message);
        return 2;
    }
    if (a.cost) {
        struct cluster_options options = cluster_options_default();
        return cluster_cost(&options);
    }
    return run_all(&a) ? 0 : 1;
}
