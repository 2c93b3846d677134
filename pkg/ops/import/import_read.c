/* Reads every resource that the source cluster's discovery lists, each in its preferred version. */
#include "import/import_internal.h"

#include "base/mem.h"
#include "base/url.h"
#include "codec/json.h"

#define PAGE 40 /* objects may have more than a MiB each */
#define PAGES_MAX 25000

static int get(struct import *im, const char *path, json_t **out, struct err *err)
{
    return import_ask(&im->options->from, "GET", path, NULL, out, err);
}

int import_list(struct import *im, const struct import_api *api, const char *resource, json_t *all,
                struct err *err)
{
    const char *path = json_str(im->resources, resource, "path"),
               *plural = json_str(im->resources, resource, "plural");
    buf_auto struct buf next = BUF_INIT;
    for (int pages = 0; pages < PAGES_MAX; pages++) {
        mem_auto char *url = mem_printf("%s/%s?limit=%d&continue=%s", path, plural, PAGE, buf_str(&next));
        json_auto_t *page = NULL;
        if (import_ask(api, "GET", url, NULL, &page, err))
            return err_wrap(err, "cannot list %s", plural);
        json_array_extend(all, json_at(page, "items"));
        buf_clear(&next);
        url_put_encoded(&next, json_str_or_empty(page, "metadata", "continue"));
        if (!next.len)
            return 0;
    }
    return err_set(err, ERR_TOO_LARGE, "the list of %s does not end", plural);
}

/* member NULL: it is a list of texts. */
static bool has(const json_t *list, const char *member, const char *text)
{
    const json_t *each;
    size_t i;
    json_array_foreach(list, i, each)
    {
        if (!strcmp(json_str_or_empty(each, member), text))
            return true;
    }
    return false;
}

static int read_version(struct import *im, const char *group, const char *version, struct err *err)
{
    mem_auto char *path = mem_printf("/%s/%s", *group ? "apis" : "api", version);
    json_auto_t *list = NULL;
    json_t *each, *object;
    size_t i, k;
    if (get(im, path, &list, err))
        return err_wrap(err, "cannot read %s", path);
    json_array_foreach(json_at(list, "resources"), i, each)
    {
        const char *plural = json_str_or_empty(each, "name");
        mem_auto char *resource = mem_printf("%s%s%s", plural, *group ? "." : "", group),
                      *status = mem_printf("%s/status", plural);
        const json_t *verbs = json_at(each, "verbs");
        if (!has(verbs, NULL, "list") || !has(verbs, NULL, "create") || !import_reads(resource) ||
            json_at(im->source, resource))
            continue;
        json_t *all = json_array_ensure(im->source, resource);
        json_object_set_new(im->resources, resource,
                            json_pack("{ss ss sb}", "path", path, "plural", plural, "status",
                                      has(json_at(list, "resources"), "name", status)));
        if (import_list(im, &im->options->from, resource, all, err))
            return err->code;
        json_array_foreach(all, k, object)
        {
            json_set_str(object, "apiVersion", version);
            json_set_str(object, "kind", json_str_or_empty(each, "kind"));
        }
    }
    return 0;
}

int import_read(struct import *im, struct err *err)
{
    json_auto_t *groups = NULL;
    const json_t *group, *version;
    size_t i, k;
    int rc = read_version(im, "", "v1", err) ?: get(im, "/apis", &groups, err);
    json_array_foreach(json_at(groups, "groups"), i, group)
    {
        const char *name = json_str_or_empty(group, "name");
        if (strstr(name, "metrics.k8s.io")) /* keeps nothing, and is often down */
            continue;
        rc = rc ?: read_version(im, name, json_str_or_empty(group, "preferredVersion", "groupVersion"), err);
        json_array_foreach(json_at(group, "versions"), k, version) rc =
            rc ?: read_version(im, name, json_str_or_empty(version, "groupVersion"), err);
    }
    return rc;
}
