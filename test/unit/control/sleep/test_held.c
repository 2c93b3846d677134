/* Which packets wait in the queue, and for how long. */
#include "json_text.h"

#include "helpers/sleep.h"
#include "proxy/nfqueue.h"
#include "sleep/held.h"
#include "sleep/packet.h"

#include <netinet/in.h>

struct verdicts {
    int passed, dropped;
};

static void count(void *arg, uint32_t id, bool pass)
{
    struct verdicts *v = arg;
    (void)id;
    v->passed += pass;
    v->dropped += !pass;
}

static struct nfqueue_packet packet(uint8_t protocol, int from, uint8_t to)
{
    return (struct nfqueue_packet){
        .len = 24,
        .bytes = {0x45, [9] = protocol, [16] = 10, 43, 0, 9, (uint8_t)(from >> 8), (uint8_t)from, 0, to}};
}

static bool add(struct held_packets *held, const json_t *rules, struct nfqueue_packet p)
{
    struct conntrack_flow flow;
    size_t size = packet_parse(&flow, p.bytes, p.len);
    return size && held_packets_add(held, p.id, &flow, size, rules, 0);
}

/* Each port from 1 to 9 belongs to another Service. */
static json_t *rules_that(const char *hold)
{
    json_t *routes = json_object();
    char key[32];
    for (int port = 1; port <= 9; port++) {
        snprintf(key, sizeof(key), "udp  . %d", port);
        json_object_set_new(routes, key, jq("{'service':'t/s%d','held':%s}", port, hold));
    }
    json_object_set_new(routes, "tcp 10.43.0.9 . 80", jq("{'service':'t/web','held':%s}", hold));
    return json_pack("{so}", "IPv4", routes);
}

static void test_packets_wait_for_the_rules_or_expire(void **state)
{
    json_auto_t *holding = rules_that("true"), *open = rules_that("false");
    const int64_t hold_us = SLEEP_HOLD_S * INT64_C(1000000);
    struct held_packets held = {0};
    struct verdicts v = {0};
    (void)state;
    assert_true(add(&held, holding, packet(IPPROTO_TCP, 1000, 80)));
    assert_false(add(&held, holding, packet(IPPROTO_TCP, 1000, 80)));
    assert_true(add(&held, holding, packet(IPPROTO_TCP, 1001, 80)));
    assert_false(add(&held, holding, packet(IPPROTO_ICMP, 1002, 80)));
    assert_int_equal(held_packets_release(&held, open, 0, count, &v), HELD_MIN_US);
    assert_int_equal(held_packets_release(&held, NULL, hold_us - 1, count, &v), 1);
    assert_int_equal(held_packets_release(&held, holding, hold_us - 1, count, &v), 1);
    assert_int_equal(v.passed + v.dropped, 0);
    assert_int_equal(held_packets_release(&held, open, hold_us - 1, count, &v), INT64_MAX);
    assert_int_equal(v.passed, 2);
    assert_true(add(&held, holding, packet(IPPROTO_TCP, 1000, 80)));
    held_packets_release(&held, holding, hold_us, count, &v);
    assert_int_equal(v.dropped, 1);
    assert_null(held.packets);
}

static void test_limits(void **state)
{
    json_auto_t *rules = rules_that("true");
    struct held_packets held = {0};
    (void)state;
    for (uint8_t port = 1; port <= 9; port++) {
        struct nfqueue_packet large = packet(IPPROTO_UDP, 1000, port);
        int admitted = 0;
        large.bytes[2] = 4 * HELD_SLOT_BYTES >> 8;
        while (add(&held, rules, large))
            admitted++;
        assert_int_equal(admitted, port < 9 ? HELD_SERVICE_SLOTS / 4 : 0);
    }
    assert_non_null(json_object_get(held.services, "t/s9")); /* it is woken all the same */
    held_packets_free(&held);
}

static void test_ipv6_with_an_extension_header(void **state)
{
    const uint8_t bytes[52] = {
        0x60, [5] = 100, IPPROTO_DSTOPTS, [24] = 0xfd, [39] = 1, IPPROTO_TCP, [51] = 80};
    struct conntrack_flow flow;
    char text[CONNTRACK_END_MAX];
    (void)state;
    for (size_t len = 0; len < sizeof(bytes); len++)
        assert_int_equal(packet_parse(&flow, bytes, len), 0);
    assert_int_equal(packet_parse(&flow, bytes, sizeof(bytes)), 140);
    assert_string_equal(conntrack_print(text, &flow.destination), "fd00::1 . 80");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_packets_wait_for_the_rules_or_expire),
    cmocka_unit_test(test_limits),
    cmocka_unit_test(test_ipv6_with_an_extension_header),
};
UNIT_MAIN(tests)
