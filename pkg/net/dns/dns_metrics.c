/* See metrics.h. */
#include "dns/metrics.h"

#include "base/mem.h"
#include "base/metric.h"

#include <pthread.h>
#include <stdio.h>

/* The values of the labels that name CoreDNS' server block: server, zone and view. */
#define BLOCK "dns://:53", ".", ""
#define SERVERS_MAX 32 /* with series of their own */
#define SERVER_SIZE 96

static struct metric requests =
    METRIC("coredns_dns_requests_total", "counter", "server zone view proto family type", "DNS queries.");
static struct metric do_requests = METRIC("coredns_dns_do_requests_total", "counter", "server zone view",
                                          "DNS queries that ask for DNSSEC records.");
static struct metric responses =
    METRIC("coredns_dns_responses_total", "counter", "server zone view rcode", "DNS responses.");
static struct metric durations = METRIC("coredns_dns_request_duration_seconds", "histogram",
                                        "server zone view", "Time from a DNS query to its response.");
static struct metric request_sizes =
    METRIC("coredns_dns_request_size_bytes", "histogram", "server zone view proto", "Sizes of DNS queries.");
static struct metric response_sizes = METRIC("coredns_dns_response_size_bytes", "histogram",
                                             "server zone view proto", "Sizes of DNS responses.");
static struct metric cache_entries =
    METRIC("coredns_cache_entries", "gauge", "server zones view type",
           "Answers in the cache, including expired ones that have not been replaced.");
static struct metric cache_requests = METRIC("coredns_cache_requests_total", "counter", "server zones view",
                                             "Lookups in the cache, which has only forwarded names.");
static struct metric cache_hits = METRIC("coredns_cache_hits_total", "counter", "server zones view type",
                                         "Lookups that the cache answered.");
static struct metric cache_misses = METRIC("coredns_cache_misses_total", "counter", "server zones view",
                                           "Lookups that the cache could not answer.");
static struct metric forwarded = METRIC("coredns_proxy_request_duration_seconds", "histogram",
                                        "proxy_name to rcode", "Time until an upstream server answered.");
static struct metric rejects =
    METRIC("coredns_forward_max_concurrent_rejects_total", "counter", "",
           "Queries that failed because too many were waiting for upstream servers.");

/* CoreDNS' buckets. */
static const size_t size_bounds[] = {0,    100,  200,  300,   400,   511,   1023,
                                     2047, 4095, 8291, 16000, 32000, 48000, 64000};
#define SIZE_BOUNDS (sizeof(size_bounds) / sizeof(*size_bounds))

struct sizes {
    uint64_t counts[SIZE_BOUNDS + 1]; /* not cumulative; the last is above all bounds */
    uint64_t sum;
};

static const char *const protocols[] = {"udp", "tcp"}, *const cache_types[] = {"denial", "success"};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct totals {
    struct sizes requests[2], responses[2]; /* as protocols */
    uint64_t entries[2], hits[2];           /* as cache_types */
    uint64_t misses, do_requests, rejects;
} totals;
static char servers[SERVERS_MAX][SERVER_SIZE];

/* ---- recording ---- */

static void add_size(struct sizes *sizes, size_t size)
{
    size_t i = 0;
    while (i < SIZE_BOUNDS && size > size_bounds[i])
        i++;
    sizes->counts[i]++;
    sizes->sum += size;
}

/* Clients choose the type, so only the common ones get series of their own. */
static const char *type_label(const ldns_pkt *query)
{
    static const ldns_lookup_table types[] = {
        {LDNS_RR_TYPE_A, "A"},         {LDNS_RR_TYPE_AAAA, "AAAA"},     {LDNS_RR_TYPE_ANY, "ANY"},
        {LDNS_RR_TYPE_CNAME, "CNAME"}, {LDNS_RR_TYPE_DNSKEY, "DNSKEY"}, {LDNS_RR_TYPE_DS, "DS"},
        {LDNS_RR_TYPE_HTTPS, "HTTPS"}, {LDNS_RR_TYPE_MX, "MX"},         {LDNS_RR_TYPE_NS, "NS"},
        {LDNS_RR_TYPE_PTR, "PTR"},     {LDNS_RR_TYPE_SOA, "SOA"},       {LDNS_RR_TYPE_SRV, "SRV"},
        {LDNS_RR_TYPE_TXT, "TXT"},
    };
    for (size_t i = 0; query && i < sizeof(types) / sizeof(*types); i++)
        if (types[i].id == (int)ldns_rr_get_type(message_question(query)))
            return types[i].name;
    return "other";
}

void dns_metrics_request(const ldns_pkt *query, bool tcp, bool ipv6, size_t size)
{
    metric_count(&requests, METRIC_LABELS(BLOCK, protocols[tcp], ipv6 ? "2" : "1", type_label(query)));
    pthread_mutex_lock(&lock);
    add_size(&totals.requests[tcp], size);
    totals.do_requests += query && ldns_pkt_edns_do(query);
    pthread_mutex_unlock(&lock);
}

void dns_metrics_response(const ldns_pkt *reply, bool tcp, size_t size, int64_t duration_us)
{
    metric_count(&responses, METRIC_LABELS(BLOCK, message_rcode_name(reply)));
    metric_observe(&durations, METRIC_LABELS(BLOCK), duration_us);
    pthread_mutex_lock(&lock);
    add_size(&totals.responses[tcp], size);
    pthread_mutex_unlock(&lock);
}

void dns_metrics_cache_lookup(const ldns_pkt *found)
{
    pthread_mutex_lock(&lock);
    ++*(found ? &totals.hits[message_has_data(found)] : &totals.misses);
    pthread_mutex_unlock(&lock);
}

void dns_metrics_cache_grew(int successes, int denials)
{
    pthread_mutex_lock(&lock);
    totals.entries[true] += (uint64_t)successes;
    totals.entries[false] += (uint64_t)denials;
    pthread_mutex_unlock(&lock);
}

/* Whether a server is among the first SERVERS_MAX of this process. */
static bool has_own_series(const char *label)
{
    size_t i = 0;
    pthread_mutex_lock(&lock);
    while (i < SERVERS_MAX && *servers[i] && strcmp(servers[i], label) != 0)
        i++;
    if (i < SERVERS_MAX && !*servers[i])
        snprintf(servers[i], SERVER_SIZE, "%s", label);
    pthread_mutex_unlock(&lock);
    return i < SERVERS_MAX;
}

void dns_metrics_forwarded(const char *server, const ldns_pkt *answer, int64_t duration_us)
{
    const char *port = strchrnul(server, '#');
    bool six = strchr(server, ':') != NULL;
    mem_auto char *to = mem_printf("%s%.*s%s:%s", six ? "[" : "", (int)(port - server), server,
                                   six ? "]" : "", *port ? port + 1 : "53");
    metric_observe(&forwarded,
                   METRIC_LABELS("forward", has_own_series(to) ? to : "other", message_rcode_name(answer)),
                   duration_us);
}

void dns_metrics_rejected(void)
{
    pthread_mutex_lock(&lock);
    totals.rejects++;
    pthread_mutex_unlock(&lock);
}

/* ---- writing ---- */

/* A sample of a histogram of sizes. bound: NULL unless it is a bucket. */
static void put_part(struct buf *out, const struct metric *metric, const char *suffix, const char *protocol,
                     const char *bound, uint64_t value)
{
    mem_auto char *name = mem_printf("%s_%s", metric->name, suffix);
    mem_auto char *labels = mem_printf("%s%s", metric->labels, bound ? " le" : "");
    metric_put(out, &(struct metric){.name = name, .labels = labels}, METRIC_LABELS(BLOCK, protocol, bound),
               (double)value);
}

static void put_sizes(struct buf *out, const struct metric *metric, const struct sizes sizes[2])
{
    metric_put_header(out, metric);
    for (size_t p = 0; p < 2; p++) {
        uint64_t count = 0;
        for (size_t i = 0; i <= SIZE_BOUNDS; i++) {
            char bound[24] = "+Inf";
            if (i < SIZE_BOUNDS)
                snprintf(bound, sizeof(bound), "%zu", size_bounds[i]);
            count += sizes[p].counts[i];
            put_part(out, metric, "bucket", protocols[p], bound, count);
        }
        put_part(out, metric, "sum", protocols[p], NULL, sizes[p].sum);
        put_part(out, metric, "count", protocols[p], NULL, count);
    }
}

static void put_total(struct buf *out, const struct metric *metric, uint64_t value)
{
    metric_put_header(out, metric);
    metric_put(out, metric, METRIC_LABELS(BLOCK), (double)value);
}

static void put_by_type(struct buf *out, const struct metric *metric, const uint64_t values[2])
{
    metric_put_header(out, metric);
    for (size_t i = 0; i < 2; i++)
        metric_put(out, metric, METRIC_LABELS(BLOCK, cache_types[i]), (double)values[i]);
}

void dns_metrics_put(struct buf *out)
{
    pthread_mutex_lock(&lock);
    struct totals now = totals;
    pthread_mutex_unlock(&lock);
    metric_put_recorded(out, &requests);
    put_total(out, &do_requests, now.do_requests);
    metric_put_recorded(out, &responses);
    metric_put_recorded(out, &durations);
    put_sizes(out, &request_sizes, now.requests);
    put_sizes(out, &response_sizes, now.responses);
    put_by_type(out, &cache_entries, now.entries);
    put_total(out, &cache_requests, now.hits[0] + now.hits[1] + now.misses);
    put_by_type(out, &cache_hits, now.hits);
    put_total(out, &cache_misses, now.misses);
    metric_put_recorded(out, &forwarded);
    put_total(out, &rejects, now.rejects);
}
