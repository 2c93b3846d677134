/* What is answered over a state, by the DNS specification of Kubernetes, version 1.1.0. */
#include "dns_fixture.h"

#include "base/mem.h"
#include "dns/answer.h"
#include "dns_zone.h"
#include "helpers/network.h"

#define SOA \
    " 5 IN SOA kube-dns.kube-system.svc.cluster.local. hostmaster.cluster.local. 1 7200 1800 86400 5\n"
#define NONE "authority cluster.local." SOA
#define NO_NAME "NXDOMAIN\n" NONE
#define NO_DATA "NOERROR\n" NONE

static void put(struct zone *zone, enum zone_kind kind, const char *text)
{
    json_auto_t *object = dns_object(text);
    zone_set(zone, kind, object);
}

static void drop(struct zone *zone, enum zone_kind kind, const char *text)
{
    json_auto_t *object = dns_object(text);
    zone_remove(zone, kind, object);
}

#define NAMED(name) "{\"metadata\":{\"namespace\":\"default\",\"name\":\"" name "\"}"
#define WEB                                                                                        \
    NAMED("web")                                                                                   \
    ",\"spec\":{\"type\":\"ClusterIP\",\"clusterIP\":\"10.43.0.5\",\"clusterIPs\":[\"10.43.0.5\"," \
    "\"fd43::5\"],\"ports\":[{\"name\":\"http\",\"protocol\":\"TCP\",\"port\":80},{\"port\":81}]}}"
#define DB                                                                                 \
    NAMED("db")                                                                            \
    ",\"spec\":{\"clusterIP\":\"None\",\"ports\":[{\"name\":\"sql\",\"protocol\":\"TCP\"," \
    "\"port\":5432}]}}"
#define SLICE(service, endpoints)                                                                    \
    "{\"metadata\":{\"namespace\":\"default\",\"name\":\"" service "-x\",\"labels\":{"               \
    "\"kubernetes.io/service-name\":\"" service "\"}},\"addressType\":\"IPv4\",\"ports\":[{\"name\"" \
    ":\"sql\",\"protocol\":\"TCP\",\"port\":5432}],\"endpoints\":[" endpoints "]}"
#define POD_0 "{\"addresses\":[\"10.42.0.3\"],\"hostname\":\"db-0\",\"conditions\":{\"ready\":true}}"
#define POD_1 "{\"addresses\":[\"10.42.1.4\"],\"conditions\":{}}"
#define UNREADY "{\"addresses\":[\"10.42.1.5\"],\"hostname\":\"db-2\",\"conditions\":{\"ready\":false}}"
#define ALIAS(name, target) \
    NAMED(name) ",\"spec\":{\"type\":\"ExternalName\",\"externalName\":\"" target "\"}}"
#define POD                                                                  \
    NAMED("db-0")                                                            \
    ",\"status\":{\"phase\":\"Running\",\"podIPs\":[{\"ip\":\"10.42.0.3\"}," \
    "{\"ip\":\"fd42::3\"}]}}"

static void fill(struct zone *zone)
{
    zone_init(zone);
    zone_add_network(zone, "10.42.0.0/16");
    zone_add_network(zone, "10.43.0.0/17");
    put(zone, ZONE_SERVICE, WEB);
    put(zone, ZONE_SERVICE, DB);
    put(zone, ZONE_SLICE, SLICE("web", "{\"addresses\":[\"10.42.0.9\"]}"));
    put(zone, ZONE_SLICE, SLICE("db", POD_0 "," POD_1 "," UNREADY));
    put(zone, ZONE_SERVICE, ALIAS("inner", "db-0.db.default.svc.cluster.local"));
    put(zone, ZONE_SERVICE, ALIAS("outer", "www.example.com"));
    put(zone, ZONE_SERVICE, ALIAS("circle", "circle.default.svc.cluster.local"));
    put(zone, ZONE_POD, POD);
}

/* The answer as a text; where others have to be asked, the name for them behind it. */
static char *ask_with(const struct zone *zone, const char *name, const char *type, uint16_t edns)
{
    struct buf question buf_auto = BUF_INIT;
    struct buf bytes buf_auto = BUF_INIT;
    ldns_pkt *query message_auto = NULL, *reply message_auto = NULL;
    dns_question(&question, name, type, edns);
    assert_true(message_read_query(&query, &reply, question.data, question.len));
    assert_non_null(query);
    size_t max = message_udp_size(query);
    struct answer_options options = {.records_max = max / 16 + 1};
    ldns_rdf *outside = answer_from_zone(reply, zone, &options);
    message_write(&bytes, reply, max);
    assert_in_range(bytes.len, 12, max);
    char *text = dns_answer_text(bytes.data, bytes.len);
    if (!outside)
        return text;
    char *target = ldns_rdf2str(outside), *both = mem_printf("%sask for %s\n", text, target);
    ldns_rdf_deep_free(outside);
    free(target);
    free(text);
    return both;
}

static void check(const struct zone *zone, const char *name, const char *type, const char *wanted)
{
    char *got = ask_with(zone, name, type, 0);
    if (strcmp(got, wanted) != 0)
        fail_msg("%s %s\ngot:\n%swanted:\n%s", name, type, got, wanted);
    free(got);
}

#define DOMAIN "default.svc.cluster.local."

static void test_the_name_of_traefik_leads_to_the_ingress(void **state)
{
#define TRAEFIK "traefik.kube-system.svc.cluster.local."
#define NODE(name, annotation, ready, address)                                                       \
    "{\"metadata\":{\"name\":\"" name "\",\"annotations\":{\"" annotation "\":\"80\"}},\"status\":{" \
    "\"conditions\":[{\"type\":\"Ready\",\"status\":\"" ready "\"}],"                                \
    "\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"" address "\"}]}}"
    (void)state;
    struct zone zone;
    fill(&zone);
    put(&zone, ZONE_NODE, NODE("a", "other", "True", "192.0.2.1"));
    put(&zone, ZONE_NODE, NODE("b", NETWORK_INGRESS_PORTS, "Unknown", "192.0.2.2"));
    check(&zone, TRAEFIK, "A", NO_NAME);
    put(&zone, ZONE_NODE, NODE("c", NETWORK_INGRESS_PORTS, "True", "192.0.2.3"));
    check(&zone, TRAEFIK, "A", "NOERROR\n" TRAEFIK " 5 IN A 192.0.2.3\n");
    put(&zone, ZONE_SERVICE,
        "{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"traefik\"},\"spec\":{\"clusterIP\":\"10.43."
        "0.8\"}}");
    check(&zone, TRAEFIK, "A", "NOERROR\n" TRAEFIK " 5 IN A 10.43.0.8\n");
    zone_free(&zone);
}

static void test_service(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    check(&zone, "web." DOMAIN, "A", "NOERROR\nweb." DOMAIN " 5 IN A 10.43.0.5\n");
    check(&zone, "WEB." DOMAIN, "AAAA", "NOERROR\nWEB." DOMAIN " 5 IN AAAA fd43::5\n");
    check(&zone, "web." DOMAIN, "MX", NO_DATA);
    check(&zone, "_http._tcp.web." DOMAIN, "SRV",
          "NOERROR\n_http._tcp.web." DOMAIN " 5 IN SRV 0 100 80 web." DOMAIN "\n"
          "additional web." DOMAIN " 5 IN A 10.43.0.5\n"
          "additional web." DOMAIN " 5 IN AAAA fd43::5\n");
    check(&zone, "5.0.43.10.in-addr.arpa.", "PTR",
          "NOERROR\n5.0.43.10.in-addr.arpa. 5 IN PTR web." DOMAIN "\n");
    check(&zone, "5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.3.4.d.f.ip6.arpa.", "PTR",
          "NOERROR\n5.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.3.4.d.f.ip6.arpa. 5 IN PTR "
          "web." DOMAIN "\n");
    check(&zone, "10-42-0-9.web." DOMAIN, "A", "NOERROR\n10-42-0-9.web." DOMAIN " 5 IN A 10.42.0.9\n");
    zone_free(&zone);
}

static void test_headless(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    check(&zone, "db." DOMAIN, "A",
          "NOERROR\ndb." DOMAIN " 5 IN A 10.42.0.3\ndb." DOMAIN " 5 IN A 10.42.1.4\n");
    check(&zone, "db." DOMAIN, "AAAA", NO_DATA);
    check(&zone, "db-0.db." DOMAIN, "A", "NOERROR\ndb-0.db." DOMAIN " 5 IN A 10.42.0.3\n");
    check(&zone, "db-2.db." DOMAIN, "A", NO_NAME);
    check(&zone, "_sql._tcp.db." DOMAIN, "SRV",
          "NOERROR\n_sql._tcp.db." DOMAIN " 5 IN SRV 0 100 5432 db-0.db." DOMAIN "\n"
          "_sql._tcp.db." DOMAIN " 5 IN SRV 0 100 5432 10-42-1-4.db." DOMAIN "\n"
          "additional db-0.db." DOMAIN " 5 IN A 10.42.0.3\n"
          "additional 10-42-1-4.db." DOMAIN " 5 IN A 10.42.1.4\n");
    check(&zone, "3.0.42.10.in-addr.arpa.", "PTR",
          "NOERROR\n3.0.42.10.in-addr.arpa. 5 IN PTR db-0.db." DOMAIN "\n");
    put(&zone, ZONE_SLICE, SLICE("db", UNREADY));
    check(&zone, "db." DOMAIN, "A", NO_NAME);
    check(&zone, "_sql._tcp.db." DOMAIN, "SRV", NO_NAME);
    zone_free(&zone);
}

static void test_external_name(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    check(&zone, "inner." DOMAIN, "A",
          "NOERROR\ninner." DOMAIN " 5 IN CNAME db-0.db." DOMAIN "\ndb-0.db." DOMAIN " 5 IN A 10.42.0.3\n");
    check(&zone, "inner." DOMAIN, "AAAA", "NOERROR\ninner." DOMAIN " 5 IN CNAME db-0.db." DOMAIN "\n" NONE);
    check(&zone, "outer." DOMAIN, "A",
          "NOERROR\nouter." DOMAIN " 5 IN CNAME www.example.com.\nask for www.example.com.\n");
    check(&zone, "outer." DOMAIN, "CNAME", "NOERROR\nouter." DOMAIN " 5 IN CNAME www.example.com.\n");
    char *circle = ask_with(&zone, "circle." DOMAIN, "A", 0);
    assert_memory_equal(circle, "SERVFAIL\n", 9);
    free(circle);
    zone_free(&zone);
}

static void test_pods(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    check(&zone, "10-42-0-3.default.pod.cluster.local.", "A",
          "NOERROR\n10-42-0-3.default.pod.cluster.local. 5 IN A 10.42.0.3\n");
    check(&zone, "fd42--3.default.pod.cluster.local.", "AAAA",
          "NOERROR\nfd42--3.default.pod.cluster.local. 5 IN AAAA fd42::3\n");
    check(&zone, "10-42-0-3.other.pod.cluster.local.", "A", NO_NAME);
    drop(&zone, ZONE_POD, POD);
    check(&zone, "10-42-0-3.default.pod.cluster.local.", "A", NO_NAME);
    zone_free(&zone);
}

/* A resolver goes on with the next domain of its list after NXDOMAIN only. */
static void test_what_is_not_there(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    static const char *const missing[] = {"nobody.default.svc.cluster.local.",
                                          "web.default.default.svc.cluster.local.",
                                          "www.example.com.default.svc.cluster.local.",
                                          "www.example.com.svc.cluster.local.",
                                          "www.example.com.cluster.local.",
                                          "web.other.svc.cluster.local.",
                                          "other.svc.cluster.local.",
                                          "_ftp._tcp.web.default.svc.cluster.local.",
                                          "a\\.b.web.default.svc.cluster.local."};
    for (size_t i = 0; i < sizeof(missing) / sizeof(*missing); i++)
        check(&zone, missing[i], "A", NO_NAME);
    static const char *const empty[] = {"cluster.local.",
                                        "svc.cluster.local.",
                                        "pod.cluster.local.",
                                        DOMAIN,
                                        "_tcp.web.default.svc.cluster.local.",
                                        "dns-version.cluster.local."};
    for (size_t i = 0; i < sizeof(empty) / sizeof(*empty); i++)
        check(&zone, empty[i], "A", NO_DATA);
    check(&zone, "dns-version.cluster.local.", "TXT",
          "NOERROR\ndns-version.cluster.local. 5 IN TXT \"1.1.0\"\n");
    check(&zone, "7.7.42.10.in-addr.arpa.", "PTR", "NXDOMAIN\nauthority in-addr.arpa." SOA);
    drop(&zone, ZONE_SERVICE, WEB);
    check(&zone, "web." DOMAIN, "A", NO_NAME);
    zone_free(&zone);
}

static void test_others_are_asked(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    static const char *const names[] = {
        "www.example.com.",        "cluster.local.example.com.", "mycluster.local.",         ".",
        "1.2.0.192.in-addr.arpa.", "5.128.43.10.in-addr.arpa.",  "x.5.0.43.10.in-addr.arpa."};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        char *wanted = mem_printf("NOERROR\nask for %s\n", names[i]);
        check(&zone, names[i], "A", wanted);
        free(wanted);
    }
    zone_free(&zone);
}

/* Some clients never ask over TCP: they get as many addresses as fit. */
static void test_truncation(void **state)
{
    (void)state;
    struct zone zone;
    struct buf endpoints buf_auto = BUF_INIT;
    fill(&zone);
    for (int i = 0; i < 200; i++)
        buf_printf(&endpoints, "%s{\"addresses\":[\"10.42.2.%d\"]}", i ? "," : "", i);
    json_auto_t *slice = dns_object(SLICE("db", ""));
    char *list = mem_printf("[%s]", buf_str(&endpoints));
    json_object_set_new(slice, "endpoints", dns_object(list));
    free(list);
    zone_set(&zone, ZONE_SLICE, slice);
    for (uint16_t edns = 0; edns <= 4096; edns += 1024) {
        char *text = ask_with(&zone, "db." DOMAIN, "A", edns);
        assert_memory_equal(text, "NOERROR truncated\n", 18);
        size_t count = 0, max = edns ? edns < MESSAGE_UDP_MAX ? edns : MESSAGE_UDP_MAX : MESSAGE_UDP_PLAIN;
        for (const char *p = text; (p = strstr(p, " IN A ")); p++)
            count++;
        assert_in_range(count, max / 16 * 4 / 5, max / 16);
        free(text);
    }
    zone_free(&zone);
}

static void check_refused(const char *bytes, size_t len, const char *wanted)
{
    struct buf out buf_auto = BUF_INIT;
    ldns_pkt *query = NULL, *reply message_auto = NULL;
    assert_true(message_read_query(&query, &reply, bytes, len));
    assert_null(query);
    message_write(&out, reply, MESSAGE_UDP_PLAIN);
    char *text = dns_answer_text(out.data, out.len);
    assert_string_equal(text, wanted);
    free(text);
}

static void test_bad_questions(void **state)
{
    (void)state;
    ldns_pkt *query = NULL, *reply = NULL;
    static const char head[] = "\x12\x67\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00";
    static const char answer[] = "\x12\x67\x81\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01";
    assert_false(message_read_query(&query, &reply, head, 11));
    assert_false(message_read_query(&query, &reply, answer, 17));
    check_refused(head, 12, "FORMERR\n");
    check_refused("\x12\x67\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00", 12, "FORMERR\n");
    check_refused("\x12\x67\x28\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x06\x00\x01", 17, "NOTIMPL\n");
    check_refused("\x12\x67\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\xfc\x00\x01", 17, "REFUSED\n");
    check_refused("\x12\x67\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x03", 17, "REFUSED\n");
}

/* As a resolver asks first, when the host has the search domain "lan". */
static void test_search_domains_stay_at_home(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    check(&zone, "web." DOMAIN "lan.", "A", "NXDOMAIN\n");
    check(&zone, "_http._tcp.WEB." DOMAIN "corp.example.", "SRV", "NXDOMAIN\n");
    check(&zone, "a.mycluster.local.example.", "A", "NOERROR\nask for a.mycluster.local.example.\n");
    zone_free(&zone);
}

static void test_other_spellings(void **state)
{
    (void)state;
    struct zone zone;
    fill(&zone);
    put(&zone, ZONE_SERVICE, ALIAS("outer", "www.example.com."));
    check(&zone, "outer." DOMAIN, "A",
          "NOERROR\nouter." DOMAIN " 5 IN CNAME www.example.com.\nask for www.example.com.\n");
    put(&zone, ZONE_SLICE,
        SLICE("db", "{\"addresses\":[\"FD42:0:0:0:0:0:0:00A\"]},{\"addresses\":[\"::ffff:10.42.0.7\"]}"));
    check(&zone, "fd42--a.db." DOMAIN, "AAAA", "NOERROR\nfd42--a.db." DOMAIN " 5 IN AAAA fd42::a\n");
    check(&zone, "db." DOMAIN, "A", "NOERROR\ndb." DOMAIN " 5 IN A 10.42.0.7\n");
    check(&zone, "7.0.42.10.in-addr.arpa.", "PTR",
          "NOERROR\n7.0.42.10.in-addr.arpa. 5 IN PTR 10-42-0-7.db." DOMAIN "\n");
    put(&zone, ZONE_POD, NAMED("old") ",\"status\":{\"podIP\":\"FD42::B\"}}");
    check(&zone, "fd42--b.default.pod.cluster.local.", "AAAA",
          "NOERROR\nfd42--b.default.pod.cluster.local. 5 IN AAAA fd42::b\n");
    /* 0.11.0 has stored the former addresses of a pod behind its present ones. */
    put(&zone, ZONE_POD,
        NAMED("old") ",\"status\":{\"podIP\":\"10.42.0.9\",\"podIPs\":[{\"ip\":\"10.42.0.9\"},"
                     "{\"ip\":\"10.42.0.8\"},{\"ip\":\"fd42::9\"}]}}");
    check(&zone, "fd42--9.default.pod.cluster.local.", "AAAA",
          "NOERROR\nfd42--9.default.pod.cluster.local. 5 IN AAAA fd42::9\n");
    assert_null(zone_find(&zone, "10-42-0-8.default.pod.cluster.local"));
    json_auto_t *present = zone_find(&zone, "10-42-0-9.default.pod.cluster.local");
    assert_non_null(present);
    zone_free(&zone);
}

/* The most that the API admits in one slice. */
static void test_ports_do_not_multiply_with_endpoints(void **state)
{
    (void)state;
    enum { PORTS = 20000, ENDPOINTS = 1000 };
    struct zone zone;
    fill(&zone);
    json_auto_t *slice = dns_object(SLICE("db", ""));
    for (int i = 1; i < PORTS; i++)
        json_array_append_new(json_object_get(slice, "ports"),
                              json_pack("{so si}", "name", json_sprintf("p%d", i), "port", i));
    for (int i = 0; i < ENDPOINTS; i++)
        json_array_append_new(
            json_object_get(slice, "endpoints"),
            json_pack("{s[o]}", "addresses", json_sprintf("10.42.%d.%d", i / 250, i % 250)));
    zone_set(&zone, ZONE_SLICE, slice);
    assert_in_range(json_dumpb(zone.names, NULL, 0, JSON_COMPACT), 1, 100 * (PORTS + ENDPOINTS));
    json_auto_t *records = zone_find(&zone, "_p19999._tcp.db.default.svc.cluster.local");
    assert_int_equal(json_object_size(records), ENDPOINTS);
    assert_non_null(json_object_get(records, "SRV 0 100 19999 10-42-3-249.db." DOMAIN));
    check(&zone, "_tcp.db." DOMAIN, "SRV", NO_DATA);
    check(&zone, "_p1._udp.db." DOMAIN, "SRV", NO_NAME);
    zone_free(&zone);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_search_domains_stay_at_home),
    cmocka_unit_test(test_other_spellings),
    cmocka_unit_test(test_ports_do_not_multiply_with_endpoints),
    cmocka_unit_test(test_service),
    cmocka_unit_test(test_headless),
    cmocka_unit_test(test_external_name),
    cmocka_unit_test(test_pods),
    cmocka_unit_test(test_what_is_not_there),
    cmocka_unit_test(test_others_are_asked),
    cmocka_unit_test(test_the_name_of_traefik_leads_to_the_ingress),
    cmocka_unit_test(test_truncation),
    cmocka_unit_test(test_bad_questions),
};
UNIT_MAIN(tests)
