/* See point.h. */
#include "backup/point.h"

#include "backup/copy.h"
#include "base/mem.h"
#include "codec/json.h"

#include <string.h>
#include <sys/param.h>

const char *const point_folders[] = {"manifests", "registries", "pod-manifests", NULL};

/* The time of the point that held at at_us; 0: none. */
static int64_t time_at(const struct numbers *times, int64_t at_us, const json_t *restored)
{
    int64_t time_us = numbers_until(times, at_us);
    return time_us < json_int_or(0, restored, "data", "time")
               ? numbers_until(times, MIN(at_us, json_int_or(at_us, restored, "data", "at")))
               : time_us;
}

int point_load_restored(struct repository *vault, int64_t at_us, const json_t *restored, json_t **point,
                        int64_t *time_us, struct err *err)
{
    numbers_auto struct numbers times = {0};
    int rc = repository_numbers(vault, POINTS, &times, err);
    *point = NULL;
    *time_us = time_at(&times, at_us, restored);
    return rc || !*time_us
               ? rc
               : repository_get_json(vault, repository_numbered(POINTS, *time_us).text, point, err);
}

int point_load(struct repository *vault, int64_t at_us, json_t **point, int64_t *time_us, struct err *err)
{
    return point_load_restored(vault, at_us, NULL, point, time_us, err);
}

int point_find_copy(struct repository *vault, int64_t at_us, const json_t *restored, const json_t *names,
                    size_t points_max, json_t **copy, int64_t *time_us, struct err *err)
{
    numbers_auto struct numbers times = {0};
    *copy = NULL;
    if (repository_numbers(vault, POINTS, &times, err))
        return err->code;
    for (; !*copy && points_max-- && (*time_us = time_at(&times, at_us, restored)); at_us = *time_us - 1) {
        json_auto_t *point = NULL;
        int rc = repository_get_json(vault, repository_numbered(POINTS, *time_us).text, &point, err);
        if (rc && rc != ERR_CORRUPT && rc != ERR_NOT_FOUND)
            return rc;
        for (size_t i = 0; !*copy && i < json_array_size(names); i++)
            *copy = json_incref(json_at(point, "volumes", json_or_empty_(json_array_get(names, i))));
    }
    return 0;
}

static char *label_of(const char *member, const char *name, const json_t *copy)
{
    if (!strcmp(member, "folders"))
        return mem_printf("directory %s", name);
    if (!strcmp(member, "images"))
        return mem_printf("image %s", json_object_iter_key(json_object_iter(json_at(copy, "names"))) ?: name);
    const char *claim = json_str_or_empty(copy, "claim");
    return strlen(claim) > 1 ? mem_printf("volume of %s", claim) : mem_printf("volume %s", name);
}

int point_each(const json_t *point, point_item_fn fn, void *arg, struct err *err)
{
    static const char *const members[] = {"volumes", "folders", "images"};
    const char *name;
    json_t *copy;
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        json_object_foreach(json_at(point, members[i]), name, copy)
        {
            mem_auto char *label = label_of(members[i], name, copy);
            int rc = fn(arg, &(struct point_item){label, copy}, err);
            if (rc)
                return rc;
        }
    }
    return 0;
}

int point_mark_copy(struct repository *vault, const json_t *copy, json_t *used, struct err *err)
{
    const char *file = json_str(copy, "file");
    return file ? copy_file_mark(vault, file, used, err) : copy_folder_mark(vault, copy, used, err);
}

struct walk {
    struct repository *vault;
    json_t *chunks; /* as members; in a verification, each with whether it is intact */
    json_t *damaged;
    bool incomplete; /* a list of chunks could not be read */
};

static int mark_item(void *arg, const struct point_item *item, struct err *err)
{
    const struct walk *walk = arg;
    return point_mark_copy(walk->vault, item->copy, walk->chunks, err);
}

/* It goes on after damage, so that all of it is recorded. */
static int verify_item(void *arg, const struct point_item *item, struct err *err)
{
    struct walk *walk = arg;
    json_auto_t *used = json_object();
    const char *chunk;
    json_t *value;
    int rc = point_mark_copy(walk->vault, item->copy, used, err);
    bool intact = !rc;
    walk->incomplete |= !intact;
    json_object_foreach(used, chunk, value)
    {
        if (rc && !chunks_is_damage(rc))
            break;
        if (!json_object_get(walk->chunks, chunk)) {
            rc = chunks_check(walk->vault, chunk, err);
            json_object_set_new(walk->chunks, chunk, json_boolean(!rc));
        }
        intact &= json_bool_at(walk->chunks, chunk);
    }
    if (rc && !chunks_is_damage(rc))
        return rc;
    if (!intact)
        json_array_append_new(walk->damaged, json_string(item->label));
    return 0;
}

static int look_up_item(void *arg, const struct point_item *item, struct err *err)
{
    const struct walk *walk = arg;
    json_auto_t *used = json_object();
    const char *chunk;
    json_t *value;
    int rc = point_mark_copy(walk->vault, item->copy, used, err);
    bool hit = chunks_is_damage(rc);
    json_object_foreach(walk->chunks, chunk, value) hit |= json_object_get(used, chunk) != NULL;
    if (hit)
        json_array_append_new(walk->damaged, json_string(item->label));
    return chunks_is_damage(rc) ? 0 : rc;
}

int point_list_damaged(struct repository *vault, const json_t *point, json_t *damaged, struct err *err)
{
    json_auto_t *recorded = json_object();
    int rc = chunks_list_damaged(vault, recorded, err);
    return rc || !json_object_size(recorded)
               ? rc
               : point_each(point, look_up_item,
                            &(struct walk){.vault = vault, .chunks = recorded, .damaged = damaged}, err);
}

/* Any chunk may be among those that a damaged list names, and a repair would take it over unread. */
static int verify_others(const struct walk *walk, struct err *err)
{
    json_auto_t *stored = json_object();
    const char *chunk;
    json_t *value;
    if (chunks_list(walk->vault, stored, err))
        return err->code;
    json_object_foreach(stored, chunk, value)
    {
        int rc = json_object_get(walk->chunks, chunk) ? 0 : chunks_check(walk->vault, chunk, err);
        if (rc && !chunks_is_damage(rc))
            return rc;
    }
    return 0;
}

int point_verify(struct repository *vault, const json_t *point, json_t *damaged, struct err *err)
{
    json_auto_t *chunks = json_object();
    struct walk walk = {.vault = vault, .chunks = chunks, .damaged = damaged};
    int rc = point_each(point, verify_item, &walk, err);
    if (!rc && walk.incomplete)
        rc = verify_others(&walk, err);
    return rc || !json_array_size(damaged)
               ? rc
               : err_set(err, ERR_CORRUPT, "the backup of %s has damaged or missing files", vault->node);
}

int points_prune(struct repository *vault, int64_t keep_us, const json_t *spared, struct err *err)
{
    numbers_auto struct numbers times = {0};
    json_auto_t *used = json_object();
    int rc = repository_numbers(vault, POINTS, &times, err);
    size_t expired = numbers_expired(&times, keep_us);
    for (size_t i = 0; !rc && i < times.count; i++) {
        const struct repository_name name = repository_numbered(POINTS, times.at[i]);
        json_auto_t *point = NULL;
        if (i < expired)
            rc = repository_remove(vault, name.text, err);
        else
            rc = repository_get_json(vault, name.text, &point, err)
                     ?: point_each(point, mark_item, &(struct walk){.vault = vault, .chunks = used}, err);
    }
    return rc || !times.count ? rc : chunks_sweep(vault, used, spared, err);
}
