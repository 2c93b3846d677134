/* What comes over an agent's connection: frames, and the packets, requests and feed IDs in them. */
#include "codec/json.h"
#include "helpers/agent_protocol.h"
#include "mux/frame.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_payload(const void *bytes, size_t len)
{
    buf_auto struct buf again = BUF_INIT;
    struct agent_packet packet;
    struct client_request request;
    struct agent_feed feed;
    if (agent_packet_decode(&packet, bytes, len)) {
        agent_packet_encode(&again, &packet);
        if (again.len != len || memcmp(again.data, bytes, len) != 0)
            abort();
    }
    json_auto_t *value = json_parse_stored(bytes, len, NULL);
    if (!agent_api_decode(&request, value, NULL))
        json_decref(agent_api_encode(&request));
    if (agent_feed_parse(&feed, json_str_or_empty(value, "subscribe")) && strpbrk(feed.name, ",=!/\\"))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf scratch = BUF_INIT;
    struct mux_frame frame;
    ssize_t n = mux_frame_decode(&frame, &scratch, data, size);
    if (n > (ssize_t)size)
        abort();
    if (n > 0)
        read_payload(frame.payload, frame.len);
    read_payload(data, size);
    return 0;
}
