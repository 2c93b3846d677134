/* See note.h. */
#include "renewal/note.h"

#include "base/timefmt.h"
#include "chain/wire.h"

void renewal_note_encode(uint8_t out[RENEWAL_NOTE_SIZE], const struct renewal_note *note)
{
    out[0] = (uint8_t)note->type;
    wire_store_u64(out + 1, note->head);
    wire_store_u64(out + 9, note->renewal.base);
    wire_store_u64(out + 17, note->renewal.rv);
    wire_store_u64(out + 25, (uint64_t)note->renewal.time_us);
}

bool renewal_note_decode(struct renewal_note *out, const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    uint8_t type = wire_get_u8(&in);
    uint64_t head = wire_get_u64(&in);
    uint64_t base = wire_get_u64(&in);
    uint64_t rv = wire_get_u64(&in);
    uint64_t time_us = wire_get_u64(&in);
    if (!wire_done(&in) || type < RENEWAL_PROPOSE || type > RENEWAL_REFUSE || base > head || rv <= head ||
        time_us / 1000000 > TIMEFMT_LAST_S)
        return false;
    *out = (struct renewal_note){type, head, {base, rv, (int64_t)time_us}};
    return true;
}
