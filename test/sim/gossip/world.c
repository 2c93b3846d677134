/* Virtual time, and the cluster that a run begins with. */
#include "world.h"

#include "consensus/committee_plan.h"
#include "validator/upgrade.h"

#include <sodium.h>
#include <stdarg.h>

#define BEGINNING_US (1700000000 * SECOND)

struct world world;

uint32_t draw(uint32_t bound)
{
    uint64_t z = (world.random += UINT64_C(0x9e3779b97f4a7c15));
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (uint32_t)((z ^ (z >> 31)) % bound);
}

void require(bool holds, const char *format, ...)
{
    if (holds)
        return;
    va_list args;
    va_start(args, format);
    printf("seed %ju, at %.3f s: violated: ", (uintmax_t)world.settings.seed,
           (double)(world.now_us - BEGINNING_US) / SECOND);
    vprintf(format, args);
    va_end(args);
    putchar('\n');
    exit(1);
}

struct server *server_of(const uint8_t *key)
{
    return &world.servers[bytemap_get(&world.by_key, key, TX_KEY_SIZE)];
}

uint32_t zone_of(const struct server *server)
{
    return server->id % ZONES;
}

/* ---- events ---- */

static bool is_earlier(const struct event *a, const struct event *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

void schedule(struct server *server, int64_t at_us, struct event event)
{
    if (world.event_count == world.event_cap) {
        world.event_cap = 2 * world.event_cap + 1024;
        world.events = mem_reallocarray(world.events, world.event_cap, sizeof(event));
    }
    event.server = server;
    event.life = server->life;
    event.at_us = at_us;
    event.order = world.event_order++;
    size_t at = world.event_count++;
    for (; at && is_earlier(&event, &world.events[(at - 1) / 2]); at = (at - 1) / 2)
        world.events[at] = world.events[(at - 1) / 2];
    world.events[at] = event;
}

static struct event take_event(void)
{
    struct event *heap = world.events, first = heap[0], last = heap[--world.event_count];
    size_t at = 0;
    for (size_t child; (child = 2 * at + 1) < world.event_count; at = child) {
        child += child + 1 < world.event_count && is_earlier(&heap[child + 1], &heap[child]);
        if (!is_earlier(&heap[child], &last))
            break;
        heap[at] = heap[child];
    }
    heap[at] = last;
    return first;
}

void world_run(int64_t for_us)
{
    int64_t until_us = world.now_us + for_us;
    while (world.event_count && world.events[0].at_us <= until_us) {
        struct event event = take_event();
        world.now_us = event.at_us;
        if (event.server->core && event.life == event.server->life)
            (event.type <= CLOSED ? network_event : server_event)(&event);
        free(event.bytes); /* NOLINT(clang-analyzer-unix.Malloc): each event is taken once */
    }
    world.now_us = until_us;
}

double world_await(bool (*holds)(void), double limit_s, const char *what)
{
    for (int64_t began_us = world.now_us;; world_run(20 * MS)) {
        double took_s = (double)(world.now_us - began_us) / SECOND;
        if (holds())
            return took_s;
        require(took_s < limit_s, "not within %.1f s: %s", limit_s, what);
    }
}

/* ---- the genesis ---- */

static void add_object(struct tx *tx, struct resource_key key, const char *content)
{
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = key,
                                          .uid = key.name,
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)content,
                                          .content_len = strlen(content)});
}

static void add_output_of(struct tx *tx, struct tx *part)
{
    struct tx_output output = part->outputs[0];
    output.uid = output.key.name;
    tx_add_output(tx, &output);
    tx_free(part);
}

static void add_servers(struct tx *tx, const struct committee *committee)
{
    mem_auto struct candidate *all = mem_calloc(world.settings.servers, sizeof(*all));
    each_server (s) {
        all[s->id] = (struct candidate){.name = s->name, .zone = zone_of(s), .reachable = true, .arg = s};
    }
    size_t voters = committee_draw(all, world.settings.servers, committee);
    for (size_t i = 0; i < world.settings.servers; i++) {
        const struct server *s = all[i].arg;
        struct registry_validator v = {.phase = REGISTRY_ACTING,
                                       .seat = i < voters ? SEAT_VOTER : SEAT_STANDBY,
                                       .addresses = {"server:6444"},
                                       .address_count = 1};
        snprintf(v.name, sizeof(v.name), "%s", s->name);
        memcpy(v.key, s->key, TX_KEY_SIZE);
        add_output_of(tx, registry_put_tx(&v, NULL));
        mem_auto char *node =
            mem_printf("{\"metadata\":{\"labels\":{\"topology.kubernetes.io/zone\":\"%u\"}}}", zone_of(s));
        add_object(tx, (struct resource_key){"", "nodes", "", s->name}, node);
    }
}

/* All servers at once, which no rule would allow. */
static struct tx *setup_tx(void)
{
    struct committee committee = {.size = COMMITTEE_SIZE_DEFAULT, .absent_s = COMMITTEE_ABSENT_DEFAULT_S};
    hash_content(committee.seed, &world.settings.seed, sizeof(world.settings.seed));
    struct tx *tx = tx_new();
    add_object(tx, (struct resource_key){"", "namespaces", "", "default"}, "{}");
    add_output_of(tx, upgrade_tx(PROGRAM_LEVEL_COMMITTEE, 0, NULL));
    add_output_of(tx, committee_tx(&committee, &(struct committee){0}));
    add_servers(tx, &committee);
    return tx;
}

/* One output at a time, since a transaction has fewer of them than a large cluster needs. */
static struct tx *apply_output(struct state_view *view, const struct tx_output *output)
{
    struct err err = {0};
    struct tx *tx = tx_new();
    tx_set_user(tx, REGISTRY_USER, (const char *[]){REGISTRY_USER_GROUP}, 1);
    tx_set_verb(tx, "create", "");
    tx_add_output(tx, output);
    require(!tx_sign(tx, world.servers->secret_key, &err) && !state_view_apply(view, tx, &err), "%s",
            err.message);
    return tx;
}

/* Applies as many outputs as a block may have to the states of all servers. Returns how many. */
static size_t apply_part(struct state_mem **states, const struct tx_output *outputs, size_t count)
{
    const struct state_store_ops *ops = state_mem_ops();
    struct block_header *header = &world.genesis->header;
    struct state_snapshot *snapshot = ops->snapshot_begin(states[0]);
    struct state_view *view = state_view_new(ops, snapshot, state_mem_hash(states[0]));
    struct tx *txs[BLOCK_OUTPUTS_MAX];
    struct state_update update;
    count = count < BLOCK_OUTPUTS_MAX ? count : BLOCK_OUTPUTS_MAX;
    state_view_begin(view, ++header->time_us);
    for (size_t i = 0; i < count; i++)
        txs[i] = apply_output(view, &outputs[i]);
    state_view_digest(view, header->state_digest);
    state_view_update(view, header, &update);
    each_server (s) {
        state_mem_apply(states[s->id], &update);
    }
    state_view_free(view);
    ops->snapshot_end(snapshot);
    for (size_t i = 0; i < count; i++)
        tx_free(txs[i]);
    return count;
}

static void make_stores(void)
{
    struct tx *setup = setup_tx();
    struct state_mem *states[REGISTRY_MAX] = {NULL};
    each_server (s) {
        states[s->id] = state_mem_new();
    }
    world.genesis = block_new(NULL, 0);
    world.genesis->header.time_us = BEGINNING_US - 10 * SECOND;
    world.genesis->header.flags = world.settings.byzantine ? BLOCK_BYZANTINE : 0;
    for (size_t done = 0; done < setup->output_count;)
        done += apply_part(states, setup->outputs + done, setup->output_count - done);
    block_seal(world.genesis, world.servers->secret_key);
    each_server (s) {
        s->store.state = states[s->id];
        chain_store_push(&s->store, world.genesis);
    }
    tx_free(setup);
}

void world_begin(struct settings settings)
{
    world = (struct world){.settings = settings, .random = settings.seed, .now_us = BEGINNING_US};
    world.servers = mem_calloc(settings.servers, sizeof(*world.servers));
    each_server (s) {
        uint8_t seed[HASH_SIZE];
        s->id = (uint32_t)(s - world.servers);
        snprintf(s->name, sizeof(s->name), "n%u", s->id);
        hash_content(seed, (uint64_t[]){settings.seed, s->id}, 2 * sizeof(uint64_t));
        crypto_sign_seed_keypair(s->key, s->secret_key, seed);
        bytemap_set(&world.by_key, s->key, TX_KEY_SIZE, s->id);
    }
    make_stores();
    each_server (s) {
        server_start(s);
    }
}

void world_end(void)
{
    each_server (s) {
        server_crash(s, true);
        chain_store_end(&s->store);
    }
    for (size_t i = 0; i < world.event_count; i++)
        free(world.events[i].bytes);
    free(world.events);
    free(world.servers);
    block_free(world.genesis);
    bytemap_free(&world.by_key);
    arena_free(&world.arena);
    buf_free(&world.finals);
    shared_clear();
}
