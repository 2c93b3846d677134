/* When the store is scrubbed. See state_check.h. */
#include "node/state_check.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"

#define MINUTE_US INT64_C(60000000)
#define FIRST_US (60 * MINUTE_US)
#define INTERVAL_US (360 * MINUTE_US)
#define PAUSE_MIN_US (10 * MINUTE_US)

struct scrubber {
    const char *data_dir;
    state_damaged_fn *damaged;
    void *arg;
    struct worker worker;
    atomic_bool hurried;
    struct state_check *check; /* the last one */
    int64_t due_us, earliest_us;
};

static int64_t pass(void *arg)
{
    struct scrubber *s = arg;
    struct err err;
    int64_t now_us = clock_mono_us(), due_us = s->hurried ? s->earliest_us : s->due_us;
    if (now_us < due_us)
        return due_us - now_us;
    s->hurried = false;
    s->due_us = now_us + INTERVAL_US;
    s->earliest_us = now_us + PAUSE_MIN_US;
    if (s->check && !state_check_is_done(s->check))
        return INTERVAL_US;
    state_check_stop(s->check);
    s->check = NULL;
    if (state_check_start(&s->check, s->data_dir, STATE_CHECK_SCRUB, s->damaged, s->arg, &err))
        log_warn("node", "the store is not scrubbed: %s", err.message);
    return INTERVAL_US;
}

struct scrubber *scrubber_start(const char *data_dir, state_damaged_fn *damaged, void *arg)
{
    struct scrubber *s = mem_alloc(sizeof(*s));
    *s = (struct scrubber){data_dir, damaged, arg, .due_us = clock_mono_us() + FIRST_US};
    worker_init(&s->worker, pass, s);
    worker_start(&s->worker, "scrubber");
    return s;
}

void scrubber_hurry(struct scrubber *s)
{
    if (s && !atomic_exchange(&s->hurried, true))
        worker_wake(&s->worker);
}

void scrubber_stop(struct scrubber *s)
{
    if (!s)
        return;
    worker_stop(&s->worker);
    state_check_stop(s->check);
    s->check = NULL;
}

void scrubber_free(struct scrubber *s)
{
    if (s)
        worker_free(&s->worker);
    free(s);
}
