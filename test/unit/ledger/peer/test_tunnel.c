/* Nodes that do not reach each other: beacons, the way through a third node, and what that carries. */
#include "unit.h"

#include "peer/beacon.h"
#include "peer/outgoing.h"
#include "peer/tunnel.h"
#include "peer_fixture.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>

#define LARGE (1u << 20) /* more than a window */
#define EVENTUALLY(condition) assert_true(PEER_WAIT(condition, 4 * PEER_PATIENCE_MS))

static struct peer_authority authority;
static struct peer_node hub, a, b; /* a and b know only the hub's address */
static int api_fd;                 /* of b */

static void start(struct peer_node *node, const char *name, struct peer_node_options options)
{
    struct err err;
    peer_node_init(node, name);
    options.heartbeat_us = 1000000;
    assert_int_equal(peer_node_start(node, &authority, &options, &err), 0);
}

static bool reaches(struct peer_node *from, const struct peer_node *to, enum peer_way way)
{
    struct peer_info info;
    return peer_node_info(from, to->public_key, &info) && info.connected && info.way == way;
}

static int setup(void **state)
{
    (void)state;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    api_fd = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(api_fd, (struct sockaddr *)&at, sizeof(at)) || listen(api_fd, 4) ||
        getsockname(api_fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}))
        return -1;
    mem_auto char *api = mem_printf("127.0.0.1:%d", ntohs(at.sin_port));
    peer_authority_make(&authority);
    start(&hub, "hub", (struct peer_node_options){.tunnels = true});
    start(&a, "a", (struct peer_node_options){.seeds = {hub.address}, .tunnels = true});
    start(&b, "b", (struct peer_node_options){.seeds = {hub.address}, .tunnels = true, .api = api});
    peers_learn(a.peers, b.public_key, "b", NULL, 0);
    peers_learn(b.peers, a.public_key, "a", NULL, 0);
    EVENTUALLY(reaches(&a, &b, PEER_WAY_TUNNEL) && reaches(&b, &a, PEER_WAY_TUNNEL));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    peer_node_free(&a);
    peer_node_free(&b);
    peer_node_free(&hub);
    peer_authority_free(&authority);
    return close(api_fd);
}

static void test_beacon_holds_only_as_it_was_signed(void **state)
{
    (void)state;
    const uint8_t chain[32] = {1}, other[32] = {2};
    buf_auto struct buf out = BUF_INIT;
    struct beacon said = {.wall_us = 5, .address = "192.0.2.1:6444"}, heard;
    memcpy(said.key, a.public_key, sizeof(said.key));
    beacon_encode(&out, &said, chain, a.secret_key);
    uint8_t *bytes = (uint8_t *)out.data;
    assert_true(beacon_decode(&heard, bytes, out.len) && beacon_verify(&heard, chain));
    assert_string_equal(heard.address, said.address);
    assert_false(beacon_verify(&heard, other));
    memset(heard.address, 'x', sizeof(heard.address));
    assert_false(beacon_verify(&heard, chain));
    for (size_t i = 0; i < out.len; i++) {
        bytes[i] ^= 1;
        assert_false(beacon_decode(&heard, bytes, out.len) && beacon_verify(&heard, chain));
        bytes[i] ^= 1;
    }
}

static void test_packets_take_turns_with_a_snapshot(void **state)
{
    (void)state;
    struct outgoing out = {0};
    uint8_t bytes[16];
    for (const char *channel = "\5\5\2\2\1"; *channel; channel++) {
        struct parcel *parcel = parcel_make((uint8_t)*channel, "", 0);
        assert_true(outgoing_push(&out, parcel));
        parcel_release(parcel);
    }
    assert_int_equal(outgoing_fill(&out, bytes, sizeof(bytes), &(uint64_t){0}), 10);
    assert_memory_equal(bytes, "\1\0\2\0\5\0\2\0\5\0", 10);
    outgoing_free(&out);
}

static void test_frames_pass_the_hub(void **state)
{
    (void)state;
    mem_auto uint8_t *bytes = mem_alloc(LARGE);
    randombytes_buf(bytes, LARGE);
    assert_true(peers_send(a.peers, b.public_key, PEER_CHANNEL_SYNC, bytes, LARGE));
    EVENTUALLY(peer_node_frames(&b) == 1);
    assert_memory_equal(b.last, bytes, LARGE);
    assert_int_equal(peer_node_frames(&hub), 0);
}

static bool has_ended(int fd)
{
    return recv(fd, &(char){0}, 1, MSG_DONTWAIT) == 0;
}

static void test_stream_delivers_all_before_its_end(void **state)
{
    (void)state;
    mem_auto uint8_t *bytes = mem_alloc(LARGE), *got = mem_alloc(LARGE);
    randombytes_buf(bytes, LARGE);
    int client = tunnel_connect(a.peers, "b");
    assert_int_equal(poll(&(struct pollfd){api_fd, POLLIN, 0}, 1, PEER_PATIENCE_MS), 1);
    int server = accept(api_fd, NULL, NULL);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    EVENTUALLY(has_ended(server));
    for (size_t sent = 0, read = 0; read < LARGE;) {
        ssize_t n = sent < LARGE ? send(server, bytes + sent, LARGE - sent, MSG_DONTWAIT) : 0;
        sent += n > 0 ? (size_t)n : 0;
        if (n > 0 && sent == LARGE)
            close(server);
        assert_int_equal(poll(&(struct pollfd){client, POLLIN, 0}, 1, PEER_PATIENCE_MS), 1);
        n = recv(client, got + read, LARGE - read, 0);
        assert_true(n > 0);
        read += (size_t)n;
    }
    assert_memory_equal(got, bytes, LARGE);
    EVENTUALLY(has_ended(client));
    close(client);
}

static void test_stream_that_leads_nowhere_ends(void **state)
{
    (void)state;
    int client = tunnel_connect(b.peers, "a");
    EVENTUALLY(has_ended(client));
    close(client);
    assert_int_equal(tunnel_connect(b.peers, "hub"), -1);
}

/* It would blame who sent it a frame of the tunnel, before the one that it waits for here. */
static void test_older_program_hears_nothing_of_it(void **state)
{
    (void)state;
    struct peer_node old;
    start(&old, "old", (struct peer_node_options){.seeds = {hub.address}});
    EVENTUALLY(reaches(&hub, &old, PEER_WAY_DIRECT));
    assert_true(peers_send(hub.peers, old.public_key, PEER_CHANNEL_SYNC, "x", 1));
    EVENTUALLY(peer_node_frames(&old) == 1);
    assert_string_equal(peer_node_events(&old), "+");
    peer_node_free(&old);
}

static void test_direct_connection_takes_over(void **state)
{
    (void)state;
    int client = tunnel_connect(a.peers, "b");
    peers_learn(a.peers, b.public_key, "b", (const char *[]){b.address}, 1);
    EVENTUALLY(reaches(&a, &b, PEER_WAY_DIRECT) && reaches(&b, &a, PEER_WAY_DIRECT));
    EVENTUALLY(has_ended(client));
    close(client);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_beacon_holds_only_as_it_was_signed),
        cmocka_unit_test(test_packets_take_turns_with_a_snapshot),
        cmocka_unit_test(test_frames_pass_the_hub),
        cmocka_unit_test(test_stream_delivers_all_before_its_end),
        cmocka_unit_test(test_stream_that_leads_nowhere_ends),
        cmocka_unit_test(test_older_program_hears_nothing_of_it),
        cmocka_unit_test(test_direct_connection_takes_over),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, setup, teardown);
}
