/* Bytes of any shape from a peer: as a frame, which never delivers a message, and as the body of a record
 * that the peer has really signed, which never separates two others. */
#include "../lib/gossip_line.h"
#include "gossip/gossip_internal.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void send_as_record(const uint8_t *data, size_t size)
{
    buf_auto struct buf record = BUF_INIT, frame = BUF_INIT;
    buf_append(&record, line.members[0].key, sizeof(uint64_t));
    wire_put_u64(&record, UINT64_MAX);
    buf_append(&record, data, size);
    gossip_sign(line.servers[0], FRAME_RECORDS, &record);
    wire_put_u8(&frame, FRAME_RECORDS);
    wire_put_bytes(&frame, record.data, record.len);
    line_receive(0, 1, frame.data, frame.len, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gossip_route route;
    if (sodium_init() < 0)
        abort();
    line_begin();
    if (line_receive(0, 1, data, size, NULL) == GOSSIP_DELIVER)
        abort();
    send_as_record(data, size);
    line_run(2);
    gossip_send(line.servers[2], line.members[0].key, GOSSIP_NORMAL, (struct gossip_payload){1, data, size});
    if (!gossip_route(line.servers[2], line.members[1].key, &route))
        abort();
    line_end();
    return 0;
}
