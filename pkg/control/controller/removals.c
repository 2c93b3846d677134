/* See removals.h. */
#include "controller/removals.h"

#include "base/mem.h"
#include "client/kube.h"

void removals_begin(struct removals *r, struct client *client)
{
    *r = (struct removals){.client = client, .held = json_array()};
}

static void flush(struct removals *r)
{
    client_do_all(r->client, r->calls, r->count);
    for (size_t i = 0; i < r->count; i++) {
        const struct err *err = &r->calls[i].err;
        if (err->code && err->code != ERR_NOT_FOUND && err->code != ERR_CONFLICT && !r->err.code)
            r->err = *err;
    }
    json_array_clear(r->held);
    r->count = 0;
}

void removals_add(struct removals *r, const struct client_resource *resource, json_t *object,
                  const char *policy)
{
    json_t *options =
        json_pack("{ss s{ss}}", "propagationPolicy", policy, "preconditions", "uid", kube_uid(object));
    json_array_append(r->held, object);
    json_array_append_new(r->held, options);
    if (!r->calls)
        r->calls = mem_calloc(REMOVALS_MAX, sizeof(*r->calls));
    const char *namespace = kube_namespace(object);
    r->calls[r->count++] = (struct client_call){.no_out = true,
                                                .request = {.verb = CLIENT_DELETE,
                                                            .resource = *resource,
                                                            .namespace = *namespace ? namespace : NULL,
                                                            .name = kube_name(object),
                                                            .body = options}};
    if (r->count == REMOVALS_MAX)
        flush(r);
}

int removals_end(struct removals *r, struct err *err)
{
    if (r->count)
        flush(r);
    free(r->calls);
    json_decref(r->held);
    return r->err.code ? err_set(err, r->err.code, "%s", r->err.message) : 0;
}
