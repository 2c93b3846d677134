/* The proxy as a whole, with an API in memory. */
#include "fake_client.h"
#include "json_text.h"
#include "net_fixture.h"

#include "helpers/network.h"
#include "proxy/proxy.h"

#define SERVICES 3000 /* that take longer to tell than changes are collected for */

static void create_service(struct fake_client *api, int i)
{
    struct err err;
    char name[16], ip[24];
    snprintf(name, sizeof(name), "s%d", i);
    snprintf(ip, sizeof(ip), "10.43.%d.%d", i / 250, 1 + i % 250);
    json_auto_t *service = json_pack("{s{ss}s{sss[{si}]}}", "metadata", "name", name, "spec", "clusterIP", ip,
                                     "ports", "port", 80);
    if (client_create(&api->base, &kube_services, "default", service, NULL, &err))
        fail_msg("%s", err.message);
}

/* Rules appear, however long it takes until all is known. */
static void test_many_services(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct err err = {0};
    struct fake_client *api = fake_client_new();
    struct proxy *proxy = NULL;
    struct proxy_options options = {.client = &api->base,
                                    .node_name = "here",
                                    .data_dir = "/data/proxy",
                                    .cluster_cidr = "10.42.0.0/16",
                                    .service_cidr = "10.43.0.0/16"};
    char table[PROXY_TABLE_MAX], command[128];
    for (int i = 0; i < SERVICES; i++)
        create_service(api, i);
    if (proxy_start(&proxy, &options, &err))
        fail_msg("%s", err.message);
    proxy_table_name(table, options.data_dir);
    snprintf(command, sizeof(command), "nft list set ip %s dead_services 2>/dev/null | grep -q 10.43.11.250",
             table);
    while (system(command) != 0)
        usleep(10000);
    proxy_stop(proxy);
    fake_client_free(api);
}

/* The pod's status has no address yet, and the proxy has only just begun. */
static void test_policies_come_before_containers(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct err err = {0};
    struct fake_client *api = fake_client_new();
    struct proxy *proxy = NULL;
    struct proxy_options options = {.client = &api->base,
                                    .node_name = "here",
                                    .data_dir = "/data/proxy",
                                    .cluster_cidr = "10.42.0.0/16",
                                    .policies = true};
    json_auto_t *policy = jq("{'metadata':{'namespace':'n','name':'p'},'spec':{'policyTypes':['Egress']}}");
    json_auto_t *sent = jq("{'metadata':{'namespace':'n','name':'p'},'spec':{'nodeName':'here'}}"),
                *pod = NULL;
    if (client_create(&api->base, &kube_networkpolicies, "n", policy, NULL, &err) ||
        client_create(&api->base, &kube_pods, "n", sent, &pod, &err) || proxy_start(&proxy, &options, &err) ||
        proxy_guard_pod(proxy, pod, "10.42.0.77", &err))
        fail_msg("%s", err.message);
    proxy_stop(proxy);
    net_run("nft list ruleset | grep -q '10.42.0.77 : goto pod-'");
    fake_client_free(api);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_policies_come_before_containers),
                                          cmocka_unit_test(test_many_services)};
UNIT_MAIN(tests)
