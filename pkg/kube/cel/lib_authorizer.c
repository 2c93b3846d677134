/*
 * The authorizer library: authorizer.group('apps').resource('deployments').check('get').allowed(). Each call
 * adds to an authorization request.
 */
#include "cel/function_internal.h"

#include "cel/admission.h"
#include "codec/json.h"
#include "object/names.h"

struct question {
    const struct cel_request *request;
    struct cel_access access;
    bool allowed;
    struct cel_value reason;
};

struct cel_value cel__authorizer(struct cel_run *run, const struct cel_request *request, enum cel_kind kind)
{
    const json_t *about = kind == CEL_RESOURCE_CHECK ? request->request : NULL;
    struct question *question = cel__alloc(run, sizeof(*question));
    question->request = request;
    question->access = (struct cel_access){
        .account_namespace = "",
        .account = "",
        .verb = "",
        .path = "",
        .group = json_str_or_empty(about, "requestResource", "group"),
        .resource = json_str_or_empty(about, "requestResource", "resource"),
        .subresource = json_str_or_empty(about, "subResource"),
        .namespace = json_str_or_empty(about, "namespace"),
        .name = json_str_or_empty(about, "name"),
        .field_selector = "",
        .label_selector = "",
    };
    return CEL__VALUE(kind, .opaque = question);
}

#define MEMBER(name) offsetof(struct cel_access, name)

/* The receiver's question with the argument for the member that the variant names. */
static struct question *extend(const struct cel__call *call)
{
    struct question *question = cel__dup(call->run, call->args[0].opaque, sizeof(*question));
    *(const char **)((char *)&question->access + call->variant) = cel__c_string(call->run, call->args[1]);
    return question;
}

static struct cel_value path(const struct cel__call *call)
{
    const struct question *question = extend(call);
    return cel_trim(call->args[1]).len ? CEL__VALUE(CEL_PATH_CHECK, .opaque = question)
                                       : cel__fault("path must not be empty");
}

static struct cel_value group(const struct cel__call *call)
{
    return CEL__VALUE(CEL_GROUP_CHECK, .opaque = extend(call));
}

static struct cel_value narrow(const struct cel__call *call)
{
    return CEL__VALUE(CEL_RESOURCE_CHECK, .opaque = extend(call));
}

static struct cel_value resource(const struct cel__call *call)
{
    struct cel_value narrowed = narrow(call);
    return cel_trim(call->args[1]).len ? narrowed : cel__fault("resource must not be empty");
}

static struct cel_value service_account(const struct cel__call *call)
{
    struct question *question = extend(call);
    struct name_faults faults = {0};
    question->access.account = cel__c_string(call->run, call->args[2]);
    if (!name_check_dns_subdomain(&faults, question->access.account))
        return cel__fault("Invalid service account name");
    if (!name_check_dns_label(&faults, question->access.account_namespace))
        return cel__fault("Invalid service account namespace");
    return CEL__VALUE(CEL_AUTHORIZER, .opaque = question);
}

static struct cel_value check(const struct cel__call *call)
{
    struct question *question = extend(call);
    question->allowed =
        question->request->authorize(question->request->arg, &question->access, cel__text(call->run));
    question->reason = cel__text_value(call->run);
    return CEL__VALUE(CEL_DECISION, .opaque = question);
}

static struct cel_value allowed(const struct cel__call *call)
{
    return cel__bool(((const struct question *)call->args[0].opaque)->allowed);
}

static struct cel_value reason(const struct cel__call *call)
{
    return ((const struct question *)call->args[0].opaque)->reason;
}

/* The authorizer always comes to a decision. The variant is the kind of the result. */
static struct cel_value no_error(const struct cel__call *call)
{
    return call->variant == CEL_BOOL ? cel__bool(false) : cel__str("");
}

#define T_AUTHORIZER CEL_T(AUTHORIZER)
#define T_RESOURCE CEL_T(RESOURCE_CHECK)
#define T_DECISION CEL_T(DECISION)

const struct cel__overload cel__authorization[] = {
    {".path", {T_AUTHORIZER, T_STRING}, CEL_T(PATH_CHECK), path, .variant = MEMBER(path)},
    {".group", {T_AUTHORIZER, T_STRING}, CEL_T(GROUP_CHECK), group, .variant = MEMBER(group)},
    {".serviceAccount",
     {T_AUTHORIZER, T_STRING, T_STRING},
     T_AUTHORIZER,
     service_account,
     .variant = MEMBER(account_namespace)},
    {".resource", {CEL_T(GROUP_CHECK), T_STRING}, T_RESOURCE, resource, .variant = MEMBER(resource)},
    {".subresource", {T_RESOURCE, T_STRING}, T_RESOURCE, narrow, .variant = MEMBER(subresource)},
    {".namespace", {T_RESOURCE, T_STRING}, T_RESOURCE, narrow, .variant = MEMBER(namespace)},
    {".name", {T_RESOURCE, T_STRING}, T_RESOURCE, narrow, .variant = MEMBER(name)},
    {".fieldSelector", {T_RESOURCE, T_STRING}, T_RESOURCE, narrow, PRICE_SELECTOR, MEMBER(field_selector)},
    {".labelSelector", {T_RESOURCE, T_STRING}, T_RESOURCE, narrow, PRICE_SELECTOR, MEMBER(label_selector)},
    {".check", {CEL_T(PATH_CHECK), T_STRING}, T_DECISION, check, PRICE_AUTHORIZE, MEMBER(verb)},
    {".check", {T_RESOURCE, T_STRING}, T_DECISION, check, PRICE_AUTHORIZE, MEMBER(verb)},
    {".allowed", {T_DECISION}, T_BOOL, .function = allowed},
    {".reason", {T_DECISION}, T_STRING, .function = reason},
    {".errored", {T_DECISION}, T_BOOL, no_error, .variant = CEL_BOOL},
    {".error", {T_DECISION}, T_STRING, no_error, .variant = CEL_STRING},
    {0},
};
