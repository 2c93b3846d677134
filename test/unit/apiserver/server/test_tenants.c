/* What one tenant cannot do to another: read a namespace's earlier incarnation, hold all of a pool or a
 * thread, or keep a watch after losing access. */
#include "unit.h"

#include "http/http_internal.h"
#include "http_fixture.h"
#include "http_pools.h"
#include "json_text.h"

#define NAMESPACES "/api/v1/namespaces"
#define RBAC "/apis/rbac.authorization.k8s.io/v1"
#define BINDINGS RBAC "/namespaces"
#define TEXT_MAX 512

static struct http_fixture f;

static int group_setup(void **state)
{
    (void)state;
    http_fixture_open(&f);
    json_decref(http_json(
        &f, 201, "POST", RBAC "/clusterroles", NULL,
        "{\"metadata\":{\"name\":\"tenant\"},"
        "\"rules\":[{\"apiGroups\":[\"\",\"metrics.k8s.io\"],\"resources\":[\"*\"],\"verbs\":[\"*\"]}]}"));
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    http_fixture_close(&f);
    return 0;
}

/* ---- as the administrator ---- */

/* The text lasts until the next call. */
__attribute__((format(printf, 1, 2))) static const char *path_of(const char *format, ...)
{
    static char text[TEXT_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return text;
}

/* Takes body. Returns the new resourceVersion. */
static unsigned long long put(int status, const char *method, const char *path, json_t *body)
{
    mem_auto char *text = json_dumps(body, 0);
    json_decref(body);
    json_auto_t *answer = http_json(&f, status, method, path, NULL, text);
    return strtoull(json_str_or_empty(answer, "metadata", "resourceVersion"), NULL, 10);
}

static unsigned long long create(const char *path, const char *name)
{
    return put(201, "POST", path, jq("{'metadata':{'name':'%s'}}", name));
}

static void delete_object(const char *path)
{
    json_decref(http_json(&f, 200, "DELETE", path, NULL, NULL));
}

/* A service account with all rights in its namespace. Returns its header, the caller's. */
static char *add_account(const char *namespace, const char *name)
{
    create(path_of(NAMESPACES "/%s/serviceaccounts", namespace), name);
    put(201, "POST", path_of(BINDINGS "/%s/rolebindings", namespace),
        jq("{'metadata':{'name':'%s'},'roleRef':{'kind':'ClusterRole','name':'tenant'},"
           "'subjects':[{'kind':'ServiceAccount','name':'%s'}]}",
           name, name));
    json_auto_t *token = http_json(
        &f, 201, "POST", path_of(NAMESPACES "/%s/serviceaccounts/%s/token", namespace, name), NULL, "{}");
    return mem_printf("Authorization: Bearer %s\r\n", json_str_or_empty(token, "status", "token"));
}

/* ---- as a tenant ---- */

/* bearer NULL: as the administrator. Returns the status; the body is yet to be read. */
static int begin(struct http_client *c, const char *bearer, const char *path)
{
    mem_auto char *text = mem_printf("GET %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", path, bearer ?: "");
    http_connect(c, &f, bearer ? f.anonymous : f.admin);
    assert_true(http_send_text(c, text));
    assert_true(http_receive_head(c));
    return c->status;
}

static int status_of(const char *bearer, const char *path)
{
    struct http_client c;
    int status = begin(&c, bearer, path);
    http_disconnect(&c);
    return status;
}

/* Reads a watch until it has shown text (true), or has ended. */
static bool shows(struct http_client *c, const char *text)
{
    while (!strstr(buf_str(&c->body), text))
        if (!http_chunk(c, &c->body))
            return false;
    return true;
}

static bool watch_shows(const char *bearer, const char *path, const char *text)
{
    struct http_client c;
    assert_int_equal(begin(&c, bearer, path), 200);
    bool shown = shows(&c, text);
    http_disconnect(&c);
    return shown;
}

/* ---- an earlier namespace of the same name ---- */

#define SECRETS NAMESPACES "/shop/secrets"

static void test_an_earlier_namespace_is_not_shown(void **state)
{
    (void)state;
    unsigned long long first = create(NAMESPACES, "shop");
    create(SECRETS, "earlier-1");
    unsigned long long full = create(SECRETS, "earlier-2");
    json_auto_t *page = http_json(&f, 200, "GET", SECRETS "?limit=1", NULL, NULL);
    delete_object(SECRETS "/earlier-1");
    delete_object(SECRETS "/earlier-2");
    delete_object(NAMESPACES "/shop");
    put(200, "PUT", NAMESPACES "/shop/finalize", jq("{'metadata':{'name':'shop'},'spec':{'finalizers':[]}}"));
    unsigned long long second = create(NAMESPACES, "shop");
    mem_auto char *tenant = add_account("shop", "new");
    create(SECRETS, "own");
    put(200, "PUT", NAMESPACES "/shop", jq("{'metadata':{'name':'shop','labels':{'changed':'since'}}}"));

    assert_true(watch_shows(tenant, path_of(SECRETS "?watch=1&resourceVersion=%llu", first), "\"code\":410"));
    assert_false(watch_shows(tenant, path_of(SECRETS "?watch=1&resourceVersion=%llu", first), "earlier"));
    assert_false(
        watch_shows(tenant, path_of("/api/v1/watch/namespaces/shop?resourceVersion=%llu", first), "DELETED"));
    assert_int_equal(
        status_of(tenant, path_of(SECRETS "?resourceVersionMatch=Exact&resourceVersion=%llu", full)), 410);
    assert_int_equal(
        status_of(tenant, path_of(SECRETS "?continue=%s", json_str_or_empty(page, "metadata", "continue"))),
        410);

    /* Its own past stays open to the tenant, and all of it to those who may read every namespace. */
    assert_true(watch_shows(tenant, path_of(SECRETS "?watch=1&resourceVersion=%llu", second), "\"own\""));
    assert_int_equal(
        status_of(tenant, path_of(SECRETS "?resourceVersionMatch=Exact&resourceVersion=%llu", second)), 200);
    assert_true(watch_shows(NULL, path_of(SECRETS "?watch=1&resourceVersion=%llu", first), "earlier-2"));
}

static void test_a_namespace_can_be_watched_before_it_exists(void **state)
{
    (void)state;
    struct http_client c;
    mem_auto char *bearer = add_account("default", "early");
    put(201, "POST", RBAC "/clusterroles",
        jq("{'metadata':{'name':'early'},'rules':[{'apiGroups':[''],'resources':['namespaces'],"
           "'resourceNames':['soon'],'verbs':['watch']}]}"));
    unsigned long long head =
        put(201, "POST", RBAC "/clusterrolebindings",
            jq("{'metadata':{'name':'early'},'roleRef':{'kind':'ClusterRole','name':'early'},"
               "'subjects':[{'kind':'ServiceAccount','namespace':'default','name':'early'}]}"));
    assert_int_equal(begin(&c, bearer, path_of("/api/v1/watch/namespaces/soon?resourceVersion=%llu", head)),
                     200);
    create(NAMESPACES, "soon");
    assert_true(shows(&c, "ADDED"));
    http_disconnect(&c);
}

/* ---- revocation ---- */

#define CONFIGMAPS NAMESPACES "/default/configmaps"

static void test_a_watch_ends_with_its_account_or_right(void **state)
{
    (void)state;
    static const char *const paths[] = {CONFIGMAPS "?watch=1", "/katena/v1/ui/watch?path0=" CONFIGMAPS};
    static const char *const revoked[] = {NAMESPACES "/default/serviceaccounts/a",
                                          BINDINGS "/default/rolebindings/a"};
    mem_auto char *bystander = add_account("default", "b");
    struct http_client stays, goes;
    assert_int_equal(begin(&stays, bystander, paths[0]), 200);
    for (int i = 0; i < 4; i++) {
        mem_auto char *bearer = add_account("default", "a"), *name = mem_printf("later-%d", i);
        assert_int_equal(begin(&goes, bearer, paths[i / 2]), 200);
        delete_object(revoked[i % 2]);
        create(CONFIGMAPS, name);
        assert_false(shows(&goes, name));
        assert_true(shows(&stays, name));
        http_disconnect(&goes);
        delete_object(revoked[!(i % 2)]);
    }
    delete_object(BINDINGS "/default/rolebindings/b"); /* it ends without a further event, too */
    assert_false(shows(&stays, "nothing has this"));
    http_disconnect(&stays);
}

static void test_a_watch_ends_with_the_right_to_impersonate(void **state)
{
    (void)state;
    static const char *const parts[] = {"users", "groups"};
    mem_auto char *bearer = add_account("default", "helper");
    mem_auto char *as =
        mem_printf("%sImpersonate-User: boss\r\nImpersonate-Group: system:masters\r\n", bearer);
    for (int i = 0; i < 2; i++)
        put(201, "POST", RBAC "/clusterroles",
            jq("{'metadata':{'name':'%s'},'rules':[{'apiGroups':[''],'resources':['%s'],'verbs':['"
               "impersonate']}]}",
               parts[i], parts[i]));
    for (int revoked = 0; revoked < 2; revoked++) {
        struct http_client c;
        mem_auto char *before = mem_printf("before-%d", revoked), *after = mem_printf("after-%d", revoked);
        for (int i = 0; i < 2; i++)
            put(201, "POST", RBAC "/clusterrolebindings",
                jq("{'metadata':{'name':'%s'},'roleRef':{'kind':'ClusterRole','name':'%s'},"
                   "'subjects':[{'kind':'ServiceAccount','namespace':'default','name':'helper'}]}",
                   parts[i], parts[i]));
        assert_int_equal(begin(&c, as, CONFIGMAPS "?watch=1"), 200);
        create(CONFIGMAPS, before);
        assert_true(shows(&c, before));
        delete_object(path_of(RBAC "/clusterrolebindings/%s", parts[revoked]));
        create(CONFIGMAPS, after);
        assert_false(shows(&c, after));
        http_disconnect(&c);
        delete_object(path_of(RBAC "/clusterrolebindings/%s", parts[!revoked]));
    }
}

/* ---- work ---- */

static void test_a_role_of_billions_of_permissions_is_refused(void **state)
{
    (void)state;
    create(NAMESPACES, "roles");
    mem_auto char *bearer = add_account("roles", "a");
    put(201, "POST", BINDINGS "/roles/rolebindings",
        jq("{'metadata':{'name':'admin'},'roleRef':{'kind':'ClusterRole','name':'system:aggregate-to-admin'},"
           "'subjects':[{'kind':'ServiceAccount','name':'a'}]}"));
    json_auto_t *role = jq("{'metadata':{'name':'r'},'rules':[{}]}");
    static const char *const lists[][2] = {
        {"verbs", "get"}, {"apiGroups", ""}, {"resources", "pods"}, {"resourceNames", "p"}};
    for (size_t i = 0; i < 1200; i++)
        json_array_append_new(json_array_ensure(json_array_get(json_at(role, "rules"), 0), lists[i % 4][0]),
                              json_string(lists[i % 4][1]));
    mem_auto char *body = json_dumps(role, 0);
    struct http_client c;
    http_connect(&c, &f, f.anonymous);
    http_ask(&c, "POST", BINDINGS "/roles/roles", bearer, body);
    assert_int_equal(c.status, 403);
    assert_non_null(strstr(buf_str(&c.body), "more than 100000 combinations"));
    http_disconnect(&c);
}

/* ---- connections ---- */

static void limit_connections(unsigned max)
{
    pthread_mutex_lock(&f.server->http->lock);
    f.server->http->connections_max = max;
    pthread_mutex_unlock(&f.server->http->lock);
}

/* Opens watches until one is refused; returns how many there are. */
static int fill(struct http_client *watches, const char *bearer, const char *namespace)
{
    int count = 0;
    while (begin(&watches[count], bearer, path_of(NAMESPACES "/%s/pods?watch=1", namespace)) == 200)
        count++;
    assert_int_equal(watches[count].status, 429);
    http_disconnect(&watches[count]);
    return count;
}

static void test_a_tenant_gets_half_of_the_free_connections(void **state)
{
    (void)state;
    enum { MAX = 34 }; /* two are reserved */
    struct http_client watches[2 * MAX];
    create(NAMESPACES, "one");
    create(NAMESPACES, "two");
    mem_auto char *one = add_account("one", "a"), *same = add_account("one", "b"),
                  *two = add_account("two", "a");
    http_pool_await(&f, HTTP_POOL_CONNECTIONS, 0);
    unsigned before = f.server->http->connections_max;
    limit_connections(MAX);
    assert_int_equal(fill(watches, one, "one"), 16);
    assert_int_equal(fill(watches + 16, same, "one"), 0);
    assert_int_equal(fill(watches + 16, two, "two"), 8);
    assert_int_equal(status_of(one, "/livez"), 200);
    for (int i = 24; i < MAX; i++)
        assert_int_equal(begin(&watches[i], NULL, NAMESPACES "?watch=1"), 200);
    assert_int_equal(status_of("", "/livez"), 200);
    limit_connections(before);
    for (int i = 0; i < MAX; i++)
        http_disconnect(&watches[i]);
    http_pool_await(&f, HTTP_POOL_CONNECTIONS, 0);
}

/* ---- other pools ---- */

/* Announces the largest body, and sends none of it. */
static void begin_upload(struct http_client *c, const char *bearer, const char *namespace,
                         const char *headers)
{
    mem_auto char *text = mem_printf("POST " NAMESPACES "/%s/configmaps HTTP/1.1\r\nHost: a\r\n%s%s"
                                     "Content-Length: %d\r\n\r\n",
                                     namespace, bearer, headers, API_BODY_MAX);
    http_connect(c, &f, f.anonymous);
    assert_true(http_send_text(c, text));
}

/* Returns the status. */
static int create_large(const char *bearer, const char *namespace, const char *query)
{
    struct http_client c;
    mem_auto char *body =
        mem_printf("{\"metadata\":{\"name\":\"large\"},\"data\":{\"a\":\"%*s\"}}", 100000, "");
    http_connect(&c, &f, f.anonymous);
    http_ask(&c, "POST", path_of(NAMESPACES "/%s/configmaps%s", namespace, query), bearer, body);
    http_disconnect(&c);
    return c.status;
}

static void test_slow_uploads_leave_room_for_others(void **state)
{
    (void)state;
    enum { FIT = 10 }; /* half of 60 MiB */
    struct http_client slow[FIT], next;
    create(NAMESPACES, "slow");
    create(NAMESPACES, "fast");
    mem_auto char *one = add_account("slow", "a"), *same = add_account("slow", "b"),
                  *other = add_account("fast", "a");
    for (int i = 0; i < FIT; i++)
        begin_upload(&slow[i], one, "slow", "");
    http_pool_await(&f, HTTP_POOL_BODIES, (int64_t)FIT * API_BODY_MAX);
    begin_upload(&next, same, "slow", "Expect: 100-continue\r\n");
    assert_true(http_receive(&next));
    assert_int_equal(next.status, 429);
    http_disconnect(&next);
    assert_int_equal(create_large(other, "fast", ""), 201);
    for (int i = 0; i < FIT; i++)
        http_disconnect(&slow[i]);
    http_pool_await(&f, HTTP_POOL_BODIES, 0);
    assert_int_equal(create_large(same, "slow", ""), 201);
}

#define FULL "system:serviceaccount:full:"

static void test_a_tenant_with_its_share_of_a_pool_is_refused_alone(void **state)
{
    (void)state;
    static const struct {
        enum http_pool pool;
        int share;
        const char *prefix, *suffix; /* of the path, around the namespace */
    } cases[] = {{HTTP_POOL_ANSWERS, 60 << 20, NAMESPACES, "configmaps/large"},
                 {HTTP_POOL_LISTS, 240, NAMESPACES, "configmaps"},
                 {HTTP_POOL_WORKERS, 120, "/apis/metrics.k8s.io/v1beta1/namespaces", "pods"}};
    create(NAMESPACES, "full");
    create(NAMESPACES, "free");
    mem_auto char *full = add_account("full", "a"), *other = add_account("free", "a");
    http_pool_add(&f, HTTP_POOL_FINALS, FULL, 1920);
    assert_int_equal(create_large(full, "full", "?commit=irreversible"),
                     429); /* written, but not waited for */
    assert_int_equal(create_large(other, "free", "?commit=irreversible"), 201);
    http_pool_add(&f, HTTP_POOL_FINALS, FULL, -1920);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        mem_auto char *path = mem_printf("%s/full/%s", cases[i].prefix, cases[i].suffix);
        http_pool_add(&f, cases[i].pool, FULL, cases[i].share);
        assert_int_equal(status_of(full, path), 429);
        assert_int_equal(status_of(other, path_of("%s/free/%s", cases[i].prefix, cases[i].suffix)), 200);
        http_pool_add(&f, cases[i].pool, FULL, -cases[i].share);
        assert_int_equal(status_of(full, path), 200);
    }
    for (enum http_pool pool = 0; pool < HTTP_POOLS; pool++)
        http_pool_await(&f, pool, 0);
}

int main(int argc, char **argv)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_earlier_namespace_is_not_shown),
        cmocka_unit_test(test_a_namespace_can_be_watched_before_it_exists),
        cmocka_unit_test(test_a_watch_ends_with_its_account_or_right),
        cmocka_unit_test(test_a_watch_ends_with_the_right_to_impersonate),
        cmocka_unit_test(test_a_role_of_billions_of_permissions_is_refused),
        cmocka_unit_test(test_a_tenant_gets_half_of_the_free_connections),
        cmocka_unit_test(test_slow_uploads_leave_room_for_others),
        cmocka_unit_test(test_a_tenant_with_its_share_of_a_pool_is_refused_alone),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
