/*
 * OpenSSL builds its tables when it is first used, which is a tenth of a node's start. This has it done on a
 * thread of its own, while the caller does something else. It cannot fail: what is not done here is done
 * later.
 */
#ifndef KATENA_PEER_TLS_WARMUP_H
#define KATENA_PEER_TLS_WARMUP_H

#include <pthread.h>
#include <stdbool.h>

struct peers_warmer {
    pthread_t thread;
    bool runs;
};

void peers_warm_begin(struct peers_warmer *warmer);
void peers_warm_end(struct peers_warmer *warmer); /* waits for it */

#endif
