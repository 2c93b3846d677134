/* Requests that wait at the edge, for a seat, another server or events over a WebSocket: their clients leave,
 * and the server stops under them. */
#include "http_fixture.h"

#include "base/mem.h"

#define FLOW "/apis/flowcontrol.apiserver.k8s.io/v1/"
#define JSON "Content-Type: application/json\r\n"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define ASK "GET /api HTTP/1.1\r\nHost: api\r\n\r\n"

static struct http_fixture f;

/* Until a figure of the strangers' level is this. */
static void await_figure(const char *name, int value)
{
    mem_auto char *line = mem_printf("_%s{priority_level=\"global-default\"} %d\n", name, value);
    struct http_client c;
    http_connect(&c, &f, f.admin);
    for (int tries = 0;; tries++) {
        http_ask(&c, "GET", "/metrics", "", NULL);
        if (strstr(buf_str(&c.body), line))
            break;
        assert_true(tries < 6000);
        usleep(10000);
    }
    http_disconnect(&c);
}

static void test_a_queue_overflows_empties_and_ends(void **state)
{
    (void)state;
    struct http_client first, second;
    http_fixture_open(&f);
    json_decref(
        http_json(&f, 200, "PATCH", FLOW "prioritylevelconfigurations/global-default", MERGE,
                  "{\"spec\":{\"limited\":{\"nominalConcurrencyShares\":0,\"borrowingLimitPercent\":0,"
                  "\"limitResponse\":{\"queuing\":{\"handSize\":1,\"queueLengthLimit\":1}}}}}"));
    await_figure("nominal_limit_seats", 0);
    http_connect(&first, &f, f.stranger);
    http_connect(&second, &f, f.stranger);
    assert_true(http_send_text(&first, ASK));
    await_figure("current_inqueue_requests", 1);
    for (int i = 0; i < 2; i++) {
        http_ask(&second, "GET", "/api", "", NULL);
        assert_int_equal(second.status, 429);
    }
    http_disconnect(&first);
    await_figure("current_inqueue_requests", 0);
    assert_true(http_send_text(&second, ASK));
    await_figure("current_inqueue_requests", 1);
    http_fixture_close(&f);
    http_disconnect(&second);
}

static void add_node(const char *name, int port)
{
    mem_auto char *node = mem_printf(
        "{\"metadata\":{\"name\":\"%s\",\"annotations\":{\"katena.io/api-endpoint\":\"127.0.0.1:%d\"}}}",
        name, port);
    json_decref(http_json(&f, 201, "POST", "/api/v1/nodes", JSON, node));
}

static void test_a_silent_server_holds_up_nobody(void **state)
{
    (void)state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    struct http_client waiting, other;
    int silent = socket(AF_INET, SOCK_STREAM, 0);
    assert_false(bind(silent, (struct sockaddr *)&address, len) || listen(silent, 1) ||
                 getsockname(silent, (struct sockaddr *)&address, &len));
    http_fixture_open_as(&f, "self", NULL);
    add_node("self", f.port);
    add_node("silent", ntohs(address.sin_port));
    http_connect(&waiting, &f, f.admin);
    assert_true(
        http_send_text(&waiting, "GET /api/v1/nodes/silent/proxy/healthz HTTP/1.1\r\nHost: api\r\n\r\n"));
    int taken = accept(silent, NULL, NULL);
    http_connect(&other, &f, f.admin);
    for (int i = 0; i < 2; i++) {
        http_ask(&other, "GET", "/api/v1/nodes/self/proxy/healthz", "", NULL);
        assert_string_equal(buf_str(&other.body), "ok");
    }
    assert_true(http_send_text(&other,
                               "GET /api/v1/nodes?watch=true HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\n"
                               "Upgrade: websocket\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"));
    assert_true(http_receive_head(&other));
    assert_int_equal(other.status, 101);
    http_fixture_close(&f);
    http_disconnect(&waiting);
    http_disconnect(&other);
    close(taken);
    close(silent);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_queue_overflows_empties_and_ends),
    cmocka_unit_test(test_a_silent_server_holds_up_nobody),
};
UNIT_MAIN(tests)
