/*
 * Nodes, clients and one chain in random interleavings. Notes are late, repeated, out of order or lost; nodes
 * lag, are cut off and start again. Clients read at any node, and renew or take over at any other.
 *
 * A candidate waits from the renewal that it has read. So there is no second leader as long as no take-over,
 * and no write of a node, passes over a renewal that is answered, be that before or afterwards.
 */
#include "unit.h"

#include "chain/block.h"
#include "renewal/round.h"

#include <string.h>

enum { NODES = 3, LEASES = 2, CLIENTS = 4, NOTES = 32, WRITES = 8, STEPS = 2000, SEEDS = 200 };

enum mutation {
    NONE,
    NOT_CLOSED,
    SURE_AFTER_START,
    SILENCE_AGREES,
    RIVALS_AGREE,
    EXCLUDED_IS_SURE,
    SENT_OPEN
};

struct version {
    uint64_t rv;
    int64_t time_us;
    bool open;
    bool excluded[NODES];
    int64_t answered_us; /* its latest renewal that was answered without a write */
    int64_t known_us;    /* the latest that the write over it knew of; 0: there is none, or that renews */
};

struct write {
    int lease;
    struct version *over, made;
    int64_t known_us;
    uint64_t read; /* its precondition; 0: none */
};

struct node {
    struct renewal_table table;
    int stored, told; /* heights */
    bool cut;
    struct {
        bool runs;
        struct renewal_round round;
        struct write write;
    } own[LEASES];
    uint64_t shown[LEASES], position;
};

static struct {
    enum mutation mutation;
    uint64_t random;
    int64_t now_us;
    struct version versions[STEPS + LEASES]; /* a block has one */
    struct version *state[STEPS + LEASES][LEASES];
    int height;
    struct node nodes[NODES];
    struct renewal read[CLIENTS];
    struct flying {
        int from, to;
        struct renewal_note note;
    } notes[NOTES];
    struct write writes[WRITES];
    uint64_t used[STEPS]; /* preconditions that have held */
    int note_count, write_count, used_count, quiet, taken;
    const char *violated;
} w;

static const char *const names[LEASES] = {"a", "b"};

static int draw(int bound)
{
    w.random = w.random * 6364136223846793005u + 1442695040888963407u;
    return (int)(w.random >> 33) % bound;
}

static void require(bool holds, const char *otherwise)
{
    if (!holds && !w.violated)
        w.violated = otherwise;
}

static void succeed(const struct write *write)
{
    const struct version *over = write->over;
    require(!over->known_us || over->answered_us <= over->known_us, "a renewal is passed over");
    for (int i = 0; write->read && i < w.used_count; i++)
        require(w.used[i] != write->read, "a version is replaced twice");
    w.used[w.used_count++] = write->read;
}

/* ---- the chain ---- */

static void submit(const struct write *write)
{
    if (w.write_count < WRITES)
        w.writes[w.write_count++] = *write;
}

static void append(int lease, struct version made)
{
    made.rv = block_rv(++w.now_us, 0);
    w.versions[++w.height] = made;
    memcpy(w.state[w.height], w.state[w.height - 1], sizeof(w.state[0]));
    w.state[w.height][lease] = &w.versions[w.height];
}

static void produce(void)
{
    int i = draw(w.write_count);
    struct write write = w.writes[i];
    w.writes[i] = w.writes[--w.write_count];
    if (w.state[w.height][write.lease] != write.over)
        return;
    write.over->known_us = write.known_us;
    w.taken += write.known_us && write.read && write.over->answered_us;
    succeed(&write);
    append(write.lease, write.made);
}

static void note_version(struct node *n, int lease, bool witnessed)
{
    const struct version *version = w.state[n->told][lease];
    renewal_replace(&n->table, "", names[lease]);
    if (version->open)
        renewal_open(&n->table, "", names[lease], version->rv, witnessed, w.now_us);
    for (int i = 0; version->open && i < NODES; i++)
        renewal_find(&n->table, version->rv)->excludes |= version->excluded[i];
}

/* A node that the block's version excludes gets it from one that it does not. */
static bool is_sent(const struct node *to, int height)
{
    const struct version *version = &w.versions[height];
    int from = draw(NODES);
    if (!version->excluded[to - w.nodes])
        return true;
    if (version->excluded[from] || w.nodes[from].told < height)
        return false;
    if (w.mutation != SENT_OPEN)
        renewal_close_excluding(&w.nodes[from].table);
    return true;
}

static void follow(struct node *n)
{
    if (n->told == n->stored) {
        n->stored += n->stored < w.height && !n->cut && is_sent(n, n->stored + 1);
        return;
    }
    renewal_advance(&n->table, w.versions[++n->told].rv);
    for (int lease = 0; lease < LEASES; lease++)
        if (w.state[n->told][lease] == &w.versions[n->told])
            note_version(n, lease,
                         !w.versions[n->told].excluded[n - w.nodes] || w.mutation == EXCLUDED_IS_SURE);
}

static void start(struct node *n, int height)
{
    renewal_table_free(&n->table);
    *n = (struct node){.stored = height, .told = height};
    renewal_advance(&n->table, w.versions[height].rv);
    for (int lease = 0; lease < LEASES; lease++)
        note_version(n, lease, w.mutation == SURE_AFTER_START);
}

/* ---- notes ---- */

static struct renewal_moment moment(const struct node *n)
{
    return (struct renewal_moment){w.versions[n->stored].rv, w.now_us, w.now_us};
}

static void post(int from, int to, const struct renewal_note *note)
{
    if (w.note_count < NOTES && !w.nodes[from].cut && !w.nodes[to].cut && draw(100))
        w.notes[w.note_count++] = (struct flying){from, to, *note};
}

static void deliver(void)
{
    int i = draw(w.note_count);
    struct flying f = w.notes[i];
    if (draw(20))
        w.notes[i] = w.notes[--w.note_count];
    struct node *n = &w.nodes[f.to];
    if (f.note.type != RENEWAL_PROPOSE) {
        for (int lease = 0; lease < LEASES; lease++)
            if (n->own[lease].runs)
                renewal_round_hear(&n->own[lease].round, (size_t)f.from, &f.note, w.now_us);
        return;
    }
    struct renewal_moment now = moment(n);
    const struct renewal_entry *entry = renewal_find(&n->table, f.note.renewal.base);
    bool as_own = w.mutation == RIVALS_AGREE && entry && entry->state == RENEWAL_PROPOSING;
    f.note.type = renewal_consider(&n->table, &f.note, as_own, &now);
    post(f.to, f.from, &f.note);
}

static void step_round(int place, int lease)
{
    struct node *n = &w.nodes[place];
    if (!n->own[lease].runs)
        return;
    const struct write *write = &n->own[lease].write;
    struct renewal_members members = {
        .count = NODES, .place = (size_t)place, .complete = !write->over->excluded[place]};
    memcpy(members.excluded, write->over->excluded, NODES);
    struct renewal_moment now = moment(n);
    enum renewal_step step = renewal_round_step(&n->own[lease].round, &n->table, &members, &now);
    for (int to = 0; step == RENEWAL_SEND && to < NODES; to++)
        if (to != place)
            post(place, to, &n->own[lease].round.note);
    if (step == RENEWAL_SEND || step == RENEWAL_WAIT)
        return;
    n->own[lease].runs = false;
    if (step != RENEWAL_DONE && (step != RENEWAL_SILENT || w.mutation != SILENCE_AGREES)) {
        submit(write);
        return;
    }
    if (write->over->answered_us < write->made.time_us)
        write->over->answered_us = write->made.time_us;
    w.quiet++;
    succeed(write);
}

/* ---- requests ---- */

static struct renewal get(struct node *n, int lease)
{
    const struct version *version = w.state[n->stored][lease];
    struct renewal shown = renewal_shown(&n->table, version->rv);
    if (shown.rv == shown.base)
        shown.time_us = version->time_us;
    const struct renewal_entry *entry = renewal_find(&n->table, version->rv);
    bool lags = entry ? entry->state == RENEWAL_UNSURE : version->excluded[n - w.nodes];
    require(w.mutation || shown.time_us >= version->answered_us || lags, "a read is stale");
    uint64_t position = renewal_gap_at(&n->table, w.versions[n->stored].rv).last;
    require(shown.rv >= n->shown[lease] && position >= n->position && position >= shown.rv,
            "a version runs back");
    n->shown[lease] = shown.rv;
    n->position = position;
    return shown;
}

static enum renewal_standing close_version(struct node *n, const struct version *version, uint64_t read)
{
    if (!version->open)
        return RENEWAL_CURRENT;
    enum renewal_standing standing = renewal_close(&n->table, version->rv, read, false);
    if (w.mutation == NOT_CLOSED && standing == RENEWAL_CURRENT)
        renewal_find(&n->table, version->rv)->state = RENEWAL_OPEN;
    return standing;
}

static void update(struct node *n, int lease, struct renewal read, bool renews)
{
    struct write write = {.lease = lease,
                          .over = w.state[n->stored][lease],
                          .made = {.time_us = w.now_us, .open = renews},
                          .known_us = renews ? 0 : read.time_us,
                          .read = read.rv};
    for (int i = 0; i < NODES; i++) /* rightly or not, they seem unreachable */
        write.made.excluded[i] = &w.nodes[i] != n && (w.nodes[i].cut || !draw(10));
    /* Mostly the version is compared at once. Otherwise a renewal comes between that and the write. */
    if (read.base != write.over->rv || (draw(20) && get(n, lease).rv != read.rv))
        return;
    if (renews && !n->own[lease].runs &&
        renewal_round_begin(&n->own[lease].round, &n->table, read.base, read.rv, w.now_us)) {
        n->own[lease].runs = true;
        n->own[lease].write = write;
        return;
    }
    enum renewal_standing standing = close_version(n, write.over, read.rv);
    if (standing == RENEWAL_UNKNOWN) /* where a renewal is written on the chain's version alone */
        write.read = 0;
    if (standing == RENEWAL_CURRENT || (standing == RENEWAL_UNKNOWN && renews))
        submit(&write);
}

static void write_again(struct node *n, int lease)
{
    struct version *over = w.state[n->stored][lease];
    if (!renewal_find(&n->table, over->rv))
        return;
    int64_t time_us = close_version(n, over, over->rv) == RENEWAL_UNKNOWN ? w.now_us : get(n, lease).time_us;
    submit(&(struct write){.lease = lease, .over = over, .made = {.time_us = time_us}, .known_us = time_us});
}

/* ---- runs ---- */

static void act(void)
{
    int place = draw(NODES), client = draw(CLIENTS), lease = client % LEASES, what = draw(1000);
    struct node *n = &w.nodes[place];
    w.now_us += 1 + draw(10000);
    if (what < 2)
        start(n, n->stored);
    else if (what < 4)
        write_again(n, lease);
    else if (what < 30)
        n->cut = what == 4;
    else if (what < 70)
        update(n, lease, w.read[client], what >= 36);
    else if (what < 170)
        w.read[client] = get(n, lease);
    else if (what < 220 && w.write_count)
        produce();
    else if (what < 420)
        follow(n);
    else if (what < 700 && w.note_count)
        deliver();
    else
        step_round(place, lease);
}

static const char *run(int seed, enum mutation mutation)
{
    memset(&w, 0, sizeof(w));
    w.random = (uint64_t)seed;
    w.mutation = mutation;
    for (int lease = 0; lease < LEASES; lease++)
        append(lease, (struct version){.time_us = 1});
    for (int i = 0; i < NODES; i++)
        start(&w.nodes[i], w.height);
    for (int step = 1; step < STEPS && !w.violated; step++)
        act();
    for (int i = 0; i < NODES; i++)
        renewal_table_free(&w.nodes[i].table);
    return w.violated;
}

static void test_no_renewal_is_passed_over(void **state)
{
    (void)state;
    int quiet = 0, taken = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
        if (run(seed, NONE))
            fail_msg("seed %d: %s", seed, w.violated);
        quiet += w.quiet;
        taken += w.taken;
    }
    print_message("%d renewals without a write, %d take-overs after such\n", quiet, taken);
    assert_true(quiet > 5 * SEEDS && taken > SEEDS / 2);
}

static void test_each_broken_rule_is_noticed(void **state)
{
    (void)state;
    for (enum mutation mutation = NOT_CLOSED; mutation <= SENT_OPEN; mutation++) {
        int seed = 1;
        while (seed < 20 * SEEDS && !run(seed, mutation))
            seed++;
        assert_non_null(w.violated);
        print_message("mutation %d, seed %d: %s\n", mutation, seed, w.violated);
    }
}

static void test_versions_stay_before_the_next_block(void **state)
{
    (void)state;
    struct renewal_table table = {0};
    uint64_t head = block_rv(100, 0), rv = block_rv(102, 0);
    struct renewal_note note = {RENEWAL_PROPOSE, head, {head, rv, 7}};
    renewal_advance(&table, head);
    renewal_open(&table, "", "a", head, true, 0);
    assert_int_equal(renewal_consider(&table, &note, false, &(struct renewal_moment){head, 102, 0}),
                     RENEWAL_REFUSE);
    assert_int_equal(renewal_consider(&table, &note, false, &(struct renewal_moment){head, 103, 0}),
                     RENEWAL_AGREE);
    assert_int_equal(renewal_gap_at(&table, rv).head, head);

    struct renewal_note far = {RENEWAL_PROPOSE, head, {head, block_rv(100 + RENEWAL_GAP_US, 0), 8}};
    assert_int_equal(renewal_consider(&table, &far, false, &(struct renewal_moment){head, INT64_MAX, 0}),
                     RENEWAL_REFUSE);

    /* The clock is set back, and a block comes to lie in the gap. */
    note.head = head = block_rv(101, 0);
    note.renewal.rv++;
    renewal_advance(&table, head);
    assert_int_equal(renewal_gap_at(&table, head).head, head);
    assert_int_equal(renewal_consider(&table, &note, false, &(struct renewal_moment){head, 200, 0}),
                     RENEWAL_REFUSE);
    renewal_table_free(&table);
}

static void test_a_smaller_version_waits_for_a_clock_that_is_near(void **state)
{
    (void)state;
    const int64_t hour_us = 3600 * 1000000LL;
    uint64_t head = block_rv(hour_us, 0), seen = block_rv(hour_us + 5, 0);
    struct renewal_table table = {.head = head};
    renewal_outdate(&table, "n", "a", head, seen, &(struct renewal_moment){.chain_us = hour_us - 10});
    assert_int_equal(renewal_find(&table, head)->due_us, 16);
    assert_true(renewal_withholds(&table, "", "", 0));
    assert_false(renewal_withholds(&table, "", "", hour_us));
    assert_int_equal(renewal_replace(&table, "n", "a"), seen);

    renewal_outdate(&table, "n", "a", head, seen, &(struct renewal_moment){.chain_us = 0});
    assert_int_equal(renewal_find(&table, head)->due_us, 0);
    assert_int_equal(renewal_replace(&table, "n", "a"), 0);
    renewal_table_free(&table);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_no_renewal_is_passed_over),
    cmocka_unit_test(test_each_broken_rule_is_noticed),
    cmocka_unit_test(test_versions_stay_before_the_next_block),
    cmocka_unit_test(test_a_smaller_version_waits_for_a_clock_that_is_near),
};

UNIT_MAIN(tests)
