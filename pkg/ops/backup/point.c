/* See point.h. */
#include "backup/point.h"

#include "backup/copy.h"
#include "codec/json.h"

#include <sys/param.h>

const char *const point_folders[] = {"manifests", "registries", "pod-manifests", NULL};

int point_load_restored(struct repository *vault, int64_t at_us, const json_t *restored, json_t **point,
                        int64_t *time_us, struct err *err)
{
    numbers_auto struct numbers times = {0};
    int rc = repository_numbers(vault, POINTS, &times, err);
    *point = NULL;
    *time_us = numbers_until(&times, at_us);
    if (*time_us < json_int_or(0, restored, "data", "time"))
        *time_us = numbers_until(&times, MIN(at_us, json_int_or(at_us, restored, "data", "at")));
    return rc || !*time_us
               ? rc
               : repository_get_json(vault, repository_numbered(POINTS, *time_us).text, point, err);
}

int point_load(struct repository *vault, int64_t at_us, json_t **point, int64_t *time_us, struct err *err)
{
    return point_load_restored(vault, at_us, NULL, point, time_us, err);
}

static int mark(struct repository *vault, const json_t *point, json_t *used, struct err *err)
{
    const char *name;
    json_t *copy;
    int rc = 0;
    json_object_foreach(json_at(point, "volumes"), name, copy) rc =
        rc ?: copy_folder_mark(vault, copy, used, err);
    json_object_foreach(json_at(point, "folders"), name, copy) rc =
        rc ?: copy_folder_mark(vault, copy, used, err);
    json_object_foreach(json_at(point, "images"), name, copy) rc =
        rc ?: copy_file_mark(vault, json_str_or_empty(copy, "file"), used, err);
    return rc;
}

int point_verify(struct repository *vault, const json_t *point, struct err *err)
{
    json_auto_t *used = json_object();
    const char *chunk;
    json_t *value;
    int rc = mark(vault, point, used, err);
    json_object_foreach(used, chunk, value) rc = rc ?: chunks_check(vault, chunk, err);
    return rc;
}

int points_prune(struct repository *vault, int64_t keep_us, struct err *err)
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
            rc = repository_get_json(vault, name.text, &point, err) ?: mark(vault, point, used, err);
    }
    return rc || !times.count ? rc : chunks_sweep(vault, used, err);
}
