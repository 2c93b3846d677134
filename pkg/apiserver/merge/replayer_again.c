/*
 * Keeps resourceVersions monotonic: objects that a reorg left at an older version than clients have seen are
 * rewritten unchanged (ledger_backward). Every node that has served such a version does that; the second one
 * finds nothing left to do.
 */
#include "merge/replayer_internal.h"

#include "base/mem.h"

struct round {
    pthread_mutex_t lock;
    pthread_cond_t done;
    size_t open; /* in the ledger's hands */
};

static void on_done(void *arg, const struct ledger_result *result)
{
    struct round *round = arg;
    (void)result;
    pthread_mutex_lock(&round->lock);
    if (--round->open == 0)
        pthread_cond_signal(&round->done);
    pthread_mutex_unlock(&round->lock);
}

static void write_again(struct api_server *server, const struct buf *bytes, struct round *round)
{
    struct tx *tx = commit_again(server, bytes);
    if (!tx)
        return;
    pthread_mutex_lock(&round->lock);
    round->open++;
    pthread_mutex_unlock(&round->lock);
    ledger_submit(server->ledger, tx, on_done, round);
}

bool replayer_write_again(struct api_server *server)
{
    struct ledger_backward *list;
    struct round round = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 1};
    size_t count = ledger_backward(server->ledger, &list);
    for (size_t i = 0; i < count; i++) {
        write_again(server, &list[i].key, &round);
        buf_free(&list[i].key);
    }
    free(list);
    pthread_mutex_lock(&round.lock);
    round.open--;
    while (round.open > 0)
        pthread_cond_wait(&round.done, &round.lock);
    pthread_mutex_unlock(&round.lock);
    pthread_mutex_destroy(&round.lock);
    pthread_cond_destroy(&round.done);
    return count > 0;
}
