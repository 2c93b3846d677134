/* Serves a LinkExport from the final state. Nothing is computed until a subscriber asks, and nothing is
 * written. */
#include "links/links_internal.h"

#include "blockstore/final_state.h"
#include "context/object_bytes.h"
#include "links/bundle.h"

#define SIGNED_EMPTY_LEVEL 9
#define REQUEST_BURST 60
#define REQUEST_PERIOD_US (LINKS_SECOND_US / 2)

struct rendering {
    struct link_peer *peer;
    const char *namespace, *name;
    uint64_t height;
    json_t *export;
    json_t *missing;  /* as members: the sources that were not found yet */
    bool terminating; /* the namespace */
    bool confirmed;   /* the second reading has found the same export */
    struct bundle bundle;
    size_t *added; /* by each rule */
    int code;
    struct err *err;
};

/* What is known of an export besides its content. */
struct reading {
    uint64_t height;
    char empty[BUNDLE_EMPTY_MAX]; /* as in struct bundle */
};

static const struct resource_key own_kinds[] = {{LINKS_GROUP, "linkexports", NULL, NULL},
                                                {"", "namespaces", NULL, NULL}};
#define OWN_KINDS (sizeof(own_kinds) / sizeof(*own_kinds))
static const struct resource_key definitions = {"apiextensions.k8s.io", "customresourcedefinitions", NULL,
                                                NULL};

static bool is_of(const struct resource_key *key, const struct resource_key *kind)
{
    return !strcmp(key->group, kind->group) && !strcmp(key->resource, kind->resource);
}

static struct resource_key kind_of(const json_t *rule)
{
    return (struct resource_key){json_str_or_empty(rule, "group"), json_str_or_empty(rule, "resource"), NULL,
                                 NULL};
}

static void note_definition(void *arg, const struct state_object *state)
{
    struct rendering *r = arg;
    bool is_namespace = is_of(&state->key, &own_kinds[1]) && !strcmp(state->key.name, r->namespace);
    bool is_export = is_of(&state->key, &own_kinds[0]) && !strcmp(state->key.namespace, r->namespace) &&
                     !strcmp(state->key.name, r->name);
    json_auto_t *object =
        is_namespace || is_export ? object_parse(r->peer->links->server, state, NULL) : NULL;
    r->terminating |= is_namespace && kube_deleting(object);
    if (is_export && r->export)
        r->confirmed = json_equal(r->export, object);
    else if (is_export)
        r->export = json_incref(object);
}

static char *source_name(const struct resource_key *kind, const char *name)
{
    return mem_printf("%s%s%s/%s", kind->resource, *kind->group ? "." : "", kind->group, name);
}

static void expect_source(struct rendering *r, const struct resource_key *kind, const char *name)
{
    mem_auto char *source = source_name(kind, name);
    json_object_set_new(r->missing, source, json_true());
}

/* Without a named object, or the definition of a custom resource, subscribers would prune all that came from
 * it. */
static void expect_sources(struct rendering *r, const json_t *rule)
{
    const struct resource_key key = kind_of(rule);
    const json_t *names = json_at(rule, "names");
    kind_set_auto const struct kind_set *kinds = client_kinds(r->peer->links->writer);
    const struct schema_kind *kind = kind_set_by_resource(kinds, key.group, NULL, key.resource);
    mem_auto char *definition = mem_printf("%s.%s", key.resource, key.group);
    if (!kind || kind->custom)
        expect_source(r, &definitions, definition);
    for (size_t i = 0; i < json_array_size(names); i++)
        expect_source(r, &key, json_or_empty_(json_array_get(names, i)));
}

static void note_source(struct rendering *r, const struct state_object *state)
{
    mem_auto char *source = source_name(&state->key, state->key.name);
    if (!json_object_get(r->missing, source))
        return;
    json_auto_t *definition =
        is_of(&state->key, &definitions) ? object_parse(r->peer->links->server, state, NULL) : NULL;
    if (!kube_deleting(definition))
        json_object_del(r->missing, source);
}

static void note_object(void *arg, const struct state_object *state)
{
    struct rendering *r = arg;
    const json_t *rules = json_at(r->export, "spec", "resources");
    json_auto_t *object = NULL;
    note_definition(r, state);
    if (*state->key.namespace && strcmp(state->key.namespace, r->namespace) != 0)
        return;
    note_source(r, state);
    for (size_t i = 0; !r->code && i < json_array_size(rules); i++) {
        struct resource_key kind = kind_of(json_array_get(rules, i));
        const json_t *names = json_at(json_array_get(rules, i), "names");
        if (!is_of(&state->key, &kind) || (json_array_size(names) && !bundle_lists(names, state->key.name)))
            continue;
        object = object ?: object_parse(r->peer->links->server, state, NULL);
        size_t before = r->bundle.added;
        r->code = object ? bundle_add(&r->bundle, json_array_get(rules, i), object, r->err)
                         : err_set(r->err, ERR_INVALID, "one of the %s cannot be read", kind.resource);
        r->added[i] += r->bundle.added - before;
    }
}

/* A namespace that is being deleted loses its objects before its export, which must not empty the
 * subscribers. */
static int check_access(const struct rendering *r)
{
    const json_t *names = json_at(r->export, "spec", "links");
    if (!r->terminating && (bundle_lists(names, "*") || bundle_lists(names, r->peer->entry->name)))
        return 0;
    return err_set(r->err, ERR_NOT_FOUND, "there is no LinkExport %s/%s for this link", r->namespace,
                   r->name);
}

/* Reads the export again with its objects, so that all are from one block. */
static json_t *render(struct rendering *r)
{
    const json_t *rules = json_at(r->export, "spec", "resources");
    mem_auto struct resource_key *kinds = mem_calloc(OWN_KINDS + 1 + json_array_size(rules), sizeof(*kinds));
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *objects = json_object(), *missing = json_object();
    mem_auto size_t *added = mem_calloc(json_array_size(rules), sizeof(*added));
    size_t count = OWN_KINDS;
    memcpy(kinds, own_kinds, sizeof(own_kinds));
    kinds[count++] = definitions;
    r->missing = missing;
    for (size_t i = 0; i < json_array_size(rules); i++) {
        size_t first = 0;
        kinds[count] = kind_of(json_array_get(rules, i));
        while (!is_of(&kinds[first], &kinds[count]))
            first++;
        count += first == count;
        expect_sources(r, json_array_get(rules, i));
    }
    r->bundle.objects = objects;
    r->added = added;
    if (blockstore_read_final(links_store(r->peer->links),
                              &(struct blockstore_final_read){kinds, count, note_object, r}, &r->height,
                              r->err) ||
        r->code || check_access(r))
        return NULL;
    if (!r->confirmed) {
        err_set(r->err, ERR_UNAVAILABLE, "the export has just changed");
        return NULL;
    }
    if (json_object_size(missing)) {
        err_set(r->err, ERR_INVALID, "the export needs %s, which is missing",
                json_object_iter_key(json_object_iter(missing)));
        return NULL;
    }
    for (size_t i = 0; i < json_array_size(rules); i++)
        bundle_end_rule(&r->bundle, json_array_get(rules, i), added[i]);
    json_put_identity(&text, objects);
    return json_stringn(buf_str(&text), text.len);
}

/* Many clusters ask for the same export, so its digest is kept until another block is final. */
static bool is_cached(struct links *links, const char *key, const char *digest, struct reading *out)
{
    pthread_mutex_lock(&links->lock);
    bool cached = *digest && links->digests_height == out->height &&
                  !strcmp(json_str_or_empty(links->digests, key, "digest"), digest);
    if (cached)
        snprintf(out->empty, sizeof(out->empty), "%s", json_str_or_empty(links->digests, key, "empty"));
    pthread_mutex_unlock(&links->lock);
    return cached;
}

static void cache(struct links *links, const char *key, const char *digest, const struct reading *reading)
{
    pthread_mutex_lock(&links->lock);
    if (!links->digests || links->digests_height != reading->height) {
        json_decref(links->digests);
        links->digests = json_object();
        links->digests_height = reading->height;
    }
    json_object_set_new(links->digests, key, json_pack("{ss ss}", "digest", digest, "empty", reading->empty));
    pthread_mutex_unlock(&links->lock);
}

/* Reads the "export" of a message. *content stays NULL if it has the message's "digest". */
static int read_export(struct link_peer *peer, const json_t *message, json_t **content, struct reading *out,
                       struct err *err)
{
    struct links *links = peer->links;
    const char *key = json_str_or_empty(message, "export"), *known = json_str_or_empty(message, "digest");
    mem_auto char *parts = mem_strdup(key);
    struct rendering r = {.peer = peer, .height = links_final_height(links), .err = err};
    kube_key_split(parts, &r.namespace, &r.name);
    int rc = blockstore_read_final(links_store(links),
                                   &(struct blockstore_final_read){own_kinds, OWN_KINDS, note_definition, &r},
                                   &r.height, err)
                 ?: check_access(&r);
    out->height = r.height;
    bool needed = !rc && !is_cached(links, key, known, out);
    json_auto_t *text = needed ? render(&r) : NULL;
    json_decref(r.export);
    if (!text)
        return needed ? err->code : rc;
    struct link_hex digest = statement_digest(text);
    out->height = r.height;
    memcpy(out->empty, r.bundle.empty, sizeof(out->empty));
    cache(links, key, digest.text, out);
    *content = strcmp(digest.text, known) ? json_incref(text) : NULL;
    return 0;
}

/* Only whether a source is empty has to agree, not which one is named. Up to 0.11.0, statements omit it. */
static bool agrees_on_empty(struct links *links, const json_t *statement, const struct reading *reading)
{
    if (!json_at(statement, "empty") && ledger_level(api_ledger(links->server)) < SIGNED_EMPTY_LEVEL)
        return true;
    return !*json_str_or_empty(statement, "empty") == !*reading->empty;
}

int links_check_export(struct links *links, const json_t *statement, struct err *err)
{
    link_peer_auto struct link_peer peer;
    json_auto_t *other = NULL;
    struct reading reading = {0};
    int rc = link_peer_open(&peer, links, NULL, json_str_or_empty(statement, "holder"), err)
                 ?: read_export(&peer, statement, &other, &reading, err);
    if (!rc && (other || !agrees_on_empty(links, statement, &reading)))
        return err_set(err, ERR_CONFLICT, "the export has other content on this node");
    return rc;
}

json_t *link_serve_export(struct link_peer *peer, const json_t *request, struct err *err)
{
    json_auto_t *content = NULL;
    struct reading reading = {0};
    if (!link_take_token(peer, &peer->entry->export_us, REQUEST_BURST, REQUEST_PERIOD_US)) {
        err_set(err, ERR_TOO_MANY, "too many requests for exports; raise the link's pollInterval");
        return NULL;
    }
    if (links_require_quorum(peer->links, err) || read_export(peer, request, &content, &reading, err))
        return NULL;
    if (!content)
        return json_pack("{sb ss}", "unchanged", true, "empty", reading.empty);
    json_auto_t *claims = links_block(peer->links, reading.height, err);
    if (!claims)
        return NULL;
    json_set_str(claims, "type", "export");
    json_set_str(claims, "export", json_str_or_empty(request, "export"));
    json_set_str(claims, "nonce", json_str_or_empty(request, "nonce"));
    json_set_str(claims, "digest", statement_digest(content).text);
    json_set_str(claims, "empty", reading.empty);
    json_t *offer = link_offer(peer, json_at(request, "view"), claims, err);
    if (json_bool_at(offer, "proof", "statement", "extends")) {
        json_object_set(offer, "content", content);
        json_set_str(offer, "empty", reading.empty); /* where 0.11.0 looks for it */
    }
    return offer;
}
