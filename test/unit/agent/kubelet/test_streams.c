/* exec, attach and port-forward through stream_serve, with a real container: WebSocket clients and SPDY ones.
 */
#include "unit.h"

#include "containerd_fixture.h"
#include "stream/spdy.h"
#include "stream/stream.h"

#include <pthread.h>
#include <sys/socket.h>
#include <sys/time.h>

static struct containerd_fixture fixture;
static char *sandbox_id, *container_id;
static Cri__PodSandboxConfig sandbox = CRI__POD_SANDBOX_CONFIG__INIT;

struct session {
    struct stream_request request;
    pthread_t thread;
    int fd; /* the client's */
    char *url, *stderr_url;
    struct buf in; /* raw bytes received */
    /* what was received on each channel */
    struct buf channels[5];
    int close_status;
};

static void *serve(void *arg)
{
    struct session *s = arg;
    stream_serve(&s->request);
    close(s->request.client_fd);
    return NULL;
}

static void session_begin(struct session *s, enum stream_protocol protocol, const char *subprotocol,
                          char *url)
{
    int fds[2];
    struct timeval limit = {.tv_sec = 20};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    setsockopt(fds[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    s->fd = fds[0];
    s->url = url;
    s->request.protocol = protocol;
    s->request.subprotocol = subprotocol;
    s->request.url = url;
    s->request.client_fd = fds[1];
    assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
}

static void exec_begin(struct session *s, const char *subprotocol, const char *script, bool in, bool tty)
{
    const char *const command[] = {"sh", "-c", script, NULL};
    struct cri_exec exec = {command, tty, in, true, !tty};
    struct err err;
    char *url = NULL;
    *s = (struct session){.request = {.stdin_ = in, .stdout_ = true, .stderr_ = !tty, .tty = tty}};
    if (fixture.rt->ops->exec(fixture.rt, container_id, &exec, &url, &err))
        fail_msg("%s", err.message);
    session_begin(s, STREAM_WEBSOCKET, subprotocol, url);
}

static void ws_send(struct session *s, uint8_t opcode, const void *data, size_t len)
{
    uint8_t frame[256] = {(uint8_t)(0x80 | opcode), (uint8_t)(0x80 | len), 0, 0, 0, 0};
    assert_true(len < 126);
    memcpy(frame + 6, data, len); /* the mask is zero */
    assert_int_equal(send(s->fd, frame, 6 + len, MSG_NOSIGNAL), (ssize_t)(6 + len));
}

/* Parses the server's frames that have come; the channels of what is whole are filled. */
static void ws_parse(struct session *s)
{
    for (;;) {
        const uint8_t *p = (const uint8_t *)s->in.data;
        if (s->in.len < 2)
            return;
        size_t len = p[1] & 0x7f, head = 2;
        if (len == 126) {
            if (s->in.len < 4)
                return;
            len = (size_t)p[2] << 8 | p[3];
            head = 4;
        } else if (len == 127) {
            if (s->in.len < 10)
                return;
            len = (size_t)p[6] << 24 | (size_t)p[7] << 16 | (size_t)p[8] << 8 | p[9];
            head = 10;
        }
        if (s->in.len < head + len)
            return;
        if ((p[0] & 0x0f) == 8)
            s->close_status = p[head] << 8 | p[head + 1];
        else if (len > 0 && p[head] < 5)
            buf_append(&s->channels[p[head]], p + head + 1, len - 1);
        buf_consume(&s->in, head + len);
    }
}

/* Reads until the server ends, or until what came on stdout has the text. */
static void ws_read(struct session *s, const char *until)
{
    char chunk[65536];
    while (!until || !strstr(buf_str(&s->channels[1]), until)) {
        ssize_t n = recv(s->fd, chunk, sizeof(chunk), 0);
        if (n < 0)
            fail_msg("no answer in time; so far: %s", buf_str(&s->channels[1]));
        if (n == 0)
            return;
        buf_append(&s->in, chunk, (size_t)n);
        ws_parse(s);
        if (s->close_status) /* the server waits for its client to hang up */
            return;
    }
}

static void session_end(struct session *s)
{
    close(s->fd);
    pthread_join(s->thread, NULL);
    free(s->url);
    free(s->stderr_url);
    buf_free(&s->in);
    for (int i = 0; i < 5; i++)
        buf_free(&s->channels[i]);
}

/* A container with an open stdin, and a client that is attached to it as http_pod.c does it. */
static void attach_begin(struct session *s, enum stream_protocol protocol, const char *subprotocol,
                         const char *name, const char *script)
{
    Cri__ContainerConfig config = CRI__CONTAINER_CONFIG__INIT;
    Cri__ContainerMetadata container = CRI__CONTAINER_METADATA__INIT;
    Cri__ImageSpec image = CRI__IMAGE_SPEC__INIT;
    char image_name[] = FIXTURE_IMAGE, sh[] = "sh", c[] = "-c";
    char *command[] = {sh, c, mem_strdup(script)}, *id = NULL, *url = NULL;
    const struct cri_exec most = {NULL, false, true, true, false}, rest = {NULL, false, false, false, true};
    struct err err;
    container.name = mem_strdup(name);
    image.image = image_name;
    config.metadata = &container;
    config.image = &image;
    config.n_command = 3;
    config.command = command;
    config.log_path = mem_printf("%s.log", name);
    config.stdin = true;
    *s = (struct session){.request = {.stdin_ = true, .stdout_ = true, .stderr_ = true}};
    if (fixture.rt->ops->create_container(fixture.rt, sandbox_id, &config, &sandbox, &id, &err) ||
        fixture.rt->ops->start_container(fixture.rt, id, &err) ||
        fixture.rt->ops->attach(fixture.rt, id, &most, &url, &err) ||
        fixture.rt->ops->attach(fixture.rt, id, &rest, &s->stderr_url, &err))
        fail_msg("%s", err.message);
    s->request.stderr_url = s->stderr_url;
    session_begin(s, protocol, subprotocol, url);
    free(command[2]);
    free(container.name);
    free(config.log_path);
    free(id);
}

static void test_output_and_success(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v5.channel.k8s.io", "echo out; echo err >&2", false, false);
    ws_read(&s, NULL);
    assert_string_equal(buf_str(&s.channels[1]), "out\n");
    assert_string_equal(buf_str(&s.channels[2]), "err\n");
    assert_non_null(strstr(buf_str(&s.channels[3]), "\"status\":\"Success\""));
    assert_int_equal(s.close_status, 1000);
    session_end(&s);
}

static void test_exit_code(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v4.channel.k8s.io", "exit 42", false, false);
    ws_read(&s, NULL);
    assert_non_null(strstr(buf_str(&s.channels[3]), "NonZeroExitCode"));
    assert_non_null(strstr(buf_str(&s.channels[3]), "\"message\":\"42\""));
    session_end(&s);
}

/* The oldest protocol, which a client that names none gets, too: a failure is told as a text, success not at
 * all. */
static void test_oldest_protocol(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "channel.k8s.io", "echo out", false, false);
    ws_read(&s, NULL);
    assert_string_equal(buf_str(&s.channels[1]), "out\n");
    assert_int_equal(s.channels[3].len, 0);
    session_end(&s);
    exec_begin(&s, "", "exit 42", false, false);
    ws_read(&s, NULL);
    assert_non_null(strstr(buf_str(&s.channels[3]), "command terminated with non-zero exit code: "));
    session_end(&s);
}

/* Ports over channels, as other clients than kubectl ask for them. */
static void test_ports_over_channels(void **state)
{
    (void)state;
    static const int ports[] = {8090};
    static const char get[] = "\0GET /none HTTP/1.0\r\n\r\n";
    struct session s;
    struct err err;
    char *url = NULL;
    exec_begin(&s, "v4.channel.k8s.io", "httpd -p 8090 -h /", false, false);
    ws_read(&s, NULL);
    session_end(&s);
    if (fixture.rt->ops->port_forward(fixture.rt, sandbox_id, ports, 1, &url, &err))
        fail_msg("%s", err.message);
    s = (struct session){.request = {.use = STREAM_PORTS, .ports = ports, .port_count = 1}};
    session_begin(&s, STREAM_WEBSOCKET, "v4.channel.k8s.io", url);
    ws_send(&s, 2, get, sizeof(get) - 1);
    ws_read(&s, NULL);
    assert_memory_equal(buf_str(&s.channels[0]), "\x9a\x1fHTTP/1.", 9);
    assert_int_equal(s.channels[1].len, 2);
    assert_int_equal(s.close_status, 1000);
    session_end(&s);
}

static void test_log_in_messages(void **state)
{
    (void)state;
    int pipes[2];
    struct session s;
    assert_int_equal(pipe(pipes), 0);
    s = (struct session){.request = {.use = STREAM_LOG, .log_fd = pipes[0]}};
    session_begin(&s, STREAM_WEBSOCKET, "binary.k8s.io", NULL);
    assert_int_equal(write(pipes[1], "\1first\n", 7), 7); /* as if it were for stdout, which the test reads */
    ws_read(&s, "first\n");
    assert_int_equal(write(pipes[1], "\1last\n", 6), 6);
    close(pipes[1]);
    ws_read(&s, NULL);
    assert_string_equal(buf_str(&s.channels[1]), "first\nlast\n");
    assert_int_equal(s.close_status, 1000);
    session_end(&s);
    close(pipes[0]);
}

/* What a program still says after one of its outputs has ended. (It sleeps so that containerd would certainly
 * lose that in a single attachment.) */
static void test_attached_output_is_whole(void **state)
{
    (void)state;
    static const char *const scripts[] = {"read x; echo $x >&2; exec 2>&-; sleep 0.3; echo last",
                                          "read x; echo $x; exec >&-; sleep 0.3; echo last >&2"};
    for (int i = 0; i < 2; i++) {
        struct session s;
        attach_begin(&s, STREAM_WEBSOCKET, "v5.channel.k8s.io", i ? "no-stdout" : "no-stderr", scripts[i]);
        ws_send(&s, 2, "\0first\n", 7);
        ws_read(&s, NULL);
        assert_string_equal(buf_str(&s.channels[i ? 1 : 2]), "first\n");
        assert_string_equal(buf_str(&s.channels[i ? 2 : 1]), "last\n");
        assert_int_equal(s.close_status, 1000);
        session_end(&s);
    }
}

/* Whose input ends is let go, and the container goes on. */
static void test_attached_input_ends(void **state)
{
    (void)state;
    struct session s;
    attach_begin(&s, STREAM_WEBSOCKET, "v5.channel.k8s.io", "goes-on", "read x; echo $x; sleep 1000");
    ws_send(&s, 2, "\0here\n", 6);
    ws_read(&s, "here\n");
    ws_send(&s, 2, "\xff\0", 2);
    ws_read(&s, NULL);
    assert_int_equal(s.close_status, 1000);
    session_end(&s);
}

/* In v5 the client says that stdin has ended, so cat ends. */
static void test_stdin_end(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v5.channel.k8s.io", "cat; echo after", true, false);
    ws_send(&s, 2, "\0hi\n", 4);
    ws_read(&s, "hi\n");
    ws_send(&s, 2, "\xff\0", 2);
    ws_read(&s, NULL);
    assert_string_equal(buf_str(&s.channels[1]), "hi\nafter\n");
    assert_non_null(strstr(buf_str(&s.channels[3]), "Success"));
    session_end(&s);
}

/* A whole file on stdin, in messages as large as kubectl's. */
static void send_file(struct session *s, size_t size)
{
    enum { MESSAGE = 32768 };
    uint8_t *frame mem_auto = mem_zalloc(14 + 1 + MESSAGE);
    for (size_t len; size > 0; size -= len - 1) {
        len = 1 + (size < MESSAGE ? size : MESSAGE);
        frame[0] = 0x82;
        frame[1] = 0x80 | 126;
        frame[2] = (uint8_t)(len >> 8);
        frame[3] = (uint8_t)len;
        for (size_t at = 0; at < 8 + len;) {
            ssize_t n = send(s->fd, frame + at, 8 + len - at, MSG_NOSIGNAL);
            assert_true(n > 0);
            at += (size_t)n;
        }
    }
}

static void test_much_input(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v5.channel.k8s.io", "cat | dd bs=1M of=/tmp-file 2>/dev/null; ls -l /tmp-file", true,
               false);
    send_file(&s, 2000000);
    ws_send(&s, 2, "\xff\0", 2);
    ws_read(&s, NULL);
    assert_non_null(strstr(buf_str(&s.channels[1]), " 2000000 "));
    session_end(&s);
}

/* Before v5 a client can end its input only by leaving, with a close frame or without. */
static void test_input_outlives_its_client(void **state)
{
    (void)state;
    for (int polite = 0; polite < 2; polite++) {
        struct session s;
        exec_begin(
            &s, "v4.channel.k8s.io",
            "echo go; n=0; while m=$(dd bs=64k count=1 2>&- | wc -c); [ $m != 0 ]; do n=$((n+m)); done;"
            "echo $n >/count",
            true, false);
        ws_read(&s, "go");
        send_file(&s, 12000000);
        if (polite)
            ws_send(&s, 8, "\x03\xe8", 2);
        session_end(&s);
        exec_begin(&s, "v4.channel.k8s.io", "until [ -s /count ]; do sleep 0.1; done; cat /count; rm /count",
                   false, false);
        ws_read(&s, NULL);
        assert_string_equal(buf_str(&s.channels[1]), "12000000\n");
        session_end(&s);
    }
}

static void test_a_runtime_that_dies_is_no_success(void **state)
{
    (void)state;
    struct session s[2];
    exec_begin(&s[0], "v5.channel.k8s.io", "cat", true, false);
    attach_begin(&s[1], STREAM_WEBSOCKET, "v5.channel.k8s.io", "left-alone", "cat");
    for (int i = 0; i < 2; i++) {
        ws_send(&s[i], 2, "\0here\n", 6);
        ws_read(&s[i], "here\n");
    }
    fixture_signal(&fixture, SIGKILL);
    for (int i = 0; i < 2; i++) {
        ws_read(&s[i], NULL);
        session_end(&s[i]);
    }
    fixture_await(&fixture);
    assert_int_equal(s[0].close_status, 1011);
    assert_int_equal(s[1].close_status, 1011);
}

static void test_terminal_size(void **state)
{
    (void)state;
    struct session s;
    static const char size[] = "\4{\"Width\":77,\"Height\":33}";
    exec_begin(&s, "v5.channel.k8s.io",
               "while ! stty size | grep 33; do sleep 0.05; done; read x; echo got $x", true, true);
    ws_send(&s, 2, size, sizeof(size) - 1);
    ws_read(&s, "33 77");
    ws_send(&s, 2, "\0line\n", 6);
    ws_read(&s, NULL);
    assert_non_null(strstr(buf_str(&s.channels[1]), "got line"));
    session_end(&s);
}

static void test_much_output(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v5.channel.k8s.io", "dd if=/dev/zero bs=65536 count=160 2>/dev/null", false, false);
    ws_read(&s, NULL);
    assert_int_equal(s.channels[1].len, 160 * 65536);
    session_end(&s);
}

static void test_ping_and_bad_frame(void **state)
{
    (void)state;
    struct session s;
    exec_begin(&s, "v5.channel.k8s.io", "sleep 30", false, false);
    ws_send(&s, 9, "x", 1);
    assert_int_equal(send(s.fd, "\x82\x01x", 3, MSG_NOSIGNAL), 3); /* not masked */
    ws_read(&s, NULL);
    assert_int_equal(s.close_status, 1002);
    session_end(&s);
}

/* Opens streams of these types, NULL at the end, sends input on the second, and reads until the server ends:
 * what comes on each is in s->channels in their order. Our own codec is the client. */
static void spdy_talk(struct session *s, const char *const *types, const char *input)
{
    struct spdy spdy;
    struct spdy_frame frame;
    char chunk[4096];
    spdy_init(&spdy);
    unsigned open = 0; /* a bit for each stream on which something may still come */
    for (unsigned i = 0; types[i]; i++) {
        spdy_open(&spdy, "streamtype", types[i]);
        open |= (unsigned)(strcmp(types[i], "stdin") != 0) << i;
    }
    if (*input)
        spdy_send(&spdy, 3, input, strlen(input), false);
    assert_int_equal(send(s->fd, spdy.out.data, spdy.out.len, 0), (ssize_t)spdy.out.len);
    for (ssize_t n; open && (n = recv(s->fd, chunk, sizeof(chunk), 0)) > 0;) {
        spdy_feed(&spdy, chunk, (size_t)n);
        for (enum spdy_event event; (event = spdy_next(&spdy, &frame)) != SPDY_NONE;) {
            if (event == SPDY_DATA)
                buf_append(&s->channels[frame.stream / 2], frame.data, frame.len);
            if (event == SPDY_RESET || (event == SPDY_DATA && frame.fin))
                open &= ~(1u << frame.stream / 2);
        }
    }
    spdy_free(&spdy);
}

static void test_spdy_client(void **state)
{
    (void)state;
    const char *const command[] = {"echo", "spdy", NULL}, *const types[] = {"error", "stdout", NULL};
    struct cri_exec exec = {command, false, false, true, false};
    struct err err;
    char *url = NULL;
    struct session s = {0};
    if (fixture.rt->ops->exec(fixture.rt, container_id, &exec, &url, &err))
        fail_msg("%s", err.message);
    session_begin(&s, STREAM_SPDY, "v4.channel.k8s.io", url);
    spdy_talk(&s, types, "");
    assert_string_equal(buf_str(&s.channels[1]), "spdy\n");
    session_end(&s);
}

static void test_spdy_client_attached(void **state)
{
    (void)state;
    static const char *const types[] = {"error", "stdin", "stdout", "stderr", NULL};
    struct session s;
    attach_begin(&s, STREAM_SPDY, "v4.channel.k8s.io", "spdy", "read x; echo $x; echo bad >&2");
    spdy_talk(&s, types, "good\n");
    assert_non_null(strstr(buf_str(&s.channels[0]), "Success"));
    assert_string_equal(buf_str(&s.channels[2]), "good\n");
    assert_string_equal(buf_str(&s.channels[3]), "bad\n");
    session_end(&s);
}

static int setup_pod(struct err *err)
{
    static Cri__PodSandboxMetadata metadata = CRI__POD_SANDBOX_METADATA__INIT;
    static Cri__LinuxPodSandboxConfig linux_config = CRI__LINUX_POD_SANDBOX_CONFIG__INIT;
    static char logs[96], name[] = "streams", image_name[] = FIXTURE_IMAGE, log[] = "0.log";
    static char sleep_[] = "sleep", long_[] = "1000";
    char *command[] = {sleep_, long_};
    snprintf(logs, sizeof(logs), "%s/logs", fixture.dir);
    metadata.name = metadata.uid = metadata.namespace_ = name;
    sandbox.metadata = &metadata;
    sandbox.log_directory = logs;
    sandbox.linux_config = &linux_config;
    Cri__ContainerConfig config = CRI__CONTAINER_CONFIG__INIT;
    Cri__ContainerMetadata container = CRI__CONTAINER_METADATA__INIT;
    Cri__ImageSpec image = CRI__IMAGE_SPEC__INIT;
    container.name = name;
    image.image = image_name;
    config.metadata = &container;
    config.image = &image;
    config.n_command = 2;
    config.command = command;
    config.log_path = log;
    int rc = fixture.rt->ops->run_sandbox(fixture.rt, &sandbox, NULL, &sandbox_id, err);
    if (rc == 0)
        rc = fixture.rt->ops->create_container(fixture.rt, sandbox_id, &config, &sandbox, &container_id, err);
    return rc ? rc : fixture.rt->ops->start_container(fixture.rt, container_id, err);
}

static int setup(void **state)
{
    (void)state;
    struct err err;
    if (fixture_start(&fixture, "kattest3", "10.199.3.0/24", &err) == 0 && setup_pod(&err) == 0)
        return 0;
    print_message("%s\n", err.message);
    fixture_stop(&fixture);
    return -1;
}

static int teardown(void **state)
{
    (void)state;
    free(sandbox_id);
    free(container_id);
    fixture_stop(&fixture);
    return 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_output_and_success),
        cmocka_unit_test(test_exit_code),
        cmocka_unit_test(test_stdin_end),
        cmocka_unit_test(test_much_input),
        cmocka_unit_test(test_terminal_size),
        cmocka_unit_test(test_much_output),
        cmocka_unit_test(test_oldest_protocol),
        cmocka_unit_test(test_ports_over_channels),
        cmocka_unit_test(test_log_in_messages),
        cmocka_unit_test(test_ping_and_bad_frame),
        cmocka_unit_test(test_spdy_client),
        cmocka_unit_test(test_attached_output_is_whole),
        cmocka_unit_test(test_attached_input_ends),
        cmocka_unit_test(test_spdy_client_attached),
        cmocka_unit_test(test_input_outlives_its_client),
        cmocka_unit_test(test_a_runtime_that_dies_is_no_success),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, teardown) : 0;
}
