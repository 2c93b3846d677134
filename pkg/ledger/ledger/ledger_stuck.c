/*
 * Handles a node whose disk accepts no blocks, stalls, or has lost data. It stays connected, but sees no new
 * state and cannot write anything, not even a report of this condition. It notifies its peers, which count it
 * as down meanwhile: they take over its work, acknowledge writes without it, and consider its Node lost. A
 * committee replaces it. Releases that do not know these frames drop them.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "consensus/recovery.h"
#include "consensus/seats.h"
#include "ledger/sync_frame.h"

#include <string.h>
#include <unistd.h>

#define SAY_AGAIN_US 100000
#define SHORT_ROUND_US 250000

/* ---- this node ---- */

/* With stuck_lock. */
static void say(struct ledger *ledger, bool stuck)
{
    buf_auto struct buf frame = BUF_INIT;
    sync_frame_encode(&frame, &(struct sync_frame){.type = stuck ? SYNC_STUCK : SYNC_FOLLOWS});
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, NULL, frame.data, frame.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

/* That it is stuck is said with each attempt, so peers that come later hear it, too. */
void ledger_stuck_say(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->stuck_lock);
    bool stuck = ledger->failing || ledger->stalled || ledger->recovering;
    if (stuck || ledger->stuck_said)
        say(ledger, stuck);
    pthread_mutex_unlock(&ledger->stuck_lock);
    ledger->members_changed |= stuck != ledger->stuck_said;
    ledger->stuck_said = stuck;
}

void ledger_set_failing(struct ledger *ledger, unsigned failing)
{
    if (!failing && !ledger->failing)
        return;
    ledger->failing = failing;
    ledger_stuck_say(ledger);
}

/* It needs no timer: peers that wait for this node send it their votes again and again. */
void ledger_stall_check(struct ledger *ledger)
{
    int64_t stall_at_us = atomic_load(&ledger->stall_at_us), now_us = clock_mono_us();
    if (!atomic_load(&ledger->stalled) && (!stall_at_us || now_us < stall_at_us))
        return;
    pthread_mutex_lock(&ledger->stuck_lock);
    stall_at_us = atomic_load(&ledger->stall_at_us);
    if (stall_at_us && now_us >= stall_at_us)
        atomic_store(&ledger->stalled, true);
    if (atomic_load(&ledger->stalled) && now_us >= ledger->stall_said_us + SAY_AGAIN_US) {
        ledger->stall_said_us = now_us;
        say(ledger, true);
    }
    pthread_mutex_unlock(&ledger->stuck_lock);
}

bool ledger_is_stalled(const struct ledger *ledger)
{
    return atomic_load(&ledger->stalled);
}

void ledger_write_begin(struct ledger *ledger, int64_t limit_us)
{
    atomic_store(&ledger->stall_at_us, clock_mono_us() + limit_us);
}

/* With the lock, so that no stall begins after its write. */
void ledger_write_end(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->stuck_lock);
    atomic_store(&ledger->stall_at_us, 0);
    pthread_mutex_unlock(&ledger->stuck_lock);
    if (!atomic_load(&ledger->stalled) || ledger->stuck_said)
        return;
    log_warn("ledger", "the disk has stalled: this node counts as down until it has caught up");
    ledger_stuck_say(ledger);
}

/* What the peers have sent meanwhile comes first: a block on the old head would begin a fork. */
bool ledger_stall_end(struct ledger *ledger, int64_t round_begun_us)
{
    if (!atomic_load(&ledger->stalled))
        return false;
    pthread_mutex_lock(&ledger->lock);
    bool behind = ledger->first && clock_mono_us() - round_begun_us > SHORT_ROUND_US;
    pthread_mutex_unlock(&ledger->lock);
    if (behind)
        return false;
    atomic_store(&ledger->stalled, false);
    ledger_stuck_say(ledger);
    return true;
}

void ledger_recovery_begin(struct ledger *ledger)
{
    mem_auto char *path = mem_printf("%s/" BLOCKSTORE_RECOVERING, ledger->dir);
    if (access(path, F_OK) != 0)
        return;
    log_info("ledger",
             "this node counts for no quorum until enough others have shown it what it may have lost");
    consensus_begin_recovery(ledger->core);
    ledger->recovering = ledger->stuck_said = true;
}

bool ledger_recovery_end(struct ledger *ledger)
{
    if (!ledger->recovering || consensus_is_recovering(ledger->core))
        return false;
    mem_auto char *path = mem_printf("%s/" BLOCKSTORE_RECOVERING, ledger->dir);
    log_info("ledger", "this node has recovered, and counts for quorums again");
    unlink(path);
    ledger->recovering = false;
    ledger_stuck_say(ledger);
    return true;
}

/* ---- its peers ---- */

static char *find_stuck(const struct ledger *ledger, const uint8_t *key)
{
    for (size_t at = 0; at < ledger->stuck_peers.len; at += TX_KEY_SIZE)
        if (!memcmp(ledger->stuck_peers.data + at, key, TX_KEY_SIZE))
            return ledger->stuck_peers.data + at;
    return NULL;
}

void ledger_stuck_note(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool stuck)
{
    struct buf *keys = &ledger->stuck_peers;
    char *noted = find_stuck(ledger, key);
    if (stuck == (noted != NULL))
        return;
    ledger->members_changed = true;
    consensus_set_stuck(ledger->core, key, stuck);
    ledger->core_wake_us = 0;
    if (stuck) {
        log_warn("ledger",
                 "the disk of %s is full, failing or stalled: the node counts as down until it has caught up",
                 ledger_member_name(ledger, key));
        buf_append(keys, key, TX_KEY_SIZE);
    } else {
        keys->len -= TX_KEY_SIZE;
        memmove(noted, keys->data + keys->len, TX_KEY_SIZE);
    }
}

bool ledger_peer_is_stuck(const struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    return find_stuck(ledger, key);
}

bool ledger_counts_as_live(const struct ledger *ledger, const struct consensus_validator *validator)
{
    return validator->live && !find_stuck(ledger, validator->key);
}
