/*
 * Image garbage collection: removes images that no container uses, least recently used first. It keeps images
 * imported from archives on this host or by `katena image`, as no registry has them, and those that were
 * needed recently. Unless the disk is nearly full, it also keeps an image that has just appeared: somebody
 * has imported it for a pod that is about to arrive. The images of workloads that may sleep go last.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/archive.h"
#include "cri/containerd.h"
#include "helpers/sleep.h"
#include "image/image_name.h"
#include "image/images.h"
#include "kubelet/kubelet_internal.h"

#include <dirent.h>
#include <string.h>

#define RECENT_US (120 * INT64_C(1000000))

void image_used(struct kubelet *k, const char *id)
{
    kubelet_lock(k);
    json_object_set_new(k->images_used, id, json_integer(clock_wall_us()));
    if (!json_object_get(k->images_told, id)) /* somebody has imported it */
        pool_schedule(k->pool, &k->node_task, 0);
    kubelet_unlock(k);
}

static int64_t last_use(struct kubelet *k, const char *id)
{
    kubelet_lock(k);
    int64_t us = json_int_or(0, k->images_used, id);
    kubelet_unlock(k);
    return us;
}

/* Notes when each image was first seen. With `spared`, those that are new become its members. */
static void note_seen(struct kubelet *k, const Cri__ListImagesResponse *images, json_t *spared)
{
    json_t *seen = json_object();
    int64_t now_us = clock_mono_us();
    for (size_t i = 0; i < images->n_images; i++) {
        const char *id = images->images[i]->id;
        int64_t first_us = json_int_or(now_us, k->images_seen, id);
        json_object_set_new(seen, id, json_integer(first_us));
        if (spared && now_us - first_us < RECENT_US)
            json_object_set_new(spared, id, json_true());
    }
    json_decref(k->images_seen);
    k->images_seen = seen;
}

/* The names of images that stay, as members. */
static json_t *kept_names(struct kubelet *k)
{
    json_t *kept = json_pack("{s:b}", CONTAINERD_PAUSE_IMAGE, 1);
    char *path mem_auto = mem_printf("%s/images", k->data_dir);
    DIR *dir = opendir(path);
    for (struct dirent *entry; dir && (entry = readdir(dir));) {
        size_t i;
        if (!archive_is_named(entry->d_name))
            continue;
        char *archive mem_auto = mem_printf("%s/%s", path, entry->d_name);
        json_auto_t *names = archive_image_names(archive);
        json_t *name;
        json_array_foreach(names, i, name)
        {
            char *full mem_auto = json_is_string(name) ? image_name_full(json_string_value(name)) : NULL;
            if (full)
                json_object_set_new(kept, full, json_true());
        }
    }
    if (dir)
        closedir(dir);
    images_add_pinned(k->images, kept);
    return kept;
}

static bool is_kept(const Cri__Image *image, const json_t *kept)
{
    for (size_t i = 0; i < image->n_repo_tags; i++)
        if (json_object_get(kept, image->repo_tags[i]))
            return true;
    for (size_t i = 0; i < image->n_repo_digests; i++)
        if (json_object_get(kept, image->repo_digests[i]))
            return true;
    return false;
}

/* As the runtime lists it: by its digest alone, if it has one. */
static void add_name(json_t *names, const char *name)
{
    mem_auto char *repository = image_name_repository(name);
    mem_auto char *listed =
        strchr(name, '@') ? mem_printf("%s%s", repository, strchr(name, '@')) : image_name_full(name);
    json_object_set_new(names, listed, json_true());
}

/* Adds the images that sleeping workloads need to wake. */
static int add_on_demand(struct kubelet *k, json_t *names, struct err *err)
{
    json_auto_t *services = NULL;
    int rc = client_list(k->client, &kube_services, NULL, NULL, NULL, &services, err);
    for (size_t i = 0; i < json_array_size(services); i++) {
        mem_auto char *images = mem_strdup(sleep_service_images(json_array_get(services, i)));
        char *rest = NULL;
        for (char *name = strtok_r(images, " ", &rest); name; name = strtok_r(NULL, " ", &rest))
            add_name(names, name);
    }
    return rc;
}

/* Ids of images that containers have, running or not. */
static int ids_in_use(struct kubelet *k, json_t *used, struct err *err)
{
    Cri__ListContainersResponse *containers = NULL;
    int rc = k->rt->ops->list_containers(k->rt, NULL, &containers, err);
    for (size_t i = 0; rc == 0 && i < containers->n_containers; i++)
        json_object_set_new(used, containers->containers[i]->image_ref, json_true());
    cri_free(containers);
    return rc;
}

/* The image to go next; NULL: none may go. */
static const Cri__Image *oldest(struct kubelet *k, const Cri__ListImagesResponse *images, const json_t *used,
                                const json_t *kept)
{
    const Cri__Image *found = NULL;
    int64_t found_us = clock_wall_us() - RECENT_US;
    for (size_t i = 0; i < images->n_images; i++) {
        const Cri__Image *image = images->images[i];
        int64_t us = last_use(k, image->id);
        if (us < found_us && !json_object_get(used, image->id) && !is_kept(image, kept)) {
            found = image;
            found_us = us;
        }
    }
    return found;
}

static void report_removal(struct kubelet *k, const Cri__Image *image, const json_t *on_demand)
{
    const char *name = image->n_repo_tags ? image->repo_tags[0] : image->id;
    json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", k->node_name, "uid", k->node_name);
    log_info("kubelet", "removed the unused image %s (%llu bytes)", name, (unsigned long long)image->size);
    if (is_kept(image, on_demand))
        event_record_kind(k->events, "v1", "Node", node, EVENT_WARNING, "SleepingImageRemoved",
                          "Removed the image %s because of disk pressure. A sleeping workload has to pull it "
                          "again to wake on this node",
                          name);
}

int image_collect(struct kubelet *k, enum image_scope scope, bool (*enough)(struct kubelet *))
{
    struct err err = {0};
    json_auto_t *used = json_object(), *kept = kept_names(k), *on_demand = json_object();
    Cri__ListImagesResponse *images = NULL;
    const Cri__Image *image;
    int removed = 0, rc = add_on_demand(k, on_demand, &err);
    if (scope != IMAGES_ON_DEMAND)
        json_object_update(kept, on_demand);
    if (rc == 0 || scope == IMAGES_ON_DEMAND)
        rc = ids_in_use(k, used, &err);
    if (rc == 0)
        rc = k->rt->ops->list_images(k->rt, &images, &err);
    if (rc == 0)
        note_seen(k, images, scope == IMAGES_OLD ? used : NULL);
    while (rc == 0 && !enough(k) && (image = oldest(k, images, used, kept))) {
        rc = k->rt->ops->remove_image(k->rt, image->id, &err);
        json_object_set_new(used, image->id, json_true()); /* done with */
        kubelet_lock(k);
        json_object_del(k->images_used, image->id);
        kubelet_unlock(k);
        if (rc == 0 && ++removed)
            report_removal(k, image, on_demand);
    }
    if (rc)
        log_warn("kubelet", "removing unused images: %s", err.message);
    if (removed)
        pool_schedule(k->pool, &k->node_task, 0);
    cri_free(images);
    return removed;
}
