/* See http_audit.h. One event is filled in as its request proceeds, and is written at each stage. */
#include "http/http_audit.h"

#include "audit/audit.h"
#include "audit/policy.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "object/encoding/decode.h"
#include "object/selector/selector.h"

#define OBJECT_MAX (256u << 10) /* a larger one would hold up the thread that serves */

struct http_audit {
    struct audit_verdict verdict;
    json_t *event;
    char *selected; /* the one name that a list or watch asks for; NULL: none */
    bool undecided; /* it has failed before it could be authorized */
};

/* Bytes that are no UTF-8 must not keep anything out of the log. */
static void set_text(json_t *object, const char *name, const char *text)
{
    buf_auto struct buf escaped = BUF_INIT;
    if (!text || !*text || !json_object_set_new(object, name, json_string(text)))
        return;
    for (const unsigned char *p = (const unsigned char *)text; *p; p++)
        buf_printf(&escaped, *p < 0x80 ? "%c" : "%%%02X", *p);
    json_set_str(object, name, buf_str(&escaped));
}

static void set_now(json_t *event, const char *name)
{
    char now[TIMEFMT_MAX];
    timefmt_micro(now, clock_wall_us());
    json_set_str(event, name, now);
}

static void set_user(json_t *event, const char *name, const struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    json_object_set_new(event, name, user.name ? api_user_info(&user) : json_object());
}

json_t *http_audit_annotations(struct http_request *request)
{
    return request->audit ? json_object_ensure(request->audit->event, "annotations") : NULL;
}

static void annotate(struct http_request *request, const char *name, const char *value)
{
    json_t *annotations = http_audit_annotations(request);
    json_set_str(annotations, name, ""); /* an empty one is there, too */
    set_text(annotations, name, value);
}

/* A webhook's patch has parts of the object, which may be a Secret. */
static void omit_patches(json_t *annotations)
{
    static const char prefix[] = "patch.webhook.admission.k8s.io/";
    const char *key;
    json_t *value;
    void *next;
    json_object_foreach_safe(annotations, next, key, value)
    {
        if (!strncmp(key, prefix, sizeof(prefix) - 1))
            json_object_del(annotations, key);
    }
}

static void record(struct http_request *request, enum audit_stage stage)
{
    json_t *event = request->audit->event;
    if (request->audit->verdict.omitted & 1u << stage)
        return;
    if (request->audit->verdict.level < AUDIT_REQUEST)
        omit_patches(json_object_get(event, "annotations"));
    json_set_str(event, "stage", audit_stages[stage]);
    set_now(event, "stageTimestamp");
    audit_write(request->http->server->audit, event);
}

/* The caller's, or NULL. Custom kinds are not looked up for one who may be nobody: ConfigMaps have the fields
 * that all kinds have. */
static char *selected_name(struct http_request *request, const struct rbac_attributes *attributes)
{
    const struct route *route = &request->route;
    const char *text = http_argument(request, "fieldSelector");
    bool selects = !strcmp(attributes->verb, "list") || !strcmp(attributes->verb, "watch");
    if (!text || !selects || *attributes->name || attributes->path)
        return NULL;
    const struct kind_set *kinds = kind_set_built_in();
    const struct schema_kind *kind =
        kind_set_by_resource(kinds, route->group, route->version, route->resource)
            ?: kind_set_by_resource(kinds, "", "v1", "configmaps");
    struct selector *fields;
    struct err err;
    if (selector_parse_fields(&fields, text, kind, &err))
        return NULL;
    const char *name = selector_requires(fields, "metadata.name");
    char *copy = name ? mem_strdup(name) : NULL;
    selector_free(fields);
    return copy;
}

static json_t *object_ref(const struct rbac_attributes *attributes, const char *version)
{
    json_t *ref = json_object();
    set_text(ref, "resource", attributes->resource);
    set_text(ref, "namespace", attributes->namespace);
    set_text(ref, "name", attributes->name);
    set_text(ref, "apiGroup", attributes->group);
    set_text(ref, "apiVersion", version);
    set_text(ref, "subresource", attributes->subresource);
    return ref;
}

static json_t *new_event(struct http_request *request, const struct rbac_attributes *attributes,
                         const char *version, enum audit_level level)
{
    char id[RAND_UUID_MAX], address[HTTP_ADDRESS_MAX];
    rand_uuid(id);
    json_t *event = json_pack("{ss ss ss ss ss s[s]}", "kind", "Event", "apiVersion", "audit.k8s.io/v1",
                              "level", audit_levels[level], "auditID", id, "stage", "", "sourceIPs",
                              http_client_address(request, address));
    set_text(event, "requestURI", request->uri);
    set_text(event, "verb", attributes->verb);
    set_user(event, "user", request);
    set_text(event, "userAgent", http_header(request, "User-Agent"));
    if (!attributes->path)
        json_object_set_new(event, "objectRef", object_ref(attributes, version));
    set_now(event, "requestReceivedTimestamp");
    return event;
}

void http_audit_begin(struct http_request *request)
{
    const struct audit *log = request->http->server->audit;
    if (!log)
        return;
    struct rbac_attributes attributes = http_attributes(request);
    char *selected = selected_name(request, &attributes);
    attributes.name = selected ?: attributes.name;
    struct audit_verdict verdict = audit_policy_judge(audit_policy(log), &attributes);
    if (verdict.level == AUDIT_NONE) {
        free(selected);
        return;
    }
    json_t *event = new_event(request, &attributes, request->route.version, verdict.level);
    request->audit =
        mem_dup(&(struct http_audit){verdict, event, selected, false}, sizeof(struct http_audit));
    record(request, AUDIT_RECEIVED);
}

void http_audit_impersonation(struct http_request *request, bool granted)
{
    if (!request->audit)
        return;
    request->audit->undecided = !granted;
    if (granted)
        set_user(request->audit->event, "impersonatedUser", request);
}

/* ---- objects ---- */

/* Of the body, if that is of the kind that the request takes; else NULL. */
static const struct schema_message *message_of_body(const struct http_request *request, const char *name)
{
    const struct schema_kind *kind = request->kind;
    const struct schema_subresource *sub = schema_subresource_find(kind, request->route.subresource);
    if (!strcmp(name, "DeleteOptions"))
        return kind_set_message_by_kind(kind_set_built_in(), "meta.k8s.io", "v1", name);
    if (!strcmp(name, kind->kind))
        return schema_in_protobuf(kind->message) ? kind->message : NULL;
    if (!sub || strcmp(name, sub->kind) != 0)
        return NULL;
    return kind_set_message_by_kind(kind_set_built_in(), sub->group ?: kind->group,
                                    sub->group ? sub->version : kind->version, name);
}

static json_t *read_protobuf(const struct http_request *request)
{
    char version[256], kind[256];
    const uint8_t *raw;
    size_t len;
    json_t *object = NULL;
    struct err err;
    if (protobuf_open((const uint8_t *)request->body.data, request->body.len, version, sizeof(version), kind,
                      sizeof(kind), &raw, &len, &err))
        return NULL;
    const struct schema_message *message = message_of_body(request, kind);
    if (!message || protobuf_decode(message, raw, len, &object, &err))
        return NULL;
    set_text(object, "kind", kind);
    set_text(object, "apiVersion", version);
    return object;
}

/* NULL: it is too large, or cannot be read. */
static json_t *read_body(const struct http_request *request)
{
    const struct buf *body = &request->body;
    struct err err;
    if (!body->len || body->len > OBJECT_MAX)
        return NULL;
    if (strstr(request->content_type, "yaml"))
        return yaml_parse(body->data, body->len, &err);
    if (strcmp(request->content_type, PROTOBUF_MEDIA_TYPE) != 0)
        return json_parse_stored(body->data, body->len, &err);
    return read_protobuf(request);
}

/* Takes the object; NULL: it is too large, or cannot be read. */
static void set_object(struct http_request *request, const char *name, json_t *object)
{
    if (request->audit->verdict.omits_managed_fields)
        json_object_del(json_object_get(object, "metadata"), "managedFields");
    if (object)
        json_object_set_new(request->audit->event, name, object);
    else
        annotate(request, "audit.k8s.io/truncated", "true");
}

/* Only those of resources: what joining nodes send and get are the cluster's secrets. */
static bool records_objects(const struct http_request *request, enum audit_level level)
{
    return request->kind && request->audit->verdict.level >= level;
}

/* What the path does not say of the object. */
static void complete_ref(struct http_request *request, const json_t *sent)
{
    const struct buf *answer = &request->answer.body;
    json_t *ref = json_object_get(request->audit->event, "objectRef");
    set_text(ref, "uid", json_str(sent, "metadata", "uid"));
    set_text(ref, "resourceVersion", json_str(sent, "metadata", "resourceVersion"));
    if (request->verb != API_CREATE || *request->route.name)
        return;
    json_auto_t *made = json_parse_beginning(answer->data, answer->len, "metadata", "managedFields", NULL);
    set_text(ref, "name", json_str(made, "metadata", "name") ?: json_str(sent, "metadata", "name"));
}

/* Failures are a Status; of the other answers, those to most deletions and to some actions. */
static void note_status(struct http_request *request)
{
    static const char beginning[] = "{\"kind\":\"Status\",\"apiVersion\":\"v1\"";
    const struct buf *body = &request->answer.body;
    if (request->answer.status < MHD_HTTP_BAD_REQUEST &&
        strncmp(buf_str(body), beginning, strlen(beginning)) != 0)
        return;
    json_t *status = json_parse_stored(body->data, body->len, NULL);
    json_object_del(status, "kind");
    json_object_del(status, "apiVersion");
    json_object_set_new(request->audit->event, "responseStatus", status);
}

void http_audit_answer(struct http_request *request)
{
    const struct http_answer *answer = &request->answer;
    const struct buf *body = &answer->body;
    if (!request->audit || !answer->is_object || !body->len)
        return;
    note_status(request);
    bool is_recorded = records_objects(request, AUDIT_REQUEST) && request->body.len;
    bool is_object = request->kind && (request->verb == API_CREATE || request->verb == API_UPDATE);
    json_auto_t *sent = is_recorded || is_object ? read_body(request) : NULL;
    if (is_object)
        complete_ref(request, sent);
    if (is_recorded)
        set_object(request, "requestObject", json_incref(sent));
    if (records_objects(request, AUDIT_REQUEST_RESPONSE))
        set_object(request, "responseObject",
                   body->len > OBJECT_MAX ? NULL : json_parse_stored(body->data, body->len, NULL));
}

/* ---- the answer ---- */

/* A refusal may be admission's, too: RBAC tells. What was answered otherwise has been allowed. */
static void annotate_decision(struct http_request *request)
{
    struct rbac_attributes attributes = http_attributes(request);
    attributes.name = request->audit->selected ?: attributes.name;
    struct rbac_policy *policy = ledger_policy(request->http->server->ledger);
    buf_auto struct buf reason = BUF_INIT;
    bool allowed = rbac_allows(policy, &attributes, &reason) || request->status < MHD_HTTP_BAD_REQUEST;
    rbac_policy_release(policy);
    annotate(request, "authorization.k8s.io/decision", allowed ? "allow" : "forbid");
    annotate(request, "authorization.k8s.io/reason", buf_str(&reason));
}

void http_audit_head(struct http_request *request, struct MHD_Response *response)
{
    char tx[2 * TX_ID_SIZE + 1];
    if (!request->audit)
        return;
    json_t *event = request->audit->event;
    json_t *status = json_object_ensure(event, "responseStatus");
    json_object_ensure(status, "metadata");
    json_set_int(status, "code", request->status);
    if (request->kind && request->kind->deprecated)
        annotate(request, "k8s.io/deprecated", "true");
    if (request->who->name && !request->audit->undecided)
        annotate_decision(request);
    hex_encode(tx, request->tx_id, TX_ID_SIZE);
    if (request->has_tx)
        annotate(request, "katena.io/tx", tx);
    if (response)
        MHD_add_response_header(response, "Audit-Id", json_str(event, "auditID"));
    if (!request->counted && request->verb != API_LIST) /* a stream */
        record(request, AUDIT_STARTED);
}

void http_audit_end(struct http_request *request)
{
    if (!request->audit)
        return;
    record(request, AUDIT_COMPLETE);
    json_decref(request->audit->event);
    free(request->audit->selected);
    free(request->audit);
}

void http_audit_inner(struct http_request *request, const struct api_request *write,
                      const struct api_response *response)
{
    struct audit *log = request->http->server->audit;
    char tx[2 * TX_ID_SIZE + 1];
    if (!log)
        return;
    const struct rbac_attributes attributes = {.user = write->user.name,
                                               .groups = write->user.groups,
                                               .group_count = write->user.group_count,
                                               .verb = api_verb_name(write->verb),
                                               .group = write->kind->group,
                                               .resource = write->kind->plural,
                                               .subresource = "",
                                               .namespace = write->namespace,
                                               .name = json_str(write->body_value, "metadata", "name")
                                                           ?: write->name};
    struct audit_verdict verdict = audit_policy_judge(audit_policy(log), &attributes);
    if (verdict.level == AUDIT_NONE || verdict.omitted & 1u << AUDIT_COMPLETE)
        return;
    json_auto_t *event = new_event(request, &attributes, write->kind->version, AUDIT_METADATA);
    const json_t *outer = request->audit ? request->audit->event : NULL;
    if (!json_object_set(event, "impersonatedUser", json_at(outer, "impersonatedUser")))
        json_object_set(event, "user", json_at(outer, "user"));
    json_object_set_new(event, "responseStatus", json_pack("{s{} si}", "metadata", "code", response->status));
    hex_encode(tx, response->tx_id, TX_ID_SIZE);
    if (response->has_tx)
        json_set_str(json_object_ensure(event, "annotations"), "katena.io/tx", tx);
    json_set_str(event, "stage", audit_stages[AUDIT_COMPLETE]);
    set_now(event, "stageTimestamp");
    audit_write(log, event);
}
