/* The image list in the Node's status, by which the scheduler prefers nodes that have a pod's images. */
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"

#include <string.h>

/* As in Kubernetes. */
#define IMAGES_MAX 50
#define NAMES_MAX 5

/* The runtime has no order of its own, and another one would be written as news. */
static int larger_first(const void *a, const void *b)
{
    const Cri__Image *x = *(Cri__Image *const *)a, *y = *(Cri__Image *const *)b;
    return x->size > y->size ? -1 : x->size < y->size ? 1 : strcmp(x->id, y->id);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void add_names(json_t *list, char **names, size_t count, size_t up_to)
{
    if (count)
        qsort(names, count, sizeof(*names), by_text);
    for (size_t i = 0; i < count && json_array_size(list) < up_to; i++)
        json_array_append_new(list, json_string(names[i]));
}

/* Most pods name a tag, so digests leave room for one. */
static json_t *names_of(Cri__Image *image)
{
    json_t *names = json_array();
    add_names(names, image->repo_digests, image->n_repo_digests, NAMES_MAX - (image->n_repo_tags > 0));
    add_names(names, image->repo_tags, image->n_repo_tags, NAMES_MAX);
    return names;
}

json_t *kubelet_node_images(struct kubelet *k, struct err *err)
{
    Cri__ListImagesResponse *all = NULL;
    if (k->rt->ops->list_images(k->rt, &all, err))
        return NULL;
    if (all->n_images)
        qsort(all->images, all->n_images, sizeof(Cri__Image *), larger_first);
    json_t *list = json_array(), *ids = json_object();
    for (size_t i = 0; i < all->n_images; i++) {
        Cri__Image *image = all->images[i];
        json_object_set_new(ids, image->id, json_true());
        if (json_array_size(list) < IMAGES_MAX && image->n_repo_digests + image->n_repo_tags > 0)
            json_array_append_new(list, json_pack("{s:o, s:I}", "names", names_of(image), "sizeBytes",
                                                  (json_int_t)image->size));
    }
    cri_free(all);
    kubelet_lock(k);
    json_decref(k->images_told);
    k->images_told = ids;
    kubelet_unlock(k);
    return list;
}
