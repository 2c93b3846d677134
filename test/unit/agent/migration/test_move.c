/*
 * Every course that moves of a pod between two nodes can take: each action may fail, also after it has had
 * its effect; a node may be killed at any point, or hear nothing for any time, which is all that a cut is;
 * what need not last may or may not be on the disk. And what a restored process may have.
 */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/confinement.h"
#include "migration/move_plan.h"

#include <string.h>
#include <unistd.h>

#define ATTEMPTS 3
#define SLOTS (1u << 18)

/* What a node has of the program. A copy is stale once another one has run. */
enum copy { NONE, STALE, STILL, RUNS };

struct side {
    uint8_t state, attempt;
};
struct node {
    struct side own, disk, other;
    uint8_t heard, problem, copy;
};
struct world {
    struct node nodes[2];
};

struct search {
    struct move_step (*plan)(const struct move_view *view);
    struct world *worlds; /* in the order in which they were found */
    uint32_t *slots, count;
    const char *broken;
};

static struct move_side side_of(struct side side)
{
    return (struct move_side){side.state, side.attempt};
}

static void reach(struct search *s, struct world w)
{
    uint32_t at = 2166136261u;
    for (size_t i = 0; i < sizeof(w); i++)
        at = (at ^ ((const uint8_t *)&w)[i]) * 16777619u;
    for (at %= SLOTS; s->slots[at]; at = (at + 1) % SLOTS)
        if (!memcmp(&s->worlds[s->slots[at] - 1], &w, sizeof(w)))
            return;
    assert_true(s->count < SLOTS / 2);
    s->worlds[s->count++] = w;
    s->slots[at] = s->count;
}

/* The bits of way: it is late, it copies ahead, the other streams. A fetch waits for the end of a save. */
static struct move_step plan_of(const struct search *s, struct world w, int i, int way)
{
    const struct node *n = &w.nodes[i];
    struct move_step step = s->plan(&(struct move_view){.own = side_of(n->own),
                                                        .other = side_of(n->other),
                                                        .heard = n->heard,
                                                        .problem = n->problem,
                                                        .late = way & 1,
                                                        .ahead = way & 2,
                                                        .streams = way & 4});
    struct side other = w.nodes[!i].own;
    bool waits = step.action == MOVE_FETCH && other.state == MOVE_SAVING && other.attempt == n->own.attempt;
    return waits ? (struct move_step){MOVE_PASS, n->own.state} : step;
}

static struct world entered(struct world w, int i, enum move_state state, bool written)
{
    struct node *n = &w.nodes[i];
    n->own.state = (uint8_t)state;
    if (written || move_must_last(state))
        n->disk = n->own;
    if (move_at_rest(state))
        *n = (struct node){.own = n->own, .disk = n->disk, .copy = n->copy};
    return w;
}

static struct world acted(struct search *s, struct world w, int i, enum move_action action)
{
    struct node *n = &w.nodes[i], *other = &w.nodes[!i];
    if (action == MOVE_SAVE) {
        n->copy = STILL;
    } else if (action == MOVE_FETCH) {
        n->copy = other->copy == STILL ? STILL : STALE;
    } else if (action == MOVE_CLEAR) {
        n->copy = NONE;
    } else if (action == MOVE_WAKE || action == MOVE_RETURN) {
        if (n->copy < STILL || other->copy == RUNS)
            s->broken = "twice";
        n->copy = RUNS;
        other->copy = other->copy ? STALE : NONE;
    }
    return w;
}

static struct world listened(struct world w, int i)
{
    struct node *n = &w.nodes[i], *other = &w.nodes[!i];
    n->other = other->own;
    n->heard = true;
    return w;
}

/* An offer may be on its way for any time. */
static struct world offered(struct world w, int i)
{
    if (!move_accepts(side_of(w.nodes[i].own), w.nodes[!i].own.attempt))
        return w;
    w.nodes[i].own.attempt = w.nodes[!i].own.attempt;
    return entered(w, i, MOVE_PREPARING, false);
}

static void explore_node(struct search *s, struct world w, int i)
{
    const struct node *n = &w.nodes[i];
    struct world next = w;
    next.nodes[i] = (struct node){
        .own = n->disk, .disk = n->disk, .copy = n->copy, .problem = !move_at_rest(n->disk.state)};
    reach(s, next); /* killed */
    reach(s, offered(w, i));
    if (n->own.state == MOVE_HERE && n->own.attempt < ATTEMPTS) {
        next = w;
        next.nodes[i].own.attempt++;
        reach(s, entered(next, i, MOVE_OFFERED, false));
    }
    for (int way = 0; way < 8 && !move_at_rest(n->own.state); way++) {
        struct move_step step = plan_of(s, w, i, way);
        next = step.action == MOVE_LISTEN ? listened(w, i) : acted(s, w, i, step.action);
        reach(s, entered(next, i, step.next, false));
        reach(s, entered(next, i, step.next, move_at_rest(step.next)));
        next.nodes[i].problem = true;
        reach(s, next);
    }
    w.nodes[i].problem = !move_at_rest(n->own.state);
    reach(s, w);
}

/* When nothing more goes wrong, both come to rest, without waiting for a timeout. */
static struct world settled(struct search *s, struct world w)
{
    for (int turn = 0; turn < 64; turn++) {
        int i = turn % 2;
        w = offered(w, i);
        if (move_at_rest(w.nodes[0].own.state) && move_at_rest(w.nodes[1].own.state))
            return w;
        struct move_step step = plan_of(s, w, i, 2 | 4);
        w = entered(step.action == MOVE_LISTEN ? listened(w, i) : acted(s, w, i, step.action), i, step.next,
                    true);
    }
    s->broken = "stuck";
    return w;
}

static void judge(struct search *s, struct world w)
{
    struct world end = settled(s, w);
    for (int i = 0; i < 2; i++) {
        if (move_lets_run(w.nodes[i].own.state) && w.nodes[i].copy != RUNS)
            s->broken = "started afresh";
        if (!s->broken && end.nodes[i].copy != (end.nodes[i].own.state == MOVE_HERE ? RUNS : NONE))
            s->broken = "left over";
    }
    if (!s->broken && end.nodes[0].copy != RUNS && end.nodes[1].copy != RUNS)
        s->broken = "lost";
}

static const struct world beginning = {{{.own = {MOVE_HERE, 0}, .disk = {MOVE_HERE, 0}, .copy = RUNS}}};

static const char *explore(struct move_step (*plan)(const struct move_view *view))
{
    struct search s = {.plan = plan,
                       .worlds = mem_calloc(SLOTS / 2, sizeof(struct world)),
                       .slots = mem_calloc(SLOTS, sizeof(uint32_t))};
    reach(&s, beginning);
    for (uint32_t at = 0; at < s.count && !s.broken; at++) {
        judge(&s, s.worlds[at]);
        explore_node(&s, s.worlds[at], 0);
        explore_node(&s, s.worlds[at], 1);
    }
    print_message("%u states\n", s.count);
    free(s.worlds);
    free(s.slots);
    return s.broken ?: "sound";
}

static void test_never_twice_never_lost(void **state)
{
    (void)state;
    assert_string_equal(explore(move_plan), "sound");
}

static void test_undisturbed_it_arrives(void **state)
{
    (void)state;
    struct world w = beginning;
    w.nodes[0].own = (struct side){MOVE_OFFERED, 1};
    assert_int_equal(settled(&(struct search){.plan = move_plan}, w).nodes[1].copy, RUNS);
}

static struct move_step impatient(const struct move_view *view)
{
    return view->own.state == MOVE_GIVEN && view->late ? (struct move_step){MOVE_PASS, MOVE_RETURNING}
                                                       : move_plan(view);
}

static struct move_step trusting(const struct move_view *view)
{
    return view->own.state == MOVE_GIVEN ? (struct move_step){MOVE_PASS, MOVE_CLEARING} : move_plan(view);
}

static void test_the_search_finds_faults(void **state)
{
    (void)state;
    assert_string_equal(explore(impatient), "twice");
    assert_string_equal(explore(trusting), "lost");
}

static void test_rights_come_from_the_spec(void **state)
{
    (void)state;
    static const char within[] = "\nUid:\t7\t7\t7\t7\nGid:\t0\t0\t0\t0\nCapInh:\t0\nCapPrm:\t0\nCapBnd:"
                                 "\t400\nNoNewPrivs:\t1\nSeccomp:\t2\n";
    static const char *const beyond[] = {"Uid:\t7\t0",   "Gid:\t5",        "CapInh:\t1", "CapPrm:\t2",
                                         "CapBnd:\t800", "NoNewPrivs:\t0", "Seccomp:\t0"};
    json_auto_t *config =
        json_pack("{s{sb s{si} s{s[s]}} s{s{}}}", "process", "noNewPrivileges", 1, "user", "uid", 7,
                  "capabilities", "bounding", "CAP_NET_BIND_SERVICE", "linux", "seccomp");
    struct err err;
    assert_int_equal(confinement_check_rights(config, within, &err), 0);
    for (size_t i = 0; i < sizeof(beyond) / sizeof(*beyond); i++) {
        const char *line = memmem(within, sizeof(within), beyond[i], strcspn(beyond[i], "\t"));
        mem_auto char *status =
            mem_printf("%.*s%s%s", (int)(line - within), within, beyond[i], line + strlen(beyond[i]));
        assert_int_equal(confinement_check_rights(config, status, &err), ERR_FORBIDDEN);
    }
}

/* This process has mounts beside its root, and /proc is not /dev. */
static void test_mounts_come_from_the_spec(void **state)
{
    (void)state;
    json_auto_t *bare = json_object();
    json_auto_t *other =
        json_pack("{s[{ss ss ss}]}", "mounts", "type", "bind", "source", "/dev", "destination", "/proc");
    struct err err;
    assert_int_equal(confinement_check(bare, getpid(), &err), ERR_FORBIDDEN);
    assert_non_null(strstr(err.message, "a mount at"));
    assert_int_equal(confinement_check(other, getpid(), &err), ERR_FORBIDDEN);
    assert_non_null(strstr(err.message, "other contents at /proc"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_never_twice_never_lost),    cmocka_unit_test(test_undisturbed_it_arrives),
    cmocka_unit_test(test_the_search_finds_faults),   cmocka_unit_test(test_rights_come_from_the_spec),
    cmocka_unit_test(test_mounts_come_from_the_spec),
};

UNIT_MAIN(tests)
