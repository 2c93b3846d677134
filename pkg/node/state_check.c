/* See state_check.h. */
#include "node/state_check.h"

#include "base/child.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

struct state_check {
    state_damaged_fn *damaged;
    void *arg;
    enum state_check_kind kind;
    pid_t child;
    int errors; /* what it says when it fails */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool done, found, stopping;
};

/* Whether the end of the child speaks of damage; err says of which. */
static bool is_damage(const struct state_check *check, int status, struct err *err)
{
    if (WIFSIGNALED(status)) {
        int signal = WTERMSIG(status);
        err_set(err, ERR_CORRUPT, "data.mdb is damaged: " STATE_CHECK_CRASHES " with the signal \"%s\"",
                strsignal(signal));
        return signal == SIGSEGV || signal == SIGBUS || signal == SIGABRT;
    }
    int code = WEXITSTATUS(status) ? child_error(WEXITSTATUS(status), check->errors, err) : 0;
    return code == ERR_CORRUPT || (code == ERR_GONE && check->kind == STATE_CHECK_SCRUB);
}

static void *wait_for_child(void *arg)
{
    struct state_check *check = arg;
    struct err err = {0};
    siginfo_t info;
    int status = 0;
    /* It stays a zombie until the lock is held, so that its number is nobody else's when it is killed. */
    while (waitid(P_PID, (id_t)check->child, &info, WEXITED | WNOWAIT) < 0 && errno == EINTR)
        ;
    pthread_mutex_lock(&check->lock);
    waitpid(check->child, &status, 0);
    check->child = 0;
    bool stopping = check->stopping;
    pthread_mutex_unlock(&check->lock);
    bool found = !stopping && is_damage(check, status, &err);
    if (found)
        found = check->damaged(check->arg, &err);
    else if (!stopping && status)
        log_warn("node", "the state could not be checked: %s", err.message);
    pthread_mutex_lock(&check->lock);
    check->found = found;
    check->done = true;
    pthread_cond_broadcast(&check->changed);
    pthread_mutex_unlock(&check->lock);
    return NULL;
}

static void state_check_free(struct state_check *check)
{
    if (check->errors >= 0)
        close(check->errors);
    pthread_mutex_destroy(&check->lock);
    pthread_cond_destroy(&check->changed);
    free(check);
}

int state_check_start(struct state_check **out, const char *data_dir, enum state_check_kind kind,
                      state_damaged_fn *damaged, void *arg, struct err *err)
{
    struct state_check *check = mem_zalloc(sizeof(*check));
    const char *const arguments[] = {"katena",   "chain",      "verify", "--state",
                                     "--served", "--data-dir", data_dir, NULL};
    const char *const scrub[] = {"katena", STATE_SCRUB_COMMAND, data_dir,
                                 kind == STATE_CHECK_TABLES ? "tables" : NULL, NULL};
    check->damaged = damaged;
    check->arg = arg;
    check->kind = kind;
    pthread_mutex_init(&check->lock, NULL);
    pthread_cond_init(&check->changed, NULL);
    check->errors = memfd_create("katena-check-errors", MFD_CLOEXEC);
    int rc = check->errors < 0 ? err_set_errno(err, "check the state") : 0;
    if (!rc)
        rc = child_start(&check->child, kind == STATE_CHECK_OBJECTS ? arguments : scrub, check->errors,
                         check->errors, err);
    if (!rc) {
        rc = thread_start(&check->thread, THREAD("state-check"), wait_for_child, check, err);
        if (rc) {
            kill(check->child, SIGKILL);
            waitpid(check->child, NULL, 0);
        }
    }
    if (rc) {
        state_check_free(check);
        return rc;
    }
    *out = check;
    return 0;
}

bool state_check_wait(struct state_check *check, int64_t timeout_us)
{
    int64_t until = clock_mono_us() + timeout_us;
    const struct timespec at = {.tv_sec = until / 1000000, .tv_nsec = until % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&check->lock);
    while (!check->done && rc != ETIMEDOUT)
        rc = pthread_cond_clockwait(&check->changed, &check->lock, CLOCK_MONOTONIC, &at);
    bool found = check->found;
    pthread_mutex_unlock(&check->lock);
    return found;
}

bool state_check_is_done(struct state_check *check)
{
    pthread_mutex_lock(&check->lock);
    bool done = check->done;
    pthread_mutex_unlock(&check->lock);
    return done;
}

static bool keep_reason(void *out, const struct err *why)
{
    *(struct err *)out = *why;
    return true;
}

bool state_check_finds_damage(const char *data_dir, enum state_check_kind kind, struct err *why)
{
    struct state_check *check;
    if (state_check_start(&check, data_dir, kind, keep_reason, why, NULL))
        return false;
    pthread_join(check->thread, NULL);
    bool found = check->found;
    state_check_free(check);
    return found;
}

void state_check_stop(struct state_check *check)
{
    if (!check)
        return;
    pthread_mutex_lock(&check->lock);
    check->stopping = true;
    if (check->child)
        kill(check->child, SIGKILL);
    pthread_mutex_unlock(&check->lock);
    pthread_join(check->thread, NULL);
    state_check_free(check);
}
