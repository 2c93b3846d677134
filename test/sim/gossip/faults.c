/* Runs with crashes, partitions, liars, NAT and metered servers. */
#include "world.h"

#include <sys/param.h>

#define LINKS_MOST 20 /* of one server at rest, where all can dial each other */
#define LINKS_MEAN_MOST 5.5

static void write_some(int count)
{
    for (int i = 0; i < count; i++) {
        server_write(any_server());
        world_run(draw(400 * MS));
    }
    world_await(writes_are_answered, 12, "every live server acknowledges writes");
}

static bool is_idle(void)
{
    uint64_t frames = world.frames;
    world_run(10 * SECOND);
    return world.frames == frames;
}

static void come_to_rest(void)
{
    uint32_t most = 0;
    double mean = 0;
    world_await(is_idle, 180, "an idle cluster sends only heartbeats");
    each_server (s) {
        most = MAX(most, s->connection_count);
        mean += (double)s->connection_count / world.settings.servers;
    }
    printf("at rest: %.1f connections for each server, at most %u\n", mean, most);
    require(world.settings.public_servers || (most <= LINKS_MOST && mean <= LINKS_MEAN_MOST),
            "too many connections");
    world.false_deaths = 0;
}

/* ---- faults ---- */

static void kill_one(void)
{
    server_crash(any_server(), false);
}

static void unplug_one(void)
{
    server_crash(any_server(), true);
}

static void unplug_peers_of_one(void)
{
    const struct server *s = any_server();
    for (uint32_t i = 0; i < s->connection_count; i++)
        server_crash(s->connections[i]->end[s->connections[i]->end[0] == s], true);
}

static void unplug_a_third(void)
{
    for (uint32_t i = 0; i < world.settings.servers / 3; i++)
        unplug_one();
}

static void split_in_halves(void)
{
    each_server (s) {
        s->side = draw(2);
    }
}

static void split_into_zones(void)
{
    each_server (s) {
        s->side = zone_of(s);
    }
}

static void split_off_three(void)
{
    for (int i = 0; i < 3; i++)
        any_server()->side = 1;
}

static const struct fault {
    const char *name;
    void (*inject)(void);
    double noticed_s; /* at the latest, all views are right */
    bool finds_late;  /* the servers of a side may count each other as down until they have met */
} faults[] = {
    {"a process is killed", kill_one, 1, false},
    {"a server loses power", unplug_one, 3.6, false},
    {"all peers of one server lose power", unplug_peers_of_one, 6.5, false},
    {"a third of the servers lose power", unplug_a_third, 8, false},
    {"a partition into halves", split_in_halves, 8, false},
    {"a partition into three zones", split_into_zones, 8, false},
    {"three servers are separated from the rest", split_off_three, 60, true},
};

static void run_fault(const struct fault *fault)
{
    world.false_deaths = 0;
    fault->inject();
    network_partition();
    server_write(any_server());
    double noticed_s = world_await(views_are_right, fault->noticed_s, fault->name);
    for (uint32_t written = 0, i = 0; i < world.settings.servers; i++) {
        struct server *s = &world.servers[i];
        if (is_counted(s) && !(written & 1u << s->side))
            written |= 1u << server_write(s)->server->side;
    }
    write_some(4);
    world_run(3 * SECOND);
    noticed_s += world_await(views_are_right, fault->noticed_s, fault->name);
    require(fault->finds_late || !world.false_deaths, "%s: a live server was taken for dead", fault->name);
    printf("%-44s %9.1f s %16.1f s\n", fault->name, noticed_s, heal());
    world_run(10 * SECOND);
}

static bool committee_is_complete(void)
{
    uint32_t voters = 0;
    each_server (s) {
        voters += is_counted(s) && s->votes;
    }
    return voters == COMMITTEE_SIZE_DEFAULT && chains_agree();
}

static struct server *any_voter(void)
{
    for (;;) {
        struct server *s = any_server();
        if (s->votes)
            return s;
    }
}

void run_faults(struct settings settings)
{
    begin_settled(settings);
    printf("\n%u servers\n%-44s %11s %18s\n", settings.servers, "fault", "known to all", "agreed after heal");
    for (size_t i = 0; i < sizeof(faults) / sizeof(*faults); i++)
        run_fault(&faults[i]);
    come_to_rest();
    for (int i = 0; i < 3; i++)
        server_crash(any_voter(), true);
    printf("three dead voters are replaced after %.0f s\n",
           world_await(committee_is_complete, 120, "voters are replaced"));
    world_end();
}

void run_liars(struct settings settings)
{
    settings.byzantine = true;
    begin_settled(settings);
    world_await(is_idle, 180, "the committee is drawn");
    uint32_t relays = 0;
    for (int i = 0; i < 2; i++)
        any_voter()->conduct = EQUIVOCATES;
    any_voter()->conduct = ALTERS_RELAYED;
    any_voter()->conduct = DROPS_RELAYED;
    while (relays < settings.servers / 10) {
        struct server *s = any_server();
        if (!s->votes && s != world.writes->server)
            s->conduct = relays++ % 2 ? DROPS_RELAYED : ALTERS_RELAYED;
    }
    write_some(20);
    double agreed_s = world_await(chains_agree, 60, "honest servers agree while others lie");
    world_await(views_are_right, 15, "honest servers reach each other");
    require(world.forgeries > 0, "no altered frame was detected");
    printf("\n%u servers, of which 2 voters equivocate and %u relays drop or alter what they relay:\n"
           "%ju altered frames were refused, and the others agreed %.1f s after the last write\n",
           settings.servers, relays + 2, (uintmax_t)world.forgeries, agreed_s);
    world_end();
}

/* What is repeated because finality is late must not keep it from ever coming. */
void run_starved(struct settings settings)
{
    double worst_s = 0;
    begin_settled(settings);
    world.settings.starved = true;
    for (int i = 0; i < 10; i++) {
        for (int k = 0; k < 5; k++, world_run(draw(SECOND)))
            server_write(any_server());
        double final_s = world_await(chains_agree, 60, "overloaded servers finalize");
        worst_s = MAX(worst_s, final_s);
    }
    world.standby_blocks = 0;
    each_server (s) {
        server_write(s);
    }
    double burst_s =
        world_await(chains_agree, 240, "overloaded servers agree after all have written at once");
    require(world.standby_blocks <= settings.servers / 8, "standby servers have produced %ju rival blocks",
            (uintmax_t)world.standby_blocks);
    printf("%u overloaded servers finalize within %.1f s, and a write on each within %.1f s; %ju reorgs\n",
           settings.servers, worst_s, burst_s, (uintmax_t)world.reorgs);
    world_end();
}

void run_nat(struct settings settings)
{
    settings.public_servers = MAX(3, settings.servers / 50);
    begin_settled(settings);
    printf("\n%u servers, of which %u are not behind NAT\n", settings.servers, settings.public_servers);
    come_to_rest();
    server_crash(world.servers, true);
    world_run(7 * SECOND);
    world_await(views_are_right, 60, "servers behind NAT outlive the one that they joined through");
    write_some(5);
    heal();
    world_end();
}

void run_metered(struct settings settings)
{
    settings.metered = settings.servers / 4;
    begin_settled(settings);
    printf("\n%u servers, of which %u are metered\n", settings.servers, settings.metered);
    come_to_rest();
    each_server (s) {
        s->relayed = 0;
    }
    write_some(10);
    world_await(chains_agree, 5, "the writes are final");
    for (uint32_t i = settings.servers - settings.metered; i < settings.servers; i++) {
        const struct server *s = &world.servers[i];
        require(!s->relayed && s->connection_count <= 2,
                "the metered %s has relayed %ju messages, and has %u connections", s->name,
                (uintmax_t)s->relayed, s->connection_count);
    }
    world_end();
}

void run_traffic(struct settings settings)
{
    const int writes = 15;
    begin_settled(settings);
    printf("\n%u servers\n", settings.servers);
    come_to_rest();
    each_server (s) {
        const struct consensus *core = world.servers->core;
        require(!s->id || consensus_common_height(core, s->key) == consensus_head(core)->height,
                "%s counts as lacking a block that it has", s->name);
    }
    world.bytes = 0;
    for (int i = 0; i < writes; i++) {
        server_write(any_server());
        world_run(2 * SECOND + draw(100 * MS));
        require(chains_agree(), "a write is not final after two seconds");
    }
    double kib = (double)world.bytes / 1024 / writes / settings.servers;
    printf("a write of 1 KiB: each server sends %.1f KiB\n", kib);
    require(settings.servers < 32 || kib < 30, "a write causes too much traffic");
    world_end();
}
