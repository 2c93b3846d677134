/*
 * List responses. A small list is sent in one piece; a large one is generated on another thread while it is
 * sent (http_pump.c), so it delays nobody and its memory is bounded. The list renews its snapshot
 * (watch/list.c), so a slow client holds none open.
 *
 * In protobuf the total length of the items precedes the first, so they are measured first (http_measure.h).
 * Those that could not be buffered meanwhile are read again to be sent.
 */
#include "http/http_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "codec/json_indent.h"
#include "http/http_gzip.h"
#include "http/http_share.h"
#include "http/resource/http_measure.h"
#include "object/encoding/protobuf_memo.h"

#include <string.h>
#include <sys/param.h>

#define FIRST_LOOK (64 * 1024)       /* at so many bytes of objects, on the connection's thread */
#define LATER_LOOK (4 * 1024 * 1024) /* and then it is asked whether the client is there */

struct http_list {
    struct api_http *http;
    char *user;
    struct api_list *list;
    struct represent represent;
    char *include_object; /* of represent, which outlives the request */
    struct represent_list writer;
    struct buf item;
    struct buf text; /* not laid out yet, of a list that shall be */
    struct buf pending;
    size_t sent; /* of pending */
    bool pretty;
    struct json_indent indent;
    bool finished;
    const atomic_bool *left; /* the client has; NULL on the connection's thread, which does not wait */

    bool measured, again;      /* again: the items behind the kept ones are read twice */
    struct http_measure *kept; /* NULL: nothing is, or no more */
    struct protobuf_memo memo; /* of those that are read again */
    size_t owed;               /* bytes of items that the head has told of, and that are not written yet */
};

enum step { STEP_ITEM, STEP_END, STEP_PAUSE };

static enum step next(struct http_list *list, struct buf *item)
{
    while (!api_list_next(list->list, item)) {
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

static void put_measured_head(struct http_list *list, size_t rest_len)
{
    buf_auto struct buf first = list->pending;
    struct represent_list_end end = end_of(list);
    list->pending = (struct buf)BUF_INIT;
    represent_list_measured_head(&list->pending, &list->represent, &end, first.len + rest_len);
    buf_append(&list->pending, first.data, first.len);
    list->owed = rest_len;
    list->measured = true;
}

/* On the connection's thread. False: paused. */
static bool measure_first(struct http_list *list)
{
    enum step step;
    while ((step = next(list, &list->item)) == STEP_ITEM)
        put_item(list, &list->pending);
    if (step == STEP_PAUSE)
        return false;
    put_measured_head(list, 0);
    put_tail(list, &list->pending);
    return true;
}

static bool next_item(void *list, struct buf *item)
{
    return next(list, item) == STEP_ITEM;
}

/* False: the client has left. */
static bool measure_rest(struct http_list *list)
{
    const struct http_measure_source source = {list->http, list->user, &list->represent,
                                               list->list, next_item,  list};
    size_t len;
    list->kept = http_measure_rest(&source, &len, &list->again);
    if (api_list_paused(list->list))
        return false;
    put_measured_head(list, len);
    if (list->again) {
        api_list_return(list->list);
        list->writer.memo = &list->memo;
    }
    return true;
}

/* What is kept follows what is pending. 0: it is all sent. */
static size_t read_kept(struct http_list *list, char *out, size_t max)
{
    size_t n = http_measure_read(list->kept, out, max);
    list->owed -= n;
    if (n)
        return n;
    if (list->again) { /* which may take long */
        http_measure_free(list->kept);
        list->kept = NULL;
    } else if (!list->finished) {
        put_tail(list, &list->pending);
    }
    return 0;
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
        enum step step = next(list, &list->item);
        size_t before = out->len;
        if (step == STEP_PAUSE)
            return false;
        if (step == STEP_ITEM)
            put_item(list, out);
        if (list->measured)
            list->owed -= out->len - before;
        if (step == STEP_END)
            put_tail(list, out);
        if (list->pretty)
            lay_out(list);
    }
    return true;
}

static bool advance(struct http_list *list, size_t want)
{
    if (represent_list_measured(&list->represent) && !list->measured)
        return list->left ? measure_rest(list) : measure_first(list);
    return list->kept || fill(list, want);
}

static bool has_kept(void *cls)
{
    const struct http_list *list = cls;
    return list->kept && list->measured && list->sent == list->pending.len &&
           http_measure_has_more(list->kept);
}

static ssize_t read_block(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_list *list = cls;
    (void)position;
    size_t n =
        list->kept && list->measured && list->sent == list->pending.len ? read_kept(list, out, max) : 0;
    if (n)
        return (ssize_t)n;
    /* Only where something is to follow, and less is moved than was sent. */
    if (!list->finished && list->sent > list->pending.len / 2) {
        buf_consume(&list->pending, list->sent);
        list->sent = 0;
    }
    if (!advance(list, MIN(max, HTTP_BLOCK_SIZE))) /* so `pending` stays small, and in the cache */
        return MHD_CONTENT_READER_END_WITH_ERROR;
    if (list->measured && list->finished && list->owed) {
        log_warn("http", "a list changed while it was sent"); /* its length has gone out already */
        return MHD_CONTENT_READER_END_WITH_ERROR;
    }
    n = list->pending.len - list->sent;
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
    http_measure_free(list->kept);
    api_list_free(list->list);
    protobuf_memo_free(&list->memo);
    buf_free(&list->item);
    buf_free(&list->text);
    buf_free(&list->pending);
    free(list->include_object);
    free(list->user);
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
    if (http_share_hold(request, HTTP_POOL_LISTS, 1)) {
        list_free(list);
        return http_reply_err(request);
    }
    list->user = mem_strdup(request->who->name);
    const struct http_gzip_source source = {read_block, list_free, list};
    size_t made = represent_list_measured(&list->represent) ? 0 : list->pending.len;
    return http_pump_reply(request, status, type, &source, made, has_kept, &list->left);
}
