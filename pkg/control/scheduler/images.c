/* See images.h. The figures are those of Kubernetes' plugin ImageLocality. */
#include "scheduler/images.h"

#include "base/mem.h"
#include "codec/json.h"
#include "scheduler/decide_internal.h"

#include <string.h>

#define MIB (1LL << 20)
#define WORTHLESS_BYTES (23 * MIB)   /* of all images of a pod */
#define CONTAINER_BYTES (1000 * MIB) /* on average: more is no better */
#define IMAGE_BYTES_MAX (1LL << 40)  /* whatever a node says, sums do not overflow */

struct sched_image {
    uint64_t name;
    int64_t bytes;
};

static int compare_names(const void *x, const void *y)
{
    uint64_t a = ((const struct sched_image *)x)->name, b = ((const struct sched_image *)y)->name;
    return (a > b) - (a < b);
}

static int64_t nodes_with(const struct sched_model *m, uint64_t name)
{
    return json_integer_value(json_object_getn(m->images, (const char *)&name, sizeof(name)));
}

static void count_images(struct sched_model *m, const struct sched_node *node, int sign)
{
    for (size_t i = 0; i < node->image_count; i++) {
        uint64_t name = node->images[i].name;
        if (i && name == node->images[i - 1].name)
            continue;
        int64_t nodes = nodes_with(m, name) + sign;
        if (nodes)
            json_object_setn_new_nocheck(m->images, (const char *)&name, sizeof(name), json_integer(nodes));
        else
            json_object_deln(m->images, (const char *)&name, sizeof(name));
    }
}

static void load_images(struct sched_node *node, const json_t *told)
{
    size_t i, j, count = 0;
    json_t *image, *name;
    json_array_foreach(told, i, image) count += json_array_size(json_object_get(image, "names"));
    node->images = mem_reallocarray(node->images, count, sizeof(*node->images));
    node->image_count = 0;
    json_array_foreach(told, i, image)
    {
        int64_t bytes = json_int_or(0, image, "sizeBytes");
        bytes = bytes < 0 ? 0 : bytes > IMAGE_BYTES_MAX ? IMAGE_BYTES_MAX : bytes;
        json_array_foreach(json_object_get(image, "names"), j, name)
        {
            node->images[node->image_count++] =
                (struct sched_image){sched_digest(json_or_empty_(name)), bytes};
        }
    }
    qsort(node->images, count, sizeof(*node->images), compare_names);
}

void sched_images_set(struct sched_model *m, struct sched_node *node, const json_t *told)
{
    count_images(m, node, -1);
    load_images(node, told);
    count_images(m, node, 1);
}

static uint64_t name_of(const json_t *container)
{
    const char *image = json_str_or_empty(container, "image");
    bool tagged = strchr(strrchr(image, '/') ?: image, ':');
    return sched_digest_more(sched_digest(image), tagged ? "" : ":latest");
}

/* An image counts by the share of the nodes that have it: else all pods would go to the first that has. */
static void add_bytes(const struct sched_model *m, const json_t *container,
                      const struct sched_node *const *nodes, int64_t *bytes, size_t count)
{
    struct sched_image wanted = {.name = name_of(container)};
    int64_t holders = nodes_with(m, wanted.name);
    for (size_t i = 0; holders && i < count; i++) {
        const struct sched_image *found =
            bsearch(&wanted, nodes[i]->images, nodes[i]->image_count, sizeof(wanted), compare_names);
        if (found)
            bytes[i] += found->bytes * holders / (int64_t)m->node_count;
    }
}

void sched_images_score(const struct sched_model *m, const json_t *pod, const struct sched_node *const *nodes,
                        int64_t *scores, size_t count)
{
    static const char *const lists[] = {"initContainers", "containers"};
    if (!json_object_size(m->images))
        return;
    mem_auto int64_t *bytes = mem_calloc(count, sizeof(*bytes));
    int64_t most = 0;
    for (size_t l = 0; l < sizeof(lists) / sizeof(*lists); l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            add_bytes(m, container, nodes, bytes, count);
            most += CONTAINER_BYTES;
        }
    }
    for (size_t i = 0; i < count; i++) {
        int64_t counted = bytes[i] < most ? bytes[i] : most;
        if (counted > WORTHLESS_BYTES)
            scores[i] += SCHED_SCORE_MAX * (counted - WORTHLESS_BYTES) / (most - WORTHLESS_BYTES);
    }
}
