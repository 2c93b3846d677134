/*
 * The requests of an agent's components. Secrets, ConfigMaps, Services, ClusterTrustBundles and the lists of
 * all Nodes and pods are read from the cache. All else goes to the server; what was read there is cached from
 * then on, for when there is none.
 */
#include "uplink/uplink_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <time.h>

#define READ_S 30
#define WRITE_S 90

static bool is(const struct client_request *r, enum client_verb verb, const char *resource,
               const char *subresource)
{
    return r->verb == verb && !strcmp(r->resource.resource, resource) &&
           !strcmp(r->subresource ?: "", subresource);
}

bool uplink__is_config(const struct client_resource *resource)
{
    return !strcmp(resource->resource, "secrets") || !strcmp(resource->resource, "configmaps");
}

static int offline(struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "the agent has no connection to a server");
}

static int not_found(const struct client_request *r, struct err *err)
{
    return err_set(err, ERR_NOT_FOUND, "%s \"%s\" not found", r->resource.resource, r->name);
}

/* The feed that has the answer to a request, the caller's; NULL: there is none. */
static char *feed_for(const struct uplink *u, const struct client_request *r)
{
    struct agent_feed valid;
    mem_auto char *own = mem_printf("spec.nodeName=%s", u->o.node_name);
    if (r->subresource || r->label_selector || r->field_manager || r->owner_uid)
        return NULL;
    if (is(r, CLIENT_GET, "pods", "") ||
        (is(r, CLIENT_LIST, "pods", "") && !strcmp(r->field_selector ?: "", own)))
        return mem_strdup(AGENT_OWN_PODS);
    if (is(r, CLIENT_GET, "services", "") || is(r, CLIENT_LIST, "services", "") ||
        is(r, CLIENT_LIST, "nodes", "") || is(r, CLIENT_LIST, "pods", "") ||
        is(r, CLIENT_GET, "clustertrustbundles", "") || is(r, CLIENT_LIST, "clustertrustbundles", ""))
        return r->field_selector ? NULL : mem_strdup(r->resource.resource);
    mem_auto char *id = mem_printf("%s/%s/%s", r->resource.resource, r->namespace ?: "", r->name ?: "");
    return r->verb == CLIENT_GET && agent_feed_parse(&valid, id) ? mem_strdup(id) : NULL;
}

/* ---- the cache; with the lock ---- */

static json_t *list_cached(const struct feed *f, const char *prefix)
{
    size_t count;
    mem_auto const char **keys = json_sorted_keys(f->texts, &count);
    json_t *items = json_array();
    for (size_t i = 0; i < count; i++)
        if (!strncmp(keys[i], prefix, strlen(prefix)))
            json_array_append_new(items, cache_get(f, keys[i]));
    return json_pack("{so}", "items", items);
}

static int read_cached(const struct feed *f, const struct client_request *r, json_t **out, struct err *err)
{
    const char *namespace = r->namespace ?: "";
    mem_auto char *key = mem_printf("%s%s%s", namespace, *namespace ? "/" : "", r->name ?: "");
    if (f && f->refusal)
        return err_set(err, ERR_FORBIDDEN, "%s", f->refusal);
    if (!f || !f->known)
        return offline(err);
    *out = r->verb == CLIENT_LIST ? list_cached(f, key) : cache_get(f, key);
    return *out ? 0 : not_found(r, err);
}

static const struct feed *await_feed(struct uplink *u, const char *id)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += READ_S;
    const struct feed *f = cache_open(u, id);
    for (int late = 0; f && u->mux && !f->current && !f->refusal && !late; f = cache_feed(u, id))
        late = pthread_cond_clockwait(&u->changed, &u->lock, CLOCK_MONOTONIC, &until);
    return f;
}

static char *token_key(const struct client_request *r)
{
    buf_auto struct buf spec = BUF_INIT;
    char digest[AGENT_DIGEST_MAX];
    json_dump_buf(&spec, r->body);
    agent_digest(digest, spec.data, spec.len);
    return mem_printf("%s/%s", json_str_or_empty(r->body, "spec", "boundObjectRef", "uid"), digest);
}

/* "cached" makes the kubelet ask again soon, since the token may have expired. */
static void keep_token(struct uplink *u, const struct client_request *r, const json_t *response)
{
    const json_t *owner = json_at(r->body, "spec", "boundObjectRef");
    mem_auto char *key = token_key(r),
                  *name = mem_printf("%s/%s", r->namespace, json_str_or_empty(owner, "name"));
    json_auto_t *pod = cache_get(cache_feed(u, AGENT_OWN_PODS), name);
    json_auto_t *kept = json_pack("{s{sb}}", "status", "cached", true);
    json_object_update(json_at(kept, "status"), json_at(response, "status"));
    cache_put(u, cache_feed(u, CACHE_TOKENS), key, kept);
    if (!json_equal(json_at(pod, "metadata", "uid"), json_at(owner, "uid")))
        cache_recheck_later(u); /* it is migrating here, or has just been deleted */
}

static int answer_offline(struct uplink *u, const struct client_request *r, const char *id, json_t **out,
                          struct err *err)
{
    if (u->mux && is(r, CLIENT_GET, "pods", "")) /* the cache must not pass for the server */
        return offline(err);
    if (id) {
        int rc = read_cached(cache_feed(u, id), r, out, err);
        /* Only a server can confirm that a pod is gone: a merge may bring it back. */
        return rc == ERR_NOT_FOUND && is(r, CLIENT_GET, "pods", "") ? offline(err) : rc;
    }
    if (!u->mux && is(r, CLIENT_PATCH, "pods", "status") && r->patch == CLIENT_PATCH_STRATEGIC)
        return offline_patch_status(u, r, out, err);
    mem_auto char *key = is(r, CLIENT_CREATE, "serviceaccounts", "token") ? token_key(r) : NULL;
    *out = key ? cache_get(cache_feed(u, CACHE_TOKENS), key) : NULL;
    return *out ? 0 : offline(err);
}

/* ---- the server ---- */

/* For CSIDrivers and the CSINode, it matters offline that there is none. */
static int ask_server(struct uplink *u, const struct client_request *r, const char *id, bool quiet,
                      json_t **out, struct err *err)
{
    json_auto_t *request = agent_api_encode(r);
    json_object_set_new(request, "quiet", json_boolean(quiet));
    int rc = uplink__call(u, request, id ? READ_S : WRITE_S, out, NULL, err);
    pthread_mutex_lock(&u->lock);
    if (rc == ERR_IO)
        rc = answer_offline(u, r, id, out, err);
    else if (id && (!rc || (rc == ERR_NOT_FOUND && !strncmp(id, "csi", strlen("csi")))))
        cache_open(u, id);
    else if (!rc && *out && is(r, CLIENT_CREATE, "serviceaccounts", "token"))
        keep_token(u, r, *out);
    if (!rc && is(r, CLIENT_GET, "pods", "") &&
        strcmp(json_str_or_empty(*out, "spec", "nodeName"), u->o.node_name) != 0)
        cache_recheck_later(u); /* a pod that fails to migrate here leaves its Secrets */
    pthread_mutex_unlock(&u->lock);
    /* A pod of that name may be on another node by now. */
    return rc == ERR_FORBIDDEN && is(r, CLIENT_GET, "pods", "") ? not_found(r, err) : rc;
}

int uplink__request(struct client *client, const struct client_request *request, json_t **out,
                    struct err *err)
{
    struct uplink *u = ((struct uplink_client *)client)->uplink;
    mem_auto char *id = feed_for(u, request);
    json_auto_t *result = NULL;
    struct err why;
    int rc;
    if (id && (uplink__is_config(&request->resource) || !strcmp(id, request->resource.resource))) {
        pthread_mutex_lock(&u->lock);
        rc = read_cached(await_feed(u, id), request, &result, &why);
        pthread_mutex_unlock(&u->lock);
    } else {
        rc = ask_server(u, request, id, !out, &result, &why);
    }
    if (!rc && out)
        *out = json_incref(result);
    return rc ? err_set(err, rc, "%s", why.message) : 0;
}
