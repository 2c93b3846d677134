/* What follows from a snapshot of the host: the node's address, colliding ranges, and the limit on repairs.
 */
#include "net_fixture.h"

#include "host/host_address.h"
#include "host/host_ranges.h"
#include "host/repairs.h"

#include <stdio.h>

static struct host_state host;

/* Runs lines of ip(8), with "; " between them, and takes a new snapshot. */
static void change(const char *lines)
{
    char command[1024];
    snprintf(command, sizeof(command), "echo '%s' | tr ';' '\\n' | ip -batch -", lines);
    net_run(command);
    host_state_free(&host);
    assert_int_equal(host_state_read(&host, NULL), 0);
}

static void begin(void)
{
    if (geteuid() != 0 || unshare(CLONE_NEWNET) != 0)
        skip();
    change("link set lo up; link add eth0 up type veth peer name eth1; link set eth1 up; tuntap add vpn0 "
           "mode tun; "
           "link set vpn0 up");
}

static int end(void **state)
{
    (void)state;
    host_state_free(&host);
    return 0;
}

static struct host_address find(const char *expected)
{
    const struct host_address found = host_address_find(&host, IP_V4);
    char text[IP_TEXT_MAX];
    assert_string_equal(ip_print(text, &found.ip), expected);
    return found;
}

static bool moves(const struct host_address *current, const char *left)
{
    const struct host_address best = host_address_find(&host, IP_V4);
    return host_address_is_replaced(&host, current, &best, left);
}

static void test_address(void **state)
{
    (void)state;
    begin();
    const struct host_address none = find("127.0.0.1");
    change("addr add 100.64.0.1/32 dev vpn0");
    const struct host_address vpn = find("100.64.0.1");
    assert_true(moves(&none, ""));

    change("addr add 192.0.2.5/24 dev eth0; route add default via 192.0.2.1 metric 100");
    const struct host_address lan = find("192.0.2.5");
    assert_true(moves(&vpn, ""));

    change("route add default dev vpn0 table 7; rule add not fwmark 7 table 7"); /* wg-quick */
    find("192.0.2.5");

    change(
        "addr add 198.51.100.5/24 dev eth1; route add default via 198.51.100.1 dev eth1 metric 50"); /* a
                                                                                                        modem
                                                                                                      */
    const struct host_address modem = find("198.51.100.5");
    assert_false(moves(&lan, ""));

    change("route add default via 192.0.2.1 dev eth0 metric 10");
    assert_false(moves(&modem, ""));
    assert_true(moves(&modem, "eth0"));

    change("addr del 192.0.2.5/24 dev eth0");
    assert_true(moves(&lan, ""));
}

static const char *choose(const char *range)
{
    static char text[IP_TEXT_MAX];
    struct ip network, other;
    ip_parse_network(&network, range);
    ip_parse_network(&other, "10.53.0.0/16");
    if (host_find_collision(&host, &network))
        assert_true(host_choose_range(&network, &host, &other));
    return ip_print_network(text, &network);
}

static void test_ranges(void **state)
{
    (void)state;
    begin();
    change("addr add 10.1.0.5/8 dev eth0; link add cni0 up type bridge; addr add 10.42.0.1/24 dev cni0; "
           "route add 10.42.1.0/24 via 10.1.0.6 proto 107");
    assert_string_equal(choose("10.42.0.0/16"), "10.42.0.0/16");
    change("route add 10.42.9.0/24 dev vpn0 table 52");
    assert_string_equal(choose("10.42.0.0/16"), "10.52.0.0/16");
    change("addr add 10.52.3.1/24 dev eth1");
    assert_string_equal(choose("10.42.0.0/16"), "10.54.0.0/16");
    change("addr add fd00:42::5/64 dev eth0 nodad");
    assert_string_equal(choose("fd00:42::/56"), "fd00:52::/56");
}

static void test_only_changes_of_the_host_count(void **state)
{
    (void)state;
    begin();
    change("addr add 192.0.2.5/24 dev eth0");
    uint64_t before = host_state_digest(&host);
    change("link add katena0 up type bridge; addr add 10.42.0.1/24 dev katena0; link add veth1 up master "
           "katena0 "
           "type veth peer name veth2; route add 10.42.1.0/24 via 192.0.2.6 proto 107");
    assert_int_equal(host_state_digest(&host), before);

    static const char *const changes[] = {"link set eth0 address 02:00:00:00:00:09", "link set eth0 mtu 1400",
                                          "rule add pref 50 table 7", "route add default via 192.0.2.1"};
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
        int fd = host_watch_open();
        change(changes[i]);
        assert_true(host_watch_drain(fd));
        assert_int_not_equal(host_state_digest(&host), before);
        before = host_state_digest(&host);
        close(fd);
    }
}

static void test_repairs_are_limited(void **state)
{
    struct repair_limit limit = {0};
    int64_t now_us = 1000;
    (void)state;
    for (int i = 1; i < REPAIR_BURST; i++)
        assert_int_equal(repair_limit_count(&limit, true, now_us), now_us);
    assert_false(limit.exhausted);
    for (int i = 0; i < 3; i++, now_us += REPAIR_REFILL_US)
        assert_int_equal(repair_limit_count(&limit, true, now_us), now_us + REPAIR_REFILL_US);
    assert_int_equal(repair_limit_count(&limit, false, now_us), now_us);
    assert_true(limit.exhausted);
    repair_limit_count(&limit, false, now_us + REPAIR_BURST * REPAIR_REFILL_US);
    assert_false(limit.exhausted);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_address, end),
    cmocka_unit_test_teardown(test_ranges, end),
    cmocka_unit_test_teardown(test_only_changes_of_the_host_count, end),
    cmocka_unit_test(test_repairs_are_limited),
};
UNIT_MAIN(tests)
