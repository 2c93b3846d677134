/* See http_audit.h. One event grows with its request, and is written at each stage. */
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
#include "object/decode.h"

#define OBJECT_MAX (256u << 10) /* a larger one would hold up the thread that serves */

struct http_audit {
    struct audit_verdict verdict;
    json_t *event;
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

static void set_user(struct http_request *request, const char *name)
{
    struct api_user user = api_identity_user(request->who);
    json_object_set_new(request->audit->event, name, user.name ? api_user_info(&user) : json_object());
}

json_t *http_audit_annotations(struct http_request *request)
{
    return request->audit ? json_object_ensure(request->audit->event, "annotations") : NULL;
}

static void annotate(struct http_request *request, const char *name, const char *value)
{
    set_text(http_audit_annotations(request), name, value);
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

static json_t *object_ref(const struct route *route)
{
    json_t *ref = json_object();
    set_text(ref, "resource", route->resource);
    set_text(ref, "namespace", route->namespace);
    set_text(ref, "name", route->name);
    set_text(ref, "apiGroup", route->group);
    set_text(ref, "apiVersion", route->version);
    set_text(ref, "subresource", route->subresource);
    return ref;
}

void http_audit_begin(struct http_request *request)
{
    const struct audit *log = request->http->server->audit;
    char id[RAND_UUID_MAX], address[HTTP_ADDRESS_MAX];
    if (!log)
        return;
    struct rbac_attributes attributes = http_attributes(request);
    struct audit_verdict verdict = audit_policy_judge(audit_policy(log), &attributes);
    if (verdict.level == AUDIT_NONE)
        return;
    rand_uuid(id);
    json_t *event = json_pack("{ss ss ss ss ss s[s]}", "kind", "Event", "apiVersion", "audit.k8s.io/v1",
                              "level", audit_levels[verdict.level], "auditID", id, "stage", "", "sourceIPs",
                              http_client_address(request, address));
    request->audit = mem_dup(&(struct http_audit){verdict, event}, sizeof(struct http_audit));
    set_text(event, "requestURI", request->uri);
    set_text(event, "verb", attributes.verb);
    set_user(request, "user");
    set_text(event, "userAgent", http_header(request, "User-Agent"));
    if (!attributes.path)
        json_object_set_new(event, "objectRef", object_ref(&request->route));
    set_now(event, "requestReceivedTimestamp");
    record(request, AUDIT_RECEIVED);
}

void http_audit_impersonated(struct http_request *request)
{
    if (request->audit)
        set_user(request, "impersonatedUser");
}

/* ---- objects ---- */

static json_t *read_body(struct http_request *request)
{
    const struct buf *body = &request->body;
    char version[256], kind[256];
    const uint8_t *raw;
    size_t len;
    json_t *object = NULL;
    struct err err;
    if (strstr(request->content_type, "yaml"))
        return yaml_parse(body->data, body->len, &err);
    if (strcmp(request->content_type, PROTOBUF_MEDIA_TYPE) != 0)
        return json_parse_stored(body->data, body->len, &err);
    if (!protobuf_open((const uint8_t *)body->data, body->len, version, sizeof(version), kind, sizeof(kind),
                       &raw, &len, &err) &&
        !strcmp(kind, request->kind->kind))
        protobuf_decode(request->kind->message, raw, len, &object, &err);
    return object;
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

void http_audit_answer(struct http_request *request)
{
    const struct http_answer *answer = &request->answer;
    const struct buf *body = &answer->body;
    if (!request->audit || !answer->is_object || !body->len)
        return;
    json_t *event = request->audit->event;
    if (answer->status >= MHD_HTTP_BAD_REQUEST) {
        json_object_set_new(event, "responseStatus", json_parse_stored(body->data, body->len, NULL));
        if (request->verb == API_CREATE && request->kind && !*request->route.name &&
            request->body.len <= OBJECT_MAX) {
            json_auto_t *refused = read_body(request);
            set_text(json_object_get(event, "objectRef"), "name", json_str(refused, "metadata", "name"));
        }
    } else if (request->verb == API_CREATE) {
        json_auto_t *made = json_parse_beginning(body->data, body->len, "metadata", "managedFields", NULL);
        set_text(json_object_get(event, "objectRef"), "name", json_str(made, "metadata", "name"));
    }
    if (records_objects(request, AUDIT_REQUEST) && request->body.len)
        set_object(request, "requestObject", request->body.len > OBJECT_MAX ? NULL : read_body(request));
    if (records_objects(request, AUDIT_REQUEST_RESPONSE))
        set_object(request, "responseObject",
                   body->len > OBJECT_MAX ? NULL : json_parse_stored(body->data, body->len, NULL));
}

/* ---- the answer ---- */

/* A refusal may be admission's, too: RBAC tells. What was answered otherwise has been allowed. */
static void annotate_decision(struct http_request *request)
{
    struct rbac_attributes attributes = http_attributes(request);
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
    json_set_int(json_object_ensure(event, "responseStatus"), "code", request->status);
    if (request->kind && request->kind->deprecated)
        annotate(request, "k8s.io/deprecated", "true");
    if (request->who->name)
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
    free(request->audit);
}
