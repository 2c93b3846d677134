/*
 * Finds the peers that have an image by querying them, several at once, so that a pull writes nothing to the
 * chain.
 */
#include "image/images_internal.h"

#include "base/thread.h"
#include "codec/json.h"

#define AT_ONCE 16
#define PATIENCE_S 10

/* The name may have been removed or given to another image with ctr. */
static bool is_current_import(struct images *images, const json_t *pull)
{
    json_auto_t *image =
        json_at(pull, "import") ? image_look(images, json_str_or_empty(pull, "name"), NULL) : NULL;
    return json_equal(json_at(image, "id"), json_at(pull, "id"));
}

int image_offer_serve(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct images *images = arg;
    json_auto_t *pull = image_record_find(images, json_str_or_empty(question, "name"));
    json_auto_t *content =
        image_content(images, json_str_or_empty(pull, "digest"), json_str_or_empty(pull, "id"));
    if (!content || strcmp(json_str_or_empty(question, "machine"), images->machine) != 0 ||
        (json_bool_at(question, "imported") && !is_current_import(images, pull)))
        return err_set(err, ERR_NOT_FOUND, "the image is not on this node");
    json_object_del(pull, "unasked");
    json_auto_t *offer = json_pack("{sO sO}", "pull", pull, "content", content);
    return peer_rpc_write_json(answer, offer, err);
}

struct inquiry {
    struct images *images;
    const char *node, *name;
    bool only_imported;
    json_t *offer;
};

static void inquire(void *inquiries, size_t i)
{
    struct inquiry *q = (struct inquiry *)inquiries + i;
    json_auto_t *question =
        json_pack("{ss ss sb}", "name", q->name, "machine", q->images->machine, "imported", q->only_imported);
    peer_rpc_ask_json(q->images->sharing.neighbours, q->node, IMAGE_OFFER_SERVICE, question, PATIENCE_S,
                      &q->offer, NULL);
}

/* What a tag means is the neighbour's word; what a digest means is not. */
static void add_offer(json_t *offers, const struct inquiry *q)
{
    const char *digest = json_str(q->offer, "content", "root", "digest"), *at = strchr(q->name, '@');
    if (!digest || !json_str(q->offer, "pull", "id") || (at && strcmp(at + 1, digest) != 0))
        return;
    if (q->only_imported && !json_at(q->offer, "pull", "import")) /* earlier releases offer any */
        return;
    size_t place = 0;
    while (place < json_array_size(offers) && json_int_or(0, json_array_get(offers, place), "pull", "time") >=
                                                  json_int_or(0, q->offer, "pull", "time"))
        place++;
    json_set_str(q->offer, "node", q->node);
    json_array_insert(offers, place, q->offer);
}

json_t *image_offers(struct images *images, const json_t *nodes, const char *name, bool only_imported)
{
    json_t *offers = json_array();
    for (size_t first = 0; first < json_array_size(nodes) && !json_array_size(offers); first += AT_ONCE) {
        struct inquiry all[AT_ONCE];
        size_t count = 0;
        for (size_t i = 0; i < AT_ONCE; i++) {
            const char *node = json_string_value(json_array_get(nodes, first + i));
            if (node)
                all[count++] = (struct inquiry){
                    .images = images, .node = node, .name = name, .only_imported = only_imported};
        }
        thread_parallel_for(THREAD("image-offers"), count, count, inquire, all);
        for (size_t i = 0; i < count; i++) {
            add_offer(offers, &all[i]);
            json_decref(all[i].offer);
        }
    }
    return offers;
}
