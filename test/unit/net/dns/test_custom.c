/* What is answered for nodes and with the ConfigMap coredns-custom, and which problems that has. */
#include "dns_fixture.h"
#include "dns_zone.h"
#include "json_text.h"

#include "base/mem.h"
#include "dns/answer.h"

#define WEB "web.default.svc.cluster.local"

static struct zone zone;
static struct custom *custom;

/* Keys and their texts, up to a NULL. */
static void load_all(const char *const *items)
{
    json_auto_t *data = json_object(), *configmap = json_pack("{sO}", "data", data);
    for (; *items; items += 2)
        json_object_set_new(data, items[0], json_string(items[1]));
    struct custom *next = custom_read(configmap, "10.43.0.10", custom);
    custom_free(custom);
    custom = next;
}
#define load(...) load_all((const char *const[]){__VA_ARGS__, NULL})

static int begin(void **state)
{
    (void)state;
    json_auto_t *web =
        jq("{'metadata':{'namespace':'default','name':'web'},'spec':{'clusterIP':'10.43.0.5'}}");
    json_auto_t *node =
        jq("{'metadata':{'name':'barn'},'status':{'addresses':[{'type':'InternalIP','address':"
           "'192.0.2.1'},{'type':'InternalIP','address':'2001:db8::1'},{'type':'ExternalIP',"
           "'address':'198.51.100.1'},{'type':'Hostname','address':'Barn.lan'}]}}");
    zone_init(&zone);
    zone_add_network(&zone, "10.43.0.0/16");
    zone_set(&zone, ZONE_SERVICE, web);
    zone_set(&zone, ZONE_NODE, node);
    return 0;
}

static int end(void **state)
{
    (void)state;
    zone_free(&zone);
    custom_free(custom);
    custom = NULL;
    resolver_configure("", NULL);
    return 0;
}

/* The answer without its authority section, or "NAME at SERVERS" for what is forwarded. */
static char *ask(const char *name, const char *type)
{
    struct buf question buf_auto = BUF_INIT;
    struct buf bytes buf_auto = BUF_INIT;
    ldns_pkt *query message_auto = NULL, *reply message_auto = NULL;
    struct answer_forward forward = {NULL, NULL};
    dns_question(&question, name, type, 0);
    assert_true(message_read_query(&query, &reply, question.data, question.len));
    ldns_rdf *outside = answer_from_zone(
        reply, &zone, &(struct answer_options){.records_max = 9, .custom = custom, .forward = &forward});
    if (outside) {
        mem_auto char *text = ldns_rdf2str(outside), *servers = forward.servers;
        ldns_rdf_deep_free(outside);
        ldns_rdf_deep_free(forward.owner);
        return mem_printf("%s at %s", text, servers ?: "host");
    }
    message_write(&bytes, reply, MESSAGE_MAX);
    char *text = dns_answer_text(bytes.data, bytes.len), *authority = strstr(text, "authority");
    if (authority)
        *authority = '\0';
    return text;
}

#define assert_answer(name, type, wanted)     \
    do {                                      \
        mem_auto char *got = ask(name, type); \
        assert_string_equal(got, wanted);     \
    } while (0)
#define assert_address(name, address) assert_answer(name, "A", "NOERROR\n" name ". 5 IN A " address "\n")
#define assert_problems(count) assert_int_equal(json_array_size(custom_problems(custom)), count)

static void assert_problem(size_t index, const char *part)
{
    const char *message = json_string_value(json_array_get(custom_problems(custom), index));
    if (!message || !strstr(message, part))
        fail_msg("\"%s\" is not in: %s", part, message ?: "");
}

static void test_nodes(void **state)
{
    (void)state;
    assert_address("barn", "192.0.2.1");
    assert_address("barn.lan", "192.0.2.1");
    assert_answer("barn", "AAAA", "NOERROR\nbarn. 5 IN AAAA 2001:db8::1\n");
    assert_answer("barn", "MX", "NOERROR\n");
    assert_answer(
        "1.2.0.192.in-addr.arpa", "PTR",
        "NOERROR\n1.2.0.192.in-addr.arpa. 5 IN PTR barn.\n1.2.0.192.in-addr.arpa. 5 IN PTR barn.lan.\n");
    json_auto_t *gone = jq("{'metadata':{'name':'barn'}}");
    json_auto_t *odd = jq("{'metadata':{'name':'" WEB "'},'status':{'addresses':[{'type':'InternalIP',"
                          "'address':'192.0.2.9'}]}}");
    zone_remove(&zone, ZONE_NODE, gone);
    zone_set(&zone, ZONE_NODE, odd);
    assert_answer("barn", "A", "barn. at host");
    assert_address(WEB, "10.43.0.5");
    for (int dotted = 0; dotted < 2; dotted++) {
        json_auto_t *agent = jq("{'metadata':{'name':'%s','annotations':{'katena.io/agent-key':'00'}},"
                                "'status':{'addresses':[{'type':'InternalIP','address':'192.0.2.7'}]}}",
                                dotted ? "db.example" : "shed");
        zone_set(&zone, ZONE_NODE, agent);
    }
    assert_address("shed", "192.0.2.7");
    assert_answer("db.example", "A", "db.example. at host");
}

static void test_hosts(void **state)
{
    (void)state;
    load("a.server",
         ("farm.test:53, dns://field.test. {\r\n errors # none\r\n hosts {\r\n 192.0.2.50 Pump.farm.test\r\n "
          "}\r\n}"),
         "b.override", "hosts /etc/coredns/custom/list {\n 192.0.2.51 nas\n fallthrough\n}", "list",
         "192.0.2.52 printer");
    assert_problems(0);
    assert_address("pump.farm.test", "192.0.2.50");
    assert_answer("pump.farm.test", "AAAA", "NOERROR\n");
    assert_answer("other.field.test", "A", "NXDOMAIN\n");
    assert_address("nas", "192.0.2.51");
    assert_address("printer", "192.0.2.52");
    assert_answer("51.2.0.192.in-addr.arpa", "PTR", "NOERROR\n51.2.0.192.in-addr.arpa. 5 IN PTR nas.\n");
    assert_answer("www.example", "A", "www.example. at host");
}

static void test_forwarders(void **state)
{
    (void)state;
    load("a.server",
         ("corp { forward . 192.0.2.2 [2001:db8::2]:5353 }\nlab.corp { forward . /etc/resolv.conf }\n"
          "local 10.0.0.0/8 { forward . 192.0.2.3 }"),
         "b.override", "forward . 192.0.2.4 {\n except lan\n policy sequential\n}\nforward home 192.0.2.5");
    assert_problems(0);
    assert_answer("a.corp", "A", "a.corp. at 192.0.2.2#53 2001:db8::2#5353");
    assert_answer("a.lab.corp", "A", "a.lab.corp. at host");
    assert_answer("acorp", "A", "acorp. at 192.0.2.4#53");
    assert_answer("a.lan", "A", "a.lan. at host");
    assert_answer("a.home", "A", "a.home. at 192.0.2.5#53");
    assert_answer("9.0.43.10.in-addr.arpa", "PTR", "9.0.43.10.in-addr.arpa. at 192.0.2.3#53");
    assert_answer("5.0.43.10.in-addr.arpa", "PTR", "NOERROR\n5.0.43.10.in-addr.arpa. 5 IN PTR " WEB ".\n");
    assert_address(WEB, "10.43.0.5");
    assert_address("barn", "192.0.2.1");
    assert_answer("no.svc.cluster.local", "A", "NXDOMAIN\n");
    assert_answer(WEB ".corp", "A", "NXDOMAIN\n");
}

static void test_rewrites(void **state)
{
    (void)state;
    load("a.override",
         "rewrite name shop.test " WEB "\n"
         "rewrite stop {\n name regex ^(?P<app>.*)\\.(.*)\\.apps\\.$ {1}.{2}.svc.cluster.local\n answer "
         "auto\n}\n"
         "rewrite continue name suffix .old .new answer auto\nrewrite name prefix www web\n"
         "rewrite name substring x.y z\nrewrite name regex ^(.*)\\.long {1}{1}",
         "b.server",
         "inner {\n rewrite name suffix inner default.svc.cluster.local\n forward . 127.0.0.1\n}");
    assert_problems(0);
    assert_address("shop.test", "10.43.0.5");
    assert_answer("a.shop.test", "A", "a.shop.test. at host");
    assert_address("web.default.apps", "10.43.0.5");
    assert_answer("no.default.apps", "A", "NXDOMAIN\n");
    assert_answer("www.a.old", "A", "web.a.new. at host");
    assert_answer("x.y.x.y", "A", "z.z. at host");
    assert_answer("0123456789012345678901234567890123456789.long", "A", "SERVFAIL\n");
    assert_address("web.inner", "10.43.0.5");
}

static void test_hosts_end_a_query_without_fallthrough(void **state)
{
    (void)state;
    load("a.server",
         ("shut {\n hosts {\n 192.0.2.50 a.shut\n }\n forward . 192.0.2.2\n}\n"
          "open {\n hosts {\n 192.0.2.50 a.open\n fallthrough\n }\n forward . 192.0.2.2\n}"),
         "b.override", "hosts {\n 192.0.2.51 nas\n}");
    assert_problems(0);
    assert_answer("b.shut", "A", "NXDOMAIN\n");
    assert_answer("b.open", "A", "b.open. at 192.0.2.2#53");
    assert_answer("b.example", "A", "b.example. at host");
}

static void test_templates(void **state)
{
    (void)state;
    load("a.server",
         "wild {\n template IN A {\n answer \"{{ .Name }} 5 IN A 192.0.2.9\"\n }\n}\n"
         "ip {\n template IN A {\n match ^n(?P<a>[0-9]+)-([0-9]+)[.]ip[.]$\n"
         " answer \"{{.Name}} 5 {{ .Class }} {{ .Type }} 10.0.{{ .Group.a }}.{{ index .Match 2 }}\"\n }\n}",
         "b.override",
         "rewrite name old.test new.apps\n"
         "template ANY ANY apps {\n match ^[a-z]+\\.apps\\.$\n answer \"{{ .Name }} 60 IN CNAME " WEB
         "\"\n fallthrough\n}\n"
         "template ANY ANY ads {\n rcode NXDOMAIN\n}\ntemplate ANY AAAA example {\n rcode NOERROR\n}");
    assert_problems(0);
    assert_address("a.b.wild", "192.0.2.9");
    assert_answer("a.b.wild", "AAAA", "NOERROR\n");
    assert_address("n3-4.ip", "10.0.3.4");
    assert_answer("n3-400.ip", "A", "SERVFAIL\n");
    assert_answer("other.ip", "A", "SERVFAIL\n");
    assert_answer("old.test", "A", "NOERROR\nold.test. 60 IN CNAME " WEB ".\n" WEB ". 5 IN A 10.43.0.5\n");
    assert_answer("a.b.apps", "A", "a.b.apps. at host");
    assert_answer("x.ads", "A", "NXDOMAIN\n");
    assert_answer("www.example", "AAAA", "NOERROR\n");
    assert_answer("www.example", "A", "www.example. at host");

    load("a.override", "template IN A {\n answer \"{{ .Name }} 5 IN A nonsense\"\n}\n"
                       "template IN A {\n answer \"{{ .Name }} 5 IN A {{ .Group.a }}\"\n}\n"
                       "template IN A a/b {\n rcode NXDOMAIN\n}\ntemplate CH TXT\n"
                       "template IN A loop {\n answer \"{{ .Name }} 5 IN CNAME a.{{ .Zone }}\"\n}");
    assert_problems(5);
    assert_problem(0, "is not a record");
    assert_problem(1, "line 4: template is ignored: only .Name");
    assert_address(WEB, "10.43.0.5");
    mem_auto char *circle = ask("a.loop", "A");
    assert_memory_equal(circle, "SERVFAIL", strlen("SERVFAIL"));
}

static void test_log(void **state)
{
    (void)state;
    load("a.server", "all {\n log\n errors\n cache 30\n}\nnone {\n errors\n}", "b.override",
         "log example {\n class denial error\n}");
    assert_problems(0);
    assert_int_equal(custom_logged(custom, "a.all"), CUSTOM_LOG_ALL);
    assert_int_equal(custom_logged(custom, "a.example"), CUSTOM_LOG_DENIAL | CUSTOM_LOG_ERROR);
    assert_int_equal(custom_logged(custom, "a.none"), 0);
    assert_int_equal(custom_logged(custom, "a.test"), 0);
    load("a.override", "log . \"{remote} {name}\"\ncache {\n serve_stale\n}");
    assert_problems(2);
    assert_int_equal(custom_logged(custom, "a.test"), CUSTOM_LOG_ALL);
}

static void test_another_cluster_domain(void **state)
{
    (void)state;
    json_auto_t *web =
        jq("{'metadata':{'namespace':'default','name':'web'},'spec':{'clusterIP':'10.43.0.5'}}");
    resolver_configure("k8s.home.arpa", NULL);
    zone_set(&zone, ZONE_SERVICE, web);
    load("a.server", "home.arpa {\n kubernetes k8s.home.arpa. in-addr.arpa\n forward . 192.0.2.2\n}",
         "b.override", "rewrite name shop.test web.default.svc.k8s.home.arpa\nkubernetes cluster.local");
    assert_problems(1);
    assert_problem(0, "b.override, line 2: kubernetes is ignored");
    assert_address("shop.test", "10.43.0.5");
    assert_answer("no.default.svc.k8s.home.arpa", "A", "NXDOMAIN\n");
    assert_answer("web.default.svc.k8s.home.arpa.home.arpa", "A", "NXDOMAIN\n");
    assert_answer("nas.home.arpa", "A", "nas.home.arpa. at 192.0.2.2#53");
}

static void test_what_is_left_out_is_reported_and_takes_no_name_away(void **state)
{
    (void)state;
    load("a.override", "forward . 10.43.0.10\nrewrite name regex ( x\nrewrite ttl a 5", "b.server",
         "corp { forward . tls://192.0.2.2 }\nwild { file db }\nother:5353 { whoami }\ncorp { errors }",
         "c.conf", "");
    assert_problems(8);
    assert_problem(0, "a.override, line 1: the server 10.43.0.10 is ignored: it is the cluster DNS itself");
    assert_problem(1, "line 2: rewrite is ignored: error parsing regexp");
    assert_problem(2, "rewrite ttl");
    assert_problem(3, "b.server, line 1: the server tls://192.0.2.2");
    assert_problem(4, "file is ignored");
    assert_problem(5, "other:5353");
    assert_problem(6, "an earlier block has it");
    assert_problem(7, "c.conf: the key is ignored");
    assert_answer("a.corp", "A", "a.corp. at host");
    assert_answer("a.wild", "A", "a.wild. at host");
}

static void test_a_broken_key_keeps_its_last_version(void **state)
{
    (void)state;
    load("a.override", "hosts {\n 192.0.2.50 pump\n}");
    for (int i = 0; i < 2; i++) {
        load("a.override", "hosts {\n 192.0.2.60 pump\n", "b.override", "hosts {\n 192.0.2.51 nas\n}");
        assert_problems(1);
        assert_problem(0, "a } is missing");
        assert_address("pump", "192.0.2.50");
        assert_address("nas", "192.0.2.51");
    }
    load("b.override", "");
    assert_answer("pump", "A", "pump. at host");
}

static void test_limits(void **state)
{
    (void)state;
    struct buf text buf_auto = BUF_INIT;
    for (int i = 0; i < 1100; i++)
        buf_printf(&text, "rewrite name a%d b\n", i);
    load("a.override", text.data);
    assert_problems(1);
    assert_answer("a999", "A", "b. at host");
    assert_answer("a1000", "A", "a1000. at host");
    load("a.server", text.data);
    assert_problems(CUSTOM_PROBLEMS_MAX + 1);
    load("a.override", "a { b { c { d { e { f } } } } }");
    assert_problem(0, "unexpected {");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(test_nodes),
    TEST(test_hosts),
    TEST(test_forwarders),
    TEST(test_rewrites),
    TEST(test_hosts_end_a_query_without_fallthrough),
    TEST(test_templates),
    TEST(test_log),
    TEST(test_another_cluster_domain),
    TEST(test_what_is_left_out_is_reported_and_takes_no_name_away),
    TEST(test_a_broken_key_keeps_its_last_version),
    TEST(test_limits),
};
UNIT_MAIN(tests)
