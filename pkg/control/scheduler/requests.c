/* Computes the resource requests of a pod; see model.h. */
#include "scheduler/model.h"

#include "codec/json.h"
#include "object/pod_size.h"
#include "object/quantity.h"

#include <string.h>

/* For the scores, a container that asks for nothing still counts, so that such pods spread too. */
#define SCORE_CPU_MILLI 100
#define SCORE_MEMORY (200LL * 1024 * 1024)

/* More than any node has, and little enough that the sum over many pods does not overflow. */
#define AMOUNT_MAX (1LL << 53)

struct totals {
    struct sched_resources r;
    int64_t score_cpu_milli, score_memory;
};

void sched_resources_free(struct sched_resources *r)
{
    json_decref(r->extended);
    *r = (struct sched_resources){0};
}

static const char *quantity_text(const json_t *value, char number[32])
{
    if (!json_is_integer(value))
        return json_string_value(value);
    snprintf(number, 32, "%lld", (long long)json_integer_value(value));
    return number;
}

static int64_t min64(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Adds to an amount, or raises it. */
static void join(int64_t *to, int64_t value, bool add)
{
    value = min64(value, AMOUNT_MAX);
    if (add)
        *to = min64(*to + value, AMOUNT_MAX);
    else if (*to < value)
        *to = value;
}

static void extended_combine(struct sched_resources *to, const char *name, int64_t value, bool add)
{
    if (!to->extended)
        to->extended = json_object();
    int64_t joined = json_int_or(0, to->extended, name);
    join(&joined, value, add);
    json_set_int(to->extended, name, joined);
}

/* Adds the amounts of a resource list, or takes the greater ones. */
static void combine_list(struct sched_resources *to, const json_t *list, bool add)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)list, name, value)
    {
        char number[32];
        const char *text = quantity_text(value, number);
        int64_t amount = 0;
        if (!text)
            continue;
        if (!strcmp(name, "cpu") ? !quantity_milli(text, &amount) : !quantity_value(text, &amount))
            continue;
        int64_t *field = !strcmp(name, "cpu")                 ? &to->cpu_milli
                         : !strcmp(name, "memory")            ? &to->memory
                         : !strcmp(name, "ephemeral-storage") ? &to->ephemeral
                                                              : NULL;
        if (field)
            join(field, amount, add);
        else if (strcmp(name, "pods") != 0)
            extended_combine(to, name, amount, add);
    }
}

static void combine(struct sched_resources *to, const struct sched_resources *from, bool add)
{
    join(&to->cpu_milli, from->cpu_milli, add);
    join(&to->memory, from->memory, add);
    join(&to->ephemeral, from->ephemeral, add);
    const char *name;
    json_t *value;
    json_object_foreach(from->extended, name, value)
        extended_combine(to, name, json_integer_value(value), add);
}

static void combine_totals(struct totals *to, const struct totals *from, bool add)
{
    combine(&to->r, &from->r, add);
    join(&to->score_cpu_milli, from->score_cpu_milli, add);
    join(&to->score_memory, from->score_memory, add);
}

static struct totals container_totals(const json_t *container)
{
    const json_t *requests = json_at(container, "resources", "requests");
    struct totals t = {0};
    combine_list(&t.r, requests, true);
    t.score_cpu_milli = json_object_get(requests, "cpu") ? t.r.cpu_milli : SCORE_CPU_MILLI;
    t.score_memory = json_object_get(requests, "memory") ? t.r.memory : SCORE_MEMORY;
    return t;
}

/* Sidecars run on beside what comes after them; other init containers run alone with the sidecars before. */
static struct totals init_totals(const json_t *pod, struct totals *sidecars)
{
    struct totals most = {0};
    size_t i;
    json_t *container;
    json_array_foreach(json_at(pod, "spec", "initContainers"), i, container)
    {
        struct totals t = container_totals(container);
        if (!strcmp(json_str_or_empty(container, "restartPolicy"), "Always")) {
            combine_totals(sidecars, &t, true);
            combine_totals(&most, sidecars, false);
        } else {
            combine_totals(&t, sidecars, true);
            combine_totals(&most, &t, false);
        }
        sched_resources_free(&t.r);
    }
    return most;
}

/* What a pod requests as a whole counts in place of what its containers do. */
static void override_totals(struct totals *sum, const json_t *requests)
{
    struct sched_resources whole = {0};
    combine_list(&whole, requests, true);
    if (json_object_get(requests, "cpu"))
        sum->r.cpu_milli = sum->score_cpu_milli = whole.cpu_milli;
    if (json_object_get(requests, "memory"))
        sum->r.memory = sum->score_memory = whole.memory;
    sched_resources_free(&whole);
}

void sched_requests(const json_t *object, struct sched_resources *out, int64_t *score_cpu_milli,
                    int64_t *score_memory)
{
    json_auto_t *pod = pod_sized(object, POD_SIZE_LARGEST);
    struct totals sum = {0}, sidecars = {0};
    size_t i;
    json_t *container;
    json_array_foreach(json_at(pod, "spec", "containers"), i, container)
    {
        struct totals t = container_totals(container);
        combine_totals(&sum, &t, true);
        sched_resources_free(&t.r);
    }
    struct totals init = init_totals(pod, &sidecars);
    combine_totals(&sum, &sidecars, true);
    combine_totals(&sum, &init, false);
    override_totals(&sum, json_at(pod, "spec", "resources", "requests"));
    sched_resources_free(&sidecars.r);
    sched_resources_free(&init.r);
    struct totals overhead = {0};
    combine_list(&overhead.r, json_at(pod, "spec", "overhead"), true);
    overhead.score_cpu_milli = overhead.r.cpu_milli;
    overhead.score_memory = overhead.r.memory;
    combine_totals(&sum, &overhead, true);
    sched_resources_free(&overhead.r);
    *out = sum.r;
    *score_cpu_milli = sum.score_cpu_milli;
    *score_memory = sum.score_memory;
}
