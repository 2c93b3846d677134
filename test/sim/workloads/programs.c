/* What runs in containers: a fiber each, on its node's machine. See world.h. */
#include "world.h"

#include "json_text.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXIT_TERMINATED 143
#define SHUTDOWN_MAX_US (1900 * MS)

/* client-go's defaults. A workload may have a multiple of all three, which costs fewer writes. */
#define LEASE_DURATION_US(c) (15 * SECOND * (c)->workload->lease_factor)
#define RENEW_DEADLINE_US(c) (10 * SECOND * (c)->workload->lease_factor)
#define RETRY_PERIOD_US(c) (2 * SECOND * (c)->workload->lease_factor)

/* False: the container is to stop. */
static bool pause_until(struct container *c, int64_t until_us)
{
    while (!c->stop_asked_us && fiber_wait(&c->changed, until_us))
        ;
    return !c->stop_asked_us;
}

/* ---- a database ---- */

static bool is_frozen(const struct container *c)
{
    buf_auto struct buf state = BUF_INIT;
    return !file_read(&state, c->freezer, NULL) && !strcmp(buf_str(&state), "FROZEN");
}

static void append_row(struct container *c, int dir)
{
    char row[ROW_SIZE + 1];
    int64_t at_us = now_us(), wall_us = system_wall_us(at_us);
    const struct timespec time = {wall_us / SECOND, wall_us % SECOND * 1000};
    snprintf(row, sizeof(row), "%15d %15d\n", c->number, (int)(c->rows.len / sizeof(at_us)));
    int fd = openat(dir, ROWS_FILE, O_WRONLY | O_APPEND | O_CREAT, 0644);
    if (fd >= 0 && write(fd, row, ROW_SIZE) == ROW_SIZE && !futimens(fd, (struct timespec[]){time, time}))
        buf_append(&c->rows, &at_us, sizeof(at_us));
    if (fd >= 0)
        close(fd);
}

/* Some are busy and some nearly idle. The descriptor follows its directory, as a mount does. */
static void run_database(struct container *c)
{
    int64_t period_us = dice_one_in(&chance, 2) ? 4 * SECOND : 40 * SECOND;
    int dir = open(c->volume, O_RDONLY | O_DIRECTORY);
    do {
        if (!is_frozen(c))
            append_row(c, dir);
    } while (pause_until(c, now_us() + period_us));
    close(dir);
}

/* ---- leader election, as client-go does it ---- */

struct elector {
    struct container *c;
    json_t *lease;       /* as it was seen last */
    int64_t observed_us; /* when its spec was seen to change */
    int64_t deadline_us; /* of the requests */
};

static int ask_lease(struct elector *e, enum api_verb verb, json_t *body)
{
    const struct workload *w = e->c->workload;
    int64_t left_us = e->deadline_us - now_us();
    answer_auto struct answer answer =
        ask(e->c->node, (struct question){verb, "leases", w->space->name, verb == API_CREATE ? NULL : w->name,
                                          body, .timeout_us = MAX(left_us, 1)});
    if (!answer_ok(&answer))
        return answer.status;
    if (!json_equal(json_at(e->lease, "spec"), json_at(answer.body, "spec")))
        e->observed_us = now_us();
    json_decref(e->lease);
    e->lease = json_incref(answer.body);
    return 200;
}

static bool write_lease(struct elector *e, enum api_verb verb, const char *identity)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, system_wall_us(now_us()));
    json_t *lease = verb == API_CREATE ? jq("{'metadata':{'name':'%s'}}", e->c->workload->name)
                                       : json_deep_copy(e->lease);
    json_t *spec = json_object_ensure(lease, "spec");
    if (strcmp(json_str_or_empty(spec, "holderIdentity"), identity) != 0) {
        json_set_str(spec, "acquireTime", now);
        json_set_int(spec, "leaseTransitions", json_int_or(-1, spec, "leaseTransitions") + 1);
    }
    json_set_str(spec, "holderIdentity", identity);
    json_set_str(spec, "renewTime", now);
    json_set_int(spec, "leaseDurationSeconds", LEASE_DURATION_US(e->c) / SECOND);
    return ask_lease(e, verb, lease) == 200;
}

static bool acquire_or_renew(struct elector *e)
{
    mem_auto char *identity = mem_printf("%s_%d", e->c->pod, e->c->number);
    bool holds = !strcmp(json_str_or_empty(e->lease, "spec", "holderIdentity"), identity);
    if (holds && write_lease(e, API_UPDATE, identity))
        return true;
    int status = ask_lease(e, API_GET, NULL);
    if (status != 200)
        return status == 404 && write_lease(e, API_CREATE, identity);
    holds = !strcmp(json_str_or_empty(e->lease, "spec", "holderIdentity"), identity);
    return (holds || now_us() > e->observed_us + LEASE_DURATION_US(e->c)) &&
           write_lease(e, API_UPDATE, identity);
}

static bool renew(struct elector *e)
{
    e->deadline_us = now_us() + RENEW_DEADLINE_US(e->c);
    while (!acquire_or_renew(e))
        if (!pause_until(e->c, MIN(now_us() + RETRY_PERIOD_US(e->c), e->deadline_us)) ||
            now_us() >= e->deadline_us)
            return false;
    return true;
}

/* Returns when the container is to stop, or has lost the Lease. */
static void run_operator(struct container *c)
{
    struct elector e = {.c = c, .deadline_us = now_us() + RENEW_DEADLINE_US(c)};
    while (!acquire_or_renew(&e)) {
        if (!pause_until(c,
                         now_us() + dice_between(&chance, RETRY_PERIOD_US(c), RETRY_PERIOD_US(c) * 22 / 10)))
            return;
        e.deadline_us = now_us() + RENEW_DEADLINE_US(c);
    }
    c->leads_us = now_us();
    trace("container %d leads", c->number);
    while (pause_until(c, now_us() + RETRY_PERIOD_US(c)) && renew(&e))
        ;
    c->led_until_us = now_us();
}

/* ---- all of them ---- */

static void *run(void *arg)
{
    struct container *c = arg;
    const struct workload *w = c->workload;
    if (workload_has_volume(w))
        run_database(c);
    else if (w->kind == WORKLOAD_OPERATOR)
        run_operator(c);
    else
        pause_until(c, workload_is_batch(w) ? now_us() + w->run_us : NEVER);
    if (c->stop_asked_us) {
        fiber_sleep(dice_between(&chance, MS, SHUTDOWN_MAX_US));
        runtime_container_ended(c, END_STOPPED, EXIT_TERMINATED);
    } else {
        runtime_container_ended(c, END_EXITED, !workload_is_batch(w));
    }
    return NULL;
}

void program_start(struct container *c)
{
    fiber_spawn(&c->node->machine, run, c);
}
