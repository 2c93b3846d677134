/*
 * Lists. A small one is answered whole; a large one is made on another thread while it is sent (http_pump.c),
 * so it holds up nobody, and the memory it takes has a bound. The list renews its snapshot (watch/list.c), so
 * a slow client holds none open.
 *
 * In protobuf the length of all items comes before the first. So they are kept until the last is there, in
 * memory that all such lists share. What finds no room is only measured, and read once more to be sent.
 */
#include "http/http_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "codec/json_indent.h"
#include "http/http_gzip.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define FIRST_LOOK (64 * 1024)          /* at so many bytes of objects, on the connection's thread */
#define LATER_LOOK (4 * 1024 * 1024)    /* and then it is asked whether the client is there */
#define KEPT_STEP ((size_t)1024 * 1024) /* each list may keep so much, and takes more in such steps */

struct http_list {
    struct api_http *http;
    struct api_list *list;
    struct represent represent;
    char *include_object; /* of represent, which outlives the request */
    struct represent_list writer;
    struct buf item;
    struct buf text; /* not laid out yet, of a list that shall be; or only measured */
    struct buf pending;
    size_t sent; /* of pending */
    bool pretty;
    struct json_indent indent;
    bool finished;
    const atomic_bool *left; /* the client has; NULL on the connection's thread, which does not wait */

    bool measured, again; /* again: the items behind the kept ones are read twice */
    size_t items_len;     /* of all, and then of those that are not written yet */
    size_t taken;         /* of http->kept */
};

enum step { STEP_ITEM, STEP_END, STEP_PAUSE };

static enum step next(struct http_list *list)
{
    while (!api_list_next(list->list, &list->item)) {
        if (!api_list_paused(list->list))
            return STEP_END;
        if (!list->left || atomic_load(list->left))
            return STEP_PAUSE;
        api_list_allow(list->list, LATER_LOOK);
    }
    return STEP_ITEM;
}

static struct represent_list_end end_of(const struct http_list *list)
{
    return (struct represent_list_end){.rv = api_list_rv(list->list),
                                       .continue_token = api_list_continue(list->list),
                                       .remaining = api_list_remaining(list->list)};
}

static void put_item(struct http_list *list, struct buf *out)
{
    represent_list_item(out, &list->writer, list->item.data, list->item.len);
}

static void put_tail(struct http_list *list, struct buf *out)
{
    struct represent_list_end end = end_of(list);
    represent_list_tail(out, &list->writer, &end);
    list->finished = true;
}

/* Pages that are asked for together cost half of those that are touched one by one. Where the kernel does not
 * know that way, they come by the other. */
static void provide_step(struct buf *pending)
{
    buf_reserve(pending, KEPT_STEP);
    char *next = pending->data + pending->len;
    madvise(next - (uintptr_t)next % (uintptr_t)getpagesize(), KEPT_STEP, MADV_POPULATE_WRITE);
}

static bool may_keep(struct http_list *list)
{
    for (; list->pending.len > KEPT_STEP + list->taken; list->taken += KEPT_STEP) {
        if (atomic_fetch_add(&list->http->kept, KEPT_STEP) >= HTTP_KEPT_MAX) {
            atomic_fetch_sub(&list->http->kept, KEPT_STEP);
            return false;
        }
        provide_step(&list->pending);
    }
    return true;
}

static void put_measured_head(struct http_list *list)
{
    buf_auto struct buf head = BUF_INIT;
    struct represent_list_end end = end_of(list);
    size_t kept = list->pending.len;
    represent_list_measured_head(&head, &list->represent, &end, list->items_len);
    buf_append(&list->pending, head.data, head.len);
    memmove(list->pending.data + head.len, list->pending.data, kept);
    memcpy(list->pending.data, head.data, head.len);
    list->items_len -= kept;
}

/* Reads the list to its end and writes the head, with the kept items behind it. False: paused. */
static bool measure(struct http_list *list)
{
    enum step step;
    while ((step = next(list)) == STEP_ITEM) {
        struct buf *out = list->again ? &list->text : &list->pending;
        size_t before = out->len;
        put_item(list, out);
        list->items_len += out->len - before;
        buf_clear(&list->text);
        if (!list->again && !may_keep(list))
            list->again = api_list_mark(list->list);
    }
    if (step == STEP_PAUSE)
        return false;
    put_measured_head(list);
    if (list->again)
        api_list_return(list->list);
    else
        put_tail(list, &list->pending);
    list->measured = true;
    return true;
}

static void lay_out(struct http_list *list)
{
    json_indent_put(&list->pending, &list->indent, list->text.data, list->text.len);
    buf_clear(&list->text);
}

/* Writes until `pending` holds at least `want` bytes or the list is at its end. False: paused before. */
static bool fill(struct http_list *list, size_t want)
{
    struct buf *out = list->pretty ? &list->text : &list->pending;
    while (!list->finished && list->pending.len - list->sent < want) {
        enum step step = next(list);
        size_t before = out->len;
        if (step == STEP_PAUSE)
            return false;
        if (step == STEP_ITEM)
            put_item(list, out);
        if (list->measured)
            list->items_len -= out->len - before;
        if (step == STEP_END)
            put_tail(list, out);
        if (list->pretty)
            lay_out(list);
    }
    return true;
}

static bool advance(struct http_list *list, size_t want)
{
    if (represent_list_measured(&list->represent) && !list->measured && !measure(list))
        return false;
    return fill(list, want);
}

static ssize_t read_block(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_list *list = cls;
    (void)position;
    /* Only where something is to follow, and less is moved than was sent. */
    if (!list->finished && list->sent > list->pending.len / 2) {
        buf_consume(&list->pending, list->sent);
        list->sent = 0;
    }
    if (!advance(list, max))
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (list->measured && list->finished && list->items_len) {
        log_warn("http", "a list changed while it was sent"); /* its length has gone out already */
        return MHD_CONTENT_READER_END_WITH_ERROR;
    }
    size_t n = list->pending.len - list->sent;
    if (n == 0)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (n > max)
        n = max;
    memcpy(out, list->pending.data + list->sent, n);
    list->sent += n;
    return (ssize_t)n;
}

static void list_free(void *cls)
{
    struct http_list *list = cls;
    atomic_fetch_sub(&list->http->kept, list->taken);
    api_list_free(list->list);
    buf_free(&list->item);
    buf_free(&list->text);
    buf_free(&list->pending);
    free(list->include_object);
    free(list);
}

static struct http_list *list_new(struct http_request *request, struct api_response *response)
{
    struct http_list *list = mem_zalloc(sizeof(*list));
    list->http = request->http;
    list->list = response->list;
    response->list = NULL;
    list->represent = request->represent;
    list->include_object = mem_strdup(request->represent.include_object);
    list->represent.include_object = list->include_object;
    list->pretty = request->query.pretty && list->represent.form.media == NEGOTIATE_JSON;
    request->query.pretty = false; /* the list does it itself, piece by piece */
    represent_list_head(list->pretty ? &list->text : &list->pending, &list->writer, &list->represent);
    return list;
}

enum MHD_Result http_list_reply(struct http_request *request, struct api_response *response)
{
    int status = response->status;
    struct http_list *list = list_new(request, response);
    const char *type = represent_content_type(&list->represent);
    api_list_allow(list->list, FIRST_LOOK);
    if (advance(list, HTTP_BLOCK_SIZE) && list->finished) {
        enum MHD_Result queued = http_reply(request, status, type, &list->pending);
        list_free(list);
        return queued;
    }
    const struct http_gzip_source source = {read_block, list_free, list};
    return http_pump_reply(request, status, type, &source, &list->left);
}
