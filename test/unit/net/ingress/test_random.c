/*
 * The real haproxy gets random routes and Middlewares, and requests for them. It accepts every configuration,
 * answers every request, and keeps serving a bystander. SEED repeats a run, and ROUNDS makes it longer, with
 * a new seed. Needs root.
 */
#include "net_fixture.h"
#include "random_objects.h"
#include "scratch.h"
#include "world.h"

#include "base/subprocess.h"
#include "codec/base64.h"
#include "ingress/certificate.h"
#include "ingress/haproxy.h"

#include <ctype.h>
#include <pthread.h>
#include <time.h>

#define ROUNDS "12"
#define OBJECTS 10 /* of each kind in a round */
#define POD "10.42.0.2"
#define POD_STATUS 203 /* which haproxy never sends by itself */

static struct scratch scratch;
static int pod_fd = -1, served_matches;

static void *run_pod(void *arg)
{
    static const char response[] = "HTTP/1.1 203 Pod\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
    for (int fd; (fd = accept4(pod_fd, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(fd)) {
        buf_auto struct buf request = BUF_INIT;
        char block[4096];
        for (ssize_t n;
             !strstr(buf_str(&request), "\r\n\r\n") && (n = recv(fd, block, sizeof(block), 0)) > 0;)
            buf_append(&request, block, (size_t)n);
        send(fd, response, strlen(response), MSG_NOSIGNAL);
    }
    return arg;
}

/* Returns the status. */
static int ask(const char *host, const char *target, const char *headers)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    mem_auto char *request =
        mem_printf("GET %s HTTP/1.1\r\nHost: %s\r\n%sConnection: close\r\n\r\n", target, host, headers);
    char line[] = "HTTP/1.1 000";
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    send(fd, request, strlen(request), MSG_NOSIGNAL);
    const ssize_t n = recv(fd, line, strlen(line), MSG_WAITALL);
    close(fd);
    if (n != (ssize_t)strlen(line))
        fail_msg("no response to %.300s", request);
    return (int)strtol(line + strlen("HTTP/1.1 "), NULL, 10);
}

/* ---- objects ---- */

static void add(enum ingress_kind kind, const char *name, json_t *object)
{
    mem_auto char *key = mem_printf("n/%s", name);
    json_object_update_new(json_object_ensure(object, "metadata"), jq("{'namespace':'n','name':'%s'}", name));
    json_object_set_new(world.objects[kind], key, object);
}

static void add_ingress(const char *name, json_t *annotations)
{
    json_t *ingress =
        jq("{'spec':{'rules':[{'host':'%s','http':{'paths':[{'path':'/','backend':" WEB "}]}}]}}", name);
    json_object_set_new(json_object_ensure(ingress, "metadata"), "annotations", annotations);
    add(INGRESS_INGRESSES, name, ingress);
}

static void add_surroundings(void)
{
    struct err err;
    buf_auto struct buf encoded = BUF_INIT;
    mem_auto char *pem = ingress_certificate_default(&err);
    base64_encode(&encoded, pem, strlen(pem));
    json_auto_t *ca = jq("{'data':{'ca.crt':'%s'}}", encoded.data);
    add(INGRESS_SECRETS, "ca", ingress_client_ca_of(ca, &err));
    add(INGRESS_SECRETS, "users", jq("{'users':{'ann':'{PLAIN}a'}}"));
    add(INGRESS_SLICES, "web",
        jq("{'metadata':{'labels':{'kubernetes.io/service-name':'web'}},'addressType':'IPv4',"
           "'ports':[{'name':'http','port':8080}],'endpoints':[{'addresses':['" POD "']}]}"));
    put(INGRESS_GATEWAY_CLASSES,
        jq("{'metadata':{'name':'c'},'spec':{'controllerName':'katena.io/gateway'}}"));
    add(INGRESS_GATEWAYS, "g",
        jq("{'spec':{'gatewayClassName':'c','listeners':[{'name':'a','port':80,'protocol':'HTTP'}]}}"));
    add_ingress("bystander", json_object());
}

/* Returns whether no request of the test may reach the pod. */
static bool add_random_ingress(const char *name)
{
    buf_auto struct buf references = BUF_INIT;
    bool restricted = !below(10);
    json_t *annotations = restricted ? jq("{" NGINX "auth-tls-secret':'ca'}") : json_object();
    for (int i = below(10) ? below(3) : 8; i >= 0; i--) {
        mem_auto char *own = mem_printf("%s-%d", name, i);
        json_t *spec = random_middleware();
        restricted |= json_at(spec, "ipAllowList") || json_at(spec, "basicAuth");
        add(INGRESS_MIDDLEWARES, own, json_pack("{so}", "spec", spec));
        buf_printf(&references, "n-%s@kubernetescrd,", own);
    }
    json_set_str(annotations, "traefik.ingress.kubernetes.io/router.middlewares", references.data);
    add_ingress(name, annotations);
    return restricted;
}

/* ---- requests ---- */

static void ask_at_random(const char *host, bool restricted)
{
    for (int i = 0; i < 8; i++) {
        json_auto_t *path =
            i % 2 ? random_path() : json_sprintf("/a%0*d", below(4) ? below(20) : below(9000), 0);
        mem_auto char *target =
            mem_printf("%s%s", json_string_value(path), PICK("", "?a=b", "/", ";a", "%2f", "/%0a"));
        const int status =
            ask(host, target, PICK("", "Origin: https://a0.test\r\n", "Accept-Encoding: gzip\r\n"));
        assert_false(restricted && status == POD_STATUS);
    }
}

static const char *example_of(const json_t *match)
{
    return json_string_value(json_at(match, "example") ?: json_at(match, "value"));
}

/* The status of a request that fits a match; 0: none is known. */
static int ask_for_match(const char *host, const json_t *match)
{
    buf_auto struct buf target = BUF_INIT, headers = BUF_INIT;
    const json_t *entry;
    size_t i;
    if (!example_of(json_at(match, "path")))
        return 0;
    buf_puts(&target, example_of(json_at(match, "path")));
    json_array_foreach(json_at(match, "queryParams"), i, entry)
    {
        buf_printf(&target, "%c%s=", i ? '&' : '?', json_str(entry, "name"));
        for (const char *at = example_of(entry); *at; at++)
            buf_printf(&target, "%%%02x", (unsigned char)*at);
    }
    json_array_foreach(json_at(match, "headers"), i, entry)
    {
        if (isspace((unsigned char)*example_of(entry)))
            return 0;
        buf_printf(&headers, "%s: %s\r\n", json_str(entry, "name"), example_of(entry));
    }
    return ask(host, target.data, buf_str(&headers));
}

static void ask_for_route(const char *name)
{
    mem_auto char *key = mem_printf("n/%s", name);
    const json_t *rules = json_at(world.objects[INGRESS_HTTP_ROUTES], key, "spec", "rules"), *rule, *match;
    size_t i, k;
    bool has_filters = false;
    json_array_foreach(rules, i, rule) has_filters |= json_array_size(json_at(rule, "filters")) > 0;
    json_array_foreach(rules, i, rule)
    {
        json_array_foreach(json_at(rule, "matches"), k, match)
        {
            const int status = ask_for_match(name, match);
            if (status == 404 || (status && !has_filters && status != POD_STATUS))
                fail_msg("%d for %s", status, json_dumps(match, 0));
            served_matches += status == POD_STATUS;
        }
    }
    ask_at_random(name, false);
}

/* ---- rounds ---- */

static void run_round(void)
{
    char name[16];
    bool restricted[OBJECTS];
    struct haproxy_info before, after;
    struct err err;
    for (int i = 0; i < OBJECTS; i++) {
        snprintf(name, sizeof(name), "i%d", i);
        restricted[i] = add_random_ingress(name);
        *name = 'r';
        add(INGRESS_HTTP_ROUTES, name,
            json_pack("{s{s[{ss}] s[s] so}}", "spec", "parentRefs", "name", "g", "hostnames", name, "rules",
                      list_of(1 + below(2), random_rule)));
    }
    ingress_plan_free(&plan);
    ingress_plan_make(&plan, &world);
    const struct haproxy_setup setup = {.plan = &plan, .ports = {true, true, "80"}, .as_nobody = true};
    if (haproxy_look(scratch.path, &before, &err) || haproxy_start(scratch.path, &setup, before.pid, &err) ||
        haproxy_look(scratch.path, &before, &err))
        fail_msg("%s", err.message);
    for (int i = 0; i < OBJECTS; i++) {
        snprintf(name, sizeof(name), "i%d", i);
        ask_at_random(name, restricted[i]);
        *name = 'r';
        ask_for_route(name);
    }
    assert_int_equal(ask("bystander", "/", ""), POD_STATUS);
    assert_int_equal(haproxy_look(scratch.path, &after, &err), 0);
    assert_int_equal(after.pid, before.pid);
}

static void test_haproxy_serves_random_objects(void **state)
{
    const unsigned other = getenv("ROUNDS") ? (unsigned)time(NULL) : 1;
    const char *given = getenv("SEED");
    const unsigned seed = given ? (unsigned)strtoul(given, NULL, 10) : other;
    const long rounds = strtol(getenv("ROUNDS") ?: ROUNDS, NULL, 10);
    mem_auto char *program = subprocess_find("haproxy");
    pthread_t pod;
    (void)state;
    if (!program || !net_isolate())
        skip();
    printf("seed %u\n", seed);
    random_state = seed;
    scratch_make(&scratch);
    pod_fd = net_listen(POD, 8080);
    assert_int_equal(pthread_create(&pod, NULL, run_pod, NULL), 0);
    add_surroundings();
    for (long i = 0; i < rounds; i++)
        run_round();
    assert_true(served_matches >= rounds);
    shutdown(pod_fd, SHUT_RDWR);
    pthread_join(pod, NULL);
    close(pod_fd);
}

static int finish(void **state)
{
    if (*scratch.path) {
        haproxy_end(scratch.path, true);
        scratch_remove(&scratch);
    }
    return end(state);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_haproxy_serves_random_objects, begin, finish)};
UNIT_MAIN(tests)
