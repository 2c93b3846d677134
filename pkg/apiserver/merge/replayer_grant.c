/* See replayer_grant.h. */
#include "merge/replayer_grant.h"

#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"

static bool contains(const json_t *list, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), item))
            return true;
    return false;
}

/* Whether an object's list has an item that it has in neither of two other versions. They may be NULL. */
static bool has_new_item(const json_t *object, const char *member, const json_t *one, const json_t *other)
{
    const json_t *list = json_at(object, member);
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!contains(json_at(one, member), json_array_get(list, i)) &&
            !contains(json_at(other, member), json_array_get(list, i)))
            return true;
    return false;
}

/* The last version that a user wrote on the branch until then, the caller's. JSON null: it was deleted. NULL:
 * the branch had not written it. */
static json_t *role_at(struct api_server *server, struct branch *branch, const struct resource_key *key,
                       int64_t time_us)
{
    struct orphan_part part;
    uint8_t id[TX_ID_SIZE];
    struct tx *tx =
        branch_last_write(branch, key, time_us, id) ? orphan_part_read(server, &part, id, key) : NULL;
    if (!tx)
        return NULL;
    json_t *role = json_incref(part.orphan) ?: json_null();
    orphan_part_close(&part);
    tx_free(tx);
    return role;
}

/* A later version of the branch may be in the chain already. The rules of an aggregated role are derived. */
static bool has_other_rules(struct api_server *server, struct branch *branch, const struct orphan_part *part,
                            const struct resource_key *key)
{
    struct orphan_writer writer;
    orphan_writer_of(&writer, part->tx);
    json_auto_t *then = role_at(server, branch, key, writer.time_us);
    if (!then)
        return false;
    json_auto_t *last = role_at(server, branch, key, INT64_MAX), *now = orphan_read_object(server, key);
    const json_t *aggregation = json_at(now, "aggregationRule");
    if (!aggregation)
        return has_new_item(now, "rules", then, last);
    return has_new_item(aggregation, "clusterRoleSelectors", json_at(then, "aggregationRule"),
                        json_at(last, "aggregationRule"));
}

bool orphan_granted_role(struct resource_key *out, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    const json_t *reference = json_at(part->orphan, "roleRef");
    bool is_local = !strcmp(json_str_or_empty(reference, "kind"), "Role");
    *out = (struct resource_key){key->group, is_local ? "roles" : "clusterroles",
                                 is_local ? key->namespace : "", json_str_or_empty(reference, "name")};
    return reference && merge_class_of(key) == MERGE_RIGHTS;
}

const char *orphan_grants_more(struct api_server *server, struct branch *branch,
                               const struct orphan_part *part)
{
    struct resource_key role;
    if (!orphan_granted_role(&role, part))
        return NULL;
    json_auto_t *current = orphan_read_object(server, &part->output->key);
    if (!has_new_item(part->orphan, "subjects", part->base, current))
        return NULL;
    if (current && !json_equal(json_at(current, "roleRef"), json_at(part->orphan, "roleRef")))
        return "the binding of this name that stays refers to another role";
    return branch && has_other_rules(server, branch, part, &role)
               ? "a change of its role was lost, and the role that stays has other rules"
               : NULL;
}
