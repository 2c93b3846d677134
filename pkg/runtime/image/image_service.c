/* Serves the requests of `katena image` for this node; see IMAGES_SERVICE in images.h. */
#include "image/images_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/containerd.h"
#include "cri/store.h"
#include "image/image_name.h"

static void add_items(json_t *items, struct images *images, const Cri__Image *image)
{
    bool tagged = image->n_repo_tags > 0;
    for (size_t i = 0; i < (tagged ? image->n_repo_tags : image->n_repo_digests); i++) {
        const char *name = (tagged ? image->repo_tags : image->repo_digests)[i];
        json_auto_t *pull = image_record_find(images, name);
        const char *source = strcmp(json_str_or_empty(pull, "id"), image->id) != 0 ? "local"
                             : json_at(pull, "import")                             ? "imported"
                                                                                   : "pulled";
        json_array_append_new(items, json_pack("{ss ss sI ss}", "name", name, "id", image->id, "sizeBytes",
                                               (json_int_t)image->size, "source", source));
    }
}

static int list(struct images *images, json_t *answer, struct err *err)
{
    Cri__ListImagesResponse *all = NULL;
    json_t *items = json_array_ensure(answer, "items");
    int rc = images->rt->ops->list_images(images->rt, &all, err);
    for (size_t i = 0; !rc && i < all->n_images; i++)
        add_items(items, images, all->images[i]);
    cri_free(all);
    return rc;
}

static int check_unused(struct images *images, const Cri__Image *image, struct err *err)
{
    Cri__ListContainersResponse *all = NULL;
    int rc = images->rt->ops->list_containers(images->rt, NULL, &all, err);
    for (size_t i = 0; !rc && i < all->n_containers; i++) {
        const Cri__Container *c = all->containers[i];
        if (c->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING && !strcmp(c->image_ref, image->id))
            rc = err_set(err, ERR_CONFLICT, "pod %s/%s uses it",
                         cri_pair_get(c->labels, c->n_labels, "io.kubernetes.pod.namespace") ?: "",
                         cri_pair_get(c->labels, c->n_labels, "io.kubernetes.pod.name") ?: c->id);
    }
    cri_free(all);
    return rc;
}

/* CRI removes an image with all its names. */
static int remove_found(struct images *images, const char *name, const Cri__Image *image, struct err *err)
{
    bool is_tag = false;
    for (size_t i = 0; i < image->n_repo_tags; i++) {
        is_tag |= !strcmp(image->repo_tags[i], name);
        if (!strcmp(image->repo_tags[i], CONTAINERD_PAUSE_IMAGE))
            return err_set(err, ERR_CONFLICT, "all pods need the sandbox image");
    }
    if (is_tag && image->n_repo_tags > 1)
        return store_untag(images->endpoint, name, err);
    return check_unused(images, image, err) ?: images->rt->ops->remove_image(images->rt, image->id, err);
}

static int remove_name(struct images *images, const char *name, json_t *answer, struct err *err)
{
    Cri__ImageStatusResponse *status = NULL;
    mem_auto char *key = image_key(images, name);
    if (!keyed_mutex_try_lock(&images->fetching, key, 0))
        return err_set(err, ERR_CONFLICT, "it is being pulled");
    int rc = images->rt->ops->image_status(images->rt, name, &status, err);
    bool present = !rc && status->image;
    if (present && !(rc = remove_found(images, name, status->image, err))) {
        image_record_removed(images, name);
        image_changed(images);
    }
    keyed_mutex_unlock(&images->fetching, key);
    json_object_set_new(answer, "removed", json_boolean(present));
    cri_free(status);
    return rc;
}

/* A pod may be waiting for the image, too. */
static int refresh(struct images *images, const char *name, const char *from, struct err *err)
{
    json_auto_t *pull = image_record_find(images, name);
    const char *origin = json_str(pull, "import", "node");
    if (origin && strcmp(origin, images->node) != 0)
        return image_copy_from(images, name, from, err);
    image_changed(images);
    return 0;
}

static int act(struct images *images, const json_t *question, json_t *answer, struct err *err)
{
    const char *action = json_str_or_empty(question, "action"),
               *written = json_str_or_empty(question, "image");
    const char *from = json_str_or_empty(question, "from");
    if (!strcmp(action, "list"))
        return list(images, answer, err);
    mem_auto char *problem = image_name_problem(written);
    if (problem)
        return err_set(err, ERR_INVALID, "%s", problem);
    mem_auto char *name = image_name_full(written);
    if (!strcmp(action, "share"))
        return image_note_import(images, written, true, err);
    if (!strcmp(action, "copy"))
        return image_copy_from(images, name, from, err);
    if (!strcmp(action, "refresh"))
        return refresh(images, name, from, err);
    if (!strcmp(action, "remove"))
        return remove_name(images, name, answer, err);
    return err_set(err, ERR_BAD_REQUEST, "the action must be share, copy, refresh or remove");
}

int image_service_serve(void *images, const json_t *question, struct sink answer, struct err *err)
{
    json_auto_t *result = json_pack("{ss}", "node", ((struct images *)images)->node);
    return act(images, question, result, err) ?: peer_rpc_write_json(answer, result, err);
}
