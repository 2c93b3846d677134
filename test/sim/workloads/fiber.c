/* See fiber.h. */
#include "fiber.h"

#include "base/mem.h"

#include <assert.h>
#include <errno.h>
#include <link.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>

#define FIBERS_MAX 4096
#define STACK_SIZE ((size_t)2 << 20)
#define GUARD_SIZE ((size_t)64 << 10)
#define PREEMPT_ONE_IN 64

/* It is never freed: mutexes and thread ids may name it after its end. */
struct fiber {
    struct host *host;
    enum { FIBER_RUNNABLE, FIBER_WAITING, FIBER_OVER } state;
    int64_t until_us;
    bool timed_out;
    struct wait_queue *queue; /* in which it waits */
    struct fiber *next;       /* there */
    struct wait_queue joiners;
    void *(*fn)(void *);
    void *arg, *result;
    char *stack, *locals; /* locals: its thread-local variables while it does not run */
    ucontext_t context;   /* in which it starts */
    void *resume[5];      /* of __builtin_setjmp; without an address in [1], it has not run yet */
};

struct fiber_list {
    struct fiber *items[FIBERS_MAX];
    size_t count;
};

struct dice chance;

static struct fiber first_fiber, *current = &first_fiber;
static struct fiber_list alive, runnable;
static int64_t time_us, earliest_us = NEVER; /* no timer is due before that */
static char *spare_stacks[FIBERS_MAX];
static size_t spare_count;

/* The executable's thread-local variables, and what a new thread has in them. */
static struct {
    char *block, *initial;
    size_t size;
} locals;

uint64_t dice_next(struct dice *dice) /* SplitMix64 */
{
    uint64_t z = dice->state += 0x9e3779b97f4a7c15;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

int64_t dice_between(struct dice *dice, int64_t low, int64_t high)
{
    return low + (int64_t)(dice_next(dice) % (uint64_t)(high - low + 1));
}

bool dice_one_in(struct dice *dice, int n)
{
    return dice_between(dice, 1, n) == 1;
}

int64_t now_us(void)
{
    return time_us;
}

int64_t clock_tick_us(void)
{
    return ++time_us;
}

/* ---- scheduling ---- */

static void list_add(struct fiber_list *list, struct fiber *fiber)
{
    assert(list->count < FIBERS_MAX);
    list->items[list->count++] = fiber;
}

static void list_remove(struct fiber_list *list, const struct fiber *fiber)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i] == fiber)
            list->items[i] = list->items[--list->count];
}

static void wake(struct fiber *fiber, bool timed_out)
{
    if (fiber->queue) {
        struct fiber **at = &fiber->queue->first;
        while (*at != fiber)
            at = &(*at)->next;
        *at = fiber->next;
    }
    fiber->queue = NULL;
    fiber->state = FIBER_RUNNABLE;
    fiber->timed_out = timed_out;
    list_add(&runnable, fiber);
}

static void fire_timers(void)
{
    earliest_us = NEVER;
    for (size_t i = 0; i < alive.count; i++) {
        struct fiber *fiber = alive.items[i];
        if (fiber->state == FIBER_WAITING && fiber->until_us <= time_us)
            wake(fiber, true);
        else if (fiber->state == FIBER_WAITING && fiber->until_us < earliest_us)
            earliest_us = fiber->until_us;
    }
}

static struct fiber *choose_next(void)
{
    if (earliest_us <= time_us)
        fire_timers();
    while (!runnable.count) {
        assert(earliest_us != NEVER); /* a deadlock of all */
        time_us = earliest_us;
        fire_timers();
    }
    size_t at = dice_next(&chance) % runnable.count;
    struct fiber *next = runnable.items[at];
    runnable.items[at] = runnable.items[--runnable.count];
    return next;
}

#ifdef KATENA_WATCHED_MALLOC
/* Sanitizers know of no other way to change stacks. */
static void switch_from(struct fiber *self)
{
    swapcontext(&self->context, &current->context);
}
#else
static __attribute__((noinline)) void resume_current(void)
{
    if (!current->resume[1])
        setcontext(&current->context);
    __builtin_longjmp(current->resume, 1);
}

/* swapcontext would make a system call for the signal mask. */
static void switch_from(struct fiber *self)
{
    if (!__builtin_setjmp(self->resume))
        resume_current();
}
#endif

static void run_next(void)
{
    struct fiber *self = current;
    current = choose_next();
    if (current == self)
        return;
    int error = errno;
    memcpy(self->locals, locals.block, locals.size);
    memcpy(locals.block, current->locals, locals.size);
    switch_from(self);
    errno = error;
}

bool fiber_wait(struct wait_queue *queue, int64_t until_us)
{
    current->state = FIBER_WAITING;
    current->until_us = until_us;
    current->queue = queue;
    current->next = NULL;
    if (queue) {
        struct fiber **last = &queue->first;
        while (*last)
            last = &(*last)->next;
        *last = current;
    }
    if (until_us < earliest_us)
        earliest_us = until_us;
    run_next();
    return !current->timed_out;
}

void fiber_wake_one(struct wait_queue *queue)
{
    if (queue->first)
        wake(queue->first, false);
}

void fiber_wake_all(struct wait_queue *queue)
{
    while (queue->first)
        wake(queue->first, false);
}

void fiber_sleep_until(int64_t until_us)
{
    while (fiber_wait(NULL, until_us))
        ;
}

void fiber_sleep(int64_t us)
{
    fiber_sleep_until(time_us + us);
}

void fiber_preempt(void)
{
    if (!runnable.count || !dice_one_in(&chance, PREEMPT_ONE_IN))
        return;
    list_add(&runnable, current);
    run_next();
}

/* ---- life ---- */

static int find_locals(struct dl_phdr_info *executable, size_t size, void *arg)
{
    (void)size, (void)arg;
    for (size_t i = 0; i < executable->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &executable->dlpi_phdr[i];
        if (segment->p_type != PT_TLS)
            continue;
        locals.block = executable->dlpi_tls_data;
        locals.size = segment->p_memsz;
        locals.initial = mem_zalloc(locals.size);
        memcpy(locals.initial, (const void *)(executable->dlpi_addr + segment->p_vaddr), segment->p_filesz);
    }
    return 1; /* the libraries keep nothing there across a call */
}

void fibers_begin(uint64_t seed)
{
    chance.state = ~seed;
    dl_iterate_phdr(find_locals, NULL);
    assert(locals.block);
    first_fiber.locals = mem_alloc(locals.size);
    list_add(&alive, &first_fiber);
}

void fibers_after_fork(void)
{
    runnable.count = 0;
    alive.count = 0;
    list_add(&alive, current);
}

static void run_fiber(void)
{
    struct fiber *self = current;
    self->result = self->fn(self->arg);
    self->state = FIBER_OVER;
    list_remove(&alive, self);
    fiber_wake_all(&self->joiners);
    spare_stacks[spare_count++] = self->stack; /* nobody takes it before the switch */
    run_next();
}

static char *take_stack(void)
{
    if (spare_count)
        return spare_stacks[--spare_count];
    char *stack =
        mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    assert(stack != MAP_FAILED);
    mprotect(stack, GUARD_SIZE, PROT_NONE);
    return stack;
}

static void prepare_context(struct fiber *fiber)
{
    getcontext(&fiber->context);
    fiber->context.uc_stack = (stack_t){.ss_sp = fiber->stack, .ss_size = STACK_SIZE};
    makecontext(&fiber->context, run_fiber, 0);
}

struct fiber *fiber_spawn(struct host *host, void *(*fn)(void *), void *arg)
{
    struct fiber *fiber = mem_alloc(sizeof(*fiber));
    *fiber = (struct fiber){.host = host,
                            .fn = fn,
                            .arg = arg,
                            .stack = take_stack(),
                            .locals = mem_dup(locals.initial, locals.size)};
    prepare_context(fiber);
    list_add(&alive, fiber);
    list_add(&runnable, fiber);
    return fiber;
}

struct fiber *fiber_self(void)
{
    return current;
}

bool fiber_is_over(const struct fiber *fiber)
{
    return fiber->state == FIBER_OVER;
}

void *fiber_join(struct fiber *fiber, int64_t until_us)
{
    while (!fiber_is_over(fiber) && fiber_wait(&fiber->joiners, until_us))
        ;
    return fiber->result;
}

struct host *fiber_host(void)
{
    return current->host;
}

struct host *fiber_move_to(struct host *host)
{
    struct host *before = current->host;
    current->host = host;
    return before;
}

void fibers_kill(const struct host *host)
{
    assert(current->host != host);
    for (size_t i = alive.count; i-- > 0;) {
        struct fiber *fiber = alive.items[i];
        if (fiber->state == FIBER_WAITING)
            wake(fiber, false);
        if (fiber->host != host)
            continue;
        fiber->state = FIBER_OVER;
        list_remove(&runnable, fiber);
        list_remove(&alive, fiber);
        fiber_wake_all(&fiber->joiners);
    }
}
