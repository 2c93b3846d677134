/*
 * Maintains an IPAddress object for each address of a Service. The Services themselves are the source of
 * truth for allocation, so that one write creates a Service, also on nodes whose release has no IPAddress
 * kind; these objects only mirror them. IPAddresses created by others are left unchanged. Keys: addresses.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <string.h>

struct ip_address {
    struct controller base;
    pthread_mutex_t lock;
    json_t *addresses; /* "ns/name" of a Service to its addresses */
    json_t *services;  /* address to {"ns/name": true}; two for a moment, as histories merge */
};

static void ip_address_start(struct controller *self)
{
    struct ip_address *c = (struct ip_address *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->addresses = json_object();
    c->services = json_object();
}

static void ip_address_stop(struct controller *self)
{
    struct ip_address *c = (struct ip_address *)self;
    pthread_mutex_destroy(&c->lock);
    json_decref(c->addresses);
    json_decref(c->services);
}

/* Returns the addresses that it had, or has now. The lock is held. */
static json_t *note_service(struct ip_address *c, const json_t *service, bool gone)
{
    char key[KUBE_KEY_MAX];
    json_t *touched = json_array(), *address;
    size_t i;
    kube_key(key, service);
    json_array_extend(touched, json_object_get(c->addresses, key));
    json_object_del(c->addresses, key);
    json_array_foreach(touched, i, address)
    {
        json_t *holders = json_object_get(c->services, json_string_value(address));
        json_object_del(holders, key);
        if (json_object_size(holders) == 0)
            json_object_del(c->services, json_string_value(address));
    }
    for (enum ip_family family = IP_V4; !gone && family <= IP_V6; family++) {
        const char *ip = network_service_ip(service, family);
        if (!ip)
            continue;
        json_array_append_new(json_array_ensure(c->addresses, key), json_string(ip));
        json_object_set_new(json_object_ensure(c->services, ip), key, json_true());
    }
    json_array_extend(touched, json_object_get(c->addresses, key));
    return touched;
}

static void ip_address_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    struct ip_address *c = (struct ip_address *)self;
    json_t *address;
    size_t i;
    if (kind == self->own)
        controller_add(self, kube_name(object));
    if (kind->id != KIND_SERVICE)
        return;
    pthread_mutex_lock(&c->lock);
    json_auto_t *touched = note_service(c, object, event == CLIENT_DELETED);
    pthread_mutex_unlock(&c->lock);
    json_array_foreach(touched, i, address) controller_add(self, json_string_value(address));
}

/* The parentRef that an address should have; NULL: no Service has it. */
static json_t *parent_of(struct ip_address *c, const char *address)
{
    const char *namespace, *name;
    pthread_mutex_lock(&c->lock);
    mem_auto char *key = mem_strdup(json_object_iter_key(json_object_iter(json_at(c->services, address))));
    pthread_mutex_unlock(&c->lock);
    if (!key)
        return NULL;
    kube_key_split(key, &namespace, &name);
    return json_pack("{ss ss ss}", "resource", "services", "namespace", namespace, "name", name);
}

static int create_address(struct controller *self, const char *address, json_t *parent, struct err *err)
{
    json_auto_t *object =
        json_pack("{s{ss s{ss ss}} s{sO}}", "metadata", "name", address, "labels",
                  "ipaddress.kubernetes.io/ip-family", ip_family_name(ip_family_of(address)),
                  NETWORK_MANAGED_BY, NETWORK_ALLOCATOR, "spec", "parentRef", parent);
    int rc = client_create(self->client, &kube_ipaddresses, NULL, object, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

/* One with another parent is deleted, which brings its key here again. */
static int ip_address_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    (void)again_us;
    json_auto_t *parent = parent_of((struct ip_address *)self, in->key), *object = NULL;
    int rc = client_get(self->client, &kube_ipaddresses, NULL, in->key, &object, err);
    if (rc == ERR_NOT_FOUND)
        return parent ? create_address(self, in->key, parent, err) : 0;
    if (rc || !network_follows_service(object) || kube_equal(json_at(object, "spec", "parentRef"), parent))
        return rc;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(object));
    rc = client_delete(self->client, &kube_ipaddresses, NULL, in->key, options, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type ip_address_controller = {
    .name = "ip-address",
    .account = "ip-address-controller",
    .needs = NEEDS(KIND_SERVICE),
    .size = sizeof(struct ip_address),
    .kind = &kube_ipaddresses,
    .start = ip_address_start,
    .stop = ip_address_stop,
    .event = ip_address_event,
    .sync = ip_address_sync,
};
