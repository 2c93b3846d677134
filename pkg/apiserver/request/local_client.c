/*
 * The in-process API client: client.h over api_handle, with the whole pipeline but no HTTP. A request waits
 * on a condition variable for its response, and is retried when it lost a race. Watches are in local_watch.c.
 * Queries about other nodes go to the ledger.
 *
 * No response shows the middle of a reorg: a request begins when no reorg is being held, and is run again if
 * one has overtaken it, unless it has written.
 */
#include "request/local_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/worker_group.h"
#include "codec/json_lean.h"
#include "context/agent_identity.h"
#include "context/custom_kinds.h"
#include "context/node_events.h"
#include "ledger/merging.h"
#include "object/registry.h"
#include "state/contents.h"
#include "validator/registry.h"

#include <stdio.h>

#define RELIEF_US 1000000LL /* most switches are over before another thread is worth it */

/* Requests under way, and who waits for them. */
struct gathering {
    pthread_mutex_t lock;
    pthread_cond_t ready;
    size_t open;
};

struct answer {
    struct gathering *gathering;
    struct api_response *response;
    enum client_in_switch in_switch;
    uint64_t branch; /* on which it was asked for; odd: in a switch, and knowingly so */
};

/* Before the server has who brings orphans back, a switch would only end by its time. */
static enum client_in_switch manner_of(const struct api_server *server, enum client_in_switch wanted)
{
    return wanted == CLIENT_GO_ON || !server->orphans ? CLIENT_GO_ON : wanted;
}

/* Finds the branch on which a request begins. False: it is not to, since a switch is held. */
static bool enter_branch(struct api_server *server, enum client_in_switch in_switch, uint64_t *branch)
{
    while ((*branch = ledger_branch(server->ledger)) % 2 && in_switch != CLIENT_GO_ON) {
        if (in_switch == CLIENT_FAIL)
            return false;
        if (dispatcher_await_published(server, clock_mono_us() + RELIEF_US))
            continue;
        worker_group_begin_wait();
        if (!dispatcher_await_published(server, INT64_MAX))
            return false;
    }
    return true;
}

static struct api_response *refusal_in_switch(void)
{
    struct api_response *response = mem_zalloc(sizeof(*response));
    response->status = err_http_status(ERR_UNAVAILABLE);
    response->retry_after_s = 1;
    api_status_text(&response->body, response->status, "this node is merging histories", NULL);
    return response;
}

static bool may_have_written(const struct api_request *request, const struct api_response *response)
{
    if (request->verb == API_GET || request->verb == API_LIST || request->verb == API_WATCH)
        return false;
    bool refused = response->status >= 400 && response->status < 500;
    bool unchanged = response->has_tx && !response->height;
    return !refused && !unchanged;
}

/* Whether an answer may rest on a state in the middle of a switch, and another one can be had. */
static bool is_overtaken(const struct api_server *server, const struct api_request *request,
                         const struct answer *answer)
{
    return answer->in_switch != CLIENT_GO_ON && answer->branch % 2 == 0 &&
           answer->branch != ledger_branch(server->ledger) && !may_have_written(request, answer->response);
}

static void on_answer(void *arg, struct api_response *response)
{
    struct answer *answer = arg;
    struct gathering *gathering = answer->gathering;
    pthread_mutex_lock(&gathering->lock);
    answer->response = response;
    if (--gathering->open == 0)
        pthread_cond_signal(&gathering->ready);
    pthread_mutex_unlock(&gathering->lock);
}

/* One round: handles each request that has no answer yet. False when some have to be handled again. */
static bool handle_round(struct api_server *server, struct api_request *requests, struct answer *answers,
                         size_t count)
{
    struct gathering gathering = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 1};
    for (size_t i = 0; i < count; i++) {
        if (!answers[i].response && !enter_branch(server, answers[i].in_switch, &answers[i].branch))
            answers[i].response = refusal_in_switch();
        if (answers[i].response)
            continue;
        answers[i].gathering = &gathering;
        pthread_mutex_lock(&gathering.lock);
        gathering.open++;
        pthread_mutex_unlock(&gathering.lock);
        api_handle(server, &requests[i], on_answer, &answers[i]);
    }
    pthread_mutex_lock(&gathering.lock);
    gathering.open--; /* it was held open until all had begun */
    while (gathering.open)
        pthread_cond_wait(&gathering.ready, &gathering.lock);
    pthread_mutex_unlock(&gathering.lock);
    pthread_mutex_destroy(&gathering.lock);
    pthread_cond_destroy(&gathering.ready);
    bool complete = true;
    for (size_t i = 0; i < count; i++) {
        if (!answers[i].response->retry && !is_overtaken(server, &requests[i], &answers[i]))
            continue;
        api_response_free(answers[i].response);
        answers[i].response = NULL;
        complete = false;
    }
    return complete;
}

/* Handles the request to its end. The caller frees the response. */
static struct api_response *handle(struct api_server *server, struct api_request *request,
                                   enum client_in_switch in_switch)
{
    struct answer answer = {.in_switch = manner_of(server, in_switch)};
    while (!handle_round(server, request, &answer, 1))
        ;
    return answer.response;
}

void api_handle_all(struct api_server *server, struct api_request *requests, struct api_response **responses,
                    size_t count)
{
    mem_auto struct answer *answers = mem_calloc(count, sizeof(*answers));
    for (size_t i = 0; i < count; i++)
        answers[i].in_switch = manner_of(server, CLIENT_WAIT);
    while (!handle_round(server, requests, answers, count))
        ;
    for (size_t i = 0; i < count; i++)
        responses[i] = answers[i].response;
}

static const enum api_verb verbs[] = {
    [CLIENT_GET] = API_GET,
    [CLIENT_LIST] = API_LIST,
    [CLIENT_CREATE] = API_CREATE,
    [CLIENT_UPDATE] = API_UPDATE,
    [CLIENT_PATCH] = API_PATCH,
    [CLIENT_DELETE] = API_DELETE,
    [CLIENT_DELETE_COLLECTION] = API_DELETE_COLLECTION,
};

static const char *const patch_types[] = {
    [CLIENT_PATCH_JSON] = "application/json-patch+json",
    [CLIENT_PATCH_MERGE] = "application/merge-patch+json",
    [CLIENT_PATCH_STRATEGIC] = "application/strategic-merge-patch+json",
    [CLIENT_PATCH_APPLY] = "application/apply-patch+yaml",
};

static const char *text_or_empty(const char *text)
{
    return text ? text : "";
}

/* Controllers read with the manager's rights, as Kubernetes' do from its caches. They write under its name,
 * too, while an older program may come to replay that: it would take them for users, and bring evictions
 * back. */
static struct api_user who_asks(const struct local_client *client, const struct client_request *request)
{
    bool reads = request->verb == CLIENT_GET || request->verb == CLIENT_LIST;
    bool as_parent = client->parent && (reads || !ledger_controllers_known(client->server->ledger));
    return as_parent ? client->parent->identity : client->identity;
}

/* kinds is borrowed as long as the request is. */
static int translate(const struct local_client *client, const struct kind_set *kinds,
                     const struct client_request *from, struct api_request *to, struct err *err)
{
    const struct client_resource *resource = &from->resource;
    /* What is applied is a text that a user has written: in any form, and perhaps with mistakes. */
    bool applies = from->verb == CLIENT_PATCH && from->patch == CLIENT_PATCH_APPLY;
    *to = (struct api_request){
        .user = who_asks(client, from),
        .verb = verbs[from->verb],
        .kinds = kinds,
        .kind = kind_set_by_resource(kinds, resource->group, resource->version, resource->resource),
        .subresource = text_or_empty(from->subresource),
        .namespace = text_or_empty(from->namespace),
        .name = text_or_empty(from->name),
        .content_type = from->verb == CLIENT_PATCH ? patch_types[from->patch] : NULL,
        .body_value = from->body,
        .label_selector = from->label_selector,
        .field_selector = from->field_selector,
        .owner_uid = from->owner_uid,
        .in_process = true,
        .dry_run = from->dry_run,
        .force = from->force,
        .grace_period_s = -1,
        .field_manager =
            from->field_manager ? from->field_manager : (client->parent ? client->parent : client)->manager,
        .field_validation = applies ? API_FIELDS_STRICT : API_FIELDS_IGNORE,
        .may_block = true,
    };
    /* In here objects are known in the form in which they are stored. That a kind is not served, or not any
     * more, must not read as if its objects were gone. */
    if (!to->kind || (to->kind->stored && !applies))
        return err_set(err, ERR_UNAVAILABLE, "no resource %s in %s/%s", resource->resource,
                       text_or_empty(resource->group), text_or_empty(resource->version));
    return 0;
}

static json_t *read_object(const struct buf *text, enum client_extent extent)
{
    return extent == CLIENT_OUTLINE ? json_parse_outline(buf_str(text), text->len)
           : extent == CLIENT_LEAN  ? json_parse_lean(buf_str(text), text->len)
                                    : json_parse_stored(buf_str(text), text->len, NULL);
}

static json_t *read_list(const struct schema_kind *kind, struct api_list *list,
                         const struct client_request *asked)
{
    char api_version[256], digits[24];
    registry_api_version(api_version, sizeof(api_version), kind);
    snprintf(digits, sizeof(digits), "%llu", (unsigned long long)api_list_rv(list));
    json_t *items = json_array();
    buf_auto struct buf text = BUF_INIT;
    while (api_list_next(list, &text)) {
        json_auto_t *item = read_object(&text, asked->extent);
        if (!item || object_is_stand_in(item))
            continue;
        json_t *picked = asked->pick ? asked->pick(asked->pick_arg, item) : json_incref(item);
        if (picked)
            json_array_append_new(items, picked);
    }
    return json_pack("{s:s, s:s, s:{s:s}, s:o}", "kind", kind->list_kind, "apiVersion", api_version,
                     "metadata", "resourceVersion", digits, "items", items);
}

/* The code whose HTTP status and reason a failed answer carries. */
static int code_of(int status, const char *reason)
{
    for (int code = ERR_INTERNAL; code >= ERR_STALE; code--)
        if (err_http_status(code) == status && !strcmp(err_reason(code), reason))
            return code;
    return ERR_INTERNAL;
}

int api_response_error(const struct api_response *response, struct err *err)
{
    if (response->status < 400)
        return 0;
    json_auto_t *status = json_parse_stored(buf_str(&response->body), response->body.len, NULL);
    return err_set(err, code_of(response->status, json_str_or_empty(status, "reason")), "%s",
                   json_str_or_empty(status, "message"));
}

static int read_answer(const struct api_request *request, struct api_response *response,
                       const struct client_request *asked, json_t **out, struct err *err)
{
    int rc = api_response_error(response, err);
    if (rc || !out)
        return rc;
    *out = response->list ? read_list(request->kind, response->list, asked)
                          : read_object(&response->body, asked->extent);
    return *out ? 0 : err_set(err, ERR_INTERNAL, "the response is not JSON");
}

static int local_request(struct client *base, const struct client_request *request, json_t **out,
                         struct err *err)
{
    struct local_client *client = (struct local_client *)base;
    custom_kinds_await(client->server, request->resource.group, request->resource.resource);
    kind_set_auto const struct kind_set *kinds = kinds_now(client->server->kinds);
    struct api_request translated;
    int rc = translate(client, kinds, request, &translated, err);
    if (rc)
        return rc;
    int64_t began_us = client->metrics ? clock_mono_us() : 0;
    struct api_response *response = handle(client->server, &translated, request->in_switch);
    local_metrics_record(client->metrics, translated.verb, response->status, began_us);
    rc = read_answer(&translated, response, request, out, err);
    api_response_free(response);
    return rc;
}

static void local_request_all(struct client *base, struct client_call *calls, size_t count)
{
    struct local_client *client = (struct local_client *)base;
    mem_auto struct api_request *requests = mem_calloc(count, sizeof(*requests));
    mem_auto struct answer *answers = mem_calloc(count, sizeof(*answers));
    mem_auto struct client_call **sent = mem_calloc(count, sizeof(struct client_call *));
    kind_set_auto const struct kind_set *kinds = kinds_now(client->server->kinds);
    size_t n = 0;
    for (size_t i = 0; i < count; i++) {
        if (translate(client, kinds, &calls[i].request, &requests[n], &calls[i].err))
            continue;
        requests[n].may_block = count == 1; /* else the first would be alone in its block */
        answers[n].in_switch = manner_of(client->server, calls[i].request.in_switch);
        sent[n++] = &calls[i];
    }
    int64_t began_us = clock_mono_us();
    while (n && !handle_round(client->server, requests, answers, n))
        ;
    for (size_t i = 0; i < n; i++) {
        local_metrics_record(client->metrics, requests[i].verb, answers[i].response->status, began_us);
        if (sent[i]->request.extent == CLIENT_WHOLE)
            sent[i]->request.extent = CLIENT_LEAN;
        read_answer(&requests[i], answers[i].response, &sent[i]->request,
                    sent[i]->no_out ? NULL : &sent[i]->out, &sent[i]->err);
        api_response_free(answers[i].response);
    }
}

static void put_contents(void *arg, const char *group, const char *resource, size_t count)
{
    mem_auto char *name = mem_printf("%s.%s", resource, group);
    json_set_int(arg, name, (int64_t)count);
}

/* When the server stops, it may be of a switch; no write can follow from it while that goes on. */
static struct state_snapshot *snapshot_outside_switch(struct api_server *server)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    for (;;) {
        uint64_t branch;
        bool entered = enter_branch(server, CLIENT_WAIT, &branch);
        struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
        if (!entered || branch == ledger_branch(server->ledger))
            return snapshot;
        ops->snapshot_end(snapshot);
    }
}

static json_t *local_contents(struct client *base, const char *namespace)
{
    struct api_server *server = ((struct local_client *)base)->server;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = snapshot_outside_switch(server);
    json_t *contents = json_object();
    state_contents(ops, snapshot, namespace, put_contents, contents);
    ops->snapshot_end(snapshot);
    return contents;
}

struct api_response *local_watch_open(struct local_client *client, const struct client_resource *resource,
                                      const char *namespace, const char *field_selector)
{
    struct client_request request = {
        .verb = CLIENT_LIST, .resource = *resource, .namespace = namespace, .field_selector = field_selector};
    kind_set_auto const struct kind_set *kinds = kinds_now(client->server->kinds);
    struct api_request translated;
    if (translate(client, kinds, &request, &translated, NULL))
        return NULL;
    translated.verb = API_WATCH;
    translated.allow_bookmarks = true;
    translated.send_initial_events = translated.send_initial_events_set = true;
    translated.resource_version_match = "NotOlderThan";
    return handle(client->server, &translated, CLIENT_FAIL);
}

static struct ledger *ledger_of(struct client *base)
{
    return ((struct local_client *)base)->server->ledger;
}

static bool local_owns(struct client *base, const struct client_resource *kind, const void *work, size_t len)
{
    struct ledger_kind on = {kind ? kind->group : NULL, kind ? kind->resource : NULL};
    return ledger_owns(ledger_of(base), kind ? &on : NULL, work, len);
}

static bool local_overlooks(struct client *base, const struct client_resource *kind)
{
    struct ledger_kind on = {kind ? kind->group : NULL, kind ? kind->resource : NULL};
    return ledger_overlooks(ledger_of(base), kind ? &on : NULL);
}

static enum client_liveness local_liveness(struct client *base, const char *node)
{
    return api_liveness_in(((struct local_client *)base)->server, NULL, node);
}

static void on_node_event(void *arg, enum ledger_event event)
{
    struct local_client *client = arg;
    if (event == LEDGER_EVENT_MEMBERS)
        client->members_fn(client->members_arg);
}

static void local_on_members(struct client *base, client_members_fn fn, void *arg)
{
    struct local_client *client = (struct local_client *)base;
    if (client->members_fn)
        api_events_remove(client->server, on_node_event, client);
    client->members_fn = fn;
    client->members_arg = arg;
    if (fn)
        api_events_add(client->server, on_node_event, client);
}

static struct kinds *local_kinds(struct client *base)
{
    struct api_server *server = ((struct local_client *)base)->server;
    custom_kinds_await(server, NULL, NULL);
    return server->kinds;
}

static struct client *local_as(struct client *base, const char *account)
{
    static const char *const groups[] = {"system:serviceaccounts", "system:serviceaccounts:kube-system",
                                         "system:authenticated", CLIENT_CONTROLLERS};
    struct local_client *client = (struct local_client *)base,
                        *parent = client->parent ? client->parent : client;
    mem_auto char *user = mem_printf("system:serviceaccount:kube-system:%s", account);
    pthread_mutex_lock(&parent->lock);
    struct local_client **at = &parent->next;
    while (*at && strcmp((*at)->user, user) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = (struct local_client *)api_local_client(parent->server, user, groups,
                                                      sizeof(groups) / sizeof(*groups));
        (*at)->parent = parent;
    }
    client = *at;
    pthread_mutex_unlock(&parent->lock);
    return &client->base;
}

static const struct client_ops local_ops = {
    .request = local_request,
    .request_all = local_request_all,
    .as = local_as,
    .contents = local_contents,
    .kinds = local_kinds,
    .watch_start = local_watch_start,
    .watch_start_metadata = local_watch_start_metadata,
    .watch_stop = local_watch_stop,
    .owns = local_owns,
    .overlooks = local_overlooks,
    .liveness = local_liveness,
    .on_members = local_on_members,
    .partition = &local_partition_ops,
};

struct client *api_local_client(struct api_server *server, const char *user, const char *const *groups,
                                size_t group_count)
{
    struct local_client *client = mem_zalloc(sizeof(*client));
    client->base.ops = &local_ops;
    client->user = mem_strdup(user);
    client->base.user = client->user;
    client->server = server;
    /* "system:kube-scheduler" signs its fields as "kube-scheduler". */
    const char *colon = strrchr(user, ':');
    client->manager = mem_strdup(colon ? colon + 1 : user);
    client->groups = mem_calloc(group_count + 1, sizeof(*client->groups));
    for (size_t i = 0; i < group_count; i++)
        client->groups[i] = mem_strdup(groups[i]);
    client->identity = (struct api_user){.name = client->user,
                                         .uid = "",
                                         .groups = (const char *const *)client->groups,
                                         .group_count = group_count};
    local_dispatcher_start(client);
    return &client->base;
}

void api_local_client_free(struct client *base)
{
    if (!base)
        return;
    struct local_client *client = (struct local_client *)base;
    local_on_members(base, NULL, NULL);
    local_dispatcher_stop(client);
    api_local_client_free((struct client *)client->next);
    for (size_t i = 0; i < client->identity.group_count; i++)
        free(client->groups[i]);
    free(client->groups);
    free(client->user);
    free(client->manager);
    local_metrics_free(client->metrics);
    free(client);
}
