/* Restrictions that reach beyond the object that declares them. e2e/tests/ingress/ingress-clients.sh has
 * haproxy enforce them. */
#include "world.h"

#include "ingress/filter/filter.h"

#define TRAEFIK "'traefik.ingress.kubernetes.io/"
#define OFFICE TRAEFIK "router.middlewares':'n-office@kubernetescrd'"
#define PRIORITY(number) TRAEFIK "router.priority':'" #number "'"
#define CLIENT_AUTH "{'clientAuth':{'secretNames':['ca'],'clientAuthType':'RequireAndVerifyClientCert'}}"
#define AT(host, path)                                                                                   \
    "'rules':[{'host':'" host "','http':{'paths':[{'path':'" path "','pathType':'Prefix','backend':" WEB \
    "}]}}]"

static int prepare(void **state)
{
    static const char *const namespaces[] = {"n", "o", "kube-system"};
    begin(state);
    for (size_t i = 0; i < sizeof(namespaces) / sizeof(*namespaces); i++) {
        put(INGRESS_SERVICES,
            jq("{'metadata':{'namespace':'%s','name':'web'},'spec':{'ports':[{'port':80}]}}", namespaces[i]));
        put_secret(namespaces[i], "ca", (int)i + 1, "");
    }
    put(INGRESS_CLASSES, jq("{'metadata':{'name':'nginx'},'spec':{'controller':'katena.io/ingress'}}"));
    put(INGRESS_MIDDLEWARES, jq("{'metadata':{'namespace':'n','name':'office'},'spec':{'ipAllowList':{'"
                                "sourceRange':['10.0.0.0/8']}}}"));
    return 0;
}

static void put_option(const char *namespace, const char *name, const char *spec)
{
    put(INGRESS_TLS_OPTIONS,
        jq("{'metadata':{'namespace':'%s','name':'%s'},'spec':%s}", namespace, name, spec));
}

static void put_values(const char *yaml)
{
    put(INGRESS_TRAEFIK_CONFIG, json_pack("{s{ss ss} s{ss}}", "metadata", "namespace", "kube-system", "name",
                                          "traefik", "spec", "valuesContent", yaml));
}

static void put_admin_namespaces(const char *names)
{
    put(INGRESS_SETTINGS, jq("{'metadata':{'namespace':'kube-system','name':'katena-ingress'},'data':{'admin-"
                             "namespaces':'%s'}}",
                             names));
}

/* "open", "blocked", "none" without such a route, or the words for its filters. */
static const char *guard_of(const char *route)
{
    static char text[128];
    const json_t *filter;
    size_t i, len = 0;
    if (!*backend_of(route) || !strcmp(backend_of(route), INGRESS_UNAVAILABLE))
        return *backend_of(route) ? "blocked" : "none";
    json_array_foreach(json_at(plan.backends, backend_of(route), "filters"), i, filter)
    {
        const enum ingress_filter_type type = ingress_filter_type(filter);
        const char *word = type == FILTER_SCHEME         ? "redirect"
                           : type == FILTER_ALLOW        ? "list"
                           : json_at(filter, "clientCa") ? "certificate"
                           : json_at(filter, "tls13")    ? "tls13"
                                                         : "other";
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%s", i ? " " : "", word);
    }
    return len ? text : "open";
}
#define assert_guard(route, wanted) assert_string_equal(guard_of(route), wanted)

static void test_the_default_tls_option_reaches_other_namespaces_only_from_an_administrator(void **state)
{
    (void)state;
    put_in("n", "a", 2020, "", AT("a", "/"));
    put_in("o", "b", 2020, "", AT("b", "/"));
    put_in("o", "c", 2020, "", "'ingressClassName':'nginx'," AT("c", "/"));
    put_option("n", "default", CLIENT_AUTH);
    assert_guard("https:a/", "certificate");
    assert_guard("http:a/", "open");
    assert_guard("https:b/", "open");
    assert_int_equal(count_faults("n/default:TLSOption", "Unsupported"), 1);
    put_admin_namespaces("x, n");
    assert_guard("https:b/", "certificate");
    assert_guard("https:c/", "open");
    assert_int_equal(json_array_size(plan.faults), 0);

    put_option("o", "default", "{'minVersion':'VersionTLS12'}");
    assert_guard("https:b/", "certificate");
    put_option("o", "default", CLIENT_AUTH);
    assert_guard("https:b/", "blocked");
    assert_json(plan.carried, "{'n/a':true,'o/b':false,'o/c':true}");
}

static void test_what_a_tls_option_requires(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "open"},
        {"{'minVersion':'VersionTLS12','sniStrict':true}", "open"},
        {"{'minVersion':'VersionTLS13'}", "tls13"},
        {"{'clientAuth':{'secretNames':['ca']}}", "certificate"},
        {"{'clientAuth':{'secretNames':['ca'],'clientAuthType':'VerifyClientCertIfGiven'}}", "open"},
        {"{'clientAuth':{'clientAuthType':'RequireAnyClientCert'}}", "blocked"},
        {"{'clientAuth':{'clientAuthType':'RequireAndVerifyClientCert'}}", "blocked"},
        {"{'clientAuth':{'secretNames':['ca','gone']}}", "blocked"},
        {"{'allowedNames':['ann']}", "blocked"},
    };
    (void)state;
    put_ingress("a", 2020, "", AT("a", "/"));
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_option("kube-system", "default", cases[i][0]);
        if (strcmp(guard_of("https:a/"), cases[i][1]) != 0)
            fail_msg("%s: %s", cases[i][0], guard_of("https:a/"));
        assert_int_equal(json_bool_at(plan.carried, "n/a"), strcmp(cases[i][1], "blocked") != 0);
    }
}

static void test_a_named_tls_option_replaces_the_default_unless_the_host_has_that_too(void **state)
{
    (void)state;
    put_ingress("a", 2020, TRAEFIK "router.tls.options':'n-own@kubernetescrd'", AT("a", "/"));
    assert_guard("https:a/", "blocked");
    put_option("n", "own", CLIENT_AUTH);
    assert_guard("https:a/", "certificate");
    put_option("n", "own", "{}");
    put_option("kube-system", "default", CLIENT_AUTH);
    assert_guard("https:a/", "open");
    put_option("n", "other", "{}");
    put_ingress("b", 2021, TRAEFIK "router.tls.options':'n-other@kubernetescrd'", AT("", "/b"));
    assert_guard("https:/b/", "certificate");
    put_ingress("b", 2021, TRAEFIK "router.tls.options':'n-other@kubernetescrd'", AT("a", "/b"));
    assert_guard("https:a/", "certificate");
    put_ingress("b", 2021, "", AT("a", "/b"));
    assert_guard("https:a/", "certificate");
}

static void test_the_restrictions_of_entry_points(void **state)
{
    static const char *const cases[][3] = {
        {"", "open", "open"},
        {"logs: {access: {enabled: true}}", "open", "open"},
        {"ports: {websecure: {middlewares: [n-office@kubernetescrd]}}", "open", "list"},
        {"ports: {web: {http: {middlewares: [n-office@kubernetescrd]}}}", "list", "open"},
        {"additionalArguments: [--entryPoints.websecure.http.middlewares=n-office@kubernetescrd]", "open",
         "list"},
        {"globalArguments: ['--entrypoints.web.http.middlewares[0]', n-office@kubernetescrd]", "list",
         "open"},
        {"env: [{name: TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES, value: n-office@kubernetescrd}]", "list",
         "open"},
        {"env: [{name: TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES, valueFrom: {}}]", "blocked", "open"},
        {"ports: {web: {redirectTo: {port: websecure}}, websecure: {middlewares: [n-office@kubernetescrd]}}",
         "redirect list", "redirect list"},
        {"ports: {websecure: {middlewares: [crowdsec@file]}}", "open", "blocked"},
        {"ports: {websecure: {middlewares: [n-gone@kubernetescrd]}}", "open", "blocked"},
        {"ports: {web: {expose: {default: false}}}", "none", "open"},
        {"ports: {websecure: {asDefault: true}}", "none", "open"},
        {"service: {spec: {loadBalancerSourceRanges: [10.0.0.0/8]}}", "list", "list"},
        {"service: {loadBalancerSourceRanges: [office]}", "blocked", "blocked"},
        {"tlsOptions: {default: {clientAuth: {secretNames: [ca]}}}", "open", "certificate"},
        {"{tlsOptions: {m: {clientAuth: {secretNames: [ca]}}}, ports: {websecure: {tls: {options: "
         "kube-system-m@kubernetescrd}}}}",
         "open", "certificate"},
        {"ports: {websecure: {tls: {options: mutual@file}}}", "open", "blocked"},
        {"extraObjects: [{kind: TLSOption, spec: {clientAuth: {}}}]", "open", "blocked"},
        {"ports: [", "blocked", "blocked"},
    };
    (void)state;
    put_in("o", "a", 2020, "", AT("a", "/"));
    put_in("o", "b", 2020, "", "'ingressClassName':'nginx'," AT("b", "/"));
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_values(cases[i][0]);
        if (strcmp(guard_of("http:a/"), cases[i][1]) != 0 || strcmp(guard_of("https:a/"), cases[i][2]) != 0)
            fail_msg("%s: %s", cases[i][0], guard_of("http:a/"));
        assert_int_equal(json_bool_at(plan.carried, "o/a"),
                         strcmp(cases[i][1], "blocked") != 0 && strcmp(cases[i][2], "blocked") != 0);
        assert_guard("https:b/", "open");
    }
}

static void
test_an_ingress_with_tls_settings_keeps_the_default_beside_the_option_of_the_entry_point(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", AT("a", "/"));
    put_ingress("b", 2020, TRAEFIK "router.tls':'true'", AT("b", "/"));
    put_ingress("c", 2020, TRAEFIK "router.tls.domains.0.main':'c'", AT("c", "/"));
    put_option("kube-system", "default", CLIENT_AUTH);
    put_option("kube-system", "lax", "{}");
    put_values("ports: {websecure: {tls: {options: kube-system-lax@kubernetescrd}}}");
    assert_guard("https:a/", "open");
    assert_guard("https:b/", "certificate");
    assert_guard("https:c/", "certificate");
}

/* A trusted proxy that reports HTTPS passes the redirect. */
static void test_a_port_that_only_redirects_has_the_restrictions_of_https(void **state)
{
    (void)state;
    put_ingress("a", 2020, TRAEFIK "router.entrypoints':'websecure'," NGINX "force-ssl-redirect':'true'",
                AT("a", "/"));
    assert_guard("http:a/", "redirect");
    put_option("n", "default", CLIENT_AUTH);
    assert_guard("http:a/", "redirect certificate redirect");
    put_option("n", "default", "{'allowedNames':['ann']}");
    assert_guard("http:a/", "blocked");
    put_option("n", "default", "{}");
    put_values("ports: {websecure: {middlewares: [n-office@kubernetescrd]}}");
    assert_guard("http:a/", "redirect list redirect");
    put_values("ports: {websecure: {asDefault: true, middlewares: [n-office@kubernetescrd]}}");
    put_ingress("a", 2020, NGINX "force-ssl-redirect':'true'", AT("a", "/"));
    assert_guard("http:a/", "redirect list redirect");
}

/* The alert follows from that. */
static void test_an_ingress_with_a_blocked_path_does_not_count_as_served(void **state)
{
    (void)state;
    put_ingress("a", 2020, NGINX "rewrite-target':'/$1'", AT("h", "/(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)"));
    assert_string_equal(first_fault("reason"), "Refused");
    assert_non_null(strstr(first_fault("message"), "the path "));
    assert_json(plan.carried, "{'n/a':false}");
}

static void test_annotations_for_a_host_restrict_its_other_ingresses(void **state)
{
    static const char *const cases[][2] = {
        {NGINX "auth-tls-secret':'n/ca'", "redirect certificate"},
        {NGINX "auth-tls-secret':'ca'," NGINX "auth-tls-verify-client':'on'," NGINX
               "auth-tls-verify-depth':'2'",
         "redirect certificate"},
        {NGINX "auth-tls-secret':'n/ca'," NGINX "auth-tls-verify-client':'off'", "open"},
        {NGINX "auth-tls-secret':'n/ca'," NGINX "auth-tls-verify-client':'optional'", "blocked"},
        {NGINX "auth-tls-secret':'n/ca'," NGINX "auth-tls-match-cn':'CN=ann'", "blocked"},
        {NGINX "auth-tls-secret':'o/ca'", "blocked"},
        {NGINX "auth-tls-secret':'n/gone'", "blocked"},
        {NGINX "server-snippet':'deny all;'", "blocked"},
        {"'haproxy-ingress.github.io/auth-tls-secret':'ca'", "blocked"},
        {"'nginx.org/mergeable-ingress-type':'master','nginx.org/basic-auth-secret':'s'", "blocked"},
        {NGINX "configuration-snippet':'deny all;'", "open"},
    };
    (void)state;
    put_ingress("older", 2019, "", AT("h", "/api"));
    put_ingress("elsewhere", 2019, "", AT("other", "/"));
    put_in("o", "foreign", 2021, "", AT("h", "/foreign"));
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_ingress("a", 2020, cases[i][0], AT("h", "/"));
        if (strcmp(guard_of("http:h/api/"), cases[i][1]) != 0 ||
            strcmp(guard_of("https:h/api/"), cases[i][1]) != 0)
            fail_msg("%s: %s", cases[i][0], guard_of("https:h/api/"));
        assert_int_equal(json_bool_at(plan.carried, "n/older"), strcmp(cases[i][1], "blocked") != 0);
        assert_guard("https:other/", "open");
        assert_guard("https:h/foreign/", "open");
    }
    put_ingress("a", 2020, cases[0][0], AT("h", "/"));
    put_ingress("solver", 2022, "", AT("h", "/.well-known/acme-challenge/token"));
    assert_guard("http:h/.well-known/acme-challenge/token/", "open");
    put_admin_namespaces("n");
    assert_guard("https:h/foreign/", "redirect certificate");
}

static void test_another_namespace_cannot_choose_the_cas_of_a_host(void **state)
{
    (void)state;
    put_ingress("a", 2020, "", AT("h", "/"));
    put_in("o", "b", 2021, NGINX "auth-tls-secret':'o/ca'", AT("h", "/b"));
    assert_guard("https:h/b/", "blocked");
    assert_guard("https:h/", "open");
    assert_int_equal(json_object_size(plan.client_hosts), 0);
}

static void test_each_server_name_has_a_line_with_its_own_cas(void **state)
{
    (void)state;
    put_secret("o", "own", 1, "'b.farm'");
    put_in("o", "b", 2019, "", "'tls':[{'secretName':'own'}]," AT("b.farm", "/"));
    put_in("o", "c", 2019, "", AT("c.farm", "/"));
    put_in("o", "d", 2019, "", AT("d.mill", "/"));
    put_ingress("a", 2020, NGINX "auth-tls-secret':'n/ca'", AT("*.farm", "/"));
    mem_auto char *lines = mem_printf(
        "0.pem b.farm\ndefault.pem [verify optional ca-file %s.ca] *.farm !b.farm\ndefault.pem c.farm\n",
        json_str(plan.client_hosts, "*.farm"));
    assert_certificates(lines);
}

static void test_a_restricted_ingress_with_a_higher_priority_keeps_its_requests(void **state)
{
    (void)state;
    put_ingress("api", 2019, "", AT("h", "/api"));
    put_in("o", "foreign", 2021, "", AT("h", "/foreign"));
    put_ingress("a", 2020, OFFICE, AT("h", "/"));
    assert_guard("http:h/api/", "open");
    put_ingress("a", 2020, OFFICE "," PRIORITY(1000), AT("h", "/"));
    assert_guard("http:h/api/", "list");
    assert_guard("http:h/foreign/", "open");
    put_ingress("api", 2019, PRIORITY(1001), AT("h", "/api"));
    assert_guard("http:h/api/", "open");
    put_ingress("a", 2020, OFFICE, AT("h", "/"));
    put_ingress("api", 2019, PRIORITY(1), AT("h", "/api"));
    assert_guard("http:h/api/", "list");

    put_ingress("a", 2020, OFFICE "," PRIORITY(1000), AT("h", "/api"));
    assert_guard("http:h/api/", "list");
    put_ingress("a", 2020, OFFICE "," PRIORITY(1000), AT("", "/api/admin"));
    assert_guard("http:h/api/", "open");
    assert_string_equal(json_str_or_empty(json_array_get(plan.overrides, 0), "route"), "https:/api/admin/");
    put_ingress("a", 2020, TRAEFIK "router.middlewares':'sso@file'," PRIORITY(1000), AT("", "/"));
    assert_guard("https:h/api/", "blocked");
    assert_guard("https:h/foreign/", "open");
    put_admin_namespaces("n");
    assert_guard("https:h/foreign/", "blocked");
}

static void test_a_restricted_prefix_of_traefik_is_compared_by_characters(void **state)
{
    (void)state;
    put_ingress("a", 2020, OFFICE, "'ingressClassName':'traefik'," AT("h", "/admin"));
    put_in("o", "foreign", 2019, "", AT("h", "/"));
    assert_guard("http:h/admin", "none");
    json_object_del(world.objects[INGRESS_INGRESSES], "o/foreign");
    put_ingress("root", 2019, "", AT("", "/"));
    assert_guard("http:h/admin", "list");
    put_ingress("a", 2020, OFFICE, "'ingressClassName':'katena'," AT("h", "/admin"));
    assert_guard("http:h/admin", "none");
    put_ingress("a", 2020, "", "'ingressClassName':'traefik'," AT("h", "/admin"));
    assert_guard("http:h/admin", "none");
}

static void test_a_canary_never_owns_a_path(void **state)
{
    (void)state;
    put_ingress("canary", 2019, NGINX "canary':'true'," NGINX "canary-weight':'0'", AT("h", "/"));
    assert_guard("http:h/", "none");
    put_ingress("main", 2020, NGINX "whitelist-source-range':'10.0.0.0/8'", AT("h", "/"));
    assert_guard("http:h/", "list");
    assert_int_equal(count_faults("n/canary", "Unsupported"), 1);
    assert_int_equal(json_array_size(plan.faults), 1);
}

#undef CASE
#define CASE(test) cmocka_unit_test_setup_teardown(test, prepare, end)
static const struct CMUnitTest tests[] = {
    CASE(test_the_default_tls_option_reaches_other_namespaces_only_from_an_administrator),
    CASE(test_what_a_tls_option_requires),
    CASE(test_a_named_tls_option_replaces_the_default_unless_the_host_has_that_too),
    CASE(test_the_restrictions_of_entry_points),
    CASE(test_an_ingress_with_tls_settings_keeps_the_default_beside_the_option_of_the_entry_point),
    CASE(test_a_port_that_only_redirects_has_the_restrictions_of_https),
    CASE(test_an_ingress_with_a_blocked_path_does_not_count_as_served),
    CASE(test_annotations_for_a_host_restrict_its_other_ingresses),
    CASE(test_another_namespace_cannot_choose_the_cas_of_a_host),
    CASE(test_each_server_name_has_a_line_with_its_own_cas),
    CASE(test_a_restricted_ingress_with_a_higher_priority_keeps_its_requests),
    CASE(test_a_restricted_prefix_of_traefik_is_compared_by_characters),
    CASE(test_a_canary_never_owns_a_path),
};
UNIT_MAIN(tests)
