/* See crew.h. */
#include "client/crew.h"

#include "base/mem.h"
#include "client/stack.h"

#include <pthread.h>

struct crew {
    void (*work)(void *arg);
    void *arg;
    pthread_mutex_t lock;
    pthread_cond_t ended; /* a thread has */
    int threads;
    pthread_t last; /* that has ended: the next one joins it */
    bool has_last;
};

static _Thread_local struct {
    void (*on_wait)(void *arg);
    void *arg;
    bool relieved;
} self;

bool crew_relieved(void)
{
    return self.relieved;
}

void crew_on_wait(void (*fn)(void *arg), void *arg)
{
    self.on_wait = fn;
    self.arg = arg;
}

void crew_waits(void)
{
    if (self.on_wait)
        self.on_wait(self.arg);
}

static bool add_thread(struct crew *crew);

static void relieve(void *crew)
{
    self.relieved = self.relieved || add_thread(crew);
}

static void *thread_main(void *arg)
{
    struct crew *crew = arg;
    crew_on_wait(relieve, crew);
    crew->work(crew->arg);
    pthread_mutex_lock(&crew->lock);
    if (crew->has_last)
        pthread_join(crew->last, NULL);
    crew->last = pthread_self();
    crew->has_last = true;
    crew->threads--;
    pthread_cond_signal(&crew->ended);
    pthread_mutex_unlock(&crew->lock);
    return NULL;
}

static bool add_thread(struct crew *crew)
{
    pthread_attr_t attributes;
    pthread_t thread;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, CLIENT_STACK_SIZE);
    pthread_mutex_lock(&crew->lock);
    bool added = crew->threads < CREW_THREADS_MAX && !pthread_create(&thread, &attributes, thread_main, crew);
    crew->threads += added;
    pthread_mutex_unlock(&crew->lock);
    pthread_attr_destroy(&attributes);
    return added;
}

struct crew *crew_start(int size, void (*work)(void *arg), void *arg)
{
    struct crew *crew = mem_alloc(sizeof(*crew));
    *crew = (struct crew){.work = work, .arg = arg};
    pthread_mutex_init(&crew->lock, NULL);
    pthread_cond_init(&crew->ended, NULL);
    int started = 0;
    while (started < size && add_thread(crew))
        started++;
    if (started)
        return crew;
    crew_join(crew);
    return NULL;
}

void crew_join(struct crew *crew)
{
    if (!crew)
        return;
    pthread_mutex_lock(&crew->lock);
    while (crew->threads)
        pthread_cond_wait(&crew->ended, &crew->lock);
    pthread_mutex_unlock(&crew->lock);
    if (crew->has_last)
        pthread_join(crew->last, NULL);
    pthread_cond_destroy(&crew->ended);
    pthread_mutex_destroy(&crew->lock);
    free(crew);
}
