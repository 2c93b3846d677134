/*
 * See kinds.h. Split reference counting: a thread that read the pointer to the current set and then added a
 * reference might find the set freed in between. So the pointer and the number of times it was taken share
 * one word, and taking it is one atomic addition.
 *
 *     present            address of the set | how often it was taken since the address was written
 *     set->references    PRESENT for being the current set, 1 for each other reference, and -1 for each that
 *                        was taken here and is already released
 *
 * When another set becomes current, the taken count is added to the old set's own count, and PRESENT is
 * subtracted.
 */
#include "object/kinds.h"

#include "base/mem.h"
#include "object/kind_set_internal.h"

#include <assert.h>
#include <pthread.h>

#define TAKEN_BITS 16 /* addresses have 48 bits, where the kernel was not asked for more */
#define TAKEN_MASK ((1ull << TAKEN_BITS) - 1)
#define TAKEN_MANY (1ull << (TAKEN_BITS - 1))
#define PRESENT (1ll << 40)

struct kinds {
    atomic_ullong present;
    pthread_mutex_t lock; /* of the followers */
    struct kinds_follower *followers;
};

static unsigned long long word_of(const struct kind_set *set)
{
    unsigned long long address = (uintptr_t)set;
    assert(address >> (64 - TAKEN_BITS) == 0);
    return address << TAKEN_BITS;
}

static const struct kind_set *set_of(unsigned long long word)
{
    return (const struct kind_set *)(uintptr_t)(word >> TAKEN_BITS);
}

static void count_taken(const struct kind_set *set, unsigned long long word, long long sign)
{
    kind_set__count(set, sign * (long long)(word & TAKEN_MASK));
}

struct kinds *kinds_new(void)
{
    struct kinds *kinds = mem_zalloc(sizeof(*kinds));
    const struct kind_set *set = kind_set_built_in();
    kind_set__count(set, PRESENT);
    atomic_init(&kinds->present, word_of(set));
    pthread_mutex_init(&kinds->lock, NULL);
    return kinds;
}

/* Makes room in the word before its count is full: the set's own count has them, too, until the word has let
 * go of them. The caller has a reference. */
static void move_taken(struct kinds *kinds, const struct kind_set *set)
{
    unsigned long long word = atomic_load(&kinds->present);
    while (set_of(word) == set && (word & TAKEN_MASK) >= TAKEN_MANY) {
        unsigned long long seen = word;
        count_taken(set, seen, 1);
        if (atomic_compare_exchange_strong(&kinds->present, &word, word_of(set)))
            return;
        count_taken(set, seen, -1);
    }
}

const struct kind_set *kinds_now(struct kinds *kinds)
{
    unsigned long long word = atomic_fetch_add(&kinds->present, 1);
    const struct kind_set *set = set_of(word);
    if ((word & TAKEN_MASK) >= TAKEN_MANY)
        move_taken(kinds, set);
    return set;
}

/* Puts a word in place of the present one, whose set is then counted as any other. */
static void replace(struct kinds *kinds, unsigned long long next)
{
    unsigned long long word = atomic_exchange(&kinds->present, next);
    kind_set__count(set_of(word), (long long)(word & TAKEN_MASK) - PRESENT);
}

void kinds_publish(struct kinds *kinds, const struct kind_set *set)
{
    kind_set__count(set, PRESENT - 1);
    replace(kinds, word_of(set));
    pthread_mutex_lock(&kinds->lock);
    for (struct kinds_follower *follower = kinds->followers; follower; follower = follower->next)
        follower->fn(follower->arg);
    pthread_mutex_unlock(&kinds->lock);
}

void kinds_follow(struct kinds *kinds, struct kinds_follower *follower)
{
    pthread_mutex_lock(&kinds->lock);
    follower->next = kinds->followers;
    kinds->followers = follower;
    pthread_mutex_unlock(&kinds->lock);
}

void kinds_leave(struct kinds *kinds, struct kinds_follower *follower)
{
    pthread_mutex_lock(&kinds->lock);
    struct kinds_follower **at = &kinds->followers;
    while (*at != follower)
        at = &(*at)->next;
    *at = follower->next;
    pthread_mutex_unlock(&kinds->lock);
}

void kinds_free(struct kinds *kinds)
{
    if (!kinds)
        return;
    assert(!kinds->followers);
    replace(kinds, 0);
    pthread_mutex_destroy(&kinds->lock);
    free(kinds);
}
