/* Finds the copies of volumes, and the files in them. See catalog_internal.h. */
#include "backup/catalog_internal.h"

#include "backup/copy.h"
#include "backup/point.h"
#include "backup/volumes_plan.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "volume/local/local_volume_plan.h"

#include <sys/param.h>

#define COPIES_MAX 10
#define GAP_MAX 200 /* points between two copies in a list: two days in the trash, by default */
#define FILES_MAX 10000
#define YEAR_9999_S INT64_C(253370764800)

/* ---- in the backup of one node ---- */

/* *head stays NULL if the backup has no objects of that time. */
static int load_times(struct repository *vault, int64_t at_us, json_t **head, struct numbers *times,
                      struct err *err)
{
    int rc = run_head_at(vault, at_us, head, err);
    return rc && rc != ERR_NOT_FOUND ? rc : repository_numbers(vault, POINTS, times, err);
}

/* The "time" of a copy becomes that of the first point that has it, which is the earliest time that selects
 * it. */
static void set_first_time(const struct numbers *times, json_t *copy, int64_t point_us)
{
    for (size_t i = times->count; i-- > 0 && times->at[i] >= json_int_or(0, copy, "time");)
        point_us = MIN(point_us, times->at[i]);
    json_set_int(copy, "time", point_us);
}

/* As point_find_copy. */
static int load_copy(struct repository *vault, int64_t at_us, const json_t *names, size_t points_max,
                     json_t **copy, struct err *err)
{
    json_auto_t *head = NULL;
    numbers_auto struct numbers times = {0};
    int64_t point_us = 0;
    int rc = load_times(vault, at_us, &head, &times, err);
    rc = rc
             ?: point_find_copy(vault, at_us, json_at(head, "restored"), names, points_max, copy, &point_us,
                                err);
    if (*copy)
        set_first_time(&times, *copy, point_us);
    return rc;
}

static int load_volumes(struct repository *vault, int64_t at_us, json_t *volumes, struct err *err)
{
    json_auto_t *head = NULL, *point = NULL;
    numbers_auto struct numbers times = {0};
    int64_t point_us;
    const char *name;
    json_t *copy;
    if (load_times(vault, at_us, &head, &times, err) ||
        point_load_restored(vault, at_us, json_at(head, "restored"), &point, &point_us, err))
        return err->code;
    if (!point)
        return err_set(err, ERR_NOT_FOUND, "the backup of %s has no copy from before that time", vault->node);
    json_object_foreach(json_at(point, "volumes"), name, copy)
    {
        set_first_time(&times, copy, point_us);
        json_object_set(volumes, name, copy);
    }
    return 0;
}

int catalog_point(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err)
{
    int64_t at_us = json_int_or(INT64_MAX, question, "until");
    const json_t *names = json_at(question, "names");
    json_auto_t *copy = NULL;
    if (!names)
        return load_volumes(catalog->vault, at_us, answer, err);
    int rc = load_copy(catalog->vault, at_us, names, POINTS_SEARCHED, &copy, err);
    json_object_set(answer, json_or_empty_(json_array_get(names, 0)), copy);
    return rc;
}

static int list_copies(struct repository *vault, const json_t *question, json_t *copies, struct err *err)
{
    json_t *names = json_at(question, "names");
    json_auto_t *own = json_pack("[s]", json_str_or_empty(question, "volume"));
    int64_t at_us = json_int_or(INT64_MAX, question, "until");
    while (json_array_size(copies) < COPIES_MAX) {
        json_auto_t *copy = NULL;
        int rc = load_copy(vault, at_us, names ?: own, names ? GAP_MAX : 1, &copy, err);
        if (!copy)
            return rc;
        json_array_append_new(copies, catalog_time(json_int_or(0, copy, "time")));
        at_us = json_int_or(0, copy, "time") - 1;
    }
    return 0;
}

struct directory {
    const char *path;
    bool found;
    json_t *files;
    int64_t omitted;
};

/* As ls does: the entries of a directory, or any other file itself. */
static void list_file(void *arg, const struct pack_listed *entry)
{
    struct directory *d = arg;
    const char *rest = backup_path_below(entry->path, d->path);
    d->found |= rest != NULL;
    if (!rest || strchr(rest, '/') || (!*rest && S_ISDIR(entry->mode)))
        return;
    if (json_array_size(d->files) == FILES_MAX) {
        d->omitted++;
        return;
    }
    const char *type = S_ISDIR(entry->mode)   ? "directory"
                       : S_ISREG(entry->mode) ? "file"
                       : S_ISLNK(entry->mode) ? "symlink"
                                              : "special";
    json_array_append_new(d->files,
                          json_pack("{so ss sI so}", "path", catalog_text(entry->path), "type", type, "size",
                                    (json_int_t)entry->size, "modified",
                                    catalog_time(MAX(0, MIN(entry->modified_s, YEAR_9999_S)) * 1000000)));
}

int catalog_files(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err)
{
    mem_auto char *path = backup_path_clean(json_str_or_empty(question, "path"), err);
    struct directory d = {.path = path, .files = json_array_ensure(answer, "files")};
    if (!path || copy_folder_list(catalog->vault, json_at(question, "copy"), list_file, &d, err))
        return err->code;
    if (*path && !d.found)
        return err_set(err, ERR_NOT_FOUND, BACKUP_NO_SUCH_FILE, path);
    json_set_int(answer, "omittedFiles", d.omitted);
    return list_copies(catalog->vault, question, json_array_ensure(answer, "copies"), err);
}

/* ---- in those of all nodes ---- */

static const json_t *point_of(const struct selection *s, const char *node)
{
    if (!json_at(s->points, node)) {
        json_auto_t *question = json_pack("{ss sI}", "action", "point", "until", (json_int_t)s->at_us);
        json_t *volumes = NULL;
        struct err err;
        int rc = catalog_ask(s->catalog, node, question, &volumes, &err);
        json_object_set_new(s->points, node, rc ? catalog_text(err.message) : volumes);
    }
    return json_at(s->points, node);
}

/* Takes a node's copy if it is the newest so far. */
static void take(json_t *item, const char *node, json_t *copy)
{
    int64_t time_us = json_int_or(0, copy, "time");
    if (time_us > json_int_or(0, item, "copy", "time"))
        json_object_update_new(
            item, json_pack("{ss so sO}", "node", node, "time", catalog_time(time_us), "copy", copy));
}

/* A volume may have belonged to another claim before. */
static void consider(const struct selection *s, const char *node, json_t *item)
{
    mem_auto char *claim =
        mem_printf("%s/%s", json_str_or_empty(item, "namespace"), json_str_or_empty(item, "claim"));
    json_t *copy = json_at(point_of(s, node), kube_name(json_at(item, "volume")));
    if (!strcmp(json_str_or_empty(copy, "claim"), claim))
        take(item, node, copy);
}

/* For a claim that has got its volume in a conversion or a swap, or from the trash: the copies of that data,
 * whichever claim of the namespace had it. It asks the nodes that find_copy has reached. */
static void find_earlier_copy(const struct selection *s, const json_t *claim, json_t *item)
{
    const json_t *volume = json_at(item, "volume");
    json_auto_t *names = backup_names_of(volume), *own = json_pack("[s]", kube_name(volume));
    const char *node;
    json_t *point;
    if (!names && !(kube_annotation(claim, REBIND_FORMER_VOLUME) && backup_includes_volume(volume)))
        return;
    json_auto_t *question =
        json_pack("{ss sI sO}", "action", "point", "until", (json_int_t)s->at_us, "names", names ?: own);
    json_object_foreach(s->points, node, point)
    {
        json_auto_t *found = NULL;
        if (json_is_object(point) && !catalog_ask(s->catalog, node, question, &found, &(struct err){0}) &&
            backup_copy_shares_namespace(json_at(found, kube_name(volume)), volume))
            take(item, node, json_at(found, kube_name(volume)));
    }
}

/* Shortly after a failover, only the previous node has a copy of a replicated volume. That of an agent, which
 * may have gone, is with any server. */
static const char *find_copy(const struct selection *s, json_t *item)
{
    const json_t *volume = json_at(item, "volume");
    bool built_in = storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)), on_server = false,
         on_agent = false;
    const char *owner = built_in ? local_volume_node(volume) : "";
    json_auto_t *servers = json_pack("{sb}", s->catalog->vault->node, false);
    const char *name;
    json_t *has_it;
    if (*owner)
        consider(s, owner, item);
    if (json_at(item, "copy"))
        return NULL;
    for (const struct state_object *o = s->all; o < s->all + s->count; o++) {
        json_auto_t *node = key_is_core(&o->key, "nodes") ? selection_get(s, &o->key, NULL) : NULL;
        bool takes = node && backup_takes_volume(volume, node);
        owner = takes ? o->key.name : owner;
        on_server |= takes && !node_is_agent(node);
        on_agent |= takes && node_is_agent(node);
        if (node && !node_is_agent(node))
            json_object_set_new(servers, o->key.name, json_boolean(takes));
    }
    json_object_foreach(servers, name, has_it)
    {
        if (json_is_true(has_it) || storage_is_replicated(volume) ||
            (!on_server && backup_includes_volume(volume)))
            consider(s, name, item);
    }
    if (json_at(item, "copy"))
        return NULL;
    if (!*owner || !strcmp(kube_annotation(volume, BACKUP_ANNOTATION) ?: "", "false"))
        return "backups do not include this volume";
    return (!on_agent ? json_str(s->points, owner) : NULL)
               ?: "the backup has no copy of it from before that time";
}

json_t *catalog_volume(const struct selection *s, const struct resource_key *key)
{
    json_auto_t *claim = selection_get(s, key, NULL);
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (!*name)
        return NULL;
    json_auto_t *volume = selection_get(s, &(struct resource_key){"", "persistentvolumes", "", name}, NULL);
    bool bound = volume && storage_is_for(volume, claim);
    json_t *item = json_pack("{ss ss sO*}", "namespace", key->namespace, "claim", key->name, "volume",
                             bound ? volume : NULL);
    const char *missing = bound ? find_copy(s, item)
                                : "the claim was not bound to its volume at that time: try an earlier --at";
    if (missing && bound)
        find_earlier_copy(s, claim, item);
    if (missing && !json_at(item, "copy"))
        json_set_str(item, "missing", missing);
    return item;
}
