/* Requests of users and of programs in containers, as the HTTP edge hands them to the verbs. See world.h. */
#include "check.h"

#include "api_fixture.h"

#include "context/programs.h"

#define TIMEOUT_US (60 * SECOND)

/* It outlives an asker that has given up. */
struct exchange {
    struct api_server *api;
    struct api_request request;
    struct buf body;
    char namespace[NAME_SIZE], name[NAME_SIZE];
    struct answer answer;
};

static void *serve(void *arg)
{
    struct exchange *x = arg;
    struct api_response *response = api_run(x->api, &x->request);
    json_auto_t *body = response->list
                            ? api_list_items(response->list)
                            : json_parse_stored(buf_str(&response->body), response->body.len, NULL);
    x->answer = (struct answer){.status = response->status,
                                .body = json_incref(response->list ? json_at(body, "items") : body),
                                .warned = json_array_size(response->warnings) > 0};
    api_response_free(response);
    buf_free(&x->body);
    return x;
}

struct answer ask(struct sim_node *node, struct question q)
{
    static const char *const programs[] = {"system:masters", PROGRAMS_GROUP};
    json_auto_t *body = q.body;
    if (!node->api)
        return (struct answer){0};
    struct exchange *x = mem_zalloc(sizeof(*x));
    x->api = node->api;
    snprintf(x->namespace, sizeof(x->namespace), "%s", q.namespace ?: "");
    snprintf(x->name, sizeof(x->name), "%s", q.name ?: "");
    if (body)
        json_dump_buf(&x->body, body);
    x->request = (struct api_request){
        .user = {.name = "admin", .uid = "", .groups = q.program ? programs : api_masters, .group_count = 2},
        .verb = q.verb,
        .kind = api_kind(q.resource),
        .subresource = "",
        .namespace = x->namespace,
        .name = x->name,
        .content_type = q.verb == API_PATCH ? "application/merge-patch+json" : "application/json",
        .body = x->body.data,
        .body_len = x->body.len,
        .grace_period_s = -1,
        .user_agent = q.agent ?: "kubectl"};
    if (!fiber_join(fiber_spawn(&node->process, serve, x), now_us() + (q.timeout_us ?: TIMEOUT_US)))
        return (struct answer){0};
    struct answer answer = x->answer;
    free(x);
    return answer;
}

void answer_free(struct answer *answer)
{
    json_decref(answer->body);
}

bool answer_ok(const struct answer *answer)
{
    return answer->status / 100 == 2;
}

static json_t *user_read(struct sim_node *node, struct question q)
{
    answer_auto struct answer answer = ask(node, q);
    if (!answer_ok(&answer) && answer.status != 404)
        give_up("%s answers a read of %s with %d", node->name, q.resource, answer.status);
    return answer_ok(&answer) ? json_incref(answer.body) : NULL;
}

json_t *user_get(struct sim_node *node, const char *resource, const char *namespace, const char *name)
{
    return user_read(node, (struct question){.verb = API_GET, resource, namespace, name});
}

json_t *user_list(struct sim_node *node, const char *resource, const char *namespace)
{
    return user_read(node, (struct question){.verb = API_LIST, resource, namespace});
}

bool user_write(struct sim_node *node, const struct space *space, struct question q)
{
    mem_auto char *name = mem_strdup(q.name ?: json_str(q.body, "metadata", "name"));
    q.namespace = space ? space->name : NULL;
    answer_auto struct answer answer = ask(node, q);
    trace("user at %s: %s %s %s: %d %s", node->name, api_verb_name(q.verb), q.resource, name, answer.status,
          answer_ok(&answer) ? "" : json_str_or_empty(answer.body, "message"));
    if (answer.status / 100 == 4 && answer.status != 404 && answer.status != 409)
        give_up("a write is refused: %s", json_str_or_empty(answer.body, "message"));
    if (world.partitioned && answer_ok(&answer))
        world.episode->sides_written |= 1u << side_of(node);
    check_answer(node, space, &q, &answer);
    return answer_ok(&answer);
}

struct act act_now(const struct sim_node *node)
{
    return (struct act){now_us(), node, world.partitioned ? world.episode : NULL};
}

/* ---- all writes, also the components' ---- */

struct write {
    api_done_fn done;
    void *arg;
    const struct sim_node *bound_to;
    char text[256];
};

static void on_written(void *arg, struct api_response *response)
{
    mem_auto struct write *w = arg;
    trace("  %s: %d", w->text, response->status);
    if (w->bound_to && response->status / 100 == 2)
        check_binding(node_here(), w->bound_to, w->text);
    w->done(w->arg, response);
}

WRAP(void, api_handle, struct api_server *server, struct api_request *request, api_done_fn done, void *arg)
{
    if (request->verb < API_CREATE) {
        __real_api_handle(server, request, done, arg);
        return;
    }
    struct write *w = mem_alloc(sizeof(*w));
    *w = (struct write){done, arg, node_named(json_str_or_empty(request->body_value, "target", "name")), ""};
    const char *user = strrchr(request->user.name, ':');
    const json_t *metadata = json_at(request->body_value, "metadata");
    snprintf(w->text, sizeof(w->text), "%s: %s %s%s%s %s", user ? user + 1 : request->user.name,
             api_verb_name(request->verb), request->kind->plural, *request->subresource ? "/" : "",
             request->subresource,
             *request->name ? request->name : json_str(metadata, "name") ?: json_str_or_empty(metadata, "generateName"));
    __real_api_handle(server, request, on_written, w);
}
