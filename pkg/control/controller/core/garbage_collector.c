/*
 * The garbage collector: deletes objects whose owners are all gone. An owner that is being deleted waits for
 * its dependents (foreground), or releases them first (orphan).
 *
 * Keys name owners: "apiVersion|kind|namespace|name|uid". An owner is checked when an object first references
 * it, when it is deleted, when it begins to wait, and when a dependent that it waits for is gone. Besides the
 * store's owner index, the only state is one integer per owner uid.
 *
 * Owners and dependents may be objects of aggregated API servers (client/other_servers.h), which have their
 * own client.
 */
#include "controller/manager_internal.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "codec/json.h"
#include "controller/ownership.h"
#include "controller/removals.h"
#include "helpers/partition/eviction.h"

#include <assert.h>
#include <string.h>

#define FINALIZER_FOREGROUND "foregroundDeletion"
#define FINALIZER_ORPHAN "orphan"

/* The number of an owner: a bit for each kind that has a dependent, whether it was seen to go, and a digest
 * of the namespace of the first dependent. */
#define KIND_BITS 40
#define SEEN_GONE (1LL << KIND_BITS)
#define PLACE_SHIFT (KIND_BITS + 1)
#define PLACE_MASK 0x3fffff
#define NUMBER_ELSEWHERE (KIND_BITS - 1) /* of all kinds of other servers */

#define AWAITED_AGAIN_US 200000

struct garbage_controller {
    struct controller base;
    pthread_mutex_t lock;
    json_t *owners;  /* uid to its number */
    json_t *waiting; /* uid of an owner that waits for its dependents to its key */
};

struct owner_key {
    char *text; /* cut into what follows */
    const char *api_version, *kind, *namespace, *name, *uid;
};

static void garbage_start(struct controller *self)
{
    struct garbage_controller *c = (struct garbage_controller *)self;
    pthread_mutex_init(&c->lock, NULL);
    c->owners = json_object();
    c->waiting = json_object();
}

static void garbage_stop(struct controller *self)
{
    struct garbage_controller *c = (struct garbage_controller *)self;
    json_decref(c->owners);
    json_decref(c->waiting);
    pthread_mutex_destroy(&c->lock);
}

/* Whether another server has the version of an "apiVersion"; *out is its kind then, or NULL. */
static bool kind_elsewhere(struct garbage_controller *c, const char *api_version, const char *kind,
                           const struct schema_kind **out)
{
    struct other_servers *others = c->base.options->other_servers;
    mem_auto char *group = mem_strdup(api_version);
    char *version = group;
    strsep(&version, "/");
    if (!others || !version || !others->serve(others, group, version))
        return false;
    for (size_t cursor = 0; (*out = others->next_kind(others, &cursor));)
        if (!strcmp((*out)->group, group) && !strcmp((*out)->kind, kind))
            break;
    return true;
}

/* The kind as which objects of an "apiVersion" and a kind name are stored, or watched; NULL when there is
 * none. As for any client, another server goes before a definition. */
static const struct schema_kind *kind_of(struct garbage_controller *c, const struct kind_set *kinds,
                                         const char *api_version, const char *kind)
{
    const struct schema_kind *found = kind_set_by_api_version(kinds, api_version, kind), *other;
    if ((!found || found->custom) && kind_elsewhere(c, api_version, kind, &other))
        return other;
    return found ? schema_storage(found) : NULL;
}

static const struct schema_kind *kind_of_reference(struct garbage_controller *c, const struct kind_set *kinds,
                                                   const json_t *ref)
{
    return kind_of(c, kinds, json_str_or_empty(ref, "apiVersion"), json_str_or_empty(ref, "kind"));
}

/* Who has the objects of a kind. */
struct source {
    struct client *client;
    struct client_resource resource;
    const struct schema_kind *kind;
    bool elsewhere;
};

static struct source source_of(struct garbage_controller *c, const struct schema_kind *kind)
{
    bool elsewhere = !kind->custom && !kind->message; /* a kind of another server has no schema */
    return (struct source){elsewhere ? &c->base.options->other_servers->client : c->base.client,
                           {kind->group, kind->version, kind->plural},
                           kind,
                           elsewhere};
}

/* An owner in another namespace is none: references reach the own namespace and the cluster. */
static char *reference_key(struct garbage_controller *c, const json_t *ref, const char *namespace)
{
    char api_version[256];
    const char *kind = json_str_or_empty(ref, "kind");
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const struct schema_kind *schema = kind_of_reference(c, kinds, ref);
    if (!schema)
        return NULL; /* nothing is known of it, so nothing may be deleted because of it */
    registry_api_version(api_version, sizeof(api_version), schema);
    return mem_printf("%s|%s|%s|%s|%s", api_version, kind, schema->namespaced ? namespace : "",
                      json_str_or_empty(ref, "name"), json_str_or_empty(ref, "uid"));
}

static char *object_key(const struct watched *kind, const json_t *object)
{
    char api_version[256];
    registry_api_version(api_version, sizeof(api_version), kind->kind);
    return mem_printf("%s|%s|%s|%s|%s", api_version, kind->kind->kind, kube_namespace(object),
                      kube_name(object), kube_uid(object));
}

static struct owner_key key_parse(const char *key)
{
    struct owner_key out = {.text = mem_strdup(key)};
    char *rest = out.text;
    out.api_version = strsep(&rest, "|");
    out.kind = strsep(&rest, "|");
    out.namespace = strsep(&rest, "|");
    out.name = strsep(&rest, "|");
    out.uid = rest;
    assert(out.uid);
    return out;
}

static json_int_t kind_bit(unsigned number)
{
    return (json_int_t)(1ULL << (number % KIND_BITS)); /* shared bits cost a list too many, nothing else */
}

static json_int_t place_of(const char *name)
{
    return (json_int_t)(fnv64_text(FNV64_START, name) >> 32 & PLACE_MASK);
}

/* Whether a known owner is named from another namespace, where it is none. */
static bool named_from_outside(struct garbage_controller *c, json_int_t number, const json_t *ref,
                               const char *namespace)
{
    if (number >> PLACE_SHIFT == place_of(namespace))
        return false;
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const struct schema_kind *kind = kind_of_reference(c, kinds, ref);
    return kind && kind->namespaced;
}

/* Notes that an object of this kind has the owners it names; unknown owners are looked at, or (all) each. */
static void note_owners(struct garbage_controller *c, const struct watched *kind, const json_t *object,
                        bool all)
{
    size_t i;
    json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        const char *uid = json_str_or_empty(ref, "uid"), *namespace = kube_namespace(object);
        pthread_mutex_lock(&c->lock);
        json_t *known = json_object_get(c->owners, uid);
        json_int_t number = known ? json_integer_value(known) : place_of(namespace) << PLACE_SHIFT;
        if (!known)
            json_object_set_new(c->owners, uid, json_integer(number | kind_bit(kind->number)));
        else if (!(number & kind_bit(kind->number)))
            json_integer_set(known, number | kind_bit(kind->number));
        pthread_mutex_unlock(&c->lock);
        bool look = all || !known || named_from_outside(c, number, ref, namespace);
        mem_auto char *key = look ? reference_key(c, ref, namespace) : NULL;
        if (key)
            controller_add(&c->base, key);
    }
}

static void note_deleted(struct garbage_controller *c, const struct watched *kind, const json_t *object)
{
    pthread_mutex_lock(&c->lock);
    json_t *owner = json_object_get(c->owners, kube_uid(object));
    if (owner)
        json_integer_set(owner, json_integer_value(owner) | SEEN_GONE);
    json_object_del(c->waiting, kube_uid(object));
    pthread_mutex_unlock(&c->lock);
    if (owner) {
        mem_auto char *key = object_key(kind, object);
        controller_add(&c->base, key);
    }
    size_t i;
    json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        pthread_mutex_lock(&c->lock);
        mem_auto char *key =
            mem_strdup(json_string_value(json_object_get(c->waiting, json_str_or_empty(ref, "uid"))));
        pthread_mutex_unlock(&c->lock);
        if (key)
            controller_add(&c->base, key);
    }
}

static void note_object(struct garbage_controller *c, const struct watched *kind, const json_t *object,
                        bool all)
{
    note_owners(c, kind, object, all);
    if (kube_deleting(object) &&
        (kube_has_finalizer(object, FINALIZER_FOREGROUND) || kube_has_finalizer(object, FINALIZER_ORPHAN))) {
        mem_auto char *key = object_key(kind, object);
        controller_add(&c->base, key);
    }
}

static void garbage_event(struct controller *self, const struct watched *kind, enum client_event event,
                          const json_t *object)
{
    struct garbage_controller *c = (struct garbage_controller *)self;
    if (kind->id == KIND_EVENT)
        return; /* neither owns nor is owned, and there are many */
    if (event == CLIENT_DELETED) {
        note_deleted(c, kind, object);
        return;
    }
    note_object(c, kind, object, false);
}

static void garbage_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind->id != KIND_EVENT)
        note_object((struct garbage_controller *)self, kind, object, true);
}

void garbage_event_elsewhere(void *self, const struct schema_kind *kind, enum client_event event,
                             const json_t *object)
{
    garbage_event(self, &(struct watched){.kind = kind, .number = NUMBER_ELSEWHERE}, event, object);
}

void garbage_again_elsewhere(void *self, const struct schema_kind *kind, enum client_event event,
                             const json_t *object)
{
    (void)event;
    garbage_again(self, &(struct watched){.kind = kind, .number = NUMBER_ELSEWHERE}, object);
}

/* What is done with each dependent of an owner. */
typedef int (*dependent_fn)(struct garbage_controller *c, const struct source *source, json_t *object,
                            void *arg, struct err *err);

static int each_of_source(struct garbage_controller *c, const struct source *source,
                          const struct owner_key *owner, dependent_fn fn, void *arg, struct err *err)
{
    if (*owner->namespace && !source->kind->namespaced)
        return 0;
    json_auto_t *items = NULL;
    int rc = kube_list_owned(source->client, &source->resource, *owner->namespace ? owner->namespace : NULL,
                             owner->uid, &items, err);
    for (size_t i = 0; (!rc || rc == ERR_NOT_FOUND) && i < json_array_size(items); i++)
        rc = fn(c, source, json_array_get(items, i), arg, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Those of other servers come last, so that one that is down holds up no more than it must. */
static int each_dependent(struct garbage_controller *c, const struct owner_key *owner, json_int_t kinds,
                          dependent_fn fn, void *arg, struct err *err)
{
    watched_auto struct watched_copy watched = manager_watched(c->base.manager);
    struct other_servers *others = kinds & kind_bit(NUMBER_ELSEWHERE) ? c->base.options->other_servers : NULL;
    const struct schema_kind *kind;
    int rc = 0;
    for (size_t i = 0; !rc && i < watched.count; i++) {
        const struct watched *w = &watched.items[i];
        struct source source = {c->base.client, w->resource, w->kind, false};
        if ((kinds & kind_bit(w->number)) && w->id != KIND_EVENT)
            rc = each_of_source(c, &source, owner, fn, arg, err);
    }
    for (size_t cursor = 0; !rc && others && (kind = others->next_kind(others, &cursor));) {
        struct source source = source_of(c, kind);
        rc = each_of_source(c, &source, owner, fn, arg, err);
    }
    return rc;
}

static int patch_object(const struct source *source, const json_t *object, json_t *patch, struct err *err)
{
    const char *namespace = kube_namespace(object);
    int rc = client_patch(source->client, &source->resource, NULL, *namespace ? namespace : NULL,
                          kube_name(object), CLIENT_PATCH_MERGE, patch, NULL, err);
    json_decref(patch);
    return rc;
}

/* What is in the chain goes with the others of removals. */
static int remove_object(struct removals *removals, const struct source *source, json_t *object,
                         const char *policy, struct err *err)
{
    if (!source->elsewhere) {
        removals_add(removals, &source->resource, object, policy);
        return 0;
    }
    struct removals own;
    removals_begin(&own, source->client);
    removals_add(&own, &source->resource, object, policy);
    return removals_end(&own, err);
}

static int remove_finalizer(const struct source *source, const json_t *object, const char *name,
                            struct err *err)
{
    json_t *finalizers = json_array();
    size_t i;
    json_t *finalizer;
    json_array_foreach(json_at(object, "metadata", "finalizers"), i, finalizer)
    {
        if (strcmp(json_or_empty_(finalizer), name) != 0)
            json_array_append(finalizers, finalizer);
    }
    json_t *patch = json_pack("{s{ss ss* so}}", "metadata", "uid", kube_uid(object), "resourceVersion",
                              json_str(object, "metadata", "resourceVersion"), "finalizers", finalizers);
    return patch_object(source, object, patch, err);
}

static int release_dependent(struct garbage_controller *c, const struct source *source, json_t *object,
                             void *arg, struct err *err)
{
    (void)c;
    return patch_object(source, object, ownership_release_patch(object, arg), err);
}

static bool is_owner(struct garbage_controller *c, const char *uid)
{
    pthread_mutex_lock(&c->lock);
    bool owner = json_object_get(c->owners, uid);
    pthread_mutex_unlock(&c->lock);
    return owner;
}

static json_int_t number_of(struct garbage_controller *c, const char *uid)
{
    pthread_mutex_lock(&c->lock);
    json_int_t number = json_integer_value(json_object_get(c->owners, uid));
    pthread_mutex_unlock(&c->lock);
    return number;
}

/* ---- owners in a circle ---- */

/* The reference by which object holds the deletion of its owner, if any. */
static json_t *holding_reference(const json_t *object, const struct owner_key *owner)
{
    size_t i;
    json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        if (json_bool_at(ref, "blockOwnerDeletion") && !strcmp(json_str_or_empty(ref, "uid"), owner->uid))
            return ref;
    }
    return NULL;
}

/* Longer ones are not looked for: nobody makes them, and each step asks for the dependents of an object. */
#define CIRCLE_MAX 256

struct circle {
    const char *start; /* uid */
    json_t *uids;      /* of owners that wait for their dependents, in the order in which they were reached */
    json_t *namespaces;
    const struct owner_key *at; /* whose dependents are being looked at */
    bool closed;
};

static void circle_add(struct circle *circle, const json_t *object)
{
    size_t i;
    json_t *uid;
    json_array_foreach(circle->uids, i, uid)
    {
        if (!strcmp(json_string_value(uid), kube_uid(object)))
            return;
    }
    json_array_append_new(circle->uids, json_string(kube_uid(object)));
    json_array_append_new(circle->namespaces, json_string(kube_namespace(object)));
}

static int follow_dependent(struct garbage_controller *c, const struct source *source, json_t *object,
                            void *arg, struct err *err)
{
    (void)source, (void)err;
    struct circle *circle = arg;
    if (!holding_reference(object, circle->at))
        return 0;
    circle->closed |= !strcmp(kube_uid(object), circle->start);
    if (kube_deleting(object) && kube_has_finalizer(object, FINALIZER_FOREGROUND) &&
        is_owner(c, kube_uid(object)) && json_array_size(circle->uids) < CIRCLE_MAX)
        circle_add(circle, object);
    return 0;
}

/* Whether object, for which an owner waits, has that owner among what it will wait for itself. */
static int closes_circle(struct garbage_controller *c, const struct owner_key *owner, const json_t *object,
                         bool *closed, struct err *err)
{
    json_auto_t *uids = json_array(), *namespaces = json_array();
    struct circle circle = {.start = owner->uid, .uids = uids, .namespaces = namespaces};
    int rc = 0;
    circle_add(&circle, object);
    for (size_t i = 0; !rc && !circle.closed && i < json_array_size(uids); i++) {
        struct owner_key next = {.uid = json_string_value(json_array_get(uids, i)),
                                 .namespace = json_string_value(json_array_get(namespaces, i))};
        circle.at = &next;
        rc = each_dependent(c, &next, number_of(c, next.uid), follow_dependent, &circle, err);
    }
    *closed = circle.closed;
    return rc;
}

/* ---- owners that wait ---- */

struct waiting_for {
    const struct owner_key *owner;
    struct removals removals;
    bool blocked;
};

static int set_owners(const struct source *source, json_t *object, json_t *references, struct err *err)
{
    json_t *patch = json_pack("{s{ss ss* sO}}", "metadata", "uid", kube_uid(object), "resourceVersion",
                              json_str(object, "metadata", "resourceVersion"), "ownerReferences", references);
    return patch_object(source, object, patch, err);
}

/* Of two that would wait for each other, the dependent lets go. */
static int open_circle(struct garbage_controller *c, const struct source *source, json_t *object,
                       const struct owner_key *owner, struct err *err)
{
    bool closed = false;
    int rc = is_owner(c, kube_uid(object)) ? closes_circle(c, owner, object, &closed, err) : 0;
    if (rc || !closed)
        return rc;
    json_object_set_new(holding_reference(object, owner), "blockOwnerDeletion", json_false());
    return set_owners(source, object, json_at(object, "metadata", "ownerReferences"), err);
}

static int reference_dangles(struct garbage_controller *c, const json_t *ref, const char *namespace,
                             bool *dangles, struct err *err);

/* A dependent that has another owner stays, and loses only this one. */
static int leave_to_others(struct garbage_controller *c, const struct source *source, json_t *object,
                           const struct owner_key *owner, bool *left, struct err *err)
{
    json_auto_t *others = json_array();
    size_t i;
    json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        bool goes = !strcmp(json_str_or_empty(ref, "uid"), owner->uid);
        int rc = goes ? 0 : reference_dangles(c, ref, kube_namespace(object), &goes, err);
        if (rc)
            return rc;
        if (!goes)
            json_array_append(others, ref);
    }
    *left = json_array_size(others) > 0;
    return *left ? set_owners(source, object, others, err) : 0;
}

static int delete_blocking(struct garbage_controller *c, const struct source *source, json_t *object,
                           void *arg, struct err *err)
{
    struct waiting_for *w = arg;
    bool left = false;
    int rc = deletion_is_irrevocable(object) ? 0 : leave_to_others(c, source, object, w->owner, &left, err);
    if (rc || left)
        return rc;
    rc = holding_reference(object, w->owner) ? open_circle(c, source, object, w->owner, err) : 0;
    if (rc)
        return rc;
    w->blocked |= holding_reference(object, w->owner) != NULL;
    if (deletion_is_irrevocable(object))
        return 0;
    return remove_object(&w->removals, source, object,
                         is_owner(c, kube_uid(object)) ? "Foreground" : "Background", err);
}

/* Deletes the dependents that are not being deleted yet; *blocked: there are some to wait for. */
static int delete_dependents(struct garbage_controller *c, const struct owner_key *owner, bool *blocked,
                             struct err *err)
{
    struct waiting_for w = {.owner = owner};
    removals_begin(&w.removals, c->base.client);
    int rc = each_dependent(c, owner, -1, delete_blocking, &w, err);
    int removed = removals_end(&w.removals, rc ? NULL : err);
    *blocked = w.blocked;
    return rc ? rc : removed;
}

static int sync_waiting(struct garbage_controller *c, const char *key, const struct owner_key *owner,
                        const struct source *source, const json_t *object, struct err *err)
{
    /* Noted before looking, so that whatever vanishes from now on brings the owner back here. */
    pthread_mutex_lock(&c->lock);
    json_object_set_new(c->waiting, owner->uid, json_string(key));
    pthread_mutex_unlock(&c->lock);
    bool blocked = false;
    int rc = delete_dependents(c, owner, &blocked, err);
    if (rc || blocked) {
        /* What went at once is gone without an event to wait for. */
        bool still = false;
        if (!rc)
            rc = delete_dependents(c, owner, &still, err);
        if (rc || still)
            return rc;
    }
    return remove_finalizer(source, object, FINALIZER_FOREGROUND, err);
}

/* Whether an owner that is no object of its custom kind is one of another definition of the group: that may
 * have had the kind's name, on the other side of a partition. */
static int lives_displaced(struct garbage_controller *c, const struct schema_kind *kind,
                           const struct owner_key *owner, bool *lives, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    *lives = false;
    for (size_t i = 0; kind->custom && !*lives && i < kind_set_count(kinds); i++) {
        const struct schema_kind *other = kind_set_at(kinds, i);
        if (other == kind || !other->custom || !schema_is_storage(other) ||
            strcmp(other->group, kind->group) != 0 || (other->namespaced && !*owner->namespace))
            continue;
        struct source source = source_of(c, other);
        json_auto_t *object = NULL;
        int rc = client_get_lean(source.client, &source.resource, other->namespaced ? owner->namespace : NULL,
                                 owner->name, &object, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
        *lives = !rc && !strcmp(kube_uid(object), owner->uid);
    }
    return 0;
}

/* Whether an owner reference of an object leads to nothing. */
static int reference_dangles(struct garbage_controller *c, const json_t *ref, const char *namespace,
                             bool *dangles, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const struct schema_kind *kind = kind_of_reference(c, kinds, ref);
    *dangles = false;
    if (!kind)
        return 0;
    struct source source = source_of(c, kind);
    json_auto_t *owner = NULL;
    int rc = client_get_lean(source.client, &source.resource, kind->namespaced ? namespace : NULL,
                             json_str_or_empty(ref, "name"), &owner, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    struct owner_key key = {
        .namespace = namespace, .name = json_str_or_empty(ref, "name"), .uid = json_str_or_empty(ref, "uid")};
    bool lives = !rc && !strcmp(kube_uid(owner), key.uid);
    rc = lives ? 0 : lives_displaced(c, kind, &key, &lives, err);
    *dangles = !lives;
    return rc;
}

/* Tells why an object goes, or its reference has no effect: the owner is in another namespace. */
static void report_foreign_owner(struct garbage_controller *c, const struct source *source,
                                 const json_t *object, const struct owner_key *owner)
{
    const struct schema_kind *kind = source->kind;
    char api_version[256];
    registry_api_version(api_version, sizeof(api_version), kind);
    const char *namespace = kube_namespace(object);
    event_record_kind(c->base.events, api_version, kind->kind, object, EVENT_WARNING,
                      "OwnerRefInvalidNamespace",
                      "ownerRef [%s/%s, namespace: %s, name: %s, uid: %s] does not exist in namespace \"%s\"",
                      owner->api_version, owner->kind, namespace, owner->name, owner->uid, namespace);
}

/* An object of the cluster cannot have an owner in a namespace. That is a mistake, not an owner that is gone.
 */
static bool has_impossible_owner(struct garbage_controller *c, const json_t *object)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    size_t i;
    json_t *ref;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, ref)
    {
        const struct schema_kind *kind = kind_of_reference(c, kinds, ref);
        if (kind && kind->namespaced && !*kube_namespace(object))
            return true;
    }
    return false;
}

struct collection {
    struct removals removals;
    const struct owner_key *foreign; /* the owner, if it lives, but in another namespace; else NULL */
};

static int collect_dependent(struct garbage_controller *c, const struct source *source, json_t *object,
                             void *arg, struct err *err)
{
    struct collection *collection = arg;
    if (deletion_is_irrevocable(object))
        return 0;
    if (collection->foreign)
        report_foreign_owner(c, source, object, collection->foreign);
    if (has_impossible_owner(c, object))
        return 0;
    json_auto_t *solid = json_array();
    const json_t *references = json_at(object, "metadata", "ownerReferences");
    size_t i;
    json_t *ref;
    json_array_foreach(references, i, ref)
    {
        bool dangles;
        int rc = reference_dangles(c, ref, kube_namespace(object), &dangles, err);
        if (rc)
            return rc;
        if (!dangles)
            json_array_append(solid, ref);
    }
    if (json_array_size(solid) == json_array_size(references))
        return 0;
    if (json_array_size(solid) > 0)
        return set_owners(source, object, solid, err);
    const char *policy = kube_has_finalizer(object, FINALIZER_ORPHAN)       ? "Orphan"
                         : kube_has_finalizer(object, FINALIZER_FOREGROUND) ? "Foreground"
                                                                            : "Background";
    return remove_object(&collection->removals, source, object, policy, err);
}

static void forget_owner(struct garbage_controller *c, const char *uid)
{
    pthread_mutex_lock(&c->lock);
    json_object_del(c->owners, uid);
    json_object_del(c->waiting, uid);
    pthread_mutex_unlock(&c->lock);
}

/* Whether an owner that is not where a reference leads is in another namespace. */
static int lives_outside(struct garbage_controller *c, const struct schema_kind *kind,
                         const struct owner_key *owner, bool *lives, struct err *err)
{
    *lives = false;
    struct source source = source_of(c, kind);
    if (!kind->namespaced || source.elsewhere || (number_of(c, owner->uid) & SEEN_GONE))
        return 0;
    mem_auto char *selector = mem_printf("metadata.name=%s", owner->name);
    json_auto_t *items = NULL;
    int rc = client_list(source.client, &source.resource, NULL, NULL, selector, &items, err);
    size_t i;
    json_t *item;
    json_array_foreach(items, i, item) *lives |= !strcmp(kube_uid(item), owner->uid);
    return rc;
}

static int sync_gone(struct garbage_controller *c, const struct schema_kind *kind, struct owner_key *owner,
                     struct err *err)
{
    bool lives;
    int rc = lives_displaced(c, kind, owner, &lives, err);
    if (rc || lives)
        return rc;
    rc = lives_outside(c, kind, owner, &lives, err);
    if (rc)
        return rc;
    json_int_t number = number_of(c, owner->uid);
    /* Once it is forgotten, no other key finds its dependents: and this one may be of a stranger's namespace.
     */
    struct owner_key where = {.uid = owner->uid, .namespace = lives ? owner->namespace : ""};
    if (!lives)
        forget_owner(c, owner->uid);
    struct collection collection = {.foreign = lives ? owner : NULL};
    removals_begin(&collection.removals, c->base.client);
    rc = each_dependent(c, &where, number, collect_dependent, &collection, err);
    int removed = removals_end(&collection.removals, rc ? NULL : err);
    rc = rc ? rc : removed;
    if (rc) { /* it is tried again, and must know then where to look */
        pthread_mutex_lock(&c->lock);
        json_int_t now = json_integer_value(json_object_get(c->owners, owner->uid));
        json_object_set_new(c->owners, owner->uid, json_integer(now | number));
        pthread_mutex_unlock(&c->lock);
    }
    return rc;
}

/* *object is NULL when the owner is gone, or its name is another object's now. */
static int read_owner(const struct owner_key *owner, const struct source *source, json_t **object,
                      struct err *err)
{
    int rc = client_get_lean(source->client, &source->resource, *owner->namespace ? owner->namespace : NULL,
                             owner->name, object, err);
    if (!rc && strcmp(kube_uid(*object), owner->uid) != 0) {
        json_decref(*object);
        rc = ERR_NOT_FOUND;
    }
    if (rc)
        *object = NULL;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int sync_owner(struct garbage_controller *c, const char *key, struct owner_key *owner,
                      int64_t *again_us, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const struct schema_kind *kind = kind_of(c, kinds, owner->api_version, owner->kind);
    if (!kind)
        return 0;
    struct source source = source_of(c, kind);
    json_auto_t *object = NULL;
    int rc = read_owner(owner, &source, &object, err);
    if (rc)
        return rc;
    if (!object)
        return sync_gone(c, kind, owner, err);
    if (!kube_deleting(object))
        return 0;
    /* A dependent that is overlooked now would be deleted later, though it was to stay. */
    struct other_servers *others = c->base.options->other_servers;
    if (others && others->awaited(others)) {
        *again_us = AWAITED_AGAIN_US;
        return 0;
    }
    if (kube_has_finalizer(object, FINALIZER_ORPHAN)) {
        rc = each_dependent(c, owner, -1, release_dependent, (void *)owner->uid, err);
        return rc ? rc : remove_finalizer(&source, object, FINALIZER_ORPHAN, err);
    }
    if (kube_has_finalizer(object, FINALIZER_FOREGROUND))
        return sync_waiting(c, key, owner, &source, object, err);
    return 0;
}

static int garbage_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    struct owner_key owner = key_parse(in->key);
    int rc = sync_owner((struct garbage_controller *)self, in->key, &owner, again_us, err);
    free(owner.text);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Another node collects what an owner leaves behind; when the owner is gone, nothing of it is kept here.
 * Should the work become this node's after all, the dependents that are left bring the owner back. */
static void garbage_left_out(struct controller *self, const char *key)
{
    struct garbage_controller *c = (struct garbage_controller *)self;
    struct owner_key owner = key_parse(key);
    kind_set_auto const struct kind_set *kinds = client_kinds(c->base.client);
    const struct schema_kind *kind = kind_of(c, kinds, owner.api_version, owner.kind);
    struct source source = kind ? source_of(c, kind) : (struct source){0};
    json_auto_t *object = NULL;
    struct err err;
    bool lives;
    if (kind && !read_owner(&owner, &source, &object, &err) && !object &&
        !lives_outside(c, kind, &owner, &lives, &err) && !lives)
        forget_owner(c, owner.uid);
    free(owner.text);
}

static const char *garbage_scope(const char *key)
{
    for (int i = 0; i < 2 && strchr(key, '|'); i++)
        key = strchr(key, '|') + 1;
    return key + (*key == '|');
}

const struct controller_type garbage_controller = {
    .name = "garbage",
    .component = "garbage-collector-controller",
    .account = "generic-garbage-collector",
    .size = sizeof(struct garbage_controller),
    .start = garbage_start,
    .stop = garbage_stop,
    .event = garbage_event,
    .again = garbage_again,
    .scope = garbage_scope,
    .left_out = garbage_left_out,
    .sync = garbage_sync,
};
