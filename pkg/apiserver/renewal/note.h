/*
 * The wire format of the messages that replicate a Lease renewal, on PEER_CHANNEL_NOTES; integers
 * little-endian:
 *
 *   u8 type | u64 head | u64 base | u64 rv | u64 time_us
 *
 * A response repeats the fields of its request. Pure.
 */
#ifndef KATENA_RENEWAL_NOTE_H
#define KATENA_RENEWAL_NOTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RENEWAL_NOTE_SIZE 33

/* A version of the chain, and what is shown in its place. */
struct renewal {
    uint64_t base;
    uint64_t rv;     /* base: it was not renewed, … */
    int64_t time_us; /* … and this is 0 */
};

enum renewal_note_type {
    RENEWAL_PROPOSE = 1,
    RENEWAL_AGREE,
    RENEWAL_NOT_NOW, /* the node is at another position: a further try may do */
    RENEWAL_REFUSE,
};

struct renewal_note {
    enum renewal_note_type type;
    uint64_t head; /* the position of the chain that it follows */
    struct renewal renewal;
};

void renewal_note_encode(uint8_t out[RENEWAL_NOTE_SIZE], const struct renewal_note *note);
bool renewal_note_decode(struct renewal_note *out, const void *bytes, size_t len); /* false: it is none */

#endif
