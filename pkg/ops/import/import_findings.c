/* The findings (findings.h) of an import: its report has them all, and the cluster gets their Events. */
#include "import/import_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/url.h"
#include "client/event_once.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

json_t *import_future_objects(void *import, const char *resource)
{
    struct import *im = import;
    json_t *all = json_array(), *object;
    struct err err;
    size_t i;
    if (json_at(im->resources, resource) && import_list(im, &im->options->to, resource, all, &err))
        json_array_clear(all); /* so that more is reported, not less */
    json_array_foreach(json_at(im->source, resource), i, object)
    {
        if (!import_leaves(resource, object, im->source))
            json_array_append(all, object);
    }
    return all;
}

void import_find(struct import *im, const struct item *item, const char *word)
{
    findings_auto struct findings found = findings_of(item->resource, item->object, &im->cluster);
    for (size_t i = 0; i < json_array_size(found.messages); i++)
        import_tell(im, word, item, json_or_empty_(json_array_get(found.messages, i)));
    if (json_array_size(found.events))
        json_array_append_new(im->events,
                              json_pack("{sO sO}", "object", item->object, "messages", found.events));
}

/* With the uid that the object has here, the Event is the one that the nodes would record. */
static void record(struct import *im, const json_t *object, const char *message)
{
    json_auto_t *here =
        json_pack("{s{ss ss ss}}", "metadata", "name", kube_name(object), "namespace", kube_namespace(object),
                  "uid", json_str_or_empty(im->uids, kube_uid(object)));
    struct event_once about = {FINDINGS_COMPONENT, FINDINGS_REASON, json_str_or_empty(object, "apiVersion"),
                               json_str_or_empty(object, "kind"), here};
    json_auto_t *event = event_once_new(&about, message, clock_wall_us());
    buf_auto struct buf path = BUF_INIT;
    struct err err;
    buf_puts(&path, "/api/v1/namespaces/");
    url_put_encoded(&path, kube_namespace(event));
    buf_puts(&path, "/events");
    import_ask(&im->options->to, "POST", path.data, event, NULL, &err); /* the report has it in any case */
}

void import_record_events(struct import *im)
{
    const json_t *each, *message;
    size_t i, k;
    json_array_foreach(im->events, i, each)
    {
        json_array_foreach(json_at(each, "messages"), k, message)
            record(im, json_at(each, "object"), json_or_empty_(message));
    }
}
