/* See agent_protocol.h. */
#include "helpers/agent_protocol.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "object/registry.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define BODY_MAX (3u << 20)
#define GATEWAY_API "gateway.networking.k8s.io"
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

int64_t agent_heartbeat_us(bool metered)
{
    return metered ? METERED_HEARTBEAT_US : SECOND_US;
}

int64_t agent_timeout_us(bool metered, int64_t round_trip_us)
{
    return metered ? METERED_SILENCE_US
                   : MAX(3 * SECOND_US, 16 * MIN(MAX(round_trip_us, 0), SECOND_US * 3 / 4));
}

/* ---- feeds ---- */

static const struct {
    struct client_resource resource;
    bool namespaced, only_by_name;
} feeds[] = {
    {{"", "v1", "configmaps"}, true, true},
    {{"", "v1", "namespaces"}, false, false},
    {{"", "v1", "nodes"}, false, false},
    {{"", "v1", "persistentvolumeclaims"}, true, false},
    {{"", "v1", "persistentvolumes"}, false, false},
    {{"", "v1", "pods"}, true, false},
    {{"", "v1", "secrets"}, true, true},
    {{"", "v1", "services"}, true, false},
    {{"certificates.k8s.io", "v1", "clustertrustbundles"}, false, false},
    {{"coordination.k8s.io", "v1", "leases"}, true, true},
    {{"discovery.k8s.io", "v1", "endpointslices"}, true, false},
    {{GATEWAY_API, "v1", "backendtlspolicies"}, true, false},
    {{GATEWAY_API, "v1", "gatewayclasses"}, false, false},
    {{GATEWAY_API, "v1", "gateways"}, true, false},
    {{GATEWAY_API, "v1", "grpcroutes"}, true, false},
    {{GATEWAY_API, "v1", "httproutes"}, true, false},
    {{GATEWAY_API, "v1", "referencegrants"}, true, false},
    {{GATEWAY_API, "v1", "tlsroutes"}, true, false},
    {{"helm.cattle.io", "v1", "helmchartconfigs"}, true, true},
    {{"katena.io", "v1alpha1", "claimsnapshots"}, true, false},
    {{"networking.k8s.io", "v1", "ingressclasses"}, false, false},
    {{"networking.k8s.io", "v1", "ingresses"}, true, false},
    {{"networking.k8s.io", "v1", "networkpolicies"}, true, false},
    {{"node.k8s.io", "v1", "runtimeclasses"}, false, false},
    {{"resource.k8s.io", "v1", "resourceclaims"}, true, false},
    {{"storage.k8s.io", "v1", "csidrivers"}, false, false},
    {{"storage.k8s.io", "v1", "csinodes"}, false, false},
    {{"storage.k8s.io", "v1", "storageclasses"}, false, false},
    {{"storage.k8s.io", "v1", "volumeattachments"}, false, false},
    {{"traefik.containo.us", "v1alpha1", "ingressroutes"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "ingressroutetcps"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "middlewares"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "serverstransports"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "tlsoptions"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "tlsstores"}, true, false},
    {{"traefik.containo.us", "v1alpha1", "traefikservices"}, true, false},
    {{"traefik.io", "v1alpha1", "ingressroutes"}, true, false},
    {{"traefik.io", "v1alpha1", "ingressroutetcps"}, true, false},
    {{"traefik.io", "v1alpha1", "middlewares"}, true, false},
    {{"traefik.io", "v1alpha1", "serverstransports"}, true, false},
    {{"traefik.io", "v1alpha1", "tlsoptions"}, true, false},
    {{"traefik.io", "v1alpha1", "tlsstores"}, true, false},
    {{"traefik.io", "v1alpha1", "traefikservices"}, true, false},
};

bool agent_feed_is_custom(const struct client_resource *resource)
{
    return *resource->group && (!strstr(resource->group, ".k8s.io") || !strcmp(resource->group, GATEWAY_API));
}

char *agent_feed_id(const struct client_resource *resource)
{
    return agent_feed_is_custom(resource) ? mem_printf("%s.%s", resource->resource, resource->group)
                                          : mem_strdup(resource->resource);
}

/* Reads "/NAME", where the name may be empty. */
static bool take_name(char *out, size_t size, const char **text)
{
    if (**text != '/')
        return false;
    size_t len = strspn(++*text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-");
    snprintf(out, size, "%.*s", (int)MIN(len, size), *text);
    *text += len;
    return len < size && *out != '.';
}

bool agent_feed_parse(struct agent_feed *out, const char *id)
{
    *out = (struct agent_feed){.resource = &kube_pods, .own_pods = !strcmp(id, AGENT_OWN_PODS)};
    size_t len = strcspn(id, "/");
    const char *rest = id + len;
    for (size_t i = 0; i < COUNT(feeds); i++) {
        mem_auto char *name = agent_feed_id(&feeds[i].resource);
        if (strlen(name) != len || strncmp(name, id, len) != 0)
            continue;
        out->resource = &feeds[i].resource;
        if (!*rest)
            return !feeds[i].only_by_name;
        return take_name(out->namespace, sizeof(out->namespace), &rest) &&
               take_name(out->name, sizeof(out->name), &rest) && !*rest && *out->name &&
               feeds[i].namespaced == (*out->namespace != '\0');
    }
    return out->own_pods;
}

void agent_digest(char out[AGENT_DIGEST_MAX], const char *text, size_t len)
{
    char whole[FINGERPRINT_MAX];
    fingerprint(whole, text, len);
    snprintf(out, AGENT_DIGEST_MAX, "%.*s", AGENT_DIGEST_MAX - 1, whole);
}

/* ---- requests ---- */

static const char *const verbs[] = {[CLIENT_GET] = "get",
                                    [CLIENT_LIST] = "list",
                                    [CLIENT_CREATE] = "create",
                                    [CLIENT_UPDATE] = "update",
                                    [CLIENT_PATCH] = "patch",
                                    [CLIENT_DELETE] = "delete",
                                    [CLIENT_DELETE_COLLECTION] = "deletecollection"};
static const char *const patches[] = {[CLIENT_PATCH_JSON] = "json",
                                      [CLIENT_PATCH_MERGE] = "merge",
                                      [CLIENT_PATCH_STRATEGIC] = "strategic",
                                      [CLIENT_PATCH_APPLY] = "apply"};

json_t *agent_api_encode(const struct client_request *r)
{
    return json_pack("{ss ss ss ss ss ss* ss* ss* sO* ss ss* ss* ss* sb sb sb}", "op", "api", "verb",
                     verbs[r->verb], "group", r->resource.group, "version", r->resource.version, "resource",
                     r->resource.resource, "subresource", r->subresource, "namespace", r->namespace, "name",
                     r->name, "body", r->body, "patch", patches[r->patch], "fieldManager", r->field_manager,
                     "labelSelector", r->label_selector, "fieldSelector", r->field_selector, "force",
                     r->force, "dryRun", r->dry_run, "wait", r->in_switch == CLIENT_WAIT);
}

static size_t index_of(const char *const *words, size_t count, const char *word)
{
    size_t i = 0;
    while (i < count && strcmp(words[i], word) != 0)
        i++;
    return i;
}

/* As a segment of a URL's path would be. */
static bool is_segment(const char *text)
{
    return !text || (strlen(text) <= 253 && !strchr(text, '/'));
}

/* The checks of the HTTP layer, which in-process requests do not pass. */
static int check_as_http(const struct client_request *r, struct err *err)
{
    const struct schema_kind *kind =
        registry_by_resource(r->resource.group, r->resource.version, r->resource.resource);
    bool in_namespace = r->namespace && *r->namespace;
    buf_auto struct buf text = BUF_INIT;
    if (!kind || (in_namespace ? !kind->namespaced : kind->namespaced && r->verb != CLIENT_LIST))
        return err_set(err, ERR_BAD_REQUEST, "the resource is unknown, or the namespace does not fit it");
    if (!r->body)
        return 0;
    json_dump_buf(&text, r->body);
    json_auto_t *again = text.len <= BODY_MAX ? json_parse(text.data, text.len, NULL) : NULL;
    return again ? 0 : err_set(err, ERR_TOO_LARGE, "the body of the request is too large or too deep");
}

int agent_api_decode(struct client_request *out, const json_t *value, struct err *err)
{
    size_t verb = index_of(verbs, COUNT(verbs), json_str_or_empty(value, "verb"));
    size_t patch = index_of(patches, COUNT(patches), json_str_or_empty(value, "patch"));
    if (verb == COUNT(verbs) || patch == COUNT(patches))
        return err_set(err, ERR_BAD_REQUEST, "the request has an unknown verb or patch type");
    *out = (struct client_request){.verb = verb,
                                   .resource = {json_str_or_empty(value, "group"),
                                                json_str_or_empty(value, "version"),
                                                json_str_or_empty(value, "resource")},
                                   .subresource = json_str(value, "subresource"),
                                   .namespace = json_str(value, "namespace"),
                                   .name = json_str(value, "name"),
                                   .body = json_at(value, "body"),
                                   .patch = patch,
                                   .field_manager = json_str(value, "fieldManager"),
                                   .label_selector = json_str(value, "labelSelector"),
                                   .field_selector = json_str(value, "fieldSelector"),
                                   .force = json_bool_at(value, "force"),
                                   .dry_run = json_bool_at(value, "dryRun"),
                                   .extent = CLIENT_LEAN,
                                   .in_switch = json_bool_at(value, "wait") ? CLIENT_WAIT : CLIENT_FAIL};
    bool named = out->name && *out->name, of_all = (verb == CLIENT_CREATE && !*(out->subresource ?: "")) ||
                                                   verb == CLIENT_LIST || verb == CLIENT_DELETE_COLLECTION;
    bool needs_body = verb == CLIENT_CREATE || verb == CLIENT_UPDATE || verb == CLIENT_PATCH;
    bool has_body = json_is_object(out->body) || (verb == CLIENT_PATCH && json_is_array(out->body));
    if (!is_segment(out->namespace) || !is_segment(out->name) || !is_segment(out->subresource) ||
        named == of_all || (!has_body && (needs_body || out->body)))
        return err_set(err, ERR_BAD_REQUEST, "the name or the body of the request does not fit its verb");
    return check_as_http(out, err);
}

/* ---- packets ---- */

void agent_packet_encode(struct buf *out, const struct agent_packet *packet)
{
    buf_putc(out, '\0');
    buf_append(out, packet->from, strlen(packet->from) + 1);
    buf_append(out, packet->to, strlen(packet->to) + 1);
    buf_append(out, packet->bytes, packet->len);
}

bool agent_packet_decode(struct agent_packet *out, const void *bytes, size_t len)
{
    const char *start = bytes, *end = start + len;
    const char *first = len && !*start ? memchr(start + 1, '\0', len - 1) : NULL;
    const char *second = first ? memchr(first + 1, '\0', (size_t)(end - first - 1)) : NULL;
    if (second)
        *out = (struct agent_packet){start + 1, first + 1, second + 1, (size_t)(end - second - 1)};
    return second != NULL;
}
