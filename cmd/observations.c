/* katena observations: verifies the signatures of a ServiceObjective or an Oracle on the user's machine. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/millionths.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "validator/observation.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/param.h>

const struct help observations_help = {
    .name = "observations",
    .summary = "Verify the signed observations of a ServiceObjective or an Oracle",
    .description =
        "List the recorded observations with the value of each witness, and verify their signatures and "
        "medians on this machine. If you may list the cluster's members, also compare the keys with theirs.",
    .usage = HELP_LIST({"KIND/NAME [OPTION...]", "KIND is serviceobjective (slo) or oracle."}),
    .options = HELP_LIST(HELP_NAMESPACE("object"), HELP_JSON, HELP_CONNECTION),
    .notes = "The exit status is 1 if there is no observation yet, if one is invalid, or if the latest is "
             "unverified.",
};

#define ASK_TIMEOUT_S 30L

struct arguments {
    struct remote_options remote;
    const char *namespace, *name;
    bool is_oracle;
};

static int take_namespace(void *arguments, int option)
{
    (void)option;
    ((struct arguments *)arguments)->namespace = optarg;
    return -1;
}

static bool take_object(struct arguments *a, char *word)
{
    const char *kind = strsep(&word, "/");
    a->name = word;
    a->is_oracle = !fnmatch("oracle?(s)?(.katena.io)", kind, FNM_EXTMATCH | FNM_CASEFOLD);
    return word && *word &&
           (a->is_oracle ||
            !fnmatch("@(slo|serviceobjective?(s))?(.katena.io)", kind, FNM_EXTMATCH | FNM_CASEFOLD));
}

/* *members stays NULL for a user who may not list them. */
static int fetch(const struct arguments *a, json_t **object, json_t **members, struct err *err)
{
    struct remote remote;
    if (remote_open_options(&remote, &a->remote, err))
        return err->code;
    mem_auto char *namespace = remote_segment(remote_namespace(&remote, a->namespace)),
                  *name = remote_segment(a->name);
    mem_auto char *path = mem_printf("/apis/katena.io/v1alpha1/namespaces/%s/%s/%s", namespace,
                                     a->is_oracle ? "oracles" : "serviceobjectives", name);
    int rc = remote_ask(&remote, "GET", path, NULL, ASK_TIMEOUT_S, object, err);
    if (!rc && remote_ask(&remote, "GET", "/katena/v1/nodes", NULL, ASK_TIMEOUT_S, members, err) &&
        err->code != ERR_FORBIDDEN)
        rc = err->code;
    remote_close(&remote);
    return rc;
}

/* NULL: that is not known. */
static json_t *is_member(const json_t *members, const json_t *signature)
{
    json_auto_t *nodes = json_array();
    json_array_extend(nodes, json_at(members, "items"));
    json_array_extend(nodes, json_at(members, "agents"));
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (json_equal(json_at(node, "name"), json_at(signature, "node")))
            return json_boolean(json_equal(json_at(node, "key"), json_at(signature, "key")));
    }
    return members ? json_false() : NULL;
}

static json_t *value_of(const struct arguments *a, const json_t *observation)
{
    char text[MILLIONTHS_TEXT_MAX];
    int64_t value = observation_value(observation, 0);
    return json_string(a->is_oracle ? millionths_print(text, value) : value ? "up" : "down");
}

static json_t *verify(const struct arguments *a, const json_t *object, const json_t *members,
                      const json_t *observation)
{
    json_t *witnesses = json_array();
    for (size_t i = 0; i < json_array_size(json_at(observation, "signatures")); i++) {
        const json_t *signature = json_array_get(json_at(observation, "signatures"), i);
        json_array_append_new(witnesses,
                              json_pack("{ss ss so so*}", "node", json_str_or_empty(signature, "node"), "key",
                                        json_str_or_empty(signature, "key"), "value", value_of(a, signature),
                                        "member", is_member(members, signature)));
    }
    char time[TIMEFMT_MAX];
    struct err err;
    timefmt_seconds(time, MIN(MAX(observation_slot(observation), 0), TIMEFMT_LAST_S));
    return json_pack("{ss so so ss*}", "time", time, "value", value_of(a, observation), "witnesses",
                     witnesses, "error", observation_audit(object, observation, &err) ? err.message : NULL);
}

static int compare_keys(const void *left, const void *right)
{
    const struct registry_validator *a = left, *b = right;
    return memcmp(a->key, b->key, TX_KEY_SIZE);
}

static int audit_latest(const struct arguments *a, const json_t *object, const json_t *members,
                        struct err *err)
{
    const json_t *items = json_at(members, "items");
    mem_auto struct registry_validator *acting = mem_alloc(REGISTRY_MAX * sizeof(*acting));
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(items) && count < REGISTRY_MAX; i++) {
        const json_t *item = json_array_get(items, i);
        struct registry_validator member = {.phase = REGISTRY_ACTING};
        snprintf(member.name, sizeof(member.name), "%s", json_str_or_empty(item, "name"));
        if (!strcmp(json_str_or_empty(item, "phase"), registry_phase_name(REGISTRY_ACTING)) &&
            hex_decode(member.key, TX_KEY_SIZE, json_str_or_empty(item, "key")))
            acting[count++] = member;
    }
    qsort(acting, count, sizeof(*acting), compare_keys);
    uint8_t chain_id[TX_ID_SIZE];
    if (!hex_decode(chain_id, TX_ID_SIZE, json_str_or_empty(object, "status", "record", "latest", "cluster")))
        return err_set(err, ERR_INVALID, "the latest observation names no cluster");
    struct observation_subject subject = {a->is_oracle ? OBSERVATION_ORACLE : OBSERVATION_OBJECTIVE, object,
                                          chain_id, members ? acting : NULL, count};
    mem_auto struct registry_validator *witnesses = observation_add_agents(&subject);
    (void)witnesses; /* the subject borrows it */
    return observation_audit_latest(&subject, err);
}

/* In the order of time, each once. */
static json_t *observations_of(const json_t *record)
{
    json_auto_t *all = json_pack("[O*]", json_at(record, "latest"));
    json_array_extend(all, json_at(record, "changes"));
    json_array_extend(all, json_at(record, "days"));
    json_t *sorted = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *observation = json_array_get(all, i);
        size_t at = 0;
        while (at < json_array_size(sorted) &&
               observation_slot(json_array_get(sorted, at)) < observation_slot(observation))
            at++;
        if (!json_equal(json_array_get(sorted, at), observation))
            json_array_insert(sorted, at, observation);
    }
    return sorted;
}

static void print_table(const json_t *items)
{
    printf("%-20s  %-12s  %-10s  %s\n", "TIME", "VALUE", "SIGNATURES", "WITNESSES");
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i), *witnesses = json_at(item, "witnesses");
        printf("%-20s  %-12s  %-10s ", json_str_or_empty(item, "time"), json_str_or_empty(item, "value"),
               json_at(item, "error")     ? "INVALID"
               : json_at(item, "warning") ? "unverified"
                                          : "valid");
        for (size_t k = 0; k < json_array_size(witnesses); k++) {
            const json_t *witness = json_array_get(witnesses, k);
            mem_auto char *node =
                remote_segment(json_str_or_empty(witness, "node")); /* safe for a terminal */
            printf(" %s=%s%s", node, json_str_or_empty(witness, "value"),
                   json_is_false(json_at(witness, "member")) ? " (not a current key)" : "");
        }
        putchar('\n');
    }
}

static int report(const struct arguments *a, const json_t *object, const json_t *members, struct err *err)
{
    json_auto_t *observations = observations_of(json_at(object, "status", "record")), *result = json_object();
    if (!json_array_size(observations))
        return err_set(err, ERR_NOT_FOUND, "nothing has been signed yet: see the object's conditions");
    int rc = audit_latest(a, object, members, err);
    json_auto_t *warning = rc ? json_string(err->message) : NULL;
    for (size_t i = 0; i < json_array_size(observations); i++) {
        json_t *item = verify(a, object, members, json_array_get(observations, i));
        if (warning && i + 1 == json_array_size(observations))
            json_object_set(item, "warning", warning);
        if (json_at(item, "error"))
            rc = err_set(err, ERR_INVALID, "%s: %s", json_str_or_empty(item, "time"),
                         json_str_or_empty(item, "error"));
        json_array_append_new(json_array_ensure(result, "items"), item);
    }
    if (output_is_json())
        output_json(result);
    else
        print_table(json_at(result, "items"));
    if (!members)
        output_error("the keys were not compared with those of the members, which you may not list");
    return rc;
}

int cmd_observations(int argc, char **argv)
{
    static const struct option own[] = {{"namespace", required_argument, NULL, 'n'}, {0}};
    static const struct command_options options = {&observations_help, "n:", own, take_namespace};
    struct arguments a = {0};
    json_auto_t *object = NULL, *members = NULL;
    struct err err;
    int status = command_options_read(&options, &a.remote, &a, argc, argv);
    if (status >= 0)
        return status;
    if (argc - optind != 1 || !take_object(&a, argv[optind]))
        return help_exit(&observations_help, false);
    if (!fetch(&a, &object, &members, &err) && !report(&a, object, members, &err))
        return 0;
    output_error("%s", err.message);
    return 1;
}
