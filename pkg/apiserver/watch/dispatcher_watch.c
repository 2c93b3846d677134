/*
 * Reads a watch: initial objects, then later changes from the chain, then live events. See
 * dispatcher_internal.h.
 */
#include "watch/dispatcher_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json_lean.h"
#include "context/custom.h"
#include "context/programs.h"
#include "context/renewed.h"
#include "context/rv.h"
#include "ledger/merging.h"
#include "ledger/versions.h"
#include "object/custom/crd.h"
#include "object/registry.h"
#include "object/selector/selector.h"
#include "watch/incarnation.h"
#include "watch/list_past.h"

#include <stdio.h>

#define PAST_EVENTS_MAX 64 /* read from the chain at a time */
#define PAST_BYTES_MAX (128u << 10)
#define PAST_LOOK_MAX 1000           /* changes of all kinds, … */
#define INITIAL_LOOK_MAX (256 << 10) /* … and bytes of objects, at a time */

/* ---- selecting ---- */

bool dispatcher_value_matches(const struct api_watch *watch, const json_t *value)
{
    return value && selector_matches_labels(watch->labels, json_at(value, "metadata", "labels")) &&
           selector_matches_fields(watch->fields, value);
}

static bool matches_now(const struct api_watch *watch, struct dispatcher_event *event)
{
    bool matches = dispatcher_value_matches(watch, dispatcher_event_value(event));
    dispatcher_event_return(event);
    return matches;
}

static bool matched_before(const struct api_watch *watch, struct dispatcher_event *event)
{
    bool matches = dispatcher_value_matches(watch, dispatcher_event_old_value(event));
    dispatcher_event_return(event);
    return matches;
}

bool dispatcher_key_matches(const struct api_watch *watch, const char *namespace, const char *name)
{
    return (!*watch->namespace || !strcmp(watch->namespace, namespace)) &&
           (!watch->only_name || !strcmp(watch->only_name, name));
}

static void give(struct api_watch *watch, struct api_watch_event *out, const char *type, bool shared)
{
    const struct buf *text = shared ? &watch->current->text : &watch->text;
    watch->current_shared = shared;
    *out = (struct api_watch_event){.type = type, .json = buf_str(text), .json_len = text->len};
}

/* An object that no longer matches is gone for this watch: its old version, at the new position. */
static void give_left(struct api_watch *watch, struct api_watch_event *out)
{
    const struct dispatcher_event *event = watch->current;
    buf_clear(&watch->text);
    buf_append(&watch->text, event->old.data, event->old.len);
    if (event->old_rv_offset)
        object_splice(&watch->text, event->old_rv_offset, event->rv);
    give(watch, out, "DELETED", false);
}

/* Whether the current event is one of this watch, and as what. */
static bool give_current(struct api_watch *watch, struct api_watch_event *out)
{
    static const char *const types[] = {
        [STATE_ADDED] = "ADDED", [STATE_MODIFIED] = "MODIFIED", [STATE_DELETED] = "DELETED"};
    struct dispatcher_event *event = watch->current;
    if (!dispatcher_key_matches(watch, event->namespace, event->name))
        return false;
    if (!watch->selects) {
        give(watch, out, types[event->type], true);
        return true;
    }
    bool gone = event->type == STATE_DELETED;
    bool now = !gone && matches_now(watch, event);
    bool before = event->has_old ? matched_before(watch, event) : gone && matches_now(watch, event);
    if (now)
        give(watch, out, before ? "MODIFIED" : "ADDED", true);
    else if (before && gone)
        give(watch, out, "DELETED", true);
    else if (before)
        give_left(watch, out);
    return now || before;
}

/* ---- events that are no changes ---- */

static void give_bookmark(struct api_watch *watch, struct api_watch_event *out,
                          const struct schema_kind *kind, bool initial_end)
{
    char api_version[256];
    uint64_t rv = watch->position.rv;
    if (watch->renewed && watch->renewed->rv > rv)
        rv = watch->renewed->rv;
    registry_api_version(api_version, sizeof(api_version), kind);
    buf_clear(&watch->text);
    buf_printf(&watch->text,
               "{\"kind\":\"%s\",\"apiVersion\":\"%s\",\"metadata\":{\"resourceVersion\":\"%llu\","
               "\"creationTimestamp\":null%s}}",
               kind->kind, api_version, (unsigned long long)rv,
               initial_end ? ",\"annotations\":{\"k8s.io/initial-events-end\":\"true\"}" : "");
    give(watch, out, "BOOKMARK", false);
    out->initial_end = initial_end;
}

static void give_expired(struct api_watch *watch, struct api_watch_event *out, const struct err *err)
{
    char message[128];
    if (err->code == ERR_EXPIRED)
        snprintf(message, sizeof(message), "too old resource version: %llu (%llu)",
                 (unsigned long long)watch->position.rv,
                 (unsigned long long)watch->channel->complete_since.rv);
    else
        snprintf(message, sizeof(message), "%.100s", err->message);
    buf_clear(&watch->text);
    api_status_text(&watch->text, err_http_status(err->code), message, NULL);
    watch->ended = true;
    give(watch, out, "ERROR", false);
}

/* ---- the initial objects ---- */

static bool next_initial(struct api_watch *watch, struct api_watch_event *out)
{
    if (watch->bounded)
        api_list_allow(watch->initial, INITIAL_LOOK_MAX);
    if (api_list_next(watch->initial, &watch->text)) {
        give(watch, out, "ADDED", false);
        return true;
    }
    watch->paused = api_list_paused(watch->initial);
    if (watch->paused)
        return false;
    api_list_free(watch->initial);
    watch->initial = NULL;
    if (!watch->initial_end)
        return false;
    watch->initial_end = false;
    give_bookmark(watch, out, watch->kind, true);
    return true;
}

/* ---- from the chain ---- */

struct past_reading {
    struct api_watch *watch;
    size_t bytes;
    unsigned looked;
    bool full;
    uint64_t reached;
};

static bool on_past(void *arg, const struct state_change *change)
{
    struct past_reading *r = arg;
    struct api_watch *watch = r->watch;
    if (watch->past_count >= PAST_EVENTS_MAX || r->bytes >= PAST_BYTES_MAX ||
        (watch->bounded && r->looked++ >= PAST_LOOK_MAX)) {
        r->full = true;
        return false;
    }
    r->reached = change->object.rv;
    const struct resource_key *key = &change->object.key;
    if (strcmp(key->resource, watch->channel->resource) != 0 ||
        strcmp(key->group, watch->channel->group) != 0 ||
        !dispatcher_key_matches(watch, key->namespace, key->name))
        return true;
    struct dispatcher_event *event = dispatcher_event_new(watch->hub->server, change, watch->selects);
    if (watch->past_count == watch->past_cap) {
        watch->past_cap = watch->past_cap ? 2 * watch->past_cap : 16;
        watch->past = mem_reallocarray(watch->past, watch->past_cap, sizeof(struct dispatcher_event *));
    }
    watch->past[watch->past_count++] = event;
    r->bytes += dispatcher_event_size(event);
    return true;
}

static void drop_past(struct api_watch *watch)
{
    while (watch->past_at < watch->past_count)
        dispatcher_event_release(watch->past[watch->past_at++]);
    watch->past_count = watch->past_at = 0;
}

/* Reads the next stretch from position to until of the chain; position moves over what is none of ours. */
static int read_past(struct api_watch *watch, struct dispatcher_position until, struct err *err)
{
    struct past_reading r = {.watch = watch, .reached = watch->position.rv};
    drop_past(watch);
    int rc =
        ledger_history_folded(watch->hub->server->ledger, watch->position.rv, until.rv, on_past, &r, err);
    /* It may be another chain by now. Then nothing was read, and the window says when to try again. */
    if (ledger_branch(watch->hub->server->ledger) != until.branch) {
        drop_past(watch);
        return 0;
    }
    if (rc)
        return rc;
    watch->past_reached = (struct dispatcher_position){until.branch, r.full ? r.reached : until.rv};
    for (size_t i = 0; i < watch->past_count; i++)
        watch->past[i]->at = (struct dispatcher_position){until.branch, watch->past[i]->rv};
    return 0;
}

static bool next_past(struct api_watch *watch, struct api_watch_event *out)
{
    while (watch->past_at < watch->past_count) {
        watch->current = watch->past[watch->past_at++];
        watch->position = watch->current->at;
        if (give_current(watch, out))
            return true;
        dispatcher_event_release(watch->current);
        watch->current = NULL;
    }
    if (dispatcher_before(watch->position, watch->past_reached))
        watch->position = watch->past_reached;
    return false;
}

/* ---- live ---- */

enum live_result {
    LIVE_EVENT,
    LIVE_BEHIND,
    LIVE_BOOKMARK,
    LIVE_NOTHING,
    LIVE_AHEAD,
    LIVE_LOST,
    LIVE_UNCONFIRMED
};

/* From where on the window has all that a watch needs; the lock is held. */
static struct dispatcher_position window_since(const struct api_watch *watch)
{
    const struct dispatcher_channel *channel = watch->channel;
    struct dispatcher_position since = watch->selects ? channel->old_since : channel->complete_since;
    if (!watch->tied && dispatcher_before(since, channel->thinned))
        since = channel->thinned;
    return dispatcher_before(since, watch->entry) ? watch->entry : since;
}

/* It is woken when the head is there, whatever kinds the blocks are about; the lock is held. */
static enum live_result await_head(struct api_watch *watch)
{
    struct dispatcher_channel *channel = watch->channel;
    if (watch->position.rv <= watch->hub->head_rv)
        return LIVE_AHEAD;
    if (!channel->awaited_rv || watch->position.rv < channel->awaited_rv)
        channel->awaited_rv = watch->position.rv;
    return LIVE_NOTHING;
}

/* What the watch's position is to the hub; the lock is held. LIVE_EVENT: the window has what follows. */
static enum live_result compare_with_hub(struct api_watch *watch, struct dispatcher_position *until)
{
    const struct dispatcher *hub = watch->hub;
    struct dispatcher_position entry = {hub->branch, hub->switch_rv};
    bool here = watch->position.branch == hub->branch;
    bool held = ledger_branch(hub->server->ledger) != hub->branch;
    if (watch->abandoned || (watch->listed && watch->position.branch < hub->listed_stale))
        return LIVE_LOST;
    watch->listed &= here;
    if (watch->untold && watch->position.branch > hub->branch)
        return LIVE_NOTHING; /* until the hub is told */
    if (watch->untold) {
        /* Its position may be of blocks that were just being undone. Reading the chain would show that. */
        watch->untold = false;
        watch->entry = entry;
        if (dispatcher_before(entry, watch->position))
            return LIVE_AHEAD;
    }
    if (watch->ahead && !here)
        return LIVE_LOST; /* whatever it is that the client knows, it may be abandoned */
    if (watch->ahead)
        return held ? LIVE_NOTHING : await_head(watch);
    struct dispatcher_position since = window_since(watch);
    if (!dispatcher_before(watch->position, since))
        return LIVE_EVENT;
    if (watch->position.branch % 2)
        return LIVE_LOST; /* between two states: no position of the chain */
    if (held)
        return LIVE_NOTHING;
    watch->entry = entry;
    *until = dispatcher_before(since, entry) ? entry : since;
    uint64_t confirmed_rv = dispatcher_confirmed_rv(watch);
    if (until->rv <= confirmed_rv)
        return LIVE_BEHIND;
    until->rv = confirmed_rv;
    return watch->position.rv < confirmed_rv ? LIVE_BEHIND : LIVE_UNCONFIRMED;
}

/* All of the window is read; the lock is held. */
static enum live_result end_of_window(struct api_watch *watch)
{
    struct dispatcher *hub = watch->hub;
    struct dispatcher_position head = {hub->branch, hub->head_rv};
    bool moved = dispatcher_before(watch->announced, head);
    if (dispatcher_before(watch->position, head))
        watch->position = head;
    enum live_result result = watch->bookmark_due && moved ? LIVE_BOOKMARK : LIVE_NOTHING;
    watch->bookmark_due = false;
    watch->passed = watch->position;
    dispatcher_window_trim(hub, clock_mono_us());
    return result;
}

/* The lock is held. */
static enum live_result next_of_window(struct api_watch *watch)
{
    struct dispatcher_event *event = dispatcher_window_after(watch->channel, watch->position);
    if (!event)
        return end_of_window(watch);
    if (event->at.branch == watch->hub->branch && event->at.rv > dispatcher_confirmed_rv(watch))
        return LIVE_UNCONFIRMED;
    watch->current = dispatcher_event_retain(event);
    watch->passed = watch->position;
    watch->position = event->at;
    return LIVE_EVENT;
}

static enum live_result next_live(struct api_watch *watch, struct dispatcher_position *until)
{
    struct dispatcher *hub = watch->hub;
    pthread_mutex_lock(&hub->lock);
    dispatcher_skip_fork(watch);
    enum live_result result = compare_with_hub(watch, until);
    if (result == LIVE_EVENT)
        result = next_of_window(watch);
    bool confirms = result == LIVE_UNCONFIRMED && dispatcher_confirm_prepare(watch);
    watch->armed = result == LIVE_NOTHING || result == LIVE_UNCONFIRMED;
    pthread_mutex_unlock(&hub->lock);
    if (confirms)
        dispatcher_confirm(hub);
    return result;
}

/* What a client named is compared with the chain: when it begins, and when the head has reached it. */
static void check_position(struct api_watch *watch)
{
    enum ledger_position position = ledger_position(watch->hub->server->ledger, watch->position.rv);
    watch->ahead = position == LEDGER_POSITION_AHEAD;
    watch->abandoned = position == LEDGER_POSITION_ABANDONED;
}

static bool give_lost(struct api_watch *watch, struct api_watch_event *out)
{
    struct err err;
    err_set(&err, ERR_EXPIRED, "of an abandoned branch");
    give_expired(watch, out, &err);
    return true;
}

/* After a switch there may be changes that this node had not known, older than what it has told. A new list
 * has them all, at a position that is later than both. No client is told of objects that are not in place. */
static bool runs_back(const struct api_watch *watch)
{
    const struct dispatcher_event *event = watch->current;
    const struct ledger *ledger = watch->hub->server->ledger;
    bool switched = event->at.branch % 2;
    if (switched && (watch->exact || (!watch->in_process && event->at.branch <= ledger_early_branch(ledger))))
        return true;
    bool unordered = switched && event->at.branch <= ledger_unordered_branch(ledger);
    return watch->ordered && (unordered || event->rv < watch->given_rv);
}

static bool next_change(struct api_watch *watch, struct api_watch_event *out)
{
    for (;;) {
        if (next_past(watch, out))
            return true;
        struct dispatcher_position until;
        struct err err = {0};
        switch (next_live(watch, &until)) {
        case LIVE_NOTHING:
        case LIVE_UNCONFIRMED:
            return false;
        case LIVE_BOOKMARK:
            give_bookmark(watch, out, watch->kind, false);
            return true;
        case LIVE_AHEAD:
            check_position(watch);
            /* What another branch says of it does not count. */
            watch->ahead |= ledger_branch(watch->hub->server->ledger) != watch->position.branch;
            break;
        case LIVE_LOST:
            return give_lost(watch, out);
        case LIVE_BEHIND:
            if (read_past(watch, until, &err)) {
                give_expired(watch, out, &err);
                return true;
            }
            watch->paused = watch->bounded && !watch->past_count;
            if (watch->paused)
                return false;
            break;
        case LIVE_EVENT:
            if (give_current(watch, out))
                return !runs_back(watch) || give_lost(watch, out);
            dispatcher_event_release(watch->current);
            watch->current = NULL;
        }
    }
}

/* What the last event lent out comes back. */
static void end_event(struct api_watch *watch)
{
    if (watch->borrowed)
        dispatcher_event_return(watch->current);
    watch->borrowed = false;
    json_decref(watch->value);
    watch->value = NULL;
    dispatcher_event_release(watch->current);
    watch->current = NULL;
}

bool dispatcher_watch_next(struct api_watch *watch, struct api_watch_event *event)
{
    end_event(watch);
    watch->paused = false;
    if (watch->ended || !watch->hub)
        return false;
    bool given =
        (watch->initial && next_initial(watch, event)) || (!watch->paused && next_change(watch, event));
    if (given && !watch->initial)
        watch->announced = watch->position;
    uint64_t rv = watch->current ? watch->current->rv : watch->position.branch % 2 ? 0 : watch->position.rv;
    if (given && rv > watch->given_rv)
        watch->given_rv = rv;
    return given;
}

bool api_watch_next(struct api_watch *watch, struct api_watch_event *event)
{
    if (watch->renewed)
        return dispatcher_renewed_next(watch, event);
    return watch->custom ? dispatcher_custom_next(watch, event) : dispatcher_watch_next(watch, event);
}

void api_watch_bound(struct api_watch *watch)
{
    watch->bounded = true;
}

void api_watch_only_tied(struct api_watch *watch)
{
    if (watch->initial)
        list_only_tied(watch->initial);
    if (!watch->hub || watch->tied)
        return;
    pthread_mutex_lock(&watch->hub->lock);
    watch->tied = true;
    watch->channel->tied++;
    pthread_mutex_unlock(&watch->hub->lock);
}

bool api_watch_ended(const struct api_watch *watch)
{
    return watch->ended;
}

bool api_watch_paused(const struct api_watch *watch)
{
    return watch->paused;
}

const json_t *api_watch_value(struct api_watch *watch, const struct api_watch_event *event)
{
    if (watch->renewed && watch->renewed->value)
        return watch->renewed->value;
    if (!watch->current || !watch->current_shared) {
        if (!watch->value)
            watch->value = json_parse_lean(event->json, event->json_len);
        return watch->value;
    }
    if (watch->borrowed)
        dispatcher_event_return(watch->current);
    watch->borrowed = true;
    return dispatcher_event_value(watch->current);
}

const json_t *api_watch_metadata(struct api_watch *watch, const struct api_watch_event *event)
{
    json_decref(watch->value);
    watch->value = json_parse_beginning(event->json, event->json_len, "metadata", "managedFields", NULL);
    return watch->value;
}

void api_watch_close(struct api_watch *watch)
{
    if (!watch)
        return;
    dispatcher_custom_end(watch);
    dispatcher_renewed_end(watch);
    dispatcher_watch_detach(watch);
    end_event(watch);
    drop_past(watch);
    free(watch->past);
    api_list_free(watch->initial);
    selector_free(watch->labels);
    selector_free(watch->fields);
    buf_free(&watch->text);
    free(watch->namespace);
    free(watch->only_name);
    crd_release(watch->crd);
    free(watch);
}

/* ---- opening ---- */

/* From which position, and whether the state there comes first (API concepts: "Semantics for watch"). */
static void choose_start(const struct api_call *call, struct api_watch *watch, bool *initial)
{
    const struct api_request *request = call->request;
    const char *version = request->resource_version ? request->resource_version : "";
    bool streaming = request->send_initial_events_set && request->send_initial_events;
    uint64_t rv = 0;
    if (*version)
        rv_parse(version, &rv); /* options.c has checked it */
    *initial = request->send_initial_events_set ? streaming : !rv;
    watch->initial_end = streaming && request->allow_bookmarks;
    watch->position.rv = rv;
}

/* The branch of what is read of the chain now, once subscribers know of it. */
static uint64_t branch_now(const struct dispatcher *hub)
{
    return (ledger_branch(hub->server->ledger) + 1) & ~1ull;
}

/* Where a watch that wants nothing old begins. */
static uint64_t current_rv(struct api_call *call)
{
    call_snapshot_end(call); /* it may be of another branch by now */
    return ledger_store_ops(call->server->ledger)->snapshot_rv(call_snapshot(call));
}

static int parse_selectors(struct api_call *call, struct api_watch *watch)
{
    const struct api_request *request = call->request;
    int rc = selector_parse_labels(&watch->labels, request->label_selector ? request->label_selector : "",
                                   &call->err);
    if (!rc)
        rc = selector_parse_fields(&watch->fields, request->field_selector ? request->field_selector : "",
                                   call_form(call), &call->err);
    if (rc)
        return rc;
    const char *name = selector_requires(watch->fields, "metadata.name");
    if (name)
        watch->only_name = mem_strdup(name);
    else if (*request->name)
        watch->only_name = mem_strdup(request->name);
    /* Of a watch of one name the key tells all. */
    bool only_named = name && selector_size(watch->fields) == 1;
    watch->selects = !selector_empty(watch->labels) || (!selector_empty(watch->fields) && !only_named);
    if (custom_is_shown(call))
        dispatcher_custom_begin(call, watch);
    return 0;
}

/* The list is opened after the watch is attached: what happens in between is in the window, and what the list
 * shows already is not after its position. */
static int open_initial(struct api_call *call, struct api_watch *watch)
{
    struct api_request request = *call->request;
    request.resource_version_match = "NotOlderThan";
    request.continue_token = NULL;
    request.limit = 0;
    if (custom_selects_shown(call))
        request.field_selector = NULL;
    request.in_process = true; /* the position is one of the chain */
    struct api_request *original = call->request;
    int rc = call_check_placed(call);
    if (rc)
        return rc;
    uint64_t least = call_least_position(call);
    call->request = &request;
    call_snapshot_end(call);
    rc = list_open(call, &watch->initial);
    call->request = original;
    if (rc)
        return rc;
    watch->position.rv = list_chain_rv(watch->initial);
    return watch->position.rv < least ? call_merging(call)
                                      : call_check_placed(call); /* a switch may have begun */
}

/* A list that was read while a switch is not told to watches has the position that they know: what follows is
 * what they will be told. */
static bool begins_at_told(struct api_watch *watch, uint64_t told)
{
    struct dispatcher *hub = watch->hub;
    pthread_mutex_lock(&hub->lock);
    bool same = hub->branch == told && watch->position.rv == hub->head_rv &&
                ledger_branch(hub->server->ledger) != told;
    pthread_mutex_unlock(&hub->lock);
    if (same)
        watch->position.branch = told;
    watch->listed = same;
    return same;
}

/* Finds the position to begin at, on one branch. */
static int begin(struct api_call *call, struct api_watch *watch, bool initial, uint64_t told)
{
    struct dispatcher *hub = watch->hub;
    uint64_t named = watch->position.rv, branch;
    int rc = 0;
    if (!initial && named && begins_at_told(watch, told))
        return 0;
    do {
        branch = branch_now(hub);
        api_list_free(watch->initial);
        watch->initial = NULL;
        if (initial)
            rc = open_initial(call, watch);
        else if (!named)
            watch->position.rv = current_rv(call);
        else
            check_position(watch);
    } while (!rc && branch != branch_now(hub));
    watch->position.branch = branch;
    /* A list of that position may have been read during a switch, with newer objects than follow on it. */
    if (watch->ordered && !initial && named && named == ledger_shown_rv(hub->server->ledger))
        watch->abandoned |= named != current_rv(call);
    return rc;
}

static bool is_programs(const struct api_call *call, const char *namespace)
{
    const struct api_user *user = &call->request->user;
    if (call->request->in_process || !user_is_program(user) || programs_exempt(call->kind, namespace))
        return false;
    struct partition_view view;
    api_partition_view(call->server, *namespace ? namespace : NULL, &view);
    return program_needs_majority(call->server, user, &view);
}

int dispatcher_watch(struct api_call *call, struct api_watch **out)
{
    struct dispatcher *hub = call->server->hub;
    struct api_watch *watch = mem_zalloc(sizeof(*watch));
    bool initial = false;
    /* Not the set: controllers watch for as long as a kind is there, and each would keep another one. */
    watch->crd = call->kind->custom ? crd_hold(call->kind->custom->crd) : NULL;
    watch->kind = call->kind;
    watch->namespace = mem_strdup(call->kind->namespaced ? call->request->namespace : "");
    watch->bookmarks = call->request->allow_bookmarks;
    watch->in_process = call->request->in_process;
    watch->ordered = watch->bookmarks && !watch->in_process;
    watch->exact = is_programs(call, watch->namespace);
    int rc =
        call->kind->virtual_ ? err_set(&call->err, ERR_METHOD, "watch is not supported on this resource") : 0;
    if (!rc)
        rc = parse_selectors(call, watch);
    if (!rc) {
        choose_start(call, watch, &initial);
        uint64_t named = watch->position.rv;
        watch->position.rv = renewed_gap(call->server, call->kind, named).head;
        watch->hub = hub;
        uint64_t told = dispatcher_attach(hub, watch);
        rc = begin(call, watch, initial, told);
        watch->untold = watch->position.branch != told;
        if (!rc && !initial && named && incarnation_hides(call, watch->position.rv))
            watch->abandoned = true;
        if (!rc && renewed_kind(call->kind))
            dispatcher_renewed_begin(watch, named);
    }
    if (rc) {
        api_watch_close(watch);
        return rc;
    }
    watch->announced = watch->position;
    watch->given_rv = watch->ahead ? 0 : watch->position.rv;
    /* A switch tells its deletions at the position before it; a list of that position may have had newer
     * objects. */
    if (watch->given_rv && ledger_branch(hub->server->ledger) % 2)
        watch->given_rv++;
    *out = watch;
    return 0;
}
