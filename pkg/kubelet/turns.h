/* Lets one thread at a time work on what has a name, while that means waiting for a plug-in. Any thread. */
#ifndef KATENA_KUBELET_TURNS_H
#define KATENA_KUBELET_TURNS_H

#include <jansson.h>
#include <pthread.h>

struct turns {
    pthread_mutex_t lock;
    pthread_cond_t ended;
    json_t *names;
};

void turns_init(struct turns *turns);
void turns_free(struct turns *turns);
void turns_begin(struct turns *turns, const char *name);
void turns_end(struct turns *turns, const char *name);

#endif
