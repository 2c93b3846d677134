/*
 * Random histories with partitions. A model counts what really runs, second by second and with its own
 * arithmetic. The product sees only the objects that a chain would have, and pays at random moments.
 */
#include "books.h"

#define SECONDS 200
#define PARTIES 3 /* owners, nodes and namespaces */
#define PODS 5
#define GIB (INT64_C(1) << 30)

__extension__ typedef __int128 wide;
static const char *const names[] = {"a", "b", "c", "d", "e"};

struct pod {
    int namespace, node;
    int64_t cpu, memory;
    bool runs;
    int64_t began, ended; /* during the partition; 0: it did not */
    int64_t unseen_s;     /* for which it ran there */
};

struct world {
    struct books books;
    unsigned short random[3];
    int64_t now;
    struct prices prices;
    int namespace_owner[PARTIES], node_owner[PARTIES];
    struct pod pods[PODS];
    int64_t volume_bytes, credit; /* both of namespace a on node b */
    int away;                     /* a node; -1: none */
    bool dead;                    /* it is off, and not just partitioned */
    wide charged[PARTIES][PARTIES], refunded[PARTIES][PARTIES];
};

static unsigned merges, hidden_pods;

static int draw(struct world *w, int below)
{
    return (int)(nrand48(w->random) % below);
}

/* ---- the model ---- */

static wide rate_of(const struct world *w, const struct pod *p)
{
    return (wide)w->prices.cpu * p->cpu * GIB + (wide)w->prices.memory * p->memory * 1000 +
           (wide)w->prices.pod * 1000 * GIB;
}

static void owe(struct world *w, int namespace, int node, wide amount)
{
    w->charged[w->namespace_owner[namespace]][w->node_owner[node]] += amount;
}

static void pass_second(struct world *w)
{
    wide hourly[PODS] = {0}, sum = 0;
    for (int i = 0; i < PODS; i++) {
        struct pod *p = &w->pods[i];
        if (p->runs && p->node != w->away)
            owe(w, p->namespace, p->node, rate_of(w, p));
        else if (p->runs && !w->dead)
            p->unseen_s++;
        if (p->runs && p->node != w->away && p->namespace == 0 && p->node == 1)
            sum += hourly[i] = rate_of(w, p) / 1000 / GIB;
    }
    for (int i = 0; sum && i < PODS; i++)
        w->refunded[w->namespace_owner[0]][w->node_owner[1]] +=
            (w->credit < sum ? hourly[i] * w->credit / sum : hourly[i]) * 1000 * GIB;
    owe(w, 0, 1, (wide)w->prices.storage * w->volume_bytes * 1000);
}

/* ---- events ---- */

static json_t *object_of(const struct pod *p)
{
    return pod_on(names[p->namespace], names[p->node], p->cpu, p->memory);
}

static struct meter_change *put_pod(struct world *w, const struct pod *p, json_t *object)
{
    return put(&w->books, w->now, FACT_POD, names[p - w->pods], object);
}

static void put_node(struct world *w, int node)
{
    put(&w->books, w->now, FACT_NODE, names[node],
        owned(names[w->node_owner[node]], node == w->away ? "Unknown" : "True"));
}

static void change_owners(struct world *w, int i)
{
    w->namespace_owner[i] = draw(w, PARTIES);
    w->node_owner[i] = draw(w, PARTIES);
    put(&w->books, w->now, FACT_NAMESPACE, names[i], owned(names[w->namespace_owner[i]], ""));
    put_node(w, i);
}

static void change_prices(struct world *w)
{
    int most = draw(w, 2) ? 100 : 2000000000;
    w->prices = (struct prices){draw(w, most), draw(w, most), draw(w, most), draw(w, most)};
    put_prices(&w->books, w->now, w->prices, draw(w, 2) ? "7s" : "50s");
}

static void end_pod(struct world *w, struct pod *p)
{
    p->runs = false;
    if (p->node == w->away) {
        p->ended = w->now;
        return;
    }
    put_pod(w, p, NULL);
}

/* It starts, ends, or is resized and migrated. */
static void change_pod(struct world *w, struct pod *p)
{
    int node = draw(w, PARTIES);
    bool away = node == w->away || (p->runs && p->node == w->away);
    if (p->ended || (away && w->dead))
        return;
    if (p->runs && (away || draw(w, 2))) {
        end_pod(w, p);
        return;
    }
    *p = (struct pod){.namespace = p->runs ? p->namespace : draw(w, PARTIES),
                      .node = node,
                      .cpu = draw(w, 64000),
                      .memory = INT64_C(511) * draw(w, 1 << 30),
                      .runs = true,
                      .began = away ? w->now : 0};
    if (!away)
        put_pod(w, p, object_of(p));
}

static void lose_node(struct world *w)
{
    w->away = draw(w, PARTIES);
    w->dead = !draw(w, 4);
    put_node(w, w->away);
    for (struct pod *p = w->pods; p < w->pods + PODS; p++)
        if (p->runs && p->node == w->away)
            put_pod(w, p, lost_at(object_of(p), w->now));
}

static void merge_pod(struct world *w, struct pod *p)
{
    if (p->began)
        put_pod(w, p, object_of(p))->accepted_s = T0 + p->began;
    else if (p->runs)
        put_pod(w, p, running_since(object_of(p), w->dead ? w->now : 0));
    if (p->ended && draw(w, 2))
        put_pod(w, p, finished_at(object_of(p), p->ended, "Error"))->accepted_s = T0 + p->ended;
    if (p->ended)
        put_pod(w, p, NULL)->accepted_s = T0 + p->ended;
    owe(w, p->namespace, p->node, rate_of(w, p) * p->unseen_s);
    hidden_pods += p->began && p->ended;
    p->began = p->ended = p->unseen_s = 0;
}

/* The node may be ready before or after its pods are merged. */
static void merge(struct world *w)
{
    int node = w->away, turn = draw(w, PODS);
    w->away = -1;
    merges++;
    for (int i = 0; i < PODS; i++) {
        if (i == turn)
            put_node(w, node);
        if (w->pods[i].node == node)
            merge_pod(w, &w->pods[i]);
    }
}

static void act(struct world *w)
{
    int lot = draw(w, 100);
    if (lot < 12) {
        change_pod(w, &w->pods[draw(w, PODS)]);
    } else if (lot < 14) {
        (w->away < 0 ? lose_node : merge)(w);
    } else if (lot == 14) {
        change_prices(w);
    } else if (lot == 15) {
        change_owners(w, draw(w, PARTIES));
    } else if (lot == 16) {
        w->volume_bytes += 1 + INT64_C(1001) * draw(w, 1 << 30);
        put(&w->books, w->now, FACT_VOLUME, "data", volume_on("a", "b", w->volume_bytes));
    } else if (lot == 17) {
        w->credit = w->credit ? 0 : draw(w, 2000000000);
        put(&w->books, w->now, FACT_BREACH, "a/web", breached("a", "b", w->credit));
    }
}

/* A crash or a reorg may take the payment back. */
static void pay(struct world *w)
{
    struct books *b = &w->books;
    json_auto_t *newest = json_incref(b->newest), *previous = json_incref(b->previous);
    books_settle(b, w->now);
    if (draw(w, 3))
        return;
    json_decref(b->newest);
    json_decref(b->previous);
    b->newest = json_incref(newest);
    b->previous = json_incref(previous);
}

/* ---- the comparison ---- */

static int64_t payment(const struct world *w, int from, int to)
{
    return (int64_t)(w->charged[from][to] / 3600000 / GIB - w->refunded[from][to] / 3600000 / GIB);
}

static void compare(const struct world *w, unsigned seed)
{
    tally_auto struct tally usage = {0};
    int64_t balances = 0;
    for (int owner = 0; owner < PARTIES; owner++) {
        json_auto_t *account = books_account(&w->books, names[owner], 0);
        int64_t paid = 0, earned = 0;
        for (int other = 0; other < PARTIES; other++) {
            assert_true(payment(w, owner, other) >= 0);
            paid += payment(w, owner, other);
            earned += payment(w, other, owner);
        }
        if (paid != json_int_or(0, account, "status", "paid") ||
            earned != json_int_or(0, account, "status", "earned"))
            fail_msg("history %u: the model has paid %lld, earned %lld for %s", seed, (long long)paid,
                     (long long)earned, json_dumps(account, 0));
        balances += json_int_or(0, account, "status", "balance");
    }
    assert_int_equal(balances, 0);
    books_meter(&w->books, statement_period(w->books.newest), false, &usage);
    assert_null(statement_check_usage(w->books.newest, &usage, NULL));
    assert_null(statement_check_link(w->books.newest, w->books.previous));
}

static void test_what_is_paid_is_what_ran_and_what_is_earned(void **state)
{
    (void)state;
    const unsigned histories = getenv("ALL_HISTORIES") ? 10000 : 500;
    for (unsigned short seed = 1; seed <= histories; seed++) {
        struct world w = {.random = {seed, seed, seed}, .away = -1};
        change_prices(&w);
        for (int i = 0; i < PARTIES; i++)
            change_owners(&w, i);
        books_settle(&w.books, 0);
        for (w.now = 1; w.now < SECONDS; w.now++) {
            act(&w);
            pass_second(&w);
            if (!draw(&w, 70))
                pay(&w);
        }
        books_close(&w.books, SECONDS);
        compare(&w, seed);
        books_free(&w.books);
    }
    printf("%u histories with %u merges and %u pods that existed only on a losing side: no difference\n",
           histories, merges, hidden_pods);
    assert_true(merges > histories && hidden_pods > histories / 10);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_what_is_paid_is_what_ran_and_what_is_earned)};
UNIT_MAIN(tests)
