/* See images.h. */
#include "image/images_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"

#include <sys/utsname.h>
#include <unistd.h>

#define OFFERS_TRIED 4
#define LOOK_US 20000 /* for an imported image, of which CRI hears by an event of containerd's own */
#define LOOKS 500

struct images *images_new(const struct images_options *options)
{
    struct images *images = mem_alloc(sizeof(*images));
    struct utsname host;
    *images = (struct images){.rt = options->rt,
                              .sharing = options->sharing ? *options->sharing : (struct images_sharing){0},
                              .registries = options->registries,
                              .rpc = options->rpc,
                              .changed = options->changed,
                              .arg = options->arg,
                              .endpoint = mem_strdup(options->endpoint),
                              .node = mem_strdup(options->node_name),
                              .machine = mem_strdup(uname(&host) == 0 ? host.machine : ""),
                              .records_file = mem_printf("%s/image-pulls.json", options->data_dir),
                              .content_dir = mem_printf(IMAGE_CONTENT_DIR, options->data_dir)};
    if (options->key)
        memcpy(images->key, options->key, sizeof(images->key));
    pthread_mutex_init(&images->lock, NULL);
    keyed_mutex_init(&images->fetching);
    if (images->sharing.neighbours) {
        peer_rpc_serve(images->sharing.neighbours, IMAGE_TURN_SERVICE, image_turn_serve, images);
        peer_rpc_serve(images->sharing.neighbours, IMAGE_OFFER_SERVICE, image_offer_serve, images);
        peer_rpc_serve(images->sharing.neighbours, IMAGE_BLOB_SERVICE, image_content_serve, images);
    }
    if (images->rpc)
        peer_rpc_serve(images->rpc, IMAGES_SERVICE, image_service_serve, images);
    return images;
}

void images_retire(struct images *images)
{
    if (!images || !images->rpc)
        return;
    peer_rpc_withdraw(images->rpc, IMAGES_SERVICE);
    images->rpc = NULL;
}

void images_free(struct images *images)
{
    if (!images)
        return;
    images_retire(images);
    if (images->sharing.neighbours) {
        peer_rpc_withdraw(images->sharing.neighbours, IMAGE_TURN_SERVICE);
        peer_rpc_withdraw(images->sharing.neighbours, IMAGE_OFFER_SERVICE);
        peer_rpc_withdraw(images->sharing.neighbours, IMAGE_BLOB_SERVICE);
    }
    keyed_mutex_destroy(&images->fetching);
    pthread_mutex_destroy(&images->lock);
    json_decref(images->pulls);
    free(images->endpoint);
    free(images->node);
    free(images->machine);
    free(images->records_file);
    free(images->content_dir);
    explicit_bzero(images->key, sizeof(images->key));
    free(images);
}

char *image_key(const struct images *images, const char *name)
{
    mem_auto char *what = mem_printf("%s %s", name, images->machine);
    struct blob hash = blob_of(what, strlen(what));
    return mem_printf(IMAGE_SHELF "%s", hash.digest);
}

void image_changed(const struct images *images)
{
    if (images->changed)
        images->changed(images->arg);
}

/* ---- one pull ---- */

struct pulling {
    struct images *images;
    const struct image_wish *wish;
    const char *key; /* of its turns, and the name of its shelf */
    const json_t *proofs, *before;
    struct image_outcome *out;
};

static const char *digest_in(const Cri__Image *image, const struct image_wish *wish)
{
    size_t len = strlen(wish->repository);
    if (wish->name[len] == '@')
        return wish->name + len + 1;
    for (size_t i = 0; i < image->n_repo_digests; i++)
        if (!strncmp(image->repo_digests[i], wish->repository, len) && image->repo_digests[i][len] == '@')
            return image->repo_digests[i] + len + 1;
    return "";
}

/* What the runtime has under the name, as the beginning of a record; without an id if that is nothing. NULL:
 * it does not say. */
static json_t *look(struct images *images, const struct image_wish *wish)
{
    Cri__ImageStatusResponse *status = NULL;
    struct err err;
    if (images->rt->ops->image_status(images->rt, wish->written, &status, &err))
        return NULL;
    json_t *pull = json_pack("{ss ss}", "name", wish->name, "repository", wish->repository);
    if (status->image) {
        const struct image_wish anybody = {wish->written, wish->name, wish->repository, NULL};
        json_set_str(pull, "id", status->image->id);
        json_set_str(pull, "digest", digest_in(status->image, wish));
        json_object_set_new(pull, "unasked", json_boolean(images_permit(images, &anybody, status->image)));
    }
    cri_free(status);
    return pull;
}

static bool is_same(const json_t *a, const json_t *b)
{
    return json_equal(json_object_get(a, "id"), json_object_get(b, "id"));
}

static void record(const struct pulling *p, json_t *pull, const json_t *proofs, int64_t time_us)
{
    json_object_set_new(pull, "unasked",
                        json_boolean(is_same(pull, p->before) && json_bool_at(p->before, "unasked")));
    json_object_set_new(pull, "proofs", json_deep_copy(proofs));
    json_set_int(pull, "time", time_us);
    image_record_add(p->images, pull);
}

/* With each login until one will do; without any when there are none. */
static int ask_registry(const struct pulling *p, struct err *err)
{
    const json_t *item = NULL;
    size_t next = 0;
    int rc;
    do {
        item = json_array_get(p->wish->logins, next++);
        struct cri_login login = {json_str_or_empty(item, "username"), json_str_or_empty(item, "password")};
        rc = image_registry_pull(p->images, p->wish, item ? &login : NULL, err);
    } while (rc && next < json_array_size(p->wish->logins));
    json_auto_t *pull = rc ? NULL : look(p->images, p->wish), *proofs = image_proofs_of(p->images, item);
    if (json_object_get(pull, "id"))
        record(p, pull, proofs, clock_wall_us());
    return rc;
}

static bool take_as_it_is(const struct pulling *p, const json_t *pull, const char *node)
{
    snprintf(p->out->from, sizeof(p->out->from), "%s", node);
    p->out->imported = json_at(pull, "import") != NULL;
    p->out->unasked_us = json_int_or(0, pull, "time") ?: 1;
    return true;
}

static bool fall_back_on_own(const struct pulling *p)
{
    json_auto_t *own = image_record_find(p->images, p->wish->name);
    return is_same(own, p->before) && image_pull_permits(own, p->proofs) &&
           take_as_it_is(p, own, p->images->node);
}

static int pull_alone(const struct pulling *p, struct err *err)
{
    int rc = ask_registry(p, err);
    return rc && image_registry_is_away(err->message) && fall_back_on_own(p) ? 0 : rc;
}

/* ---- with neighbours ---- */

/* The first offer that could be brought here. proven: only one for which the pod's login is known to be good.
 */
static const json_t *stage(const struct pulling *p, const json_t *offers, bool proven)
{
    size_t i, tried = 0;
    json_t *offer;
    json_array_foreach(offers, i, offer)
    {
        struct err err;
        uint64_t bytes;
        if ((proven && !image_pull_permits(json_at(offer, "pull"), p->proofs)) || tried++ >= OFFERS_TRIED)
            continue;
        if (!image_stage(p->images, p->key, offer, &bytes, &err)) {
            snprintf(p->out->from, sizeof(p->out->from), "%s", json_str_or_empty(offer, "node"));
            p->out->bytes += bytes;
            return offer;
        }
        log_warn("images", "%s of node %s: %s", p->wish->name, json_str_or_empty(offer, "node"), err.message);
    }
    return NULL;
}

static bool fall_back_on(const struct pulling *p, const json_t *offer)
{
    const json_t *theirs = json_object_get(offer, "pull");
    struct err err;
    if (offer && !is_same(theirs, p->before) && image_adopt(p->images, p->key, offer, p->wish, &err)) {
        log_warn("images", "%s: %s", p->wish->name, err.message);
        return false;
    }
    for (int looks = 0; offer && looks < LOOKS; looks++) {
        json_auto_t *pull = look(p->images, p->wish);
        if (!pull)
            break;
        if (is_same(pull, theirs)) {
            record(p, pull, json_object_get(theirs, "proofs"), json_int_or(0, theirs, "time"));
            return take_as_it_is(p, theirs, json_str_or_empty(offer, "node"));
        }
        usleep(LOOK_US);
    }
    return false;
}

/* What earlier pulls of other images have left. */
static void sweep(struct images *images)
{
    json_auto_t *shelves = blob_shelves(images->sharing.blobs, IMAGE_SHELF);
    for (size_t i = 0; i < json_array_size(shelves); i++) {
        const char *shelf = json_string_value(json_array_get(shelves, i));
        if (!keyed_mutex_try_lock(&images->fetching, shelf, 0))
            continue;
        image_unstage(images, shelf);
        keyed_mutex_unlock(&images->fetching, shelf);
    }
}

/* Who has waited for the turn finds what the registry has just given to another, and holds nobody up. The
 * first keeps it even with an offer, since the tag may have moved on. */
static int pull_together(const struct pulling *p, const json_t *nodes, struct err *err)
{
    bool waited = false;
    sweep(p->images);
    struct peer_rpc_call *turn = image_turn_ask(p->images, nodes, p->key, &waited);
    json_auto_t *offers = image_offers(p->images, nodes, p->wish->name, false);
    if (waited && json_array_size(offers)) {
        peer_rpc_hang_up(turn);
        turn = NULL;
    }
    bool staged = stage(p, offers, !json_array_size(p->wish->logins));
    int rc = ask_registry(p, err);
    peer_rpc_hang_up(turn);
    if (rc && image_registry_is_away(err->message) &&
        (fall_back_on(p, stage(p, offers, true)) || fall_back_on_own(p)))
        rc = 0;
    if (!rc || staged) /* else the next try goes on with what has come */
        image_unstage(p->images, p->key);
    return rc;
}

/* The image is there a moment before its record is, and the node may end in between. */
static int pull_in_turn(const struct pulling *p, struct err *err)
{
    bool shares = p->images->sharing.neighbours && !image_registry_is_local(p->wish->repository);
    json_auto_t *nodes = shares ? image_nodes(p->images, p->key) : NULL;
    json_auto_t *begun = json_pack("{ss}", "name", p->wish->name);
    if (json_array_size(p->wish->logins) && !json_bool_at(p->before, "unasked"))
        image_record_add(p->images, begun);
    int rc = json_array_size(nodes) > 1 ? pull_together(p, nodes, err) : pull_alone(p, err);
    json_auto_t *after = rc ? look(p->images, p->wish) : NULL;
    if (after && !json_object_get(after, "id"))
        image_record_failed(p->images, p->wish->name);
    return rc;
}

int images_pull(struct images *images, const struct image_wish *wish, struct image_outcome *out,
                struct err *err)
{
    mem_auto char *key = image_key(images, wish->name);
    bool waited = !keyed_mutex_try_lock(&images->fetching, key, 0);
    if (waited)
        keyed_mutex_lock(&images->fetching, key);
    json_auto_t *proofs = image_proofs(images, wish), *before = look(images, wish);
    const struct pulling p = {images, wish, key, proofs, before, out};
    *out = (struct image_outcome){0};
    bool just_brought = waited && json_object_get(before, "id"); /* for another pod of this node */
    int rc = just_brought ? 0 : pull_in_turn(&p, err);
    keyed_mutex_unlock(&images->fetching, key);
    return just_brought ? pull_alone(&p, err) : rc;
}
