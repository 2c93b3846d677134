/*
 * Ensures that all nodes of a cluster are restored to the same point in time. See restore_internal.h.
 *
 * The restore of the first node leaves its record (ledger/restored.h) in its backup, as the file `restored`.
 * The other nodes find it there if they share the backup destination. If they do not, they are checked when
 * they join.
 */
#include "backup/restore_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sys/param.h>

#define RECORD "restored"

/* ---- the backups of other nodes ---- */

/* It shares the target and the key, and is not closed. Nothing waits for it. */
static struct repository vault_of(const struct repository *own, const char *node)
{
    struct repository other = *own;
    other.node = node;
    other.patient = NULL;
    return other;
}

/* A node may have the right to read only its own backup. That must not keep it from being restored. */
static void warn_of_others(const struct restore *r, const struct err *why)
{
    fprintf(r->report,
            "warning: the backups of other nodes cannot be read, so each node's restore point is checked "
            "only when it joins: %s\n",
            why->message);
}

static bool is_absent(int rc)
{
    return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT; /* another key is another cluster */
}

/* Makes the nodes of the same cluster that have a backup in the place members of `nodes`. */
static int find_nodes(struct repository *vault, json_t *nodes, struct err *err)
{
    buf_auto struct buf own = BUF_INIT, its = BUF_INIT;
    json_auto_t *names = json_object();
    const char *name;
    json_t *value;
    int rc = repository_get(vault, REPOSITORY_CLUSTER, &own, err) ?: repository_nodes(vault, names, err);
    if (rc)
        return is_absent(rc) ? 0 : rc;
    json_object_foreach(names, name, value)
    {
        struct repository other = vault_of(vault, name);
        rc = repository_get(&other, REPOSITORY_CLUSTER, &its, err);
        if (!rc && !strcmp(buf_str(&own), buf_str(&its)))
            json_object_set_new(nodes, name, json_true());
        if (rc == ERR_UNAVAILABLE) /* a stray file or another user's folder is no reason to fail */
            return rc;
    }
    return 0;
}

/* The last restore that the writer of a run knew of. Earlier releases tell only which chain they had. */
static void find_membership(char out[RESTORED_ID_MAX], const json_t *head)
{
    buf_auto struct buf text = BUF_INIT;
    base64_decode(&text, json_str_or_empty(head, "files", "node.json"));
    json_auto_t *record = json_parse(buf_str(&text), text.len, NULL);
    snprintf(out, RESTORED_ID_MAX, "%s",
             json_str(head, "restored", "cluster", "id") ?: json_str_or_empty(record, "chain"));
}

static bool has_joined(const json_t *head, const json_t *cluster)
{
    char member_of[RESTORED_ID_MAX];
    find_membership(member_of, head);
    return !strcmp(member_of, json_str_or_empty(cluster, "id")) ||
           json_int_or(0, head, "restored", "cluster", "time") > json_int_or(0, cluster, "time");
}

/* A restore was a trial when the original node has gone on with its backup afterwards. */
static int read_record(struct repository *vault, json_t **cluster, struct err *err)
{
    int rc = repository_get_json(vault, RECORD, cluster, err);
    if (rc)
        return is_absent(rc) ? 0 : rc;
    moment_auto struct moment newest;
    rc = moment_load(&newest, vault, RESTORED_NEWEST, err);
    if (!rc && !has_joined(newest.head, *cluster) && newest.time_us > json_int_or(0, *cluster, "time")) {
        json_decref(*cluster);
        *cluster = NULL;
    }
    return is_absent(rc) ? 0 : rc;
}

/* The last restore that the place knows of, the caller's; NULL: none. */
static int find_restore(struct repository *vault, json_t **last, struct err *err)
{
    json_auto_t *nodes = json_object();
    const char *name;
    json_t *value;
    int rc = find_nodes(vault, nodes, err);
    json_object_foreach(nodes, name, value)
    {
        struct repository other = vault_of(vault, name);
        json_auto_t *cluster = NULL;
        rc = rc ?: read_record(&other, &cluster, err);
        if (cluster && json_int_or(0, cluster, "time") > json_int_or(-1, *last, "time")) {
            json_decref(*last);
            *last = json_incref(cluster);
        }
    }
    return rc;
}

/* ---- a further node ---- */

int restore_choose_moment(struct restore *r, struct err *err)
{
    json_auto_t *head = NULL;
    char member_of[RESTORED_ID_MAX], time[TIMEFMT_MAX];
    if (!r->joins || r->any_moment)
        return 0;
    struct err why;
    if (find_restore(r->vault, &r->cluster, &why))
        warn_of_others(r, &why);
    if (!r->cluster)
        return 0;
    int rc = run_head_at(r->vault, RESTORED_NEWEST, &head, err);
    if (rc && !is_absent(rc))
        return rc;
    if (has_joined(head, r->cluster)) {
        json_decref(r->cluster);
        r->cluster = NULL;
        return 0;
    }
    find_membership(member_of, head);
    int64_t wanted_us = restored_moment(r->cluster, member_of);
    if (r->at_us != RESTORED_NEWEST && r->at_us != wanted_us)
        return 0;
    r->at_us = wanted_us;
    snprintf(r->data.follows, sizeof(r->data.follows), "%s", json_str_or_empty(r->cluster, "id"));
    if (wanted_us == RESTORED_NEWEST)
        return 0;
    timefmt_micro(time, wanted_us);
    fprintf(r->report, "The cluster was restored to %s, so this node uses the same restore point.\n", time);
    return 0;
}

int restore_check_moment(struct restore *r, int64_t point_us, struct err *err)
{
    r->data.source = r->any_moment ? RESTORED_NOTHING : RESTORED_BACKUP;
    r->data.from_us = MAX(r->moment.time_us, point_us);
    r->data.at_us = r->at_us;
    find_membership(r->data.member_of, r->moment.head);
    return restored_check(r->cluster, r->vault->node, &r->data, err);
}

/* ---- the first node ---- */

/* Agents have no backups. */
static bool is_agent(const struct state_object *object)
{
    json_auto_t *node = json_parse_stored(object->content, object->content_len, NULL);
    return node_is_agent(node);
}

static void find_others(const struct restore *r, json_t *nodes)
{
    struct err why;
    size_t count;
    mem_auto struct state_object *all = moment_objects(&r->moment, &count);
    for (const struct state_object *o = all; o < all + count && !*o->key.group; o++)
        if (!strcmp(o->key.resource, "nodes") && !is_agent(o))
            json_object_set_new(nodes, o->key.name, json_true());
    if (find_nodes(r->vault, nodes, &why))
        warn_of_others(r, &why);
    json_object_del(nodes, r->vault->node);
}

void restore_begin_cluster(struct restore *r, const uint8_t chain_id[HASH_SIZE])
{
    json_auto_t *nodes = json_object();
    char id[RESTORED_ID_MAX];
    find_others(r, nodes);
    hex_encode(id, chain_id, HASH_SIZE);
    r->cluster = restored_cluster(id, clock_wall_us(), r->at_us, nodes,
                                  json_at(r->moment.head, "restored", "cluster"));
}

/* A place that can only be read is no failure. */
static void tell_others(const struct restore *r)
{
    struct err err;
    if (json_object_size(json_at(r->cluster, "nodes")) &&
        repository_put_json(r->vault, RECORD, r->cluster, &err))
        fprintf(r->report,
                "warning: the restore point cannot be recorded in the backup, so pass it with --at on the "
                "other nodes: %s\n",
                err.message);
}

int restore_remember(const struct restore *r, struct err *err)
{
    json_auto_t *restored = json_pack("{so sO}", "data", restored_data_encode(&r->data),
                                      r->joins ? "paths" : "cluster", r->joins ? r->paths : r->cluster);
    json_set_int(json_at(restored, "data"), "time", clock_wall_us());
    int rc = restored_save(restored, r->data_dir, err);
    if (!rc && !r->joins)
        tell_others(r);
    return rc;
}
