/* From objects to what haproxy is told. What it makes of that, e2e/tests/ingress/ingress.sh sees. */
#include "world.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "quarantine/quarantine.h"
#include "codec/json.h"
#include "ingress/certificate.h"
#include "ingress/filter/filter.h"
#include "ingress/mirror.h"
#include "ingress/path.h"

#include <sodium.h>

/* As the first node does after a plan. A plan that follows its own record must not change haproxy or the
 * record. */
static void record(void)
{
    char before[FINGERPRINT_MAX], after[FINGERPRINT_MAX];
    json_auto_t *data = ingress_claims_print(&plan.claims);
    haproxy_config_digest(before, &(struct haproxy_setup){.plan = &plan});
    put(INGRESS_RECORDS, json_pack("{s{ss ss} sO}", "metadata", "namespace", INGRESS_RECORD_NAMESPACE, "name",
                                   INGRESS_RECORD_NAME, "data", data));
    haproxy_config_digest(after, &(struct haproxy_setup){.plan = &plan});
    json_auto_t *again = ingress_claims_print(&plan.claims);
    assert_string_equal(before, after);
    assert_true(json_equal(data, again));
}

static void put_slice(const char *family, const char *endpoints)
{
    put(INGRESS_SLICES,
        jq("{'metadata':{'namespace':'n','name':'%s','labels':{'" INGRESS_SLICE_LABEL "':'web'}},"
           "'addressType':'%s','ports':[{'name':'http','port':8080}],'endpoints':[%s]}",
           family, family, endpoints));
}

static void assert_routes(const char *wanted)
{
    json_auto_t *files = haproxy_config_files(&(struct haproxy_setup){.plan = &plan}, "admin");
    buf_auto struct buf text = BUF_INIT;
    for (const char *line = json_str(files, "routes.map"); *line; line = strchr(line, '\n') + 1) {
        const char *number = strchr(strchr(line, ' '), ':');
        buf_printf(&text, "%.*s\n", (int)(number - line), line);
    }
    assert_string_equal(buf_str(&text), wanted);
}

static const char *owner_of(const char *route)
{
    return json_str_or_empty(plan.routes, route, "ingress");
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
    assert_string_equal(first_fault("message"), "h/ is already routed by Ingress n/b");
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
                          "'del server n_web_80_http/old',"
                          "'add server n_web_80_http.grpc/fd00::1_8080 [fd00::1]:8080 proto h2 pool-max-conn "
                          "-1 pool-purge-delay 5s',"
                          "'enable server n_web_80_http.grpc/fd00::1_8080']");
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
    json_auto_t *vips = jq("['192.0.2.100']");
    world.virtual_ips = vips;
    json_auto_t *floating = ingress_addresses(&world, &first);
    world.virtual_ips = NULL;
    assert_json(floating, "[{'ip':'192.0.2.100'}]");
    put(INGRESS_SERVICES, jq("{'metadata':{'namespace':'n','name':'lb'},'spec':{'ports':[{'port':80}]},"
                             "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.2'}]}}}"));
    put(INGRESS_PODS,
        jq("{'metadata':{'namespace':'n','name':'p'},'spec':{'containers':[{'ports':[{'hostPort':443}]}]}}"));
    mem_auto char *service = ingress_port_taker(&world, "b", 80), *pod = ingress_port_taker(&world, "b", 443);
    assert_string_equal(service, "Service n/lb");
    assert_string_equal(pod, "pod n/p");
    assert_null(ingress_port_taker(&world, "c", 80));

    /* Its owner has added a port, which the nodes' load balancer has not granted. */
    put(INGRESS_SERVICES,
        jq("{'metadata':{'namespace':'n','name':'lb'},'spec':{'ports':[{'port':80},{'port':443}]},"
           "'status':{'conditions':[{'type':'" NETWORK_BALANCED "','status':'True'}],'loadBalancer':{"
           "'ingress':[{'ip':'192.0.2.2','ports':[{'port':443}]},{'ip':'192.0.2.3'}]}}}"));
    assert_null(ingress_port_taker(&world, "c", 80));
    mem_auto char *granted = ingress_port_taker(&world, "c", 443);
    assert_string_equal(granted, "Service n/lb");
}

static char *certificate_of(const char *chain, const char *key, struct err *err)
{
    char a[32768], b[2048];
    sodium_bin2base64(a, sizeof(a), (const uint8_t *)chain, strlen(chain), sodium_base64_VARIANT_ORIGINAL);
    sodium_bin2base64(b, sizeof(b), (const uint8_t *)key, strlen(key), sodium_base64_VARIANT_ORIGINAL);
    json_auto_t *secret = jq("{'data':{'tls.crt':'%s','tls.key':'%s'}}", a, b);
    json_auto_t *names = json_array();
    return ingress_certificate_of(secret, names, err);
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

static void test_a_chain_is_bounded(void **state)
{
    struct err err;
    buf_auto struct buf chain = BUF_INIT;
    (void)state;
    mem_auto char *one = ingress_certificate_default(&err);
    for (int i = 0; i < INGRESS_CHAIN_MAX; i++)
        buf_puts(&chain, one);
    mem_auto char *longest = certificate_of(chain.data, one, &err);
    assert_int_equal(ingress_certificate_count(longest), INGRESS_CHAIN_MAX);
    buf_puts(&chain, one);
    assert_null(certificate_of(chain.data, one, &err));
    assert_non_null(strstr(err.message, "more than 16 certificates"));
}

static void test_paths_have_one_normal_and_one_folded_form(void **state)
{
    static const char *const cases[][3] = {
        {"", "/", "/"},
        {"/%41dmin//./x/.", "/Admin/x/", "/admin/x/"},
        {"/a%2fb\\c", "/a%5Cb%5Cc", "/a/b/c"},
        {"/a;x=1/.;y/b@%c3%a9", "/a%3Bx%3D1/.%3By/b%40%C3%A9", "/a/b%40%c3%a9"},
        {"/.well-known/100%", "/.well-known/100%25", "/.well-known/100%25"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        buf_auto struct buf normal = BUF_INIT;
        ingress_path_put_normal(&normal, cases[i][0], strlen(cases[i][0]));
        mem_auto char *folded = ingress_path_folded(normal.data);
        assert_string_equal(normal.data, cases[i][1]);
        assert_string_equal(folded, cases[i][2]);
    }
}

static void test_access_control_of_other_controllers_closes_the_route(void **state)
{
    static const char *const annotations[] = {
        NGINX "auth-type':'basic'",
        NGINX "auth-url':'http://login'",
        NGINX "auth-tls-secret':'n/ca'",
        NGINX "whitelist-source-range':'office'",
        NGINX "server-snippet':'add_header A b; deny all;'",
        NGINX "whitelist-source-range':'10.0.0.1','haproxy.org/allow-list':'10.0.0.2'",
        "'ingress.kubernetes.io/auth-type':'basic'",
        "'traefik.frontend.auth.basic':'ann:x'",
        "'traefik.ingress.kubernetes.io/router.tls.options':'mutual@file'",
        "'traefik.ingress.kubernetes.io/router.entrypoints':'internal'",
        "'nginx.org/basic-auth-secret':'s'",
        "'nginx.com/jwt-key':'s'",
        "'haproxy.org/client-ca':'s'",
        "'haproxy-ingress.github.io/oauth':'oauth2_proxy'",
        "'konghq.com/plugins':'key'",
        "'alb.ingress.kubernetes.io/auth-type':'oidc'",
        "'ingress.pomerium.io/allowed_users':'[ann]'",
    };
    (void)state;
    for (size_t i = 0; i < sizeof(annotations) / sizeof(*annotations); i++) {
        put_ingress("a", 2020, annotations[i], RULE("/a", WEB));
        if (count_faults("n/a", "Refused") != 1)
            fail_msg("%s", annotations[i]);
        assert_routes("https:h/a/ unavailable\nhttp:h/a/ unavailable\n");
    }
    put_ingress("a", 2020, NGINX "auth-type':'basic'", RULE("/admin(/|$)(.*)", WEB));
    assert_string_equal(backend_of("http:h/admin"), INGRESS_UNAVAILABLE);
    put_ingress("a", 2020, "", RULE("/a", WEB));
    put(INGRESS_SERVICES,
        jq("{'metadata':{'namespace':'n','name':'web','annotations':{'konghq.com/plugins':'key'}},"
           "'spec':{'ports':[{'port':80}]}}"));
    assert_routes("https:h/a/ unavailable\nhttp:h/a/ unavailable\n");
    assert_int_equal(count_faults("n/a", "Refused"), 1);
}

#define TO_HTTPS "a redirect"

static const char *target_of(const char *route)
{
    const json_t *first = json_array_get(json_at(plan.backends, backend_of(route), "filters"), 0);
    return ingress_filter_type(first) == FILTER_SCHEME ? TO_HTTPS : backend_of(route);
}

static void test_other_annotations_leave_the_route_open(void **state)
{
    static const struct {
        const char *annotation, *backend;
        size_t events;
    } cases[] = {
        {NGINX "whitelist-source-range':'0.0.0.0/0,::/0'", "n_web_80_http", 0},
        {NGINX "enable-global-auth':'false'", "n_web_80_http", 0},
        {NGINX "ssl-redirect':'false'", "n_web_80_http", 0},
        {"'example.com/auth':'x','kubernetes.io/ingress.class':''", "n_web_80_http", 0},
        {NGINX "proxy-buffering':'on'", "n_web_80_http", 1},
        {NGINX "limit-whitelist':'10.0.0.0/8'", "n_web_80_http", 1},
        {NGINX "server-snippet':'add_header A \\\"b; deny\\\";\\n# x\\n'", "n_web_80_http", 1},
        {NGINX "backend-protocol':'GRPC'", "n_web_80_h2c", 0},
        {NGINX "force-ssl-redirect':'true'", TO_HTTPS, 0},
        {"'katena.io/ssl-redirect':'True'", TO_HTTPS, 0},
        {"'konghq.com/protocols':'https'", TO_HTTPS, 0},
        {"'traefik.ingress.kubernetes.io/redirect-entry-point':'https'", TO_HTTPS, 0},
        {"'kubernetes.io/ingress.allow-http':'false'", "", 0},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_ingress("a", 2020, cases[i].annotation, RULE("/", WEB));
        if (strcmp(target_of("http:h/"), cases[i].backend) != 0 ||
            json_array_size(plan.faults) != cases[i].events)
            fail_msg("%s", cases[i].annotation);
        assert_json(plan.carried, "{'n/a':true}");
    }
}

static void test_another_namespace_shares_a_host_but_not_a_path(void **state)
{
    static const char *const same[][2] = {{"Exact", "/a"},
                                          {"Exact", "/a/"},
                                          {"Prefix", "/%61/"},
                                          {"Prefix", "/A"},
                                          {"ImplementationSpecific", "//a;x"}};
    (void)state;
    put_ingress("a", 2020, "", RULE("/a", WEB));
    for (size_t i = 0; i < sizeof(same) / sizeof(*same); i++) {
        mem_auto char *spec =
            mem_printf("'rules':[{'host':'h','http':{'paths':[{'pathType':'%s','path':'%s'}]}}]", same[i][0],
                       same[i][1]);
        put_in("m", "b", 2021, "", spec);
        assert_routes("https:h/a/ n_web_80_http\nhttp:h/a/ n_web_80_http\n");
        assert_int_equal(count_faults("m/b", "Conflict"), 1);
    }
    put_in("m", "b", 2021, "", RULE("/b", WEB));
    assert_string_equal(json_str(plan.routes, "http:h/b/", "ingress"), "m/b");
    assert_int_equal(count_faults("m/b", "SharedHost") + count_faults("n/a", "SharedHost"), 2);
    world.exclusive_hosts = true;
    put_in("m", "c", 2022, "", "'defaultBackend':" WEB);
    assert_routes("https:h/a/ n_web_80_http\nhttps:h/ not-found\nhttps:/ unavailable\n"
                  "http:h/a/ n_web_80_http\nhttp:h/ not-found\nhttp:/ unavailable\n");
    assert_int_equal(count_faults("m/b", "Conflict"), 1);
}

static void test_the_older_certificate_stays(void **state)
{
    (void)state;
    put_secret("n", "c", 10, "'a.test','*.b.test'");
    put_secret("m", "c", 10, "'a.test','*.test','x.b.test','own.example'");
    put_ingress("a", 2020, "", "'tls':[{'secretName':'c'}]");
    put_in("m", "b", 2021, "", "'tls':[{'secretName':'c'}]");
    json_auto_t *files = haproxy_config_files(&(struct haproxy_setup){.plan = &plan}, "admin");
    assert_string_equal(json_str(files, "certificates.list"),
                        "default.pem !*\n0.pem a.test *.b.test\n1.pem *.test !a.test\n1.pem own.example\n");
    assert_int_equal(count_faults("m/b", "Conflict"), 2);
}

static void test_an_edit_takes_no_path_or_default_backend(void **state)
{
    (void)state;
    put_in("m", "old", 2019, "", RULE("/m", WEB));
    put_ingress("a", 2020, "", "'defaultBackend':" WEB "," RULE("/a", WEB));
    record();
    put_in("m", "old", 2019, "", "'defaultBackend':" WEB "," RULE("/a", WEB));
    record();
    assert_routes("https:h/a/ n_web_80_http\nhttps:h/ n_web_80_http\nhttps:/ n_web_80_http\n"
                  "http:h/a/ n_web_80_http\nhttp:h/ n_web_80_http\nhttp:/ n_web_80_http\n");
    assert_int_equal(count_faults("m/old", "Conflict"), 1);

    put_ingress("b", 2021, "", RULE("/a", WEB));
    put_ingress("a", 2020, "", "");
    assert_string_equal(owner_of("http:h/a/"), "n/b");
    put_ingress("b", 2021, "", "");
    assert_string_equal(owner_of("http:h/a/"), "m/old");
    assert_string_equal(owner_of("http:/"), "m/old");
}

static void test_a_name_takes_no_exclusive_host(void **state)
{
    static const char *const specs[] = {"'rules':[{'host':'a.test'}]", "'rules':[{'host':'*.test'}]",
                                        "'rules':[{'host':'x.b.example'}]"};
    (void)state;
    put_ingress("a", 2020, "", "'rules':[{'host':'a.test'},{'host':'*.b.example'}]");
    record();
    for (size_t i = 0; i < sizeof(specs) / sizeof(*specs); i++) {
        world.exclusive_hosts = false;
        put_in("m", "a", 2020, "", specs[i]);
        record();
        world.exclusive_hosts = true;
        put_in("m", "a", 2020, "", specs[i]);
        assert_json(plan.claims.of[CLAIM_HOST], "{'a.test':'n/a','*.b.example':'n/a'}");
        assert_int_equal(count_faults("m/a", "Conflict"), 1);
    }
}

static void test_an_edited_secret_takes_no_certificate(void **state)
{
    (void)state;
    put_secret("m", "c", 10, "'own.example'");
    put_secret("n", "c", 10, "'a.test','*.b.test'");
    put_in("m", "old", 2019, "", "'tls':[{'secretName':'c'}]");
    put_ingress("a", 2020, "", "'tls':[{'secretName':'c'}]");
    record();
    put_secret("m", "c", 10, "'a.test','*.test','x.b.test','*.b.test'");
    record();
    assert_certificates("0.pem *.test !a.test\n1.pem a.test *.b.test\n");
    assert_int_equal(count_faults("m/old", "Conflict"), 3);

    put(INGRESS_SECRETS, jq("{'metadata':{'namespace':'n','name':'c'},'fault':'broken'}"));
    record();
    assert_certificates("0.pem *.test !a.test\n");
    put_ingress("a", 2020, "", "");
    assert_certificates("0.pem a.test *.test x.b.test *.b.test\n");
}

static void test_a_full_record_has_room_for_a_small_namespace(void **state)
{
    struct ingress_claims all, recorded;
    (void)state;
    ingress_claims_parse(&all, NULL);
    for (int i = 0; i < 1000; i++) {
        mem_auto char *path = mem_printf("h/%01000d", i);
        json_set_str(all.of[CLAIM_PATH], path, "m/large");
    }
    json_set_str(all.of[CLAIM_PATH], "z/z", "n/a");
    json_auto_t *data = ingress_claims_print(&all);
    ingress_claims_parse(&recorded, data);
    assert_in_range(strlen(json_str(data, "paths")), INGRESS_RECORD_BYTES / 4, INGRESS_RECORD_BYTES);
    assert_string_equal(json_str_or_empty(recorded.of[CLAIM_PATH], "z/z"), "n/a");
    ingress_claims_free(&all);
    ingress_claims_free(&recorded);
}

#define EXACT_ADMIN "'rules':[{'host':'h','http':{'paths':[{'path':'/admin','pathType':'Exact'}]}}]"

static void test_a_guarded_path_that_another_namespace_has_stays_closed(void **state)
{
    (void)state;
    put_in("m", "old", 2019, "", EXACT_ADMIN);
    put_ingress("a", 2020, "", RULE("/", WEB));
    put_ingress("b", 2020, NGINX "auth-type':'basic'", RULE("/admin", WEB));
    assert_string_equal(backend_of("http:h/admin/"), INGRESS_UNAVAILABLE);
    assert_string_equal(owner_of("http:h/admin/?"), "m/old");

    put_in("m", "old", 2019, "", RULE("/admin", WEB));
    put_ingress("b", 2020, NGINX "auth-type':'basic'", EXACT_ADMIN);
    assert_string_equal(owner_of("http:h/admin/?"), "");
}

/* An array of `count` items, each with its number between two texts. */
static json_t *many(int count, const char *before, const char *behind)
{
    json_t *items = json_array();
    for (int i = 0; i < count; i++)
        json_array_append_new(items, jq("%s%d%s", before, i + 1, behind));
    return items;
}

static void put_large(const char *namespace, const char *member, json_t *items)
{
    put(INGRESS_INGRESSES, json_pack("{s{ss ss ss} s{so}}", "metadata", "namespace", namespace, "name",
                                     "large", "creationTimestamp", "2019", "spec", member, items));
}

static void test_a_secret_is_there_once(void **state)
{
    (void)state;
    put_secret("n", "c", 100000, "'a.test'");
    put_large("n", "tls", many(2000, "{'secretName':'c','hosts':['h", "']}"));
    put_ingress("a", 2020, "", "'tls':[{'secretName':'c'},{'secretName':'c'}]");
    assert_int_equal(json_object_size(plan.certificates), 1);
    assert_int_equal(json_object_size(json_at(plan.certificates, "n/c", "hosts")), 2001);
    assert_json(plan.faults, "[]");
}

static void test_an_ingress_that_is_too_large_fails_alone(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", RULE("/", WEB));
    put(INGRESS_SERVICES, json_pack("{s{ss ss} s{so}}", "metadata", "namespace", "n", "name", "wide", "spec",
                                    "ports", many(100, "{'port':", "}")));
    put(INGRESS_SLICES, json_pack("{s{ss ss s{ss}} s[{si}] so}", "metadata", "namespace", "n", "name", "wide",
                                  "labels", INGRESS_SLICE_LABEL, "wide", "ports", "port", 80, "endpoints",
                                  many(100, "{'addresses':['10.0.0.", "']}")));
    put_large("n", "rules",
              many(100, "{'host':'w','http':{'paths':[{'backend':{'service':{'name':'wide','port':{'number':",
                   "}}}}]}}"));
    assert_json(plan.carried, "{'n/large':false,'n/a':true}");
    assert_int_equal(count_faults("n/large", "TooLarge"), 1);
    assert_int_equal(json_object_size(plan.backends), 1);
    assert_string_equal(backend_of("http:w/"), INGRESS_UNAVAILABLE);

    put_large("n", "rules", many(20000, "{'host':'h", "'}"));
    assert_json(plan.carried, "{'n/large':false,'n/a':true}");
}

/* Rules of two namespaces that would get requests for h1.test, and one that would not. */
static void put_wider_rules(void)
{
    static const char *const hosts[] = {"h1.test", "*.test", "", "other.example"};
    for (size_t i = 0; i < sizeof(hosts) / sizeof(*hosts); i++) {
        for (char namespace[] = "m"; *namespace <= 'n'; ++*namespace) {
            mem_auto char *name = mem_printf("w%zu", i);
            mem_auto char *spec =
                mem_printf("'rules':[{'host':'%s','http':{'paths':[{'path':'/%s','backend':" WEB "}]}}]",
                           hosts[i], namespace);
            put_in(namespace, name, 2020, "", spec);
        }
    }
    put(INGRESS_SERVICES, jq("{'metadata':{'namespace':'m','name':'web'},'spec':{'ports':[{'port':80}]}}"));
}

static void assert_only_own_wider_rules_closed(void)
{
    assert_string_equal(backend_of("http:h1.test/n"), INGRESS_UNAVAILABLE);
    assert_string_equal(backend_of("https:*.test/n"), INGRESS_UNAVAILABLE);
    assert_string_equal(backend_of("http:/n"), INGRESS_UNAVAILABLE);
    assert_string_equal(backend_of("http:other.example/n"), "n_web_80_http");
    assert_string_equal(backend_of("http:h1.test/m"), "m_web_80_http");
    assert_string_equal(backend_of("https:*.test/m"), "m_web_80_http");
    assert_string_equal(backend_of("http:/m"), "m_web_80_http");
    assert_int_equal(json_object_size(plan.routes), 16);
}

static void test_an_ingress_far_over_the_limit_closes_its_hosts(void **state)
{
    (void)state;
    put_wider_rules();
    put_large("n", "rules", many(20000, "{'host':'h", ".test'}"));
    assert_only_own_wider_rules_closed();
}

static void test_a_quarantined_ingress_closes_its_hosts_and_keeps_its_claims(void **state)
{
    static const char list[] = "[{\"component\":\"ingress controller\",\"group\":\"networking.k8s.io\","
                               "\"resource\":\"ingresses\",\"key\":\"n/admin\"}]";
    static const char spec[] = "'rules':[{'host':'h1.test','http':{'paths':[{'path':'/n/admin'}]}}]";
    char dir[] = "/tmp/katena-test-XXXXXX";
    struct err err;
    (void)state;
    put_wider_rules();
    put_ingress("admin", 2020, "", spec);
    record();
    assert_non_null(mkdtemp(dir));
    mem_auto char *path = mem_printf("%s/quarantine.json", dir);
    assert_int_equal(file_replace(path, list, strlen(list), &err), 0);
    quarantine_open(dir);
    put_in("m", "old", 2019, "", spec);
    quarantine_close();
    tree_remove(dir);
    assert_only_own_wider_rules_closed();
    assert_string_equal(json_str_or_empty(plan.claims.of[CLAIM_PATH], "h1.test/n/admin"), "n/admin");
}

static const json_t *note_reading(void *arg, const json_t *secret)
{
    json_object_set_new(arg, kube_name(secret), json_true());
    return secret;
}

/* Each with an Ingress of its own, and small enough for the limit on memory. */
static void put_secrets(int count, const char *member, int certificates)
{
    buf_auto struct buf text = BUF_INIT;
    while (certificates--)
        buf_puts(&text, "-----BEGIN CERTIFICATE-----");
    for (int i = 0; i < count; i++) {
        mem_auto char *key = mem_printf("m/s%d", i);
        json_object_set_new(world.objects[INGRESS_SECRETS], key,
                            jq("{'metadata':{'namespace':'m','name':'s%d'},'%s':'%s','names':['h%d']}", i,
                               member, text.data, i));
        json_object_set_new(
            world.objects[INGRESS_INGRESSES], key,
            jq("{'metadata':{'namespace':'m','name':'s%d'},'spec':{'tls':[{'secretName':'s%d'}]}}", i, i));
    }
    put_ingress("a", 2020, "", RULE("/", WEB));
    assert_true(json_bool_at(plan.carried, "n/a"));
}

static void test_the_time_to_load_secrets_is_bounded(void **state)
{
    json_auto_t *read = json_object();
    (void)state;
    put_secrets(1200, "pem", 1);
    assert_in_range(json_object_size(plan.certificates), 900, 1024);
    put_secrets(1200, "pem", INGRESS_CHAIN_MAX);
    assert_in_range(json_object_size(plan.certificates), 200, 220);
    world.certificate = note_reading;
    world.arg = read;
    put_secrets(1200, "fault", 1);
    assert_in_range(json_object_size(read), 200, 220);
}

static void test_many_large_namespaces_leave_room_for_a_small_one(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", RULE("/", WEB));
    for (char name[] = "a"; *name <= 'd'; ++*name) {
        put_secret(name, "c", 4 << 20, "'a.test'");
        put_large(name, "tls", jq("[{'secretName':'c','hosts':['%s']}]", name));
        assert_int_equal(json_bool_at(plan.carried, "a/large"), *name < 'd');
        assert_true(json_bool_at(plan.carried, "n/a"));
    }
}

static const struct CMUnitTest tests[] = {
    CASE(test_classes_say_whose_it_is),
    CASE(test_the_older_rule_counts_and_rules_before_defaults),
    CASE(test_a_path_stays_one_word),
    CASE(test_nothing_is_served_without_its_middleware),
    CASE(test_servers_change_without_a_start),
    CASE(test_addresses_and_ports_of_nodes),
    CASE(test_only_usable_certificates_pass),
    CASE(test_paths_have_one_normal_and_one_folded_form),
    CASE(test_access_control_of_other_controllers_closes_the_route),
    CASE(test_other_annotations_leave_the_route_open),
    CASE(test_another_namespace_shares_a_host_but_not_a_path),
    CASE(test_the_older_certificate_stays),
    CASE(test_a_chain_is_bounded),
    CASE(test_an_edit_takes_no_path_or_default_backend),
    CASE(test_a_name_takes_no_exclusive_host),
    CASE(test_an_edited_secret_takes_no_certificate),
    CASE(test_a_full_record_has_room_for_a_small_namespace),
    CASE(test_a_guarded_path_that_another_namespace_has_stays_closed),
    CASE(test_an_ingress_far_over_the_limit_closes_its_hosts),
    CASE(test_a_quarantined_ingress_closes_its_hosts_and_keeps_its_claims),
    CASE(test_the_time_to_load_secrets_is_bounded),
    CASE(test_a_secret_is_there_once),
    CASE(test_an_ingress_that_is_too_large_fails_alone),
    CASE(test_many_large_namespaces_leave_room_for_a_small_one),
};
UNIT_MAIN(tests)
