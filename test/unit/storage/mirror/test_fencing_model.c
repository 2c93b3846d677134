/*
 * Checks the state machine of fencing_plan.h against a model of two hosts with DRBD and of the chain. Every
 * state is visited that any order of steps, commits and writes reaches with up to FAULTS_MAX faults.
 *
 * Safety: whoever acknowledges a write has all earlier ones. Liveness: from each of these states, with the
 * faults repaired, the volume is in sync and has a writer again.
 *
 * Tier: full
 */
#include "unit.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "mirror/fencing_plan.h"

#include <string.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define FAULTS_MAX 2
#else
#define FAULTS_MAX 3
#endif
#define TABLE_SIZE (1 << 24)
#define ROUNDS_MAX 40

enum mutation {
    INTACT,
    GRANT_BEFORE_COMMIT,
    GRANT_WITHOUT_TOKEN,
    GRANT_OUTLIVES_PROPOSAL,
    TAKEOVER_OUT_OF_SYNC,
    NO_COMPARISON_AFTER_BOOT,
    DEPOSE_WITHOUT_KILL,
    RETURN_AFTER_MOUNT,
    NO_COMPARE_AND_SWAP,
    NO_DISCARD,
    NO_RESYNC_BEFORE_PROMOTION,
};

/* States are compared as bytes, so these three have no padding. */
struct record {
    uint8_t primary : 1, in_sync : 1, promoted : 1, lacks_data : 1;
    uint8_t tokens : 4; /* a bit for each node whose process remembers that token */
};

struct host {
    struct record view;     /* committed, perhaps outdated */
    struct record proposal; /* while pending */
    uint8_t step : 6;       /* decided, and not yet taken */
    uint8_t never_mounted : 1;
    uint8_t has_crashed : 1; /* as the primary, by its metadata */
    uint8_t disk : 3, link : 2, primary : 1, suspended : 1, discards : 1;
    uint8_t pending : 1, granted : 1, was_primary : 1, mounted : 1;
    uint8_t is_current : 1;      /* the view is the latest record */
    uint8_t is_inconsistent : 1; /* by its metadata */
    uint8_t has_diverged : 1;    /* it has begun a new generation of the data */
    uint8_t has_all : 1;         /* acknowledged writes */
};

struct world {
    struct host hosts[2];
    struct record record;
    uint8_t faults : 5, is_cut : 1, disk_has_failed : 1, has_lost_write : 1;
};

static enum mutation mutation;

/* ---- DRBD ---- */

static bool is_connected(const struct world *w)
{
    return w->hosts[0].link == DRBD_CONNECTED;
}

static bool is_replicated_to(const struct world *w, int peer)
{
    return is_connected(w) && w->hosts[peer].disk == DRBD_UP_TO_DATE && !w->hosts[!peer].is_inconsistent;
}

/* A primary whose peer was inconsistent is not suspended. */
static void break_link(struct world *w)
{
    if (!is_connected(w))
        return;
    for (int i = 0; i < 2; i++) {
        struct host *h = &w->hosts[i];
        h->suspended = h->primary && w->hosts[!i].disk != DRBD_INCONSISTENT;
        h->has_diverged |= h->primary && !h->suspended;
    }
    w->hosts[0].link = w->hosts[1].link = DRBD_CONNECTING;
}

/* Which host a handshake overwrites; -1: none; -2: they refuse each other. */
static int resync_target(const struct host h[2])
{
    int target = -1;
    if (h[0].primary && h[1].primary)
        return -2;
    if (h[0].disk == DRBD_DISKLESS || h[1].disk == DRBD_DISKLESS)
        return -1;
    if (h[0].is_inconsistent != h[1].is_inconsistent)
        target = h[1].is_inconsistent;
    else if (h[0].has_diverged && h[1].has_diverged)
        target = h[0].discards == h[1].discards ? -2 : h[1].discards;
    else if (h[0].has_diverged || h[1].has_diverged)
        target = h[0].has_diverged;
    else if (h[0].has_crashed || h[1].has_crashed)
        target = h[0].has_crashed;
    return target >= 0 && h[target].primary ? -2 : target;
}

static void handshake(struct world *w)
{
    struct host *h = w->hosts;
    if (w->is_cut || h[0].link != DRBD_CONNECTING || h[1].link != DRBD_CONNECTING)
        return;
    int target = resync_target(h);
    h[0].link = h[1].link = target == -2 ? DRBD_STANDALONE : DRBD_CONNECTED;
    h[0].discards = h[1].discards = false;
    if (target == -2)
        return;
    for (int i = 0; i < 2; i++) {
        h[i].suspended = false;
        h[i].disk = h[i].disk == DRBD_CONSISTENT ? DRBD_UP_TO_DATE : h[i].disk;
    }
    if (target >= 0) {
        h[target].disk = DRBD_INCONSISTENT;
        h[target].is_inconsistent = true;
        h[target].has_all = h[target].has_diverged = h[target].has_crashed = false;
    }
}

static void finish_resync(struct world *w)
{
    for (int i = 0; i < 2 && is_connected(w); i++) {
        struct host *target = &w->hosts[i], *source = &w->hosts[!i];
        if (target->disk != DRBD_INCONSISTENT || source->disk != DRBD_UP_TO_DATE)
            continue;
        target->disk = DRBD_UP_TO_DATE;
        target->has_all = source->has_all;
        target->is_inconsistent = source->has_diverged = source->has_crashed = false;
    }
}

static void acknowledge(struct world *w, int i)
{
    struct host *h = &w->hosts[i], *peer = &w->hosts[!i];
    bool reaches_peer = is_connected(w) && peer->disk != DRBD_DISKLESS;
    w->has_lost_write |= !(h->disk == DRBD_DISKLESS && reaches_peer ? peer : h)->has_all;
    peer->has_all &= reaches_peer;
    h->has_all &= h->disk != DRBD_DISKLESS || !reaches_peer;
}

static bool can_write(const struct world *w, int i)
{
    const struct host *h = &w->hosts[i];
    return h->mounted && !h->suspended && (h->disk == DRBD_UP_TO_DATE || is_replicated_to(w, !i));
}

static void write_row(struct world *w, int i)
{
    if (can_write(w, i))
        acknowledge(w, i);
}

/* ---- the chain ---- */

static void forget_token(struct world *w, int i)
{
    struct record *const copies[] = {&w->record, &w->hosts[0].view, &w->hosts[1].view, &w->hosts[0].proposal,
                                     &w->hosts[1].proposal};
    for (size_t k = 0; k < sizeof(copies) / sizeof(*copies); k++)
        copies[k]->tokens &= 1U << !i;
}

static void propose(struct world *w, int i, enum fencing_step change)
{
    struct host *h = &w->hosts[i];
    bool asks_for_grant = change == FENCING_PROPOSE_ALONE || change == FENCING_PROPOSE_TAKEOVER;
    if (asks_for_grant || mutation != GRANT_OUTLIVES_PROPOSAL) {
        forget_token(w, i);
        h->granted &= asks_for_grant;
    }
    if (!h->is_current && mutation != NO_COMPARE_AND_SWAP)
        return;
    h->pending = true;
    h->proposal = h->view;
    h->proposal.primary = change == FENCING_PROPOSE_WITHDRAW || change == FENCING_PROPOSE_RETURN ? !i : i;
    h->proposal.in_sync = change == FENCING_PROPOSE_IN_SYNC;
    h->proposal.promoted &= !asks_for_grant;
    h->proposal.lacks_data &= !asks_for_grant && change != FENCING_PROPOSE_RETURN;
    h->proposal.tokens |= (unsigned)asks_for_grant << i;
}

/* At any time, also after the proposer has died. */
static void commit(struct world *w, int i)
{
    if (!w->hosts[i].pending)
        return;
    w->record = w->hosts[i].proposal;
    for (int k = 0; k < 2; k++) {
        w->hosts[k].pending = w->hosts[k].is_current = false;
        w->hosts[k].proposal = (struct record){0};
    }
}

static void report(struct world *w, int i)
{
    struct host *h = &w->hosts[i];
    struct record wanted = h->view;
    wanted.promoted |= h->primary && (h->mounted || !h->never_mounted);
    wanted.lacks_data = h->disk == DRBD_INCONSISTENT;
    if (h->is_current && !h->pending && !h->step && h->view.primary == i &&
        memcmp(&wanted, &h->view, sizeof(wanted)) != 0) {
        h->pending = true;
        h->proposal = wanted;
    }
}

static void learn(struct world *w, int i)
{
    w->hosts[i].view = w->record;
    w->hosts[i].is_current = true;
}

/* ---- katena ---- */

static struct drbd_status status_of(const struct world *w, int i)
{
    const struct host *h = &w->hosts[i], *peer = &w->hosts[!i];
    return (struct drbd_status){.disk = h->disk,
                                .peer_disk = is_connected(w) ? peer->disk : DRBD_NO_DISK,
                                .link = h->link,
                                .primary = h->primary,
                                .peer_primary = is_connected(w) && peer->primary,
                                .suspended = h->suspended,
                                .replicated = is_connected(w) && peer->disk == DRBD_UP_TO_DATE};
}

/* sees_own: its own server shows its pending proposal. The peer may be late at once, and also gone, unless a
 * disk has failed: then its absence would be a second failure. */
static void decide(struct world *w, int i, bool sees_own, bool is_late, bool moves, bool mount_fails)
{
    struct host *h = &w->hosts[i];
    if (h->step || (sees_own && !h->pending))
        return;
    const struct record *r = sees_own ? &h->proposal : &h->view;
    bool has_token = r->tokens >> i & 1 || mutation == GRANT_WITHOUT_TOKEN;
    h->granted = r->primary == i && !r->in_sync &&
                 (h->granted || (has_token && (!sees_own || mutation == GRANT_BEFORE_COMMIT)));
    h->was_primary &= r->primary == i || sees_own || h->primary || (!r->in_sync && !r->promoted);
    h->never_mounted &= h->was_primary;
    const struct fencing_view view = {
        .is_primary = r->primary == i,
        .in_sync = r->in_sync || (mutation == TAKEOVER_OUT_OF_SYNC && r->primary != i),
        .committed = !sees_own,
        .promoted = r->promoted,
        .needs_resync = r->lacks_data && mutation != NO_RESYNC_BEFORE_PROMOTION,
        .started = true,
        .forced = moves && is_late,
        .may_propose = !sees_own,
        .granted = h->granted,
        .drbd = status_of(w, i),
        .has_peer = true,
        .same_peer = true,
        .peer_is_late = is_late,
        .peer_is_gone = is_late && (!w->disk_has_failed || mutation == NO_COMPARISON_AFTER_BOOT),
        .has_last_data = h->was_primary,
        .mounted = h->mounted,
        .never_mounted = h->never_mounted && !h->mounted,
        .mount_has_failed = mount_fails,
        .peer_is_intact = !r->in_sync && !r->promoted && w->hosts[!i].disk >= DRBD_OUTDATED,
        .leaving = moves && r->in_sync};
    enum fencing_step step = fencing_next(&view);
    h->step = step == FENCING_AWAIT ? FENCING_IDLE : step;
}

static void disconnect(struct world *w, int i)
{
    break_link(w);
    w->hosts[i].link = DRBD_STANDALONE;
    w->hosts[i].discards = false;
}

static void depose(struct world *w, int i)
{
    struct host *h = &w->hosts[i];
    disconnect(w, i);
    if (mutation == DEPOSE_WITHOUT_KILL && h->mounted && h->disk == DRBD_UP_TO_DATE)
        acknowledge(w, i);
    h->has_diverged |= h->disk != DRBD_DISKLESS;
    h->disk = DRBD_DISKLESS;
    h->mounted = h->primary = h->suspended = false;
}

static void change_drbd(struct world *w, int i, enum fencing_step step)
{
    struct host *h = &w->hosts[i];
    if (step == FENCING_ATTACH) {
        h->disk = h->is_inconsistent ? DRBD_INCONSISTENT : DRBD_CONSISTENT;
    } else if (step == FENCING_RESET || step == FENCING_DISCONNECT) {
        disconnect(w, i);
        h->disk = step == FENCING_RESET ? DRBD_NO_DISK : h->disk;
    } else if (step == FENCING_CONNECT || step == FENCING_CONNECT_DISCARDING) {
        h->link = DRBD_CONNECTING;
        h->discards = step == FENCING_CONNECT_DISCARDING && mutation != NO_DISCARD;
    } else if (step == FENCING_PROMOTE && h->disk != DRBD_DISKLESS) {
        h->never_mounted |= !h->was_primary && !h->has_diverged;
        h->primary = h->has_diverged = h->was_primary = true;
        h->is_inconsistent = false;
        h->disk = DRBD_UP_TO_DATE;
    } else if (step == FENCING_RESUME) {
        h->has_diverged |= h->suspended;
        h->suspended = false;
    } else if (step == FENCING_MOUNT) {
        h->mounted = true;
        h->never_mounted &= mutation == RETURN_AFTER_MOUNT;
    } else if (step == FENCING_RELEASE && !h->suspended) {
        h->mounted = h->primary = false;
    } else if (step == FENCING_DEPOSE) {
        depose(w, i);
    }
}

/* A proposal is a compare-and-swap on the view by which it was decided, so that cannot change in between. */
static void act(struct world *w, int i)
{
    enum fencing_step step = w->hosts[i].step;
    w->hosts[i].step = FENCING_IDLE;
    if (step >= FENCING_PROPOSE_ALONE && step <= FENCING_PROPOSE_WITHDRAW)
        propose(w, i, step);
    else
        change_drbd(w, i, step);
}

/* ---- faults ---- */

static void crash_katena(struct world *w, int i)
{
    forget_token(w, i);
    w->hosts[i].granted = false;
    w->hosts[i].step = FENCING_IDLE;
}

static void cut_power(struct world *w, int i)
{
    struct host *h = &w->hosts[i];
    crash_katena(w, i);
    disconnect(w, i);
    h->has_crashed |= h->primary;
    h->primary = h->suspended = h->mounted = false;
    h->disk = DRBD_NO_DISK;
}

static void cut_link(struct world *w)
{
    w->is_cut = true;
    break_link(w);
}

/* One, while the volume has two replicas. The metadata is on that disk, so the failure may go unrecorded. */
static void fail_disk(struct world *w, int i, bool is_recorded)
{
    struct host *h = &w->hosts[i], *peer = &w->hosts[!i];
    bool is_quiet = !h->pending && !peer->pending && !h->step && !peer->step;
    if (w->disk_has_failed || !is_quiet || !w->record.in_sync || !is_replicated_to(w, !i) ||
        h->disk != DRBD_UP_TO_DATE)
        return;
    w->disk_has_failed = peer->has_diverged = true;
    h->is_inconsistent = is_recorded;
    h->has_crashed = h->primary;
    h->disk = DRBD_DISKLESS;
}

/* ---- the search ---- */

struct origin {
    const char *event;
    uint32_t from;
    uint8_t host, step;
};

struct search {
    struct world *queue;
    struct origin *origins;
    uint32_t *table; /* of 1 + the index in the queue */
    size_t count;
    bool is_unsafe, is_stuck;
};

static bool is_same_but_for_faults(const struct world *a, struct world b)
{
    b.faults = a->faults;
    return !memcmp(a, &b, sizeof(b));
}

/* Of the table: that of the state with any number of faults, or the free one for it. */
static size_t slot_of(const struct search *s, struct world w)
{
    w.faults = 0;
    size_t slot = (fnv64(FNV64_START, &w, sizeof(w)) >> 20) % TABLE_SIZE;
    while (s->table[slot] && !is_same_but_for_faults(&s->queue[s->table[slot] - 1], w))
        slot = (slot + 1) % TABLE_SIZE;
    return slot;
}

/* A state that has been reached with no more faults has nothing new. Most events change nothing. */
static void visit(struct search *s, struct world *w, struct origin origin)
{
    for (int i = 0; i < 2; i++)
        w->hosts[i].has_crashed &= !w->hosts[i].has_diverged;
    if (s->count && is_same_but_for_faults(&s->queue[origin.from], *w))
        return;
    const size_t slot = slot_of(s, *w);
    if (s->table[slot] && s->queue[s->table[slot] - 1].faults <= w->faults)
        return;
    assert_true(s->count < TABLE_SIZE / 2);
    s->queue[s->count] = *w;
    s->origins[s->count] = origin;
    s->table[slot] = (uint32_t)++s->count;
}

#define TRY(call)                                                                              \
    do {                                                                                       \
        struct world next = *from;                                                             \
        struct world *w = &next;                                                               \
        call;                                                                                  \
        visit(s, w, (struct origin){#call, (uint32_t)(from - s->queue), i, w->hosts[i].step}); \
    } while (0)

static void expand(struct search *s, const struct world *from)
{
    for (int i = 0; i < 2; i++) {
        enum fencing_step step = from->hosts[i].step;
        TRY(handshake(w));
        TRY(finish_resync(w));
        TRY(w->is_cut = false);
        TRY(write_row(w, i));
        TRY(commit(w, i));
        TRY(act(w, i));
        TRY(report(w, i));
        if (step < FENCING_PROPOSE_ALONE || step > FENCING_PROPOSE_WITHDRAW)
            TRY(learn(w, i));
        for (int choice = 0; choice < 8; choice++)
            TRY(decide(w, i, choice & 1, choice & 2, choice & 4, false));
        if (from->faults == FAULTS_MAX)
            continue;
        TRY((w->faults++, crash_katena(w, i)));
        TRY((w->faults++, cut_power(w, i)));
        TRY((w->faults++, cut_link(w)));
        if (from->hosts[i].never_mounted)
            TRY((w->faults++, decide(w, i, false, false, false, true)));
        TRY((w->faults++, fail_disk(w, i, true)));
        TRY((w->faults++, fail_disk(w, i, false)));
    }
}

static void print_path(const struct search *s, size_t index)
{
    for (; index; index = s->origins[index].from)
        print_message("after host %d: %s, next step %d\n", s->origins[index].host, s->origins[index].event,
                      s->origins[index].step);
}

static bool recovers(struct world w)
{
    w.is_cut = false;
    for (int round = 0; round < ROUNDS_MAX; round++) {
        for (int i = 0; i < 2; i++) {
            act(&w, i);
            report(&w, i);
            commit(&w, i);
            learn(&w, i);
            decide(&w, i, false, round > ROUNDS_MAX / 2, false, false);
        }
        handshake(&w);
        finish_resync(&w);
        if (w.record.in_sync && can_write(&w, w.record.primary) && is_replicated_to(&w, !w.record.primary))
            return true;
    }
    return false;
}

static struct search search(enum mutation which)
{
    const struct host host = {.view = {.in_sync = true, .promoted = true},
                              .is_current = true,
                              .disk = DRBD_UP_TO_DATE,
                              .link = DRBD_CONNECTED,
                              .has_all = true};
    struct world start;
    struct search s = {.queue = mem_calloc(TABLE_SIZE / 2, sizeof(struct world)),
                       .origins = mem_calloc(TABLE_SIZE / 2, sizeof(struct origin)),
                       .table = mem_calloc(TABLE_SIZE, sizeof(uint32_t))};
    memset(&start, 0, sizeof(start));
    start.hosts[0] = start.hosts[1] = host;
    start.record = host.view;
    start.hosts[0].primary = start.hosts[0].mounted = start.hosts[0].was_primary = true;
    mutation = which;
    visit(&s, &start, (struct origin){0});
    for (size_t i = 0; i < s.count && !s.is_unsafe && !s.is_stuck; i++) {
        s.is_stuck = (which == INTACT || which >= NO_DISCARD) && !recovers(s.queue[i]);
        s.is_unsafe = s.queue[i].has_lost_write;
        if (which == INTACT && (s.is_unsafe || s.is_stuck))
            print_path(&s, i);
        expand(&s, &s.queue[i]);
    }
    print_message("%zu states\n", s.count);
    free(s.queue);
    free(s.origins);
    free(s.table);
    return s;
}

static void test_no_write_is_lost_and_the_volume_recovers(void **state)
{
    (void)state;
    struct search s = search(INTACT);
    assert_false(s.is_unsafe);
    assert_false(s.is_stuck);
}

static void test_each_rule_is_needed(void **state)
{
    (void)state;
    for (enum mutation which = GRANT_BEFORE_COMMIT; which <= NO_COMPARE_AND_SWAP; which++)
        if (!search(which).is_unsafe)
            fail_msg("mutation %d loses no write", which);
    assert_true(search(NO_DISCARD).is_stuck);
    assert_true(search(NO_RESYNC_BEFORE_PROMOTION).is_stuck);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_no_write_is_lost_and_the_volume_recovers),
    cmocka_unit_test(test_each_rule_is_needed),
};

UNIT_MAIN(tests)
