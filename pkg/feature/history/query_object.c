/* One object at a moment. See query.h. */
#include "history/query.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "history/history_internal.h"
#include "history/resource.h"

static int fail_absent(struct history *history, const char *object, int64_t time_us, struct err *err)
{
    char when[TIMEFMT_MAX];
    struct history_start start;
    if (!history_start(history, &start, err) && time_us < start.time_us)
        return history_fail_too_old(history, "further back", err);
    timefmt_seconds(when, time_us / 1000000);
    return err_set(err, ERR_NOT_FOUND, "%s did not exist at %s", object, when);
}

int history_query_object(struct history *history, const struct history_query *query, struct buf *out,
                         struct err *err)
{
    struct history_resource resource;
    int rc = history_resource_find(history, query->resource, query->time_us, &resource, err);
    if (rc)
        return rc;
    const struct resource_key key = {resource.group, resource.plural,
                                     resource.namespaced ? query->namespace : "", query->name};
    if (!*key.name || (resource.namespaced && !*key.namespace))
        return err_set(err, ERR_BAD_REQUEST, "specify the name and the namespace of the object");
    mem_auto char *object = mem_printf("%s%s%s \"%s\"%s%s", key.resource, *key.group ? "." : "", key.group,
                                       key.name, *key.namespace ? " in namespace " : "", key.namespace);
    if (!history_has_rights(history, query->user, &key))
        return err_set(
            err, ERR_FORBIDDEN,
            "the history of %s is forbidden: user \"%s\" needs permission to get it, and to list or watch it",
            object, query->user->name);
    /* The message is the same whether or not there was an earlier namespace. */
    if (history_rv_at(history, query->time_us) < history_rights_begin(history, query->user, &key))
        return err_set(err, ERR_FORBIDDEN,
                       "that time is before the known history of the present namespace %s; to read further "
                       "back, you need permission to read %s in all namespaces",
                       history_namespace_of(&key), key.resource);
    json_auto_t *value = NULL;
    rc = history_object_at(history, &key, query->time_us, &value, err);
    if (rc || !value)
        return rc ?: fail_absent(history, object, query->time_us, err);
    json_dump_buf(out, value);
    return 0;
}
