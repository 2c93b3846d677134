/* From objects to what haproxy is told. What it makes of that, e2e/tests/ingress.sh sees. */
#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/certificate.h"
#include "ingress/haproxy_config.h"
#include "ingress/mirror.h"

#include <sodium.h>

#define WEB "{'service':{'name':'web','port':{'number':80}}}"
#define SAFE "{'service':{'name':'web','port':{'name':'https'}}}"
#define RULE(path, backend)                  \
    "'rules':[{'host':'h','http':{'paths':[" \
    "{'path':'" path "','pathType':'Prefix','backend':" backend "}]}}]"

static struct ingress_world world;
static struct ingress_plan plan;

static void put(enum ingress_kind kind, json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_object_set_new(world.objects[kind], key, object);
    ingress_plan_free(&plan);
    ingress_plan_make(&plan, &world);
}

static void put_ingress(const char *name, int year, const char *annotations, const char *spec)
{
    put(INGRESS_INGRESSES, jq("{'metadata':{'namespace':'n','name':'%s','creationTimestamp':'%d','"
                              "annotations':{%s}},'spec':{%s}}",
                              name, year, annotations, spec));
}

static void put_slice(const char *family, const char *endpoints)
{
    put(INGRESS_SLICES,
        jq("{'metadata':{'namespace':'n','name':'%s','labels':{'" INGRESS_SLICE_LABEL "':'web'}},"
           "'addressType':'%s','ports':[{'name':'http','port':8080}],'endpoints':[%s]}",
           family, family, endpoints));
}

static void assert_json(const json_t *got, const char *wanted)
{
    json_auto_t *value = jq("%s", wanted);
    mem_auto char *a = json_dumps(got, JSON_SORT_KEYS), *b = json_dumps(value, JSON_SORT_KEYS);
    assert_string_equal(a ?: "", b);
}

static void assert_routes(const char *wanted)
{
    json_auto_t *files = haproxy_config_files(&(struct haproxy_setup){.plan = &plan}, "admin");
    assert_string_equal(json_str(files, "routes.map"), wanted);
}

static const char *first_fault(const char *member)
{
    return json_str_or_empty(json_array_get(plan.faults, 0), member);
}

static int begin(void **state)
{
    (void)state;
    for (int kind = 0; kind < INGRESS_KINDS; kind++)
        world.objects[kind] = json_object();
    put(INGRESS_SERVICES,
        jq("{'metadata':{'namespace':'n','name':'web'},'spec':{'ipFamilies':['IPv6','IPv4'],"
           "'ports':[{'name':'http','port':80},{'name':'https','port':8443}]}}"));
    return 0;
}

static int end(void **state)
{
    (void)state;
    ingress_plan_free(&plan);
    plan = (struct ingress_plan){.routes = NULL};
    ingress_world_free(&world);
    return 0;
}

static void test_classes_say_whose_it_is(void **state)
{
    (void)state;
    put_ingress("none", 2020, "", "");
    put_ingress("own", 2020, "", "'ingressClassName':'own'");
    put_ingress("k3s", 2020, "'kubernetes.io/ingress.class':'traefik'", "");
    assert_json(plan.carried, "{'n/none':true,'n/k3s':true}");
    put(INGRESS_CLASSES, jq("{'metadata':{'name':'own'},'spec':{'controller':'katena.io/ingress'}}"));
    put(INGRESS_CLASSES, jq("{'metadata':{'name':'traefik'},'spec':{'controller':'traefik.io/x'}}"));
    assert_json(plan.carried, "{'n/none':true,'n/own':true}");
}

static void test_the_older_rule_counts_and_rules_before_defaults(void **state)
{
    (void)state;
    put_ingress("c", 2019, "", "'defaultBackend':" SAFE ",'rules':[{'host':'h'}]");
    put_ingress("b", 2020, "", RULE("/", WEB));
    put_ingress("a", 2021, "", RULE("/", SAFE));
    assert_routes(
        "https:h/ n_web_80_http\nhttps:/ n_web_8443_https\nhttp:h/ n_web_80_http\nhttp:/ n_web_8443_https\n");
    assert_string_equal(first_fault("ingress"), "n/a");
    assert_string_equal(first_fault("message"), "h/ goes where Ingress n/b has said before");
}

static void test_a_path_stays_one_word(void **state)
{
    (void)state;
    put_ingress("a", 2020, "'traefik.ingress.kubernetes.io/router.entrypoints':'web'",
                RULE("/a b\\n?\\u00e9", WEB));
    assert_routes("http:h/a%20b%0A%3F%C3%A9/ n_web_80_http\n");
    mem_auto char *endless = mem_printf(RULE("/%03000d", WEB), 0);
    put_ingress("a", 2020, "", endless);
    assert_routes("");
    assert_string_equal(first_fault("reason"), "BadPath");
}

static void test_nothing_is_served_without_its_middleware(void **state)
{
    (void)state;
    put_ingress("a", 2020, "'traefik.ingress.kubernetes.io/router.middlewares':'login'", RULE("/a", WEB));
    assert_routes("https:h/a/ unavailable\nhttp:h/a/ unavailable\n");
    assert_json(plan.carried, "{'n/a':false}");
    assert_string_equal(first_fault("reason"), "Refused");
}

static void test_servers_change_without_a_start(void **state)
{
    char before[FINGERPRINT_MAX], after[FINGERPRINT_MAX];
    const struct haproxy_setup setup = {.plan = &plan};
    (void)state;
    put_ingress("a", 2020, "", RULE("/", WEB));
    haproxy_config_digest(before, &setup);
    put_slice("IPv4", "{'addresses':['10.0.0.1'],'conditions':{'ready':false,'serving':true}},"
                      "{'addresses':['10.0.0.2'],'conditions':{'ready':false}}");
    assert_json(json_at(plan.backends, "n_web_80_http", "servers"), "{'10.0.0.1_8080':'10.0.0.1:8080'}");
    put_slice("IPv4", "{'addresses':['10.0.0.1']}");
    put_slice("IPv6", "{'addresses':['fd00::1']}");
    assert_json(json_at(plan.backends, "n_web_80_http", "servers"), "{'fd00::1_8080':'[fd00::1]:8080'}");
    haproxy_config_digest(after, &setup);
    assert_string_equal(before, after);
    json_auto_t *commands = haproxy_config_commands(&plan, "1\n# be_id be_name\n5 successor 1 next - 2 0\n"
                                                           "8 n_web_80_http 1 old 10.0.0.9 2 0\n"
                                                           "8 n_web_80_http 2 fd00::1_8080 fd00::1 0 1\n");
    assert_json(commands, "['enable server n_web_80_http/fd00::1_8080','disable server n_web_80_http/old',"
                          "'del server n_web_80_http/old']");
}

static void put_node(const char *name, const char *ready, const char *annotation, const char *address)
{
    put(INGRESS_NODES, jq("{'metadata':{'name':'%s','annotations':{'%s':'80'}},'status':{"
                          "'conditions':[{'type':'Ready','status':'%s'}],'addresses':[{'type':'InternalIP','"
                          "address':'%s'}]}}",
                          name, annotation, ready, address));
}

static void test_addresses_and_ports_of_nodes(void **state)
{
    const char *first;
    (void)state;
    put_node("d", "True", NETWORK_INGRESS_PORTS, "fd00::4");
    put_node("a", "Unknown", NETWORK_INGRESS_PORTS, "192.0.2.1");
    put_node("b", "True", "other", "192.0.2.2");
    put_node("c", "True", NETWORK_INGRESS_PORTS, "192.0.2.3");
    json_auto_t *addresses = ingress_addresses(&world, &first);
    assert_json(addresses, "[{'ip':'192.0.2.3'},{'ip':'fd00::4'}]");
    assert_string_equal(first, "c");
    put(INGRESS_SERVICES, jq("{'metadata':{'namespace':'n','name':'lb'},'spec':{'ports':[{'port':80}]},"
                             "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.2'}]}}}"));
    put(INGRESS_PODS,
        jq("{'metadata':{'namespace':'n','name':'p'},'spec':{'containers':[{'ports':[{'hostPort':443}]}]}}"));
    mem_auto char *service = ingress_port_taker(&world, "b", 80), *pod = ingress_port_taker(&world, "b", 443);
    assert_string_equal(service, "Service n/lb");
    assert_string_equal(pod, "pod n/p");
    assert_null(ingress_port_taker(&world, "c", 80));
}

static char *certificate_of(const char *chain, const char *key, struct err *err)
{
    char a[2048], b[2048];
    sodium_bin2base64(a, sizeof(a), (const uint8_t *)chain, strlen(chain), sodium_base64_VARIANT_ORIGINAL);
    sodium_bin2base64(b, sizeof(b), (const uint8_t *)key, strlen(key), sodium_base64_VARIANT_ORIGINAL);
    json_auto_t *secret = jq("{'data':{'tls.crt':'%s','tls.key':'%s'}}", a, b);
    return ingress_certificate_of(secret, err);
}

static void test_only_usable_certificates_pass(void **state)
{
    struct err err;
    (void)state;
    mem_auto char *one = ingress_certificate_default(&err), *other = ingress_certificate_default(&err);
    mem_auto char *noisy = mem_printf("words\n%swords\n", one), *cut = mem_printf("%s%.100s", one, other);
    mem_auto char *clean = certificate_of(noisy, one, &err);
    assert_string_equal(clean, one);
    assert_null(certificate_of(cut, one, &err));
    assert_null(certificate_of("", one, &err));
    assert_null(certificate_of(one, other, &err));
    assert_non_null(strstr(err.message, "tls.key is not the key"));
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, begin, end)
static const struct CMUnitTest tests[] = {
    CASE(test_classes_say_whose_it_is),        CASE(test_the_older_rule_counts_and_rules_before_defaults),
    CASE(test_a_path_stays_one_word),          CASE(test_nothing_is_served_without_its_middleware),
    CASE(test_servers_change_without_a_start), CASE(test_addresses_and_ports_of_nodes),
    CASE(test_only_usable_certificates_pass),
};
UNIT_MAIN(tests)
