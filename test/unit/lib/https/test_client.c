/* The client and its pool, against a real server and one that never answers. */
#include "https_server.h"
#include "scratch.h"

#include "https/pool.h"

#include <semaphore.h>

#define LONG_MS 200000

static struct scratch dirs[2];
static struct pki *ours, *others;
static struct https_server server;
static char url[64], address[32];

static int echo(struct MHD_Connection *connection, const char *path, const struct buf *body, struct buf *out)
{
    const char *word = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Word");
    buf_printf(out, "%s %s %s", path, word ? word : "-", buf_str(body));
    return body->len ? 201 : 200;
}

static int ask(const struct https_options *options, struct https_request request, struct https_answer *answer)
{
    struct https_client *client;
    assert_int_equal(https_open(&client, options, NULL), 0);
    request.answer_max = 16;
    int rc = https_do(client, &request, answer, NULL);
    https_close(client);
    return rc;
}

static void test_an_answer_is_bounded(void **state)
{
    (void)state;
    const char *const headers[] = {"Word: b", NULL};
    https_answer_auto struct https_answer answer = {0};
    buf_auto struct buf body = BUF_INIT;
    struct https_options options = {.ca.text = pki_ca_cert(ours)};
    struct https_request request = {.url = url, .headers = headers, .body = &body};
    buf_puts(&body, "0123456789x");
    assert_int_equal(ask(&options, request, &answer), 0);
    assert_int_equal(answer.status, 201);
    buf_puts(&body, "y");
    assert_int_equal(ask(&options, request, &answer), ERR_TOO_LARGE);
    assert_string_equal(buf_str(&answer.body), "/a b 0123456789x");
}

static void test_a_url_may_have_spaces(void **state)
{
    (void)state;
    https_answer_auto struct https_answer answer = {0};
    mem_auto char *spaced = mem_printf("%s b", url);
    assert_int_equal(ask(&(struct https_options){.ca.text = pki_ca_cert(ours)},
                         (struct https_request){.url = spaced}, &answer),
                     0);
    assert_string_equal(buf_str(&answer.body), "/a b - ");
}

static void test_who_is_believed(void **state)
{
    (void)state;
    const struct {
        const char *url;
        const struct pki *ca;
        enum https_trust trust;
        int rc;
    } cases[] = {
        {"https://hook.test/", ours, HTTPS_TRUST_NAME, 0},
        {"https://hook.test/", others, HTTPS_TRUST_NAME, ERR_UNAVAILABLE},
        {"https://other.test/", ours, HTTPS_TRUST_NAME, ERR_UNAVAILABLE},
        {"https://hook.test/", ours, HTTPS_TRUST_AS_GO, 0},
        {"https://hook.test/", others, HTTPS_TRUST_AS_GO, ERR_UNAVAILABLE},
        {"https://other.test/", ours, HTTPS_TRUST_AS_GO, ERR_UNAVAILABLE},
        {"https://other.test/", ours, HTTPS_TRUST_CA, 0},
        {"https://other.test/", others, HTTPS_TRUST_CA, ERR_UNAVAILABLE},
        {"https://other.test/", others, HTTPS_TRUST_ANYBODY, 0},
        {"http://hook.test/", ours, HTTPS_TRUST_NAME, ERR_UNAVAILABLE},
    };
    https_answer_auto struct https_answer answer = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct https_options options = {.trust = cases[i].trust, .ca.text = pki_ca_cert(cases[i].ca)};
        struct https_request request = {.url = cases[i].url, .address = address};
        assert_int_equal(ask(&options, request, &answer), cases[i].rc);
    }
}

struct outcome {
    sem_t done;
    atomic_int code;
};

static void on_done(void *arg, struct https_answer *answer, const struct err *err)
{
    struct outcome *outcome = arg;
    outcome->code = err->code ? err->code : answer->status;
    sem_post(&outcome->done);
}

static int send_to(struct https_pool *pool, const struct pki *ca, const char *to, int64_t ms,
                   struct outcome *outcome)
{
    struct https_options options = {.trust = HTTPS_TRUST_AS_GO, .ca.text = pki_ca_cert(ca)};
    struct https_request request = {.url = to, .timeout_ms = ms, .answer_max = 100};
    return https_pool_send(pool, &options, &request, on_done, outcome, NULL);
}

static int ask_pool(struct https_pool *pool, const struct pki *ca, const char *to, int64_t ms)
{
    struct outcome outcome;
    sem_init(&outcome.done, 0, 0);
    int rc = send_to(pool, ca, to, ms, &outcome);
    if (rc)
        return rc;
    sem_wait(&outcome.done);
    return outcome.code;
}

static void test_connections_are_kept_for_the_same_trust(void **state)
{
    (void)state;
    struct https_pool *pool = https_pool_new();
    int before = server.connections;
    for (int i = 0; i < 3; i++)
        assert_int_equal(ask_pool(pool, ours, url, LONG_MS), 200);
    assert_int_equal(server.connections, before + 1);
    for (int i = 0; i < 2; i++)
        assert_int_equal(ask_pool(pool, others, url, LONG_MS), ERR_UNAVAILABLE);
    https_pool_free(pool);
}

static void test_a_tenant_gets_half_of_a_lane(void **state)
{
    (void)state;
    int port, fd = https_server_listen(&port);
    mem_auto char *silent = mem_printf("https://127.0.0.1:%d/", port);
    const struct https_options options = {.trust = HTTPS_TRUST_AS_GO, .ca.text = pki_ca_cert(ours)};
    const struct https_request request = {.url = silent, .timeout_ms = LONG_MS};
    struct https_pool *pool = https_pool_new();
    struct outcome all, other;
    int sent = 0, connections[HTTPS_LANE_CONNECTIONS_MAX / 2];
    sem_init(&other.done, 0, 0);
    sem_init(&all.done, 0, 0);
    while (!https_pool_send_for(pool, "one", &options, &request, on_done, &all, NULL))
        sent++;
    assert_int_equal(sent, HTTPS_LANE_REQUESTS_MAX / 2);
    for (int i = 0; i < HTTPS_LANE_CONNECTIONS_MAX / 2; i++)
        connections[i] = accept(fd, NULL, NULL);
    /* The next connection is the other tenant's, though hundreds of requests have waited longer. */
    assert_int_equal(https_pool_send_for(pool, "two", &options, &request, on_done, &other, NULL), 0);
    close(accept(fd, NULL, NULL));
    sem_wait(&other.done);
    assert_int_equal(other.code, ERR_UNAVAILABLE);
    https_pool_free(pool);
    for (int i = 0; i < HTTPS_LANE_CONNECTIONS_MAX / 2; i++)
        close(connections[i]);
    close(fd);
}

static void test_a_silent_server_holds_up_only_its_own(void **state)
{
    (void)state;
    int port, ended, fd = https_server_listen(&port);
    mem_auto char *silent = mem_printf("https://127.0.0.1:%d/", port);
    struct https_pool *pool = https_pool_new();
    struct outcome all;
    sem_init(&all.done, 0, 0);
    for (int i = 0; i < HTTPS_LANE_REQUESTS_MAX; i++) {
        if (i == 0 || i == HTTPS_LANE_CONNECTIONS_MAX) /* with a connection, and without */
            assert_int_equal(ask_pool(pool, ours, silent, 5), ERR_TIMEOUT);
        assert_int_equal(send_to(pool, ours, silent, LONG_MS, &all), 0);
    }
    assert_int_equal(ask_pool(pool, ours, silent, LONG_MS), ERR_TOO_MANY);
    assert_int_equal(ask_pool(pool, ours, url, LONG_MS), 200);
    https_pool_stop(pool);
    sem_getvalue(&all.done, &ended);
    assert_int_equal(ended, HTTPS_LANE_REQUESTS_MAX);
    assert_int_equal(all.code, ERR_GONE);
    assert_int_equal(ask_pool(pool, ours, url, LONG_MS), ERR_GONE);
    https_pool_free(pool);
    close(fd);
}

static void test_a_transfer_that_stalls_ends(void **state)
{
    (void)state;
    int port, fd = https_server_listen(&port);
    mem_auto char *silent = mem_printf("http://127.0.0.1:%d/", port);
    https_answer_auto struct https_answer answer = {0};
    struct https_options options = {.plain_too = true};
    assert_int_equal(ask(&options, (struct https_request){.url = silent, .stall_s = 1}, &answer),
                     ERR_TIMEOUT);
    close(fd);
}

static struct pki *make_pki(struct scratch *dir)
{
    const char *const names[] = {"127.0.0.1", "hook.test", NULL};
    struct pki_options options = {.data_dir = dir->path, .node_name = "node", .addresses = names};
    struct pki *pki;
    struct err err;
    scratch_make_in_memory(dir);
    assert_int_equal(pki_open(&pki, &options, &err), 0);
    return pki;
}

static int start(void **state)
{
    (void)state;
    ours = make_pki(&dirs[0]);
    others = make_pki(&dirs[1]);
    server.answer = echo;
    https_server_start(&server, ours);
    snprintf(address, sizeof(address), "127.0.0.1:%d", server.port);
    snprintf(url, sizeof(url), "https://%s/a", address);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    https_server_stop(&server);
    pki_close(ours);
    pki_close(others);
    scratch_remove(&dirs[0]);
    scratch_remove(&dirs[1]);
    return 0;
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_an_answer_is_bounded, start, stop),
    cmocka_unit_test_setup_teardown(test_a_url_may_have_spaces, start, stop),
    cmocka_unit_test_setup_teardown(test_who_is_believed, start, stop),
    cmocka_unit_test_setup_teardown(test_connections_are_kept_for_the_same_trust, start, stop),
    cmocka_unit_test_setup_teardown(test_a_tenant_gets_half_of_a_lane, start, stop),
    cmocka_unit_test_setup_teardown(test_a_silent_server_holds_up_only_its_own, start, stop),
    cmocka_unit_test(test_a_transfer_that_stalls_ends),
};
UNIT_MAIN(tests)
