/*
 * Admission webhooks: mutating ones are called in sequence, validating ones in parallel. The calls go through
 * context/external_call.h: these steps run again after each response, and get one webhook further.
 */
#include "admission/attributes.h"
#include "admission/match.h"
#include "admission/mutation.h"
#include "admission/verdict.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/compiled.h"
#include "context/external_call.h"
#include "object/patch/patch.h"

#define INTERNAL "Internal error occurred: "
#define ANSWER_MAX (2 * (size_t)API_BODY_MAX) /* a patch may have a whole object, in base64 */

/* ---- configurations ---- */

struct hook {
    const json_t *spec; /* NULL ends a list of them */
    const char *configuration;
    struct verdict_source source;
    struct match_selectors selectors;
    struct cel_conditions *conditions;
};

/* The first version that both know is spoken. */
static bool speaks_beta(const json_t *spec)
{
    size_t i;
    const json_t *version;
    json_array_foreach(json_object_get(spec, "admissionReviewVersions"), i, version)
    {
        if (!strcmp(json_or_empty_(version), "v1"))
            return false;
        if (!strcmp(json_or_empty_(version), "v1beta1"))
            return true;
    }
    return false;
}

static struct hook *make_hooks(const json_t *configuration, bool mutates)
{
    const json_t *specs = json_object_get(configuration, "webhooks"), *spec;
    struct hook *hooks = mem_calloc(json_array_size(specs) + 1, sizeof(*hooks));
    size_t i;
    json_array_foreach(specs, i, spec)
    {
        hooks[i] = (struct hook){.spec = spec,
                                 .configuration = kube_name(configuration),
                                 .source = {json_str_or_empty(spec, "name"), mutates, speaks_beta(spec)}};
        match_selectors_read(&hooks[i].selectors, spec);
        hooks[i].conditions = cel_conditions_compile(json_object_get(spec, "matchConditions"), false);
    }
    return hooks;
}

static void *make_mutating(const json_t *configuration)
{
    return make_hooks(configuration, true);
}

static void *make_validating(const json_t *configuration)
{
    return make_hooks(configuration, false);
}

static void free_hooks(void *hooks)
{
    for (struct hook *hook = hooks; hook->spec; hook++) {
        match_selectors_free(&hook->selectors);
        cel_conditions_free(hook->conditions);
    }
    free(hooks);
}

static const struct compiled_type mutating = {ADMISSION_GROUP, "mutatingwebhookconfigurations", make_mutating,
                                              free_hooks};
static const struct compiled_type validating = {ADMISSION_GROUP, "validatingwebhookconfigurations",
                                                make_validating, free_hooks};

/* ---- one webhook ---- */

/* A webhook's part in one request. */
struct turn {
    const struct hook *hook;
    unsigned index;   /* by which the audit log knows it */
    bool failed_open; /* when it was asked last */
    unsigned asked;   /* how often */
    unsigned changes; /* of the object, when it had had its say */
};

static bool may_fail(const struct hook *hook)
{
    return !strcmp(json_str_or_empty(hook->spec, "failurePolicy"), "Ignore");
}

/* What it is to be asked; *request stays NULL when it is not concerned. */
static int prepare(struct api_call *call, const struct hook *hook, json_t *object,
                   const struct schema_kind **form, json_t **request)
{
    *form = match_rules(call, object, json_object_get(hook->spec, "rules"),
                        json_str_or_empty(hook->spec, "matchPolicy"));
    int rc = *form ? match_selectors(call, object, &hook->selectors) : 0;
    if (rc <= 0)
        return rc;
    json_auto_t *description = NULL;
    rc = attributes_describe(call, object, *form, &description);
    if (rc)
        return rc;
    struct cel_request variables = attributes_for_cel(call, description);
    struct err why;
    int met = cel_conditions_match(hook->conditions, &variables, &why);
    if ((rc = call_check_left(call)))
        return rc;
    if (met > 0)
        *request = json_incref(description);
    return met < 0 && !may_fail(hook) ? call_forbidden(call, attributes_name(call, object), "%s", why.message)
                                      : 0;
}

static int failed(struct api_call *call, const struct hook *hook, const struct err *why)
{
    mem_auto char *text = mem_printf("failed calling webhook \"%s\": %s", hook->source.name, why->message);
    /* It was not asked: to ignore that would let anybody pass who sends enough, or at the right moment. */
    if (why->code == ERR_TOO_MANY || why->code == ERR_GONE) {
        call->retry_after_s = 1;
        return err_set(&call->err, why->code == ERR_GONE ? ERR_UNAVAILABLE : ERR_TOO_MANY, "%s", text);
    }
    if (!may_fail(hook))
        return err_set(&call->err, ERR_INTERNAL, INTERNAL "%s", text);
    log_info("admission", "ignored: %s", text);
    return 0;
}

static int ask(struct api_call *call, struct turn *turn, json_t *request, struct verdict *verdict)
{
    const struct hook *hook = turn->hook;
    mem_auto char *label = mem_printf("%d %s %s %u", hook->source.mutating, hook->configuration,
                                      hook->source.name, turn->asked++);
    json_auto_t *review =
        json_pack("{s:s, s:s+, s:O}", "kind", "AdmissionReview", "apiVersion", "admission.k8s.io/",
                  hook->source.beta ? "v1beta1" : "v1", "request", request);
    int64_t timeout_s = json_int_or(0, hook->spec, "timeoutSeconds");
    struct webhook_question question = {.config = json_object_get(hook->spec, "clientConfig"),
                                        .review = review,
                                        .timeout_s = timeout_s > 0 ? (int)timeout_s : 1,
                                        .answer_max = ANSWER_MAX};
    json_t *response;
    struct err why;
    int rc = call_ask(call, label, &question, &response, &why);
    if (!rc)
        rc = verdict_read(verdict, &hook->source, response, &why);
    bool fails = rc && rc != ERR_WAITS;
    if (fails)
        rc = failed(call, hook, &why);
    turn->failed_open = fails && !rc;
    return rc;
}

static int bad_patch(struct api_call *call, const struct hook *hook)
{
    call->err.code = ERR_INTERNAL;
    return err_wrap(&call->err, INTERNAL "the patch of admission webhook \"%s\"", hook->source.name);
}

/* ERR_BAD_REQUEST: it does not apply. */
static int apply(struct api_call *call, json_t *object, const struct schema_kind *form, const json_t *shown,
                 const json_t *patch)
{
    json_auto_t *patched = NULL;
    if (call->admission.operation & (ADMISSION_DELETE | ADMISSION_CONNECT))
        return err_set(&call->err, ERR_BAD_REQUEST, "a %s has no object to be modified",
                       attributes_operation(call));
    if (patch_json(shown, patch, &patched, &call->err))
        return ERR_BAD_REQUEST;
    return attributes_replace(call, object, form, shown, patched);
}

/* What it has to say to the client, and to auditors. */
static void pass_on(struct api_call *call, const struct hook *hook, const struct verdict *verdict)
{
    const char *key;
    const json_t *value;
    for (size_t i = 0; i < json_array_size(verdict->warnings); i++)
        call_warn(call, "%s", json_or_empty_(json_array_get(verdict->warnings, i)));
    json_object_foreach(verdict->annotations, key, value)
    {
        mem_auto char *name = mem_printf("%s/%s", hook->source.name, key);
        call_annotate(call, name, json_or_empty_(value));
    }
}

static void annotate_turn(struct api_call *call, const struct turn *turn, const char *what, const char *text)
{
    mem_auto char *key =
        mem_printf("%s.webhook.admission.k8s.io/round_%u_index_%u", what, turn->asked - 1, turn->index);
    call_annotate(call, key, text);
}

/* Takes facts over. */
static void annotate_facts(struct api_call *call, const struct turn *turn, const char *what, json_t *facts)
{
    json_auto_t *entry =
        json_pack("{ss ss}", "configuration", turn->hook->configuration, "webhook", turn->hook->source.name);
    buf_auto struct buf text = BUF_INIT;
    json_object_update_new(entry, facts);
    json_dump_buf(&text, entry);
    annotate_turn(call, turn, what, buf_str(&text));
}

/* What came of asking it, for the audit log. patch: that was applied, or NULL. */
static void record(struct api_call *call, const struct turn *turn, json_t *patch, bool mutated)
{
    const struct verdict_source *source = &turn->hook->source;
    if (turn->failed_open)
        annotate_turn(call, turn, source->mutating ? "failed-open.mutation" : "failed-open.validating",
                      source->name);
    if (source->mutating)
        annotate_facts(call, turn, "mutation", json_pack("{sb}", "mutated", mutated));
    if (patch)
        annotate_facts(call, turn, "patch", json_pack("{sO ss}", "patch", patch, "patchType", "JSONPatch"));
}

static int consult(struct api_call *call, struct turn *turn, json_t *object)
{
    const struct schema_kind *form;
    json_auto_t *request = NULL;
    verdict_auto struct verdict verdict = {0};
    int rc = prepare(call, turn->hook, object, &form, &request);
    if (!rc && request)
        rc = ask(call, turn, request, &verdict);
    pass_on(call, turn->hook, &verdict);
    unsigned before = call->admission.changes;
    if (verdict.patch)
        rc = apply(call, object, form, json_object_get(request, "object"), verdict.patch);
    turn->changes = call->admission.changes;
    if (request && rc != ERR_WAITS && call->request->annotations)
        record(call, turn, rc ? NULL : verdict.patch, turn->changes != before);
    if (verdict.refusal)
        return call_refuse(call, verdict.refusal);
    return rc == ERR_BAD_REQUEST ? bad_patch(call, turn->hook) : rc;
}

/* ---- all of them ---- */

static int turns_find(struct webhook_turns *out, struct api_call *call, const struct compiled_type *type)
{
    *out = (struct webhook_turns){0};
    if (match_is_nobody(call))
        return 0;
    int rc = compiled_find(&out->set, call->server, call_snapshot(call), type, &call->err);
    for (size_t i = 0; i < compiled_count(out->set); i++) {
        for (const struct hook *hook = compiled_at(out->set, i)->product; hook->spec; hook++) {
            out->items = mem_reallocarray(out->items, out->count + 1, sizeof(*out->items));
            out->items[out->count] = (struct turn){.hook = hook, .index = (unsigned)out->count};
            out->count++;
        }
    }
    return rc;
}

void webhook_turns_free(struct webhook_turns *turns)
{
    compiled_release(&turns->set);
    free(turns->items);
}

static bool wants_reinvocation(const struct api_call *call, const struct turn *turn)
{
    return turn->asked && turn->changes != call->admission.changes &&
           !strcmp(json_str_or_empty(turn->hook->spec, "reinvocationPolicy"), "IfNeeded");
}

int mutation_run_webhooks(struct api_call *call, json_t *object, struct webhook_turns *turns,
                          bool second_round)
{
    int rc = second_round ? 0 : turns_find(turns, call, &mutating);
    for (size_t i = 0; !rc && i < turns->count; i++)
        if (!second_round || wants_reinvocation(call, &turns->items[i]))
            rc = consult(call, &turns->items[i], object);
    return rc;
}

int admission_webhooks_validate(struct api_call *call, json_t *object)
{
    struct webhook_turns turns;
    int rc = turns_find(&turns, call, &validating);
    unsigned concerned = 0; /* only these are counted here */
    for (size_t i = 0; (!rc || rc == ERR_WAITS) && i < turns.count; i++) {
        turns.items[i].index = concerned;
        int said = consult(call, &turns.items[i], object);
        concerned += turns.items[i].asked;
        rc = said ? said : rc;
    }
    webhook_turns_free(&turns);
    return rc;
}
