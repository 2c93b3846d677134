/* See partition_settings.h. */
#include "cluster/partition_settings.h"

#include "base/mem.h"
#include "cluster/witness_probe.h"
#include "codec/json.h"
#include "context/feature_level.h"
#include "context/partition_state.h"
#include "helpers/partition/partition_rule.h"
#include "ledger/member_view.h"
#include "ledger/quorum.h"

#include <string.h>

static char *join_names(const json_t *names)
{
    struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(names); i++)
        buf_printf(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(names, i)));
    return buf_steal(&text);
}

/* ---- warnings ---- */

static json_t *outdated_in(const struct partition_config *config)
{
    json_t *names = json_array(), *member;
    const char *name;
    json_object_foreach(config->members, name, member)
    {
        int64_t level = json_int_or(0, member, "level");
        if (level < PROGRAM_LEVEL_PARTITION && (level || json_bool_at(member, "voting")))
            json_array_append_new(names, json_string(name));
    }
    return names;
}

static size_t count_voters(const struct partition_config *config)
{
    size_t count = 0;
    const char *name;
    json_t *member;
    json_object_foreach(config->members, name, member) count += json_bool_at(member, "voting");
    return count;
}

/* Takes message. */
static void warn(json_t *warnings, json_t *message, const char *remedy)
{
    json_array_append_new(warnings, json_pack("{s:o, s:s}", "message", message, "remedy", remedy));
}

json_t *partition_settings_warnings(const struct partition_config *config, const json_t *outdated)
{
    json_auto_t *by_config = outdated ? NULL : outdated_in(config);
    json_t *warnings = json_array();
    size_t voters = count_voters(config);
    bool safe = partition_config_uses(config, PARTITION_SAFE);
    bool strict = partition_config_uses(config, PARTITION_STRICT);
    if (!config->chosen)
        warn(
            warnings,
            json_string("an earlier release created this cluster, so its partition policy is Available: in a "
                        "partition, each side takes over StatefulSets, Jobs, CronJobs and Leases"),
            "new clusters have Safe. Choose one: katena partition policy Available|Safe|Strict");
    if ((safe || strict) && json_array_size(outdated ?: by_config)) {
        mem_auto char *names = join_names(outdated ?: by_config);
        warn(warnings,
             json_sprintf("no partition policy is in force, since an earlier release runs on %s: the cluster "
                          "behaves as under Available",
                          names),
             "upgrade katena there, or remove the node if it is permanently gone");
    }
    if ((safe || strict) && config->consistency == CONSISTENCY_UNSET)
        warn(warnings,
             json_string(
                 "an earlier release created this cluster, so programs read and write on every side of "
                 "a partition: one that keeps its lock in the API can get two primaries"),
             "new clusters serve them only on the majority. Choose: katena partition consistency on|off");
    if (!voters || voters % 2 || partition_config_has_standby(config))
        return warnings;
    if (safe && !partition_config_witness(config))
        warn(warnings,
             json_sprintf("%zu nodes and no witness%s: under Safe, when half of them are unreachable, the "
                          "others take over no StatefulSets, Jobs, CronJobs, volumes or Leases",
                          voters,
                          strcmp(config->witness, PARTITION_WITNESS_NONE)
                              ? " (they share no subnet and gateway)"
                              : ""),
             "add a node, or name a host that all nodes reach: katena partition witness IP[:PORT]");
    if (safe && partition_config_witness(config))
        warn(warnings,
             json_sprintf(
                 "%zu nodes rely on the witness: if both halves reach it during a partition, each acts as "
                 "the majority, and acknowledged writes of one can be lost",
                 voters),
             "add a server, so that the number of voters is odd. It can be small: --control-plane-only");
    if (strict)
        warn(warnings,
             json_sprintf("%zu nodes under Strict, which ignores the witness: when half of them are "
                          "unreachable, the others refuse writes and stop their stateful pods",
                          voters),
             "add a node");
    return warnings;
}

/* ---- the status ---- */

static json_t *outdated_now(const struct partition_state *state)
{
    json_t *names = json_array();
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].outdated)
            json_array_append_new(names, json_string(state->members[i].name));
    return names;
}

static json_t *describe_members(const struct partition_state *state)
{
    json_t *list = json_array();
    for (const struct partition_member *m = state->members; m < state->members + state->count; m++) {
        size_t at = 0;
        while (at < json_array_size(list) && strcmp(json_str(json_array_get(list, at), "name"), m->name) < 0)
            at++;
        json_array_insert_new(list, at,
                              json_pack("{s:s, s:b, s:b, s:b}", "name", m->name, "voting", m->voting,
                                        "reachable", m->reachable, "outOfService", m->out_of_service));
    }
    return list;
}

static json_t *describe_settings(const struct partition_config *config)
{
    return json_pack("{s:s, s:s, s:s, s:O, s:O}", "policy", partition_policy_name(config->policy), "witness",
                     config->witness, "consistency", config->consistency == CONSISTENCY_ON ? "on" : "off",
                     "namespaces", config->namespaces, "accounts", config->accounts);
}

/* A new voter that has not published its gateway takes the witness away as soon as its vote is final. */
static const char *reliable_witness(const struct partition_config *final, const struct partition_config *head,
                                    bool quorum)
{
    return quorum && !partition_config_witness(head) ? NULL : partition_config_witness(final);
}

static json_t *describe(struct api_server *server, const struct partition_config *final,
                        const struct partition_config *head)
{
    struct partition_state state = api_partition_state(server);
    struct partition_view view;
    api_partition_view(server, NULL, &view);
    json_auto_t *outdated = outdated_now(&state), *pending = describe_settings(head);
    json_t *status = describe_settings(final);
    if (!json_equal(status, pending))
        json_object_set(status, "pending", pending);
    json_object_update_new(status, json_pack("{s:s, s:s, s:s, s:s*, s:b, s:b, s:b, s:o, s:o}", "kind",
                                             "PartitionStatus", "apiVersion", "katena.io/v1", "inForce",
                                             partition_policy_name(view.policy), "witnessAddress",
                                             reliable_witness(final, head, view.quorum), "quorum",
                                             view.quorum, "majority", view.majority, "byWitness",
                                             view.by_witness, "nodes", describe_members(&state), "warnings",
                                             partition_settings_warnings(final, outdated)));
    if (api_partition_consistency(server) == CONSISTENCY_SUSPENDED)
        warn(json_object_get(status, "warnings"), json_string("consistency for programs is not in force"),
             FEATURE_LEVEL_ADVICE);
    if (ledger_reach(server->ledger).committee)
        json_object_set_new(status, "committee", json_true());
    free(state.members);
    return status;
}

int partition_settings_status(struct api_server *server, json_t **out, struct err *err)
{
    struct partition_config final, head = {0};
    struct blockstore *store = ledger_store(server->ledger);
    int rc = partition_config_load(&final, store, ledger_final_height(server->ledger), err)
                 ?: partition_config_load(&head, store, BLOCKSTORE_AT_HEAD, err);
    *out = rc ? NULL : describe(server, &final, &head);
    partition_config_free(&final);
    partition_config_free(&head);
    return rc;
}

/* ---- changes ---- */

static int check_request(const json_t *request, struct err *err)
{
    enum partition_policy policy;
    const char *name = json_str(request, "policy"), *witness = json_str(request, "witness");
    const char *consistency = json_str(request, "consistency");
    size_t known = (size_t)(name != NULL) + (witness != NULL) + (consistency != NULL);
    if (!known || json_object_size(request) != known)
        return err_set(err, ERR_BAD_REQUEST,
                       "the body must be an object with any of the strings \"policy\", \"witness\" and "
                       "\"consistency\"");
    if (consistency && strcmp(consistency, "on") != 0 && strcmp(consistency, "off") != 0)
        return err_set(err, ERR_INVALID, "consistency is on or off, not \"%.80s\"", consistency);
    if (name && !partition_policy_parse(&policy, name))
        return err_set(err, ERR_INVALID, "a partition policy is Available, Safe or Strict, not \"%.80s\"",
                       name);
    return witness ? witness_check(witness, err) : 0;
}

/* Whoever asks for Strict relies on it. */
static int check_members(struct api_server *server, const json_t *request, struct err *err)
{
    struct partition_state state = api_partition_state(server);
    json_auto_t *outdated = outdated_now(&state);
    mem_auto char *names = join_names(outdated);
    free(state.members);
    const struct ledger_reach reach = ledger_reach(server->ledger);
    const char *witness = json_str(request, "witness");
    if (reach.committee && witness && strcmp(witness, PARTITION_WITNESS_NONE) != 0)
        return err_set(
            err, ERR_CONFLICT,
            "witness: with a committee only its quorum is the majority, so a witness would not count");
    if (!state.view.quorum)
        return err_set(err, ERR_UNAVAILABLE,
                       "a change takes effect once it is final, and this node reaches only %u of %u voting "
                       "nodes: use a node that has a quorum",
                       reach.voters_reachable, reach.voters);
    if (json_array_size(outdated) &&
        !strcmp(json_str_or_empty(request, "policy"), partition_policy_name(PARTITION_STRICT)))
        return err_set(err, ERR_CONFLICT,
                       "Strict would not be in force, since an earlier release runs on %s: upgrade it first",
                       names);
    if (!strcmp(json_str_or_empty(request, "consistency"), "on") &&
        ledger_available_level(server->ledger) < CONSISTENCY_LEVEL)
        return err_set(err, ERR_CONFLICT, "consistency would not be in force, since " FEATURE_LEVEL_ADVICE);
    return 0;
}

int partition_settings_change(struct api_server *server, json_t *request, struct err *err)
{
    return check_request(request, err)
               ?: check_members(server, request, err)
               ?: partition_config_update(server->ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME, request,
                                          err);
}
