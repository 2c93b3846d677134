/* See forwarders.h. */
#include "dns/forwarders.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "dns/metrics.h"

#include <string.h>

#define KEPT 32          /* more exist only while queries wait for them: each has a cache */
#define WAITING_MAX 1024 /* for all of them together */
#define PROBE_PAUSE_US 60000000LL
#define PROBE_LABEL 12

struct forwarder {
    char *servers;
    struct upstream *upstream;
    ldns_rdf *probe; /* NULL: none was sent */
    int64_t probed_us;
    struct forwarder *next;
};

struct forwarders {
    struct loop *loop;
    struct forwarder *first; /* the most recently used one */
};

static void forwarder_free(struct forwarder *f)
{
    upstream_free(f->upstream);
    ldns_rdf_deep_free(f->probe);
    free(f->servers);
    free(f);
}

/* Moves it to the front, frees idle ones at the end, and counts the queries that wait. */
static struct forwarder *use(struct forwarders *all, const char *servers, size_t *waiting)
{
    struct forwarder *used = NULL;
    size_t count = 0;
    for (struct forwarder **at = &all->first, *f; (f = *at);) {
        *waiting += upstream_waiting(f->upstream);
        if (!strcmp(f->servers, servers)) {
            *at = f->next;
            used = f;
        } else if (++count >= KEPT && !upstream_waiting(f->upstream)) {
            *at = f->next;
            forwarder_free(f);
        } else {
            at = &f->next;
        }
    }
    if (!used) {
        used = mem_zalloc(sizeof(*used));
        used->servers = mem_strdup(servers);
        used->upstream = upstream_new_fixed(all->loop, servers);
    }
    used->next = all->first;
    all->first = used;
    return used;
}

static void drop_answer(void *arg, ldns_pkt *answer)
{
    (void)arg;
    ldns_pkt_free(answer);
}

/* The name is below the one that came twice, so that each server on the way treats it the same. */
static void probe(struct forwarder *f, const ldns_rdf *name, const ldns_pkt *query)
{
    char label[PROBE_LABEL + 1];
    if ((f->probe && clock_mono_us() < f->probed_us + PROBE_PAUSE_US) ||
        ldns_rdf_size(name) + sizeof(label) > LDNS_MAX_DOMAINLEN)
        return;
    rand_suffix(label, PROBE_LABEL);
    ldns_rdf_deep_free(f->probe);
    f->probe = ldns_dname_new_frm_str(label);
    ldns_dname_cat(f->probe, name);
    f->probed_us = clock_mono_us();
    upstream_ask(f->upstream, f->probe, query, drop_answer, NULL);
}

void forwarders_ask(struct forwarders *all, const char *servers, const ldns_rdf *name, const ldns_pkt *query,
                    upstream_fn fn, void *arg)
{
    size_t waiting = 0;
    struct forwarder *f = use(all, servers, &waiting);
    if (waiting >= WAITING_MAX) {
        dns_metrics_rejected();
        fn(arg, NULL);
    } else if (upstream_ask(f->upstream, name, query, fn, arg)) {
        probe(f, name, query);
    }
}

const char *forwarders_probed(const struct forwarders *all, const ldns_rdf *name)
{
    for (const struct forwarder *f = all->first; f; f = f->next)
        if (f->probe && !ldns_dname_compare(f->probe, name))
            return f->servers;
    return NULL;
}

struct forwarders *forwarders_new(struct loop *loop)
{
    struct forwarders *all = mem_zalloc(sizeof(*all));
    all->loop = loop;
    return all;
}

void forwarders_free(struct forwarders *all)
{
    for (struct forwarder *f; (f = all->first);) { /* a callback may ask for something more */
        all->first = f->next;
        forwarder_free(f);
    }
    free(all);
}
