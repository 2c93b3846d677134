/* See crash_record.h. */
#include "quarantine/crash_record.h"

#include "base/clock.h"
#include "base/fatal_signal.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define FORMAT 1 /* of struct record */
#define SLOTS_MAX 320
#define SUSPECTS_MAX 16
#define TRACK_US (600 * INT64_C(1000000))
#define SAMPLE_US 5000
#define MUCH_BYTES (INT64_C(64) << 20)
#define MUCH_AFTER_OOM_BYTES (INT64_C(16) << 20) /* when the kernel has killed for memory meanwhile */
#define SIGNAL_STACK_BYTES ((size_t)32 << 10)

struct crash_slot {
    volatile sig_atomic_t active, crashed;
    int64_t grown;   /* its share of the bytes that the process has grown by since it began */
    clockid_t clock; /* of its thread's processor time, … */
    int64_t cpu_ns;  /* … and that at the last sample */
    struct crash_subject subject;
};

/* Of a run that tracks nothing, the file is empty. */
struct record {
    int64_t format;
    int64_t oom_kills; /* the kernel's count when the run began */
    size_t suspect_count;
    struct crash_subject suspects[SUSPECTS_MAX]; /* of earlier deaths; a ring */
    struct crash_slot slots[SLOTS_MAX];
};

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL};
#define FATAL_SIGNALS (sizeof(fatal_signals) / sizeof(*fatal_signals))

static struct {
    char *path; /* NULL: there is no record */
    int fd;
    struct record *record; /* NULL: this run tracks nothing */
    char *stacks;          /* one for each slot, so that the handler runs after a stack overflow, too */
    struct sigaction handlers[FATAL_SIGNALS]; /* those before ours */
    struct worker sampler;
    int64_t until_us;
    atomic_bool tracks;
    pthread_mutex_t lock; /* the record, and: */
    size_t active;
    bool sampling;
    int64_t bytes, cpu_ns; /* of the process at the last sample */
} run = {.lock = PTHREAD_MUTEX_INITIALIZER};

static _Thread_local struct crash_slot *volatile own_slot;
static _Thread_local stack_t stack_before;

/* The number behind a label in a file of /proc; 0: there is none. */
static int64_t proc_number(const char *path, const char *label)
{
    buf_auto struct buf text = BUF_INIT;
    const char *at = file_read(&text, path, NULL) ? NULL : strstr(buf_str(&text), label);
    return at ? strtoll(at + strlen(label), NULL, 10) : 0;
}

static int64_t cpu_ns(clockid_t clock)
{
    struct timespec time = {0};
    clock_gettime(clock, &time);
    return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

/* ---- tracking ---- */

/* Linux does not tell which thread has taken memory, so growth is divided by processor time. */
static void sample(void)
{
    int64_t bytes =
        (proc_number("/proc/self/status", "\nRssAnon:") + proc_number("/proc/self/status", "\nVmSwap:"))
        << 10;
    int64_t all_ns = cpu_ns(CLOCK_PROCESS_CPUTIME_ID);
    for (size_t i = 0; i < SLOTS_MAX; i++) {
        struct crash_slot *slot = &run.record->slots[i];
        if (!slot->active)
            continue;
        int64_t own_ns = cpu_ns(slot->clock);
        double share = (double)(own_ns - slot->cpu_ns) / (double)(all_ns - run.cpu_ns + 1);
        if (run.sampling)
            slot->grown += (int64_t)((double)(bytes - run.bytes) * (share < 1 ? share : 1));
        slot->cpu_ns = own_ns;
    }
    run.bytes = bytes;
    run.cpu_ns = all_ns;
}

/* Samples while there is work, and sleeps otherwise. */
static int64_t sampler_pass(void *arg)
{
    (void)arg;
    int64_t left_us = run.until_us - clock_mono_us();
    pthread_mutex_lock(&run.lock);
    if (left_us <= 0) {
        run.tracks = false;
        run.record->format = 0; /* a later death begins a new count */
    } else if (run.active) {
        sample();
    }
    bool sampling = run.sampling = run.active > 0;
    pthread_mutex_unlock(&run.lock);
    return left_us <= 0 ? WORKER_NEVER : sampling ? SAMPLE_US : left_us;
}

bool crash_record_tracks(void)
{
    return run.tracks;
}

struct crash_slot *crash_record_enter(const struct crash_subject *subject)
{
    if (!run.tracks || own_slot)
        return NULL;
    size_t i = 0;
    pthread_mutex_lock(&run.lock);
    while (i < SLOTS_MAX && run.record->slots[i].active)
        i++;
    if (i < SLOTS_MAX) {
        struct crash_slot *slot = &run.record->slots[i];
        *slot = (struct crash_slot){.subject = *subject, .cpu_ns = cpu_ns(CLOCK_THREAD_CPUTIME_ID)};
        pthread_getcpuclockid(pthread_self(), &slot->clock);
        slot->active = true;
        own_slot = slot;
        if (run.active++ == 0 && !run.sampling)
            worker_wake(&run.sampler);
    }
    pthread_mutex_unlock(&run.lock);
    if (own_slot)
        sigaltstack(&(stack_t){.ss_sp = run.stacks + i * SIGNAL_STACK_BYTES, .ss_size = SIGNAL_STACK_BYTES},
                    &stack_before);
    return own_slot;
}

void crash_record_leave(struct crash_slot *slot)
{
    sigaltstack(&stack_before, NULL);
    own_slot = NULL;
    pthread_mutex_lock(&run.lock);
    slot->active = false;
    run.active--;
    pthread_mutex_unlock(&run.lock);
}

static void restore_handlers(void)
{
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        sigaction(fatal_signals[i], &run.handlers[i], NULL);
}

/* A signal from another process says nothing about the thread that gets it. A fault comes again by itself. */
static void on_fatal(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (fatal_signal_retries(info))
        return;
    bool fault = info->si_code > 0;
    if (own_slot && (fault || info->si_pid == getpid()))
        own_slot->crashed = true;
    restore_handlers();
    if (!fault)
        raise(number);
}

static void start_tracking(void)
{
    const struct sigaction action = {.sa_sigaction = on_fatal, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    run.stacks = mem_map(SLOTS_MAX * SIGNAL_STACK_BYTES);
    for (size_t i = 0; i < FATAL_SIGNALS; i++)
        sigaction(fatal_signals[i], &action, &run.handlers[i]);
    run.until_us = clock_mono_us() + TRACK_US;
    run.sampling = false;
    worker_init(&run.sampler, sampler_pass, NULL);
    run.tracks = true;
    worker_start(&run.sampler, "crash-record");
}

/* ---- the run before ---- */

/* Who takes all memory makes other threads crash, so memory is asked first. */
static const struct crash_slot *find_suspect(const struct record *record, bool oom_killed)
{
    const struct crash_slot *largest = NULL, *crashed = NULL;
    for (const struct crash_slot *slot = record->slots; slot < record->slots + SLOTS_MAX; slot++) {
        if (slot->active && (!largest || slot->grown > largest->grown))
            largest = slot;
        if (slot->active && slot->crashed)
            crashed = slot;
    }
    return largest && largest->grown >= (oom_killed ? MUCH_AFTER_OOM_BYTES : MUCH_BYTES) ? largest : crashed;
}

static bool is_same(const struct crash_subject *a, const struct crash_subject *b)
{
    if (strcmp(a->component, b->component) != 0)
        return false;
    if (*a->family)
        return !strcmp(a->family, b->family);
    return !strcmp(a->key, b->key) && !strcmp(a->resource, b->resource) && !strcmp(a->group, b->group);
}

static bool judge(struct record *record, bool oom_killed, struct crash_verdict *verdict)
{
    const struct crash_slot *suspect = find_suspect(record, oom_killed);
    if (!suspect)
        return false;
    for (size_t i = 0; i < SUSPECTS_MAX; i++) {
        if (!is_same(&record->suspects[i], &suspect->subject))
            continue;
        record->suspects[i] = (struct crash_subject){0};
        *verdict = (struct crash_verdict){suspect->subject,
                                          suspect->crashed && suspect->grown < MUCH_AFTER_OOM_BYTES};
        return true;
    }
    log_warn("quarantine", "the previous run crashed while its %s was processing %s %s",
             suspect->subject.component, *suspect->subject.resource ? suspect->subject.resource : "the file",
             suspect->subject.key);
    record->suspects[record->suspect_count++ % SUSPECTS_MAX] = suspect->subject;
    return false;
}

/* The pages are reserved first: a full tmpfs would end the process when it touches them. */
static bool take_over(struct crash_verdict *verdict)
{
    void *map = (errno = posix_fallocate(run.fd, 0, sizeof(struct record)))
                    ? MAP_FAILED
                    : mmap(NULL, sizeof(struct record), PROT_READ | PROT_WRITE, MAP_SHARED, run.fd, 0);
    if (map == MAP_FAILED) {
        log_warn("quarantine", "cannot use %s: %s", run.path, strerror(errno));
        return false;
    }
    struct record *record = run.record = map;
    int64_t oom_kills = proc_number("/proc/vmstat", "\noom_kill ");
    if (record->format != FORMAT)
        memset(record, 0, sizeof(*record));
    bool convicted = judge(record, oom_kills > record->oom_kills, verdict);
    memset(record->slots, 0, sizeof(record->slots));
    record->oom_kills = oom_kills;
    record->format = FORMAT;
    start_tracking();
    return convicted;
}

/* The directory may be everybody's. A second process with this data directory, which is about to be refused,
 * leaves the record of the first alone. */
static bool is_ours(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid() &&
           flock(fd, LOCK_EX | LOCK_NB) == 0;
}

bool crash_record_open(const char *data_dir, const char *name, struct crash_verdict *verdict)
{
    mem_auto char *path = file_run_dir(data_dir, name);
    bool died = access(path, F_OK) == 0;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        log_warn("quarantine", "cannot use %s: %s", path, strerror(errno));
        return false;
    }
    if (!is_ours(fd)) {
        close(fd);
        return false;
    }
    run.fd = fd;
    run.path = mem_strdup(path);
    return died && take_over(verdict);
}

void crash_record_close(void)
{
    if (!run.path)
        return;
    if (run.record) {
        run.tracks = false;
        worker_stop(&run.sampler);
        worker_free(&run.sampler);
        restore_handlers();
        munmap(run.stacks, SLOTS_MAX * SIGNAL_STACK_BYTES);
        munmap(run.record, sizeof(*run.record));
    }
    unlink(run.path);
    close(run.fd);
    free(run.path);
    run.path = NULL;
    run.record = NULL;
}
