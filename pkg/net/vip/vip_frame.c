/* See vip_frame.h. */
#include "vip/vip_frame.h"

#include <sodium.h>
#include <string.h>

#define FORMAT 1

enum { HEAD_FORMAT, HEAD_NAME_LEN, HEAD_COUNT, HEAD_SIZE };
enum { ENTRY_MESSAGE, ENTRY_PRIORITY, ENTRY_IP_VERSION, ENTRY_ADDRESS, ENTRY_SIZE = ENTRY_ADDRESS + 16 };

_Static_assert(HEAD_SIZE + VIP_NAME_MAX - 1 + VIP_FRAME_ENTRIES * ENTRY_SIZE + crypto_auth_BYTES <=
                   VIP_FRAME_MAX,
               "the largest frame fits");

size_t vip_frame_encode(uint8_t out[VIP_FRAME_MAX], const struct vip_frame *frame,
                        const uint8_t key[VIP_KEY_SIZE])
{
    size_t name_len = strlen(frame->sender), len = HEAD_SIZE + name_len;
    out[HEAD_FORMAT] = FORMAT;
    out[HEAD_NAME_LEN] = (uint8_t)name_len;
    out[HEAD_COUNT] = (uint8_t)frame->count;
    memcpy(out + HEAD_SIZE, frame->sender, name_len);
    for (const struct vip_entry *e = frame->entries; e < frame->entries + frame->count; e++) {
        out[len + ENTRY_MESSAGE] = (uint8_t)e->message;
        out[len + ENTRY_PRIORITY] = e->priority;
        out[len + ENTRY_IP_VERSION] = e->address.family == IP_V4 ? 4 : 6;
        memcpy(out + len + ENTRY_ADDRESS, e->address.bytes, sizeof(e->address.bytes));
        len += ENTRY_SIZE;
    }
    crypto_auth(out + len, out, len, key);
    return len + crypto_auth_BYTES;
}

bool vip_frame_decode(struct vip_frame *out, const uint8_t *bytes, size_t len,
                      const uint8_t key[VIP_KEY_SIZE])
{
    if (len < HEAD_SIZE || bytes[HEAD_FORMAT] != FORMAT)
        return false;
    size_t name_len = bytes[HEAD_NAME_LEN], count = bytes[HEAD_COUNT];
    size_t end = HEAD_SIZE + name_len + count * ENTRY_SIZE;
    if (!name_len || name_len >= VIP_NAME_MAX || count > VIP_FRAME_ENTRIES || len < end + crypto_auth_BYTES ||
        crypto_auth_verify(bytes + end, bytes, end, key) != 0)
        return false;
    memcpy(out->sender, bytes + HEAD_SIZE, name_len);
    out->sender[name_len] = '\0';
    out->count = 0;
    for (const uint8_t *e = bytes + HEAD_SIZE + name_len; e < bytes + end; e += ENTRY_SIZE) {
        uint8_t message = e[ENTRY_MESSAGE], version = e[ENTRY_IP_VERSION];
        if (message >= VIP_CLAIM && message <= VIP_RELEASE && (version == 4 || version == 6))
            out->entries[out->count++] = (struct vip_entry){
                ip_from_bytes(version == 4 ? IP_V4 : IP_V6, e + ENTRY_ADDRESS), message, e[ENTRY_PRIORITY]};
    }
    return true;
}
