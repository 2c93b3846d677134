/* Who may see which part of the past. See history.h. */
#include "history/history_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#define NAMESPACE_VERSIONS_MAX 10000

/* What its group gives a kubelet holds only for the present objects of its own node. */
static bool allows(struct history *history, const struct api_user *user, struct rbac_attributes *asked,
                   const char *verb)
{
    mem_auto const char **groups = mem_calloc(user->group_count + 1, sizeof(*groups));
    struct api_user plain = {.name = user->name, .groups = groups};
    for (size_t i = 0; i < user->group_count; i++)
        if (strcmp(user->groups[i], "system:nodes") != 0)
            groups[plain.group_count++] = user->groups[i];
    asked->verb = verb;
    return !api_authorize(history->server, &plain, asked, NULL);
}

const char *history_namespace_of(const struct resource_key *key)
{
    return !*key->group && !strcmp(key->resource, "namespaces") ? key->name : key->namespace;
}

bool history_has_rights(struct history *history, const struct api_user *user, const struct resource_key *key)
{
    struct rbac_attributes asked = {.group = key->group,
                                    .resource = key->resource,
                                    .subresource = "",
                                    .namespace = history_namespace_of(key),
                                    .name = key->name};
    return !user || (allows(history, user, &asked, "get") &&
                     (allows(history, user, &asked, "list") || allows(history, user, &asked, "watch")));
}

bool history_may_see_users(struct history *history, const struct api_user *user)
{
    struct rbac_attributes asked = {.group = "",
                                    .resource = "",
                                    .subresource = "",
                                    .namespace = "",
                                    .name = "",
                                    .path = "/katena/v1/chain/log"};
    return !user || allows(history, user, &asked, "get");
}

struct birth {
    struct history *history;
    uint64_t rv;
    unsigned steps;
};

static bool step_back(void *arg, const struct history_entry *entry, size_t output)
{
    struct birth *birth = arg;
    const struct tx_input *input = history_input_of(entry->tx, output);
    struct state_object old;
    struct history_start start;
    struct err err;
    if (!input)
        return false;
    int rc = history_replaced(birth->history, input, entry->height, entry->rv + output, &old, &err);
    if (!rc)
        birth->rv = old.rv;
    else if (rc == ERR_EXPIRED && !history_start(birth->history, &start, &err))
        birth->rv = history_rv_at(birth->history, start.time_us);
    return !rc && ++birth->steps < NAMESPACE_VERSIONS_MAX;
}

/* The oldest version of the present namespace that can be found, so a failure only hides more. Its
 * creationTimestamp would not do: that has whole seconds, by the clock of the node that accepted it. */
static uint64_t find_birth(struct history *history, const char *namespace)
{
    const struct resource_key key = {"", "namespaces", "", namespace};
    buf_auto struct buf record = BUF_INIT;
    struct state_object present;
    struct err err;
    if (!history_store_object(history->source.store, &key, &record, &present))
        return UINT64_MAX;
    struct birth birth = {.history = history, .rv = present.rv};
    history_versions(history, &key, present.tx_id, step_back, &birth, &err);
    return birth.rv;
}

uint64_t history_rights_begin(struct history *history, const struct api_user *user,
                              const struct resource_key *key)
{
    const char *namespace = history_namespace_of(key);
    if (!*namespace ||
        history_has_rights(history, user, &(struct resource_key){key->group, key->resource, "", ""}))
        return 0;
    if (!history->births)
        history->births = json_object();
    const json_t *known = json_object_get(history->births, namespace);
    if (known)
        return (uint64_t)json_integer_value(known);
    uint64_t rv = find_birth(history, namespace);
    json_set_int(history->births, namespace, (int64_t)rv);
    return rv;
}

bool history_may_read(struct history *history, const struct api_user *user, const struct resource_key *key,
                      uint64_t rv)
{
    return history_has_rights(history, user, key) && rv >= history_rights_begin(history, user, key);
}
