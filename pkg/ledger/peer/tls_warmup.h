/*
 * Initializes OpenSSL in the background. It builds its tables on first use, which is a tenth of a node's
 * startup time; this does it on a separate thread while the caller continues. It cannot fail: whatever is not
 * initialized here is initialized later.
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
