/* katena pod-range: the IP ranges from which nodes get their pod CIDRs. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "subcommand.h"

#include "codec/json.h"
#include "context/internal_object.h"

#include <string.h>
#include <unistd.h>

const struct help pod_range_help = {
    .name = "pod-range",
    .summary = "List and add IP ranges for pods",
    .description = "List and add the IP ranges from which nodes get their pod CIDRs.",
    .usage = HELP_LIST({"list", "List the ranges, with the number of nodes that each has and can hold."},
                       {"add CIDR[,CIDR]", "Add a range, with one CIDR for each IP family of the cluster. "
                                           "Pods keep running. A range cannot be removed."}),
    .options = HELP_LIST(HELP_JSON, HELP_CONNECTION),
};

#define PATH "/katena/v1/podranges"
#define FINAL_PATH                                                                              \
    "/katena/v1/tx?wait=irreversible&timeout=10s&group=katena.io&resource=" INTERNAL_POD_RANGES \
    "&name=" INTERNAL_CURRENT
#define TIMEOUT_S 60
#define FINAL_TRIES 6

static int ask(struct remote *remote, const char *method, const json_t *body, json_t **out, struct err *err)
{
    int code = remote_ask(remote, method, PATH, body, TIMEOUT_S, out, err);
    return code == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release with only one pod range") : code;
}

static void print_status(const json_t *status)
{
    const json_t *range;
    size_t i;
    if (output_is_json()) {
        output_json(status);
        return;
    }
    output_colored(COLOR_BOLD, "%-36s  %5s  %8s\n", "RANGE", "NODES", "CAPACITY");
    json_array_foreach(json_at(status, "items"), i, range)
        printf("%-36s  %5lld  %8lld\n", json_str_or_empty(range, "cidr"),
               (long long)json_int_or(0, range, "nodes"), (long long)json_int_or(0, range, "capacity"));
}

static int list_ranges(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *status = NULL;
    (void)arguments;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    int code = ask(remote, "GET", NULL, &status, err);
    if (!code)
        print_status(status);
    return code;
}

/* The node restarts meanwhile, which may end a wait. */
static int wait_until_final(struct remote *remote, struct err *err)
{
    progress_show("Waiting until the change is final");
    for (int tries = 0; tries < FINAL_TRIES; tries++) {
        json_auto_t *answer = NULL;
        remote_ask(remote, "GET", FINAL_PATH, NULL, TIMEOUT_S, &answer, err);
        if (!strcmp(json_str_or_empty(answer, "level"), "irreversible"))
            return 0;
        sleep(1);
    }
    return err_set(err, ERR_TIMEOUT, "the range is not final yet: repeat this command before you add nodes");
}

static int add_range(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *request = word ? json_pack("{ss}", "cidr", word) : NULL, *status = NULL;
    if (!request)
        return err_set(err, ERR_INVALID, "specify the range, such as 10.44.0.0/14");
    int code = ask(remote, "POST", request, &status, err);
    if (!code && json_array_size(json_at(status, "items")) > 1)
        code = wait_until_final(remote, err);
    return code ?: list_ranges(remote, arguments, NULL, err);
}

int cmd_pod_range(int argc, char **argv)
{
    static const struct option none[] = {{0}};
    static const struct subcommands all = {.options = {&pod_range_help, "", none, NULL},
                                           .words_max = 1,
                                           .list = {{"list", list_ranges}, {"add", add_range}}};
    struct remote_options remote = {0};
    return subcommand_run(&all, &remote, NULL, argc, argv);
}
