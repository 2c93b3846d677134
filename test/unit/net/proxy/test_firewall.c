/* The way of pods through firewalls as Docker, ufw, images of clouds and files for nftables make them. */
#include "net_fixture.h"

#include "base/buf.h"
#include "proxy/firewall.h"

static const struct firewall_options options = {
    .table = "katena-0123abcd", .cluster_cidr = "10.42.0.0/16,fd00:42::/56", .api_port = 6443};

/* What a command prints; the caller frees. */
static char *output_of(const char *command)
{
    struct buf text = BUF_INIT;
    char line[1024];
    FILE *out = popen(command, "re");
    assert_non_null(out);
    while (fgets(line, sizeof(line), out))
        buf_puts(&text, line);
    assert_int_equal(pclose(out), 0);
    return text.len ? buf_steal(&text) : strdup("");
}

static void assert_prints(const char *command, const char *expected)
{
    char *text = output_of(command);
    assert_string_equal(text, expected);
    free(text);
}

/* Opens the way twice, which is as good as once, checks what is then there, and closes it again. */
static void check(const char *list, const char *expected)
{
    struct err err = {0};
    char *before = output_of(list);
    for (int i = 0; i < 2; i++)
        if (firewall_open(&options, &err))
            fail_msg("%s", err.message);
    assert_prints(list, expected);
    if (firewall_close(options.table, &err))
        fail_msg("%s", err.message);
    assert_prints(list, before);
    free(before);
}

#define POLICIES(input, forward) "-P INPUT " input "\n-P FORWARD " forward "\n-P OUTPUT ACCEPT\n"
#define FORWARD_CHAIN                                \
    "-A katena-0123abcd -s 10.42.0.0/16 -j ACCEPT\n" \
    "-A katena-0123abcd -d 10.42.0.0/16 -j ACCEPT\n"
#define INPUT_CHAIN "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 6443 -j ACCEPT\n"

/* Docker: the policy, and chains that give the packet back. */
static void test_policy_drops(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("iptables -P FORWARD DROP && iptables -N DOCKER-USER && iptables -A DOCKER-USER -j RETURN && "
            "iptables -A FORWARD -j DOCKER-USER && iptables -A FORWARD -o docker0 -j ACCEPT");
    check("iptables -S", POLICIES("ACCEPT", "DROP") "-N DOCKER-USER\n-N katena-0123abcd\n"
                                                    "-A FORWARD -j DOCKER-USER\n"
                                                    "-A FORWARD -o docker0 -j ACCEPT\n"
                                                    "-A FORWARD -j katena-0123abcd\n"
                                                    "-A DOCKER-USER -j RETURN\n" FORWARD_CHAIN);
}

/* ufw: a chain refuses all that is left. What it refuses before by a condition stays refused. */
static void test_rule_refuses(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("iptables -P INPUT DROP && iptables -N ufw-reject && iptables -A ufw-reject -j REJECT && "
            "iptables -A FORWARD -s 10.42.0.9/32 -j DROP && iptables -A FORWARD -j ufw-reject");
    check("iptables -S",
          POLICIES("DROP", "ACCEPT") "-N katena-0123abcd\n-N katena-0123abcd-in\n-N ufw-reject\n"
                                     "-A INPUT -j katena-0123abcd-in\n"
                                     "-A FORWARD -s 10.42.0.9/32 -j DROP\n"
                                     "-A FORWARD -j ufw-reject\n" FORWARD_CHAIN INPUT_CHAIN
                                     "-A ufw-reject -j katena-0123abcd\n"
                                     "-A ufw-reject -j REJECT --reject-with icmp-port-unreachable\n");
}

static void test_open_way_is_left_alone(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("iptables -A FORWARD -s 10.42.0.9/32 -j DROP && iptables -A INPUT -j ACCEPT && iptables -P INPUT "
            "DROP");
    check("iptables -S",
          POLICIES("DROP", "ACCEPT") "-A INPUT -j ACCEPT\n-A FORWARD -s 10.42.0.9/32 -j DROP\n");
}

/* A file for nftables, as Debian's example is one. */
static void test_nftables(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("nft 'table inet filter { chain forward { type filter hook forward priority 0; policy accept; "
            "ct state established accept; goto rest; }; chain rest { iifname \"x\" accept; counter reject; "
            "}; }'");
    check("nft list chain inet filter rest | grep -c 'jump katena-0123abcd$' || true", "1\n");
}

/* firewalld: refuses by interface before it refuses the rest. */
static void test_firewalld(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("nft 'table inet firewalld { chain filter_FORWARD { type filter hook forward priority 10; policy "
            "accept; "
            "ct status dnat accept; jump policies; reject; }; "
            "chain policies { iifname \"eth0\" reject; reject; }; }'");
    check("nft list chain inet firewalld filter_FORWARD | sed -n 4p", "\t\tjump katena-0123abcd\n");
}

/* iptables-legacy has tables that nftables does not show. */
static void test_legacy(void **state)
{
    (void)state;
    if (!net_isolate() || system("iptables-legacy -P FORWARD DROP 2>/dev/null") != 0)
        skip();
    check("iptables-legacy -S",
          POLICIES("ACCEPT", "DROP") "-N katena-0123abcd\n-N katena-0123abcd-in\n"
                                     "-A INPUT -j katena-0123abcd-in\n"
                                     "-A FORWARD -j katena-0123abcd\n" FORWARD_CHAIN INPUT_CHAIN);
    net_run("iptables-legacy -A INPUT -m comment --comment 'all the rest' -j REJECT");
    check("iptables-legacy -S",
          POLICIES("ACCEPT", "DROP") "-N katena-0123abcd\n-N katena-0123abcd-in\n"
                                     "-A INPUT -j katena-0123abcd-in\n"
                                     "-A INPUT -m comment --comment \"all the rest\" -j REJECT --reject-with "
                                     "icmp-port-unreachable\n"
                                     "-A FORWARD -j katena-0123abcd\n" FORWARD_CHAIN INPUT_CHAIN);
}

/* The node has another port, or other pods, after a restart. */
static void test_chains_are_renewed(void **state)
{
    (void)state;
    struct err err = {0};
    if (!net_isolate())
        skip();
    net_run("iptables -P INPUT DROP");
    assert_int_equal(firewall_open(&options, &err), 0);
    struct firewall_options other = options;
    other.api_port = 7443;
    other.dns_port = 20053;
    other.renew = true;
    assert_int_equal(firewall_open(&other, &err), 0);
    assert_prints("iptables -S katena-0123abcd-in",
                  "-N katena-0123abcd-in\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 7443 -j ACCEPT\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p udp -m udp --dport 20053 -j ACCEPT\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 20053 -j ACCEPT\n");
}

static void test_second_family(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("ip6tables -P FORWARD DROP");
    check("ip6tables -S", POLICIES("ACCEPT", "DROP") "-N katena-0123abcd\n-A FORWARD -j katena-0123abcd\n"
                                                     "-A katena-0123abcd -s fd00:42::/56 -j ACCEPT\n"
                                                     "-A katena-0123abcd -d fd00:42::/56 -j ACCEPT\n");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_second_family), cmocka_unit_test(test_policy_drops),
    cmocka_unit_test(test_rule_refuses),  cmocka_unit_test(test_open_way_is_left_alone),
    cmocka_unit_test(test_nftables),      cmocka_unit_test(test_firewalld),
    cmocka_unit_test(test_legacy),        cmocka_unit_test(test_chains_are_renewed),
};
UNIT_MAIN(tests)
