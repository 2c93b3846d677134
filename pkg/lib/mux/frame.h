/* The frames of a multiplexed connection; docs/internals/agents.md has the format. Pure. */
#ifndef KATENA_MUX_FRAME_H
#define KATENA_MUX_FRAME_H

#include "base/buf.h"

#include <stdint.h>
#include <sys/types.h>

#define MUX_FRAME_MAX (8u << 20) /* of a payload, also after decompression */

enum mux_type { MUX_KEEPALIVE, MUX_MESSAGE, MUX_PACKET, MUX_OPEN, MUX_DATA, MUX_CREDIT, MUX_END, MUX_CLOSE };

struct mux_frame {
    enum mux_type type;
    uint32_t stream;
    const void *payload;
    size_t len;
};

/* Appends a frame. With compress, the payload is compressed if that makes it shorter. */
void mux_frame_encode(struct buf *out, const struct mux_frame *frame, bool compress);

/* Returns the length of the frame that the bytes begin with; 0: it is incomplete; -1: it is malformed. The
 * payload points into the bytes or into scratch. */
ssize_t mux_frame_decode(struct mux_frame *out, struct buf *scratch, const void *bytes, size_t len);

/* About how much memory a JSON text takes once it is parsed, which can be a hundred times its length. */
size_t mux_json_cost(const char *text, size_t len);
#define MUX_COST_MAX (32u << 20)

#endif
