/* Deletes the objects that aggregated API servers have in a terminating namespace. */
#include "aggregator/aggregator_internal.h"

#include "base/mem.h"
#include "base/url.h"
#include "codec/json_texts.h"

#define BACKGROUND "?propagationPolicy=Background"

/* One resource of a server, in the namespace. */
struct collection {
    struct api_server *server;
    const json_t *spec, *resource;
    const char *path;
};

bool aggregator__has_verb(const json_t *resource, const char *verb)
{
    return json_has_text(json_at(resource, "verbs"), verb);
}

static bool is_deletable(const json_t *resource)
{
    return json_bool_at(resource, "namespaced") && !strchr(json_str_or_empty(resource, "name"), '/') &&
           aggregator__has_verb(resource, "list") && aggregator__has_verb(resource, "delete");
}

/* What is not there is no failure. */
static int delete_at(const struct collection *c, const char *rest, struct err *err)
{
    mem_auto char *path = mem_printf("%s%s", c->path, rest);
    https_answer_auto struct https_answer answer = {0};
    struct aggregator_question question = {.method = "DELETE", .path = path};
    int rc = aggregator__ask(c->server, c->spec, &question, &answer, err);
    if (rc && rc != ERR_TOO_LARGE) /* a deletion may be answered with all that it has deleted */
        return rc;
    if (answer.status == 404 || answer.status / 100 == 2)
        return 0;
    json_decref(aggregator__read(&answer, err));
    return err->code;
}

/* Nor is it here: *out is NULL then. */
static int list_all(const struct collection *c, json_t **out, struct err *err)
{
    int rc = aggregator__list(c->server, c->spec, &(struct aggregator_question){.path = c->path}, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int delete_all(const struct collection *c, const json_t *items, struct err *err)
{
    if (aggregator__has_verb(c->resource, "deletecollection"))
        return delete_at(c, BACKGROUND, err);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        buf_auto struct buf rest = BUF_INIT;
        buf_putc(&rest, '/');
        url_put_encoded(&rest, kube_name(item));
        buf_puts(&rest, BACKGROUND);
        if (*kube_name(item) && !kube_deleting(item))
            rc = delete_at(c, buf_str(&rest), err);
    }
    return rc;
}

/* *left: the list that is there afterwards; may be NULL. */
static int empty(const struct collection *c, json_t **left, struct err *err)
{
    json_auto_t *list = NULL;
    int rc = list_all(c, &list, err);
    if (rc || !json_array_size(json_at(list, "items")))
        return rc;
    return delete_all(c, json_at(list, "items"), err) ?: list_all(c, left, err);
}

/* known: as aggregator__known has it. A server that fails is not asked further. */
static int empty_server(struct api_server *server, const json_t *known, const char *namespace, json_t *left,
                        struct err *err)
{
    const json_t *spec = json_at(known, "spec"), *resource;
    size_t i;
    if (json_bool_at(known, "awaited"))
        return err_set(err, ERR_UNAVAILABLE, "its server has not answered yet");
    json_array_foreach(json_at(known, "resources"), i, resource)
    {
        if (!is_deletable(resource))
            continue;
        if (!json_bool_at(known, "available"))
            return err_set(err, ERR_UNAVAILABLE,
                           "its server is not available; bring it back, or delete the APIService");
        const char *plural = json_str_or_empty(resource, "name");
        mem_auto char *path = mem_printf("/namespaces/%s/%s", namespace, plural);
        mem_auto char *name = mem_printf("%s.%s", plural, json_str_or_empty(spec, "group"));
        json_auto_t *list = NULL;
        if (empty(&(struct collection){server, spec, resource, path}, &list, err))
            return err->code;
        json_object_set(left, name, json_at(list, "items"));
    }
    return 0;
}

json_t *aggregator__empty_namespace(struct api_server *server, const char *namespace, json_t *failures)
{
    json_auto_t *all = aggregator__known(server);
    json_t *left = json_object();
    size_t i;
    const json_t *known;
    json_array_foreach(all, i, known)
    {
        struct err err;
        if (!empty_server(server, known, namespace, left, &err))
            continue;
        err_wrap(&err, "APIService %s.%s", json_str_or_empty(known, "spec", "version"),
                 json_str_or_empty(known, "spec", "group"));
        json_array_append_new(failures, json_string(err.message));
    }
    return left;
}
