/* HTTP probes, asked of a server that leads them about. */
#include "unit.h"

#include "codec/json.h"
#include "kubelet/container/http_get.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static int server_fd, port;
static atomic_int requests;

/* What a path answers: the head of an answer. Behind "/endless" comes more and more. */
static void answer(int fd, const char *path)
{
    static const char *const locations[][2] = {
        {"/moved", "/here"}, {"/gone", "/nowhere"}, {"/loop", "/loop"}};
    char head[256] = "HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", block[1024];
    memset(block, 'x', sizeof(block));
    if (!strcmp(path, "/here"))
        strcpy(head, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    else if (!strncmp(path, "/echo", 5))
        snprintf(head, sizeof(head), "HTTP/1.1 200 OK\r\n\r\n<%s>", path);
    else if (!strcmp(path, "/endless"))
        strcpy(head, "HTTP/1.1 200 OK\r\n\r\n");
    else if (!strcmp(path, "/away"))
        snprintf(
            head, sizeof(head),
            "HTTP/1.1 302 Found\r\nLocation: http://localhost:%d/nowhere\r\nContent-Length: 4\r\n\r\naway",
            port);
    else if (!strcmp(path, "/other"))
        snprintf(head, sizeof(head),
                 "HTTP/1.1 302 Found\r\nLocation: gopher://127.0.0.1:%d/here\r\nContent-Length: 0\r\n\r\n",
                 port);
    for (size_t i = 0; i < 3; i++)
        if (!strcmp(path, locations[i][0]))
            snprintf(head, sizeof(head), "HTTP/1.1 301 Moved\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n",
                     locations[i][1]);
    send(fd, head, strlen(head), MSG_NOSIGNAL);
    while (!strcmp(path, "/endless") && send(fd, block, sizeof(block), MSG_NOSIGNAL) > 0)
        ;
}

static void *serve(void *arg)
{
    int fd;
    while ((fd = accept(server_fd, NULL, NULL)) >= 0) {
        char request[2048], path[64];
        ssize_t n = recv(fd, request, sizeof(request) - 1, 0);
        request[n > 0 ? n : 0] = '\0';
        atomic_fetch_add(&requests, 1);
        if (sscanf(request, "GET %63s", path) == 1)
            answer(fd, path);
        close(fd);
    }
    return arg;
}

/* The answer's body; the caller frees. An error is the text that http_get tells. */
static char *ask(const char *path, long *status)
{
    struct err err = {0};
    struct https_answer got = {0};
    json_auto_t *action = json_pack("{ss si}", "path", path, "port", port);
    *status = http_get(action, NULL, "127.0.0.1", (struct probe_limit){.timeout_s = 20}, &got, &err)
                  ? 0
                  : got.status;
    char *text = strdup(*status ? buf_str(&got.body) : err.message);
    https_answer_free(&got);
    return text;
}

static void expect(const char *path, long wanted_status, const char *wanted)
{
    long status;
    char *text = ask(path, &status);
    assert_int_equal(status, wanted_status);
    assert_non_null(strstr(text, wanted));
    free(text);
}

static void test_redirects(void **state)
{
    (void)state;
    expect("/moved", 200, "ok");
    expect("/gone", 404, "");
    expect("/away", 302, "away"); /* another host, though it is the same machine */
    atomic_store(&requests, 0);
    expect("/loop", 0, "stopped after 10 redirects");
    assert_int_equal(atomic_load(&requests), 10);
    atomic_store(&requests, 0);
    expect("/other", 0, "not supported"); /* a container does not choose what its node speaks */
    assert_int_equal(atomic_load(&requests), 1);
}

static void test_a_path_is_escaped(void **state)
{
    (void)state;
    expect("/echo/a b/\xc3\xa4?q=x y", 200, "</echo/a%20b/%C3%A4?q=x%20y>");
    expect("/echo/100%/{a}?q={b}", 200, "</echo/100%25/%7Ba%7D?q={b}>");
    expect("echo/a%2Fb/../c#part", 200, "</echo/a%2Fb/../c>");
    expect("http://elsewhere:1/echo", 200, "</echo>");
}

static void test_a_host_or_header_cannot_add_to_the_request(void **state)
{
    (void)state;
    json_auto_t *actions = json_pack("[{ss si} {si s[{ss ss}]}]", "host", "u@127.0.0.1", "port", port, "port",
                                     port, "httpHeaders", "name", "A", "value", "1\r\nB: 2");
    atomic_store(&requests, 0);
    for (size_t i = 0; i < json_array_size(actions); i++) {
        struct err err = {0};
        https_answer_auto struct https_answer got = {0};
        assert_int_equal(http_get(json_array_get(actions, i), NULL, "127.0.0.1",
                                  (struct probe_limit){.timeout_s = 20}, &got, &err),
                         ERR_INVALID);
    }
    assert_int_equal(atomic_load(&requests), 0);
}

static void test_endless_answer(void **state)
{
    (void)state;
    long status;
    char *text = ask("/endless", &status);
    assert_int_equal(status, 200);
    assert_int_equal(strlen(text), HTTP_BODY_MAX);
    free(text);
}

static void expect_port(const char *value, int wanted, const char *problem)
{
    struct err err = {0};
    int number = 0;
    json_auto_t *given = json_loads(value, JSON_DECODE_ANY, NULL);
    json_auto_t *spec = json_pack("{s[{ss si}]}", "ports", "name", "web", "containerPort", 8080);
    assert_int_equal(http_port(&number, given, spec, &err), problem ? ERR_INVALID : 0);
    assert_int_equal(number, wanted);
    if (problem)
        assert_string_equal(err.message, problem);
}

static void test_ports(void **state)
{
    (void)state;
    expect_port("80", 80, NULL);
    expect_port("\"web\"", 8080, NULL);
    expect_port("\"81\"", 81, NULL);
    expect_port("\"http\"", 0, "the container has no port named \"http\"");
    expect_port("70000", 0, "invalid port number: 70000");
}

static int setup(void **state)
{
    static pthread_t thread;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    server_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(server_fd, (struct sockaddr *)&address, sizeof(address)) || listen(server_fd, 16) ||
        getsockname(server_fd, (struct sockaddr *)&address, &len))
        return -1;
    port = ntohs(address.sin_port);
    *state = &thread;
    return pthread_create(&thread, NULL, serve, NULL);
}

static int teardown(void **state)
{
    shutdown(server_fd, SHUT_RDWR);
    pthread_join(*(pthread_t *)*state, NULL);
    close(server_fd);
    return 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_redirects),
        cmocka_unit_test(test_a_path_is_escaped),
        cmocka_unit_test(test_a_host_or_header_cannot_add_to_the_request),
        cmocka_unit_test(test_endless_answer),
        cmocka_unit_test(test_ports),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, setup, teardown);
}
