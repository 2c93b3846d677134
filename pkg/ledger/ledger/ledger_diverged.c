/*
 * Detects a peer whose final blocks conflict with this node's. That happens only when a quorum has forgotten
 * its votes, as when two of three servers start from old disk images while the third is off.
 *
 * Such a peer cannot continue this node's chain, just like one that has pruned its blocks. But neither
 * history may replace the other with a snapshot, since both have acknowledged writes. So after each LACK, the
 * two compare their final blocks. If these conflict, each counts the other as down for the rest of the
 * connection, and raises an alert.
 */
#include "ledger/ledger_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "ledger/readiness.h"

#include <string.h>
#include <sys/param.h>

static bool final_at(struct ledger *ledger, uint64_t height, struct sync_final *out)
{
    struct block_header header;
    if (blockstore_header_at(ledger->store, height, &header, NULL))
        return false;
    *out = (struct sync_final){.height = height, .time_us = header.time_us};
    memcpy(out->hash, header.hash, HASH_SIZE);
    return true;
}

/* A core that has lost its vote record takes its head for final, and the store does not. */
static bool newest_final(struct ledger *ledger, struct sync_final *out)
{
    return final_at(ledger, MIN(consensus_final_height(ledger->core), blockstore_final_height(ledger->store)),
                    out);
}

static void send_final(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const struct sync_final *final)
{
    buf_auto struct buf bytes = BUF_INIT;
    sync_frame_encode(&bytes, &(struct sync_frame){.type = SYNC_FINAL, .final = *final});
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, key, bytes.data, bytes.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

/* Times increase along a chain, which shows a conflict even where the headers are pruned. */
static bool conflict(const struct sync_final *a, const struct sync_final *b)
{
    if (a->height == b->height)
        return memcmp(a->hash, b->hash, HASH_SIZE) != 0;
    return a->height < b->height ? a->time_us >= b->time_us : b->time_us >= a->time_us;
}

static char *find_diverged(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t at = 0; at < ledger->diverged_peers.len; at += TX_KEY_SIZE)
        if (!memcmp(ledger->diverged_peers.data + at, key, TX_KEY_SIZE))
            return ledger->diverged_peers.data + at;
    return NULL;
}

static void raise_alert(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    mem_auto char *description = mem_printf(
        "%s has other final blocks than %s, as after most servers were started from old disk images. Their "
        "changes are never merged. Stop the servers of one of the two histories, move their data directories "
        "away, and join them to the other with --replace.",
        ledger_member_name(ledger, key), ledger_member_name(ledger, ledger_node_public(ledger)));
    log_error("ledger", "%s", description);
    ledger_note_divergence(ledger, description);
}

void ledger_diverged_ask(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    struct sync_final own;
    if (newest_final(ledger, &own))
        send_final(ledger, key, &own);
}

/* The peer gets an answer if that proves the conflict to it too, or if only it can compare the hashes. */
bool ledger_diverged_compare(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE],
                             const struct sync_final *theirs)
{
    struct sync_final own;
    if (find_diverged(ledger, key) || !newest_final(ledger, &own))
        return false;
    if (theirs->height < own.height)
        final_at(ledger, theirs->height, &own);
    bool diverged = conflict(&own, theirs);
    if (diverged || theirs->height > own.height)
        send_final(ledger, key, &own);
    if (!diverged)
        return false;
    buf_append(&ledger->diverged_peers, key, TX_KEY_SIZE);
    atomic_store(&ledger->has_diverged_peers, true);
    ledger->lacked_us = 0; /* or the next LACK would be taken for the second one */
    raise_alert(ledger, key);
    return true;
}

bool ledger_peer_has_diverged(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    return find_diverged(ledger, key);
}

void ledger_diverged_forget(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    struct buf *keys = &ledger->diverged_peers;
    char *noted = find_diverged(ledger, key);
    if (!noted)
        return;
    keys->len -= TX_KEY_SIZE;
    memmove(noted, keys->data + keys->len, TX_KEY_SIZE);
    atomic_store(&ledger->has_diverged_peers, keys->len > 0);
}
