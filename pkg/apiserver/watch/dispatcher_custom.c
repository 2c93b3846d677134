/*
 * A client's watch of custom resources: converts the events of stored objects to the client's version
 * (context/custom.h). Selectable fields are those of that version, so they are matched here. See
 * dispatcher_internal.h.
 */
#include "watch/dispatcher_internal.h"

#include "base/mem.h"
#include "context/custom.h"
#include "context/object_bytes.h"
#include "object/selector/selector.h"

#include <string.h>

enum { NOW, BEFORE };
enum asking { NOT_ASKED, ASKED, ANSWERED };

struct dispatcher_custom {
    struct kinds *kinds; /* that are followed, from the first read on */
    struct kinds_follower follower;
    struct selector *fields; /* NULL: the watch has selected already */
    const char *type;        /* of the event at hand */
    struct buf texts[2];     /* its object; the one before, where that is needed */
    size_t count;

    /* While the webhook is asked, the texts are its answerer's, who frees all if the watch has ended. */
    pthread_mutex_t lock;
    enum asking asking;
    struct api_watch *watch; /* NULL: it has ended */
    bool failed;             /* texts[NOW] is a Status */
};

void dispatcher_custom_begin(struct api_call *call, struct api_watch *watch)
{
    watch->custom = mem_zalloc(sizeof(*watch->custom));
    watch->custom->watch = watch;
    pthread_mutex_init(&watch->custom->lock, NULL);
    if (!custom_selects_shown(call))
        return;
    watch->custom->fields = watch->fields;
    selector_parse_fields(&watch->fields, "", call->kind, NULL);
}

static void drop_texts(struct dispatcher_custom *custom)
{
    buf_free(&custom->texts[NOW]);
    buf_free(&custom->texts[BEFORE]);
    custom->count = 0;
}

static void custom_free(struct dispatcher_custom *custom)
{
    drop_texts(custom);
    selector_free(custom->fields);
    pthread_mutex_destroy(&custom->lock);
    free(custom);
}

void dispatcher_custom_end(struct api_watch *watch)
{
    struct dispatcher_custom *custom = watch->custom;
    if (!custom)
        return;
    if (custom->kinds)
        kinds_leave(custom->kinds, &custom->follower);
    pthread_mutex_lock(&custom->lock);
    bool asked = custom->asking == ASKED;
    custom->watch = NULL;
    pthread_mutex_unlock(&custom->lock);
    if (!asked)
        custom_free(custom);
}

static void on_shown(void *arg, const struct err *err)
{
    struct dispatcher_custom *custom = arg;
    custom->failed = err->code != 0;
    if (custom->failed) {
        buf_clear(&custom->texts[NOW]);
        api_status_text(&custom->texts[NOW], err_http_status(err->code), err->message, NULL);
    }
    pthread_mutex_lock(&custom->lock);
    const struct api_watch *watch = custom->watch;
    custom->asking = ANSWERED;
    if (watch && watch->wake)
        watch->wake(watch->wake_arg);
    pthread_mutex_unlock(&custom->lock);
    if (!watch)
        custom_free(custom);
}

static void take_event(struct api_watch *watch, const struct api_watch_event *event)
{
    struct dispatcher_custom *custom = watch->custom;
    const struct dispatcher_event *change = watch->current;
    custom->type = event->type;
    buf_append(&custom->texts[custom->count++], event->json, event->json_len);
    if (!custom->fields || !strcmp(event->type, "ADDED") || !change || !change->has_old)
        return;
    buf_append(&custom->texts[custom->count++], change->old.data, change->old.len);
    if (change->old_rv_offset)
        object_splice(&custom->texts[BEFORE], change->old_rv_offset, change->rv);
}

static bool matches(const struct dispatcher_custom *custom, size_t which)
{
    if (!custom->fields)
        return true;
    json_auto_t *object = json_parse_stored(custom->texts[which].data, custom->texts[which].len, NULL);
    return selector_matches_fields(custom->fields, object);
}

/* An object that begins to match is new to the watch, and one that ends to is gone. */
static bool give_selected(const struct dispatcher_custom *custom, struct api_watch_event *out)
{
    bool gone = !strcmp(custom->type, "DELETED");
    bool now = !gone && matches(custom, NOW);
    bool before = strcmp(custom->type, "ADDED") != 0 && matches(custom, custom->count - 1);
    const struct buf *text = &custom->texts[now || gone ? NOW : BEFORE];
    *out = (struct api_watch_event){.type = !now     ? "DELETED"
                                            : before ? "MODIFIED"
                                                     : "ADDED",
                                    .json = buf_str(text),
                                    .json_len = text->len};
    return now || before;
}

static bool give_shown(struct api_watch *watch, struct api_watch_event *out)
{
    struct dispatcher_custom *custom = watch->custom;
    custom->asking = NOT_ASKED;
    watch->ended = custom->failed;
    if (custom->failed)
        *out = (struct api_watch_event){
            .type = "ERROR", .json = custom->texts[NOW].data, .json_len = custom->texts[NOW].len};
    else
        watch->paused =
            !give_selected(custom, out); /* others have their turn between two that are left out */
    return !watch->paused;
}

static bool next_shown(struct api_watch *watch, struct api_watch_event *out)
{
    struct dispatcher_custom *custom = watch->custom;
    struct crd_version *to = watch->kind->custom;
    pthread_mutex_lock(&custom->lock);
    enum asking asking = custom->asking;
    pthread_mutex_unlock(&custom->lock);
    if (asking != NOT_ASKED)
        return asking == ANSWERED && give_shown(watch, out);
    drop_texts(custom);
    bool retired = atomic_load(&to->crd->retired); /* asked first: what happened before that is told */
    if (!dispatcher_watch_next(watch, out)) {
        watch->ended |= retired && !watch->paused;
        return false;
    }
    if (!strcmp(out->type, "BOOKMARK") || !strcmp(out->type, "ERROR"))
        return true;
    take_event(watch, out);
    if (custom_show(to, &custom->texts[NOW]) &&
        (custom->count == 1 || custom_show(to, &custom->texts[BEFORE])))
        return give_shown(watch, out);
    custom->asking = ASKED;
    custom_show_all(watch->hub->server, to, custom->texts, custom->count, NULL, on_shown, custom);
    return false;
}

static void on_other_kinds(void *arg)
{
    const struct api_watch *watch = arg;
    if (atomic_load(&watch->kind->custom->crd->retired))
        watch->wake(watch->wake_arg);
}

bool dispatcher_custom_next(struct api_watch *watch, struct api_watch_event *out)
{
    struct dispatcher_custom *custom = watch->custom;
    if (!custom->kinds && watch->wake && watch->hub) {
        custom->kinds = watch->hub->server->kinds;
        custom->follower = (struct kinds_follower){.fn = on_other_kinds, .arg = watch};
        kinds_follow(custom->kinds, &custom->follower);
    }
    while (!next_shown(watch, out))
        if (watch->bounded || !watch->paused)
            return false;
    return true;
}
