/* gossipsim RUN SERVERS [FIRST_SEED [SEEDS]]; see world.h. */
#include "world.h"

#include <sodium.h>

#define SERVERS_MIN 20

static const struct run {
    const char *name;
    void (*run)(struct settings settings);
} runs[] = {
    {"faults", run_faults},    {"liars", run_liars},
    {"starved", run_starved},  {"nat", run_nat},
    {"metered", run_metered},  {"traffic", run_traffic},
    {"figure7", run_figure_7}, {"figure8", run_figure_8},
    {"table3", run_table_3},   {NULL, NULL},
};

int main(int argc, char **argv)
{
    const struct run *run = runs;
    unsigned long numbers[] = {0, 1, 1};
    for (int i = 2; i < argc && i < 5; i++)
        numbers[i - 2] = strtoul(argv[i], NULL, 10);
    while (argc > 1 && run->name && strcmp(run->name, argv[1]) != 0)
        run++;
    if (!run->name || numbers[0] < SERVERS_MIN || numbers[0] > REGISTRY_MAX || sodium_init() < 0) {
        fprintf(stderr,
                "usage: gossipsim RUN SERVERS [FIRST_SEED [SEEDS]], with %d to %d servers and one of:",
                SERVERS_MIN, REGISTRY_MAX);
        for (run = runs; run->name; run++)
            fprintf(stderr, " %s", run->name);
        fputc('\n', stderr);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (unsigned long i = 0; i < numbers[2]; i++)
        run->run((struct settings){.servers = (uint32_t)numbers[0], .seed = numbers[1] + i});
    return 0;
}
