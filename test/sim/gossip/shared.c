/*
 * Work that every server would repeat is done once. The linker redirects these functions here (--wrap), so
 * the product's code is unchanged.
 */
#include "world.h"

#include <sodium.h>

#define LISTS_MAX 1024

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
typeof(crypto_sign_verify_detached) __wrap_crypto_sign_verify_detached, __real_crypto_sign_verify_detached;
typeof(registry_load) __wrap_registry_load, __real_registry_load;
void __wrap_free(void *memory);
void __real_free(void *memory);

/* ---- signatures ---- */

static struct bytemap valid;
static struct arena valid_keys;

int __wrap_crypto_sign_verify_detached(const uint8_t *signature, const uint8_t *message,
                                       unsigned long long len, const uint8_t *key)
{
    buf_auto struct buf all = BUF_INIT;
    buf_append(&all, signature, crypto_sign_BYTES);
    buf_append(&all, key, crypto_sign_PUBLICKEYBYTES);
    buf_append(&all, message, len);
    if (bytemap_get(&valid, all.data, all.len) != BYTEMAP_NONE)
        return 0;
    int rc = __real_crypto_sign_verify_detached(signature, message, len, key);
    if (!rc)
        bytemap_set(&valid, arena_dup(&valid_keys, all.data, all.len), all.len, 0);
    return rc;
}

/* ---- members: 5 MB for each of 1,000 servers otherwise ---- */

static struct list {
    uint64_t rv; /* no two blocks have the same, even on different branches */
    struct registry_validator *members;
    size_t count;
} lists[LISTS_MAX], *loaded;
static size_t list_count;

size_t __wrap_registry_load(struct registry_validator **out, const struct state_store_ops *ops,
                            struct state_snapshot *snapshot)
{
    for (loaded = lists; loaded < lists + list_count && loaded->rv != ops->snapshot_rv(snapshot);)
        loaded++;
    if (loaded == lists + list_count) {
        require(list_count < LISTS_MAX, "the members keep changing");
        loaded->rv = ops->snapshot_rv(snapshot);
        loaded->count = __real_registry_load(&loaded->members, ops, snapshot);
        list_count++;
    }
    *out = loaded->members;
    return loaded->count;
}

void __wrap_free(void *memory)
{
    for (size_t i = 0; i < list_count; i++)
        if (lists[i].members == memory)
            return;
    __real_free(memory);
}

const struct registry_validator *shared_take_members(size_t *count)
{
    const struct list *list = loaded;
    loaded = NULL;
    *count = list ? list->count : 0;
    return list ? list->members : NULL;
}

void shared_clear(void)
{
    while (list_count)
        __real_free(lists[--list_count].members);
    bytemap_free(&valid);
    arena_free(&valid_keys);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
