/*
 * Two linked clusters of one server each: the office, and a shop that connects to it.
 *
 * The program is linked with --wrap for the functions below. So the task of a link or a subscription makes a
 * pass only when the test asks for one, hours pass at once, and a request goes straight to the office, where
 * the test can alter the response.
 */
#ifndef KATENA_TEST_LINKS_FIXTURE_H
#define KATENA_TEST_LINKS_FIXTURE_H

#include "api_admin.h"

#include "blockstore/blockstore.h"
#include "https/https.h"
#include "ledger/quorum.h"
#include "links/envelope.h"
#include "links/links_internal.h"
#include "pack/pack.h"

#define OFFICE_URL "https://office.invalid"
#define HOUR_US (3600 * LINKS_SECOND_US)

struct site {
    struct api_fixture api;
    struct links *links;
    struct client *reader;
    int port;                 /* of its API; 0: it has no HTTP */
    atomic_bool lacks_quorum; /* as in a partition */
    atomic_bool never_final;  /* what it writes does not become final */
};

static struct site office, shop;
static const char *_Atomic shop_loses_quorum_with; /* while it has the ConfigMap of this name; may be NULL */
static struct err err;
static bool clusters_are_spent; /* the next case gets new ones; else cases share them, which saves time */
static int link_series;

static struct wire {
    struct links *server;            /* that OFFICE_URL leads to; NULL: none responds */
    void (*alter)(json_t *response); /* before it is encrypted; may be NULL */
    json_t *response;                /* the last one, as it was before that */
} wire;

/* ---- time and quorum ---- */

static _Atomic int64_t skipped_us; /* the clock of anchors is so far ahead */

bool __real_anchor_is_due(const json_t *list, int64_t interval_us, int64_t now_us);
bool __wrap_anchor_is_due(const json_t *list, int64_t interval_us, int64_t now_us);
bool __wrap_anchor_is_due(const json_t *list, int64_t interval_us, int64_t now_us)
{
    return __real_anchor_is_due(list, interval_us, now_us + skipped_us);
}

json_t *__real_anchor_append(const json_t *list, const json_t *block, int64_t now_us);
json_t *__wrap_anchor_append(const json_t *list, const json_t *block, int64_t now_us);
json_t *__wrap_anchor_append(const json_t *list, const json_t *block, int64_t now_us)
{
    return __real_anchor_append(list, block, now_us + skipped_us);
}

json_t *__real_anchor_add_receipt(const json_t *list, const json_t *held, const json_t *block,
                                  int64_t now_us);
json_t *__wrap_anchor_add_receipt(const json_t *list, const json_t *held, const json_t *block,
                                  int64_t now_us);
json_t *__wrap_anchor_add_receipt(const json_t *list, const json_t *held, const json_t *block, int64_t now_us)
{
    return __real_anchor_add_receipt(list, held, block, now_us + skipped_us);
}

/* Moves all that the sites remember of their monotonic clocks into the past. */
static inline void time_passes(int64_t us)
{
    skipped_us += us;
    for (struct site *site = &office; site; site = site == &office ? &shop : NULL) {
        pthread_mutex_lock(&site->links->lock);
        for (struct link_entry *e = site->links->entries; e; e = e->next) {
            int64_t *times[] = {&e->hello_us,    &e->export_us,  &e->report_us,
                                &e->assigned_us, &e->reapply_us, &e->retry_us};
            for (size_t i = 0; i < sizeof(times) / sizeof(*times); i++)
                *times[i] -= us;
            e->offer_us -= e->offer_us ? us : 0;
            e->contact_us -= e->contact_us ? us : 0;
        }
        pthread_mutex_unlock(&site->links->lock);
    }
}

struct ledger_reach __real_ledger_reach(struct ledger *ledger);
struct ledger_reach __wrap_ledger_reach(struct ledger *ledger);
struct ledger_reach __wrap_ledger_reach(struct ledger *ledger)
{
    struct ledger_reach reach = __real_ledger_reach(ledger);
    if ((office.lacks_quorum && ledger == office.api.ledger) ||
        (shop.lacks_quorum && ledger == shop.api.ledger))
        reach.quorum = false;
    const char *name = shop_loses_quorum_with;
    json_auto_t *config = name && ledger == shop.api.ledger
                              ? links_object(shop.links, &kube_configmaps, "default", name)
                              : NULL;
    reach.quorum &= !config;
    return reach;
}

void __real_ledger_on_final(struct ledger *l, const uint8_t *id, int64_t us, ledger_final_fn fn, void *arg);
void __wrap_ledger_on_final(struct ledger *l, const uint8_t *id, int64_t us, ledger_final_fn fn, void *arg);
void __wrap_ledger_on_final(struct ledger *l, const uint8_t *id, int64_t us, ledger_final_fn fn, void *arg)
{
    if (office.never_final && l == office.api.ledger)
        fn(arg, ERR_TIMEOUT, "not final");
    else
        __real_ledger_on_final(l, id, us, fn, arg);
}

void __real_ledger_tx_status(struct ledger *l, const uint8_t *id, struct ledger_tx_status *out);
void __wrap_ledger_tx_status(struct ledger *l, const uint8_t *id, struct ledger_tx_status *out);
void __wrap_ledger_tx_status(struct ledger *l, const uint8_t *id, struct ledger_tx_status *out)
{
    __real_ledger_tx_status(l, id, out);
    if (office.never_final && l == office.api.ledger)
        out->level = LEDGER_INCLUDED;
}

/* ---- requests ---- */

static inline void wire_pass_response(const struct buf *request, struct buf *bytes)
{
    struct envelope server;
    json_decref(envelope_open_request(&server, &wire.server->keys, request));
    struct envelope client = server;
    memcpy(client.receive_key, server.send_key, LINK_KEY_SIZE);
    json_auto_t *response = envelope_open_response(&client, bytes);
    json_decref(wire.response);
    wire.response = json_deep_copy(response);
    if (wire.alter)
        wire.alter(response);
    buf_clear(bytes);
    envelope_write_response(&server, response, bytes);
}

int __real_https_do(struct https_client *c, const struct https_request *r, struct https_answer *a,
                    struct err *e);
int __wrap_https_do(struct https_client *c, const struct https_request *r, struct https_answer *a,
                    struct err *e);
int __wrap_https_do(struct https_client *c, const struct https_request *r, struct https_answer *a,
                    struct err *e)
{
    if (strcmp(r->url, OFFICE_URL LINKS_PATH) != 0)
        return __real_https_do(c, r, a, e);
    if (!wire.server)
        return err_set(e, ERR_UNAVAILABLE, "connection refused");
    int rc = links_serve(wire.server, r->body, &a->body, e);
    a->status = rc ? err_http_status(rc) : 200;
    if (!rc)
        wire_pass_response(r->body, &a->body);
    return 0;
}

/* ---- passes ---- */

static struct link_entry *_Atomic pass_wanted; /* NULL again when that pass has ended */

static inline int64_t pass_if_wanted(struct link_entry *entry, int64_t (*pass)(struct link_entry *entry))
{
    if (pass_wanted == entry && !entry->changed) {
        pass(entry);
        pass_wanted = NULL;
    }
    return RECONCILE_NEVER;
}

int64_t __real_links_link_pass(struct link_entry *entry);
int64_t __wrap_links_link_pass(struct link_entry *entry);
int64_t __wrap_links_link_pass(struct link_entry *entry)
{
    return pass_if_wanted(entry, __real_links_link_pass);
}

int64_t __real_links_subscription_pass(struct link_entry *entry);
int64_t __wrap_links_subscription_pass(struct link_entry *entry);
int64_t __wrap_links_subscription_pass(struct link_entry *entry)
{
    return pass_if_wanted(entry, __real_links_subscription_pass);
}

/* NULL: the node does not know this version of the object yet. */
static inline struct link_entry *site_find_entry(struct site *site, json_t *object)
{
    json_auto_t *version = json_pack("[s O]", kube_uid(object), json_at(object, "spec"));
    pthread_mutex_lock(&site->links->lock);
    struct link_entry *entry = site->links->entries;
    while (entry && strcmp(entry->version.text, statement_digest(version).text) != 0)
        entry = entry->next;
    pthread_mutex_unlock(&site->links->lock);
    return site->links->ready ? entry : NULL;
}

/* Waits until the node knows a ClusterLink or a LinkSubscription as it is stored. */
static inline struct link_entry *site_entry(struct site *site, const char *resource, const char *name)
{
    json_auto_t *object = admin_get(&site->api, resource, name);
    struct link_entry *entry;
    await((entry = site_find_entry(site, object)));
    return entry;
}

static inline bool site_is_final(struct site *site)
{
    struct ledger_state state;
    ledger_state(site->api.ledger, &state);
    return state.final_height == state.head_height;
}

static inline uint64_t site_height(struct site *site)
{
    struct ledger_state state;
    ledger_state(site->api.ledger, &state);
    return state.head_height;
}

/* Has the node make one pass, when all that the test has written is final. */
static inline void site_pass(struct site *site, const char *resource, const char *name)
{
    struct link_entry *entry = site_entry(site, resource, name);
    mem_auto char *key = mem_printf("%s%s%s", entry->namespace, *entry->namespace ? "/" : "", name);
    await(site_is_final(&office) && site_is_final(&shop));
    pass_wanted = entry;
    reconciler_add(site->links->reconciler, key);
    await(!pass_wanted);
}

/* The shop connects to the office, as it does after each pollInterval. */
static inline void shop_polls(void)
{
    time_passes(30 * LINKS_SECOND_US);
    site_pass(&shop, "clusterlinks", "office");
}

/* A member of a condition; "": there is none. Valid for the next few calls. */
static inline const char *site_condition(struct site *site, const char *resource, const char *name,
                                         const char *type, const char *member)
{
    json_auto_t *object = admin_get(&site->api, resource, name);
    return admin_text(json_incref(kube_condition(object, type)), (const char *const[]){member, NULL});
}

/* ---- the clusters ---- */

/* The ledger is open. */
static inline void site_serve(struct site *site)
{
    static const struct api_extension *const extensions[] = {&links_extension, NULL};
    static const char *const addresses[] = {"127.0.0.1", NULL};
    struct api_fixture *f = &site->api;
    struct pki_options pki = {.data_dir = f->dir, .node_name = "node", .addresses = addresses};
    assert_int_equal(pki_open(&f->pki, &pki, &err), 0);
    struct api_options options = {.ledger = f->ledger,
                                  .pki = f->pki,
                                  .data_dir = f->dir,
                                  .node_name = "node",
                                  .bind_address = "127.0.0.1",
                                  .port = site->port,
                                  .service_cidr = API_SERVICE_CIDR,
                                  .advertise_address = "192.0.2.1",
                                  .extensions = extensions};
    assert_int_equal(api_server_start(&f->server, &options, &err), 0);
    f->user = (struct api_user){.name = "admin", .uid = "", .groups = api_masters, .group_count = 2};
    site->links = api_extension_state(f->server, &links_extension);
    site->reader = api_local_client(f->server, "system:admin", api_masters, 2);
    links_start(site->links, site->reader);
    await(site->links->ready);
}

/* The ledger stays open. */
static inline void site_end(struct site *site)
{
    links_stop(site->links);
    api_local_client_free(site->reader);
    api_fixture_end(&site->api);
}

/* On what is in its directory. */
static inline void site_start(struct site *site)
{
    assert_int_equal(
        ledger_open(&site->api.ledger, &(struct ledger_options){.data_dir = site->api.dir}, &err), 0);
    admin_register(site->api.ledger);
    site_serve(site);
    if (site == &office)
        wire.server = office.links;
}

static inline void site_stop(struct site *site)
{
    clusters_are_spent = true;
    site_end(site);
    ledger_close(site->api.ledger);
}

/* Takes the directory over. */
static inline void site_use_dir(struct site *site, const struct scratch *dir)
{
    if (*site->api.dir)
        nftw(site->api.dir, api_fixture_unlink, 16, FTW_DEPTH | FTW_PHYS);
    snprintf(site->api.dir, sizeof(site->api.dir), "%s", dir->path);
}

static inline void site_open(struct site *site)
{
    struct scratch dir;
    *site = (struct site){0};
    scratch_make_in_memory(&dir);
    site_use_dir(site, &dir);
    site_start(site);
}

static inline void site_close(struct site *site)
{
    site_stop(site);
    nftw(site->api.dir, api_fixture_unlink, 16, FTW_DEPTH | FTW_PHYS);
}

/* Valid for the next few calls. */
static inline const char *site_identity(struct site *site)
{
    await(site_is_final(site));
    json_t *identity = links_identity(site->links, &err);
    if (!identity)
        fail_msg("%s", err.message);
    return admin_text(identity, (const char *const[]){"identity", NULL});
}

/* url "": the other cluster connects. */
static inline void site_link(struct site *site, const char *name, struct site *other, const char *url)
{
    admin_create(&site->api, "clusterlinks",
                 "{'metadata':{'name':'%s'},'spec':{'identity':'%s','url':'%s','series':%d}}", name,
                 site_identity(other), url, link_series);
    site_entry(site, "clusterlinks", name);
}

/* What `katena link accept office` does at the shop. */
static inline void shop_accepts_office(void)
{
    admin_patch(&shop.api, "clusterlinks", "office", "{'spec':{'identity':'%s','series':%d}}",
                site_identity(&office), link_series + 1);
    site_entry(&shop, "clusterlinks", "office");
}

static inline struct scratch office_copy_disk(void)
{
    static const atomic_bool stopping;
    struct scratch copy;
    scratch_make_in_memory(&copy);
    site_stop(&office);
    assert_int_equal(pack_copy_folder(office.api.dir, copy.path, &stopping, &err), 0);
    site_start(&office);
    return copy;
}

/* Takes the directory over. */
static inline void office_restart_from(const struct scratch *dir)
{
    site_stop(&office);
    site_use_dir(&office, dir);
    site_start(&office);
}

static inline int links_close_clusters(void **state)
{
    (void)state;
    if (office.links) {
        site_close(&shop);
        site_close(&office);
    }
    office.links = NULL;
    return 0;
}

/* Each case has new ClusterLinks, with a series of anchors of their own. */
static inline int links_set_up(void **state)
{
    (void)state;
    if (!office.links) {
        site_open(&office);
        site_open(&shop);
    }
    clusters_are_spent = false;
    wire.server = office.links;
    link_series += 2;
    time_passes(24 * HOUR_US);
    site_link(&shop, "office", &office, OFFICE_URL);
    site_link(&office, "shop", &shop, "");
    return 0;
}

static inline int links_tear_down(void **state)
{
    json_decref(wire.response);
    wire = (struct wire){0};
    shop_loses_quorum_with = NULL;
    office.lacks_quorum = false;
    office.never_final = false;
    shop.lacks_quorum = false;
    admin_delete_all(&shop.api, "clusterlinks", "");
    admin_delete_all(&office.api, "clusterlinks", "");
    return clusters_are_spent ? links_close_clusters(state) : 0;
}

#endif
