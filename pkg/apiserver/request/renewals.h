/*
 * Lease renewals that are replicated in memory instead of written (docs/internals/leases.md): connects
 * pkg/apiserver/renewal to the ledger, the other nodes and the watch dispatcher. Its thread starts with the
 * first open version.
 *
 * Any thread. The lock of struct api_renewed guards everything; the link is called under it, the dispatcher
 * and submitters' callbacks are not.
 */
#ifndef KATENA_REQUEST_RENEWALS_H
#define KATENA_REQUEST_RENEWALS_H

#include "context/renewed.h"
#include "ledger/quorum.h"

/* After dispatcher_start, so that the hub knows a block before a renewal follows it. */
void renewals_start(struct api_server *server);
/* Begins to rewrite what was open at the start. After consistency_start, so that those writes are staged. */
void renewals_recover(struct api_server *server);
/* Waits for that, for a few seconds at most. */
void renewals_await_sure(struct api_server *server);
/* When nothing is submitted any more, before dispatcher_stop. Where an earlier release may follow, what was
 * only told is written first. */
void renewals_stop(struct api_server *server);
void renewals_free(struct api_server *server); /* after it */

/* The way to other nodes. None of the functions may block. */
struct renewals_link {
    void *arg;
    bool (*reaches)(void *arg, const uint8_t key[TX_KEY_SIZE]);
    void (*send)(void *arg, const uint8_t *key, const void *bytes, size_t len); /* key NULL: to all */
    int64_t (*pause_us)(void *arg);                                             /* as peers_pause_us */
};
void renewals_attach(struct api_server *server,
                     const struct renewals_link *link); /* copies; NULL: detaches */
void renewals_hear(struct api_server *server, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len);

/* For how long this node has just stood still while others went on; 0: it has not. */
int64_t renewals_missed_us(struct api_server *server);

/* Whether the version that follows on base may be an open one. If so, without gets the value of its
 * RENEWED_WITHOUT_TERM, which names the members that reach has as absent. */
bool renewals_may_open(struct api_server *server, uint64_t base, const struct ledger_reach *reach,
                       char without[TX_TERM_VALUE_MAX]);

/* As ledger_submit, for a transaction that renews the open version wish->base, read as wish->rv. Where all
 * members but those in `without` agree it is dropped, and the result has the height 0. done may be called
 * before this returns. */
void renewals_submit(struct api_server *server, const struct renewal *wish, const char *without,
                     struct tx *tx, ledger_done_fn done, void *arg);

/* As renewal_close. */
enum renewal_standing renewals_close(struct api_server *server, uint64_t base, uint64_t rv);

#endif
