/* The size of a compressed message does not reveal whether one of its items repeats the text of another. */
#include "unit.h"

#include "gossip_line.h"

#include "chain/wire.h"
#include "consensus/message.h"
#include "ledger/sync_frame.h"
#include "node/node_peers_internal.h"
#include "peer/compress.h"

#define PASSWORD "kq83-Zm1x-94Lw-pp0e-Tr7b-Yc25-hh6N"
#define ANOTHER "J2d9+uuA4+s0Vg+8Exi+3oRf+Wl5n+B7zQ"

struct format {
    uint8_t channel, type;
    size_t header_len; /* after the type */
};

static void wrap_in_broadcast(struct buf *message)
{
    size_t len;
    line_begin();
    gossip_broadcast(line.servers[0], GOSSIP_ALL,
                     (struct gossip_payload){PEER_CHANNEL_CONSENSUS, message->data, message->len}, line.now);
    struct wire_reader in = wire_reader(line.sent[0][1].data, line.sent[0][1].len);
    const uint8_t *bytes = wire_get_bytes(&in, SIZE_MAX, &len);
    buf_clear(message);
    buf_append(message, bytes, len);
    line_end();
}

/* 0: it is not compressed. */
static size_t size_with(const struct format *format, const char *secret, const char *guess)
{
    buf_auto struct buf message = BUF_INIT, packed = BUF_INIT;
    wire_put_u8(&message, format->type);
    buf_printf(&message, "%*s", (int)format->header_len, "");
    for (int i = 0; i < 2; i++) {
        wire_put_u32(&message, 300);
        buf_printf(&message, "%300s", i ? guess : secret);
    }
    const struct frame frame = {format->channel, (const uint8_t *)message.data, message.len};
    return compress_frame(&packed, &frame, node_metered_segment_end) ? packed.len : 0;
}

static void test_a_right_guess_saves_nothing(void **state)
{
    (void)state;
    static const struct format formats[] = {{PEER_CHANNEL_CONSENSUS, MESSAGE_TXS, 2},
                                            {PEER_CHANNEL_CONSENSUS, MESSAGE_BLOCK, BLOCK_HEADER_SIZE},
                                            {PEER_CHANNEL_SYNC, SYNC_CHUNK, HASH_SIZE + 4}};
    for (const struct format *f = formats; f < formats + sizeof(formats) / sizeof(*f); f++) {
        assert_in_range(size_with(f, PASSWORD, PASSWORD), 1, 300);
        assert_int_equal(size_with(f, PASSWORD, PASSWORD) + size_with(f, ANOTHER, ANOTHER),
                         size_with(f, PASSWORD, ANOTHER) + size_with(f, ANOTHER, PASSWORD));
    }
}

static void test_a_broadcast_is_divided_like_its_message(void **state)
{
    (void)state;
    static const char txs[] = "\2\2\0\3\0\0\0one\3\0\0\0two";
    buf_auto struct buf message = BUF_INIT;
    buf_append(&message, txs, sizeof(txs) - 1);
    wrap_in_broadcast(&message);
    const struct frame frame = {PEER_CHANNEL_CONSENSUS, (const uint8_t *)message.data, message.len};
    size_t end = node_metered_segment_end(&frame, 0);
    assert_in_range(end, 3, frame.len);
    assert_memory_equal(frame.bytes + end - 3, "one", 3);
    assert_int_equal(node_metered_segment_end(&frame, end), frame.len);
}

static void test_other_messages_stay_as_they_are(void **state)
{
    (void)state;
    assert_int_equal(size_with(&(struct format){PEER_CHANNEL_CONSENSUS, MESSAGE_REJECT, 2}, "", ""), 0);
    assert_int_equal(size_with(&(struct format){PEER_CHANNEL_CONSENSUS, MESSAGE_TXS, 9}, "", ""), 0);
    assert_int_equal(size_with(&(struct format){PEER_CHANNEL_NOTES, MESSAGE_TXS, 2}, "", ""), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_right_guess_saves_nothing),
    cmocka_unit_test(test_a_broadcast_is_divided_like_its_message),
    cmocka_unit_test(test_other_messages_stay_as_they_are),
};
UNIT_MAIN(tests)
