/* The command line of the workload simulator. It runs each seed in a process of its own. See world.h. */
#include "check.h"

#include "base/mem_tune.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_USAGE 2
#define EXIT_SKIPPED 77
#define CPU_LIMIT_S 120 /* of one seed: more is a loop without an end */

struct arguments {
    uint64_t seed, seeds;
    int nodes, policy, trace;
    bool repeat, keep_going, complete, list;
};

/* Written by the process of a seed. */
struct outcome {
    struct findings findings;
    uint64_t hash;
    int64_t simulated_us;
    int nodes;
    enum partition_policy policy;
};

struct totals {
    unsigned seeds, failed, checked[INVARIANTS], violated[INVARIANTS];
    int64_t simulated_us;
};

static int usage(const char *program)
{
    fprintf(stderr,
            "usage: %s [OPTION...]\n"
            "  --seed N       the first seed (1)\n"
            "  --seeds N      how many (1)\n"
            "  --nodes N      2 to 4, instead of what the seed says\n"
            "  --policy NAME  Available, Safe or Strict, instead of what the seed says\n"
            "  --lost         each fault is the loss of a node\n"
            "  --restarts     shutdowns, boots and old disk images under Safe, instead of partitions\n"
            "  --trace        print what happens; twice: also each write\n"
            "  --repeat       run the first seed twice, and compare the traces\n"
            "  --keep-going   go on after a seed that fails\n"
            "  --complete     fail if some invariant was never exercised\n"
            "  --list         print the invariants that each seed exercises\n"
            "  --mutate NAME  break the product, which has to be noticed:\n",
            program);
    mutations_print();
    return EXIT_USAGE;
}

static bool parse_number(const char *text, uint64_t low, uint64_t high, uint64_t *out)
{
    char *end;
    *out = strtoull(text, &end, 10);
    return *text && !*end && *out >= low && *out <= high;
}

static bool parse_option(struct arguments *a, int option)
{
    uint64_t nodes;
    enum partition_policy policy;
    switch (option) {
    case 's':
        return parse_number(optarg, 0, INT64_MAX, &a->seed);
    case 'n':
        return parse_number(optarg, 1, INT32_MAX, &a->seeds);
    case 'o':
        return parse_number(optarg, 2, NODES_MAX, &nodes) && (a->nodes = (int)nodes);
    case 'p':
        return partition_policy_parse(&policy, optarg) && (a->policy = (int)policy) >= 0;
    case 'm':
        return mutation_choose(optarg);
    case 'x':
        return world.only_losses = true;
    case 'b':
        return world.restarts = true;
    case 't':
        return ++a->trace;
    case 'r':
        return a->repeat = true;
    case 'k':
        return a->keep_going = true;
    case 'l':
        return a->list = true;
    case 'c':
        return a->complete = true;
    default:
        return false;
    }
}

static bool parse_arguments(struct arguments *a, int argc, char **argv)
{
    static const struct option options[] = {{"seed", required_argument, NULL, 's'},
                                            {"seeds", required_argument, NULL, 'n'},
                                            {"nodes", required_argument, NULL, 'o'},
                                            {"policy", required_argument, NULL, 'p'},
                                            {"mutate", required_argument, NULL, 'm'},
                                            {"lost", no_argument, NULL, 'x'},
                                            {"trace", no_argument, NULL, 't'},
                                            {"repeat", no_argument, NULL, 'r'},
                                            {"keep-going", no_argument, NULL, 'k'},
                                            {"complete", no_argument, NULL, 'c'},
                                            {"list", no_argument, NULL, 'l'},
                                            {"restarts", no_argument, NULL, 'b'},
                                            {0}};
    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;)
        if (!parse_option(a, option))
            return false;
    return optind == argc;
}

static _Noreturn void play(const struct arguments *a, uint64_t seed, struct outcome *out)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_LIMIT_S, CPU_LIMIT_S});
    if (!system_isolate()) {
        printf("skipped: no private file system can be had: %s\n", strerror(errno));
        _exit(EXIT_SKIPPED);
    }
    trace_set_level(a->trace);
    fibers_begin(seed);
    system_seed_libraries();
    check_begin(&out->findings);
    schedule_play(seed, a->nodes, a->policy);
    out->hash = trace_hash();
    out->simulated_us = now_us();
    out->nodes = world.node_count;
    out->policy = world.policy;
    _exit(0);
}

/* False: the process did not come to its end. */
static bool run_process(const struct arguments *a, uint64_t seed, struct outcome *out)
{
    int status = 0;
    memset(out, 0, sizeof(*out));
    pid_t child = fork();
    if (child == 0)
        play(a, seed, out);
    if (child < 0 || waitpid(child, &status, 0) < 0) {
        perror("fork");
        exit(1);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_SKIPPED)
        exit(EXIT_SKIPPED);
    if (status)
        printf("seed %ju: violated: it ended early%s%s\n", (uintmax_t)seed, WIFSIGNALED(status) ? ": " : "",
               WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "");
    return !status;
}

static void list_exercised(uint64_t seed, const struct outcome *out)
{
    printf("seed %ju, %d nodes, %s:", (uintmax_t)seed, out->nodes, partition_policy_name(out->policy));
    for (enum invariant i = 0; i < INVARIANTS; i++)
        if (out->findings.checked[i])
            printf(" %s", invariant_names[i]);
    putchar('\n');
}

static void run_seed(const struct arguments *a, uint64_t seed, struct outcome *out, struct totals *totals)
{
    bool ok = run_process(a, seed, out);
    for (enum invariant i = 0; i < INVARIANTS; i++) {
        const char *violation = out->findings.violations[i];
        totals->checked[i] += out->findings.checked[i];
        if (!*violation || !mutation_concerns(i))
            continue;
        printf("seed %ju, %d nodes, %s: violated: %s: %s\n", (uintmax_t)seed, out->nodes,
               partition_policy_name(out->policy), invariant_names[i], violation);
        totals->violated[i]++;
        ok = false;
    }
    if (a->list)
        list_exercised(seed, out);
    totals->seeds++;
    totals->failed += !ok;
    totals->simulated_us += out->simulated_us;
}

static bool is_repeatable(const struct arguments *a, struct outcome *out)
{
    uint64_t first = out->hash;
    bool same = run_process(a, a->seed, out) && out->hash == first;
    printf("seed %ju: %s\n", (uintmax_t)a->seed,
           same ? "two runs have one trace" : "violated: two runs differ");
    return same;
}

/* Returns whether each invariant was exercised. */
static bool print_totals(const struct totals *t, uint64_t last_hash)
{
    struct rusage used;
    bool complete = true;
    for (enum invariant i = 0; i < INVARIANTS; i++) {
        printf("%-22s %7u cases", invariant_names[i], t->checked[i]);
        printf(t->violated[i] ? ", violated in %u seeds\n" : "\n", t->violated[i]);
        complete &= t->checked[i] > 0 || i == GRANTED_ONCE; /* which only --restarts has */
    }
    getrusage(RUSAGE_CHILDREN, &used);
    double cpu_s = (double)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
                   (double)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    printf("%u seeds, %u failed; %.1f hours simulated in %.1f s of processor time; last trace %016jx\n",
           t->seeds, t->failed, (double)t->simulated_us / SECOND / 3600, cpu_s, (uintmax_t)last_hash);
    return complete;
}

int main(int argc, char **argv)
{
    struct arguments a = {.seed = 1, .seeds = 1, .policy = -1};
    struct totals totals = {0};
    if (!parse_arguments(&a, argc, argv))
        return usage(argv[0]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    mem_tune();
    struct outcome *outcome =
        mmap(NULL, sizeof(*outcome), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    for (uint64_t i = 0; i < a.seeds && (!totals.failed || a.keep_going); i++) {
        run_seed(&a, a.seed + i, outcome, &totals);
        if (i == 0 && a.repeat && !is_repeatable(&a, outcome))
            return 1;
    }
    bool complete = print_totals(&totals, outcome->hash);
    if (a.complete && !complete)
        puts("some invariant was never exercised");
    return totals.failed || (a.complete && !complete);
}
