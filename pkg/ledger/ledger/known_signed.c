/* See known_signed.h. A direct-mapped table: the signature determines an entry's only slot. */
#include "ledger/known_signed.h"

#include "base/mem.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define PLACES 2048
#define SIGNATURE_SIZE 64

struct known_signed {
    pthread_mutex_t lock;
    size_t size;
    uint8_t *places; /* zeros, which no thing is, where there is none; NULL: none yet */
};

struct known_signed *known_signed_new(size_t size)
{
    struct known_signed *known = mem_zalloc(sizeof(*known));
    pthread_mutex_init(&known->lock, NULL);
    known->size = size;
    return known;
}

void known_signed_free(struct known_signed *known)
{
    if (!known)
        return;
    pthread_mutex_destroy(&known->lock);
    free(known->places);
    free(known);
}

static uint8_t *place_of(const struct known_signed *known, const void *thing)
{
    const uint8_t *signature = (const uint8_t *)thing + known->size - SIGNATURE_SIZE;
    return known->places + ((size_t)signature[0] << 8 | signature[1]) % PLACES * known->size;
}

void known_signed_note(struct known_signed *known, const void *thing)
{
    pthread_mutex_lock(&known->lock);
    if (!known->places)
        known->places = mem_calloc(PLACES, known->size);
    memcpy(place_of(known, thing), thing, known->size);
    pthread_mutex_unlock(&known->lock);
}

bool known_signed_has(struct known_signed *known, const void *thing)
{
    pthread_mutex_lock(&known->lock);
    bool has = known->places && memcmp(place_of(known, thing), thing, known->size) == 0;
    pthread_mutex_unlock(&known->lock);
    return has;
}
