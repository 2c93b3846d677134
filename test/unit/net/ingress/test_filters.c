/* From annotations and Middlewares to filters. e2e/tests/ingress/ingress-filters.sh sees what haproxy does
 * with them.
 */
#include "world.h"

#include "codec/base64.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/users.h"
#include "ingress/path_pattern.h"
#include "ingress/settings.h"

#define USES(references) "'traefik.ingress.kubernetes.io/router.middlewares':'" references "'"
#define BCRYPT(cost) "$2y$" cost "$abcdefghijklmnopqrstuuabcdefghijklmnopqrstuvwxyz01234"

static void put_middleware(const char *namespace, const char *name, const char *spec)
{
    put(INGRESS_MIDDLEWARES,
        jq("{'metadata':{'namespace':'%s','name':'%s'},'spec':%s}", namespace, name, spec));
}

static void put_settings(const char *data)
{
    put(INGRESS_SETTINGS,
        jq("{'metadata':{'namespace':'kube-system','name':'katena-ingress'},'data':{%s}}", data));
}

static const json_t *filter_at(const char *route, size_t i)
{
    return json_array_get(json_at(plan.backends, backend_of(route), "filters"), i);
}

static void assert_blocked(const char *what, const char *reason)
{
    if (strcmp(backend_of("http:h/"), INGRESS_UNAVAILABLE) != 0 ||
        !json_bool_at(plan.routes, "http:h/", "guarded") || !strstr(first_fault("message"), reason))
        fail_msg("%s: %s, %s", what, backend_of("http:h/"), first_fault("message"));
}

static void test_a_middleware_that_cannot_be_honoured_blocks(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "exactly one type"},
        {"{'compress':{},'basicAuth':{}}", "exactly one type"},
        {"{'digestAuth':{'secret':'s'}}", "needs Traefik"},
        {"{'ipAllowList':'10.0.0.0/8'}", "must be an object"},
        {"{'ipAllowList':{'sourceRange':[]}}", "sourceRange"},
        {"{'ipAllowList':{'sourceRange':['office']}}", "sourceRange"},
        {"{'ipAllowList':{'sourceRange':['::1'],'ipStrategy':{'excludedIPs':['::2']}}}", "only depth"},
        {"{'ipAllowList':{'sourceRange':['::1'],'ipStrategy':{'depth':'two'}}}", "a depth"},
        {"{'basicAuth':{}}", "no secret"},
        {"{'basicAuth':{'secret':'gone'}}", "Secret n/gone: it does not exist"},
        {"{'basicAuth':{'secret':'s','users':['ann:x']}}", "the option users"},
        {"{'forwardAuth':{'address':'login:80'}}", "not a URL"},
        {"{'forwardAuth':{'address':'http://ann@web'}}", "host name"},
        {"{'forwardAuth':{'address':'http://web:99999'}}", "not a port"},
        {"{'forwardAuth':{'address':'http://web:81'}}", "no Service n/web"},
        {"{'forwardAuth':{'address':'http://web.other.svc'}}", "forward-auth-services"},
        {"{'forwardAuth':{'address':'http://web','authResponseHeadersRegex':'^X-'}}",
         "authResponseHeadersRegex"},
        {"{'forwardAuth':{'address':'https://web','tls':{'caSecret':'ca'}}}", "caSecret"},
        {"{'rateLimit':{'average':'many'}}", "average"},
        {"{'rateLimit':{'average':1,'period':'soon'}}", "period"},
        {"{'inFlightReq':{}}", "positive"},
        {"{'buffering':{'maxRequestBodyBytes':'1m'}}", "positive"},
        {"{'headers':{'allowedHosts':['h']}}", "allowedHosts"},
        {"{'headers':{'customRequestHeaders':{'Content-Length':'0'}}}", "may be changed"},
        {"{'headers':{'customResponseHeaders':{'A':'b\\r\\nSet-Cookie: c'}}}", "control characters"},
        {"{'redirectScheme':{'scheme':'ftp'}}", "http or https"},
        {"{'redirectRegex':{'regex':'a)|(b','replacement':'c'}}", "not a regular expression"},
        {"{'redirectRegex':{'regex':'()()()()()()()()()()','replacement':'c'}}", "9 groups"},
        {"{'replacePathRegex':{'regex':'(.*)','replacement':'$1$1$1$1$1$1$1'}}", "6 groups"},
        {"{'replacePathRegex':{'regex':'(.*)','replacement':'${name}'}}", "6 groups"},
        {"{'replacePathRegex':{'regex':'(?=.(?1))(\\\\K){0}','replacement':'$0'}}", "Go's syntax"},
        {"{'replacePathRegex':{'regex':'(?(R)$|(?=(?R)))','replacement':'$0'}}", "Go's syntax"},
        {"{'stripPrefixRegex':{'regex':['/a','(?R)']}}", "Go's syntax"},
        {"{'chain':{'middlewares':{'name':'login'}}}", "must be a list"},
        {"{'stripPrefix':{}}", "no prefix"},
        {"{'chain':{'middlewares':[{'name':'gone'}]}}", "its member gone: it does not exist"},
        {"{'chain':{'middlewares':[{'name':'m'},{'name':'m'}]}}", "50 Middlewares"},
    };
    (void)state;
    put_ingress("a", 2020, USES("n-m@kubernetescrd"), RULE("/", WEB));
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_middleware("n", "m", cases[i][0]);
        assert_blocked(cases[i][0], cases[i][1]);
    }
    put_middleware("n", "m", "{'errors':{'status':['500']}}");
    assert_string_equal(backend_of("http:h/"), "n_web_80_http");
    assert_int_equal(count_faults("n/a", "Unsupported"), 1);
}

static void test_an_annotation_that_cannot_be_honoured_blocks(void **state)
{
    static const char *const cases[][2] = {
        {NGINX "auth-type':'digest'," NGINX "auth-secret':'s'", "only basic"},
        {NGINX "auth-type':'basic'," NGINX "auth-secret':'other/s'", "namespace of the Ingress"},
        {NGINX "auth-secret':'s'", "may restrict access"},
        {NGINX "auth-url':'http://web/$cookie_user'", "variable"},
        {NGINX "auth-url':'http://web'," NGINX "auth-proxy-set-headers':'more'", "may restrict access"},
        {NGINX "limit-rps':'-1'", "not a number"},
        {NGINX "limit-connections':'few'", "positive"},
        {NGINX "limit-rpm':'1'," NGINX "limit-whitelist':'office'", "limit-whitelist"},
        {NGINX "auth-url':'http://web'," NGINX "auth-snippet':'proxy_set_header X-Group admins;'",
         "auth-snippet"},
        {NGINX "permanent-redirect':'/'," NGINX "permanent-redirect-code':'200'", "301"},
        {NGINX "rewrite-target':'/$arg_a'", "groups of the pattern"},
        {NGINX "configuration-snippet':'add_header A b; deny all;'", "may restrict access"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put_ingress("a", 2020, cases[i][0], RULE("/", WEB));
        assert_blocked(cases[i][0], cases[i][1]);
    }
}

static void test_another_namespace_cannot_replace_or_read_a_middleware(void **state)
{
    (void)state;
    put_middleware("n-a", "b", "{'addPrefix':{'prefix':'/theirs'}}");
    put_ingress("a", 2020, USES("n-a-b@kubernetescrd"), RULE("/", WEB));
    assert_blocked("theirs", "it does not exist");
    put_settings("'shared-middlewares':'n-a/*'");
    assert_json(json_at(filter_at("http:h/", 0), "replacement"), "['/theirs/']");
    put_middleware("n", "a.b", "{'addPrefix':{'prefix':'/ours'}}");
    assert_json(json_at(filter_at("http:h/", 0), "replacement"), "['/ours/']");

    put_middleware("x-y", "z", "{'headers':{'customRequestHeaders':{'Authorization':'Bearer secret'}}}");
    put_ingress("a", 2020, USES("x-y-z@kubernetescrd"), RULE("/", WEB));
    assert_blocked("a header", SETTING_SHARED_MIDDLEWARES);
    put_settings("'shared-middlewares':'x-y/z'");
    assert_json(json_at(filter_at("http:h/", 0), "value"), "['Bearer secret']");
    put_middleware("x", "y-z", "{'compress':{}}");
    assert_blocked("two", "several Middlewares");
}

static void test_paths_are_expanded(void **state)
{
    static const char *const cases[][2] = {
        {"/app(/|$)(.*)", "/app/* /app "},
        {"/app/?(.*)", "/app/* /app* "},
        {"/(.*)", "/* "},
        {"/?(.*)$", "/* * "},
        {"^/(?:api|v2)/(.+)", "/api/* /v2/* "},
        {"/a\\.b.c$", "/a.b.c "},
        {"/api/*", "/api* /api/* "},
        {"/v[0-9]+", NULL},
        {"/(.*)/edit", NULL},
        {"/a+", NULL},
        {"/(a", NULL},
        {"/a)", NULL},
        {"/a\\", NULL},
        {"app", NULL},
        {"/(?!admin).*", NULL},
        {"/(a|b)(a|b)(a|b)(a|b)(a|b)", NULL},
        {"/((((((((((a))))))))))", NULL},
    };
    (void)state;
    for (size_t i = 0, k; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *paths = ingress_path_expand(cases[i][0]);
        buf_auto struct buf text = BUF_INIT;
        const json_t *path;
        json_array_foreach(paths, k, path) buf_printf(&text, "%s%s ", json_str(path, "path"),
                                                      strcmp(json_str(path, "pathType"), "Exact") ? "*" : "");
        assert_string_equal(paths ? buf_str(&text) : "none", cases[i][1] ?: "none");
    }
}

static void test_a_restricted_pattern_that_is_not_expanded_closes_its_beginning(void **state)
{
    (void)state;
    put_ingress("a", 2020, NGINX "use-regex':'true'," NGINX "limit-rps':'1'", RULE("/v[0-9]+/admin", WEB));
    assert_string_equal(backend_of("http:h/v"), INGRESS_UNAVAILABLE);
    assert_int_equal(count_faults("n/a", "BadPath"), 2);
    put_ingress("b", 2019, "", RULE("/v1", WEB));
    put_ingress("c", 2019, "", RULE("/", WEB));
    assert_string_equal(backend_of("http:h/v1/"), INGRESS_UNAVAILABLE);
    assert_string_equal(backend_of("http:h/"), "n_web_80_http");
    put_ingress("a", 2020, NGINX "use-regex':'true'," NGINX "limit-rps':'1'", RULE("/.*/admin", WEB));
    assert_string_equal(backend_of("http:h/"), INGRESS_UNAVAILABLE);
}

static void test_a_pattern_in_another_syntax_blocks_no_other_path(void **state)
{
    (void)state;
    put_ingress("a", 2020, NGINX "rewrite-target':'/$1'", RULE("/(?!admin)(.*)", WEB));
    put_ingress("b", 2020, "", RULE("/", WEB));
    assert_string_equal(backend_of("http:h/"), "n_web_80_http");
    assert_int_equal(count_faults("n/a", "BadPath"), 1);
}

static void test_a_header_that_cannot_be_set_is_removed(void **state)
{
    (void)state;
    put_ingress("a", 2020,
                NGINX "configuration-snippet':'proxy_set_header X-User $remote_user;"
                      "proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;'",
                RULE("/", WEB));
    assert_string_equal(json_str(filter_at("http:h/", 0), "name"), "X-User");
    assert_null(json_at(filter_at("http:h/", 0), "value"));
    assert_null(filter_at("http:h/", 1));
    assert_int_equal(count_faults("n/a", "Unsupported"), 1);
}

static void test_an_ingress_for_traefik_takes_only_restrictions_from_nginx(void **state)
{
    (void)state;
    put_ingress("a", 2020,
                NGINX "rewrite-target':'/x'," NGINX "proxy-body-size':'1m'," NGINX "limit-rps':'1'",
                "'ingressClassName':'traefik'," RULE("/", WEB));
    assert_int_equal(ingress_filter_type(filter_at("http:h/", 0)), FILTER_RATE_LIMIT);
    assert_null(filter_at("http:h/", 1));
    assert_int_equal(count_faults("n/a", "Unsupported"), 2);
}

static void test_a_short_host_is_a_service_beside_its_middleware(void **state)
{
    (void)state;
    put_settings("'forward-auth-services':'n/web'");
    put_middleware("n", "m", "{'forwardAuth':{'address':'http://web'}}");
    put_in("o", "a", 2020, USES("n-m@kubernetescrd"), RULE("/", WEB));
    assert_string_equal(json_str(filter_at("http:h/", 0), "backend"), "n_web_80_http");
}

static void test_the_work_on_middlewares_is_bounded(void **state)
{
    mem_auto char *spec = mem_printf("{'errors':{'query':'%01000000d'}}", 0);
    buf_auto struct buf references = BUF_INIT;
    (void)state;
    for (int i = 0; i < 20; i++)
        buf_puts(&references, "n-m@kubernetescrd,");
    mem_auto char *annotation = mem_printf(USES("%s"), references.data);
    put_middleware("n", "m", spec);
    put_ingress("a", 2020, annotation, RULE("/", WEB));
    assert_string_equal(backend_of("http:h/"), INGRESS_UNAVAILABLE);
    assert_int_equal(count_faults("n/a", "Refused"), 1);
}

static json_t *users_of(const char *type, const char *key, const char *text, struct err *err)
{
    buf_auto struct buf encoded = BUF_INIT;
    base64_encode(&encoded, text, strlen(text));
    json_auto_t *secret = jq("{'type':'%s','data':{%s'%s':'%s'}}", type, *type ? "'username':'YW5u'," : "",
                             key, buf_str(&encoded));
    return ingress_users_of(secret, err);
}

static void test_users_are_read_as_people_write_them(void **state)
{
    static const char *const refused[] = {
        "", "ann", "ann:secret", ("ann:" BCRYPT("13")), ":{SHA}x", "ann:$6$rounds=999999999$a$b"};
    struct err err;
    (void)state;
    json_auto_t *file = users_of(
        "", "auth", "\xef\xbb\xbf# staff\r\nann:$apr1$a$b:Ann\r\n\r\nbob:" BCRYPT("12") "\nann:{SHA}x", &err);
    json_auto_t *map = users_of("", "ann", "{SHA}x\n", &err),
                *plain = users_of("kubernetes.io/basic-auth", "password", "a:b", &err);
    assert_json(file, "{'ann':'$apr1$a$b','bob':'" BCRYPT("12") "'}");
    assert_json(map, "{'ann':'{SHA}x'}");
    assert_json(plain, "{'ann':'{PLAIN}a:b'}");
    assert_null(users_of("kubernetes.io/basic-auth", "password", "", &err));
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        assert_null(users_of("", "users", refused[i], &err));
        assert_null(strstr(err.message, "secret"));
    }
}

static void test_the_time_to_load_passwords_is_bounded(void **state)
{
    json_t *secret = jq("{'metadata':{'namespace':'n','name':'s'},'users':{}}");
    (void)state;
    for (int i = 0; i < 20; i++) {
        mem_auto char *user = mem_printf("user%d", i);
        json_set_str(json_at(secret, "users"), user, BCRYPT("12"));
    }
    put(INGRESS_SECRETS, secret);
    put_ingress("a", 2020, NGINX "auth-type':'basic'," NGINX "auth-secret':'s'", RULE("/", WEB));
    assert_blocked("20 slow hashes", "exceed the limit");
    assert_int_equal(json_object_size(plan.users), 0);
}

static void test_an_ingress_may_decline_the_redirect_of_the_settings(void **state)
{
    (void)state;
    put_settings("'ssl-redirect':' True\\n','trusted-proxies':'office'");
    assert_string_equal(first_fault("reason"), "BadSetting");
    assert_json(plan.settings, "{'ssl-redirect':true}");
    put_ingress("a", 2020, "", RULE("/", WEB));
    assert_int_equal(ingress_filter_type(filter_at("http:h/", 0)), FILTER_SCHEME);
    put_ingress("a", 2020, NGINX "ssl-redirect':'false'", RULE("/", WEB));
    assert_null(filter_at("http:h/", 0));
}

static void test_certificates_serve_the_hosts_that_they_name(void **state)
{
    (void)state;
    put_secret("n", "farm", 1, "'*.farm'");
    put_secret("o", "own", 1, "'mill.farm','a.other'");
    put_ingress("a", 2020, "", "'tls':[{'hosts':['barn.farm'],'secretName':'farm'}]");
    put_in("o", "b", 2021, "",
           "'tls':[{'hosts':['a.other'],'secretName':'own'}],'rules':[{'host':'silo.farm'},{'host':'mill."
           "farm'},{'host':'a.b.farm'}]");
    assert_certificates("0.pem barn.farm silo.farm\n1.pem a.other mill.farm\n");
    world.exclusive_hosts = true;
    put_settings("");
    assert_certificates("0.pem barn.farm\n1.pem a.other mill.farm\n");
    world.exclusive_hosts = false;
    put_secret("kube-system", "default", 1, "'*.farm'");
    put_settings("'default-certificate':'kube-system/default'");
    assert_certificates("0.pem barn.farm\n1.pem a.other mill.farm\n");
    assert_non_null(plan.default_pem);
}

static void test_connections_follow_the_memory(void **state)
{
    static const struct {
        uint64_t mib;
        const char *line;
    } cases[] = {{256, "maxconn 500\n"}, {2048, "maxconn 3276\n"}, {1 << 20, "maxconn 50000\n"}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *files = haproxy_config_files(
            &(struct haproxy_setup){.plan = &plan, .memory = cases[i].mib << 20}, "admin");
        assert_non_null(strstr(json_str(files, HAPROXY_CONFIG), cases[i].line));
        assert_null(strstr(json_str(files, HAPROXY_CONFIG), "lua"));
    }
}

static const struct CMUnitTest tests[] = {
    CASE(test_a_middleware_that_cannot_be_honoured_blocks),
    CASE(test_an_annotation_that_cannot_be_honoured_blocks),
    CASE(test_another_namespace_cannot_replace_or_read_a_middleware),
    CASE(test_paths_are_expanded),
    CASE(test_a_restricted_pattern_that_is_not_expanded_closes_its_beginning),
    CASE(test_a_pattern_in_another_syntax_blocks_no_other_path),
    CASE(test_a_header_that_cannot_be_set_is_removed),
    CASE(test_an_ingress_for_traefik_takes_only_restrictions_from_nginx),
    CASE(test_a_short_host_is_a_service_beside_its_middleware),
    CASE(test_the_work_on_middlewares_is_bounded),
    CASE(test_users_are_read_as_people_write_them),
    CASE(test_the_time_to_load_passwords_is_bounded),
    CASE(test_an_ingress_may_decline_the_redirect_of_the_settings),
    CASE(test_certificates_serve_the_hosts_that_they_name),
    CASE(test_connections_follow_the_memory),
};
UNIT_MAIN(tests)
