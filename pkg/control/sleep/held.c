/* See held.h. */
#include "sleep/held.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/sleep.h"
#include "sleep/packet.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/param.h>

#define HOLD_US (SLEEP_HOLD_S * INT64_C(1000000))

struct held_packet {
    struct conntrack_flow flow;
    uint32_t id;
    size_t slots;
    int64_t since_us;
};

static bool same_end(const struct conntrack_end *a, const struct conntrack_end *b)
{
    return a->port == b->port && !memcmp(&a->ip, &b->ip, sizeof(a->ip));
}

static bool is_retransmission(const struct held_packets *held, const struct conntrack_flow *flow)
{
    for (size_t i = 0; flow->protocol != IPPROTO_UDP && i < held->count; i++) {
        const struct conntrack_flow *other = &held->packets[i].flow;
        if (same_end(&other->client, &flow->client) && same_end(&other->destination, &flow->destination) &&
            other->protocol == flow->protocol)
            return true;
    }
    return false;
}

/* Returns how many the Service has then. */
static size_t charge(struct held_packets *held, const json_t *route, size_t slots)
{
    const char *service = json_str_or_empty(route, "service");
    size_t total = (size_t)json_int_or(0, held->services, service) + slots;
    held->services = held->services ?: json_object();
    json_set_int(held->services, service, (int64_t)total);
    held->slots += slots;
    return total;
}

bool held_packets_add(struct held_packets *held, uint32_t id, const struct conntrack_flow *flow, size_t size,
                      const json_t *rules, int64_t now_us)
{
    const struct held_packet entry = {*flow, id, howmany(size, HELD_SLOT_BYTES), now_us};
    const json_t *route = packet_route(rules, flow);
    if (charge(held, route, 0) + entry.slots > HELD_SERVICE_SLOTS || held->slots + entry.slots > HELD_SLOTS ||
        is_retransmission(held, &entry.flow))
        return false;
    if (held->count == held->capacity) {
        held->capacity = MAX(2 * held->capacity, 16);
        held->packets = mem_reallocarray(held->packets, held->capacity, sizeof(entry));
    }
    held->packets[held->count++] = entry;
    charge(held, route, entry.slots);
    return true;
}

int64_t held_packets_release(struct held_packets *held, const json_t *rules, int64_t now_us,
                             held_verdict_fn *verdict, void *arg)
{
    size_t count = held->count;
    int64_t next_us = INT64_MAX;
    held->count = held->slots = 0;
    json_object_clear(held->services);
    for (size_t i = 0; i < count; i++) {
        const struct held_packet packet = held->packets[i];
        const json_t *route = packet_route(rules, &packet.flow);
        bool pass = rules && !json_bool_at(route, "held");
        int64_t left_us = packet.since_us + (pass ? HELD_MIN_US : HOLD_US) - now_us;
        if (left_us <= 0) {
            verdict(arg, packet.id, pass);
            continue;
        }
        held->packets[held->count++] = packet;
        charge(held, route, packet.slots);
        next_us = MIN(next_us, left_us);
    }
    if (held->count == 0)
        held_packets_free(held);
    return next_us;
}

void held_packets_free(struct held_packets *held)
{
    free(held->packets);
    json_decref(held->services);
    *held = (struct held_packets){.count = 0};
}
