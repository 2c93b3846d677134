/*
 * Stores the image pull records in one file, which is read for the first pod. A record is removed with its
 * image.
 */
#include "image/images_internal.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/registries.h"

#include <sodium.h>

/* A Secret that was good stays so when its password is renewed, and so does the password in another Secret.
 */
json_t *image_proofs_of(const struct images *images, const json_t *login)
{
    if (!login)
        return json_pack("[s]", IMAGE_ANYBODY);
    uint8_t hash[crypto_generichash_BYTES];
    char digits[2 * sizeof(hash) + 1];
    mem_auto char *text = mem_printf("image login %s:%s", json_str_or_empty(login, "username"),
                                     json_str_or_empty(login, "password"));
    crypto_generichash(hash, sizeof(hash), (const uint8_t *)text, strlen(text), images->key,
                       sizeof(images->key));
    hex_encode(digits, hash, sizeof(hash));
    return json_pack("[s s*]", digits, json_str(login, "secret"));
}

json_t *image_proofs(const struct images *images, const struct image_wish *wish)
{
    json_t *all = json_array();
    for (size_t i = 0; i < json_array_size(wish->logins); i++) {
        json_auto_t *some = image_proofs_of(images, json_array_get(wish->logins, i));
        json_array_extend(all, some);
    }
    return all;
}

/* Takes the lock. */
static json_t *open_records(struct images *images)
{
    buf_auto struct buf text = BUF_INIT;
    pthread_mutex_lock(&images->lock);
    if (!images->pulls && !file_read(&text, images->records_file, NULL)) {
        images->pulls = json_parse(buf_str(&text), text.len, NULL);
        if (!json_is_array(images->pulls))
            log_warn("images", "%s is damaged: all pods may use the images on this node",
                     images->records_file);
    }
    if (!json_is_array(images->pulls)) {
        json_decref(images->pulls);
        images->pulls = json_array();
    }
    return images->pulls;
}

/* An image that outlived its record would be anybody's. */
static void save(const struct images *images)
{
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    json_dump_buf(&text, images->pulls);
    if (file_replace_durably(images->records_file, text.data, text.len, &err))
        log_warn("images", "%s", err.message);
}

bool images_permit(struct images *images, const struct image_wish *wish, const Cri__Image *image)
{
    struct image_use use = {wish->name, wish->repository, image->id, false};
    for (size_t i = 0; i < image->n_repo_tags; i++)
        use.tagged |= !strcmp(image->repo_tags[i], wish->name);
    json_auto_t *proofs = image_proofs(images, wish);
    bool permitted = image_pulls_permit(open_records(images), &use, proofs);
    pthread_mutex_unlock(&images->lock);
    return permitted && !registries_is_alias(wish->repository);
}

/* As by its id, so that another tag does not make a private image public. */
bool image_record_is_public(struct images *images, const json_t *image)
{
    const struct image_use use = {.name = json_str_or_empty(image, "name"),
                                  .id = json_str_or_empty(image, "id")};
    bool permitted = image_pulls_permit(open_records(images), &use, NULL);
    pthread_mutex_unlock(&images->lock);
    return permitted;
}

void images_add_pinned(struct images *images, json_t *names)
{
    const json_t *pulls = open_records(images);
    for (size_t i = 0; i < json_array_size(pulls); i++) {
        const char *name = json_str_or_empty(json_array_get(pulls, i), "name");
        if (json_bool_at(image_pulls_find(pulls, name), "import", "pinned"))
            json_object_set_new(names, name, json_true());
    }
    pthread_mutex_unlock(&images->lock);
}

json_t *image_record_find(struct images *images, const char *name)
{
    json_t *pull = json_deep_copy(image_pulls_find(open_records(images), name));
    pthread_mutex_unlock(&images->lock);
    return pull;
}

json_t *image_record_by_key(struct images *images, const char *key)
{
    const json_t *pulls = open_records(images);
    json_t *found = NULL;
    for (size_t i = 0; !found && i < json_array_size(pulls); i++) {
        const char *name = json_str_or_empty(json_array_get(pulls, i), "name");
        mem_auto char *own = image_key(images, name);
        if (!strcmp(own, key))
            found = json_deep_copy(image_pulls_find(pulls, name));
    }
    pthread_mutex_unlock(&images->lock);
    return found;
}

/* Under the lock, or the list might lack an image that was recorded since. */
static void forget_removed(struct images *images)
{
    Cri__ListImagesResponse *list = NULL;
    struct err err;
    if (images->rt->ops->list_images(images->rt, &list, &err))
        return;
    for (size_t i = json_array_size(images->pulls); i-- > 0;) {
        const char *id = json_str(json_array_get(images->pulls, i), "id");
        bool there = !id;
        for (size_t k = 0; !there && k < list->n_images; k++)
            there = !strcmp(list->images[k]->id, id);
        if (!there)
            json_array_remove(images->pulls, i);
    }
    cri_free(list);
}

void image_record_add(struct images *images, const json_t *pull)
{
    image_pulls_forget_begun(open_records(images), json_str_or_empty(pull, "name"));
    forget_removed(images);
    image_pulls_add(images->pulls, pull);
    save(images);
    pthread_mutex_unlock(&images->lock);
}

/* An image that has further names keeps its record, which says who may use it. */
void image_record_removed(struct images *images, const char *name)
{
    json_t *pulls = open_records(images);
    for (size_t i = 0; i < json_array_size(pulls); i++)
        if (!strcmp(json_str_or_empty(json_array_get(pulls, i), "name"), name))
            json_object_del(json_array_get(pulls, i), "import");
    forget_removed(images);
    save(images);
    pthread_mutex_unlock(&images->lock);
}

void image_record_failed(struct images *images, const char *name)
{
    size_t before = json_array_size(open_records(images));
    image_pulls_forget_begun(images->pulls, name);
    if (json_array_size(images->pulls) != before)
        save(images);
    pthread_mutex_unlock(&images->lock);
}
