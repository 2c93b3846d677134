/*
 * Where the verbs differ for custom resources, which are stored in one version and requested in any. See
 * context/custom.h.
 */
#include "request/verbs.h"

#include "base/mem.h"
#include "context/custom.h"
#include "context/object_bytes.h"
#include "object/selector/selector.h"
#include "watch/list.h"

/* ---- reads that wait for a webhook ---- */

static void on_shown(void *arg, const struct err *err)
{
    struct api_call *call = arg;
    call->err = *err;
    if (err->code)
        call_reply_error(call);
    else
        call_reply_text(call, 200, &call->text);
}

void custom_answer(struct api_call *call, struct buf *text)
{
    call->text = *text;
    *text = (struct buf)BUF_INIT;
    call_snapshot_end(call);
    custom_show_all(call->server, call->kind->custom, &call->text, 1, call->request, on_shown, call);
}

/* A page is read and converted before any of it is sent: then a failure is an error, not a list that breaks
 * off. */
struct page {
    struct api_call *call;
    struct api_list *list;
    struct selector *fields; /* for converted objects; NULL: the list has selected */
    struct buf *texts;
    size_t count;
};

static bool is_selected(const struct selector *fields, const struct buf *text)
{
    json_auto_t *object = fields ? json_parse_stored(buf_str(text), text->len, NULL) : NULL;
    return !fields || selector_matches_fields(fields, object);
}

static void on_page_shown(void *arg, const struct err *err)
{
    mem_auto struct page *page = arg;
    size_t kept = 0;
    for (size_t i = 0; i < page->count; i++) {
        if (!err->code && is_selected(page->fields, &page->texts[i]))
            page->texts[kept++] = page->texts[i];
        else
            buf_free(&page->texts[i]);
    }
    selector_free(page->fields);
    list_refill(page->list, page->texts, kept);
    if (!err->code) {
        call_reply_stream(page->call, page->list, NULL);
        return;
    }
    api_list_free(page->list);
    on_shown(page->call, err);
}

static int open_page(struct api_call *call, struct page *page)
{
    const char *selector = call->request->field_selector;
    if (!custom_selects_shown(call))
        return list_open(call, &page->list);
    int rc = selector_parse_fields(&page->fields, selector, call->kind, &call->err);
    if (rc)
        return rc;
    call->request->field_selector = "metadata.name!="; /* all, but it is not told how many remain */
    rc = list_open(call, &page->list);
    call->request->field_selector = selector;
    if (rc)
        selector_free(page->fields);
    return rc;
}

int custom_list(struct api_call *call)
{
    struct page page = {.call = call};
    buf_auto struct buf text = BUF_INIT;
    int rc = open_page(call, &page);
    if (rc)
        return rc;
    while (api_list_next(page.list, &text)) {
        page.texts = mem_reallocarray(page.texts, page.count + 1, sizeof(*page.texts));
        page.texts[page.count++] = text;
        text = (struct buf)BUF_INIT;
    }
    custom_show_all(call->server, call->kind->custom, page.texts, page.count, call->request, on_page_shown,
                    mem_dup(&page, sizeof(page)));
    return 0;
}

/* ---- writes ---- */

/* What a later read will give: the storage version may lack fields, or have defaults of its own. */
static int answer_from(struct api_call *call, const json_t *stored, json_t **reply)
{
    *reply = json_deep_copy(stored);
    json_auto_t *one = json_pack("[O]", *reply);
    int rc = custom_convert_all(call, call->kind->custom, one);
    if (call->dry_run && call->live)
        json_set_str(json_object_get(*reply, "metadata"), "resourceVersion",
                     json_str_or_empty(call->live, "metadata", "resourceVersion"));
    return rc;
}

int custom_commit(struct api_call *call, const struct call_write *plan)
{
    if (!plan->object || custom_is_left_as_stored(call))
        return commit_stored(call, plan);
    struct crd_version *storage = call->kind->custom->crd->storage;
    bool other = storage != call->kind->custom;
    json_auto_t *stored = other ? json_deep_copy(plan->object) : json_incref(plan->object);
    struct call_write write = *plan;
    write.object = stored;
    int rc = custom_convert(call, storage, stored);
    if (!rc && other && !write.reply)
        rc = answer_from(call, stored, &write.reply);
    if (rc) {
        json_decref(write.reply);
        return rc;
    }
    /* The transaction's intent tells what changed of the stored object. */
    if (call->live && (other || call->live_outdated)) {
        json_decref(call->live);
        call->live = object_parse_shown(call->server, &call->live_state);
    }
    return commit_stored(call, &write);
}
