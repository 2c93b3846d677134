/*
 * Lists the objects of an aggregated API server, reduced to their ownership and deletion metadata ("ties" in
 * client/other_servers.h).
 */
#include "aggregator/aggregator_internal.h"

#include "base/mem.h"

#define PAGE_SIZE_FIRST 500
#define AS_METADATA "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"

json_t *aggregator__ties(const json_t *object)
{
    static const char *const members[] = {
        "name", "namespace", "uid", "resourceVersion", "ownerReferences", "finalizers", "deletionTimestamp"};
    json_t *metadata = json_object();
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        json_object_set_new(metadata, members[i], json_deep_copy(json_at(object, "metadata", members[i])));
    return json_pack("{so}", "metadata", metadata);
}

/* A page that is too large is asked for again with fewer objects, as are those behind it. */
static int read_page(struct api_server *server, const json_t *spec, const struct aggregator_question *all,
                     const char *token, int *size, json_t **page, struct err *err)
{
    for (;; *size = (*size + 7) / 8) {
        https_answer_auto struct https_answer answer = {0};
        buf_auto struct buf path = BUF_INIT;
        buf_printf(&path, "%s?limit=%d", all->path, *size);
        if (*token)
            https_url_add(&path, "continue", token);
        struct aggregator_question one = {.path = path.data, .accept = AS_METADATA, .give_up = all->give_up};
        int rc = aggregator__ask(server, spec, &one, &answer, err);
        if (rc == ERR_TOO_LARGE && *size > 1)
            continue;
        if (rc || !(*page = aggregator__read(&answer, err)))
            return answer.status == 404 ? (err->code = ERR_NOT_FOUND) : err->code;
        return json_is_object(*page) ? 0 : err_set(err, ERR_CORRUPT, "the response is not a list");
    }
}

int aggregator__list(struct api_server *server, const json_t *spec, const struct aggregator_question *all,
                     json_t **out, struct err *err)
{
    json_auto_t *list = json_pack("{s[]}", "items");
    json_t *items = json_at(list, "items");
    int size = PAGE_SIZE_FIRST;
    for (size_t pages = 0; pages < AGGREGATOR_OBJECTS_MAX && json_array_size(items) < AGGREGATOR_OBJECTS_MAX;
         pages++) {
        json_auto_t *page = NULL;
        int rc =
            read_page(server, spec, all, json_str_or_empty(list, "metadata", "continue"), &size, &page, err);
        if (rc)
            return rc;
        for (size_t i = 0; i < json_array_size(json_at(page, "items")); i++)
            json_array_append_new(items, aggregator__ties(json_array_get(json_at(page, "items"), i)));
        json_object_set(list, "metadata", json_object_ensure(page, "metadata"));
        if (!*json_str_or_empty(list, "metadata", "continue"))
            break;
    }
    *out = json_incref(list);
    return 0;
}
