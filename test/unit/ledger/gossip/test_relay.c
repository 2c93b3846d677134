/* What a relay cannot do, and what its failure does not mean. test/sim/gossip tests whole overlays. */
#include "unit.h"

#include "gossip/gossip_internal.h"
#include "gossip_line.h"

#define TEXT "a message from the first server"

static const struct gossip_payload text = {1, TEXT, sizeof(TEXT) - 1};

/* What the last server has reported about the first since the previous call: - is down, + is indirect. */
static const char *reports(void)
{
    static char found[16];
    size_t count = 0;
    for (struct gossip_event event; gossip_next_event(line.servers[2], &event);)
        if (!memcmp(event.key, line.members[0].key, GOSSIP_KEY_SIZE) && count < sizeof(found) - 1)
            found[count++] = "-D+???"[event.type];
    found[count] = '\0';
    return found;
}

static int setup(void **state)
{
    (void)state;
    line_begin();
    assert_string_equal(reports(), "+");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    line_end();
    return 0;
}

/* Takes the one frame that the relay passes on. */
static struct buf relayed(void)
{
    struct buf frame = BUF_INIT;
    size_t len;
    line_carry(0, 1);
    gossip_tick(line.servers[1], line.now);
    struct wire_reader in = wire_reader(line.sent[1][2].data, line.sent[1][2].len);
    const uint8_t *bytes = wire_get_bytes(&in, SIZE_MAX, &len);
    assert_true(wire_done(&in));
    buf_append(&frame, bytes, len);
    buf_free(&line.sent[1][2]);
    return frame;
}

static void assert_only_the_original_is_delivered_once(struct buf *frame)
{
    buf_auto struct buf got = BUF_INIT;
    for (size_t i = 0; i < frame->len; i++) {
        line_receive(1, 2, frame->data, i, &got);
        frame->data[i] ^= 4;
        line_receive(1, 2, frame->data, frame->len, &got);
        frame->data[i] ^= 4;
    }
    assert_int_equal(got.len, 0);
    for (int i = 0; i < 2; i++)
        line_receive(1, 2, frame->data, frame->len, &got);
    assert_string_equal(buf_str(&got), TEXT);
}

static void test_broadcast_cannot_be_altered_or_repeated(void **state)
{
    (void)state;
    gossip_broadcast(line.servers[0], GOSSIP_ALL, text, line.now);
    buf_auto struct buf frame = relayed();
    assert_only_the_original_is_delivered_once(&frame);
    line_start(2);
    line_link(1, 2);
    line_run(1300);
    assert_int_equal(line_receive(1, 2, frame.data, frame.len, NULL), GOSSIP_HANDLED);
}

static void test_unicast_cannot_be_read_altered_or_repeated(void **state)
{
    (void)state;
    assert_true(gossip_send(line.servers[0], line.members[2].key, GOSSIP_NORMAL, text));
    buf_auto struct buf frame = relayed();
    assert_null(memmem(frame.data, frame.len, TEXT, strlen(TEXT)));
    assert_only_the_original_is_delivered_once(&frame);
    line_start(2);
    line_link(1, 2);
    line_run(6);
    assert_int_equal(line_receive(1, 2, frame.data, frame.len, NULL), GOSSIP_HANDLED);
}

static void test_record_cannot_be_altered(void **state)
{
    (void)state;
    gossip_set_metered(line.servers[0], true);
    line.now.mono_us += LINE_HEARTBEAT_US;
    gossip_tick(line.servers[0], line.now);
    buf_auto struct buf frame = relayed();
    frame.data[frame.len - crypto_sign_BYTES - 2] ^= 1; /* its link */
    assert_int_equal(line_receive(1, 2, frame.data, frame.len, NULL), GOSSIP_INVALID);
    line_run(50);
    assert_string_equal(reports(), "");
}

static void test_link_that_one_end_claims_does_not_count(void **state)
{
    (void)state;
    struct gossip_route route;
    gossip_link_up(line.servers[0], line.members[2].key, line.instances[2], line.now);
    line_run(6);
    assert_true(gossip_route(line.servers[0], line.members[2].key, &route));
    assert_int_equal(route.hops, 2);
}

static void test_server_that_its_peers_have_lost_is_down_at_once(void **state)
{
    (void)state;
    gossip_link_down(line.servers[1], line.members[0].key, line.now);
    line_run(1);
    assert_string_equal(reports(), "-");
}

static void test_server_behind_a_failed_relay_gets_time_to_reconnect(void **state)
{
    (void)state;
    gossip_link_down(line.servers[2], line.members[1].key, line.now);
    line_run(20);
    assert_string_equal(reports(), "");
    line_run(10);
    assert_string_equal(reports(), "-");
}

static void test_restart_is_reported_although_the_clock_went_back(void **state)
{
    (void)state;
    line.now.wall_us -= INT64_C(3600) * LINE_HEARTBEAT_US;
    line_start(0);
    line_link(0, 1);
    line_run(15);
    assert_string_equal(reports(), "-+");
}

static void test_link_to_a_new_instance_does_not_revive_the_old_one(void **state)
{
    (void)state;
    gossip_link_down(line.servers[1], line.members[0].key, line.now);
    line_run(2);
    gossip_link_up(line.servers[1], line.members[0].key, line.instances[0] + 1, line.now);
    line_run(2);
    assert_string_equal(reports(), "-");
}

static void test_record_that_came_before_the_admission_is_fetched_again(void **state)
{
    (void)state;
    gossip_set_members(line.servers[2], line.members + 1, 2, true);
    line_run(6);
    assert_string_equal(reports(), "-");
    gossip_set_members(line.servers[2], line.members, 3, true);
    line_run(6);
    assert_string_equal(reports(), "+");
}

static void test_reorg_does_not_allow_a_repeat(void **state)
{
    assert_true(gossip_send(line.servers[0], line.members[2].key, GOSSIP_NORMAL, text));
    buf_auto struct buf frame = relayed();
    assert_int_equal(line_receive(1, 2, frame.data, frame.len, NULL), GOSSIP_DELIVER);
    test_record_that_came_before_the_admission_is_fetched_again(state);
    assert_int_equal(line_receive(1, 2, frame.data, frame.len, NULL), GOSSIP_HANDLED);
}

static void test_banned_server_is_down(void **state)
{
    (void)state;
    gossip_set_banned(line.servers[2], line.members[0].key, true);
    line_run(1);
    assert_string_equal(reports(), "-");
    gossip_set_banned(line.servers[2], line.members[0].key, false);
    line_run(1);
    assert_string_equal(reports(), "+");
}

static void test_path_with_a_loop_is_refused(void **state)
{
    (void)state;
    uint8_t frame[80] = {FRAME_UNICAST, 1, GOSSIP_NORMAL, 1, 4};
    for (size_t i = 0; i < 4; i++)
        memcpy(frame + 5 + 8 * i, line.members[i < 3 ? i : 1].key, 8);
    assert_int_equal(line_receive(0, 1, frame, sizeof(frame), NULL), GOSSIP_INVALID);
    frame[4] = 3;
    assert_int_equal(line_receive(0, 1, frame, sizeof(frame), NULL), GOSSIP_HANDLED);
}

static void test_flood_of_digests_is_answered_later(void **state)
{
    (void)state;
    size_t answers = 0;
    for (int i = 0; i < 100; i++) {
        line_receive(0, 1, (uint8_t[]){FRAME_DIGEST, 1}, 2, NULL);
        answers += line.sent[1][0].len > 0;
        buf_free(&line.sent[1][0]);
    }
    assert_in_range(answers, 1, 5);
    line.now.mono_us += LINE_HEARTBEAT_US;
    gossip_tick(line.servers[1], line.now);
    assert_true(line.sent[1][0].len > 0);
}

static void test_greater_record_wins_at_one_sequence_number(void **state)
{
    (void)state;
    struct gossip *liar = line.servers[0];
    uint64_t sequence = liar->sequence + INT64_C(60) * LINE_HEARTBEAT_US;
    for (const char *address = "acb"; *address; address++) {
        liar->sequence = sequence;
        liar->address[0] = *address;
        gossip_record_publish(liar);
        line_run(2);
    }
    struct gossip_route route;
    assert_true(gossip_route(line.servers[2], line.members[0].key, &route));
    assert_string_equal(route.address, "c");
}

static void test_limit_on_demands_spares_existing_links(void **state)
{
    (void)state;
    struct gossip *g = line.servers[0];
    for (uint8_t key[GOSSIP_KEY_SIZE] = {1}; key[0] <= GOSSIP_DEMANDS_MAX + 1; key[0]++) {
        gossip_link_up(g, key, 1, line.now);
        gossip_demand(g, key, line.now);
    }
    gossip_demand(g, line.members[2].key, line.now);
    assert_int_equal(g->demands, GOSSIP_DEMANDS_MAX + 1);
}

int main(int argc, char **argv)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_broadcast_cannot_be_altered_or_repeated),
        CASE(test_unicast_cannot_be_read_altered_or_repeated),
        CASE(test_record_cannot_be_altered),
        CASE(test_link_that_one_end_claims_does_not_count),
        CASE(test_server_that_its_peers_have_lost_is_down_at_once),
        CASE(test_server_behind_a_failed_relay_gets_time_to_reconnect),
        CASE(test_restart_is_reported_although_the_clock_went_back),
        CASE(test_link_to_a_new_instance_does_not_revive_the_old_one),
        CASE(test_record_that_came_before_the_admission_is_fetched_again),
        CASE(test_reorg_does_not_allow_a_repeat),
        CASE(test_banned_server_is_down),
        CASE(test_path_with_a_loop_is_refused),
        CASE(test_flood_of_digests_is_answered_later),
        CASE(test_greater_record_wins_at_one_sequence_number),
        CASE(test_limit_on_demands_spares_existing_links),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
