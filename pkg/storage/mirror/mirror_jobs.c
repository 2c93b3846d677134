/*
 * Mounting, unmounting and expanding do I/O on the replica. If the peer is lost meanwhile, DRBD suspends that
 * I/O until a pass resumes it. So these run as a job on a thread of their own, and the pass waits for the job
 * only while I/O is not suspended.
 */
#include "mirror/mirror_internal.h"

#include "base/mem.h"
#include "base/thread.h"

#include <semaphore.h>
#include <time.h>

#define LOOK_S 1

/* It refers to nothing else, since it may outlast the node. */
struct mirror_job {
    atomic_int references;
    sem_t ended;
    char *root, *volume;
    struct mirror_task task;
    int rc;
    struct err err;
};

void mirror_job_release(struct mirror_job *job)
{
    if (!job || atomic_fetch_sub(&job->references, 1) > 1)
        return;
    sem_destroy(&job->ended);
    free(job->root);
    free(job->volume);
    free(job);
}

static int perform(const struct replica *r, struct mirror_task *task, struct err *err)
{
    switch (task->kind) {
    case MIRROR_MOUNT:
        return replica_mount(r, err);
    case MIRROR_RELEASE:
        return replica_release(r, err);
    default:
        return replica_expand(r, task->bytes, task->is_alone, &task->done, err);
    }
}

static void *run(void *arg)
{
    struct mirror_job *job = arg;
    struct replica replica;
    job->rc = replica_open(&replica, job->root, job->volume, &job->err);
    if (!job->rc)
        job->rc = replica.note ? perform(&replica, &job->task, &job->err)
                               : err_set(&job->err, ERR_NOT_FOUND, "the replica has been removed");
    replica_close(&replica);
    sem_post(&job->ended);
    mirror_job_release(job);
    return NULL;
}

/* NULL: err says why. */
static struct mirror_job *start(struct mirror_pass *p, const struct mirror_task *task, struct err *err)
{
    struct mirror_job *job = mem_alloc(sizeof(*job));
    *job = (struct mirror_job){.references = 2,
                               .root = mem_strdup(p->replica.root),
                               .volume = mem_strdup(p->replica.volume),
                               .task = *task};
    sem_init(&job->ended, 0, 0);
    if (!thread_start(NULL, THREAD("mirror-job"), run, job, err))
        return job;
    job->references = 1;
    mirror_job_release(job);
    return NULL;
}

static bool has_ended(struct mirror_job *job)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += LOOK_S;
    return sem_clockwait(&job->ended, CLOCK_MONOTONIC, &until) == 0;
}

static int await_end(const struct mirror_pass *p, struct mirror_job *job, struct err *err)
{
    while (!has_ended(job)) {
        struct drbd_status now;
        if (!drbd_read(&p->replica.resource, &now, err) && now.suspended)
            return err_set(err, ERR_CONFLICT, "I/O is suspended");
    }
    return 0;
}

/* It may have unmounted a volume that is needed again, and its end is no event. */
void mirror_follow_job(struct mirror_pass *p)
{
    struct mirror_job *job = p->memory->job;
    if (!job)
        return;
    mirror_poll(p);
    if (sem_trywait(&job->ended) != 0)
        return;
    p->memory->job = NULL;
    mirror_job_release(job);
}

/* A replica that has taken over is not connected before its first mount, which changes the pass's note. */
int mirror_run_task(struct mirror_pass *p, struct mirror_task *task, struct err *err)
{
    bool is_left_over = p->memory->job;
    if (!is_left_over && json_at(p->replica.note, "unmounted"))
        return perform(&p->replica, task, err);
    struct mirror_job *job = p->memory->job = p->memory->job ?: start(p, task, err);
    if (!job || await_end(p, job, err))
        return err->code;
    int rc = is_left_over ? err_set(err, ERR_CONFLICT, "an earlier job has ended") : job->rc;
    if (rc && !is_left_over)
        *err = job->err;
    task->done = !rc && job->task.done;
    p->memory->job = NULL;
    mirror_job_release(job);
    return rc;
}
