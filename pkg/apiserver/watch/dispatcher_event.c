/* Watch events: the text of a change gets its resourceVersion and is decrypted once for all watchers. */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"
#include "codec/json_lean.h"

#define KEPT_TEXT_MAX ((size_t)256 << 10) /* the value of a longer text is kept only while it is borrowed */

struct dispatcher_event *dispatcher_event_new(struct api_server *server, const struct state_change *change,
                                              bool with_old)
{
    size_t namespace_size = strlen(change->object.key.namespace) + 1;
    size_t name_size = strlen(change->object.key.name) + 1;
    struct dispatcher_event *event = mem_alloc(sizeof(*event) + namespace_size + name_size);
    *event = (struct dispatcher_event){0};
    atomic_init(&event->references, 1);
    pthread_mutex_init(&event->lock, NULL);
    event->type = change->type;
    event->rv = change->object.rv;
    event->namespace = memcpy(event + 1, change->object.key.namespace, namespace_size);
    event->name = memcpy((char *)(event + 1) + namespace_size, change->object.key.name, name_size);
    object_show(server, &change->object, &event->text);
    event->stale = event->text.len > KEPT_TEXT_MAX;
    if (with_old && change->has_old) {
        event->has_old = true;
        event->old_rv_offset = object_show(server, &change->old, &event->old) ? change->old.rv_offset : 0;
    }
    return event;
}

struct dispatcher_event *dispatcher_event_retain(struct dispatcher_event *event)
{
    atomic_fetch_add_explicit(&event->references, 1, memory_order_relaxed);
    return event;
}

void dispatcher_event_release(struct dispatcher_event *event)
{
    if (!event || atomic_fetch_sub_explicit(&event->references, 1, memory_order_acq_rel) > 1)
        return;
    pthread_mutex_destroy(&event->lock);
    json_decref(event->value);
    json_decref(event->old_value);
    buf_free(&event->text);
    buf_free(&event->old);
    free(event);
}

static const json_t *borrow(struct dispatcher_event *event, json_t **value, const struct buf *text,
                            json_t *(*parse)(const void *text, size_t len))
{
    pthread_mutex_lock(&event->lock);
    if (!*value)
        *value = parse(buf_str(text), text->len);
    event->borrowers++;
    const json_t *borrowed = *value;
    pthread_mutex_unlock(&event->lock);
    return borrowed;
}

const json_t *dispatcher_event_value(struct dispatcher_event *event)
{
    return borrow(event, &event->value, &event->text, json_parse_lean);
}

/* Only selectors look at it, and they name no lists. */
const json_t *dispatcher_event_old_value(struct dispatcher_event *event)
{
    return borrow(event, &event->old_value, &event->old, json_parse_outline);
}

/* event->lock is held. */
static void drop_values(struct dispatcher_event *event)
{
    if (!event->stale || event->borrowers > 0)
        return;
    json_decref(event->value);
    json_decref(event->old_value);
    event->value = event->old_value = NULL;
}

void dispatcher_event_return(struct dispatcher_event *event)
{
    pthread_mutex_lock(&event->lock);
    event->borrowers--;
    drop_values(event);
    pthread_mutex_unlock(&event->lock);
}

void dispatcher_event_forget(struct dispatcher_event *event)
{
    pthread_mutex_lock(&event->lock);
    event->stale = true;
    drop_values(event);
    pthread_mutex_unlock(&event->lock);
}

size_t dispatcher_event_size(const struct dispatcher_event *event)
{
    return sizeof(*event) + event->text.cap + event->old.cap;
}
