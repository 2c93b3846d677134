/* IngressRoutes in the plan: what is blocked, and what namespaces can do to each other.
 * e2e/clients/traefik.py compares the meaning of rules with Traefik. */
#include "world.h"

#include "ingress/blocked.h"
#include "ingress/filter/filter.h"
#include "ingress/traefik/rule.h"

#define TO_WEB "'services':[{'name':'web','port':80}]"
#define ROUTE(match, more) "'routes':[{'match':'" match "'," more "}]"
#define OFFICE "'middlewares':[{'name':'office'}],"
#define PASS "'tls':{'passthrough':true}," ROUTE("HostSNI(`h`)", TO_WEB)

static void put_object(enum ingress_kind kind, const char *namespace, const char *name, const char *spec)
{
    put(kind, jq("{'metadata':{'namespace':'%s','name':'%s'},'spec':{%s}}", namespace, name, spec));
}

static int prepare(void **state)
{
    static const char *const namespaces[] = {"n", "o", "kube-system"};
    begin(state);
    for (size_t i = 0; i < sizeof(namespaces) / sizeof(*namespaces); i++) {
        put_object(INGRESS_SERVICES, namespaces[i], "web",
                   "'ports':[{'port':80},{'name':'other','port':81}]");
        put_object(INGRESS_MIDDLEWARES, namespaces[i], "office",
                   "'ipAllowList':{'sourceRange':['10.0.0.0/8']}");
    }
    return 0;
}

/* The places of its alternatives, each with a plus for each further test; "!" first if it is not served. */
static void assert_rule(const char *rule, const char *wanted)
{
    buf_auto struct buf text = BUF_INIT;
    int64_t cost = 0;
    struct err err;
    json_auto_t *all = traefik_rule_parse(rule, (struct traefik_syntax){false, false}, &cost, &err);
    buf_puts(&text, err.code ? "!" : "");
    for (size_t i = 0; i < json_array_size(all); i++) {
        mem_auto char *place = traefik_rule_take_place(json_array_get(all, i));
        buf_printf(&text, "%s%s%.*s", i ? " " : "", place, (int)json_array_size(json_array_get(all, i)),
                   "+++");
    }
    assert_string_equal(buf_str(&text), wanted);
}

static void test_hosts_and_paths_of_a_rule_become_routes(void **state)
{
    (void)state;
    assert_rule("(Host(`a`) || host(\"B\")) && /* c */ PathPrefix(`/x`,)\n", "a/x b/x");
    assert_rule("Host(`a`) || Host(`*.b`) && Path(`/x`)", "a/ *.b/x/?");
    assert_rule("!(!Host(`a`) || PathPrefix(`/x`))", "a/+");
    assert_rule("PathPrefix(`/x/`) || PathPrefix(`/.`)", "/x/+ /.");
    assert_rule("PathRegexp(`^/apis?`) || PathRegexp(`^/a|b`)", "/api+ /+");
    assert_rule("Host(`a`) && !Header(`Host`, `b`)", "!a/");
    assert_rule("Host(`a`, `b`)", "!a/ b/");
    assert_rule("Host(`a b`)", "!");
    assert_rule("Host(\"a\\", "!");
    assert_rule("", "!");
}

static void test_a_rule_that_expands_too_far_is_blocked(void **state)
{
    buf_auto struct buf wide = BUF_INIT, deep = BUF_INIT;
    (void)state;
    for (int i = 0; i < 100; i++) {
        buf_puts(&wide, " && (Method(`A`) || Method(`B`))");
        buf_putc(&deep, '(');
    }
    assert_rule(deep.data, "!/");
    mem_auto char *spec = mem_printf(ROUTE("Host(`h`)%s", TO_WEB), wide.data);
    put_ingress("open", 2020, "", RULE("/", WEB));
    put_in("o", "open", 2020, "", RULE("/o", WEB));
    put_object(INGRESS_ROUTES, "n", "a", spec);
    assert_int_equal(json_array_size(plan.conditions), 2 * TRAEFIK_ALTERNATIVES_MAX);
    assert_string_equal(json_str(json_array_get(plan.conditions, 0), "backend"), INGRESS_UNAVAILABLE);
    put_object(INGRESS_ROUTES, "n", "b", spec);
    put_object(INGRESS_ROUTES, "n", "c", spec);
    assert_int_equal(count_faults("n/c:IngressRoute", "TooLarge"), 1);
    assert_string_equal(backend_of("http:h/"), INGRESS_UNAVAILABLE);
    assert_string_equal(backend_of("http:h/o/"), "o_web_80_http");
}

static void test_common_routes_need_only_the_map(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", RULE("/", WEB));
    put_object(INGRESS_ROUTES, "n", "a", ROUTE("Host(`h`) && PathPrefix(`/admin`)", OFFICE TO_WEB));
    assert_true(json_bool_at(plan.routes, "https:h/admin", "guarded"));
    assert_false(ingress_plan_has_ranks(&plan));
    assert_json(plan.faults, "[]");
}

static void test_what_is_not_supported_is_blocked(void **state)
{
    static const char *const specs[] = {
        ROUTE("Host(`h`)", "'guard':true," TO_WEB),
        ROUTE("Host(`h`)", "'middlewares':{'name':'office'}," TO_WEB),
        ROUTE("Host(`h`)", "'middlewares':['office']," TO_WEB),
        ROUTE("Host(`h`)", "'middlewares':[{'name':'office','namespace':'o'}]," TO_WEB),
        ROUTE("Host(`h`)", "'priority':'9'," TO_WEB),
        ROUTE("Host(`h`)", "'services':[{" OFFICE "'name':'web','port':80}]"),
        ROUTE("Host(`h`)", "'services':[{'name':'web','namespace':'o','port':80}]"),
        ROUTE("Host(`h`)", "'services':[{'name':'web'}]"),
        ROUTE("Host(`h`)", "'services':[{'name':'loop','kind':'TraefikService'}]"),
        ROUTE("Host(`h`)", "'services':[{'name':'api@internal','kind':'TraefikService'}]"),
        ROUTE("Host(`h`)", "'services':[]"),
        "'tls':{'options':{'name':'gone'}}," ROUTE("Host(`h`)", TO_WEB),
        ROUTE("Host(`h`)", "'middlewares':[{'name':'foreign'}]," TO_WEB),
        ROUTE("Host(`h`)", "'services':[{'name':'web','port':80,'scheme':'https'}]"),
        ROUTE("Host(`h`)", "'services':[{'name':'web','port':80,'serversTransport':'gone'}]"),
        "'tls':{'options':'mutual'}," ROUTE("Host(`h`)", TO_WEB),
    };
    (void)state;
    put_object(INGRESS_MIDDLEWARES, "n", "foreign",
               "'chain':{'middlewares':[{'name':'office','namespace':'o'}]}");
    put_object(INGRESS_TRAEFIK_SERVICES, "n", "loop",
               "'weighted':{'services':[{'name':'loop','kind':'TraefikService'}]}");
    for (size_t i = 0; i < sizeof(specs) / sizeof(*specs); i++) {
        put_object(INGRESS_ROUTES, "n", "a", specs[i]);
        if (strcmp(backend_of("https:h/"), INGRESS_UNAVAILABLE) != 0 ||
            !count_faults("n/a:IngressRoute", "Refused"))
            fail_msg("%s", specs[i]);
    }
}

static void test_other_namespaces_can_be_allowed_as_in_k3s(void **state)
{
    (void)state;
    put_object(INGRESS_TRAEFIK_CONFIG, "kube-system", "traefik",
               "'valuesContent':'providers: {kubernetesCRD: {allowCrossNamespace: true}}'");
    put_object(INGRESS_ROUTES, "n", "a",
               ROUTE("Host(`h`)", "'services':[{'name':'web','namespace':'o','port':'other'}]"));
    assert_string_equal(backend_of("http:h/"), "o_web_81_http");
    put_object(INGRESS_ROUTES, "n", "a",
               ROUTE("Host(`h`)",
                     "'services':[{'name':'noop@internal','namespace':'a b','kind':'TraefikService'}]"));
    assert_string_equal(backend_of("http:h/"), "n__0_http");
}

static bool is_served_by_transport(const char *name)
{
    mem_auto char *spec = mem_printf(
        ROUTE("Host(`h`)", "'services':[{'name':'web','port':80,'scheme':'https','serversTransport':'%s'}]"),
        name);
    put_object(INGRESS_ROUTES, "n", "a", spec);
    return strcmp(backend_of("http:h/"), INGRESS_UNAVAILABLE) != 0;
}

static void test_a_transport_that_cannot_be_honoured_blocks(void **state)
{
    static const char *const specs[] = {
        "",
        "'serverName':'a'",
        "'rootCAsSecrets':['ca']",
        "'serverName':'a','rootCAs':[{'configMap':'ca'}]",
        "'serverName':'a','rootCAs':[{'secret':'gone'}]",
        "'serverName':'a) verify none','rootCAsSecrets':['ca']",
        "'serverName':'a','rootCAsSecrets':['ca'],'peerCertURI':'spiffe://a'",
        "'insecureSkipVerify':true,'certificatesSecrets':['ca']",
    };
    (void)state;
    put_secret("n", "ca", 10, "");
    for (size_t i = 0; i < sizeof(specs) / sizeof(*specs); i++) {
        put_object(INGRESS_TRANSPORTS, "n", "t", specs[i]);
        if (is_served_by_transport("t"))
            fail_msg("%s", specs[i]);
    }
    put_object(INGRESS_TRANSPORTS, "n", "t", "'serverName':'a','rootCAsSecrets':['ca']");
    assert_true(is_served_by_transport("t"));
}

static void test_a_service_without_weight_needs_no_transport(void **state)
{
    (void)state;
    put_object(INGRESS_ROUTES, "n", "a",
               ROUTE("Host(`h`)", "'services':[{'name':'web','port':80},"
                                  "{'name':'web','port':80,'scheme':'https','weight':0}]"));
    assert_string_equal(backend_of("http:h/"), "n_web_80_http");
}

static void test_the_chart_allows_other_transports(void **state)
{
    (void)state;
    put_secret("kube-system", "ca", 10, "");
    put_object(INGRESS_TRANSPORTS, "kube-system", "t", "'serverName':'a','rootCAsSecrets':['ca']");
    assert_false(is_served_by_transport("kube-system-t@kubernetescrd"));
    assert_false(is_served_by_transport("default@internal"));
    put_object(INGRESS_TRAEFIK_CONFIG, "kube-system", "traefik",
               "'valuesContent':'additionalArguments: [--providers.kubernetescrd.allowCrossNamespace, "
               "--serversTransport.insecureSkipVerify=true]'");
    assert_true(is_served_by_transport("kube-system-t@kubernetescrd"));
    assert_true(is_served_by_transport("default@internal"));
    put_object(INGRESS_TRANSPORTS, "kube", "system-t", "'insecureSkipVerify':true");
    assert_false(is_served_by_transport("kube-system-t@kubernetescrd"));
}

static void put_serving_node(void)
{
    put(INGRESS_NODES, jq("{'metadata':{'name':'s','annotations':{'" NETWORK_INGRESS_PORTS "':'80,443'}}}"));
}

static void assert_blocked(const char *wanted)
{
    json_auto_t *subjects = ingress_find_blocked(&plan, &world), *text = ingress_blocked_print(subjects);
    assert_string_equal(json_or_empty_(text), wanted);
}

static void test_whatever_loses_requests_is_listed_as_blocked(void **state)
{
    (void)state;
    put_object(INGRESS_ROUTES, "n", "a", ROUTE("Host(`g`)", TO_WEB));
    assert_blocked("n/a:IngressRoute\n");
    put_serving_node();
    put_ingress("a", 2020, "", RULE("/", WEB));
    put_ingress("same-namespace", 2021, "", RULE("/", WEB));
    put_ingress("no-address", 2021, NGINX "auth-url':'?'", RULE("/closed", WEB));
    assert_blocked("");
    put_in("o", "second", 2021, "", RULE("/", WEB));
    put_ingress("pattern", 2021, NGINX "use-regex':'true'", RULE("/v[0-9]+", WEB));
    put_object(INGRESS_TCP_ROUTES, "n", "partly",
               "'entryPoints':['websecure','absent'],'tls':{}," ROUTE("HostSNI(`t`)", TO_WEB));
    assert_blocked("n/partly:IngressRouteTCP\nn/pattern\no/second\n");
    world.exclusive_hosts = true;
    put_object(INGRESS_ROUTES, "o", "a", ROUTE("Host(`g`) && Path(`/o`)", TO_WEB));
    assert_blocked("n/partly:IngressRouteTCP\nn/pattern\no/a:IngressRoute\no/second\n");
}

static void test_one_namespace_cannot_hide_the_blocked_routes_of_another(void **state)
{
    (void)state;
    put_serving_node();
    put_object(INGRESS_ROUTES, "o", "served", ROUTE("Host(`h`)", TO_WEB));
    put_object(INGRESS_ROUTES, "o", "invalid", ROUTE("Host(", TO_WEB));
    for (int i = 0; i < 300; i++) {
        mem_auto char *subject = mem_printf("n/%d:IngressRoute", i);
        json_object_set_new(plan.carried, subject, json_false());
    }
    json_auto_t *subjects = ingress_find_blocked(&plan, &world),
                *data = json_pack("{so}", INGRESS_RECORD_BLOCKED, ingress_blocked_print(subjects));
    json_auto_t *blocked = ingress_recorded_blocked(data);
    assert_int_equal(json_array_size(blocked), 11);
    assert_string_equal(json_string_value(json_array_get(blocked, 10)), "o/invalid:IngressRoute");
}

static void test_weights_multiply(void **state)
{
    (void)state;
    put_object(INGRESS_TRAEFIK_SERVICES, "n", "w",
               "'weighted':{'services':[{'name':'web','port':80,'weight':3},{'name':'web','port':81}]}");
    put_object(
        INGRESS_ROUTES, "n", "a",
        ROUTE("Host(`h`)",
              "'services':[{'name':'w','kind':'TraefikService'},{'name':'web','port':80,'scheme':'h2c'}]"));
    assert_json(json_object_get(plan.splits, backend_of("http:h/")),
                "[{'backend':'n_web_80_http','below':375000000},{'backend':'n_web_81_http','below':500000000}"
                ",{'backend':'n_web_80_h2c','below':1000000000}]");
}

static void test_a_priority_takes_nothing_from_another_namespace(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", RULE("/a", WEB));
    put_object(INGRESS_ROUTES, "o", "wide", ROUTE("Host(`h`) || PathPrefix(`/`)", "'priority':999," TO_WEB));
    put_object(INGRESS_ROUTES, "o", "same", ROUTE("Host(`h`) && PathPrefix(`/a`) && Method(`GET`)", TO_WEB));
    put_object(INGRESS_TCP_ROUTES, "o", "stream", PASS);
    assert_string_equal(backend_of("http:h/a/"), "n_web_80_http");
    assert_false(ingress_plan_has_ranks(&plan));
    assert_int_equal(count_faults("o/same:IngressRoute", "Conflict") +
                         count_faults("o/stream:IngressRouteTCP", "Conflict"),
                     2);
    put_object(INGRESS_ROUTES, "kube-system", "wide", ROUTE("PathPrefix(`/`)", "'priority':999," TO_WEB));
    assert_string_equal(backend_of("http:h/a/"), "kube-system_web_80_http");
}

static void test_a_stream_bypasses_no_restriction(void **state)
{
    (void)state;
    put_ingress("a", 2020, NGINX "ssl-passthrough':'true'", RULE("/", WEB));
    assert_json(plan.server_names, "{'h:443':'n_web_80_tcp'}");
    put_ingress("b", 2020, NGINX "whitelist-source-range':'10.0.0.0/8'", RULE("/admin", WEB));
    assert_json(plan.server_names, "{}");
    json_object_clear(world.objects[INGRESS_INGRESSES]);
    put_object(INGRESS_TCP_ROUTES, "n", "a", PASS);
    assert_json(plan.server_names, "{'h:443':'n_web_80_tcp'}");
    put_object(INGRESS_TRAEFIK_CONFIG, "kube-system", "traefik",
               "'valuesContent':'service: {loadBalancerSourceRanges: [10.0.0.0/8]}'");
    assert_json(plan.server_names, "{'h:443':'invalid'}");
}

#define AT(entry_points, host) "'entryPoints':[" entry_points "]," ROUTE("HostSNI(`" host "`)", TO_WEB)

static void put_values(const char *values)
{
    mem_auto char *spec = mem_printf("'valuesContent':'%s'", values);
    put_object(INGRESS_TRAEFIK_CONFIG, "kube-system", "traefik", spec);
}

static void test_an_entry_point_has_the_port_that_clients_would_use(void **state)
{
    static const struct {
        const char *values;
        int port; /* 0: it is refused */
    } cases[] = {
        {"ports: {my-e: {port: 8022, exposedPort: 22, expose: {default: true}}}", 22},
        {"ports: {my-e: {port: \\\"8022\\\", expose: true, protocol: tcp}}", 8022},
        {"ports: {my-e: {port: 8022, hostPort: 23}}", 23},
        {"{hostNetwork: true, ports: {my-e: {port: 8022}}}", 8022},
        {"additionalArguments: [--entryPoints.My-E.address=0.0.0.0:24/tcp]", 24},
        {"additionalArguments: [--entrypoints.my-e.address, \\\":25\\\"]", 25},
        {"env: [{name: TRAEFIK_ENTRYPOINTS_MY-E_ADDRESS, value: \\\":26\\\"}]", 26},
        {"{ports: {my-e: {port: 1, exposedPort: 27, expose: true}}, globalArguments: "
         "[--entrypoints.my-e.address=:1]}",
         27},
        {"ports: {my-e: {port: 8022}}", 0},
        {"ports: {my-e: {port: 8022, expose: {internal: true}}}", 0},
        {"ports: {my-e: {port: 8022, hostPort: 23, hostIP: 127.0.0.1}}", 0},
        {"ports: {my-e: {port: 8022, expose: true, protocol: UDP}}", 0},
        {"ports: {my-e: {port: 8022, expose: true, proxyProtocol: {insecure: true}}}", 0},
        {"ports: {a: {port: 22, expose: true}, my-e: {port: 22, expose: true}}", 0},
        {"ports: {my-e: {port: 4294967318, expose: true}}", 0},
        {"ports: {my-e: null}", 0},
        {"additionalArguments: [--entrypoints.my-e.address=127.0.0.1:24]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:24/udp]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:24 ssl]", 0},
        {"additionalArguments: [--entrypoints.my-e.asDefault]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:443]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:6444]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:7443]", 0},
        {"additionalArguments: [--entrypoints.my-e.address=:20500]", 0},
    };
    (void)state;
    put(INGRESS_NODES,
        jq("{'metadata':{'name':'s','annotations':{'" NETWORK_BALANCER "':'api=7443,peers=7444'}}}"));
    put_object(INGRESS_TCP_ROUTES, "n", "a", AT("'my-e'", "*"));
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_values(cases[i].values);
        if (cases[i].port ? !ingress_plan_is_entry_point(&plan, cases[i].port) || json_array_size(plan.faults)
                          : json_object_size(plan.sockets) || !count_faults("n/a:IngressRouteTCP", "Refused"))
            fail_msg("%s: %s", cases[i].values, first_fault("message"));
    }
}

static void test_a_route_without_entry_points_gets_the_default_ones(void **state)
{
    (void)state;
    put_object(INGRESS_TCP_ROUTES, "n", "a", PASS);
    put_values("ports: {a: {port: 1, expose: true}, b: {port: 2}, metrics: {port: 3, expose: true}}");
    assert_json(plan.server_names, "{'h:443':'n_web_80_tcp','h:1':'n_web_80_tcp'}");
    put_values("ports: {a: {port: 1, expose: true}, b: {port: 2, expose: true, asDefault: true}}");
    assert_json(plan.server_names, "{'h:2':'n_web_80_tcp'}");
    assert_json(plan.faults, "[]");
}

static void test_an_entry_point_stays_with_the_namespace_that_had_it_first(void **state)
{
    (void)state;
    put_values("ports: {e: {port: 22, expose: true}, websecure: {expose: false}}");
    put_object(INGRESS_TCP_ROUTES, "o", "a", AT("'e'", "*"));
    put(INGRESS_RECORDS, json_pack("{s{ss ss} so}", "metadata", "namespace", INGRESS_RECORD_NAMESPACE, "name",
                                   INGRESS_RECORD_NAME, "data", ingress_claims_print(&plan.claims)));
    put_object(INGRESS_TCP_ROUTES, "n", "all", "'tls':{}," AT("'e'", "*"));
    put_object(INGRESS_TCP_ROUTES, "n", "named", "'tls':{}," AT("'e'", "h"));
    assert_json(plan.server_names, "{'+:22':'o_web_80_tcp'}");
    assert_int_equal(count_faults("n/all:IngressRouteTCP", "Conflict"), 1);
    assert_int_equal(count_faults("n/named:IngressRouteTCP", "Conflict"), 1);
    put_object(INGRESS_TCP_ROUTES, "o", "a", "'tls':{'passthrough':true}," AT("'e'", "g"));
    assert_json(plan.server_names, "{'g:22':'o_web_80_tcp','h:22':'decrypt:n_web_80_tcp'}");
}

static void test_an_entry_point_bypasses_no_restriction(void **state)
{
    (void)state;
    put_values("ports: {e: {port: 22, expose: true}}");
    put_object(INGRESS_TCP_ROUTES, "n", "a", AT("'e'", "h"));
    assert_json(plan.server_names, "{}");
    put_object(INGRESS_TCP_ROUTES, "n", "a", "'tls':{}," AT("'websecure'", "*"));
    assert_json(plan.server_names, "{}");
    put_object(INGRESS_TCP_ROUTES, "n", "a", ROUTE("HostSNI(`*`) && ClientIP(`10.0.0.0/8`)", TO_WEB));
    assert_json(plan.server_names, "{'+:22':'invalid'}");
    put_object(INGRESS_TCP_ROUTES, "n", "a", ROUTE("HostSNI(`*`)", OFFICE TO_WEB));
    assert_json(plan.server_names, "{'+:22':'invalid'}");
    put_object(INGRESS_TCP_ROUTES, "n", "a", AT("'e'", "*"));
    put_values("{ports: {e: {port: 22, expose: true}}, service: {loadBalancerSourceRanges: [10.0.0.0/8]}}");
    assert_json(plan.server_names, "{'+:22':'invalid'}");
}

static void test_only_an_administrator_chooses_the_default_certificate(void **state)
{
    (void)state;
    put_secret("n", "s", 1, "'h'");
    put_secret("kube-system", "s", 2, "");
    put_ingress("a", 2020, "", RULE("/", WEB));
    put_object(INGRESS_TLS_STORES, "n", "default", "'defaultCertificate':{'secretName':'s'}");
    assert_null(plan.default_pem);
    assert_certificates("0.pem h\n");
    put_object(INGRESS_TLS_STORES, "kube-system", "default", "'defaultCertificate':{'secretName':'s'}");
    assert_int_equal(json_string_length(plan.default_pem), 2);
}

static void test_forward_authentication_does_not_reach_a_wider_route(void **state)
{
    (void)state;
    put_object(INGRESS_MIDDLEWARES, "n", "office", "'forwardAuth':{'address':'http://h.test/auth/check'}");
    put_object(INGRESS_ROUTES, "n", "open", ROUTE("Host(`h.test`)", TO_WEB));
    put_object(INGRESS_ROUTES, "n", "a", ROUTE("Host(`a`)", OFFICE TO_WEB));
    put_object(INGRESS_ROUTES, "n", "auth",
               ROUTE("Host(`h.test`) && PathPrefix(`/auth/`)", "'services':[{'name':'web','port':81}]"));
    const json_t *filter = json_array_get(json_at(plan.backends, backend_of("http:a/"), "filters"), 0);
    assert_string_equal(json_str_or_empty(filter, "backend"), INGRESS_UNAVAILABLE);
}

static void test_only_a_middleware_may_authenticate_across_namespaces(void **state)
{
    (void)state;
    put_object(INGRESS_MIDDLEWARES, "o", "login", "'forwardAuth':{'address':'http://web'}");
    put_ingress("a", 2020, "'traefik.ingress.kubernetes.io/router.middlewares':'o-login@kubernetescrd'",
                RULE("/a", WEB));
    put_ingress("b", 2020, NGINX "auth-url':'http://web.o.svc'", RULE("/b", WEB));
    assert_string_equal(backend_of("http:h/a/"), INGRESS_UNAVAILABLE);
    put_values("providers: {kubernetesCRD: {allowCrossNamespace: true}}");
    const json_t *filter = json_array_get(json_at(plan.backends, backend_of("http:h/a/"), "filters"), 0);
    assert_string_equal(json_str_or_empty(filter, "backend"), "o_web_80_http");
    assert_string_equal(backend_of("http:h/b/"), INGRESS_UNAVAILABLE);
}

static void test_the_longer_timeout_of_ingress_nginx_counts(void **state)
{
    (void)state;
    put_ingress("a", 2020,
                NGINX "proxy-read-timeout':'5'," NGINX "proxy-send-timeout':'7200'," NGINX
                      "ssl-prefer-server-ciphers':'true'",
                RULE("/", WEB));
    assert_int_equal(
        json_int_or(0, json_array_get(json_at(plan.backends, backend_of("http:h/"), "filters"), 0), "millis"),
        7200000);
    assert_json(plan.faults, "[]");
}

#undef CASE
#define CASE(test) cmocka_unit_test_setup_teardown(test, prepare, end)
static const struct CMUnitTest tests[] = {
    CASE(test_hosts_and_paths_of_a_rule_become_routes),
    CASE(test_a_rule_that_expands_too_far_is_blocked),
    CASE(test_common_routes_need_only_the_map),
    CASE(test_what_is_not_supported_is_blocked),
    CASE(test_other_namespaces_can_be_allowed_as_in_k3s),
    CASE(test_a_transport_that_cannot_be_honoured_blocks),
    CASE(test_a_service_without_weight_needs_no_transport),
    CASE(test_the_chart_allows_other_transports),
    CASE(test_whatever_loses_requests_is_listed_as_blocked),
    CASE(test_one_namespace_cannot_hide_the_blocked_routes_of_another),
    CASE(test_weights_multiply),
    CASE(test_a_priority_takes_nothing_from_another_namespace),
    CASE(test_a_stream_bypasses_no_restriction),
    CASE(test_an_entry_point_has_the_port_that_clients_would_use),
    CASE(test_a_route_without_entry_points_gets_the_default_ones),
    CASE(test_an_entry_point_stays_with_the_namespace_that_had_it_first),
    CASE(test_an_entry_point_bypasses_no_restriction),
    CASE(test_only_an_administrator_chooses_the_default_certificate),
    CASE(test_forward_authentication_does_not_reach_a_wider_route),
    CASE(test_only_a_middleware_may_authenticate_across_namespaces),
    CASE(test_the_longer_timeout_of_ingress_nginx_counts),
};
UNIT_MAIN(tests)
