/*
 * The newest position that this node had shown when it left a branch. Until the head is beyond it no list is
 * to be given, also where the switch was told early, or the process ended in the middle of it. For the latter
 * it stands in a file, which is not synced: without it a list may be older than one before, and no more.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "chain/wire.h"

#define SHOWN_US (60 * 1000 * 1000) /* a node that cannot write is to serve reads in the end */

uint64_t ledger_reachable_rv(const struct ledger *ledger)
{
    return block_rv(ledger_clock_us(ledger) + LEDGER_AHEAD_MAX_US, 0);
}

void ledger_shown_renew(struct ledger *ledger)
{
    atomic_store(&ledger->shown_until_us, clock_mono_us() + SHOWN_US);
}

uint64_t ledger_shown_rv(const struct ledger *ledger)
{
    uint64_t rv = atomic_load(&ledger->shown_rv);
    bool counts = rv && clock_mono_us() < atomic_load(&ledger->shown_until_us);
    return counts && rv <= ledger_reachable_rv(ledger) ? rv : 0;
}

void ledger_shown_note(struct ledger *ledger)
{
    struct err err;
    buf_auto struct buf bytes = BUF_INIT;
    ledger_shown_renew(ledger);
    if (ledger->told_rv <= ledger_shown_rv(ledger))
        return;
    atomic_store(&ledger->shown_rv, ledger->told_rv);
    wire_put_u64(&bytes, ledger->told_rv);
    if (file_replace(ledger->shown_path, bytes.data, bytes.len, &err))
        log_warn("ledger", "%s", err.message);
}

void ledger_shown_load(struct ledger *ledger)
{
    struct err err;
    buf_auto struct buf bytes = BUF_INIT;
    if (file_read(&bytes, ledger->shown_path, &err) || bytes.len != sizeof(uint64_t))
        return;
    struct wire_reader in = wire_reader(bytes.data, bytes.len);
    atomic_store(&ledger->shown_rv, wire_get_u64(&in));
    ledger_shown_renew(ledger);
}

bool ledger_head_is_backward(const struct ledger *ledger)
{
    return block_head_rv(consensus_head(ledger->core)) < ledger_shown_rv(ledger) &&
           atomic_load(&ledger->keeps_versions) && !consensus_is_switching(ledger->core);
}
