/* When a connection times out, by what arrives on a TCP socket that nobody reads. The times are made up. */
#include "unit.h"

#include "mux/transport.h"

#include <arpa/inet.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEARD_US INT64_C(1000000)
#define TIMEOUT_US INT64_C(8000000)

static struct mux_transport transport;
static int peer;

static int begin(void **state)
{
    (void)state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(connect(peer, (struct sockaddr *)&address, len), 0);
    transport = (struct mux_transport){.fd = accept(listener, NULL, NULL)};
    close(listener);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    close(transport.fd);
    close(peer);
    return 0;
}

static void send_byte(void)
{
    int before, unread;
    assert_int_equal(ioctl(transport.fd, FIONREAD, &before), 0);
    assert_int_equal(send(peer, "x", 1, 0), 1);
    do
        assert_int_equal(ioctl(transport.fd, FIONREAD, &unread), 0);
    while (unread == before);
}

/* Returns after how long it times out, if the peer keeps sending for so long. */
static int64_t time_out(int64_t heard_us, int64_t sends_us)
{
    int64_t now_us = heard_us, next_us;
    while (now_us < mux_transport_deadline(&transport, heard_us, TIMEOUT_US, now_us, &next_us)) {
        assert_true(next_us > now_us);
        if (now_us < heard_us + sends_us)
            send_byte();
        now_us = next_us;
    }
    return now_us - heard_us;
}

static void a_silent_peer_times_out_on_time(void **state)
{
    (void)state;
    send_byte();
    assert_int_equal(time_out(HEARD_US, 0), TIMEOUT_US);
    send_byte(); /* what the mux has read since the last count is not new */
    assert_int_equal(time_out(HEARD_US + 2 * TIMEOUT_US, 0), TIMEOUT_US);
}

static void unreadable_data_defers_the_timeout(void **state)
{
    (void)state;
    assert_in_range(time_out(HEARD_US, 2 * TIMEOUT_US), TIMEOUT_US * 11 / 4, 3 * TIMEOUT_US);
}

static void it_does_not_defer_it_for_ever(void **state)
{
    (void)state;
    assert_int_equal(time_out(HEARD_US, 100 * TIMEOUT_US), MUX_TRANSPORT_TIMEOUTS * TIMEOUT_US);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_silent_peer_times_out_on_time, begin, finish),
    cmocka_unit_test_setup_teardown(unreadable_data_defers_the_timeout, begin, finish),
    cmocka_unit_test_setup_teardown(it_does_not_defer_it_for_ever, begin, finish),
};
UNIT_MAIN(tests)
