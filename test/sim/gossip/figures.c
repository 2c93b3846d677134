/* Figures 7 and 8 of the paper on application migration, and table III of the one on maximum availability. */
#include "world.h"

#include "consensus/committee_plan.h"

#include <math.h>

#define TERM_US (4 * SECOND) /* of a producer */
#define DRAWS 2000
#define FIGURE_7_BLOCKS 150
#define FIGURE_8_BLOCKS 30

struct summary {
    double least, mean, most, chi_square;
};

static struct summary summarize(const char *name, const double *values, uint32_t count)
{
    struct summary s = {.least = values[0], .most = values[0]};
    for (uint32_t i = 0; i < count; i++) {
        s.least = fmin(s.least, values[i]);
        s.most = fmax(s.most, values[i]);
        s.mean += values[i] / count;
    }
    for (uint32_t i = 0; i < count; i++)
        s.chi_square += pow(values[i] - s.mean, 2) / s.mean;
    printf("%-56s %8.2f %8.2f %8.2f\n", name, s.least, s.mean, s.most);
    return s;
}

static void require_even(const char *name, const double *counts, uint32_t n)
{
    require(summarize(name, counts, n).chi_square < n + 5 * sqrt(2.0 * n), "not uniform: %s", name);
}

/* ---- figure 7 ---- */

static void count_seats(double *seats)
{
    mem_auto struct candidate *all = mem_calloc(world.settings.servers, sizeof(*all));
    struct committee committee = {.size = COMMITTEE_SIZE_DEFAULT};
    for (uint64_t i = 0; i < DRAWS; i++) {
        each_server (s) {
            all[s->id] = (struct candidate){
                .name = s->name, .zone = zone_of(s), .reachable = true, .arg = &seats[s->id]};
        }
        hash_content(committee.seed, &i, sizeof(i));
        for (size_t k = committee_draw(all, world.settings.servers, &committee); k-- > 0;)
            ++*(double *)all[k].arg;
    }
}

void run_figure_7(struct settings settings)
{
    double seats[REGISTRY_MAX] = {0}, blocks[REGISTRY_MAX] = {0};
    uint32_t voters = 0;
    begin_settled(settings);
    for (int i = 0; i < FIGURE_7_BLOCKS; i++) {
        const struct write *write = server_write(any_server());
        world_run(TERM_US);
        world_await(chains_agree, 5, "a write is final");
        const struct block *block = write->server->store.chain[height_of(write->server, write)].block;
        const struct server *producer = server_of(block->header.producer);
        require(producer->votes, "a standby server has produced a block");
        blocks[producer->id]++;
    }
    each_server (s) {
        if (s->votes)
            blocks[voters++] = blocks[s->id];
    }
    count_seats(seats);
    printf("\nFigure 7 with katena's own code: %u servers, %d terms, and the committees of %d seeds\n%65s "
           "%8s %8s\n",
           settings.servers, FIGURE_7_BLOCKS, DRAWS, "least", "mean", "most");
    require_even("blocks that each voter has produced", blocks, voters);
    require_even("committees into which each server is drawn", seats, settings.servers);
    printf("The paper draws a committee for each slot. katena keeps one until a voter is absent.\n");
    world_end();
}

/* ---- figure 8 ---- */

static bool all_have_the_write(void)
{
    each_server (s) {
        if (height_of(s, world.writes) == UINT64_MAX)
            return false;
    }
    return true;
}

static bool one_has_it_final(void)
{
    each_server (s) {
        if (height_of(s, world.writes) <= s->store.final_height)
            return true;
    }
    return false;
}

static struct milestone {
    const char *name;
    bool (*reached)(void);
    double seconds[FIGURE_8_BLOCKS];
} milestones[] = {
    {"it is acknowledged", writes_are_answered, {0}},
    {"all servers have its block", all_have_the_write, {0}},
    {"the committee has finalized it", one_has_it_final, {0}},
    {"it is final on all servers", chains_agree, {0}},
};
#define MILESTONES (sizeof(milestones) / sizeof(*milestones))

void run_figure_8(struct settings settings)
{
    settings.wide_area = true;
    begin_settled(settings);
    for (int i = 0; i < FIGURE_8_BLOCKS; i++) {
        const struct write *write = server_write(any_server());
        for (size_t next = 0; next != (1u << MILESTONES) - 1; world_run(10 * MS)) {
            double seconds = (double)(world.now_us - write->submitted_us) / SECOND;
            require(seconds < 16, "a block is not final within the paper's slot");
            for (size_t k = 0; k < MILESTONES; k++)
                if (!(next & 1u << k) && milestones[k].reached()) {
                    milestones[k].seconds[i] = seconds;
                    next |= 1u << k;
                }
        }
        world_run(2 * SECOND + draw(SECOND));
    }
    printf("\nFigure 8 with katena's own code: %u servers, a committee of %d, delays of 1 to 80 ms, 2 %% up "
           "to 800 ms\n"
           "printed: every block has its votes within two thirds of a slot of 16 s\n%-56s %8s %8s %8s\n",
           settings.servers, COMMITTEE_SIZE_DEFAULT, "seconds from a write until", "least", "mean", "most");
    for (size_t k = 0; k < MILESTONES; k++)
        summarize(milestones[k].name, milestones[k].seconds, FIGURE_8_BLOCKS);
    world_end();
}

/* ---- table III ---- */

static const struct row {
    uint32_t failed_percent[ZONES];
    uint32_t partitions; /* with three, the last zone is split too */
    uint32_t side[ZONES];
    const char *printed;
} rows[] = {
    {{50, 50, 50}, 0, {0, 0, 0}, "Available"},   {{100, 0, 0}, 0, {0, 0, 0}, "Available 1"},
    {{100, 100, 100}, 0, {0, 0, 0}, "Fault"},    {{100, 0, 0}, 1, {1, 0, 0}, "Available 1"},
    {{50, 50, 50}, 1, {0, 0, 1}, "Available 2"}, {{50, 50, 50}, 2, {0, 1, 2}, "Available 2"},
    {{50, 50, 50}, 3, {0, 1, 2}, "Available 2"},
};

static void inject(const struct row *row)
{
    each_server (s) {
        s->side = row->side[zone_of(s)] + (row->partitions == ZONES && zone_of(s) == ZONES - 1 && s->id % 2);
        if (s->id * 100 < row->failed_percent[zone_of(s)] * world.settings.servers)
            server_crash(s, true);
    }
    network_partition();
    world_run(7 * SECOND);
    world_await(views_are_right, 30, "each side is connected");
}

static void run_row(const struct row *row)
{
    uint32_t voters[ZONES + 1] = {0}, live = 0, final = 0, most_voters = 0;
    const struct write *before = world.writes;
    inject(row);
    each_server (s) {
        if (s->core)
            voters[s->side] += server_write(s)->server->votes;
    }
    world_await(writes_are_answered, 10, "every live server acknowledges a write");
    world_run(3 * SECOND);
    for (const struct write *write = world.writes; write != before; write = write->next, live++) {
        const struct server *s = write->server;
        bool is_final = height_of(s, write) <= s->store.final_height;
        require(is_final == (voters[s->side] >= consensus_quorum(s->core)),
                "exactly the side with the committee's quorum finalizes");
        final += is_final;
        most_voters = voters[s->side] > most_voters ? voters[s->side] : most_voters;
    }
    printf("%3u/%3u/%3u %11u %13s %14u %18u %14u %17.1f s\n", row->failed_percent[0], row->failed_percent[1],
           row->failed_percent[2], row->partitions, row->printed, live, most_voters, final, heal());
}

void run_table_3(struct settings settings)
{
    printf("\nTable III with katena's own code: %u servers in 3 zones; each live server gets a write\n"
           "%-11s %11s %13s %14s %18s %14s %19s\n",
           settings.servers, "failed, %", "partitions", "printed", "acknowledged", "voters on one side",
           "final at once", "final after heal");
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        begin_settled(settings);
        run_row(&rows[i]);
        world_end();
    }
}
