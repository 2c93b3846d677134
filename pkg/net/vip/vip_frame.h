/* The frames that carry the messages of elections (docs/internals/virtual-ips.md#frames). Pure. */
#ifndef KATENA_VIP_VIP_FRAME_H
#define KATENA_VIP_VIP_FRAME_H

#include "vip/vip_plan.h"

#define VIP_KEY_SIZE 32
#define VIP_FRAME_ENTRIES 48
#define VIP_FRAME_MAX 1200

struct vip_entry {
    struct ip address;
    enum vip_message message;
    uint8_t priority;
};

struct vip_frame {
    char sender[VIP_NAME_MAX];
    struct vip_entry entries[VIP_FRAME_ENTRIES];
    size_t count;
};

/* Returns the length. */
size_t vip_frame_encode(uint8_t out[VIP_FRAME_MAX], const struct vip_frame *frame,
                        const uint8_t key[VIP_KEY_SIZE]);
/* False: it is malformed, or of another cluster. Entries of an unknown kind are skipped. */
bool vip_frame_decode(struct vip_frame *out, const uint8_t *bytes, size_t len,
                      const uint8_t key[VIP_KEY_SIZE]);

#endif
