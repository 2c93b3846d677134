/* Frames of elections: none is accepted without the key, and one with it is encoded to the same content. */
#include "base/mem.h"
#include "vip/vip_frame.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[VIP_KEY_SIZE] = "of the cluster";
    struct vip_frame first, second;
    uint8_t encoded[VIP_FRAME_MAX];
    mem_auto uint8_t *frame = mem_alloc(size + crypto_auth_BYTES);
    assert(!vip_frame_decode(&first, data, size, key));
    memcpy(frame, data, size);
    crypto_auth(frame + size, data, size, key);
    if (!vip_frame_decode(&first, frame, size + crypto_auth_BYTES, key) || !*first.sender)
        return 0;
    bool decoded = vip_frame_decode(&second, encoded, vip_frame_encode(encoded, &first, key), key);
    assert(decoded && !strcmp(first.sender, second.sender) && first.count == second.count);
    return 0;
}
