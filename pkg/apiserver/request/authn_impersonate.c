/*
 * User impersonation (kubectl --as): for each part of the requested identity, the requester needs the verb
 * "impersonate" on users, groups, serviceaccounts, uids or userextras.
 */
#include "request/authn.h"

#include "base/mem.h"

#include <string.h>

/* "system:serviceaccount:NS:NAME" into its parts; false for any other user name. */
static bool service_account_split(const char *user, char **namespace, const char **name)
{
    static const char prefix[] = "system:serviceaccount:";
    if (strncmp(user, prefix, sizeof(prefix) - 1) != 0)
        return false;
    const char *rest = user + sizeof(prefix) - 1;
    const char *colon = strchr(rest, ':');
    if (!colon || colon == rest || !colon[1] || strchr(colon + 1, ':'))
        return false;
    *namespace = mem_strndup(rest, (size_t)(colon - rest));
    *name = colon + 1;
    return true;
}

static struct rbac_attributes right_to(const char *group, const char *resource, const char *name)
{
    return (struct rbac_attributes){.verb = "impersonate",
                                    .group = group,
                                    .resource = resource,
                                    .subresource = "",
                                    .namespace = "",
                                    .name = name};
}

static int user_right(const char *user, authn_right_fn fn, void *arg)
{
    mem_auto char *namespace = NULL;
    struct rbac_attributes right = right_to("", "users", user);
    if (service_account_split(user, &namespace, &right.name)) {
        right.resource = "serviceaccounts";
        right.namespace = namespace;
    }
    return fn(arg, &right);
}

static int extra_rights(json_t *extra, authn_right_fn fn, void *arg)
{
    const char *key;
    json_t *values;
    int code = 0;
    json_object_foreach(extra, key, values)
    {
        for (size_t i = 0; !code && i < json_array_size(values); i++) {
            struct rbac_attributes right =
                right_to("authentication.k8s.io", "userextras", json_string_value(json_array_get(values, i)));
            right.subresource = key;
            code = fn(arg, &right);
        }
    }
    return code;
}

int authn_impersonation_rights(const struct authn_impersonation *as, authn_right_fn fn, void *arg)
{
    int code = user_right(as->user, fn, arg);
    for (size_t i = 0; !code && i < as->group_count; i++) {
        const struct rbac_attributes right = right_to("", "groups", as->groups[i]);
        code = fn(arg, &right);
    }
    if (!code && as->uid) {
        const struct rbac_attributes right = right_to("authentication.k8s.io", "uids", as->uid);
        code = fn(arg, &right);
    }
    return code ?: extra_rights(as->extra, fn, arg);
}

struct asking {
    struct api_server *server;
    struct api_user user;
    struct authn_refusal *refusal;
    struct err *err;
};

static int authorize(void *arg, const struct rbac_attributes *right)
{
    const struct asking *a = arg;
    int code = api_authorize(a->server, &a->user, right, a->err);
    if (code)
        *a->refusal = (struct authn_refusal){right->group, right->resource, mem_strdup(right->name ?: "")};
    return code;
}

/* The groups that come with a name when none are asked for. */
static void add_implied_groups(struct api_identity *identity, bool any_asked)
{
    mem_auto char *namespace = NULL;
    const char *name;
    if (!any_asked && service_account_split(identity->name, &namespace, &name)) {
        mem_auto char *group = mem_printf("system:serviceaccounts:%s", namespace);
        api_identity_add_group(identity, "system:serviceaccounts");
        api_identity_add_group(identity, group);
    }
    if (!strcmp(identity->name, AUTHN_ANONYMOUS))
        api_identity_add_group(identity, "system:unauthenticated");
    api_identity_add_authenticated(identity);
}

int authn_impersonate(struct api_server *server, const struct api_identity *impersonator,
                      const struct authn_impersonation *as, struct api_identity *out,
                      struct authn_refusal *refusal, struct err *err)
{
    if (!as->user)
        return err_set(
            err, ERR_BAD_REQUEST,
            "requested [groups, uid or extra] without impersonating a user: Impersonate-User is missing");
    struct asking a = {server, api_identity_user(impersonator), refusal, err};
    int code = authn_impersonation_rights(as, authorize, &a);
    if (code)
        return code;
    *out = (struct api_identity){.name = mem_strdup(as->user),
                                 .uid = mem_strdup(as->uid ?: ""),
                                 .extra = json_deep_copy(as->extra),
                                 .claims = json_incref(impersonator->claims)};
    for (size_t i = 0; i < as->group_count; i++)
        api_identity_add_group(out, as->groups[i]);
    add_implied_groups(out, as->group_count > 0);
    return 0;
}
