/*
 * The gossip simulator: up to 1,024 servers that run the product's consensus core and overlay, with real
 * transactions, blocks, rules, signatures and encryption, under one virtual clock. A seed replays a run.
 *
 * What is a model:
 *   connections  take five round trips to open, keep their order, have unlimited bandwidth, and time out
 *                after 2 to 3 s of silence; a server behind NAT can be dialed only from its own site
 *   disks        a write takes 0.2 to 3 ms
 *   processors   take no time, unless they are starved; the servers share signature checks and the parsed
 *                list of members (shared.c)
 *   the ledger   steps the core, and submits its own rolled-back transactions again
 */
#ifndef KATENA_SIM_GOSSIP_WORLD_H
#define KATENA_SIM_GOSSIP_WORLD_H

#include "chain/arena.h"
#include "chain_store.h"
#include "gossip/gossip.h"
#include "validator/committee.h"

#include <stdio.h>

#define MS INT64_C(1000)
#define SECOND (1000 * MS)
#define ZONES 3

struct settings {
    uint64_t seed;
    uint32_t servers;
    bool byzantine;
    bool starved; /* a frame takes 25 ms and 15 ms for each KiB of the processor, and a write up to 300 ms */
    bool wide_area; /* delays of 1 to 80 ms, and for 2 % of the frames up to 800 ms; otherwise up to 2 ms */
    uint32_t public_servers; /* the others are behind NAT, in sites of four; 0: all are public */
    uint32_t metered;        /* the last so many servers */
};

enum conduct { HONEST, DROPS_RELAYED, ALTERS_RELAYED, EQUIVOCATES };

struct connection {
    struct server *end[2];
    bool open[2];
    bool broken; /* it carries nothing any more */
    int64_t delay_us, arrival_us[2];
};

struct server {
    uint32_t id, life;
    char name[16];
    uint8_t key[TX_KEY_SIZE], secret_key[64];
    uint32_t side; /* of a partition */
    bool votes;    /* by its own chain */
    enum conduct conduct;
    struct chain_store store;
    struct consensus *core; /* NULL: it is down */
    struct gossip *gossip;
    const struct consensus_persist *writing;
    int64_t core_wake_us, gossip_wake_us; /* of the scheduled ticks */
    uint64_t resubmitted;                 /* the number of the latest rolled-back transaction */
    struct connection *connections[GOSSIP_LINKS_MAX];
    uint32_t connection_count;
    int64_t busy_until_us;
    bool sees[REGISTRY_MAX], banned[REGISTRY_MAX]; /* by id */
    bool receiving;                                /* so what it sends is relayed */
    uint64_t relayed;                              /* messages of others */
};

enum event_type { CONNECTED, FRAME, FRAME_READ, CLOSED, CORE_TICK, GOSSIP_TICK, WRITTEN };

struct event {
    int64_t at_us;
    uint64_t order;
    enum event_type type;
    struct server *server;
    uint32_t life;
    struct connection *connection;
    void *bytes;
    size_t len;
};

struct write {
    struct write *next;
    struct server *server;
    uint8_t tx_id[TX_ID_SIZE];
    int64_t submitted_us, answered_us;
};

struct world {
    struct settings settings;
    uint64_t random;
    int64_t now_us;
    struct block *genesis;
    struct server *servers;
    struct bytemap by_key;
    struct arena arena;   /* connections and writes */
    struct event *events; /* a heap */
    size_t event_count, event_cap;
    uint64_t event_order;
    struct write *writes;
    struct buf finals; /* the hashes of the final blocks, by height */
    uint64_t frames, bytes;
    uint64_t standby_blocks; /* that servers outside the committee have produced */
    uint64_t reorgs;         /* the sum over all servers */
    uint64_t false_deaths;   /* a server was reported down while it could be reached */
    uint64_t forgeries;      /* that were detected */
};

extern struct world world;

#define each_server(s) for (struct server *s = world.servers; s < world.servers + world.settings.servers; s++)

/* ---- world.c ---- */

void world_begin(struct settings settings);
void world_end(void);
void world_run(int64_t for_us);
/* Runs until it holds, and returns the seconds that this took. Fails after limit_s. */
double world_await(bool (*holds)(void), double limit_s, const char *what);
void schedule(struct server *server, int64_t at_us, struct event event);
uint32_t draw(uint32_t bound);
/* Ends the process unless it holds. */
void require(bool holds, const char *format, ...) __attribute__((format(printf, 2, 3)));
struct server *server_of(const uint8_t *key);
uint32_t zone_of(const struct server *server);

/* ---- network.c ---- */

void network_dial(struct server *from, struct server *to);
bool network_send(struct server *from, const struct server *to, const void *bytes,
                  size_t len); /* false: no connection */
void network_close(struct server *from, const struct server *to);
void network_partition(void); /* after the sides have changed */
void network_crashed(struct server *server, bool silently);
void network_event(const struct event *event);

/* ---- server.c ---- */

void server_start(struct server *s);
void server_crash(struct server *s, bool silently);
void server_link(struct server *s, const struct server *peer, bool up);
void server_receive(struct server *s, struct server *from, const void *bytes, size_t len);
void server_event(const struct event *event);
struct write *server_write(struct server *s);                          /* creates an object of 1 KiB */
uint64_t height_of(const struct server *s, const struct write *write); /* UINT64_MAX: not in its chain */

/* ---- shared.c ---- */

/* The members that were loaded since the previous call; NULL: none. */
const struct registry_validator *shared_take_members(size_t *count);
void shared_clear(void);

/* ---- checks.c: about the honest servers that are up ---- */

bool is_counted(const struct server *s);
bool views_are_right(void); /* each takes exactly the running servers of its side as live */
bool writes_are_answered(void);
bool chains_agree(void); /* on one final chain with all acknowledged writes */
struct server *any_server(void);
void begin_settled(struct settings settings);
double heal(void); /* ends the partition and starts all servers; the seconds until they agree */

/* ---- faults.c, figures.c ---- */

void run_faults(struct settings settings);
void run_liars(struct settings settings);
void run_starved(struct settings settings);
void run_nat(struct settings settings);
void run_metered(struct settings settings);
void run_traffic(struct settings settings);
void run_figure_7(struct settings settings);
void run_figure_8(struct settings settings);
void run_table_3(struct settings settings);

#endif
