/*
 * Lists: iterates in key order over the objects of one consistent state.
 *
 * A snapshot keeps the store from reusing pages, so none is held for long. A reader that is slower than
 * LIST_HOLD_US, like a continued page of a list, goes on in the newest snapshot with the changes since the
 * list's position undone (list_past.h). So a list shows one state, whatever its size and its reader's speed.
 */
#include "context/call.h"
#include "context/custom.h"
#include "context/renewed.h"
#include "context/rv.h"
#include "watch/dispatcher_internal.h"
#include "watch/incarnation.h"
#include "watch/list_count.h"
#include "watch/list_index.h"
#include "watch/list_past.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/mem.h"
#include "object/selector/selector.h"
#include "watch/list.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>

#define LIST_HOLD_US (5 * 1000 * 1000)
#define TOKEN_GOOD_S 300 /* from one page to the next: what has changed since is held in memory for each */

struct item {
    struct resource_key key;
    bool from_past;
    size_t past_index;
};

struct api_list {
    struct api_server *server;
    const struct kind_set *kinds; /* a reference: a list may outlive its request */
    const struct schema_kind *kind;
    struct crd_version *shown; /* of custom objects; NULL: items are as they are stored */
    struct state_snapshot *snapshot;
    struct state_iter *iter;
    char *namespace; /* "" for all */
    char *only_name; /* from a selector on metadata.name; NULL for all */
    struct selector *labels, *fields;
    struct list_keys keys; /* that an index has given */
    size_t key_at;
    struct list_index *making; /* of what the iterator walks; NULL: none */
    char *telltale;            /* of one of them; NULL: none */
    bool of_labels;
    bool narrowed;        /* keys are walked instead of the iterator */
    bool ahead_may_match; /* as the index that is being made says */
    bool tied_only;       /* list_only_tied, … */
    char *told_namespace; /* … and that of the last item */
    struct list_past past;
    size_t past_at;
    bool indexed; /* the iterator walks an index, over kinds and namespaces */
    bool renewed; /* the kind has renewals that are not written */
    struct buf start;
    uint64_t rv;       /* of the chain, … */
    uint64_t shown_rv; /* … and with the renewals that follow there */
    uint64_t fork_rv;  /* of the switch that was held when it began; 0: none was */
    int64_t limit, returned;
    int64_t snapshot_us; /* when the snapshot was begun */
    int64_t hold_us;
    struct buf prefix;         /* of the keys that are walked */
    struct buf last;           /* key bytes of the item returned last */
    struct state_object ahead; /* read but not used yet */
    bool has_ahead, ended;
    bool bounded, paused; /* api_list_allow */
    bool owed;            /* it was paused before an object, which gets its turn now, whatever its size */
    size_t allowed;
    bool marked, over;         /* over: at the end, but may go back to the mark, … */
    struct buf mark;           /* … a start, … */
    int64_t mark_returned;     /* … behind so many items */
    char *next;                /* continue token at the end */
    char *next_start;          /* where it begins, once that is known */
    int64_t remaining;         /* behind this page; -1: not told */
    int64_t token_left;        /* what this page began with, as its token says; -1: not known */
    int64_t opened_s, token_s; /* wall clock: of this page, and of the one before */
    char *token_start;
    struct buf *refill; /* list_refill */
    size_t refill_at, refill_count;
    bool continued;
    bool counting; /* what remains, one by one */
};

/* ---- where the items come from ---- */

static bool read_by_key(struct api_list *list)
{
    while (list->key_at < list->keys.count) {
        const struct buf *bytes = &list->keys.keys[list->key_at++];
        struct resource_key key;
        if (key_decode(&key, bytes->data, bytes->len) &&
            !ledger_store_ops(list->server->ledger)->get(list->snapshot, &key, &list->ahead, NULL))
            return true;
    }
    return false;
}

static bool read_by_iterator(struct api_list *list)
{
    bool read = ledger_store_ops(list->server->ledger)->iter_next(list->iter, &list->ahead);
    if (list->making && read) {
        list->ahead_may_match = list_index_add(list->making, &list->ahead);
    } else if (list->making) {
        list_index_keep(list->making);
        list->making = NULL;
    }
    return read;
}

static bool read_ahead(struct api_list *list)
{
    if (!list->has_ahead && !list->ended) {
        list->has_ahead = list->narrowed ? read_by_key(list) : read_by_iterator(list);
        list->ended = !list->has_ahead;
    }
    return list->has_ahead;
}

/* The next of snapshot and past in key order; an object of the past replaces that of the snapshot. */
static bool source_next(struct api_list *list, struct item *item)
{
    for (;;) {
        bool live = read_ahead(list);
        struct list_past_entry *past =
            list->past_at < list->past.count ? &list->past.entries[list->past_at] : NULL;
        if (!live && !past)
            return false;
        int order = live ? -1 : 1;
        if (live && past) {
            buf_auto struct buf key = BUF_INIT;
            key_encode(&key, &list->ahead.key);
            order = key_bytes_compare(&key, &past->key);
        }
        if (order < 0) {
            *item = (struct item){.key = list->ahead.key};
            return true;
        }
        if (order == 0)
            list->has_ahead = false;
        size_t index = list->past_at++;
        if (!past->present)
            continue;
        *item = (struct item){.from_past = true, .past_index = index};
        bool ok = key_decode(&item->key, past->key.data, past->key.len);
        assert(ok);
        return true;
    }
}

/* An item of the snapshot was only looked at until it is consumed. */
static void source_consume(struct api_list *list, const struct item *item)
{
    if (!item->from_past)
        list->has_ahead = false;
}

static void item_open(struct api_list *list, const struct item *item, struct buf *out)
{
    buf_clear(out);
    if (item->from_past) {
        const struct buf *text = &list->past.entries[item->past_index].text;
        buf_append(out, text->data, text->len);
    } else {
        object_show(list->server, &list->ahead, out);
    }
    if (list->renewed)
        renewed_show_text(list->server, list->kind, out);
    if (list->shown)
        custom_show(list->shown, out);
}

static bool key_matches(const struct api_list *list, const struct resource_key *key)
{
    if (list->indexed &&
        (strcmp(key->resource, list->kind->plural) != 0 || strcmp(key->group, list->kind->group) != 0))
        return false;
    if (*list->namespace && strcmp(key->namespace, list->namespace) != 0)
        return false;
    return !list->only_name || !strcmp(key->name, list->only_name);
}

/* Whether an item's stored bytes show, without being copied and parsed, that it is not wanted. */
static bool is_passed_over(const struct api_list *list, const struct item *item)
{
    const struct state_object *state = &list->ahead;
    if (!item->from_past && list->making)
        return !list->ahead_may_match;
    if (item->from_past || state->encoding == TX_CONTENT_SEALED)
        return false;
    if (list->telltale && list->of_labels)
        return !object_labels_spell((const char *)state->content, state->content_len, list->telltale);
    if (list->telltale)
        return !find_bytes((const char *)state->content, state->content_len, list->telltale,
                           strlen(list->telltale));
    return list->told_namespace && !strcmp(list->told_namespace, item->key.namespace) &&
           !object_is_tied((const char *)state->content, state->content_len);
}

static bool text_matches(const struct api_list *list, const struct buf *text)
{
    if (selector_empty(list->labels) && selector_empty(list->fields))
        return true;
    if (selector_empty(list->fields)) {
        json_auto_t *labels = object_labels(text);
        return selector_matches_labels(list->labels, labels);
    }
    json_auto_t *object = json_parse_stored(buf_str(text), text->len, NULL);
    return selector_matches_labels(list->labels, json_at(object, "metadata", "labels")) &&
           selector_matches_fields(list->fields, object);
}

/* What comes next is where another snapshot goes on, or a long search would begin anew with each. */
static void note_place(struct api_list *list)
{
    buf_auto struct buf key = BUF_INIT;
    const struct buf *next = &key;
    if (list->has_ahead)
        key_encode(&key, &list->ahead.key);
    if (list->past_at < list->past.count &&
        (!key.len || key_bytes_compare(&list->past.entries[list->past_at].key, &key) < 0))
        next = &list->past.entries[list->past_at].key;
    buf_clear(&list->last);
    buf_clear(&list->start);
    buf_append(&list->start, next->data, next->len);
}

/* Whether one more object may be looked at; takes its size off what is allowed. At the end nothing is left to
 * pause before: a search that did would go on where it last had a place, and look at the rest again. */
static bool may_look(struct api_list *list)
{
    size_t size = read_ahead(list) ? list->ahead.content_len : 0;
    bool more = list->has_ahead || list->past_at < list->past.count;
    list->paused = more && list->bounded && !list->owed && size >= list->allowed;
    list->owed = false;
    if (list->paused && !list->indexed)
        note_place(list);
    if (list->bounded && !list->paused)
        list->allowed -= size < list->allowed ? size + 1 : list->allowed;
    return !list->paused;
}

/* Moves to the next item that matches and opens it. False at the end, or when the list is paused. */
static bool find_next(struct api_list *list, struct item *item, struct buf *out)
{
    while (may_look(list) && source_next(list, item)) {
        bool matches = key_matches(list, &item->key) && !is_passed_over(list, item);
        if (matches)
            item_open(list, item, out);
        if (matches && text_matches(list, out))
            return true;
        source_consume(list, item);
    }
    return false;
}

/* ---- the end of a page ---- */

static char *make_token(const struct api_list *list, uint64_t rv, const char *start, int64_t left)
{
    char digits[RV_TEXT_MAX];
    rv_format(digits, rv);
    json_auto_t *token = json_pack("{s:s, s:s, s:s}", "v", "meta.k8s.io/v1", "rv", digits, "start", start);
    json_set_int(token, "at", list->opened_s);
    if (left >= 0)
        json_set_int(token, "left", left);
    buf_auto struct buf text = BUF_INIT;
    object_write_value(&text, token);
    size_t size = sodium_base64_encoded_len(text.len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    char *out = mem_alloc(size);
    sodium_bin2base64(out, size, (const unsigned char *)text.data, text.len,
                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    return out;
}

/* Whether the list shows its snapshot as it is, from the first object on. */
static bool is_whole(const struct api_list *list)
{
    return !list->continued && !list->past.count &&
           ledger_store_ops(list->server->ledger)->snapshot_rv(list->snapshot) == list->rv;
}

/* How many remain, where that needs no counting; -1 otherwise. */
static int64_t remaining_known(const struct api_list *list)
{
    int64_t before = list->token_left;
    if (is_whole(list))
        before = list_count_get(list->server, list->kind, list->namespace, list->rv);
    return before > list->returned ? before - list->returned : -1;
}

static void begin_next(struct api_list *list, struct item *item)
{
    list->next_start = mem_printf("%s/%s", item->key.namespace, item->key.name);
    if (!selector_empty(list->labels) || !selector_empty(list->fields))
        return;
    list->remaining = remaining_known(list);
    list->counting = list->remaining < 0;
    if (!list->counting)
        return;
    list->remaining = 1;
    source_consume(list, item);
}

/* Called again when the list was paused in it. */
static void end_page(struct api_list *list)
{
    buf_auto struct buf text = BUF_INIT;
    struct item item;
    if (!list->next_start && find_next(list, &item, &text))
        begin_next(list, &item);
    if (!list->next_start)
        return;
    while (list->counting && may_look(list) && source_next(list, &item)) {
        list->remaining += key_matches(list, &item.key);
        source_consume(list, &item);
    }
    if (list->paused)
        return;
    if (list->counting && is_whole(list))
        list_count_put(list->server, list->kind, list->namespace, list->rv, list->returned + list->remaining);
    list->counting = false;
    list->next = make_token(list, list->shown_rv, list->next_start, list->remaining);
}

static void end_snapshot(struct api_list *list)
{
    const struct state_store_ops *ops = ledger_store_ops(list->server->ledger);
    if (list->iter)
        ops->iter_end(list->iter);
    if (list->snapshot)
        ops->snapshot_end(list->snapshot);
    list->iter = NULL;
    list->snapshot = NULL;
    list->has_ahead = false;
    list->ended = true;
}

/* Nothing follows, unless the list was only paused. */
static bool end(struct api_list *list)
{
    if (!list->paused && list->marked)
        list->over = true;
    else if (!list->paused)
        end_snapshot(list);
    return false;
}

static bool snapshot_next(struct api_list *list, struct buf *out)
{
    struct item item;
    if (!list->snapshot || list->over)
        return false;
    if (list->limit > 0 && list->returned >= list->limit) {
        end_page(list);
        return end(list);
    }
    if (!find_next(list, &item, out))
        return end(list);
    uint64_t rv = item.from_past ? list->past.entries[item.past_index].rv : list->ahead.rv;
    if (list->fork_rv && rv > list->fork_rv)
        dispatcher_listed_note(list->server->hub, list->rv, rv);
    buf_clear(&list->last);
    key_encode(&list->last, &item.key);
    if (list->tied_only) {
        free(list->told_namespace);
        list->told_namespace = mem_strdup(item.key.namespace);
    }
    source_consume(list, &item);
    list->returned++;
    return true;
}

/* Skips what the past has before the start. */
static void skip_past(struct api_list *list)
{
    const struct buf *prefix = &list->prefix;
    for (; list->past_at < list->past.count; list->past_at++) {
        const struct buf *key = &list->past.entries[list->past_at].key;
        bool inside = key->len >= prefix->len && !memcmp(key->data, prefix->data, prefix->len);
        if (inside && (!list->start.len || key_bytes_compare(key, &list->start) >= 0))
            return;
    }
}

/* Walks the keys with the prefix from the start on. */
static void walk_keys(struct api_list *list)
{
    skip_past(list);
    list_index_free(list->making); /* of an earlier walk */
    list->making = NULL;
    for (list->key_at = 0; list->start.len && list->key_at < list->keys.count; list->key_at++)
        if (key_bytes_compare(&list->keys.keys[list->key_at], &list->start) >= 0)
            break;
    if (list->narrowed)
        return;
    list->iter = ledger_store_ops(list->server->ledger)
                     ->iter_begin(list->snapshot, list->prefix.data, list->prefix.len,
                                  list->start.len ? list->start.data : NULL, list->start.len);
}

/* Puts into out what key bytes the rest begins with. */
static void rest_start(const struct api_list *list, struct buf *out)
{
    const struct buf *from = list->last.len ? &list->last : &list->start;
    buf_clear(out);
    if (from->len)
        buf_append(out, from->data, from->len);
    if (list->last.len)
        buf_putc(out, '\0'); /* the smallest key behind the last */
}

/* Goes on in a new snapshot behind the last item. When the changes since are no longer kept, the old snapshot
 * has to stay. */
static void renew(struct api_list *list)
{
    const struct state_store_ops *ops = ledger_store_ops(list->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(list->server->ledger));
    struct list_past past;
    list->snapshot_us = clock_mono_us();
    if (list_past_read(list->server, list->kind, list->rv, ops->snapshot_rv(snapshot), &past, NULL)) {
        list_past_free(&past);
        ops->snapshot_end(snapshot);
        return;
    }
    end_snapshot(list);
    list_past_free(&list->past);
    list->snapshot = snapshot;
    list->past = past;
    list->past_at = 0;
    list->ended = false;
    if (list->last.len > 0)
        rest_start(list, &list->start);
    walk_keys(list);
}

void list_refill(struct api_list *list, struct buf *items, size_t count)
{
    assert(!list->snapshot && !list->refill);
    list->refill = items;
    list->refill_count = count;
}

bool api_list_next(struct api_list *list, struct buf *out)
{
    if (list->refill_at < list->refill_count) {
        buf_free(out);
        *out = list->refill[list->refill_at++];
        return true;
    }
    buf_clear(out);
    if (list->snapshot && !list->indexed && clock_mono_us() - list->snapshot_us > list->hold_us)
        renew(list);
    return snapshot_next(list, out);
}

void api_list_allow(struct api_list *list, size_t bytes)
{
    list->bounded = true;
    list->owed = list->paused;
    list->allowed = bytes;
    list->paused = false;
}

bool api_list_paused(const struct api_list *list)
{
    return list->paused;
}

bool api_list_mark(struct api_list *list)
{
    /* An index has another order, and a refill is not in the store. */
    list->marked = !list->indexed && !list->refill;
    list->mark_returned = list->returned;
    rest_start(list, &list->mark);
    return list->marked;
}

void api_list_return(struct api_list *list)
{
    assert(list->marked);
    struct buf start = list->mark;
    list->mark = list->start;
    list->start = start;
    buf_clear(&list->last);
    list->returned = list->mark_returned;
    list->marked = list->over = list->has_ahead = list->ended = false;
    list->past_at = 0;
    free(list->next);
    free(list->next_start);
    list->next = list->next_start = NULL;
    list->remaining = -1;
    if (list->iter)
        ledger_store_ops(list->server->ledger)->iter_end(list->iter);
    walk_keys(list);
}

void list_only_tied(struct api_list *list)
{
    list->tied_only = true;
}

void list_set_hold(struct api_list *list, int64_t hold_us)
{
    list->hold_us = hold_us;
}

uint64_t api_list_rv(const struct api_list *list)
{
    return list->shown_rv;
}

uint64_t list_chain_rv(const struct api_list *list)
{
    return list->rv;
}

const char *api_list_continue(const struct api_list *list)
{
    return list->next ? list->next : "";
}

int64_t api_list_remaining(const struct api_list *list)
{
    return list->next ? list->remaining : -1;
}

void api_list_free(struct api_list *list)
{
    if (!list)
        return;
    end_snapshot(list);
    list_past_free(&list->past);
    list_index_free(list->making);
    list_keys_free(&list->keys);
    selector_free(list->labels);
    selector_free(list->fields);
    buf_free(&list->start);
    buf_free(&list->prefix);
    buf_free(&list->last);
    buf_free(&list->mark);
    free(list->namespace);
    free(list->only_name);
    free(list->telltale);
    free(list->told_namespace);
    while (list->refill_at < list->refill_count)
        buf_free(&list->refill[list->refill_at++]);
    free(list->refill);
    free(list->token_start);
    free(list->next);
    free(list->next_start);
    kind_set_release(list->kinds);
    free(list);
}

/* ---- opening ---- */

static int bad_token(struct api_call *call)
{
    return err_set(&call->err, ERR_BAD_REQUEST,
                   "continue key is not valid: encoded continue token is malformed");
}

/* Reads a continue token: the position of the first page and where this one starts. */
static int read_token(struct api_call *call, struct api_list *list, uint64_t *rv)
{
    const char *token = call->request->continue_token;
    size_t len = strlen(token);
    mem_auto char *text = mem_alloc(len + 1);
    size_t text_len = 0;
    if (sodium_base642bin((unsigned char *)text, len, token, len, NULL, &text_len, NULL,
                          sodium_base64_VARIANT_URLSAFE_NO_PADDING))
        return bad_token(call);
    json_auto_t *value = json_loadb(text, text_len, 0, NULL);
    const char *start = json_str_or_empty(value, "start");
    const char *slash = strchr(start, '/');
    if (strcmp(json_str_or_empty(value, "v"), "meta.k8s.io/v1") != 0 || !slash ||
        !rv_parse(json_str_or_empty(value, "rv"), rv))
        return bad_token(call);
    list->token_left = json_int_or(-1, value, "left");
    list->token_s = json_int_or(list->opened_s, value, "at");
    list->token_start = mem_strdup(start);
    mem_auto char *namespace = mem_strndup(start, (size_t)(slash - start));
    struct resource_key key = {list->kind->group, list->kind->plural, namespace, slash + 1};
    key_encode(&list->start, &key);
    return 0;
}

/* Who was in the middle of a list is told how to go on from the same key, in the state of head. */
static int expired(struct api_call *call, const struct api_list *list, uint64_t head)
{
    if (!list->continued)
        return err_set(&call->err, ERR_EXPIRED, "The resourceVersion for the provided list is too old.");
    free(call->continue_token);
    call->continue_token = make_token(list, head, list->token_start, -1);
    return err_set(&call->err, ERR_EXPIRED,
                   "The provided continue parameter is too old to display a consistent list result. You can "
                   "start a new list without the continue parameter, or continue with the token of this "
                   "response: the remaining pages then show a later state than the earlier ones.");
}

/* resourceVersion and resourceVersionMatch (API concepts: "Semantics for get and list"). *exact: the list
 * is of that position; otherwise of the newest one. */
static void choose_version(const struct api_call *call, uint64_t *rv, bool *exact)
{
    const char *version = call->request->resource_version ? call->request->resource_version : "";
    const char *match = call->request->resource_version_match ? call->request->resource_version_match : "";
    bool wants_exact = !strcmp(match, "Exact");
    if (*version)
        rv_parse(version, rv); /* options.c has checked it */
    /* Without a match, a limited list at a version means exactly that version. */
    *exact = *rv > 0 && (wants_exact || (!*match && call->request->limit > 0));
}

static int choose_position(struct api_call *call, struct api_list *list)
{
    const char *token = call->request->continue_token;
    bool continued = token && *token;
    uint64_t wanted = 0, head = ledger_store_ops(call->server->ledger)->snapshot_rv(list->snapshot);
    bool exact = false;
    int rc = 0;
    list->continued = continued;
    if (continued) {
        const char *version = call->request->resource_version;
        if (version && *version && strcmp(version, "0") != 0)
            return err_set(&call->err, ERR_BAD_REQUEST,
                           "specifying resource version is not allowed when using continue");
        rc = read_token(call, list, &wanted);
        exact = true;
    } else {
        choose_version(call, &wanted, &exact);
    }
    if (rc)
        return rc;
    if (exact && !continued && renewed_since(call->server, list->kind, wanted))
        return expired(call, list, head);
    list->shown_rv = exact ? wanted : renewed_gap(call->server, list->kind, head).last;
    wanted = renewed_gap(call->server, list->kind, wanted).head;
    list->rv = exact ? wanted : head;
    /* What was read on a branch that is abandoned cannot be compared with this one. */
    if (wanted && wanted != head &&
        ledger_position(call->server->ledger, wanted) == LEDGER_POSITION_ABANDONED)
        return expired(call, list, head);
    if (wanted > head)
        return continued ? expired(call, list, head) : call_version_ahead(call, wanted, head);
    if (continued && wanted != head && list->token_s < list->opened_s - TOKEN_GOOD_S)
        return expired(call, list, head);
    if (!exact)
        return 0;
    if (wanted != head && incarnation_hides(call, wanted))
        return expired(call, list, head);
    uint64_t branch = ledger_branch(call->server->ledger);
    rc = list_past_read(call->server, list->kind, wanted, head, &list->past, &call->err);
    if (rc == ERR_EXPIRED && branch != ledger_branch(call->server->ledger))
        return call_merging(call); /* most switches leave only the last block: the position may well hold */
    return rc == ERR_EXPIRED ? expired(call, list, head) : rc;
}

static int parse_selectors(struct api_call *call, struct api_list *list)
{
    const struct api_request *request = call->request;
    int rc = selector_parse_labels(&list->labels, request->label_selector ? request->label_selector : "",
                                   &call->err);
    if (rc) {
        char inner[ERR_MESSAGE_MAX];
        snprintf(inner, sizeof(inner), "%s", call->err.message);
        return err_set(&call->err, ERR_BAD_REQUEST, "%s", inner);
    }
    rc = selector_parse_fields(&list->fields, request->field_selector ? request->field_selector : "",
                               call_form(call), &call->err);
    if (rc)
        return rc;
    list->telltale = selector_telltale(list->labels);
    list->of_labels = list->telltale != NULL;
    if (!list->telltale && !list->shown) /* whose fields may be defaults */
        list->telltale = selector_telltale(list->fields);
    const char *name = selector_requires(list->fields, "metadata.name");
    const char *namespace = selector_requires(list->fields, "metadata.namespace");
    if (name)
        list->only_name = mem_strdup(name);
    if (namespace && !*list->namespace) {
        free(list->namespace);
        list->namespace = mem_strdup(namespace);
    }
    return 0;
}

/* The keys that an index gives for this snapshot hold for later ones, too: what has changed there comes from
 * the past. */
static void search(struct api_list *list)
{
    struct list_search sought = {.server = list->server,
                                 .kind = list->kind,
                                 .namespace = list->namespace,
                                 .telltale = list->telltale,
                                 .of_labels = list->of_labels,
                                 .rv = ledger_store_ops(list->server->ledger)->snapshot_rv(list->snapshot)};
    list->narrowed = list_index_find(&sought, &list->keys);
    walk_keys(list);
    if (!list->narrowed && !list->start.len)
        list->making = list_index_new(&sought);
}

static void begin(struct api_call *call, struct api_list *list)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    const struct kind_rules *rules = kind_rules(list->kind);
    const char *value = rules->indexed.field ? selector_requires(list->fields, rules->indexed.field) : NULL;
    /* An index tells how things stand now; the past and pages need the order of the keys. */
    bool plain = !list->past.count && !list->start.len && !list->limit;
    if (plain && call->request->owner_uid) {
        list->indexed = true;
        list->iter = ops->iter_index(list->snapshot, "owner", call->request->owner_uid);
        return;
    }
    if (plain && value && *value) {
        list->indexed = true;
        list->iter = ops->iter_index(list->snapshot, rules->indexed.term, value);
        return;
    }
    bool one_namespace = list->kind->namespaced && *list->namespace;
    bool one_name = list->only_name && (one_namespace || !list->kind->namespaced);
    struct resource_key prefix = {list->kind->group, list->kind->plural,
                                  one_namespace ? list->namespace
                                  : one_name    ? ""
                                                : NULL,
                                  one_name ? list->only_name : ""};
    key_encode(&list->prefix, &prefix);
    if (list->telltale && !one_name)
        search(list);
    else
        walk_keys(list);
}

/* Once its items are being sent, a list has no way to fail. */
static int verify_objects(struct api_call *call, const struct api_list *list)
{
    buf_auto struct buf prefix = BUF_INIT;
    const char *namespace = *list->namespace ? list->namespace : NULL;
    key_encode(&prefix, &(struct resource_key){list->kind->group, list->kind->plural, namespace, ""});
    return blockstore_verify_range(list->snapshot, prefix.data, prefix.len, &call->err);
}

int list_open(struct api_call *call, struct api_list **out)
{
    struct api_list *list = mem_zalloc(sizeof(*list));
    list->server = call->server;
    list->kinds = kind_set_hold(call->kinds);
    list->kind = call->kind;
    list->renewed = renewed_kind(call->kind);
    list->shown = custom_is_shown(call) && !call->kind->custom->crd->webhook ? call->kind->custom : NULL;
    list->namespace = mem_strdup(call->kind->namespaced ? call->request->namespace : "");
    list->limit = call->request->limit > 0 ? call->request->limit : 0;
    list->snapshot_us = clock_mono_us();
    list->hold_us = LIST_HOLD_US;
    list->opened_s = call->now_us / 1000000;
    list->remaining = list->token_left = -1;
    uint64_t told_rv = 0;
    struct list_past told = {0};
    struct resource_key all = {call->kind->group, call->kind->plural, NULL, ""};
    const char *token = call->request->continue_token;
    uint64_t least = token && *token ? 0 : call_least_position(call);
    int rc = token && *token ? 0 : call_told(call, &all, &told, &told_rv);
    /* The call's snapshot, if it has one, becomes the list's. */
    list->snapshot = call_snapshot(call);
    call->snapshot = NULL;
    if (!rc)
        rc = parse_selectors(call, list);
    if (!rc)
        rc = choose_position(call, list);
    if (told_rv) {
        list->past = told;
        list->rv = told_rv;
        list->fork_rv = told.fork_rv;
        list->shown_rv = renewed_gap(call->server, list->kind, told_rv).last;
    }
    if (!rc && list->rv < least)
        rc = call_merging(call);
    if (!rc)
        rc = verify_objects(call, list);
    if (rc) {
        api_list_free(list);
        return rc;
    }
    begin(call, list);
    *out = list;
    return 0;
}
