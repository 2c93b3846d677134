/* Locks and authorizations have one encoding each, and the digest of an object ignores its free fields. */
#include "lock/content.h"
#include "lock/did.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf again = BUF_INIT, text = BUF_INIT;
    struct lock_authorization authorization;
    struct lock lock;
    uint8_t key[TX_KEY_SIZE];
    if (!size)
        return 0;
    if (lock_decode(&lock, data, size))
        lock_encode(&again, &lock);
    if (lock_authorization_decode(&authorization, data, size))
        lock_authorization_encode(&again, &authorization);
    assert(!again.len || (again.len == size && !memcmp(again.data, data, size)));
    buf_append(&text, data, size);
    did_parse(key, text.data);
    const char *version = strstr(text.data, TX_RV_PLACEHOLDER) ?: text.data;
    json_auto_t *object = lock_parse(data, size, (uint32_t)(version - text.data)),
                *fields = lock_protected(object);
    if (object) {
        lock_digest(lock.digest, object, NULL);
        assert(lock_matches(&lock, fields, NULL));
    }
    return 0;
}
