/*
 * A cache of signatures that need no verification: those that this node has made or already verified. Signed
 * data arrives again, in messages and in blocks, and verifying costs six times as much as signing.
 *
 * Threads: any.
 */
#ifndef KATENA_LEDGER_KNOWN_SIGNED_H
#define KATENA_LEDGER_KNOWN_SIGNED_H

#include <stdbool.h>
#include <stddef.h>

struct known_signed;

/* Of things of one size that end with their signature, of 64 bytes. Memory is taken with the first one. */
struct known_signed *known_signed_new(size_t size);
void known_signed_free(struct known_signed *known);

/* Remembers one whose signature is right; it takes the place of an older one. */
void known_signed_note(struct known_signed *known, const void *thing);

/* Whether it is one of them, bit by bit. */
bool known_signed_has(struct known_signed *known, const void *thing);

#endif
