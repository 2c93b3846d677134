/* See import.h. */
#include "import/import_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"

void import_tell(const struct import *im, const char *word, const struct item *item, const char *text)
{
    char key[KUBE_KEY_MAX];
    const json_t *object = item->wanted ?: item->object;
    kube_key(key, object);
    if (im->options->report)
        fprintf(im->options->report, "%-8s %s %s: %s\n", word, item->resource, key, text);
    if (im->options->result)
        json_array_append_new(json_array_ensure(im->options->result, "findings"),
                              json_pack("{ss ss ss ss ss}", "outcome",
                                        strcmp(word, "REFUSED") != 0 ? word : "refused", "resource",
                                        item->resource, "namespace", kube_namespace(object), "name",
                                        kube_name(object), "message", text));
}

void import_failed(struct import *im, const struct item *item, const struct err *err)
{
    im->failed++;
    im->unreachable |= err->code == ERR_UNAVAILABLE;
    import_tell(im, "REFUSED", item, err->message);
}

static int read_nodes(struct import *im, struct err *err)
{
    json_auto_t *list = NULL;
    const json_t *node;
    size_t i;
    int rc = import_ask(&im->options->to, "GET", "/katena/v1/nodes", NULL, &list, err);
    json_array_foreach(json_at(list, "items"), i, node) json_object_set_new(
        im->nodes, json_str_or_empty(node, "name"), json_boolean(json_bool_at(node, "self")));
    return rc;
}

static void plan_object(struct import *im, const char *resource, const json_t *object)
{
    const char *why = import_leaves(resource, object, im->source);
    struct item item = {.resource = resource, .object = object};
    if (why && *why)
        import_tell(im, "left", &item, why);
    bool missed =
        why && (!*why || !strcmp(resource, "nodes")) && !import_is_stock(resource, object, im->source);
    if (!why || missed)
        import_find(im, &item, why ? "left" : "differs");
    if (why)
        return;
    json_auto_t *notes = json_array();
    item.wanted = import_object(resource, object, im->nodes, notes);
    for (size_t i = 0; i < json_array_size(notes); i++)
        import_tell(im, "differs", &item, json_or_empty_(json_array_get(notes, i)));
    if (!strcmp(resource, "customresourcedefinitions.apiextensions.k8s.io"))
        json_object_set_new(im->defined, kube_name(object), json_true());
    im->items[im->count++] = item;
}

static void plan(struct import *im)
{
    const char *resource;
    json_t *objects;
    size_t all = 1;
    json_object_foreach(im->source, resource, objects) all += json_array_size(objects);
    im->items = mem_calloc(all, sizeof(*im->items));
    for (int rank = 0; rank < REVIVE_RANKS; rank++) {
        json_object_foreach(im->source, resource, objects)
        {
            size_t count = revive_rank(resource) == rank ? json_array_size(objects) : 0;
            for (size_t i = 0; i < count; i++)
                plan_object(im, resource, json_array_get(objects, i));
        }
    }
}

/* The last rank has webhooks, which may refuse everything until their pods run: all others are finished
 * before. */
static void write_items(struct import *im, bool last)
{
    for (size_t i = 0; i < im->count; i++)
        if (last == (revive_rank(im->items[i].resource) == REVIVE_RANKS - 1))
            import_create(im, &im->items[i]);
    for (size_t i = 0; i < im->count && !im->options->dry_run; i++) {
        import_finish(im, &im->items[i]);
        im->items[i].unrelated = false;
    }
}

static int carry_out(struct import *im, struct err *err)
{
    const struct import_options *o = im->options;
    import_volumes(im);
    if (im->failed && !o->dry_run)
        return err_set(err, ERR_INVALID, "nothing was imported, since pods would start without their data");
    write_items(im, false);
    write_items(im, true);
    if (!o->dry_run)
        import_record_events(im);
    if (o->result) {
        json_set_int(o->result, "imported", (int64_t)im->created);
        json_set_int(o->result, "existing", (int64_t)im->found);
    }
    fprintf(o->report, "%zu objects %s imported, %zu already exist.\n", im->created,
            o->dry_run ? "would be" : "were", im->found);
    return im->failed ? err_set(err, ERR_INVALID, "%zu refused: fix the errors and import again", im->failed)
                      : 0;
}

int import_run(const struct import_options *options, struct err *err)
{
    json_auto_t *resources = json_object(), *source = json_object(), *nodes = json_object();
    json_auto_t *uids = json_object(), *defined = json_object(), *events = json_array(),
                *cache = json_object();
    struct import im = {.options = options,
                        .resources = resources,
                        .source = source,
                        .nodes = nodes,
                        .uids = uids,
                        .defined = defined,
                        .events = events,
                        .cluster = {import_future_objects, &im, cache, source}};
    int rc = read_nodes(&im, err) ?: import_read(&im, err);
    if (rc)
        return rc;
    plan(&im);
    rc = carry_out(&im, err);
    for (size_t i = 0; i < im.count; i++)
        json_decref(im.items[i].wanted);
    free(im.items);
    return rc;
}
