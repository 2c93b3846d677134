/* Finds the objects and the point in time that a query means. See catalog_internal.h. */
#include "backup/catalog_internal.h"

#include "backup/chunks.h"
#include "backup/volumes_plan.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "context/object_bytes.h"
#include "object/custom/crd.h"
#include "object/custom/crd_status.h"
#include "object/registry.h"
#include "object/storage.h"

#include <sys/param.h>

#define PREDECESSORS_MAX 4
#define REPLACED_US INT64_C(600000000) /* at most between a deletion and the successor */
#define CREATED_PRECISION_US INT64_C(1000000)

/* ---- objects ---- */

/* The backup's own keys, since it may be that of another cluster. */
static void read_keys(struct buf *keys, const json_t *files)
{
    buf_auto struct buf text = BUF_INIT;
    uint8_t key[PKI_SEAL_KEY_SIZE];
    const json_t *digits;
    size_t i;
    base64_decode(keys, json_str_or_empty(files, "pki/seal.key"));
    base64_decode(&text, json_str_or_empty(files, "pki/seal-later.json"));
    json_auto_t *later = json_parse(buf_str(&text), text.len, NULL);
    json_array_foreach(json_at(later, "keys"), i, digits)
    {
        if (hex_decode(key, sizeof(key), json_or_empty_(digits)))
            buf_append(keys, key, sizeof(key));
    }
}

static void unload(struct selection *s)
{
    moment_free(&s->moment);
    free(s->all);
    if (s->keys.data)
        explicit_bzero(s->keys.data, s->keys.len);
    buf_free(&s->keys);
}

static int load(struct selection *s, struct err *err)
{
    unload(s);
    int rc = moment_load(&s->moment, s->catalog->vault, s->at_us, err);
    s->all = moment_objects(&s->moment, &s->count);
    read_keys(&s->keys, json_at(s->moment.head, "files"));
    return rc;
}

json_t *selection_get(const struct selection *s, const struct resource_key *key, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    struct state_object stored;
    if (!moment_find(&s->moment, key, &stored)) {
        err_set(err, ERR_NOT_FOUND, "the backup of %s has no %s \"%s\"%s%s%s", s->catalog->vault->node,
                key->resource, key->name, *key->namespace ? " in the namespace " : "", key->namespace,
                s->at_us == INT64_MAX ? "" : " at that time");
        return NULL;
    }
    if (stored.encoding != TX_CONTENT_SEALED)
        return json_parse_stored(stored.content, stored.content_len, err);
    for (size_t at = 0; at + PKI_SEAL_KEY_SIZE <= s->keys.len; at += PKI_SEAL_KEY_SIZE)
        if (object_decrypt(&stored, (const uint8_t *)s->keys.data + at, &text))
            return json_parse_stored(text.data, text.len, err);
    err_set(err, ERR_CORRUPT, "no key in the backup decrypts %s \"%s\"", key->resource, key->name);
    return NULL;
}

/* ---- kinds ---- */

/* As kubectl names kinds. group NULL: any. */
static bool take_kind(struct selection *s, const struct schema_kind *kind, const char *word,
                      const char *group)
{
    bool named = !strcasecmp(word, kind->plural) || !strcasecmp(word, kind->kind) ||
                 (kind->singular && !strcasecmp(word, kind->singular));
    for (const char *const *name = kind->short_names; name && *name; name++)
        named |= !strcasecmp(word, *name);
    if (!named || (group && strcmp(group, kind->group) != 0))
        return false;
    s->root.group = s->group = mem_strdup(schema_stored(kind)->group);
    s->root.resource = s->resource = mem_strdup(kind->plural);
    if (!kind->namespaced)
        s->root.namespace = "";
    return true;
}

static int find_kind(struct selection *s, const char *typed, struct err *err)
{
    mem_auto char *word = mem_strndup(typed, strcspn(typed, "."));
    const char *dot = strchr(typed, '.'), *group = dot ? dot + 1 : NULL;
    bool found = false;
    for (size_t i = 0; !found && i < registry_count(); i++)
        found = take_kind(s, registry_at(i), word, group);
    for (const struct state_object *o = s->all; !found && o < s->all + s->count; o++) {
        if (strcmp(o->key.group, CRD_GROUP) != 0)
            continue;
        json_auto_t *definition = selection_get(s, &o->key, NULL);
        struct crd *crd = crd_status_established(definition) ? crd_new(definition, true) : NULL;
        found = crd && take_kind(s, &crd->storage->kind, word, group);
        crd_release(crd);
    }
    if (found)
        return 0;
    return err_set(
        err, ERR_NOT_FOUND,
        "the backup has no kind \"%s\": if its definition was deleted, choose an earlier time with --at",
        typed);
}

/* ---- the selection ---- */

/* Moves the selection to the last time, up to until_us, at which an object was alive, if there is one. */
static int rewind_to(struct selection *s, const struct resource_key *key, int64_t until_us, struct err *err)
{
    int64_t last_us = 0;
    int rc = run_last_alive(s->catalog->vault, key, NULL, 0, until_us, &last_us, err);
    if (rc || !last_us)
        return rc;
    s->deleted = true;
    s->at_us = last_us;
    return load(s, err);
}

/* A claim that has outlived its volume, as after an undo that found no data, counts as deleted. */
static int rewind_to_volume(struct selection *s, const json_t *claim, struct err *err)
{
    const struct resource_key key = {"", "persistentvolumes", "",
                                     json_str_or_empty(claim, "spec", "volumeName")};
    struct state_object volume;
    int64_t last_us = 0;
    if (!*key.name || moment_find(&s->moment, &key, &volume))
        return 0;
    int rc = run_last_alive(s->catalog->vault, &key, NULL, 0, s->at_us, &last_us, err);
    return rc || !last_us ? rc : rewind_to(s, &s->root, last_us, err);
}

bool selection_namespace_is_terminating(const struct selection *s)
{
    json_auto_t *namespace =
        selection_get(s, &(struct resource_key){"", "namespaces", "", s->root.namespace}, NULL);
    return kube_deleting(namespace);
}

static bool has_copy(const struct selection *s)
{
    json_auto_t *volume = catalog_volume(s, &s->root);
    return json_at(volume, "copy");
}

/* The last time of the claim that the selected one has replaced; 0: there is none. */
static int find_predecessor(const struct selection *s, const json_t *claim, int64_t *last_us, struct err *err)
{
    int64_t created_us = kube_created(claim), until_us = MIN(s->at_us, created_us + CREATED_PRECISION_US);
    *last_us = 0;
    return claim ? run_last_alive(s->catalog->vault, &s->root, kube_uid(claim), created_us - REPLACED_US,
                                  until_us, last_us, err)
                 : 0;
}

/* A StatefulSet replaces a deleted claim with an empty one at once. Until the backup has a copy of that,
 * whoever names the claim means the one before. After that, either may be meant, and the search only adds a
 * warning, so damage in the older runs that it reads is no reason to refuse the claim. */
static int rewind_to_predecessor(struct selection *s, struct err *err)
{
    for (int i = 0; i < PREDECESSORS_MAX; i++) {
        json_auto_t *claim = selection_get(s, &s->root, NULL);
        int64_t last_us;
        int rc = find_predecessor(s, claim, &last_us, err);
        if (chunks_is_damage(rc))
            return has_copy(s) ? 0 : err_wrap(err, "the claim has no copy, so choose a time with --at");
        if (rc || !last_us)
            return rc;
        if (has_copy(s)) {
            s->predecessor_us = storage_names_own_volume(claim) ? 0 : last_us;
            break;
        }
        s->deleted = true;
        s->at_us = last_us;
        if (load(s, err))
            return err->code;
    }
    return 0;
}

/* A terminating namespace loses its objects one by one, so a StatefulSet may have outlived its claims. */
static int rewind_to_intact(struct selection *s, struct err *err)
{
    json_auto_t *latest = selection_get(s, &s->root, NULL);
    if ((!latest || kube_deleting(latest)) && rewind_to(s, &s->root, s->at_us, err))
        return err->code;
    json_auto_t *alive = selection_get(s, &s->root, NULL);
    if (key_is_core(&s->root, "persistentvolumeclaims") &&
        (rewind_to_volume(s, alive, err) || rewind_to_predecessor(s, err)))
        return err->code;
    if (!selection_namespace_is_terminating(s))
        return 0;
    return rewind_to(s, &(struct resource_key){"", "namespaces", "", s->root.namespace}, s->at_us, err);
}

static int find_root(struct selection *s, struct err *err)
{
    if (s->at_us == INT64_MAX && rewind_to_intact(s, err))
        return err->code;
    s->object = selection_get(s, &s->root, err);
    return s->object ? 0 : err->code;
}

int selection_load(struct selection *s, const struct catalog *catalog, const json_t *question,
                   struct err *err)
{
    const char *at = json_str(question, "at"), *kind = json_str(question, "kind"),
               *namespace = json_str_or_empty(question, "namespace");
    *s = (struct selection){.catalog = catalog,
                            .at_us = INT64_MAX,
                            .root = {"", "namespaces", "", namespace},
                            .points = json_object()};
    if (at && !timefmt_parse(at, &s->at_us))
        return err_set(err, ERR_BAD_REQUEST, "\"%s\" is not a time in RFC 3339 format", at);
    if (kind)
        s->root = (struct resource_key){"", "", namespace, json_str_or_empty(question, "name")};
    if (load(s, err) || (kind && find_kind(s, kind, err)))
        return err->code;
    return kind || *namespace ? find_root(s, err) : 0;
}

void selection_free(struct selection *s)
{
    unload(s);
    free(s->group);
    free(s->resource);
    json_decref(s->object);
    json_decref(s->points);
}

/* A StatefulSet includes its claims, because it would otherwise create empty ones. */
bool selection_includes(const struct selection *s, const struct resource_key *key)
{
    if (!key_compare(key, &s->root))
        return true;
    if (key_is_core(&s->root, "namespaces"))
        return !key_is_core(key, "events") && (!*s->root.name || !strcmp(key->namespace, s->root.name));
    return key_is_core(key, "persistentvolumeclaims") && !strcmp(key->namespace, s->root.namespace) &&
           backup_claim_template(s->object, key->name);
}
