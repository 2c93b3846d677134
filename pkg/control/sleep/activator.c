/*
 * The activator, on each node that serves Services: gates the Services of sleeping workloads, wakes a
 * workload for the packets in the kernel's queue, and releases them when the rules lead to a pod. Any client
 * can send such packets, so a confined process parses their headers, which runs while packets are held.
 */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/json.h"
#include "proxy/on_demand.h"
#include "sleep/packet.h"

#include <string.h>
#include <sys/param.h>

#define READS_MAX 4096 /* in one pass, so that a flood does not keep it from the rest */
#define RETRY_US SLEEP_SECOND
#define OPEN_RETRY_US (10 * SLEEP_SECOND)
#define WAKE_PATIENCE_US (3 * SLEEP_SECOND)
#define PAUSE_PER_PACKET_US 10

static bool open_queue(struct sleeper *s)
{
    struct err err = {0};
    if (s->queue.fd >= 0)
        return true;
    nfqueue_open(&s->queue, proxy_queue_number(s->options.proxy), HELD_SLOTS + READS_MAX, &err);
    pthread_mutex_lock(&s->lock);
    s->queue_error = err;
    pthread_mutex_unlock(&s->lock);
    reconciler_wake(s->idler);
    return s->queue.fd >= 0;
}

int activator_check(struct sleeper *s, struct err *err)
{
    if (!s->options.proxy)
        return err_set(err, ERR_INVALID, "its service proxy is disabled");
    json_auto_t *rules = proxy_on_demand(s->options.proxy);
    pthread_mutex_lock(&s->lock);
    const char *why = s->queue_error.code ? s->queue_error.message : json_str(rules, "error");
    int rc = why ? err_set(err, ERR_INVALID, "%s", why) : 0;
    pthread_mutex_unlock(&s->lock);
    return rc;
}

/* What the confined process replies. */
struct parsed {
    struct conntrack_flow flow;
    uint32_t size; /* 0: the packet is malformed */
};

static void parse(struct buf *reply, const void *packet, size_t len)
{
    struct parsed parsed = {.size = 0};
    parsed.size = (uint32_t)packet_parse(&parsed.flow, packet, len);
    buf_append(reply, &parsed, sizeof(parsed));
}

void sleeper_run_packet_parser(void)
{
    sandbox_helper_serve(parse);
}

static struct conntrack_end checked_end(const struct conntrack_end *end)
{
    return (struct conntrack_end){ip_from_bytes(end->ip.family == IP_V6 ? IP_V6 : IP_V4, end->ip.bytes),
                                  end->port};
}

static bool hold(struct sleeper *s, const struct nfqueue_packet *packet, const json_t *rules, int64_t now_us)
{
    buf_auto struct buf reply = BUF_INIT;
    struct parsed parsed;
    struct err err;
    if (packet->len && sandbox_helper_call(&s->parser, packet->bytes, packet->len, &reply, &err))
        log_warn("sleep", "a packet is dropped: %s", err.message);
    if (reply.len != sizeof(parsed))
        return false;
    memcpy(&parsed, reply.data, sizeof(parsed));
    const struct conntrack_flow flow = {checked_end(&parsed.flow.client),
                                        checked_end(&parsed.flow.destination),
                                        .protocol = parsed.flow.protocol};
    return parsed.size && held_packets_add(&s->held, packet->id, &flow, parsed.size, rules, now_us);
}

/* Returns how many there were. */
static size_t read_packets(struct sleeper *s, const json_t *rules)
{
    struct nfqueue_packet packet;
    int64_t now_us = clock_mono_us();
    const char *service;
    const json_t *slots;
    size_t count = 0;
    for (; count < READS_MAX && nfqueue_read(&s->queue, &packet); count++)
        if (!hold(s, &packet, rules, now_us))
            nfqueue_drop(&s->queue, packet.id);
    json_object_foreach(s->held.services, service, slots) activity_note(s, service, now_us);
    return count;
}

static void give_verdict(void *queue, uint32_t id, bool pass)
{
    (pass ? nfqueue_repeat : nfqueue_drop)(queue, id);
}

/* A workload that cannot be woken, as on a minority, must not keep clients from pods that are ready. */
static void gate_services(const struct sleeper *s, json_t *workloads)
{
    json_auto_t *gated = json_object();
    int64_t now_us = clock_mono_us();
    const json_t *bound, *key;
    const char *uid;
    size_t i;
    json_object_foreach(workloads, uid, bound)
    {
        if (!sleep_plan_gates(json_at(bound, "object")) ||
            now_us - json_int_or(now_us, s->due, uid, "since") >= WAKE_PATIENCE_US)
            continue;
        json_array_foreach(json_at(bound, "services"), i, key)
            json_object_set_new(gated, json_string_value(key), json_true());
    }
    proxy_gate(s->options.proxy, gated);
}

static int64_t time_until_wake(struct sleeper *s, const json_t *bound, const json_t *rules)
{
    const json_t *services = json_at(bound, "services"), *key;
    struct sleep_facts facts = {.workload = json_at(bound, "object"),
                                .unchanged_us = clock_mono_us() - json_int_or(0, bound, "since"),
                                .idle_us = activity_idle_us(s, services)};
    size_t i;
    json_array_foreach(services, i, key)
    {
        facts.holds |= json_object_get(s->held.services, json_string_value(key)) != NULL;
        facts.has_endpoints |= json_bool_at(rules, "services", json_string_value(key), "ready");
    }
    return sleep_plan_wake(&facts);
}

static int64_t wake_workloads(struct sleeper *s, json_t *workloads, const json_t *rules)
{
    json_auto_t *due = json_object();
    int64_t next_us = SLEEP_NEVER;
    const json_t *bound;
    const char *uid;
    json_object_foreach(workloads, uid, bound)
    {
        int64_t left_us = time_until_wake(s, bound, rules);
        json_int_t since_us = json_int_or(clock_mono_us(), s->due, uid, "since");
        if (left_us == 0)
            json_object_set_new(due, uid,
                                json_pack("{sO sI}", "object", json_at(bound, "object"), "since", since_us));
        next_us = MIN(next_us, left_us ?: RETRY_US);
    }
    pthread_mutex_lock(&s->lock);
    json_decref(s->due);
    s->due = json_incref(due);
    pthread_mutex_unlock(&s->lock);
    if (json_object_size(due))
        reconciler_wake(s->waker);
    return next_us;
}

int64_t activator_pass(void *sleeper)
{
    struct sleeper *s = sleeper;
    json_auto_t *view = sleep_cache_read(s->cache), *rules = proxy_on_demand(s->options.proxy);
    json_t *workloads = json_at(view, "workloads");
    if (!open_queue(s))
        return OPEN_RETRY_US;
    size_t arrived = read_packets(s, rules);
    int64_t release_us = held_packets_release(&s->held, rules, clock_mono_us(), give_verdict, &s->queue);
    int64_t wake_us = s->options.server ? remote_wake_follow(s, rules) : wake_workloads(s, workloads, rules);
    int64_t next_us = MIN(release_us, wake_us);
    if (!s->options.server)
        gate_services(s, workloads);
    if (!arrived && !s->held.count)
        sandbox_helper_end(&s->parser);
    /* A pass visits all held packets, so new ones are read in batches while they keep coming. */
    reconciler_set_fd(s->activator, arrived ? -1 : s->queue.fd);
    return arrived ? MIN(next_us, (int64_t)s->held.count * PAUSE_PER_PACKET_US) : next_us;
}
