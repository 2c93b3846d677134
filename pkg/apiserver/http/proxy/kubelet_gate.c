/* See kubelet_gate.h. */
#include "http/proxy/kubelet_gate.h"

#include "base/mem.h"

#include <pthread.h>
#include <time.h>

#define COMING_S 10

struct kubelet_gate {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    const struct api_kubelet_ops *ops;
    void *kubelet;
    bool coming;
    unsigned inside;
};

struct kubelet_gate *kubelet_gate_new(bool coming)
{
    struct kubelet_gate *gate = mem_zalloc(sizeof(*gate));
    pthread_mutex_init(&gate->lock, NULL);
    pthread_cond_init(&gate->changed, NULL);
    gate->coming = coming;
    return gate;
}

void kubelet_gate_free(struct kubelet_gate *gate)
{
    pthread_cond_destroy(&gate->changed);
    pthread_mutex_destroy(&gate->lock);
    free(gate);
}

void kubelet_gate_set(struct kubelet_gate *gate, const struct api_kubelet_ops *ops, void *kubelet)
{
    pthread_mutex_lock(&gate->lock);
    gate->ops = ops;
    gate->kubelet = kubelet;
    gate->coming = false;
    pthread_cond_broadcast(&gate->changed);
    while (!ops && gate->inside)
        pthread_cond_wait(&gate->changed, &gate->lock);
    pthread_mutex_unlock(&gate->lock);
}

bool kubelet_gate_is_open(struct kubelet_gate *gate)
{
    pthread_mutex_lock(&gate->lock);
    bool open = gate->ops != NULL;
    pthread_mutex_unlock(&gate->lock);
    return open;
}

const struct api_kubelet_ops *kubelet_gate_enter(struct kubelet_gate *gate, void **kubelet)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += COMING_S;
    pthread_mutex_lock(&gate->lock);
    for (int rc = 0; gate->coming && !rc;)
        rc = pthread_cond_clockwait(&gate->changed, &gate->lock, CLOCK_MONOTONIC, &until);
    const struct api_kubelet_ops *ops = gate->ops;
    *kubelet = gate->kubelet;
    gate->inside += ops != NULL;
    pthread_mutex_unlock(&gate->lock);
    return ops;
}

void kubelet_gate_leave(struct kubelet_gate *gate)
{
    pthread_mutex_lock(&gate->lock);
    if (--gate->inside == 0)
        pthread_cond_broadcast(&gate->changed);
    pthread_mutex_unlock(&gate->lock);
}
