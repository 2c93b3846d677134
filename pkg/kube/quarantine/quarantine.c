/* See quarantine.h. crash_record.h finds the object; this file keeps the list, in <data-dir>/quarantine.json.
 */
#include "quarantine/quarantine.h"

#include "base/file.h"
#include "base/fingerprint.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "quarantine/crash_record.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct {
    atomic_bool any;      /* there are entries */
    pthread_mutex_t lock; /* the rest */
    char *path;
    bool follows; /* another process changes the file */
    json_t
        *entries; /* of {component, group, resource, key, family, cause}; once seen also {version, owner} */
} list = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool has_text(const json_t *entry, const char *member, const char *text)
{
    return !strcmp(json_str_or_empty(entry, member), text);
}

/* The lock is held, here and in all that takes an entry. */
static void save(void)
{
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    list.any = json_array_size(list.entries) > 0;
    json_dump_buf(&text, list.entries);
    if (!list.any)
        unlink(list.path);
    else if (file_replace(list.path, text.data, text.len, &err))
        log_warn("quarantine", "%s", err.message);
}

static void load(void)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *stored = file_read(&text, list.path, NULL) ? NULL : json_parse(text.data, text.len, NULL);
    json_decref(list.entries);
    list.entries = json_array();
    json_array_extend(list.entries, stored);
    list.any = json_array_size(list.entries) > 0;
}

/* ---- lifting ---- */

static void object_version(char out[FINGERPRINT_MAX], const json_t *object)
{
    json_auto_t *copy = json_copy((json_t *)object);
    json_t *metadata = json_copy(json_at(object, "metadata"));
    json_object_del(metadata, "resourceVersion");
    json_object_del(metadata, "managedFields");
    json_object_set_new(copy, "metadata", metadata);
    json_object_del(copy, "status");
    mem_auto char *text = json_dumps(copy, JSON_COMPACT | JSON_SORT_KEYS);
    fingerprint(out, text ?: "", text ? strlen(text) : 0);
}

/* version "": it is gone. The first version that is seen is the one in quarantine. False: it is lifted. */
static bool keep_entry(size_t index, const char *version)
{
    json_t *entry = json_array_get(list.entries, index);
    if (*version && has_text(entry, "version", version))
        return true;
    bool stays = *version && !json_at(entry, "version");
    if (stays) {
        json_set_str(entry, "version", version);
    } else {
        log_info("quarantine", "%s was %s, which lifts its quarantine", json_str_or_empty(entry, "key"),
                 *version ? "changed" : "deleted");
        json_array_remove(list.entries, index);
    }
    save();
    return stays;
}

static void check_files(void)
{
    for (size_t i = json_array_size(list.entries); i-- > 0;) {
        const json_t *entry = json_array_get(list.entries, i);
        char version[64] = "";
        struct stat st;
        if (!has_text(entry, "resource", ""))
            continue;
        if (stat(json_str_or_empty(entry, "key"), &st) == 0)
            snprintf(version, sizeof(version), "%llu %lld.%ld", (unsigned long long)st.st_ino,
                     (long long)st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
        keep_entry(i, version);
    }
}

static bool is_about(const json_t *entry, const char *group, const char *resource, const char *key)
{
    return has_text(entry, "key", key) && has_text(entry, "resource", resource) &&
           has_text(entry, "group", group);
}

bool quarantine_has(const struct client_resource *resource, const json_t *object, const char *component)
{
    char key[KUBE_KEY_MAX];
    bool found = false;
    if (!list.any)
        return false;
    kube_key(key, object);
    pthread_mutex_lock(&list.lock);
    for (size_t i = 0; i < json_array_size(list.entries); i++) {
        const json_t *entry = json_array_get(list.entries, i);
        found |= is_about(entry, resource->group, resource->resource, key) &&
                 (!component || has_text(entry, "component", component));
    }
    pthread_mutex_unlock(&list.lock);
    return found;
}

void quarantine_observe(const struct client_resource *resource, const char *key, const json_t *object)
{
    char version[FINGERPRINT_MAX] = "";
    const json_t *owner = kube_controller(object);
    if (object)
        object_version(version, object);
    pthread_mutex_lock(&list.lock);
    for (size_t i = json_array_size(list.entries); i-- > 0;) {
        json_t *entry = json_array_get(list.entries, i);
        if (is_about(entry, resource->group, resource->resource, key) && keep_entry(i, version) && owner)
            json_object_set_new(
                entry, "owner",
                json_sprintf("%s %s", json_str_or_empty(owner, "kind"), json_str_or_empty(owner, "name")));
    }
    pthread_mutex_unlock(&list.lock);
}

/* ---- work ---- */

static void describe(struct crash_subject *out, const struct quarantine_work *work)
{
    char key[KUBE_KEY_MAX];
    if (work->object)
        kube_key(key, work->object);
    snprintf(out->component, sizeof(out->component), "%s", work->component);
    snprintf(out->group, sizeof(out->group), "%s", work->resource ? work->resource->group : "");
    snprintf(out->resource, sizeof(out->resource), "%s", work->resource ? work->resource->resource : "");
    snprintf(out->key, sizeof(out->key), "%s", work->object ? key : work->key);
    snprintf(out->family, sizeof(out->family), "%s", work->family ?: "");
}

static bool is_refused(const struct crash_subject *subject)
{
    bool refused = false;
    pthread_mutex_lock(&list.lock);
    if (list.follows)
        load();
    else if (!*subject->resource)
        check_files();
    for (size_t i = 0; i < json_array_size(list.entries); i++) {
        const json_t *entry = json_array_get(list.entries, i);
        refused |= has_text(entry, "component", subject->component) &&
                   (is_about(entry, subject->group, subject->resource, subject->key) ||
                    (*subject->family && has_text(entry, "family", subject->family)));
    }
    pthread_mutex_unlock(&list.lock);
    return refused;
}

struct quarantine_mark quarantine_begin(const struct quarantine_work *work)
{
    if (!list.any && !crash_record_tracks())
        return (struct quarantine_mark){0};
    struct crash_subject subject = {0};
    describe(&subject, work);
    if (list.any && is_refused(&subject))
        return (struct quarantine_mark){.refused = true};
    return (struct quarantine_mark){.slot = crash_record_enter(&subject)};
}

void quarantine_end(struct quarantine_mark *mark)
{
    if (mark->slot)
        crash_record_leave(mark->slot);
    mark->slot = NULL;
}

/* ---- for people ---- */

static void put_remedy(struct buf *out, const json_t *entry)
{
    const char *group = json_str_or_empty(entry, "group"), *namespace, *name;
    mem_auto char *key = mem_strdup(json_str_or_empty(entry, "key"));
    if (has_text(entry, "resource", "")) {
        buf_printf(out, "Change or delete the file %s.", key);
        return;
    }
    kube_key_split(key, &namespace, &name);
    bool namespaced = namespace && *namespace;
    buf_printf(out, "Change it, or delete it: kubectl delete %s%s%s %s%s%s",
               json_str_or_empty(entry, "resource"), *group ? "." : "", group, name, namespaced ? " -n " : "",
               namespaced ? namespace : "");
    if (json_at(entry, "owner"))
        buf_printf(out, " (first correct or delete its owner, %s)", json_str(entry, "owner"));
}

json_t *quarantine_list(void)
{
    pthread_mutex_lock(&list.lock);
    check_files();
    json_t *entries = json_deep_copy(list.entries) ?: json_array(), *entry;
    pthread_mutex_unlock(&list.lock);
    size_t i;
    json_array_foreach(entries, i, entry)
    {
        buf_auto struct buf text = BUF_INIT;
        buf_printf(
            &text,
            "katena repeatedly %s while its %s was processing this%s, and now skips it in that component. ",
            json_str_or_empty(entry, "cause"), json_str_or_empty(entry, "component"),
            has_text(entry, "family", "") ? "" : " or its replicas");
        put_remedy(&text, entry);
        json_object_set_new(entry, "message", json_string_nocheck(buf_str(&text)));
    }
    return entries;
}

/* ---- a run ---- */

static json_t *entry_of(const struct crash_verdict *verdict)
{
    const struct crash_subject *s = &verdict->subject;
    return json_pack("{ss ss ss ss ss ss}", "component", s->component, "group", s->group, "resource",
                     s->resource, "key", s->key, "family", s->family, "cause",
                     verdict->crashed ? "crashed" : "ran out of memory");
}

static void open_list(const char *data_dir, const char *record, bool follows)
{
    struct crash_verdict verdict;
    bool found = crash_record_open(data_dir, record, &verdict);
    pthread_mutex_lock(&list.lock);
    list.path = mem_printf("%s/quarantine.json", data_dir);
    list.follows = follows;
    load();
    if (found) {
        json_array_append_new(list.entries, entry_of(&verdict));
        save();
    }
    if (!follows)
        check_files();
    pthread_mutex_unlock(&list.lock);
}

void quarantine_open(const char *data_dir)
{
    open_list(data_dir, "run", false);
}

void quarantine_open_beside(const char *data_dir, const char *name)
{
    open_list(data_dir, name, true);
}

void quarantine_close(void)
{
    crash_record_close();
    pthread_mutex_lock(&list.lock);
    list.any = false;
    json_decref(list.entries);
    free(list.path);
    list.entries = NULL;
    list.path = NULL;
    pthread_mutex_unlock(&list.lock);
}
