/* katena partition: the partition policy, the witness, and the side that a node is on. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "subcommand.h"

#include "client/partition.h"
#include "codec/json.h"
#include "context/partition_config.h"

#include <stdio.h>
#include <string.h>

const struct help partition_help = {
    .name = "partition",
    .summary = "Show and change the partition policy and the witness",
    .description = "Show and change what each side of a network partition may do.",
    .usage = HELP_LIST(
        {"status", "Show the policy, the witness, and whether this node is in the majority."},
        {"policy Available|Safe|Strict",
         "Set the policy of the cluster. The label katena.io/partition-policy overrides it for a namespace."},
        {"witness IP[:PORT]|gateway|none", "Set the witness. Under Safe, exactly half of the nodes count as "
                                           "the majority while they reach it."},
        {"consistency on|off", "On: under Safe and Strict, requests wait for a quorum, and only the majority "
                               "serves service accounts. This is the default in a new cluster."}),
    .sections =
        {{"Policies",
          HELP_LIST({"Available", "Every side takes over all workloads."},
                    {"Safe", "Only the majority takes over StatefulSets, Jobs, CronJobs, volumes and Leases. "
                             "This does not mean at most once: the replaced pod keeps running."},
                    {"Strict", "Like Safe, but a minority also refuses writes, and stops those pods before "
                               "they are replaced (fencing)."})},
         {"Witnesses",
          HELP_LIST(
              {"IP", "A host that responds to ping, or to ARP on the subnet of the nodes."},
              {"IP:PORT", "A host that accepts TCP connections on this port."},
              {"gateway",
               "The default gateway, if all nodes are on one subnet and share it. This is the default."},
              {"none", "No witness."})}},
    .options = HELP_LIST(HELP_JSON, HELP_CONNECTION),
};

#define PATH "/katena/v1/partition"
#define FINAL_PATH                                                                             \
    "/katena/v1/tx?wait=irreversible&timeout=30s&group=katena.io&resource=" PARTITION_SETTINGS \
    "&name=" PARTITION_SETTINGS_NAME
#define TIMEOUT_S 60

static int ask(struct remote *remote, const char *method, const json_t *body, json_t **out, struct err *err)
{
    int code = remote_ask(remote, method, PATH, body, TIMEOUT_S, out, err);
    return code == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release without partition policies")
                                 : code;
}

static void print_settings(const json_t *status)
{
    const char *policy = json_str_or_empty(status, "policy"), *witness = json_str_or_empty(status, "witness");
    const char *address = json_str(status, "witnessAddress"), *name;
    json_t *label;
    printf("Policy:    %s%s\n", policy,
           strcmp(policy, json_str_or_empty(status, "inForce")) ? " (not in force)" : "");
    json_object_foreach(json_at(status, "namespaces"), name, label)
        printf("           %s in namespace %s\n", json_or_empty_(label), name);
    printf("Programs:  consistency %s\n", json_str(status, "consistency") ?: "off");
    json_object_foreach(json_at(status, "accounts"), name, label)
        printf("           Available for %s\n", name);
    printf("Witness:   %s%s\n", address ?: "none",
           address && strcmp(address, witness) != 0 ? " (the default gateway)" : "");
    if (json_at(status, "pending"))
        puts("           A change of these settings or of a label is not final yet.");
}

static void print_side(const json_t *status)
{
    size_t i;
    const json_t *node;
    fputs("This side: ", stdout);
    output_colored(json_bool_at(status, "majority") ? COLOR_GOOD : COLOR_BAD, "%s",
                   json_bool_at(status, "byWitness")  ? "the majority because it reaches the witness"
                   : json_bool_at(status, "majority") ? "the majority"
                                                      : "not the majority");
    printf(", %s\n\n", json_bool_at(status, "quorum") ? "with a quorum" : "without a quorum");
    output_colored(COLOR_BOLD, "%-20s  %s\n", "NAME", "STATE");
    json_array_foreach(json_at(status, "nodes"), i, node)
    {
        bool reachable = json_bool_at(node, "reachable");
        printf("%-20s  ", json_str_or_empty(node, "name"));
        output_colored(reachable ? COLOR_GOOD : COLOR_BAD, "%s", reachable ? "reachable" : "unreachable");
        printf("%s%s\n", json_bool_at(node, "outOfService") ? ", out of service" : "",
               json_bool_at(node, "voting") ? "" : ", not voting");
    }
}

static void print_minority_advice(const json_t *status)
{
    const char *policy = json_str_or_empty(status, "inForce");
    bool labels = json_object_size(json_at(status, "namespaces"));
    if (json_bool_at(status, "majority") || (!labels && !strcmp(policy, "Available")))
        return;
    puts("\nUnder Safe, this side does not take over StatefulSets, Jobs, CronJobs, volumes or Leases.\n"
         "Under Strict, it also refuses writes and stops its stateful pods.");
    if (!strcmp(json_str_or_empty(status, "consistency"), "on"))
        puts("Under both, it refuses the writes and current reads of service accounts.");
    if (json_bool_at(status, "committee"))
        puts("Only the side with the quorum of the committee is the majority. See: katena committee status");
    else
        puts("To continue without a node, make sure that it is powered off, and run:\n"
             "  kubectl taint node NAME " PARTITION_OUT_OF_SERVICE "=nodeshutdown:NoExecute");
}

static int show_status(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *status = NULL;
    size_t i;
    const json_t *warning;
    (void)arguments;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    int code = ask(remote, "GET", NULL, &status, err);
    if (code)
        return code;
    if (output_is_json()) {
        output_json(status);
        return 0;
    }
    print_settings(status);
    print_side(status);
    print_minority_advice(status);
    json_array_foreach(json_at(status, "warnings"), i, warning)
        printf("\nWarning: %s\n  -> %s\n", json_str_or_empty(warning, "message"),
               json_str_or_empty(warning, "remedy"));
    return 0;
}

/* Returns when the change is final. */
static int change(struct remote *remote, const char *setting, const char *value, struct err *err)
{
    json_auto_t *request = value ? json_pack("{s:s}", setting, value) : NULL, *answer = NULL;
    if (!request)
        return err_set(err, ERR_INVALID, "specify the %s; see `katena help partition`", setting);
    progress_show("Waiting until the change is final");
    int code = ask(remote, "POST", request, NULL, err)
                   ?: remote_ask(remote, "GET", FINAL_PATH, NULL, TIMEOUT_S, &answer, err);
    progress_end();
    if (code || !strcmp(json_str_or_empty(answer, "level"), "irreversible"))
        return code;
    return err_set(err, ERR_TIMEOUT,
                   "the change is not final yet, and takes effect when it is: see `katena partition status`");
}

static int set_policy(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    return change(remote, "policy", word, err) ?: show_status(remote, arguments, NULL, err);
}

static int set_witness(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    return change(remote, "witness", word, err) ?: show_status(remote, arguments, NULL, err);
}

static int set_consistency(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    return change(remote, "consistency", word, err) ?: show_status(remote, arguments, NULL, err);
}

int cmd_partition(int argc, char **argv)
{
    static const struct option none[] = {{0}};
    static const struct subcommands all = {.options = {&partition_help, "", none, NULL},
                                           .words_max = 1,
                                           .list = {{"status", show_status},
                                                    {"policy", set_policy},
                                                    {"witness", set_witness},
                                                    {"consistency", set_consistency}}};
    struct remote_options remote = {0};
    return subcommand_run(&all, &remote, NULL, argc, argv);
}
