/* See renewed.h. */
#include "context/renewed.h"

#include "base/clock.h"
#include "context/rv.h"

void renewed_apply(const struct schema_kind *kind, const struct renewal *renewal, json_t *object)
{
    char digits[RV_TEXT_MAX];
    rv_format(digits, renewal->rv);
    json_set_str(json_object_ensure(object, "metadata"), "resourceVersion", digits);
    kind_rules(kind)->renewal->set(object, renewal->time_us);
}

uint64_t renewed_show(struct api_server *server, const struct schema_kind *kind, json_t *object)
{
    uint64_t base;
    if (!rv_parse(json_str_or_empty(object, "metadata", "resourceVersion"), &base))
        return 0;
    pthread_mutex_lock(&server->renewed->lock);
    struct renewal shown = renewal_shown(&server->renewed->table, base);
    pthread_mutex_unlock(&server->renewed->lock);
    if (shown.rv == base)
        return 0;
    renewed_apply(kind, &shown, object);
    return shown.rv;
}

void renewed_show_text(struct api_server *server, const struct schema_kind *kind, struct buf *text)
{
    pthread_mutex_lock(&server->renewed->lock);
    bool any = server->renewed->table.newest > 0;
    pthread_mutex_unlock(&server->renewed->lock);
    json_auto_t *object = any ? json_parse_stored(buf_str(text), text->len, NULL) : NULL;
    if (!object || !renewed_show(server, kind, object))
        return;
    buf_clear(text);
    object_write(text, object, false, NULL);
}

void renewed_live(struct api_call *call)
{
    if (!renewed_kind(call->kind))
        return;
    uint64_t rv = renewed_show(call->server, call->kind, call->live);
    call->renewal.base = call->live_state.rv;
    if (!rv)
        return;
    call->live_state.rv = rv;
    call->live_outdated = call->request->commit_final; /* only what is written becomes final */
}

int renewed_check_read(struct api_call *call)
{
    const struct api_request *request = call->request;
    if (!renewed_kind(call->kind) || request->in_process)
        return 0;
    struct api_renewed *renewed = call->server->renewed;
    pthread_mutex_lock(&renewed->lock);
    bool withheld = renewal_withholds(&renewed->table, request->namespace, request->name, clock_mono_us());
    pthread_mutex_unlock(&renewed->lock);
    if (!withheld)
        return 0;
    call->retry_after_s = 1;
    return err_set(&call->err, ERR_TOO_MANY, "this node may have missed renewals, please try again later");
}

uint64_t renewed_version(struct api_server *server, const struct schema_kind *kind, uint64_t base)
{
    if (!renewed_kind(kind))
        return base;
    pthread_mutex_lock(&server->renewed->lock);
    uint64_t rv = renewal_shown(&server->renewed->table, base).rv;
    pthread_mutex_unlock(&server->renewed->lock);
    return rv;
}

struct renewal_gap renewed_gap(struct api_server *server, const struct schema_kind *kind, uint64_t rv)
{
    if (!renewed_kind(kind))
        return (struct renewal_gap){rv, rv};
    pthread_mutex_lock(&server->renewed->lock);
    struct renewal_gap gap = renewal_gap_at(&server->renewed->table, rv);
    pthread_mutex_unlock(&server->renewed->lock);
    return gap;
}

bool renewed_since(struct api_server *server, const struct schema_kind *kind, uint64_t rv)
{
    if (!renewed_kind(kind))
        return false;
    pthread_mutex_lock(&server->renewed->lock);
    bool later = server->renewed->table.newest > rv;
    pthread_mutex_unlock(&server->renewed->lock);
    return later;
}
