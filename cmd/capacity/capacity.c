/* katena capacity: whether nodes may fail, and whether a manifest fits. scheduler/forecast.h finds out. */
#include "capacity.h"
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "subcommand.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct help capacity_help = {
    .name = "capacity",
    .summary = "Check whether all pods fit after a node failure or with a new manifest",
    .description = "Simulate whether all pods can be scheduled after nodes fail, or after a manifest is "
                   "applied. This does not change the cluster.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(
        {"--without N|NODE[,NODE...]", "Simulate the failure of every combination of N nodes, or of the "
                                       "named nodes together (default 1; with --filename, 0)."},
        {"-f, --filename FILE", "Simulate applying this manifest first, and show where it runs best and what "
                                "it costs. Use - for standard input."},
        HELP_NAMESPACE("manifest's objects that specify none"),
        {"-o, --output json", "Print each pod as JSON, with its node or the reason why it is unschedulable."},
        HELP_CONNECTION),
    .notes = "The exit status is 0 if all pods fit, 1 if some do not, and 2 after an error.",
};

#define CASES_MAX 1000

struct capacity_arguments {
    struct remote_options remote;
    const char *without, *file, *namespace;
};

/* Appends each way to add so many more nodes to those chosen, until there are too many. */
static void combine(json_t *losses, const json_t *nodes, json_t *chosen, size_t from, size_t more)
{
    if (!more)
        json_array_append_new(losses, json_copy(chosen));
    for (size_t i = from; more && i + more <= json_array_size(nodes) && json_array_size(losses) <= CASES_MAX;
         i++) {
        json_array_append_new(chosen, json_string(kube_name(json_array_get(nodes, i))));
        combine(losses, nodes, chosen, i + 1, more - 1);
        json_array_remove(chosen, json_array_size(chosen) - 1);
    }
}

static int add_named(json_t *losses, const struct snapshot *world, const char *list, struct err *err)
{
    json_t *names = network_split(list);
    json_array_append_new(losses, names);
    for (size_t i = 0; i < json_array_size(names); i++)
        if (!snapshot_get(world, "nodes", NULL, json_or_empty_(json_array_get(names, i))))
            return err_set(err, ERR_NOT_FOUND, "there is no node \"%s\"",
                           json_or_empty_(json_array_get(names, i)));
    return json_array_size(names)
               ? 0
               : err_set(err, ERR_INVALID, "--without takes a number or a list of node names");
}

/* Lists of the names of nodes that go together. */
static int find_losses(json_t *losses, const struct snapshot *world, const char *without, struct err *err)
{
    if (!*without || without[strspn(without, "0123456789")])
        return add_named(losses, world, without, err);
    json_auto_t *nodes = snapshot_list(world, "nodes", NULL), *chosen = json_array();
    size_t count = strtoul(without, NULL, 10);
    if (count > json_array_size(nodes))
        return err_set(err, ERR_INVALID, "--without %s: the cluster has %zu node(s)", without,
                       json_array_size(nodes));
    if (count)
        combine(losses, nodes, chosen, 0, count);
    return json_array_size(losses) > CASES_MAX
               ? err_set(err, ERR_TOO_LARGE,
                         "--without %s gives more than %d combinations: list the nodes by name instead",
                         without, CASES_MAX)
               : 0;
}

/* Returns its list of outcomes. */
static json_t *add_case(json_t *cases, json_t *without)
{
    json_t *outcomes = json_array();
    json_array_append_new(cases, json_pack("{sO* so}", "without", without, "pods", outcomes));
    return outcomes;
}

static int foretell(json_t *cases, json_t *advice, struct remote *remote, const struct capacity_arguments *a,
                    struct err *err)
{
    json_auto_t *losses = json_array(), *pods = json_array(), *claims = json_array();
    const struct capacity_manifest manifest = {pods, claims};
    struct snapshot world, after;
    snapshot_init(&world, NULL);
    progress_show("Reading the cluster");
    int rc = capacity_read_cluster(remote, &world, err);
    if (!rc)
        capacity_read_reputation(remote, &world);
    if (!rc)
        rc = find_losses(losses, &world, a->without ?: a->file ? "0" : "1", err);
    if (!rc && a->file)
        rc = capacity_read_manifest(remote, &world, a->file, a->namespace, &manifest, err);
    if (!rc && a->file)
        capacity_advise(remote, &world, &manifest, add_case(cases, NULL), advice);
    for (size_t i = 0; !rc && i < json_array_size(losses); i++) {
        progress_show("Simulating failure %zu of %zu", i + 1, json_array_size(losses));
        snapshot_init(&after, &world);
        capacity_move_kept(&after, json_array_get(losses, i));
        forecast_lose(&after, json_array_get(losses, i), add_case(cases, json_array_get(losses, i)));
        snapshot_free(&after);
    }
    snapshot_free(&world);
    progress_end();
    return rc;
}

/* ---- the answer ---- */

static size_t count_left(const json_t *outcomes)
{
    size_t left = 0;
    for (size_t i = 0; i < json_array_size(outcomes); i++)
        left += !json_at(json_array_get(outcomes, i), "node");
    return left;
}

static void print_names(const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        printf("%s%s", i ? ", " : "", json_or_empty_(json_array_get(names, i)));
}

/* Pods of which the same is to be said stand together. */
static void print_case(const json_t *without, const json_t *outcomes)
{
    json_auto_t *remarks = json_object(), *nodes = json_object();
    size_t all = json_array_size(outcomes), i;
    const char *key;
    json_t *item;
    json_array_foreach(outcomes, i, item)
    {
        const char *node = json_str(item, "node"),
                   *remark = json_str(item, "reason") ?: json_str(item, "note");
        if (node)
            json_set_int(nodes, node, json_int_or(0, nodes, node) + 1);
        if (remark)
            json_array_append(json_array_ensure(remarks, remark), json_at(item, "pod"));
    }
    fputs(without ? "Without " : "With the manifest", stdout);
    print_names(without);
    fputs(": ", stdout);
    if (all)
        output_colored(count_left(outcomes) ? COLOR_BAD : COLOR_GOOD, "%zu of %zu pods fit",
                       all - count_left(outcomes), all);
    else
        fputs("no pod needs to be scheduled", stdout);
    json_object_foreach(nodes, key, item) printf(", %lld on %s", (long long)json_integer_value(item), key);
    json_object_foreach(remarks, key, item)
    {
        fputs("\n  ", stdout);
        print_names(item);
        printf("\n    %s", key);
    }
    putchar('\n');
}

/* Returns whether all fit. */
static bool print_cases(json_t *cases, json_t *advice)
{
    const bool as_json = output_is_json();
    bool fits = true;
    size_t i;
    json_t *one;
    json_array_foreach(cases, i, one)
    {
        fits &= !count_left(json_at(one, "pods"));
        if (!as_json)
            print_case(json_at(one, "without"), json_at(one, "pods"));
    }
    if (as_json) {
        json_auto_t *answer = json_pack("{sb sO}", "fits", fits, "cases", cases);
        json_object_update(answer, advice);
        output_json(answer);
    } else {
        capacity_print_advice(advice);
    }
    return fits;
}

static int refuse(const char *why)
{
    output_error("%s", why);
    return 2;
}

static int take_option(void *arguments, int option)
{
    struct capacity_arguments *a = arguments;
    const char **value = option == 'w' ? &a->without : option == 'f' ? &a->file : &a->namespace;
    if (*value)
        return refuse("each option may be given only once");
    *value = optarg;
    return -1;
}

int cmd_capacity(int argc, char **argv)
{
    static const struct option own[] = {{"without", required_argument, NULL, 'w'},
                                        {"filename", required_argument, NULL, 'f'},
                                        {"namespace", required_argument, NULL, 'n'},

                                        {0}};
    static const struct command_options options = {&capacity_help, "f:n:", own, take_option};
    struct capacity_arguments a = {0};
    struct remote remote;
    struct err err;
    int status = command_options_read(&options, &a.remote, &a, argc, argv);
    if (status >= 0)
        return status;
    if (optind < argc)
        return refuse("capacity takes only options: see katena capacity --help");
    if (remote_open_options(&remote, &a.remote, &err))
        return refuse(err.message);
    a.namespace = remote_namespace(&remote, a.namespace);
    json_auto_t *cases = json_array(), *advice = json_object();
    int rc = foretell(cases, advice, &remote, &a, &err);
    remote_close(&remote);
    return rc ? refuse(err.message) : !print_cases(cases, advice);
}
