/* See catalog.h. */
#include "backup/catalog_internal.h"

#include "backup/volumes_plan.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "object/custom/crd.h"

#include <sys/param.h>

json_t *catalog_text(const char *bytes)
{
    mem_auto char *ascii = mem_strdup(bytes);
    for (char *c = ascii; *c; c++)
        if (*c & 0x80)
            *c = '?';
    return json_string(bytes) ?: json_string(ascii);
}

json_t *catalog_time(int64_t time_us)
{
    char text[TIMEFMT_MAX];
    timefmt_micro(text, time_us);
    return json_string(text);
}

/* "pods", "jobs.batch"; the caller frees it. */
static char *resource_of(const struct resource_key *key)
{
    return mem_printf("%s%s%s", key->resource, *key->group ? "." : "", key->group);
}

static void warn_of_predecessor(const struct selection *s, json_t *answer)
{
    char time[TIMEFMT_MAX];
    if (!s->predecessor_us)
        return;
    timefmt_micro(time, s->predecessor_us);
    json_object_set_new(answer, "warning",
                        json_sprintf("this claim has replaced an earlier one of that name, and may be empty. "
                                     "For the data of the earlier one, add --at %s",
                                     time));
}

/* The members that "list" and "objects" share. Asking for the answer's time selects the same again. */
static int describe(const struct selection *s, json_t *answer, struct err *err)
{
    numbers_auto struct numbers runs = {0};
    json_t *volumes = json_array_ensure(answer, "volumes");
    int64_t latest_us = MAX(clock_wall_us(), s->moment.time_us);
    for (const struct state_object *o = s->all; o < s->all + s->count; o++) {
        if (!key_is_core(&o->key, "persistentvolumeclaims") || !selection_includes(s, &o->key))
            continue;
        json_t *volume = catalog_volume(s, &o->key);
        latest_us = MAX(latest_us, kube_time(json_str(volume, "time")));
        json_array_append_new(volumes, volume);
    }
    warn_of_predecessor(s, answer);
    int rc = repository_numbers(s->catalog->vault, RUN_HEADS, &runs, err);
    json_object_update_new(answer,
                           json_pack("{so so sb so*}", "node", catalog_text(s->catalog->vault->node), "time",
                                     catalog_time(MIN(s->at_us, latest_us)), "deleted", s->deleted, "oldest",
                                     runs.count ? catalog_time(runs.at[0]) : NULL));
    return rc;
}

/* ---- list ---- */

static void list_namespaces(const struct selection *s, json_t *namespaces)
{
    json_auto_t *counts = json_object();
    for (const struct state_object *o = s->all; o < s->all + s->count; o++)
        if (selection_includes(s, &o->key))
            json_set_int(counts, o->key.namespace, json_int_or(0, counts, o->key.namespace) + 1);
    for (const struct state_object *o = s->all; o < s->all + s->count; o++)
        if (key_is_core(&o->key, "namespaces"))
            json_array_append_new(namespaces, json_pack("{ss sI}", "name", o->key.name, "objects",
                                                        (json_int_t)json_int_or(0, counts, o->key.name)));
}

static void list_objects(const struct selection *s, json_t *objects)
{
    for (const struct state_object *o = s->all; o < s->all + s->count; o++) {
        if (!selection_includes(s, &o->key) || key_is_core(&o->key, "namespaces"))
            continue;
        mem_auto char *resource = resource_of(&o->key);
        json_array_append_new(objects, json_pack("{ss ss}", "resource", resource, "name", o->key.name));
    }
}

static int list_files(const struct selection *s, const char *path, json_t *answer, struct err *err)
{
    const json_t *volume = json_array_get(json_at(answer, "volumes"), 0);
    if (!key_is_core(&s->root, "persistentvolumeclaims"))
        return path ? err_set(err, ERR_BAD_REQUEST, "only a claim has files: name one as pvc/NAME") : 0;
    if (!json_at(volume, "copy"))
        return 0;
    json_auto_t *files = NULL,
                *question = json_pack("{ss ss sO sI ss* so*}", "action", "files", "volume",
                                      kube_name(json_at(volume, "volume")), "copy", json_at(volume, "copy"),
                                      "until", (json_int_t)s->at_us, "path", path, "names",
                                      backup_names_of(json_at(volume, "volume")));
    int rc = catalog_ask(s->catalog, json_str_or_empty(volume, "node"), question, &files, err);
    json_object_update(answer, files);
    return rc;
}

static int answer_list(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err)
{
    selection_auto struct selection s;
    json_t *volume;
    size_t i;
    if (selection_load(&s, catalog, question, err) || describe(&s, answer, err) ||
        list_files(&s, json_str(question, "path"), answer, err))
        return err->code;
    if (s.object)
        list_objects(&s, json_array_ensure(answer, "objects"));
    else
        list_namespaces(&s, json_array_ensure(answer, "namespaces"));
    json_array_foreach(json_at(answer, "volumes"), i, volume)
    {
        json_object_del(volume, "volume");
        json_object_del(volume, "copy");
    }
    return 0;
}

/* ---- objects ---- */

static int add_object(const struct selection *s, const struct resource_key *key, json_t *objects,
                      struct err *err)
{
    mem_auto char *resource = resource_of(key);
    json_t *object = selection_get(s, key, err);
    if (!object)
        return err->code;
    json_array_append_new(json_array_ensure(objects, resource), object);
    return 0;
}

static void add_required(const struct selection *s, json_t *objects, json_t *required)
{
    struct err absent;
    const char *resource;
    json_t *list;
    add_object(s, &(struct resource_key){"", "namespaces", "", s->root.namespace}, required, &absent);
    json_object_foreach(objects, resource, list)
    {
        add_object(s, &(struct resource_key){CRD_GROUP, CRD_RESOURCE, "", resource}, required, &absent);
    }
}

static int answer_objects(const struct catalog *catalog, const json_t *question, json_t *answer,
                          struct err *err)
{
    selection_auto struct selection s;
    json_t *objects = json_object_ensure(answer, "objects");
    size_t bytes = 0;
    if (selection_load(&s, catalog, question, err))
        return err->code;
    if (!s.object)
        return err_set(err, ERR_BAD_REQUEST, "specify a namespace or an object");
    if (kube_deleting(s.object) || selection_namespace_is_terminating(&s))
        return err_set(err, ERR_CONFLICT, "%s \"%s\" was being deleted at that time: choose an earlier one",
                       s.root.resource, s.root.name);
    for (const struct state_object *o = s.all; o < s.all + s.count; o++) {
        if (!selection_includes(&s, &o->key))
            continue;
        bytes += o->content_len;
        if (catalog->server && bytes > BACKUPS_ANSWER_MAX / 2)
            return err_set(
                err, ERR_TOO_LARGE,
                "the namespace has more than %zu MiB of objects: read the backup directly, with --backup",
                BACKUPS_ANSWER_MAX / 2 >> 20);
        if (add_object(&s, &o->key, objects, err))
            return err->code;
    }
    mem_auto char *resource = resource_of(&s.root);
    json_set_str(answer, "resource", resource);
    add_required(&s, objects, json_object_ensure(answer, "required"));
    return describe(&s, answer, err);
}

/* ---- all queries ---- */

int catalog_answer(const struct catalog *catalog, const json_t *question, json_t **out, struct err *err)
{
    static const struct {
        const char *action;
        int (*answer)(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err);
    } queries[] = {{"list", answer_list},
                   {"objects", answer_objects},
                   {"point", catalog_point},
                   {"files", catalog_files},
                   {"changes", catalog_changes}};
    const char *action = json_str_or_empty(question, "action");
    for (size_t i = 0; i < sizeof(queries) / sizeof(*queries); i++) {
        if (strcmp(action, queries[i].action) != 0)
            continue;
        json_auto_t *answer = json_object();
        int rc = queries[i].answer(catalog, question, answer, err);
        *out = rc ? NULL : json_incref(answer);
        return rc;
    }
    return err_set(err, ERR_BAD_REQUEST, "unknown action \"%s\"", action);
}

int catalog_ask(const struct catalog *catalog, const char *node, const json_t *question, json_t **answer,
                struct err *err)
{
    bool remote = catalog->server && strcmp(node, catalog->vault->node) != 0;
    buf_auto struct buf text = BUF_INIT;
    struct err secondary;
    if (repository_check_node(node, err))
        return err->code;
    if (remote && !backups_ask(catalog->server, node, question, &text, err)) {
        *answer = json_parse(buf_str(&text), text.len, err);
        return *answer ? 0 : err->code;
    }
    struct repository its = *catalog->vault;
    its.node = node;
    return catalog_answer(&(struct catalog){.vault = &its}, question, answer, remote ? &secondary : err)
               ? err->code
               : 0;
}
