/* See seats.h. */
#include "fairness/seats.h"

#include "base/mem.h"
#include "codec/json.h"

#include <sys/param.h>

/* Exists while somebody waits in it. */
struct seats_flow {
    TAILQ_ENTRY(seats_flow) link;
    TAILQ_HEAD(, seat) queue;
    char *name;
    int64_t waiting;
};

struct seats_level {
    TAILQ_ENTRY(seats_level) link;
    TAILQ_HEAD(, seats_flow) flows; /* whose turn it is comes first */
    char *name;
    bool limited; /* false: exempt, or gone */
    int64_t nominal, lendable, most;
    int64_t waiting_max, flow_waiting_max;
    int64_t taken, waiting, refused;
};

struct seats {
    TAILQ_HEAD(, seats_level) levels; /* likewise */
    int64_t count;
};

struct seats *seats_new(int count)
{
    struct seats *seats = mem_zalloc(sizeof(*seats));
    TAILQ_INIT(&seats->levels);
    seats->count = count;
    return seats;
}

static void level_free(struct seats_level *level)
{
    free(level->name);
    free(level);
}

void seats_free(struct seats *seats)
{
    for (struct seats_level *level = TAILQ_FIRST(&seats->levels), *next; level; level = next) {
        next = TAILQ_NEXT(level, link);
        level_free(level);
    }
    free(seats);
}

static struct seats_level *find_level(const struct seats *seats, const char *name)
{
    struct seats_level *level = TAILQ_FIRST(&seats->levels);
    while (level && strcmp(level->name, name) != 0)
        level = TAILQ_NEXT(level, link);
    return level;
}

/* ---- turns ---- */

static bool has_room(const struct seats *seats, const struct seats_level *level)
{
    int64_t spare = 0; /* what is lent, less what is borrowed */
    if (!level->limited || level->taken < level->nominal)
        return true;
    for (const struct seats_level *l = TAILQ_FIRST(&seats->levels); l; l = TAILQ_NEXT(l, link))
        spare += MIN(l->nominal - l->taken, l->lendable);
    return spare > 0 && level->taken < level->most;
}

static void stop_waiting(struct seat *seat)
{
    struct seats_flow *flow = seat->_flow;
    TAILQ_REMOVE(&flow->queue, seat, _link);
    seat->_level->waiting--;
    if (--flow->waiting)
        return;
    TAILQ_REMOVE(&seat->_level->flows, flow, link);
    free(flow->name);
    free(flow);
}

/* False: nobody who waits has room. */
static bool let_one_in(struct seats *seats)
{
    struct seats_level *level = TAILQ_FIRST(&seats->levels);
    while (level && !(level->waiting && has_room(seats, level)))
        level = TAILQ_NEXT(level, link);
    if (!level)
        return false;
    struct seats_flow *flow = TAILQ_FIRST(&level->flows);
    struct seat *seat = TAILQ_FIRST(&flow->queue);
    TAILQ_REMOVE(&seats->levels, level, link);
    TAILQ_INSERT_TAIL(&seats->levels, level, link);
    TAILQ_REMOVE(&level->flows, flow, link);
    TAILQ_INSERT_TAIL(&level->flows, flow, link);
    stop_waiting(seat);
    level->taken++;
    seat->state = SEAT_TAKEN;
    seat->wake(seat);
    return true;
}

static enum seat_state queue_up(struct seats_level *level, const struct flow_class *class, struct seat *seat)
{
    mem_auto char *name = mem_printf("%s %s", class->schema_uid, class->distinguisher);
    struct seats_flow *flow = TAILQ_FIRST(&level->flows);
    while (flow && strcmp(flow->name, name) != 0)
        flow = TAILQ_NEXT(flow, link);
    if (level->waiting >= level->waiting_max || (flow && flow->waiting >= level->flow_waiting_max)) {
        level->refused++;
        return SEAT_REFUSED;
    }
    if (!seat->wake)
        return SEAT_BUSY;
    if (!flow) {
        flow = mem_zalloc(sizeof(*flow));
        flow->name = mem_strdup(name);
        TAILQ_INIT(&flow->queue);
        TAILQ_INSERT_TAIL(&level->flows, flow, link);
    }
    TAILQ_INSERT_TAIL(&flow->queue, seat, _link);
    seat->_flow = flow;
    flow->waiting++;
    level->waiting++;
    return SEAT_AWAITED;
}

enum seat_state seats_enter(struct seats *seats, const struct flow_class *class, struct seat *seat)
{
    struct seats_level *level = seat->_level = find_level(seats, class->level);
    if (!level || !level->limited)
        return seat->state = SEAT_NONE;
    if (!has_room(seats, level))
        return seat->state = queue_up(level, class, seat);
    level->taken++;
    return seat->state = SEAT_TAKEN;
}

void seats_leave(struct seats *seats, struct seat *seat)
{
    if (seat->state == SEAT_AWAITED) {
        seat->_level->refused++;
        stop_waiting(seat);
    } else if (seat->state == SEAT_TAKEN) {
        seat->_level->taken--;
        let_one_in(seats);
    }
    seat->state = SEAT_NONE;
}

/* ---- limits ---- */

static const json_t *limits_of(const json_t *object)
{
    return json_at(object, "spec", "limited") ?: json_at(object, "spec", "exempt");
}

static void set_limits(struct seats *seats, const json_t *object, int64_t all_shares)
{
    const char *name = json_str_or_empty(object, "metadata", "name");
    const json_t *limits = limits_of(object), *queuing = json_at(limits, "limitResponse", "queuing");
    int64_t borrowing = json_int_or(-1, limits, "borrowingLimitPercent");
    struct seats_level *level = find_level(seats, name);
    if (!level) {
        level = mem_zalloc(sizeof(*level));
        level->name = mem_strdup(name);
        TAILQ_INIT(&level->flows);
        TAILQ_INSERT_TAIL(&seats->levels, level, link);
    }
    level->limited = json_at(object, "spec", "limited");
    level->nominal = howmany(seats->count * json_int_or(0, limits, "nominalConcurrencyShares"), all_shares);
    level->lendable = (level->nominal * json_int_or(0, limits, "lendablePercent") + 50) / 100;
    level->most = borrowing < 0 ? INT64_MAX : level->nominal + (level->nominal * borrowing + 50) / 100;
    level->waiting_max = json_int_or(0, queuing, "queues") * json_int_or(0, queuing, "queueLengthLimit");
    level->flow_waiting_max =
        json_int_or(0, queuing, "handSize") * json_int_or(0, queuing, "queueLengthLimit");
}

/* All levels count as gone, until they get limits again. Those that were gone before, and are empty, are
 * freed. */
static void lift_limits(struct seats *seats)
{
    struct seats_level *level = TAILQ_FIRST(&seats->levels), *next;
    TAILQ_INIT(&seats->levels);
    for (; level; level = next) {
        next = TAILQ_NEXT(level, link);
        if (!level->limited && !level->taken) {
            level_free(level);
            continue;
        }
        level->limited = false;
        level->nominal = level->lendable = 0;
        TAILQ_INSERT_TAIL(&seats->levels, level, link);
    }
}

void seats_configure(struct seats *seats, const json_t *levels)
{
    int64_t shares = 0;
    size_t i;
    const json_t *object;
    lift_limits(seats);
    json_array_foreach(levels, i, object) shares +=
        json_int_or(0, limits_of(object), "nominalConcurrencyShares");
    json_array_foreach(levels, i, object) set_limits(seats, object, MAX(shares, 1));
    while (let_one_in(seats))
        ;
}

void seats_metrics(const struct seats *seats, struct buf *out)
{
    static const char *const names[] = {"nominal_limit_seats", "current_executing_requests",
                                        "current_inqueue_requests", "rejected_requests_total"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        buf_printf(out, "# TYPE apiserver_flowcontrol_%s %s\n", names[i],
                   strstr(names[i], "_total") ? "counter" : "gauge");
        for (const struct seats_level *l = TAILQ_FIRST(&seats->levels); l; l = TAILQ_NEXT(l, link)) {
            const long long values[] = {l->nominal, l->taken, l->waiting, l->refused};
            if (l->limited)
                buf_printf(out, "apiserver_flowcontrol_%s{priority_level=\"%s\"} %lld\n", names[i], l->name,
                           values[i]);
        }
    }
}
