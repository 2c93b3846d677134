/*
 * Handles a node whose disk accepts no blocks. It stays connected, but sees no new state and cannot write
 * anything, not even a report of this condition. It notifies its peers, which count it as down meanwhile:
 * they take over its work, acknowledge writes without it, and consider its Node lost. A committee replaces
 * it. Releases that do not know these frames drop them.
 */
#include "ledger/ledger_internal.h"

#include "base/log.h"
#include "consensus/seats.h"
#include "ledger/sync_frame.h"

#include <string.h>

/* That it is stuck is said with each attempt, so peers that come later hear it, too. */
void ledger_stuck_say(struct ledger *ledger, bool stuck)
{
    if (!stuck && !ledger->stuck_said)
        return;
    buf_auto struct buf frame = BUF_INIT;
    ledger->members_changed |= stuck != ledger->stuck_said;
    ledger->stuck_said = stuck;
    sync_frame_encode(&frame, &(struct sync_frame){.type = stuck ? SYNC_STUCK : SYNC_FOLLOWS});
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, NULL, frame.data, frame.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

static char *find_stuck(const struct ledger *ledger, const uint8_t *key)
{
    for (size_t at = 0; at < ledger->stuck_peers.len; at += TX_KEY_SIZE)
        if (!memcmp(ledger->stuck_peers.data + at, key, TX_KEY_SIZE))
            return ledger->stuck_peers.data + at;
    return NULL;
}

static const char *name_of(const struct ledger *ledger, const uint8_t *key)
{
    for (size_t i = 0; i < ledger->member_count; i++)
        if (ledger->members[i].name && !memcmp(ledger->members[i].key, key, TX_KEY_SIZE))
            return ledger->members[i].name;
    return "a peer";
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
                 "the disk of %s is full or failing: the node counts as down until it has caught up",
                 name_of(ledger, key));
        buf_append(keys, key, TX_KEY_SIZE);
    } else {
        keys->len -= TX_KEY_SIZE;
        memmove(noted, keys->data + keys->len, TX_KEY_SIZE);
    }
}

bool ledger_counts_as_live(const struct ledger *ledger, const struct consensus_validator *validator)
{
    return validator->live && !find_stuck(ledger, validator->key);
}
