/* Helpers shared by the *_plan.c files. See plan.h. */
#include "leader_election/plan.h"

#include "base/mem.h"
#include "base/timefmt.h"

json_t *plan_find(const json_t *list, const char *member, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (plan_says(text, json_array_get(list, i), member))
            return json_array_get(list, i);
    return NULL;
}

static int by_age(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    return strcmp(json_str_or_empty(x, "metadata", "creationTimestamp"),
                  json_str_or_empty(y, "metadata", "creationTimestamp"))
               ?: strcmp(kube_name(x), kube_name(y));
}

void plan_sort(json_t *objects)
{
    size_t count = json_array_size(objects);
    mem_auto json_t **sorted = mem_calloc(count + 1, sizeof(json_t *));
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_incref(json_array_get(objects, i));
    qsort(sorted, count, sizeof(json_t *), by_age);
    for (size_t i = 0; i < count; i++)
        json_array_set_new(objects, i, sorted[i]);
}

void plan_set_time(json_t *object, const char *member, int64_t time_us)
{
    char text[TIMEFMT_MAX];
    timefmt_micro(text, time_us);
    json_set_str(object, member, text);
}
