/* Metered connections: timers, negotiation and compression. */
#include "unit.h"

#include "peer_fixture.h"

#include "peer/meter.h"
#include "peer/meter_plan.h"
#include "peer/peer_internal.h"

#define SECOND_US INT64_C(1000000)

static void test_timers(void **state)
{
    (void)state;
    const int64_t t0 = 1000 * SECOND_US;
    struct meter_times t = {SECOND_US, 3 * SECOND_US, true, t0, t0, t0, 0, 0};
    assert_int_equal(meter_plan(&t, t0 + 59 * SECOND_US), METER_WAIT);
    assert_int_equal(meter_plan(&t, t0 + 60 * SECOND_US), METER_BEAT);
    t.leads = false;
    assert_int_equal(meter_plan(&t, t0 + 65 * SECOND_US), METER_WAIT);
    assert_int_equal(meter_plan(&t, t0 + 89 * SECOND_US), METER_BEAT);
    assert_int_equal(meter_plan(&t, t0 + 90 * SECOND_US), METER_CLOSE);

    t.used_us = t.sent_us = t0 + 20 * SECOND_US;
    assert_int_equal(meter_plan(&t, t.used_us), METER_PROBE);
    t.awaited_us = t.stamped_us = t.used_us;
    assert_int_equal(meter_plan(&t, t0 + 24 * SECOND_US), METER_WAIT);
    assert_int_equal(meter_plan(&t, t0 + 25 * SECOND_US), METER_CLOSE);
    t.silence_us = 12 * SECOND_US;
    assert_int_equal(meter_plan(&t, t0 + 31 * SECOND_US), METER_WAIT);
    t.received_us = t0 + 31 * SECOND_US;
    assert_int_equal(meter_plan(&t, t0 + 50 * SECOND_US), METER_WAIT);

    assert_int_equal(meter_retry_us(2 * SECOND_US), SECOND_US);
    assert_int_equal(meter_retry_us(86400 * SECOND_US), 60 * SECOND_US);
}

static size_t whole(const struct frame *message, size_t offset)
{
    (void)offset;
    return message->len;
}

static void test_malformed_frames_are_refused(void **state)
{
    (void)state;
    static const uint8_t zeros[1000];
    struct frame frame = {PEER_CHANNEL_SYNC, zeros, sizeof(zeros)};
    buf_auto struct buf packed = BUF_INIT;
    assert_true(compress_frame(&packed, &frame, whole));
    uint8_t *bytes = (uint8_t *)packed.data;
    for (size_t len = 0; len < packed.len; len++)
        assert_null(decompress_frame(&frame, bytes, len));
    bytes[1]--; /* it expands to more than it declares */
    assert_null(decompress_frame(&frame, bytes, packed.len));
    bytes[1]++;
    bytes[0] = PEER_CHANNEL_CONTROL;
    assert_null(decompress_frame(&frame, bytes, packed.len));

    mem_auto uint8_t *huge = mem_calloc(PEER_FRAME_MAX + 1, 1);
    buf_clear(&packed);
    assert_true(compress_frame(&packed, &(struct frame){PEER_CHANNEL_SYNC, huge, PEER_FRAME_MAX + 1}, whole));
    assert_null(decompress_frame(&frame, (uint8_t *)packed.data, packed.len));
}

/* ---- two peers, of which `a` marks the link ---- */

static struct peer_authority authority;
static struct peer_node a, b, c;
static atomic_bool hanging;

static void mark(bool metered)
{
    buf_auto struct buf keys = BUF_INIT;
    buf_append(&keys, b.public_key, metered ? PEER_KEY_SIZE : 0);
    peers_set_metered(a.peers, &keys);
}

static int connect_pair(void **state)
{
    (void)state;
    struct err err;
    peer_authority_make(&authority);
    peer_node_init(&a, "a");
    peer_node_init(&b, "b");
    assert_int_equal(peer_node_start(&a, &authority, NULL, &err), 0);
    mark(true);
    assert_int_equal(peer_node_start(&b, &authority, &(struct peer_node_options){.seeds = {a.address}}, &err),
                     0);
    assert_true(peer_node_wait_events(&a, "+", PEER_PATIENCE_MS));
    assert_true(peer_node_wait_events(&b, "+", PEER_PATIENCE_MS));
    assert_true(peers_is_metered(b.peers, a.public_key));
    return 0;
}

static int free_pair(void **state)
{
    (void)state;
    hanging = false;
    peer_node_free(&a);
    peer_node_free(&b);
    peer_authority_free(&authority);
    return 0;
}

/* Returns how many bytes a message of 100,000 takes. */
static uint64_t send_text(void)
{
    static const char text[100000] = "a text";
    struct peer_info before = {0}, after = {0};
    size_t frames = peer_node_frames(&a);
    peer_node_info(&b, a.public_key, &before);
    peers_send(b.peers, NULL, PEER_CHANNEL_SYNC, text, sizeof(text));
    assert_true(PEER_WAIT(peer_node_frames(&a) > frames, PEER_PATIENCE_MS));
    assert_int_equal(a.last_channel, PEER_CHANNEL_SYNC);
    assert_int_equal(a.last_len, sizeof(text));
    assert_memory_equal(a.last, text, sizeof(text));
    peer_node_info(&b, a.public_key, &after);
    return after.bytes_out - before.bytes_out;
}

static void await_silence(void)
{
    assert_true(
        PEER_WAIT(clock_mono_us() - peers_heard_us(a.peers, b.public_key) > 2 * SECOND_US, PEER_PATIENCE_MS));
}

static void test_quiet_and_compressed_until_unmarked(void **state)
{
    (void)state;
    peers_compress_by(b.peers, whole);
    assert_in_range(send_text(), 1, 1000);
    await_silence();
    mark(false);
    assert_true(PEER_WAIT(!peers_is_metered(b.peers, a.public_key), PEER_PATIENCE_MS));
    assert_true(send_text() > 100000);
    assert_false(peers_probe_idle(a.peers, 0));
    assert_string_equal(peer_node_events(&a), "+");
}

static void hang(void *arg, const uint8_t key[PEER_KEY_SIZE], const void *bytes, size_t len)
{
    (void)arg, (void)key, (void)bytes, (void)len;
    while (hanging)
        usleep(1000);
}

/* The idle timeout is three times as long as these tests wait. */
static void hang_unnoticed(void)
{
    hanging = true;
    peers_on_note(b.peers, hang, NULL);
    peers_send(a.peers, NULL, PEER_CHANNEL_NOTES, "x", 1);
    await_silence();
    assert_true(peers_is_metered(a.peers, b.public_key));
}

static void test_a_message_reveals_a_silent_peer(void **state)
{
    (void)state;
    hang_unnoticed();
    peers_send(a.peers, NULL, PEER_CHANNEL_CONSENSUS, "x", 1);
    assert_true(peer_node_wait_events(&a, "+-", PEER_PATIENCE_MS));
}

static void test_a_probe_reveals_a_silent_peer(void **state)
{
    (void)state;
    hang_unnoticed();
    assert_false(peers_probe_idle(a.peers, 60 * SECOND_US));
    assert_true(peers_probe_idle(a.peers, SECOND_US));
    assert_true(peer_node_wait_events(&a, "+-", PEER_PATIENCE_MS));
}

static void ignore(void *arg, const uint8_t key[PEER_KEY_SIZE])
{
    (void)arg, (void)key;
}

static void enable_overlay(struct peer_node *const nodes[3])
{
    struct gossip_member members[3];
    for (size_t i = 0; i < 3; i++) {
        members[i] = (struct gossip_member){.votes = true};
        memcpy(members[i].key, nodes[i]->public_key, PEER_KEY_SIZE);
    }
    for (size_t i = 0; i < 3; i++) {
        peers_lock(nodes[i]->peers);
        struct peers_callbacks *callbacks = &nodes[i]->peers->callbacks;
        callbacks->up = callbacks->down = callbacks->indirect = ignore;
        peers_unlock(nodes[i]->peers);
        peers_set_overlay(nodes[i]->peers, members, 3, true);
    }
}

static bool reaches_b(struct peer_node *node)
{
    struct peer_info info;
    return peer_node_info(node, b.public_key, &info) && info.indirect;
}

/* c - a - b, where c keeps hearing a. */
static void start_line(void)
{
    struct err err;
    peer_node_init(&c, "c");
    assert_int_equal(peer_node_start(&c, &authority, &(struct peer_node_options){.seeds = {a.address}}, &err),
                     0);
    assert_true(peer_node_wait_events(&a, "++", PEER_PATIENCE_MS));
    assert_true(peer_node_wait_events(&c, "+", PEER_PATIENCE_MS));
    enable_overlay((struct peer_node *[]){&a, &b, &c});
    assert_true(PEER_WAIT(reaches_b(&c), PEER_PATIENCE_MS));
}

static void test_a_metered_link_further_along_a_path(void **state)
{
    (void)state;
    start_line();
    assert_true(
        PEER_WAIT(clock_mono_us() - peers_heard_us(c.peers, b.public_key) > 5 * SECOND_US, PEER_PATIENCE_MS));
    int64_t probed_us = clock_mono_us();
    assert_true(PEER_WAIT(!peers_probe_idle(c.peers, SECOND_US), PEER_PATIENCE_MS));
    assert_true(peers_heard_us(c.peers, b.public_key) >= probed_us);

    await_silence();
    hang_unnoticed();
    int64_t heard_us = peers_heard_us(c.peers, b.public_key);
    assert_true(peers_probe_idle(c.peers, SECOND_US));
    assert_true(PEER_WAIT(!reaches_b(&c), PEER_PATIENCE_MS));
    assert_int_equal(peers_heard_us(c.peers, b.public_key), heard_us);
    peer_node_free(&c);
}

/* What the kubelet does while it runs a pod that it may have to fence. */
static int64_t probe_b(void)
{
    peers_require_proof(c.peers);
    peers_probe_idle(c.peers, 0);
    return peers_heard_us(c.peers, b.public_key);
}

static bool b_is_unresponsive(void)
{
    struct peer_info info;
    probe_b();
    return peer_node_info(&c, b.public_key, &info) && info.unresponsive;
}

static void test_a_path_is_no_proof_of_contact(void **state)
{
    (void)state;
    mark(false);
    assert_true(PEER_WAIT(!peers_is_metered(b.peers, a.public_key), PEER_PATIENCE_MS));
    start_line();
    int64_t began_us = clock_mono_us();
    assert_true(PEER_WAIT(probe_b() > began_us, PEER_PATIENCE_MS));
    peers_blame(b.peers, c.public_key, true, "so that b ignores it");
    assert_true(PEER_WAIT(b_is_unresponsive(), PEER_PATIENCE_MS));
    assert_true(clock_mono_us() - probe_b() > 10 * c.peers->heartbeat_us);
    struct peer_info info;
    assert_true(peer_node_info(&b, c.public_key, &info) && !info.connected);
    peer_node_free(&c);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_timers),
    cmocka_unit_test(test_malformed_frames_are_refused),
    cmocka_unit_test_setup_teardown(test_quiet_and_compressed_until_unmarked, connect_pair, free_pair),
    cmocka_unit_test_setup_teardown(test_a_message_reveals_a_silent_peer, connect_pair, free_pair),
    cmocka_unit_test_setup_teardown(test_a_path_is_no_proof_of_contact, connect_pair, free_pair),
    cmocka_unit_test_setup_teardown(test_a_probe_reveals_a_silent_peer, connect_pair, free_pair),
    cmocka_unit_test_setup_teardown(test_a_metered_link_further_along_a_path, connect_pair, free_pair),
};
UNIT_MAIN(tests)
