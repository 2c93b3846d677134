/* Receivers that reject, fail or hang. They are a small server on the loopback, for HTTP or SMTP. */
#include "json_text.h"

#include "alert/outbox.h"
#include "base/clock.h"
#include "base/deadline.h"
#include "base/mem.h"
#include "codec/json.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define MINUTE_US INT64_C(60000000)
#define REQUESTS_MAX 16

struct server {
    int fd;
    char *url;
    pthread_t thread;
    bool smtp;
    const char *poison;           /* a request that contains it is answered with 400 */
    atomic_int status;            /* of other requests, or of the end of a mail; 0: no answer */
    char *requests[REQUESTS_MAX]; /* bodies, or all that an SMTP client has said */
    atomic_int count;
};

/* Appends lines up to and including one that equals end. */
static void read_until(FILE *in, const char *end, struct buf *out)
{
    char line[1024];
    while (fgets(line, sizeof(line), in) && (buf_puts(out, line), end && strcmp(line, end) != 0))
        ;
}

static void keep_request(struct server *s, const struct buf *request)
{
    if (s->count < REQUESTS_MAX) {
        s->requests[s->count] = mem_strdup(buf_str(request));
        s->count++;
    }
}

static void say(FILE *in, const char *text)
{
    send(fileno(in), text, strlen(text), MSG_NOSIGNAL);
}

static void serve_http(struct server *s, FILE *in)
{
    buf_auto struct buf head = BUF_INIT, body = BUF_INIT;
    read_until(in, "\r\n", &head);
    const char *length = strcasestr(buf_str(&head), "content-length:");
    for (long left = length ? strtol(strchr(length, ':') + 1, NULL, 10) : 0; left > 0; left--)
        buf_putc(&body, (char)fgetc(in));
    int status = s->poison && strstr(buf_str(&body), s->poison) ? 400 : s->status;
    keep_request(s, &body);
    mem_auto char *answer = mem_printf("HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n", status);
    if (status)
        say(in, answer);
}

static void serve_smtp(struct server *s, FILE *in)
{
    static const char *const replies[] = {"220 hello\r\n", "250 ehlo\r\n", "250 from\r\n", "250 to\r\n"};
    buf_auto struct buf said = BUF_INIT;
    for (size_t i = 0; i < sizeof(replies) / sizeof(*replies); i++) {
        say(in, replies[i]);
        read_until(in, NULL, &said);
    }
    say(in, "354 go\r\n");
    read_until(in, ".\r\n", &said);
    int status = s->status;
    keep_request(s, &said);
    if (!status)
        return;
    mem_auto char *answer = mem_printf("%d so\r\n", status);
    say(in, answer);
    read_until(in, NULL, &said);
    say(in, "221 bye\r\n");
}

static void *serve(void *arg)
{
    struct server *s = arg;
    for (int fd; (fd = accept(s->fd, NULL, NULL)) >= 0;) {
        FILE *in = fdopen(fd, "r");
        (s->smtp ? serve_smtp : serve_http)(s, in);
        while (fgetc(in) != EOF)
            ;
        fclose(in);
    }
    return NULL;
}

static void server_start(struct server *s)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    s->fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(s->fd, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(s->fd, 8), 0);
    assert_int_equal(getsockname(s->fd, (struct sockaddr *)&address, &len), 0);
    s->url = mem_printf("%s://127.0.0.1:%d", s->smtp ? "smtp" : "http", ntohs(address.sin_port));
    assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
}

static void server_stop(struct server *s)
{
    shutdown(s->fd, SHUT_RDWR);
    pthread_join(s->thread, NULL);
    close(s->fd);
    for (int i = 0; i < s->count; i++)
        free(s->requests[i]);
    free(s->url);
}

static void await_requests(const struct server *s, int count)
{
    for (int64_t until_us = clock_mono_us() + MINUTE_US; s->count < count; usleep(2000))
        assert_true(clock_mono_us() < until_us);
}

static void note_missed(void *missed, const struct deadline_state *state)
{
    *(bool *)missed |= state->overdue_us > 0;
}

static void await_late(bool wanted)
{
    for (int64_t until_us = clock_mono_us() + MINUTE_US;; usleep(2000)) {
        bool missed = false;
        deadlines_each(note_missed, &missed);
        if (missed == wanted)
            return;
        assert_true(clock_mono_us() < until_us);
    }
}

/* Nothing is retried unasked during a test, and a message is late after a millisecond. */
static struct outbox *start(const struct alert_options *options)
{
    return outbox_start(options, "barn", 60 * MINUTE_US, 1000);
}

static void stop(struct outbox *outbox)
{
    outbox_interrupt(outbox);
    outbox_free(outbox);
}

static int send_alert(struct outbox *outbox, const char *title)
{
    json_auto_t *alerts =
        jq("[{'id':'%zu','status':'firing','reason':'PodFailing','title':'%s','detail':'why'}]",
           strlen(title), title);
    return outbox_send(outbox, alerts);
}

static void test_what_is_rejected_is_shortened(void **state)
{
    (void)state;
    struct server chat = {.poison = "forbidden", .status = 200};
    server_start(&chat);
    const struct alert_options options = {.receivers = {chat.url}, .receiver_count = 1};
    struct outbox *outbox = start(&options);
    assert_int_equal(send_alert(outbox, "forbidden"), 0);
    assert_int_equal(chat.count, 3);
    assert_string_not_equal(chat.requests[0], chat.requests[1]);
    assert_non_null(strstr(chat.requests[2], "PodFailing"));
    assert_int_equal(send_alert(outbox, "next"), 0);
    assert_non_null(strstr(chat.requests[3], "next. why"));
    stop(outbox);
    server_stop(&chat);
}

static void test_only_a_passing_failure_is_repeated(void **state)
{
    (void)state;
    struct server chat = {.status = 429};
    server_start(&chat);
    const struct alert_options options = {.receivers = {chat.url}, .receiver_count = 1};
    struct outbox *outbox = start(&options);
    assert_int_equal(send_alert(outbox, "first"), ERR_UNAVAILABLE);
    assert_int_equal(send_alert(outbox, "first"), ERR_UNAVAILABLE);
    assert_string_equal(chat.requests[0], chat.requests[1]);

    chat.status = 404;
    assert_int_equal(send_alert(outbox, "first"), ERR_INVALID);
    assert_int_equal(send_alert(outbox, "first"), ERR_INVALID);
    assert_int_equal(chat.count, 2 + 3);
    await_late(true);

    chat.status = 204;
    assert_int_equal(send_alert(outbox, "second"), 0);
    await_late(false);
    stop(outbox);
    server_stop(&chat);
}

static void test_a_rejected_message_leaves_the_queue_and_a_failed_one_stays(void **state)
{
    (void)state;
    struct server good = {.status = 200}, rejects = {.status = 400}, fails = {.status = 503};
    server_start(&good);
    server_start(&rejects);
    server_start(&fails);
    const struct alert_options options = {.receivers = {rejects.url, fails.url, good.url},
                                          .receiver_count = 3};
    struct outbox *outbox = outbox_start(&options, "barn", MINUTE_US / 60, MINUTE_US);
    assert_int_equal(send_alert(outbox, "first"), 0);
    await_requests(&rejects, 3);
    await_requests(&fails, 1);
    rejects.status = fails.status = 200;
    assert_int_equal(send_alert(outbox, "second"), 0);
    await_requests(&rejects, 4);
    await_requests(&fails, 3);
    assert_non_null(strstr(rejects.requests[3], "second"));
    assert_non_null(strstr(fails.requests[1], "first"));
    stop(outbox);
    server_stop(&good);
    server_stop(&rejects);
    server_stop(&fails);
}

/* The stop returns although the mail server has ten minutes for its reply. */
static void test_receivers_that_hang_are_late_and_delay_nobody(void **state)
{
    (void)state;
    struct server good = {.status = 200}, silent = {0}, mail = {.smtp = true};
    server_start(&good);
    server_start(&silent);
    server_start(&mail);
    const struct alert_options options = {
        .receivers = {"owner@shop.example", silent.url, good.url}, .receiver_count = 3, .smtp = mail.url};
    struct outbox *outbox = start(&options);
    assert_int_equal(send_alert(outbox, "first"), 0);
    assert_int_equal(send_alert(outbox, "second"), 0);
    await_requests(&mail, 1);
    await_late(true);
    stop(outbox);
    server_stop(&good);
    server_stop(&silent);
    server_stop(&mail);
}

/* The caller's. */
static char *line_of(const char *text, const char *beginning)
{
    const char *at = strstr(text, beginning);
    assert_non_null(at);
    return mem_printf("%.*s", (int)strcspn(at, "\r"), at);
}

static void test_mail(void **state)
{
    (void)state;
    struct server mail = {.smtp = true, .status = 451};
    server_start(&mail);
    const struct alert_options options = {.receivers = {"owner@shop.example"},
                                          .receiver_count = 1,
                                          .smtp = mail.url,
                                          .from = "box@barn.example"};
    struct outbox *outbox = start(&options);
    assert_int_equal(send_alert(outbox, "first"), ERR_UNAVAILABLE);
    mail.status = 250;
    assert_int_equal(send_alert(outbox, "first"), 0);
    mail.status = 554;
    assert_int_equal(send_alert(outbox, "second"), ERR_INVALID);

    mem_auto char *ehlo = line_of(mail.requests[0], "EHLO "), *id = line_of(mail.requests[0], "Message-ID");
    assert_non_null(strchr(ehlo, '.'));
    assert_non_null(strstr(mail.requests[0], "MAIL FROM:<box@barn.example>"));
    assert_non_null(strstr(mail.requests[0], "From: katena <box@barn.example>"));
    assert_non_null(strstr(mail.requests[1], id));
    assert_null(strstr(mail.requests[2], id));
    stop(outbox);
    server_stop(&mail);
}

/* A proxy of the host is not for these servers. */
__attribute__((constructor)) static void use_no_proxy(void)
{
    setenv("no_proxy", "127.0.0.1", 1);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_is_rejected_is_shortened),
    cmocka_unit_test(test_only_a_passing_failure_is_repeated),
    cmocka_unit_test(test_a_rejected_message_leaves_the_queue_and_a_failed_one_stays),
    cmocka_unit_test(test_receivers_that_hang_are_late_and_delay_nobody),
    cmocka_unit_test(test_mail),
};
UNIT_MAIN(tests)
