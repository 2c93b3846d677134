/*
 * Delete: at once, gracefully, or when the last finalizer is gone (Kubernetes API concepts: "Resource
 * deletion"; garbage collection: "Cascading deletion").
 */
#include "request/verbs.h"

#include "admission/admission.h"
#include "base/clock.h"
#include "base/mem.h"
#include "context/rv.h"
#include "request/verbs_lock.h"
#include "request/verbs_unreachable.h"

#include <stdio.h>

static void read_policy(const struct api_call *call, struct delete_options *out)
{
    const char *policy = json_str(out->body, "propagationPolicy");
    json_t *orphan = json_object_get(out->body, "orphanDependents");
    if (!policy)
        policy = call->request->propagation_policy;
    bool orphan_set = json_is_boolean(orphan) || call->request->orphan_dependents_set;
    bool orphan_value = json_is_boolean(orphan) ? json_is_true(orphan) : call->request->orphan_dependents;
    out->wish.policy = policy ? policy : "";
    if (orphan_set)
        out->wish.policy = orphan_value ? "Orphan" : "Background";
}

int delete_options_read(struct api_call *call, struct delete_options *out)
{
    *out = (struct delete_options){.wish.grace_s = call->request->grace_period_s};
    if (call->request->body_len > 0 || call->request->body_value) {
        int rc = call_decode_message(call, "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions",
                                     "meta.k8s.io", "", "DeleteOptions", &out->body);
        if (rc)
            return rc;
        out->wish.grace_s = json_int_or(out->wish.grace_s, out->body, "gracePeriodSeconds");
        out->uid = json_str(out->body, "preconditions", "uid");
        out->resource_version = json_str(out->body, "preconditions", "resourceVersion");
        if (json_array_size(json_object_get(out->body, "dryRun")) > 0)
            call->dry_run = true;
    }
    read_policy(call, out);
    return options_check_delete(call, out->body);
}

int delete_check_preconditions(struct api_call *call, const struct delete_options *options)
{
    char why[512];
    const char *name = json_str_or_empty(call->live, "metadata", "name");
    const char *uid = json_str_or_empty(call->live, "metadata", "uid");
    if (options->uid && strcmp(options->uid, uid) != 0) {
        snprintf(
            why, sizeof(why),
            "the UID in the precondition (%.64s) does not match the UID in record (%.64s). The object might "
            "have been deleted and then recreated",
            options->uid, uid);
        return call_conflict(call, name, why);
    }
    uint64_t rv = 0;
    if (options->resource_version &&
        (!rv_parse(options->resource_version, &rv) || rv != call->live_state.rv)) {
        snprintf(
            why, sizeof(why),
            "the ResourceVersion in the precondition (%.32s) does not match the ResourceVersion in record "
            "(%llu). The object might have been modified",
            options->resource_version, (unsigned long long)call->live_state.rv);
        return call_conflict(call, name, why);
    }
    return 0;
}

int delete_decide(struct api_call *call, const struct delete_options *options, enum deletion *outcome,
                  json_t **object)
{
    const struct kind_rules *rules = kind_rules(call->kind);
    int rc = delete_check_preconditions(call, options) ?: lock_check_deletion(call);
    const char *why = !rc && rules->immortal ? rules->immortal(call->live) : NULL;
    if (why)
        rc = call_forbidden(call, json_str_or_empty(call->live, "metadata", "name"), "%s", why);
    /* Time to end is not used up by waiting for a webhook. */
    int64_t now_us = rules->grace_s ? clock_wall_us() : call->now_us;
    if (rc)
        return rc;
    *outcome = deletion_decide(call->kind, call->live, &options->wish, now_us, object);
    unreachable_confirm(call, outcome, *object);
    return 0;
}

static json_t *deleted_status(const struct api_call *call)
{
    json_t *details = json_object();
    json_set_str(details, "name", json_str_or_empty(call->live, "metadata", "name"));
    if (*call_form(call)->group)
        json_set_str(details, "group", call_form(call)->group);
    json_set_str(details, "kind", call_form(call)->plural);
    json_set_str(details, "uid", json_str_or_empty(call->live, "metadata", "uid"));
    return json_pack("{s:s, s:s, s:{}, s:s, s:o}", "kind", "Status", "apiVersion", "v1", "metadata", "status",
                     "Success", "details", details);
}

int delete_live(struct api_call *call, const struct delete_options *options, const char *verb,
                const char *subresource, json_t *reply)
{
    enum deletion outcome;
    json_auto_t *object = NULL;
    int rc = delete_decide(call, options, &outcome, &object);
    if (rc) {
        json_decref(reply);
        return rc;
    }
    if (outcome == DELETION_NOTHING) {
        call_reply_object(call, reply ? 201 : 200, reply ? reply : json_incref(call->live));
        return 0;
    }
    struct call_write write = {.verb = verb,
                               .subresource = subresource,
                               .strict = options->resource_version != NULL,
                               .status = reply ? 201 : 200,
                               .reply = reply};
    if (outcome == DELETION_MARK) {
        if (options->mark)
            options->mark(call, object);
        write.object = object;
    } else {
        write.remove = true;
        if (!reply)
            write.reply = call->kind->delete_answers_object ? json_deep_copy(object) : deleted_status(call);
    }
    return call_commit(call, &write);
}

int verbs_delete(struct api_call *call)
{
    struct delete_options options;
    int rc = delete_options_read(call, &options);
    json_auto_t *body = options.body;
    if (!rc)
        rc = call_live_to_delete(call);
    if (!rc)
        rc = admission_of_deletion(call, body);
    if (!rc && !*options.wish.policy && kind_rules(call->kind)->leaves_dependents)
        call_warn(
            call,
            "child pods are preserved by default when %s are deleted; set propagationPolicy=Background to "
            "remove them or set propagationPolicy=Orphan to suppress this warning",
            call->kind->plural);
    return rc ? rc : delete_live(call, &options, "delete", "", NULL);
}
