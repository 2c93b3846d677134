/* Three servers of an overlay in a line, 0 - 1 - 2, whose frames a test carries itself. */
#ifndef KATENA_TEST_GOSSIP_LINE_H
#define KATENA_TEST_GOSSIP_LINE_H

#include "chain/wire.h"
#include "gossip/gossip.h"

#include <sodium.h>
#include <string.h>

#define LINE_SERVERS 3
#define LINE_HEARTBEAT_US 1000000

static struct {
    struct gossip_time now;
    struct gossip_member members[LINE_SERVERS];
    struct gossip *servers[LINE_SERVERS];
    uint64_t instances[LINE_SERVERS];
    struct buf sent[LINE_SERVERS][LINE_SERVERS]; /* from, to: frames, each after its length */
} line;

static inline void line_send(void *arg, const uint8_t *key, enum gossip_priority priority, const void *bytes,
                             size_t len)
{
    struct buf *sent = arg;
    (void)priority;
    for (int i = 0; i < LINE_SERVERS; i++)
        if (!memcmp(key, line.members[i].key, GOSSIP_KEY_SIZE))
            wire_put_bytes(&sent[i], bytes, len);
}

static inline void line_send_bare(void *arg, const uint8_t *key, uint8_t channel, const void *bytes,
                                  size_t len)
{
    (void)channel;
    line_send(arg, key, GOSSIP_NORMAL, bytes, len);
}

/* Starts a server, or starts it again. */
static inline void line_start(int i)
{
    struct gossip_options options = {.instance = ++line.instances[i],
                                     .heartbeat_us = LINE_HEARTBEAT_US,
                                     .ops = {line.sent[i], line_send, line_send_bare}};
    options.seed[0] = (uint8_t)i;
    crypto_sign_seed_keypair(line.members[i].key, options.secret_key, options.seed);
    options.seed[1] = (uint8_t)options.instance;
    gossip_free(line.servers[i]);
    line.servers[i] = gossip_new(&options, line.now);
}

static inline void line_link(int a, int b)
{
    gossip_set_members(line.servers[a], line.members, LINE_SERVERS, true);
    gossip_set_members(line.servers[b], line.members, LINE_SERVERS, true);
    gossip_link_up(line.servers[a], line.members[b].key, line.instances[b], line.now);
    gossip_link_up(line.servers[b], line.members[a].key, line.instances[a], line.now);
}

/* Appends a message that is delivered to `payload`, unless that is NULL. */
static inline enum gossip_verdict line_receive(int from, int to, const void *bytes, size_t len,
                                               struct buf *payload)
{
    struct gossip_delivery delivery;
    enum gossip_verdict verdict =
        gossip_receive(line.servers[to], line.members[from].key, bytes, len, line.now, &delivery);
    if (verdict == GOSSIP_DELIVER && payload)
        buf_append(payload, delivery.payload.bytes, delivery.payload.len);
    buf_free(&delivery.decrypted);
    return verdict;
}

static inline void line_carry(int from, int to)
{
    struct buf *sent = &line.sent[from][to];
    for (struct wire_reader in = wire_reader(sent->data, sent->len); wire_left(&in);) {
        size_t len;
        const uint8_t *bytes = wire_get_bytes(&in, SIZE_MAX, &len);
        line_receive(from, to, bytes, len, NULL);
    }
    buf_free(sent);
}

static inline void line_run(int tenths_of_a_heartbeat)
{
    while (tenths_of_a_heartbeat--) {
        line.now.mono_us += LINE_HEARTBEAT_US / 10;
        line.now.wall_us += LINE_HEARTBEAT_US / 10;
        for (int from = 0; from < LINE_SERVERS; from++) {
            gossip_tick(line.servers[from], line.now);
            for (int to = 0; to < LINE_SERVERS; to++)
                line_carry(from, to);
        }
    }
}

static inline void line_begin(void)
{
    memset(&line, 0, sizeof(line));
    line.now = (struct gossip_time){LINE_HEARTBEAT_US, INT64_C(1700000000000000)};
    for (int i = 0; i < LINE_SERVERS; i++)
        line_start(i);
    line_link(0, 1);
    line_link(1, 2);
    line_run(6);
}

static inline void line_end(void)
{
    for (int from = 0; from < LINE_SERVERS; from++) {
        gossip_free(line.servers[from]);
        for (int to = 0; to < LINE_SERVERS; to++)
            buf_free(&line.sent[from][to]);
    }
}

#endif
