/* See committee_settings.h. */
#include "cluster/committee_settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "cluster/nodes.h"
#include "context/feature_level.h"
#include "codec/json.h"
#include "context/partition_config.h"
#include "ledger/quorum.h"
#include "validator/committee.h"

#include <string.h>

#define RESET "stop one server and run there: katena server --cluster-reset"

/* Without a committee, *wanted gets the defaults and the current seed. */
static struct committee load_settings(struct ledger *ledger, struct committee *wanted)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    const struct committee stored = committee_load(ops, snapshot);
    struct registry_seed seed;
    registry_load_seed(&seed, ledger_chain_id(ledger), ops, snapshot);
    ops->snapshot_end(snapshot);
    *wanted = stored;
    if (!stored.size) {
        *wanted = (struct committee){.size = COMMITTEE_SIZE_DEFAULT, .absent_s = COMMITTEE_ABSENT_DEFAULT_S};
        memcpy(wanted->seed, seed.seed, sizeof(wanted->seed));
    }
    return stored;
}

/* The caller's; NULL: there is none. */
static json_t *read_object(struct ledger *ledger, const char *group, const char *resource, const char *name)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object;
    json_t *value = NULL;
    if (!ops->get(snapshot, &(struct resource_key){group, resource, "", name}, &object, NULL))
        value = json_parse_stored(object.content, object.content_len, NULL);
    ops->snapshot_end(snapshot);
    return value;
}

static bool is_default(struct ledger *ledger)
{
    json_auto_t *settings = read_object(ledger, REGISTRY_GROUP, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME);
    return json_bool_at(settings, "committee");
}

/* ---- the status ---- */

/* With half of the voters lost. A change of a seat limits whom lost_remove accepts. */
static char *removal_advice(struct api_server *server)
{
    json_auto_t *members = nodes_list(server);
    const json_t *member;
    size_t i;
    json_array_foreach(json_at(members, "items"), i, member)
    {
        const char *name = json_str_or_empty(member, "name");
        bool live = json_bool_at(member, "live");
        if (nodes_has_seat(member, SEAT_DEMOTING))
            return live ? mem_strdup(RESET) : mem_printf("run: katena node remove --force %s", name);
        if (nodes_has_seat(member, SEAT_PROMOTING) && !live)
            return mem_printf("start %s. If it is lost too, " RESET, name);
    }
    return mem_strdup("run for one of them: katena node remove --force NAME");
}

char *committee_settings_remedy(struct api_server *server)
{
    const struct ledger_reach reach = ledger_reach(server->ledger);
    if (!reach.committee || reach.quorum)
        return NULL;
    bool half = 2 * reach.voters_reachable == reach.voters && !ledger_is_byzantine(server->ledger);
    mem_auto char *advice = half ? removal_advice(server) : mem_strdup(RESET);
    return mem_printf("%s reaches %u of %u voters, so nothing becomes final and no voter is replaced. Start "
                      "or reconnect the voters that `katena committee status` lists as down. If they are "
                      "permanently lost, and no other side has a quorum, %s",
                      server->node_name, reach.voters_reachable, reach.voters, advice);
}

static json_t *describe_voter(struct ledger *ledger, const json_t *member)
{
    const char *name = json_str_or_empty(member, "name");
    json_auto_t *node = read_object(ledger, "", "nodes", name);
    return json_pack("{ss ss sb ss*}", "name", name, "seat",
                     json_str(member, "seat") ?: registry_seat_name(SEAT_VOTER), "live",
                     json_bool_at(member, "live"), "zone",
                     json_str(node, "metadata", "labels", "topology.kubernetes.io/zone"));
}

json_t *committee_settings_status(struct api_server *server)
{
    struct ledger *ledger = server->ledger;
    struct committee settings;
    bool enabled = load_settings(ledger, &settings).size > 0;
    json_auto_t *members = nodes_list(server);
    mem_auto char *remedy = committee_settings_remedy(server);
    json_t *voters = json_array(), *member;
    size_t i;
    json_array_foreach(json_at(members, "items"), i, member)
    {
        if (json_bool_at(member, "acting") || nodes_has_seat(member, SEAT_PROMOTING))
            json_array_append_new(voters, describe_voter(ledger, member));
    }
    return json_pack("{ss ss sb sb sI sI sI sb so ss*}", "kind", "CommitteeStatus", "apiVersion",
                     "katena.io/v1", "enabled", enabled, "automatic", is_default(ledger), "size",
                     (json_int_t)settings.size, "absentSeconds", (json_int_t)settings.absent_s, "servers",
                     (json_int_t)json_array_size(json_at(members, "items")), "quorum",
                     ledger_reach(ledger).quorum, "voters", voters, "remedy", remedy);
}

/* ---- changes ---- */

/* value NULL: *out stays. */
static int take_number(uint32_t *out, const json_t *value, const char *name, int least, int most,
                       struct err *err)
{
    if (!value)
        return 0;
    if (json_integer_value(value) < least || json_integer_value(value) > most)
        return err_set(err, ERR_INVALID, "%s: must be a whole number between %d and %d", name, least, most);
    *out = (uint32_t)json_integer_value(value);
    return 0;
}

static int read_request(struct committee *wanted, const json_t *request, struct err *err)
{
    const json_t *size = json_at(request, "size"), *absent = json_at(request, "absentSeconds");
    if (!json_is_object(request) || json_object_size(request) != (size_t)(size != NULL) + (absent != NULL))
        return err_set(
            err, ERR_BAD_REQUEST,
            "the body must be an object with no other members than \"size\" and \"absentSeconds\"");
    return take_number(&wanted->size, size, "size", COMMITTEE_SIZE_MIN, COMMITTEE_SIZE_MAX, err)
               ?: take_number(&wanted->absent_s, absent, "absentSeconds", 1, COMMITTEE_ABSENT_MAX_S, err);
}

static int require_quorum(struct ledger *ledger, struct err *err)
{
    const struct ledger_reach reach = ledger_reach(ledger);
    if (reach.quorum)
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "only a quorum can change the committee, and this node reaches %u of %u voters: see "
                   "`katena committee status`",
                   reach.voters_reachable, reach.voters);
}

static int store_settings(struct ledger *ledger, const struct committee *wanted,
                          const struct committee *stored, struct err *err)
{
    if (wanted->size == stored->size && wanted->absent_s == stored->absent_s)
        return 0;
    struct tx *tx = committee_tx(wanted, stored);
    int rc = ledger_encode(ledger, tx, err);
    if (rc >= 0)
        return ledger_submit_wait(ledger, tx, NULL, err);
    tx_free(tx);
    return rc;
}

int committee_settings_change(struct api_server *server, const json_t *request, struct err *err)
{
    struct ledger *ledger = server->ledger;
    struct committee wanted, stored = load_settings(ledger, &wanted);
    int rc = read_request(&wanted, request, err);
    if (rc)
        return rc;
    return require_quorum(ledger, err) ?: feature_level_require(server, PROGRAM_LEVEL_COMMITTEE, "a committee", err) ?: store_settings(ledger, &wanted, &stored, err);
}

/* level is that of the server that joins. Unlike other features, this one also ends an upgrade. */
static int raise_level(struct api_server *server, const json_t *members, int64_t level, struct err *err)
{
    uint32_t available = ledger_available_level(server->ledger);
    if (ledger_level(server->ledger) >= PROGRAM_LEVEL_COMMITTEE ||
        (available >= PROGRAM_LEVEL_COMMITTEE && level >= available))
        return feature_level_require(server, PROGRAM_LEVEL_COMMITTEE, "a committee", err);
    for (size_t i = 0; i < json_array_size(members) && level >= PROGRAM_LEVEL_COMMITTEE; i++)
        level = json_int_or(0, json_array_get(members, i), "program", "level");
    if (level < PROGRAM_LEVEL_COMMITTEE)
        return err_set(err, ERR_CONFLICT, "a server runs a release before 0.9.0");
    return feature_level_raise(server, PROGRAM_LEVEL_COMMITTEE, err);
}

void committee_settings_admit(struct api_server *server, uint32_t level, bool registered)
{
    struct ledger *ledger = server->ledger;
    struct committee wanted, stored = load_settings(ledger, &wanted);
    json_auto_t *list = !stored.size && is_default(ledger) ? nodes_list(server) : NULL;
    const json_t *members = json_at(list, "items");
    struct err err;
    if (json_array_size(members) + !registered <= wanted.size)
        return;
    if (require_quorum(ledger, &err) || raise_level(server, members, level, &err) ||
        store_settings(ledger, &wanted, &stored, &err))
        log_warn("committee", "cannot enable the committee (see `katena committee status`): %s", err.message);
    else
        log_info("committee", "from now on, a committee of %u servers votes", wanted.size);
}
