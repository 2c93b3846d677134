/* Authorization: RBAC with the policy at the current head, and the messages for denied requests. */
#include "context/call.h"

#include "base/mem.h"
#include "context/agent_identity.h"
#include "object/quote.h"

static int forbid_path(const struct rbac_attributes *a, struct err *err)
{
    mem_auto char *user = quote_text(a->user), *path = quote_text(a->path);
    return err_set(err, ERR_FORBIDDEN, "forbidden: User %s cannot %s path %s", user, a->verb, path);
}

/* Appends label and the text in quotes, if there is one. */
static void put_named(struct buf *out, const char *label, const char *text)
{
    if (!text || !*text)
        return;
    buf_puts(out, label);
    quote_append(out, text);
}

static int forbid_resource(const struct rbac_attributes *a, struct err *err)
{
    buf_auto struct buf named = BUF_INIT, where = BUF_INIT;
    mem_auto char *user = quote_text(a->user);
    const char *subresource = a->subresource ? a->subresource : "";
    put_named(&named, " ", a->name);
    put_named(&where, "in the namespace ", a->namespace);
    if (!where.len)
        buf_puts(&where, "at the cluster scope");
    return err_set(err, ERR_FORBIDDEN,
                   "%s%s%s%s is forbidden: User %s cannot %s resource \"%s%s%s\" in API group \"%s\" %s",
                   a->resource, *a->group ? "." : "", a->group, buf_str(&named), user, a->verb, a->resource,
                   *subresource ? "/" : "", subresource, a->group, buf_str(&where));
}

int api_authorize_by_rbac(struct api_server *server, const struct api_user *user,
                          const struct rbac_attributes *attributes, struct err *err)
{
    struct rbac_attributes a = *attributes;
    a.user = user->name;
    a.groups = user->groups;
    a.group_count = user->group_count;
    struct rbac_policy *policy = ledger_policy(server->ledger);
    bool allowed = rbac_allows(policy, &a, NULL);
    rbac_policy_release(policy);
    if (allowed)
        return 0;
    return a.path ? forbid_path(&a, err) : forbid_resource(&a, err);
}

int agent_refuse_unrelated(const struct api_user *user, const struct rbac_attributes *attributes,
                           struct err *err)
{
    struct rbac_attributes a = *attributes;
    struct err refusal;
    if (!err)
        return ERR_FORBIDDEN;
    a.user = user->name;
    forbid_resource(&a, &refusal);
    return err_set(err, ERR_FORBIDDEN, "%s: no relationship found between node '%s' and this object",
                   refusal.message, agent_name(user));
}

int api_authorize(struct api_server *server, const struct api_user *user,
                  const struct rbac_attributes *attributes, struct err *err)
{
    int rc = api_authorize_by_rbac(server, user, attributes, err);
    if (rc || !agent_name(user))
        return rc;
    if (!attributes->path)
        return agent_refuse_unrelated(user, attributes, err);
    return agent_is_registered(server, user) ? 0 : agent_refuse_removed(user, err);
}

const char *api_verb_name(enum api_verb verb)
{
    static const char *const names[] = {"get",    "list",  "watch",  "create",
                                        "update", "patch", "delete", "deletecollection"};
    return names[verb];
}

json_t *api_user_info(const struct api_user *user)
{
    json_t *info = json_pack("{s:s}", "username", user->name);
    if (user->uid && *user->uid)
        json_set_str(info, "uid", user->uid);
    json_t *groups = json_array();
    for (size_t i = 0; i < user->group_count; i++)
        json_array_append_new(groups, json_string(user->groups[i]));
    json_object_set_new(info, "groups", groups);
    if (json_object_size(user->extra) > 0)
        json_object_set_new(info, "extra", json_deep_copy(user->extra));
    return info;
}
