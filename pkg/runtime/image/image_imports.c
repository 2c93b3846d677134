/*
 * Imported images: records them, and copies them between nodes. Only an image with such a record is given to
 * a node without a registry's consent, and an image that was pulled with a login never gets one by its name.
 */
#include "image/images_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "cri/store.h"
#include "image/image_name.h"

#include <unistd.h>

#define LOOK_US 20000
#define LOOKS 1500
#define OFFERS_TRIED 4
#define ANNOUNCE_AT_ONCE 16
#define ANNOUNCE_PATIENCE_S 600

json_t *image_look(struct images *images, const char *name, struct err *err)
{
    Cri__ImageStatusResponse *status = NULL;
    mem_auto char *repository = image_name_repository(name);
    if (images->rt->ops->image_status(images->rt, name, &status, err))
        return NULL;
    json_t *image = json_pack("{ss ss ss*}", "name", name, "repository", repository, "id",
                              status->image ? status->image->id : NULL);
    cri_free(status);
    return image;
}

/* Where another runtime keeps its contents is unknown, so any image counts there. */
static bool is_of_digest(const struct images *images, const char *id, const char *digest)
{
    json_auto_t *content = id ? image_content(images, digest, id) : NULL;
    return id && (content || access(images->content_dir, F_OK) != 0);
}

json_t *image_await(struct images *images, const char *name, const char *digest, struct err *err)
{
    for (int looks = 0; looks < LOOKS; looks++) {
        json_auto_t *image = image_look(images, name, err);
        if (!image)
            return NULL;
        if (is_of_digest(images, json_str(image, "id"), digest)) {
            json_set_str(image, "digest", digest);
            return json_incref(image);
        }
        usleep(LOOK_US);
    }
    err_set(err, ERR_TIMEOUT, "the runtime does not list image %s; is it for this CPU architecture?", name);
    return NULL;
}

static void record(struct images *images, json_t *image, const json_t *import, int64_t time_us)
{
    json_object_set_new(image, "proofs", json_pack("[s]", IMAGE_ANYBODY));
    json_object_set_new(image, "import", json_deep_copy(import));
    json_set_int(image, "time", time_us);
    image_record_add(images, image);
}

/* ---- on the node that imports ---- */

/* An OCI archive may have a short name, which containerd stores as it is and CRI cannot find. */
static char *digest_of_imported(struct images *images, const char *written, const char *name, struct err *err)
{
    if (strcmp(written, name) != 0 && !store_tag(images->endpoint, written, name, err))
        store_untag(images->endpoint, written, NULL);
    return store_digest(images->endpoint, name, err);
}

static int note_import(struct images *images, const char *written, const char *name, bool pinned,
                       struct err *err)
{
    mem_auto char *digest = digest_of_imported(images, written, name, err);
    json_auto_t *image = digest ? image_await(images, name, digest, err) : NULL;
    if (!image)
        return err->code;
    if (!image_record_is_public(images, image))
        return err_set(
            err, ERR_FORBIDDEN,
            "this node has pulled the same image with credentials, so it stays private. To make it "
            "available to all pods, run `katena image remove` first");
    json_auto_t *before = image_record_find(images, name);
    pinned |=
        json_equal(json_at(before, "id"), json_at(image, "id")) && json_bool_at(before, "import", "pinned");
    json_auto_t *import = json_pack("{ss sb}", "node", images->node, "pinned", pinned);
    record(images, image, import, clock_wall_us());
    return 0;
}

int image_note_import(struct images *images, const char *written, bool pinned, struct err *err)
{
    mem_auto char *problem = image_name_problem(written);
    if (problem || !strpbrk(written, "/:"))
        return err_set(err, ERR_INVALID, "pods cannot use this name: %s", problem ?: "it has no repository");
    mem_auto char *name = image_name_full(written), *key = image_key(images, name);
    keyed_mutex_lock(&images->fetching, key);
    int rc = note_import(images, written, name, pinned, err);
    keyed_mutex_unlock(&images->fetching, key);
    if (!rc)
        image_changed(images);
    return rc;
}

struct announcement {
    struct images *images;
    const json_t *nodes, *question;
};

static void announce_to(void *arg, size_t i)
{
    const struct announcement *a = arg;
    const char *node = json_string_value(json_array_get(a->nodes, i));
    json_auto_t *question = json_deep_copy(a->question), *answer = NULL;
    struct err err;
    if (!strcmp(node, a->images->node))
        return;
    int rc = peer_rpc_ask_json(a->images->sharing.neighbours, node, IMAGES_SERVICE, question,
                               ANNOUNCE_PATIENCE_S, &answer, &err);
    if (rc && rc != ERR_METHOD)
        log_warn("images", "node %s may keep an older copy of %s: %s", node,
                 json_str_or_empty(question, "image"), err.message);
}

void image_announce(struct images *images, const char *written)
{
    if (!images->sharing.neighbours)
        return;
    json_auto_t *nodes = image_nodes_and_agents(images, written);
    json_auto_t *question =
        json_pack("{ss ss ss}", "action", "refresh", "image", written, "from", images->node);
    struct announcement all = {images, nodes, question};
    thread_parallel_for(THREAD("image-announce"), json_array_size(nodes), ANNOUNCE_AT_ONCE, announce_to,
                        &all);
}

/* ---- on the other nodes ---- */

/* The caller holds the key. */
static int copy(struct images *images, const char *name, const char *key, const json_t *offer,
                struct image_outcome *out, struct err *err)
{
    const json_t *theirs = json_at(offer, "pull");
    const char *digest = json_str_or_empty(offer, "content", "root", "digest");
    mem_auto char *repository = image_name_repository(name);
    const struct image_wish wish = {name, name, repository, NULL};
    int rc = image_stage(images, key, offer, &out->bytes, err);
    if (rc)
        return rc; /* the next attempt goes on with what has come */
    rc = image_adopt(images, key, offer, &wish, err);
    image_unstage(images, key);
    json_auto_t *image = rc ? NULL : image_await(images, name, digest, err);
    if (!image)
        return err->code;
    record(images, image, json_at(theirs, "import"), json_int_or(0, theirs, "time"));
    snprintf(out->from, sizeof(out->from), "%s", json_str_or_empty(offer, "node"));
    return 0;
}

int image_copy_from(struct images *images, const char *name, const char *node, struct err *err)
{
    struct image_outcome outcome = {0};
    if (!images->sharing.neighbours)
        return err_set(err, ERR_NOT_ACCEPTABLE, "it does not share images");
    json_auto_t *nodes = json_pack("[s]", node), *offers = image_offers(images, nodes, name, true);
    if (!json_array_size(offers))
        return err_set(err, ERR_NOT_ACCEPTABLE,
                       "node %s does not offer it: that node is unreachable, does not share images, or has "
                       "another CPU architecture",
                       node);
    mem_auto char *key = image_key(images, name);
    keyed_mutex_lock(&images->fetching, key);
    int rc = copy(images, name, key, json_array_get(offers, 0), &outcome, err);
    keyed_mutex_unlock(&images->fetching, key);
    if (!rc)
        image_changed(images);
    return rc;
}

static bool copy_from_any(struct images *images, const char *name, const char *key, struct image_outcome *out)
{
    json_auto_t *nodes = image_nodes(images, key);
    json_auto_t *offers = json_array_size(nodes) > 1 ? image_offers(images, nodes, name, true) : NULL;
    for (size_t i = 0; i < json_array_size(offers) && i < OFFERS_TRIED; i++) {
        const json_t *offer = json_array_get(offers, i);
        struct err err;
        if (!copy(images, name, key, offer, out, &err))
            return true;
        log_warn("images", "%s of node %s: %s", name, json_str_or_empty(offer, "node"), err.message);
    }
    return false;
}

bool images_fetch_imported(struct images *images, const char *name, struct image_outcome *out)
{
    *out = (struct image_outcome){0};
    if (!images->sharing.neighbours)
        return false;
    mem_auto char *key = image_key(images, name);
    keyed_mutex_lock(&images->fetching, key);
    json_auto_t *here = image_look(images, name, NULL); /* it may have come for another pod */
    bool present = json_str(here, "id") || (here && copy_from_any(images, name, key, out));
    keyed_mutex_unlock(&images->fetching, key);
    return present;
}
