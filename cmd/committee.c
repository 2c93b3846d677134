/* katena committee: which servers vote. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "subcommand.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "validator/committee.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const struct help committee_help = {
    .name = "committee",
    .summary = "Show and configure which servers vote",
    .description = "Show and configure the committee: the servers that vote in a large cluster. The others "
                   "are on standby, and serve the whole API too.",
    .usage = HELP_LIST({"status", "Show the settings and the voters."},
                       {"enable", "Enable the committee, or change its settings. The seats then change one "
                                  "at a time."}),
    .options = HELP_LIST({"--size N", "For enable: how many servers vote, from 3 to 255 (at first 15)."},
                         {"--replace-after DURATION", "For enable: how long a voter may be unreachable "
                                                      "before it is replaced, from 1s to 1h (at first 60s)."},
                         HELP_JSON, HELP_CONNECTION),
};

#define PATH "/katena/v1/committee"
#define FINAL_PATH                                                                             \
    "/katena/v1/tx?wait=irreversible&timeout=30s&group=katena.io&resource=" COMMITTEE_SETTINGS \
    "&name=" COMMITTEE_SETTINGS_NAME
#define TIMEOUT_S 60
#define SECOND_US 1000000

enum { OPT_SIZE = 256, OPT_REPLACE_AFTER };

static int ask(struct remote *remote, const char *method, const json_t *body, json_t **out, struct err *err)
{
    int code = remote_ask(remote, method, PATH, body, TIMEOUT_S, out, err);
    return code == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release without committees") : code;
}

static void print_settings(const json_t *status)
{
    long long size = json_int_or(0, status, "size"), servers = json_int_or(0, status, "servers");
    if (json_bool_at(status, "enabled"))
        printf("Committee: %lld seats; a voter is replaced after %llds of absence\n", size,
               (long long)json_int_or(0, status, "absentSeconds"));
    else if (json_bool_at(status, "automatic") && servers <= size)
        printf("Committee: none; all servers vote until there are more than %lld\n", size);
    else
        puts("Committee: none; all servers vote. To change that: katena committee enable");
    printf("Servers:   %lld\nThis side: ", servers);
    bool quorum = json_bool_at(status, "quorum");
    output_colored(quorum ? COLOR_GOOD : COLOR_BAD, "%s", quorum ? "has a quorum" : "has no quorum");
    puts("\n");
}

static int print_status(struct remote *remote, struct err *err)
{
    json_auto_t *status = NULL;
    const json_t *voter;
    size_t i;
    int code = ask(remote, "GET", NULL, &status, err);
    if (code)
        return code;
    if (output_is_json()) {
        output_json(status);
        return 0;
    }
    print_settings(status);
    output_colored(COLOR_BOLD, "%-20s  %-9s  %-5s  %s\n", "NAME", "SEAT", "STATE", "ZONE");
    json_array_foreach(json_at(status, "voters"), i, voter)
    {
        bool live = json_bool_at(voter, "live");
        printf("%-20s  %-9s  ", json_str_or_empty(voter, "name"), json_str_or_empty(voter, "seat"));
        output_colored(live ? COLOR_GOOD : COLOR_BAD, "%-5s", live ? "live" : "down");
        printf("  %s\n", json_str(voter, "zone") ?: "-");
    }
    if (json_str(status, "remedy"))
        printf("\n%s\n", json_str_or_empty(status, "remedy"));
    return 0;
}

static int show_status(struct remote *remote, const void *request, const char *word, struct err *err)
{
    (void)word;
    if (json_object_size(request))
        return err_set(err, ERR_INVALID, "--size and --replace-after belong to `katena committee enable`");
    return print_status(remote, err);
}

static int enable(struct remote *remote, const void *request, const char *word, struct err *err)
{
    json_auto_t *answer = NULL;
    (void)word;
    progress_show("Waiting until the change is final");
    int code = ask(remote, "POST", request, NULL, err)
                   ?: remote_ask(remote, "GET", FINAL_PATH, NULL, TIMEOUT_S, &answer, err);
    progress_end();
    if (!code && strcmp(json_str_or_empty(answer, "level"), "irreversible") != 0)
        return err_set(err, ERR_TIMEOUT, "the change is not final yet: see `katena committee status`");
    return code ?: print_status(remote, err);
}

static int take_size(json_t *request)
{
    char *end;
    long size = strtol(optarg, &end, 10);
    if (*end || size < COMMITTEE_SIZE_MIN || size > COMMITTEE_SIZE_MAX) {
        output_error("--size takes a number from %d to %d, not \"%s\"", COMMITTEE_SIZE_MIN,
                     COMMITTEE_SIZE_MAX, optarg);
        return 2;
    }
    json_set_int(request, "size", size);
    return -1;
}

static int take_option(void *request, int option)
{
    int64_t us;
    if (option == OPT_SIZE)
        return take_size(request);
    if (!timefmt_duration(optarg, &us) || us <= 0 || us % SECOND_US ||
        us / SECOND_US > COMMITTEE_ABSENT_MAX_S) {
        output_error("--replace-after takes whole seconds from 1s to 1h, not \"%s\"", optarg);
        return 2;
    }
    json_set_int(request, "absentSeconds", us / SECOND_US);
    return -1;
}

int cmd_committee(int argc, char **argv)
{
    static const struct option own[] = {{"size", required_argument, NULL, OPT_SIZE},
                                        {"replace-after", required_argument, NULL, OPT_REPLACE_AFTER},
                                        {0}};
    static const struct subcommands all = {.options = {&committee_help, "", own, take_option},
                                           .list = {{"status", show_status}, {"enable", enable}}};
    struct remote_options remote = {0};
    json_auto_t *request = json_object();
    return subcommand_run(&all, &remote, request, argc, argv);
}
