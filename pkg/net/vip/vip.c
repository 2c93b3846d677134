/* See vip.h. Each pass looks at the host's interfaces again, so a link that fails is noticed in a second. */
#include "vip/vip.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "vip/vip_link.h"
#include "vip/vip_services.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FRAMES_PER_PASS 256
#define RETRY_US INT64_C(10000000) /* after the kernel has refused an address */
#define REPLIES_PER_PASS 1024
#define PROBE_AGAIN_US INT64_C(3000000) /* after another host has answered for an address */

enum { SERVICES, SLICES, OWN_NODE, SOURCES };

struct source {
    struct vip *vip;
    vip_services_note *note;
    struct client_watch *watch;
};

struct floating {
    struct vip_election election;
    unsigned interface;  /* 0: none */
    const char *why_not; /* as it was last logged */
    bool wanted, held;
    int64_t retry_us;
    /* Until a node of this cluster is known to have held it, another host may have it. Afterwards, a host
     * that answers for it is most likely that of a killed holder. */
    bool ours;
    int64_t foreign_us; /* when another host last answered for it; 0: never */
};

struct vip {
    struct vip_options options;
    struct worker worker; /* its fd is the link's socket */
    int64_t started_us;
    atomic_bool check_holders;
    struct source sources[SOURCES];

    pthread_mutex_t lock; /* of these three */
    json_t *vips;
    struct vip_services services;
    size_t synced; /* sources */

    /* The thread's. */
    struct floating *all;
    size_t count;
    struct vip_frame outgoing;
    unsigned outgoing_interface;
    struct vip_probe probe;
};

/* ---- actions ---- */

static void flush(struct vip *v)
{
    uint8_t bytes[VIP_FRAME_MAX];
    if (v->outgoing.count)
        vip_link_send(v->worker.fd, v->outgoing_interface, bytes,
                      vip_frame_encode(bytes, &v->outgoing, v->options.key));
    v->outgoing.count = 0;
}

static void queue(struct vip *v, const struct floating *f, enum vip_message message)
{
    if (v->outgoing.count == VIP_FRAME_ENTRIES || v->outgoing_interface != f->interface)
        flush(v);
    v->outgoing_interface = f->interface;
    v->outgoing.entries[v->outgoing.count++] =
        (struct vip_entry){f->election.address, message, f->election.priority};
}

static void set_held(struct floating *f, bool held)
{
    char text[IP_TEXT_MAX];
    if (f->held != held)
        log_info("vip", "this node %s %s", held ? "holds" : "has released",
                 ip_print(text, &f->election.address));
    f->held = held;
    f->ours |= held;
}

static bool renew(struct floating *f, int64_t lifetime_us)
{
    char text[IP_TEXT_MAX];
    struct err err;
    if (!host_ip_add_floating(f->interface, &f->election.address, (unsigned)(lifetime_us / 1000000), &err)) {
        set_held(f, true);
        return true;
    }
    log_warn("vip", "cannot add %s to its interface: %s", ip_print(text, &f->election.address), err.message);
    f->retry_us = clock_mono_us() + RETRY_US;
    return false;
}

static void act(struct vip *v, struct floating *f, struct vip_actions actions)
{
    if ((actions.send == VIP_HOLD && !renew(f, VIP_LIFETIME_US)) ||
        (actions.send == VIP_RELOAD && !renew(f, VIP_RELOAD_US)))
        return;
    if (actions.send == VIP_RELEASE) {
        host_ip_remove_floating(f->interface, &f->election.address);
        set_held(f, false);
    }
    if (actions.send)
        queue(v, f, actions.send);
    if (actions.send == VIP_CLAIM && !f->ours)
        vip_link_probe(v->worker.fd, &v->probe, f->interface, &f->election.address);
    if (actions.announce)
        vip_link_announce(v->worker.fd, f->interface, &f->election.address);
}

/* ---- which addresses, and where ---- */

static struct floating *find(const struct vip *v, const struct ip *address)
{
    for (size_t i = 0; i < v->count; i++)
        if (!memcmp(&v->all[i].election.address, address, sizeof(*address)))
            return &v->all[i];
    return NULL;
}

static void want(struct vip *v, const struct ip *address, uint8_t priority, int64_t now_us)
{
    struct floating *f = find(v, address);
    if (!f) {
        v->all = mem_reallocarray(v->all, v->count + 1, sizeof(*v->all));
        f = &v->all[v->count++];
        *f = (struct floating){.election = vip_election_begin(address, v->options.node_name, now_us)};
    }
    f->wanted = true;
    bool foreign = !f->ours && f->foreign_us && now_us < f->foreign_us + PROBE_AGAIN_US;
    f->election.priority = foreign || now_us < f->retry_us ? 0 : priority;
}

static void follow_addresses(struct vip *v, int64_t now_us)
{
    const struct vip_fitness fitness = v->options.fitness(v->options.arg);
    struct ip address;
    const char *text;
    json_t *serves;
    size_t kept = 0;
    for (size_t i = 0; i < v->count; i++)
        v->all[i].wanted = false;
    pthread_mutex_lock(&v->lock);
    json_auto_t *pooled = v->synced == SOURCES ? vip_services_addresses(&v->services) : NULL;
    json_object_foreach(pooled, text, serves)
    {
        if (ip_parse(&address, text))
            want(v, &address, json_is_true(serves) ? vip_service_priority(&fitness) : 0, now_us);
    }
    for (size_t i = 0; i < json_array_size(v->vips); i++)
        if (ip_parse(&address, json_string_value(json_array_get(v->vips, i))))
            want(v, &address, vip_priority(&fitness, address.family), now_us);
    pthread_mutex_unlock(&v->lock);
    for (size_t i = 0; i < v->count; i++) {
        if (v->all[i].wanted)
            v->all[kept++] = v->all[i];
        else
            act(v, &v->all[i], vip_election_end(&v->all[i].election, false, now_us));
    }
    v->count = kept;
}

/* A node that is new on a link listens first: the holder may be reloading, or the switch not forward yet. */
static void move(struct vip *v, struct floating *f, const struct vip_place *place, int64_t now_us)
{
    struct vip_election *e = &f->election;
    int64_t since_us = f->why_not ? now_us : v->started_us;
    uint8_t priority = e->priority;
    act(v, f, vip_election_end(e, false, now_us));
    *e = vip_election_begin(&e->address, e->self, v->options.alone ? now_us : since_us + VIP_LIFETIME_US);
    e->priority = priority;
    f->interface = place->interface;
    if (f->interface)
        vip_link_join(v->worker.fd, f->interface);
    if (place->present && v->options.reloaded)
        vip_election_resume(e, now_us);
    else if (place->present)
        host_ip_remove_floating(f->interface, &e->address);
}

static void follow_interfaces(struct vip *v, int64_t now_us)
{
    char text[IP_TEXT_MAX];
    mem_auto struct host_ip *ips = NULL;
    size_t count = host_ip_list(&ips);
    for (size_t i = 0; i < v->count; i++) {
        struct floating *f = &v->all[i];
        const struct vip_place place = vip_link_find(v->worker.fd, ips, count, &f->election.address);
        if (place.interface != f->interface)
            move(v, f, &place, now_us);
        if (place.why_not && place.why_not != f->why_not)
            log_warn("vip", "this node cannot hold %s: %s", ip_print(text, &f->election.address),
                     place.why_not);
        f->why_not = place.why_not;
        if (!f->interface)
            f->election.priority = 0;
    }
}

/* ---- the thread ---- */

static void receive(struct vip *v, int64_t now_us)
{
    uint8_t bytes[VIP_FRAME_MAX];
    struct vip_frame frame;
    unsigned interface;
    for (size_t n = 0, len;
         n < FRAMES_PER_PASS && (len = vip_link_receive(v->worker.fd, &interface, bytes, sizeof(bytes)));
         n++) {
        if (!vip_frame_decode(&frame, bytes, len, v->options.key))
            continue;
        for (const struct vip_entry *e = frame.entries; e < frame.entries + frame.count; e++) {
            struct floating *f = find(v, &e->address);
            if (!f || f->interface != interface)
                continue;
            f->ours |= e->message != VIP_CLAIM;
            act(v, f, vip_election_receive(&f->election, e->message, frame.sender, e->priority, now_us));
        }
    }
}

static bool is_probed(const struct floating *f)
{
    return !f->ours && f->election.role == VIP_CANDIDATE;
}

/* After the frames: a holder of this cluster answers probes, too. */
static void receive_probe_replies(struct vip *v, int64_t now_us)
{
    char text[IP_TEXT_MAX];
    struct vip_probe_reply reply;
    for (size_t n = 0; n < REPLIES_PER_PASS && vip_probe_receive(&v->probe, &reply); n++) {
        struct floating *f = find(v, &reply.address);
        const uint8_t *mac = reply.mac;
        if (!f || !is_probed(f) || f->interface != reply.interface)
            continue;
        if (!f->foreign_us)
            log_warn(
                "vip",
                "%s is in use by the host with the MAC address %02x:%02x:%02x:%02x:%02x:%02x: this cluster "
                "takes it once that host has released it",
                ip_print(text, &reply.address), mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
        f->foreign_us = now_us;
        f->election.priority = 0;
    }
}

static int64_t pass(void *arg)
{
    struct vip *v = arg;
    /* Before the frames are read: a holder that reloads sends its last one before it closes its connections.
     */
    bool check_holders = atomic_exchange(&v->check_holders, false);
    follow_addresses(v, clock_mono_us());
    follow_interfaces(v, clock_mono_us());
    int64_t now_us = clock_mono_us(), next_us = v->count ? VIP_ADVERT_US : WORKER_NEVER;
    bool probing = false;
    receive(v, now_us);
    receive_probe_replies(v, now_us);
    for (size_t i = 0; i < v->count; i++) {
        struct vip_election *e = &v->all[i].election;
        if (check_holders && *e->holder && !v->options.reachable(v->options.arg, e->holder))
            vip_election_suspect(e, now_us);
        act(v, &v->all[i], vip_election_tick(e, now_us));
        if (e->priority && e->due_us - now_us < next_us)
            next_us = e->due_us - now_us;
        probing |= is_probed(&v->all[i]);
    }
    flush(v);
    if (!probing)
        vip_probe_close(&v->probe);
    return next_us;
}

int vip_start(struct vip **out, const struct vip_options *options, struct err *err)
{
    int fd = vip_link_open(err);
    if (fd < 0)
        return err->code;
    struct vip *v = mem_zalloc(sizeof(*v));
    v->options = *options;
    v->services.node_name = options->node_name;
    v->probe = VIP_PROBE_INIT;
    v->started_us = clock_mono_us();
    snprintf(v->outgoing.sender, sizeof(v->outgoing.sender), "%s", options->node_name);
    pthread_mutex_init(&v->lock, NULL);
    worker_init(&v->worker, pass, v);
    v->worker.fd = fd;
    worker_start(&v->worker, "vip");
    *out = v;
    return 0;
}

static void on_object(void *arg, enum client_event event, const json_t *object)
{
    const struct source *source = arg;
    struct vip *v = source->vip;
    pthread_mutex_lock(&v->lock);
    v->synced += event == CLIENT_SYNCED;
    bool changed = event == CLIENT_SYNCED || source->note(&v->services, object, event == CLIENT_DELETED);
    pthread_mutex_unlock(&v->lock);
    if (changed)
        worker_wake(&v->worker);
}

static void watch(struct vip *v, struct source *source, const struct client_resource *resource,
                  const char *fields, vip_services_note *note)
{
    *source = (struct source){.vip = v, .note = note};
    source->watch = client_watch_start(v->options.client, resource, NULL, fields, on_object, source);
}

void vip_configure(struct vip *vip, const json_t *vips, const struct address_pools *pools,
                   const json_t *reserved)
{
    pthread_mutex_lock(&vip->lock);
    json_decref(vip->vips);
    json_decref(vip->services.reserved);
    vip->vips = json_deep_copy(vips);
    vip->services.reserved = json_deep_copy(reserved);
    vip->services.pools = *pools;
    pthread_mutex_unlock(&vip->lock);
    worker_wake(&vip->worker);
    if (!pools->count || !vip->options.client || vip->sources[SERVICES].watch)
        return;
    mem_auto char *own = mem_printf("metadata.name=%s", vip->options.node_name);
    watch(vip, &vip->sources[SERVICES], &kube_services, NULL, vip_services_service);
    watch(vip, &vip->sources[SLICES], &kube_endpointslices, NULL, vip_services_slice);
    watch(vip, &vip->sources[OWN_NODE], &kube_nodes, own, vip_services_own_node);
}

void vip_check_holders(struct vip *vip)
{
    atomic_store(&vip->check_holders, true);
    worker_wake(&vip->worker);
}

void vip_stop(struct vip *vip, bool reloads)
{
    if (!vip)
        return;
    for (size_t i = 0; i < SOURCES; i++)
        if (vip->sources[i].watch)
            client_watch_stop(vip->sources[i].watch);
    worker_stop(&vip->worker);
    for (size_t i = 0; i < vip->count; i++)
        act(vip, &vip->all[i], vip_election_end(&vip->all[i].election, reloads, clock_mono_us()));
    flush(vip);
    vip_probe_close(&vip->probe);
    close(vip->worker.fd);
    worker_free(&vip->worker);
    pthread_mutex_destroy(&vip->lock);
    json_decref(vip->vips);
    vip_services_free(&vip->services);
    explicit_bzero(vip->options.key, sizeof(vip->options.key));
    free(vip->all);
    free(vip);
}
