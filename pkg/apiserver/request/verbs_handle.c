/* api_handle: authorizes a request and hands it to its verb. */
#include "request/verbs.h"

#include "admission/admission.h"
#include "admission/agent_scope.h"
#include "admission/kubelets.h"
#include "base/mem.h"
#include "context/external_call.h"
#include "context/guards.h"
#include "object/selector/selector.h"
#include "request/verbs_lock.h"
#include "request/verbs_partition.h"
#include "request/verbs_unreachable.h"
#include "watch/await.h"

#include <assert.h>
#include <stdio.h>

/* A list or watch of one object by field selector is authorized as a request for that name, as upstream does.
 */
static void selected_name(const struct api_request *request, char *out, size_t size)
{
    struct selector *fields = NULL;
    const char *name = NULL;
    struct err err = {0};
    if (request->field_selector && strstr(request->field_selector, "metadata.name") &&
        !selector_parse_fields(&fields, request->field_selector, request->kind, &err))
        name = selector_requires(fields, "metadata.name");
    snprintf(out, size, "%s", name ? name : "");
    selector_free(fields);
}

/* call may be NULL. */
static int authorize(struct api_server *server, const struct api_request *request, struct api_call *call,
                     struct err *err)
{
    char selected[256];
    struct rbac_attributes attributes = {
        .verb = api_verb_name(request->verb),
        .group = request->kind->group,
        .resource = request->kind->plural,
        .subresource = request->subresource,
        .namespace = request->namespace,
        .name = request->name,
    };
    if ((request->verb == API_LIST || request->verb == API_WATCH) && !*request->name) {
        selected_name(request, selected, sizeof(selected));
        attributes.name = selected;
    }
    /* The namespace of a namespace is itself, so that a Role in it can grant access to it. */
    if (request->kind->opens_namespace)
        attributes.namespace = request->name;
    int rc = agent_name(&request->user)
                 ? agent_authorize(server, &request->user, &attributes, request->field_selector, err)
                 : api_authorize(server, &request->user, &attributes, err);
    if (!rc && call)
        rc = guards_check_right(call, &attributes);
    return rc || request->in_process
               ? rc
               : kubelet_authorize(server, &request->user, &attributes, request->field_selector, err);
}

int api_authorize_request(struct api_server *server, const struct api_request *request, struct err *err)
{
    return authorize(server, request, NULL, err);
}

typedef int (*verb_fn)(struct api_call *call);

/* What is sent to have something done or told, and is no object: by its kind, whichever resource takes it. */
static const struct {
    const char *group, *kind;
    verb_fn fn;
} actions[] = {
    {"", "Binding", verbs_binding},         {"", "ComponentStatus", verbs_components},
    {"policy", "Eviction", verbs_eviction}, {"authentication.k8s.io", "TokenRequest", verbs_token},
    {"autoscaling", "Scale", verbs_scale},
};

static verb_fn find_action(const struct api_call *call)
{
    const struct schema_kind *kind = call->kind;
    const struct schema_subresource *sub = schema_subresource_find(kind, call->request->subresource);
    if (sub ? !schema_has_text(sub->verbs, api_verb_name(call->request->verb)) : !kind->virtual_)
        return NULL;
    for (size_t i = 0; i < sizeof(actions) / sizeof(*actions); i++)
        if (!strcmp(actions[i].kind, sub ? sub->kind : kind->kind) &&
            !strcmp(actions[i].group, sub && sub->group ? sub->group : kind->group))
            return actions[i].fn;
    return sub ? NULL : verbs_review;
}

/* The edge connects, once this is answered. */
static int admit_connection(struct api_call *call)
{
    call->dry_run = false;
    int rc = admission_of_action(call, ADMISSION_CONNECT, call->request->connect, NULL);
    if (!rc)
        call_reply_object(call, 200, call_success(200));
    return rc;
}

static int method_not_supported(struct api_call *call)
{
    char resource[256];
    kind_group_resource(resource, sizeof(resource), call->kind);
    return err_set(&call->err, ERR_METHOD, "%s is not supported on resources of kind \"%s\"",
                   api_verb_name(call->request->verb), resource);
}

/* Reviews, tokens and connections are asked for with a POST, too. */
static bool writes(const struct api_call *call, verb_fn action)
{
    enum api_verb verb = call->request->verb;
    return verb != API_GET && verb != API_LIST && verb != API_WATCH && action != admit_connection &&
           action != verbs_review && action != verbs_token;
}

static int dispatch(struct api_call *call)
{
    static const verb_fn verbs[] = {
        [API_GET] = verbs_get,       [API_LIST] = verbs_list,
        [API_WATCH] = verbs_watch,   [API_CREATE] = verbs_create,
        [API_UPDATE] = verbs_update, [API_PATCH] = verbs_patch,
        [API_DELETE] = verbs_delete, [API_DELETE_COLLECTION] = verbs_delete_collection,
    };
    int rc = call_check_left(call);
    if (!rc)
        rc = authorize(call->server, call->request, call, &call->err);
    if (!rc)
        rc = guards_check_definition(call);
    if (!rc && !call->request->connect)
        rc = options_check(call);
    if (!rc && call->request->lock)
        rc = lock_check_request(call);
    if (rc)
        return rc;
    if (call_form(call)->deprecated)
        call_warn(call, "%s", call_form(call)->deprecated);
    if (call->request->lock && call->request->verb == API_GET)
        return lock_show(call);
    if (unreachable_is_request(call))
        return verbs_unreachable(call);
    verb_fn fn = call->request->connect ? admit_connection : find_action(call);
    if (writes(call, fn) && partition_check_request(call))
        return call->err.code;
    if (fn)
        return fn(call);
    const char *subresource = call->request->subresource;
    bool whole = !*subresource;
    bool in_place = call->request->verb == API_GET || call->request->verb == API_UPDATE ||
                    call->request->verb == API_PATCH;
    /* Of a part that the kind's rules do not know, nobody could say what it may change. */
    bool known = schema_subresource_find(call->kind, subresource) &&
                 (!strcmp(subresource, "status") || kind_part(call->kind, subresource));
    if (!whole && !(in_place && known))
        return method_not_supported(call);
    return verbs[call->request->verb](call);
}

/* The field manager that a write is recorded under: the one that is named, or the program in the user agent
 * ("kubectl/v1.35.0 (…)"). A header may hold any bytes; what is no printable ASCII is left out. */
static void choose_manager(struct api_call *call)
{
    const struct api_request *request = call->request;
    bool named = request->field_manager && *request->field_manager;
    const char *from = named ? request->field_manager : request->user_agent ? request->user_agent : "";
    size_t len = 0;
    for (; *from && (named || *from != '/') && len < VERBS_MANAGER_MAX; from++)
        if (*from >= ' ' && *from <= '~')
            call->manager[len++] = *from;
    call->manager[len] = '\0';
    if (!len)
        snprintf(call->manager, sizeof(call->manager), "unknown");
}

void api_handle(struct api_server *server, struct api_request *request, api_done_fn done, void *arg)
{
    struct api_call *call = mem_alloc(sizeof(*call));
    *call = (struct api_call){.server = server,
                              .request = request,
                              .done = done,
                              .arg = arg,
                              .kinds = request->kinds ? request->kinds : kind_set_built_in(),
                              .kind = schema_stored(request->kind),
                              .form = request->kind,
                              .dry_run = request->dry_run,
                              .applied = request->restores,
                              .now_us = api_request_now(request)};
    choose_manager(call);
    guards_begin(call);
    int rc = dispatch(call);
    if (rc == ERR_WAITS)
        rc = call_wait(call);
    if (rc) {
        assert(rc < 0);
        rc = guards_explain(call, rc);
        if (awaits_add(server->awaits, call))
            return;
        if (!call->err.code)
            err_set(&call->err, rc, "%s", err_reason(rc));
        call_reply_error(call);
    }
}

void api_response_free(struct api_response *response)
{
    if (!response)
        return;
    buf_free(&response->body);
    if (response->list)
        api_list_free(response->list);
    if (response->watch)
        api_watch_close(response->watch);
    json_decref(response->warnings);
    free(response);
}
