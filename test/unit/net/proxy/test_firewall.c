/* The way of pods through firewalls as Docker, ufw, images of clouds and files for nftables make them. */
#include "net_fixture.h"

#include "base/buf.h"
#include "codec/json.h"
#include "proxy/firewall.h"
#include "proxy/nft.h"
#include "proxy/nft_foreign.h"

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

static const struct firewall_options options = {
    .table = "katena-0123abcd", .cluster_cidr = "10.42.0.0/16,fd00:42::/56", .ports.api = 6443};

/* Returns whether it had to change something. */
static bool open_firewall(const struct firewall_options *with)
{
    repairs_auto struct repairs repairs = {0};
    struct err err = {0};
    if (firewall_open(with, &repairs, &err))
        fail_msg("%s", err.message);
    return repairs.done.len;
}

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
    open_firewall(&options);
    assert_false(open_firewall(&options));
    assert_prints(list, expected);
    if (firewall_close(options.table, &err))
        fail_msg("%s", err.message);
    assert_prints(list, before);
    free(before);
}

#define POLICIES(input, forward) "-P INPUT " input "\n-P FORWARD " forward "\n-P OUTPUT ACCEPT\n"
#define FORWARD_CHAIN                                \
    "-A katena-0123abcd -d 10.42.0.0/16 -j ACCEPT\n" \
    "-A katena-0123abcd -s 10.42.0.0/16 -j ACCEPT\n"
#define INPUT_CHAIN                                                                \
    "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 6443 -j ACCEPT\n" \
    "-A katena-0123abcd-in -i katenam -j ACCEPT\n"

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
    if (!net_isolate())
        skip();
    net_run("iptables -P INPUT DROP");
    open_firewall(&options);
    struct firewall_options other = options;
    other.ports.api = 7443;
    other.ports.dns = 20053;
    other.renew = true;
    open_firewall(&other);
    assert_prints("iptables -S katena-0123abcd-in",
                  "-N katena-0123abcd-in\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 7443 -j ACCEPT\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p udp -m udp --dport 20053 -j ACCEPT\n"
                  "-A katena-0123abcd-in -s 10.42.0.0/16 -p tcp -m tcp --dport 20053 -j ACCEPT\n"
                  "-A katena-0123abcd-in -i katenam -j ACCEPT\n");
}

static void assert_rules(const char *iptables, const char *chain, const char *expected)
{
    char command[200];
    snprintf(command, sizeof(command), "%s -S %s | sed -n 's/.* -j //p' | xargs", iptables, chain);
    assert_prints(command, expected);
}

static void change_rules(const char *iptables, const char *script)
{
    char command[1024];
    snprintf(command, sizeof(command), "set -e; t() { %s \"$@\"; }; %s", iptables, script);
    net_run(command);
    assert_true(open_firewall(&options));
    assert_false(open_firewall(&options));
}

/* The chains and jumps follow from what the firewall has now, whatever it had before. */
static void follow_changes(const char *iptables)
{
    /* ufw lets packets for the host return from a chain that drops the rest. */
    change_rules(iptables, "t -P INPUT DROP; t -N not-local; t -A INPUT -j not-local; "
                           "t -A not-local -m addrtype --dst-type LOCAL -j RETURN; t -A not-local -j DROP");
    assert_rules(iptables, "INPUT", "not-local katena-0123abcd-in\n");
    assert_rules(iptables, "not-local", "RETURN katena-0123abcd-in DROP\n");

    /* A rule that the administrator appends is not hidden by the jump. */
    change_rules(iptables, "t -A INPUT -s 10.42.0.9 -j DROP; t -I INPUT -j katena-0123abcd-in");
    assert_rules(iptables, "INPUT", "not-local DROP katena-0123abcd-in\n");

    change_rules(iptables, "t -F katena-0123abcd-in");
    assert_rules(iptables, "katena-0123abcd-in", "ACCEPT ACCEPT\n");

    change_rules(iptables, "t -F INPUT; t -A INPUT -j RETURN; t -A INPUT -s 10.42.0.9 -j DROP");
    assert_rules(iptables, "INPUT", "katena-0123abcd-in RETURN DROP\n");
}

static void test_changes_of_nftables(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    follow_changes("iptables");
}

static void test_changes_of_legacy_tables(void **state)
{
    (void)state;
    if (!net_isolate() || system("iptables-legacy -A OUTPUT -d 10.42.0.2 2>/dev/null") != 0)
        skip();
    uint64_t before = firewall_legacy_digest();
    net_connect("10.42.0.2", 9); /* a counter changes */
    assert_int_equal(firewall_legacy_digest(), before);
    net_run("iptables-legacy -R OUTPUT 1 -d 10.42.0.3");
    assert_int_not_equal(firewall_legacy_digest(), before);
    follow_changes("iptables-legacy");
}

static void test_second_family(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("ip6tables -P FORWARD DROP");
    check("ip6tables -S", POLICIES("ACCEPT", "DROP") "-N katena-0123abcd\n-A FORWARD -j katena-0123abcd\n"
                                                     "-A katena-0123abcd -d fd00:42::/56 -j ACCEPT\n"
                                                     "-A katena-0123abcd -s fd00:42::/56 -j ACCEPT\n");
}

/* What lets all packets end there, and what is conditional. */
static void test_verdicts_of_foreign_rules(void **state)
{
    static const char *const cases[][2] = {
        {"counter log prefix x drop", "drop"},
        {"reject", "drop"},
        {"reject with icmp type admin-prohibited", "drop"},
        {"counter reject with tcp reset", "drop"},
        {"meta l4proto udp reject", ""},
        {"ip saddr @known accept", ""},
        {"ct state established accept", ""},
        {"meta mark set 1", ""},
        {"return", "return"},
        {"fib daddr type local counter return", FIREWALL_MAY_RETURN},
        {"goto other", "goto"},
    };
    const size_t count = sizeof(cases) / sizeof(*cases);
    buf_auto struct buf commands = BUF_INIT;
    json_auto_t *rules = NULL;
    (void)state;
    if (!net_isolate())
        skip();
    buf_puts(&commands, "nft 'add table inet host; add chain inet host c; add chain inet host other; "
                        "add set inet host known { type ipv4_addr; }");
    for (size_t i = 0; i < count; i++)
        buf_printf(&commands, "; add rule inet host c %s", cases[i][0]);
    buf_puts(&commands, "'");
    net_run(buf_str(&commands));
    assert_int_equal(nft_foreign_rules(&rules, "inet", "host", NULL), 0);
    const json_t *chain = json_object_get(rules, "c");
    assert_int_equal(json_array_size(chain), count);
    for (size_t i = 0; i < count; i++)
        assert_string_equal(json_str_or_empty(json_array_get(chain, i), "verdict"), cases[i][1]);
    assert_string_equal(json_str_or_empty(json_array_get(chain, count - 1), "target"), "other");
}

static void put_attribute(struct buf *out, uint16_t type, const void *value, size_t len)
{
    buf_append(out, &(struct nlattr){(uint16_t)(NLA_HDRLEN + len), type}, NLA_HDRLEN);
    buf_append(out, value, len);
    buf_append(out, "\0\0\0", NLA_ALIGN(len) - len);
}

static void put_message(struct buf *out, uint16_t type, uint16_t flags, const struct buf *attributes)
{
    const struct nfgenmsg family = {NFPROTO_INET, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)};
    const struct nlmsghdr head = {.nlmsg_len = (uint32_t)NLMSG_LENGTH(sizeof(family) + attributes->len),
                                  .nlmsg_type = type,
                                  .nlmsg_flags = NLM_F_REQUEST | flags};
    buf_append(out, &head, sizeof(head));
    buf_append(out, &family, sizeof(family));
    buf_append(out, buf_str(attributes), attributes->len);
}

/* Creates something in the table "inet host", with user data that this machine's nft cannot write. */
static void create_raw(uint16_t type, const struct buf *attributes)
{
    buf_auto struct buf batch = BUF_INIT, none = BUF_INIT;
    struct {
        struct nlmsghdr head;
        struct nlmsgerr result;
    } answer;
    put_message(&batch, NFNL_MSG_BATCH_BEGIN, 0, &none);
    put_message(&batch, NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_CREATE | NLM_F_ACK, attributes);
    put_message(&batch, NFNL_MSG_BATCH_END, 0, &none);
    int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER);
    assert_int_equal(send(fd, batch.data, batch.len, 0), batch.len);
    assert_int_equal(recv(fd, &answer, sizeof(answer), 0), sizeof(answer));
    assert_int_equal(answer.result.error, 0);
    close(fd);
}

/* Since version 1.1, nft describes the key of every set by an expression, of a type that 1.0.6 cannot parse.
 */
static void create_set_of_newer_nft(void)
{
    static const uint8_t key_typeof[] = {3, 8, 0, 4, 4, 0, 0, 0, 1, 0};
    buf_auto struct buf set = BUF_INIT;
    put_attribute(&set, NFTA_SET_TABLE, "host", 5);
    put_attribute(&set, NFTA_SET_NAME, "blocked", 8);
    put_attribute(&set, NFTA_SET_KEY_TYPE, &(uint32_t){htonl(7)}, 4);
    put_attribute(&set, NFTA_SET_KEY_LEN, &(uint32_t){htonl(4)}, 4);
    put_attribute(&set, NFTA_SET_ID, &(uint32_t){htonl(1)}, 4);
    put_attribute(&set, NFTA_SET_USERDATA, key_typeof, sizeof(key_typeof));
    create_raw(NFT_MSG_NEWSET, &set);
}

static void create_chain_with_bad_comment(void)
{
    static const uint8_t unterminated[] = {0, 2, 'h', 'i'};
    buf_auto struct buf chain = BUF_INIT;
    put_attribute(&chain, NFTA_CHAIN_TABLE, "host", 5);
    put_attribute(&chain, NFTA_CHAIN_NAME, "odd", 4);
    put_attribute(&chain, NFTA_CHAIN_USERDATA, unterminated, sizeof(unterminated));
    create_raw(NFT_MSG_NEWCHAIN, &chain);
}

static void test_contents_of_foreign_tables_do_no_harm(void **state)
{
    json_auto_t *own = NULL, *opened = NULL, *closed = NULL;
    struct err err;
    (void)state;
    if (!net_isolate())
        skip();
    net_run("nft 'add table inet host; add chain inet host in { type filter hook input priority 0; }; "
            "add rule inet host in drop'");
    create_set_of_newer_nft();
    create_chain_with_bad_comment();
    assert_int_equal(nft_run("add table ip katena-a; add set ip katena-a s { type ipv4_addr; }", NULL), 0);
    assert_int_equal(nft_run("add element ip katena-a s { 10.0.0.1 }", NULL), 0);
    assert_int_equal(nft_list(&own, "list set ip katena-a s", NULL), 0);
    assert_int_equal(json_array_size(json_at(json_array_get(own, 1), "set", "elem")), 1);

    open_firewall(&options);
    assert_int_equal(nft_foreign_rules(&opened, "inet", "host", NULL), 0);
    assert_string_equal(json_str_or_empty(json_array_get(json_at(opened, "in"), 0), "target"),
                        "katena-0123abcd-in");
    assert_int_equal(firewall_close(options.table, &err), 0);
    assert_int_equal(nft_foreign_rules(&closed, "inet", "host", NULL), 0);
    assert_int_equal(json_object_size(closed), 1);
    assert_int_equal(json_array_size(json_at(closed, "in")), 1);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_verdicts_of_foreign_rules),
    cmocka_unit_test(test_contents_of_foreign_tables_do_no_harm),
    cmocka_unit_test(test_second_family),
    cmocka_unit_test(test_policy_drops),
    cmocka_unit_test(test_rule_refuses),
    cmocka_unit_test(test_open_way_is_left_alone),
    cmocka_unit_test(test_nftables),
    cmocka_unit_test(test_firewalld),
    cmocka_unit_test(test_legacy),
    cmocka_unit_test(test_changes_of_nftables),
    cmocka_unit_test(test_changes_of_legacy_tables),
    cmocka_unit_test(test_chains_are_renewed),
};
UNIT_MAIN(tests)
