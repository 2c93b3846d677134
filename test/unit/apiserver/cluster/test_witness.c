/* The witness: which addresses are one, when its answers count, and a probe of a port. */
#include "unit.h"

#include "base/mem.h"
#include "cluster/witness_plan.h"
#include "cluster/witness_probe.h"

#include <netinet/in.h>
#include <unistd.h>

#define SECOND_US (1000 * 1000)

static void test_addresses(void **state)
{
    static const char *const good[] = {"gateway",      "none",    "10.0.0.1",
                                       "10.0.0.1:443", "fd00::1", "[fd00::1]:1"};
    static const char *const bad[] = {
        "",           ":",           "[]:1",           "router",       "router:80",       "10.0.0.1:",
        "10.0.0.1:0", "10.0.0.1:+1", "10.0.0.1:65536", "[10.0.0.1]:1", "[fd00::1]",       "10.0.0.0/8",
        "127.0.0.1",  "[::1]:80",    "0.0.0.0",        "224.0.0.1",    "255.255.255.255", "ff02::1"};
    struct err err;
    (void)state;
    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
        if (witness_check(good[i], &err))
            fail_msg("%s", err.message);
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        if (witness_check(bad[i], &err) != ERR_INVALID)
            fail_msg("\"%s\" is taken", bad[i]);
}

static void test_when_answers_count(void **state)
{
    /* A probe each second: a answered, . not, p this node is paused; M the half counts as the majority then.
     */
    static const struct {
        bool from_majority;
        uint32_t size;
        const char *answers, *counts;
        int64_t silence_us;
    } cases[] = {
        {true, 1, "aa..a", "MMMMM", 0},
        {true, 2, "aaaa", "--MM", 0},
        {true, 1, "......", "------", 0},
        {true, 1, "..aaaaaaaaaaaa", "------------MM", 0}, /* the switch is back */
        {false, 1, "aaaaaaaaaaaa", "----------MM", 0},
        {true, 1, "a.....aaaaaaaaaaa", "MMMMM-----------M", 0},
        {true, 1, "aaaa", "--MM", 3 * SECOND_US}, /* it may have been away itself */
        {true, 1, "appppppaaaaaaaaaaa", "Mpppppp----------M", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct witness_plan plan =
            witness_plan_begin(cases[i].from_majority, cases[i].size, cases[i].silence_us);
        char counts[32] = "";
        for (size_t t = 0; cases[i].answers[t]; t++) {
            int64_t now_us = (int64_t)(t + 100) * SECOND_US;
            counts[t] = cases[i].answers[t];
            if (counts[t] != 'p')
                counts[t] = witness_plan_step(&plan, counts[t] == 'a' ? now_us : 0, now_us) ? 'M' : '-';
        }
        assert_string_equal(counts, cases[i].counts);
    }
}

static void test_a_port_has_to_accept(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    struct err err;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    mem_auto char *witness = ip_with_port("127.0.0.1", ntohs(address.sin_port));
    assert_int_equal(witness_probe(witness, -1, &err), ERR_UNAVAILABLE);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(witness_probe(witness, -1, &err), 0);
    close(fd);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_addresses),
    cmocka_unit_test(test_when_answers_count),
    cmocka_unit_test(test_a_port_has_to_accept),
};
UNIT_MAIN(tests)
