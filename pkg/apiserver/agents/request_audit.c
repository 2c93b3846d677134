/* Records what an agent does through its connection in the audit log, at the level Metadata at most. */
#include "agents/agents_internal.h"

#include "audit/audit.h"
#include "audit/policy.h"
#include "base/clock.h"
#include "base/rand.h"
#include "base/timefmt.h"

static const char *unless_empty(const char *text)
{
    return *text ? text : NULL;
}

static json_t *object_ref(const struct rbac_attributes *what, const char *version)
{
    return json_pack("{ss ss* ss* ss* ss ss*}", "resource", what->resource, "namespace",
                     unless_empty(what->namespace), "name", unless_empty(what->name), "apiGroup",
                     unless_empty(what->group), "apiVersion", version, "subresource",
                     unless_empty(what->subresource));
}

void agents__audit(const struct agent_session *s, const char *verb, const struct client_request *request,
                   int rc)
{
    struct audit *log = s->agents->server->audit;
    char id[RAND_UUID_MAX], now[TIMEFMT_MAX];
    if (!log)
        return;
    const struct api_user user = api_identity_user(&s->who);
    const struct rbac_attributes what = {.user = user.name,
                                         .groups = user.groups,
                                         .group_count = user.group_count,
                                         .verb = verb,
                                         .group = request->resource.group,
                                         .resource = request->resource.resource,
                                         .subresource = request->subresource ?: "",
                                         .namespace = request->namespace ?: "",
                                         .name = request->name
                                                     ?: rc ? ""
                                                           : kube_name(request->body)};
    struct audit_verdict verdict = audit_policy_judge(audit_policy(log), &what);
    if (verdict.level == AUDIT_NONE || verdict.omitted & 1u << AUDIT_COMPLETE)
        return;
    rand_uuid(id);
    timefmt_micro(now, clock_wall_us());
    int status = rc ? err_http_status(rc) : request->verb == CLIENT_CREATE ? 201 : 200;
    json_auto_t *event = json_pack(
        "{ss ss ss ss ss ss ss so s[s] so s{s{} si} ss ss}", "kind", "Event", "apiVersion", "audit.k8s.io/v1",
        "level", audit_levels[AUDIT_METADATA], "auditID", id, "stage", audit_stages[AUDIT_COMPLETE],
        "requestURI", AGENT_CONNECT_PATH, "verb", verb, "user", api_user_info(&user), "sourceIPs", s->address,
        "objectRef", object_ref(&what, request->resource.version), "responseStatus", "metadata", "code",
        status, "requestReceivedTimestamp", now, "stageTimestamp", now);
    audit_write(log, event);
}

void agents__audit_sent(const struct agent_session *s, const struct agent_feed *feed, const json_t *object)
{
    if (strcmp(feed->resource->resource, "secrets") != 0)
        return;
    const struct client_request request = {
        .resource = *feed->resource, .namespace = kube_namespace(object), .name = kube_name(object)};
    agents__audit(s, "get", &request, 0);
}
