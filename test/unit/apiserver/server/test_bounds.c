/* What clients may take of a node together: connections, memory for bodies; and headers that say two things.
 */
#include "unit.h"

#include "http/http_internal.h"
#include "http_fixture.h"
#include "http_pools.h"

#include <sys/resource.h>

#define CONFIGMAPS "/api/v1/namespaces/default/configmaps"

static struct http_fixture f;

static int group_setup(void **state)
{
    (void)state;
    http_fixture_open(&f);
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    http_fixture_close(&f);
    return 0;
}

static int ask(struct http_client *c, const char *path)
{
    http_ask(c, "GET", path, NULL, NULL);
    return c->status;
}

static unsigned connections(void)
{
    pthread_mutex_lock(&f.server->http->lock);
    unsigned count = f.server->http->connection_count;
    pthread_mutex_unlock(&f.server->http->lock);
    return count;
}

/* Who names nobody keeps nobody out who does; among those who do, the first have their place. */
static void test_idle_strangers_make_room(void **state)
{
    (void)state;
    enum { MAX = 6 };
    struct http_client strangers[MAX], admins[MAX], late;
    while (connections() > 0)
        usleep(1000);
    unsigned before = f.server->http->connections_max;
    f.server->http->connections_max = MAX;
    for (int i = 0; i < MAX; i++) {
        http_connect(&strangers[i], &f, f.anonymous);
        assert_int_equal(ask(&strangers[i], "/healthz"), 200);
    }
    for (int i = 0; i < MAX; i++) {
        http_connect(&admins[i], &f, f.admin);
        assert_int_equal(ask(&admins[i], "/api/v1/namespaces/default"), 200);
        assert_false(http_more(&strangers[i])); /* the oldest goes first */
    }
    http_connect(&late, &f, f.admin);
    assert_int_equal(ask(&late, "/api/v1/namespaces/default"), 429);
    f.server->http->connections_max = before;
    http_disconnect(&late);
    for (int i = 0; i < MAX; i++) {
        assert_int_equal(ask(&admins[i], "/api/v1/namespaces/default"), 200);
        http_disconnect(&admins[i]);
        http_disconnect(&strangers[i]);
    }
}

/* Who has named somebody does not count among them, however many do. */
static void test_strangers_have_a_limit_of_their_own(void **state)
{
    (void)state;
    enum { ADMINS = 4, STRANGERS = 3 };
    struct http_client strangers[STRANGERS], admins[ADMINS];
    unsigned before = f.server->http->strangers_max;
    while (connections() > 0)
        usleep(1000);
    f.server->http->strangers_max = STRANGERS - 1;
    for (int i = 0; i < ADMINS; i++) {
        http_connect(&admins[i], &f, f.admin);
        assert_int_equal(ask(&admins[i], "/api/v1/namespaces/default"), 200);
    }
    for (int i = 0; i < STRANGERS; i++) {
        http_connect(&strangers[i], &f, f.anonymous);
        assert_int_equal(ask(&strangers[i], "/healthz"), 200);
    }
    assert_false(http_more(&strangers[0]));
    assert_int_equal(ask(&strangers[1], "/healthz"), 200);
    f.server->http->strangers_max = before;
    for (int i = 0; i < STRANGERS; i++)
        http_disconnect(&strangers[i]);
    for (int i = 0; i < ADMINS; i++) {
        assert_int_equal(ask(&admins[i], "/api/v1/namespaces/default"), 200);
        http_disconnect(&admins[i]);
    }
}

/* Sends the headers of a write and a part of its body. */
static void begin_write(struct http_client *c, gnutls_certificate_credentials_t who, const char *path,
                        size_t len)
{
    mem_auto char *text = mem_printf("POST %s HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n"
                                     "Content-Length: %zu\r\n\r\n{",
                                     path, len);
    http_connect(c, &f, who);
    assert_true(http_send_text(c, text));
}

static void finish_write(struct http_client *c, size_t len, int status)
{
    mem_auto char *rest = mem_alloc(len);
    memset(rest, ' ', len);
    assert_true(http_send(c, rest, len - 1));
    assert_true(http_receive(c));
    assert_int_equal(c->status, status);
    if (status == 429)
        assert_non_null(strstr(c->headers.data, "Retry-After: 1"));
    http_disconnect(c);
}

static void await_active(unsigned count)
{
    while (atomic_load(&f.server->http->active) != count)
        usleep(1000);
}

static void test_no_memory_for_who_may_not(void **state)
{
    (void)state;
    struct http_client c;
    begin_write(&c, f.stranger, CONFIGMAPS, 3000000);
    await_active(1);
    assert_int_equal(http_pool_held(&f, HTTP_POOL_BODIES), 0);
    finish_write(&c, 3000000, 403);
    begin_write(&c, f.anonymous, "/katena/v1/join", 3000000);
    finish_write(&c, 3000000, 413);
}

static void test_bodies_have_a_bound_together(void **state)
{
    (void)state;
    enum { FIT = 21 }; /* of 3 MB into 64 MiB */
    struct http_client slow[FIT], next;
    for (int i = 0; i < FIT; i++)
        begin_write(&slow[i], f.admin, CONFIGMAPS, 3145728);
    http_pool_await(&f, HTTP_POOL_BODIES, (int64_t)FIT * 3145728);
    begin_write(&next, f.admin, CONFIGMAPS, 3145728);
    finish_write(&next, 3145728, 429);
    json_decref(http_json(&f, 201, "POST", CONFIGMAPS, NULL, "{\"metadata\":{\"name\":\"small\"}}"));
    for (int i = 0; i < FIT; i++)
        http_disconnect(&slow[i]);
    http_pool_await(&f, HTTP_POOL_BODIES, 0); /* all of it comes back */
}

/* Who stands in between has to see the same requests. */
static void test_unclear_lengths(void **state)
{
    (void)state;
    static const struct {
        const char *headers;
        int status;
    } cases[] = {{"Content-Length: 2\r\nContent-Length: 3\r\n", 400},
                 {"Content-Length: 2\r\nContent-Length: 2\r\n", 422},
                 {"Content-Length: -1\r\n", 400},
                 {"Transfer-Encoding: gzip\r\n", 400},
                 {"Transfer-Encoding: gzip, chunked\r\n", 400},
                 {"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n", 400}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct http_client c;
        mem_auto char *text =
            mem_printf("POST " CONFIGMAPS " HTTP/1.1\r\nHost: a\r\n%s\r\n{}", cases[i].headers);
        http_connect(&c, &f, f.admin);
        assert_true(http_send_text(&c, text));
        assert_true(http_receive(&c));
        assert_int_equal(c.status, cases[i].status);
        if (cases[i].status == 400) /* what follows might be a body or a request */
            assert_non_null(strcasestr(c.headers.data, "Connection: close"));
        http_disconnect(&c);
    }
}

static void test_plain_http_is_told(void **state)
{
    (void)state;
    static const char text[] = "GET /version HTTP/1.1\r\nHost: a\r\nUser-Agent: somebody\r\n\r\n";
    struct http_client c;
    char answer[200] = "";
    size_t len = 0;
    http_connect_tcp(&c, &f);
    assert_true(write(c.fd, text, strlen(text)) == (ssize_t)strlen(text));
    for (ssize_t n = 1; n > 0 && len<sizeof(answer) - 1; len += n> 0 ? (size_t)n : 0)
        n = read(c.fd, answer + len, sizeof(answer) - 1 - len);
    assert_string_equal(answer,
                        "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n");
    http_disconnect(&c);
}

/* The last one: the limit cannot be raised again. Both ends of each connection count against it. */
static void test_few_open_files_give_429(void **state)
{
    (void)state;
    enum { FILES = 900, SERVED = FILES * 4 / 9 };
    mem_auto struct http_client *clients = mem_calloc(SERVED + 1, sizeof(*clients));
    http_fixture_close(&f);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){FILES, FILES}), 0);
    http_fixture_open(&f);
    for (int i = 0; i <= SERVED; i++) {
        http_connect(&clients[i], &f, f.admin);
        assert_int_equal(ask(&clients[i], "/api"), i < SERVED ? 200 : 429);
    }
    for (int i = 0; i <= SERVED; i++)
        http_disconnect(&clients[i]);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_idle_strangers_make_room),
        cmocka_unit_test(test_strangers_have_a_limit_of_their_own),
        cmocka_unit_test(test_no_memory_for_who_may_not),
        cmocka_unit_test(test_bodies_have_a_bound_together),
        cmocka_unit_test(test_unclear_lengths),
        cmocka_unit_test(test_plain_http_is_told),
        cmocka_unit_test(test_few_open_files_give_429),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
