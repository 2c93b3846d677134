/* katena partition: the partition policy, the witness, and the side that a node is on. */
#include "commands.h"
#include "subcommand.h"

#include "call/partition_config.h"
#include "client/partition.h"
#include "codec/json.h"

#include <stdio.h>
#include <string.h>

static const char usage[] =
    "See and change what the sides of a network partition may do.\n\n"
    "Usage:\n"
    "  katena partition status            the policy, the witness, and whether this node has the majority\n"
    "  katena partition policy POLICY     set the policy of the cluster; the label "
    "katena.io/partition-policy\n"
    "                                     of a namespace overrides it\n"
    "  katena partition witness WITNESS   under Safe, half of the nodes are the majority while they reach "
    "it\n\n"
    "Policies:\n"
    "  Available   every side takes over all work\n"
    "  Safe        only the majority takes over StatefulSets, Jobs, CronJobs, volumes and Leases. This does\n"
    "              not mean at most once: the pod that it replaces runs on\n"
    "  Strict      a minority also refuses writes, and stops such pods before they are replaced\n\n"
    "Witnesses:\n"
    "  IP          a host that answers ping, or ARP on the nodes' link\n"
    "  IP:PORT     a host that accepts TCP connections there\n"
    "  gateway     the default gateway, if all nodes share it and one subnet (default)\n"
    "  none        no witness\n\n"
    "Options:\n"
    "  -o, --output json       print the status as JSON\n"
    "  --data-dir DIR          ask the node of this data directory; else\n"
    "  --kubeconfig FILE       the one of this kubeconfig, $KUBECONFIG or ~/.kube/config; without any, as\n"
    "                          --data-dir " DEFAULT_DATA_DIR "\n";

#define PATH "/katena/v1/partition"
#define FINAL_PATH                                                                             \
    "/katena/v1/tx?wait=irreversible&timeout=30s&group=katena.io&resource=" PARTITION_SETTINGS \
    "&name=" PARTITION_SETTINGS_NAME
#define TIMEOUT_S 60

struct arguments {
    struct remote_options remote;
    bool json;
};

static const struct option own_options[] = {{"output", required_argument, NULL, 'o'}, {0}};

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
    printf("Witness:   %s%s\n", address ?: "none",
           address && strcmp(address, witness) != 0 ? " (the default gateway)" : "");
    if (json_at(status, "pending"))
        puts("           A change of the policy, a label or the witness is not final yet.");
}

static void print_side(const json_t *status)
{
    size_t i;
    const json_t *node;
    printf("This side: %s, %s\n\n%-20s  %s\n",
           json_bool_at(status, "byWitness")  ? "the majority by the witness"
           : json_bool_at(status, "majority") ? "the majority"
                                              : "not the majority",
           json_bool_at(status, "quorum") ? "with a quorum" : "without a quorum", "NAME", "STATE");
    json_array_foreach(json_at(status, "nodes"), i, node)
        printf("%-20s  %s%s%s\n", json_str_or_empty(node, "name"),
               json_bool_at(node, "reachable") ? "reachable" : "unreachable",
               json_bool_at(node, "outOfService") ? ", out of service" : "",
               json_bool_at(node, "voting") ? "" : ", not voting");
}

static void print_minority_advice(const json_t *status)
{
    const char *policy = json_str_or_empty(status, "inForce");
    bool labels = json_object_size(json_at(status, "namespaces"));
    if (json_bool_at(status, "majority") || (!labels && !strcmp(policy, "Available")))
        return;
    puts("\nUnder Safe this side takes over no StatefulSets, Jobs, CronJobs, volumes or Leases.\n"
         "Under Strict it also refuses writes and stops its stateful pods.\n"
         "To carry on without a node, make sure that it is switched off, and run:\n"
         "  kubectl taint node NAME " PARTITION_OUT_OF_SERVICE "=nodeshutdown:NoExecute");
}

static int show_status(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *status = NULL;
    size_t i;
    const json_t *warning;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    int code = ask(remote, "GET", NULL, &status, err);
    if (code)
        return code;
    if (((const struct arguments *)arguments)->json) {
        json_dumpf(status, stdout, JSON_INDENT(2));
        putchar('\n');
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
        return err_set(err, ERR_INVALID, "name the %s; see katena partition --help", setting);
    int code = ask(remote, "POST", request, NULL, err)
                   ?: remote_ask(remote, "GET", FINAL_PATH, NULL, TIMEOUT_S, &answer, err);
    if (code || !strcmp(json_str_or_empty(answer, "level"), "irreversible"))
        return code;
    return err_set(err, ERR_TIMEOUT,
                   "the change is not final yet, and counts once it is: see katena partition status");
}

static int set_policy(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    return change(remote, "policy", word, err) ?: show_status(remote, arguments, NULL, err);
}

static int set_witness(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    return change(remote, "witness", word, err) ?: show_status(remote, arguments, NULL, err);
}

static int take_option(void *arguments, int option)
{
    (void)option;
    ((struct arguments *)arguments)->json = true;
    if (!strcmp(optarg, "json"))
        return -1;
    fprintf(stderr, "katena: -o takes json, not \"%s\"\n", optarg);
    return 2;
}

int cmd_partition(int argc, char **argv)
{
    static const struct subcommands all = {
        .options = {"partition", usage, "o:", own_options, take_option},
        .words_max = 1,
        .list = {{"status", show_status}, {"policy", set_policy}, {"witness", set_witness}}};
    struct arguments a = {.json = false};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
