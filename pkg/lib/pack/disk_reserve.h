/*
 * Room on the disk of the data directory, for copies: the chain and the pods are on the same disk, and come
 * first. Who cannot give up halfway reserves what it will write, and that counts as taken for all others in
 * this process.
 *
 * Any thread. A disk that cannot be measured has room.
 */
#ifndef KATENA_PACK_ROOM_H
#define KATENA_PACK_ROOM_H

#include <stdint.h>

#define ROOM_SPARE_PERCENT 6 /* of the disk, which copies leave free: below 5, pods are evicted */

/* How many bytes are lacking to write so many at path, beside the spare and all that is reserved. */
uint64_t room_lacking(const char *path, uint64_t bytes);
/* The same for who has to go on: with a spare of its own, and whatever is reserved. */
uint64_t room_lacking_urgently(const char *path, uint64_t bytes, unsigned spare_percent);

/* A reservation. Begins as zeros, and has to be given back. */
struct room {
    uint64_t bytes;
};

/* As room_lacking; if that is 0, the bytes are added to the reservation. */
uint64_t room_reserve(struct room *room, const char *path, uint64_t bytes);
/* So many are written, or will not be; more than it has are all. */
void room_give_back(struct room *room, uint64_t bytes);
#define ROOM_ALL UINT64_MAX

#endif
