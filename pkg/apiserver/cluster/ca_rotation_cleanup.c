/* See ca_rotation_cleanup.h. */
#include "cluster/ca_rotation_cleanup.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "cluster/key_rotation.h"
#include "cluster/locked_rotation.h"
#include "codec/json.h"
#include "pki/join_secret.h"
#include "request/local.h"

#include <string.h>

#define WARNINGS_MAX 20

static const struct client_resource signing_requests = {"certificates.k8s.io", "v1",
                                                        "certificatesigningrequests"};

struct cleanup {
    struct api_server *server;
    const struct ca_rotation_view *view;
    struct client *client;
    const atomic_bool *stopping;
    json_t *members; /* {NAME: KEY} */
    json_t *warnings;
    size_t warning_count;
};

static void warn(struct cleanup *c, const json_t *object, const char *what, const struct err *why)
{
    mem_auto char *text = mem_printf("%s %s%s%s", what, kube_namespace(object),
                                     *kube_namespace(object) ? "/" : "", kube_name(object));
    log_warn("keys", "%s: %s", text, why->message);
    if (c->warning_count++ < WARNINGS_MAX)
        json_array_append_new(c->warnings, json_string(text));
}

/* Regardless of its finalizers. */
static int delete_object(struct cleanup *c, const struct client_resource *resource, const json_t *object,
                         struct err *err)
{
    json_auto_t *patch = json_pack("{s{sn}}", "metadata", "finalizers");
    const char *namespace = json_str(object, "metadata", "namespace"), *name = kube_name(object);
    int rc =
        json_at(object, "metadata", "finalizers")
            ? client_patch(c->client, resource, NULL, namespace, name, CLIENT_PATCH_MERGE, patch, NULL, err)
            : 0;
    rc = rc ?: client_delete(c->client, resource, namespace, name, NULL, err);
    if (!rc || rc == ERR_NOT_FOUND)
        return 0;
    return err_wrap(err, "cannot delete %s %s", resource->resource, name);
}

/* Only a lock, or content that the API would not have stored, makes a write of this client fail for good. */
static int warn_if_refused(struct cleanup *c, int code, const json_t *object, const char *what,
                           const struct err *why)
{
    if (code != ERR_FORBIDDEN && code != ERR_INVALID && code != ERR_BAD_REQUEST && code != ERR_TOO_LARGE)
        return code;
    warn(c, object, what, why);
    return 0;
}

static int delete_node(struct cleanup *c, const json_t *node, struct err *err)
{
    int rc = ca_rotation_names(c->view, kube_name(node)) ? delete_object(c, &kube_nodes, node, err) : 0;
    return warn_if_refused(c, rc, node, "a removed server cannot be deleted as the Node", err);
}

/* A lock does not protect the status, and nobody can remove this condition. */
static int fail_request(struct cleanup *c, const json_t *request, struct err *err)
{
    json_auto_t *failed = NULL;
    int rc = client_get(c->client, &signing_requests, NULL, kube_name(request), &failed, err);
    if (rc || kube_condition(failed, "Failed") || kube_condition(failed, "Denied"))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_array_append_new(json_array_ensure(json_object_ensure(failed, "status"), "conditions"),
                          json_pack("{ss ss ss ss}", "type", "Failed", "status", "True", "reason",
                                    "CompromisedKeys", "message", "it was requested with compromised keys"));
    return client_update(c->client, &signing_requests, "status", failed, NULL, err);
}

/* The new CA would sign it. */
static int delete_request(struct cleanup *c, const json_t *request, struct err *err)
{
    struct err why;
    if (json_at(request, "status", "certificate"))
        return 0;
    int rc = delete_object(c, &signing_requests, request, &why);
    if (!rc)
        return 0;
    int failure = fail_request(c, request, err);
    if (failure)
        return warn_if_refused(c, failure, request,
                               "a malformed object cannot be deleted: the CertificateSigningRequest", err);
    *err = why;
    return warn_if_refused(
        c, rc, request,
        "a locked object cannot be deleted, and is marked as Failed: the CertificateSigningRequest", err);
}

/* A locked one admits no node without a new approval, and authenticates nobody (request/authn_bearer.c). */
static int delete_token(struct cleanup *c, const json_t *secret, struct err *err)
{
    bool old = !strcmp(json_str_or_empty(secret, "type"), JOIN_TOKEN_SECRET_TYPE) &&
               join_secret_approval(secret, pki_seal_key(c->server->pki)) != JOIN_APPROVED;
    int rc = old ? delete_object(c, &kube_secrets, secret, err) : 0;
    return warn_if_refused(c, rc, secret,
                           "a locked token cannot be deleted, and is refused while it is locked: the Secret",
                           err);
}

/* A transient error repeats the step, except for a locked Secret, which would wait for offline members. */
static int encrypt_again(struct cleanup *c, const json_t *secret, struct err *err)
{
    const char *time = json_str_or_empty(c->view->chain.current.value, "startTime");
    int rc = locked_rotation_run(c->server, c->members, kube_namespace(secret), kube_name(secret), err);
    if (rc == ERR_NOT_FOUND) {
        rc = key_rotation_rewrite(c->client, secret, time, err);
        if (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT || rc == ERR_TOO_MANY)
            return err_wrap(err, "cannot rewrite the Secret %s/%s", kube_namespace(secret),
                            kube_name(secret));
    }
    if (rc)
        warn(c, secret, "the old key still encrypts the Secret", err);
    return 0;
}

static int for_each(struct cleanup *c, const struct client_resource *resource, const char *namespace,
                    int (*fn)(struct cleanup *c, const json_t *object, struct err *err), struct err *err)
{
    json_auto_t *items = NULL;
    int rc = client_list(c->client, resource, namespace, NULL, NULL, &items, err);
    for (size_t i = 0; !rc && !*c->stopping && i < json_array_size(items); i++)
        rc = fn(c, json_array_get(items, i), err);
    return *c->stopping ? err_set(err, ERR_UNAVAILABLE, "this node is stopping") : rc;
}

int ca_rotation_clean_up(struct api_server *server, const struct ca_rotation_view *view,
                         const atomic_bool *stopping, json_t *warnings, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    json_auto_t *members = key_rotation_members(view->members);
    struct cleanup c = {server,   view,    api_local_client(server, "system:apiserver", administrators, 1),
                        stopping, members, warnings,
                        0};
    int rc = 0;
    if (cluster_keys_is_compromise(&view->chain)) {
        rc = for_each(&c, &kube_nodes, NULL, delete_node, err);
        rc = rc ?: for_each(&c, &signing_requests, NULL, delete_request, err);
        rc = rc ?: for_each(&c, &kube_secrets, JOIN_TOKEN_NAMESPACE, delete_token, err);
    }
    rc = rc ?: for_each(&c, &kube_secrets, NULL, encrypt_again, err);
    if (c.warning_count > WARNINGS_MAX)
        json_array_append_new(warnings, json_sprintf("and %zu more; see the log of %s",
                                                     c.warning_count - WARNINGS_MAX, server->node_name));
    api_local_client_free(c.client);
    return rc;
}
