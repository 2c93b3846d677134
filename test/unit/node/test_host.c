/* node: what it takes from its host and makes of its options. */
#include "unit.h"

#include "base/mem.h"
#include "host/host_system.h"
#include "host/pod_bridge.h"
#include "node/node_internal.h"

static void networks_follow_the_options(void **state)
{
    (void)state;
    static const struct {
        const char *pods, *services, *ips, *outcome;
    } cases[] = {
        {NULL, NULL, "192.0.2.7", "10.42.0.0/16 10.43.0.0/16 192.0.2.7 10.43.0.10 0.0.0.0"},
        {NULL, NULL, "FD00::7", "fd00:42::/56 fd00:43::/112 fd00::7 fd00:43::a ::"},
        {"10.7.9.200/24,fd00:7::/48", NULL, "fd00::7,192.0.2.7",
         " 10.43.0.0/16,fd00:43::/112 192.0.2.7,fd00::7 "},
        {"10.42.0.0/25", NULL, NULL, "of /24 or wider"},
        {"fd00::/65", NULL, NULL, "of /64 or wider"},
        {"", NULL, NULL, "takes a CIDR"},
        {"10.42.0.0/", NULL, NULL, "takes a CIDR"},
        {"10.42.0/16", NULL, NULL, "takes a CIDR"},
        {"10.42.0.0/16,10.44.0.0/16", NULL, NULL, "one for each IP family"},
        {NULL, "10.43.0.0/30", NULL, "from /8 to /29"},
        {"10.42.0.0/16", "fd00:43::/112", NULL, "the same address families"},
        {"10.42.0.0/16", NULL, "192.0.2.7,fd00::7", "has no such network"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct err err;
        mem_auto struct node *n = mem_zalloc(sizeof(*n));
        n->options = (struct node_options){.bind_address = "0.0.0.0",
                                           .cluster_cidr = cases[i].pods,
                                           .service_cidr = cases[i].services,
                                           .node_ips = cases[i].ips};
        mem_auto char *outcome = node_resolve_networks(n, &err)
                                     ? mem_strdup(err.message)
                                     : mem_printf("%s %s %s %s %s", n->cluster_cidr, n->service_cidr, n->ips,
                                                  n->dns_address, n->options.bind_address);
        if (!strstr(outcome, cases[i].outcome))
            fail_msg("case %zu: %s", i, outcome);
    }
}

static void first_service_address_follows_the_network(void **state)
{
    (void)state;
    char address[NODE_ADDRESS_MAX];
    assert_true(node_service_address(address, "10.43.0.0/16", 1));
    assert_string_equal(address, "10.43.0.1");
    assert_false(node_service_address(address, "10.43.0.0/31", 1));
    assert_true(node_service_address(address, "10.43.7.9/28", 10));
    assert_string_equal(address, "10.43.7.10");
    assert_false(node_service_address(address, "10.43.0.0/29", 10));
}

static void bridges_of_two_nodes_differ(void **state)
{
    (void)state;
    char a[16], b[16], standard[16];
    pod_bridge_name(a, "/srv/a");
    pod_bridge_name(b, "/srv/b");
    pod_bridge_name(standard, "/var/lib/katena");
    assert_string_not_equal(a, b);
    assert_string_equal(standard, "katena0");
    assert_true(strlen(a) < 16);
}

static void the_default_name_is_a_node_name(void **state)
{
    (void)state;
    char name[NODE_NAME_MAX];
    host_node_name(name, sizeof(name));
    assert_true(strlen(name) > 0);
    assert_int_equal(strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-."), strlen(name));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(networks_follow_the_options),
    cmocka_unit_test(first_service_address_follows_the_network),
    cmocka_unit_test(bridges_of_two_nodes_differ),
    cmocka_unit_test(the_default_name_is_a_node_name),
};

UNIT_MAIN(tests)
