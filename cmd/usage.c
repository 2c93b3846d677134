/* katena usage: asks a node for a usage report, or to verify the payments. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/timeparse.h"
#include "billing/render.h"
#include "codec/json.h"

#include <unistd.h>

const struct help usage_help = {
    .name = "usage",
    .summary = "Show CPU, memory and storage hours, and what they cost",
    .description =
        "Show the CPU, memory and storage that namespaces or owners have held, and with a PriceList what "
        "they have paid and earned. It is computed from final blocks, so every node shows the same for the "
        "same period.",
    .usage = HELP_LIST({"[OPTION...]", "Show the usage that you have permission to see."},
                       {"--verify [FILE]",
                        "Recompute the Statements and Accounts, or a report that was saved with -o json."}),
    .options = HELP_LIST({"--from TIME", "Start of the period, such as " TIMEPARSE_EXAMPLES
                                         " (default: as early as is known)."},
                         {"--to TIME", "End of the period (default: now)."},
                         {"--by namespace|owner", "What a row stands for (default: namespace)."},
                         {"-n, --namespace NAMESPACE", "Only this namespace (default: all)."},
                         {"--prices NAME", "Apply this PriceList instead of the actual prices."},
                         {"--verify", "Exit with status 1 if recomputing gives another result."},
                         {"-o, --output json|csv", "Print the result as JSON, in millionths, or as CSV."},
                         HELP_CONNECTION),
};

#define ASK_TIMEOUT_S 300L
#define VERIFY_TRIES 4
#define VERIFY_PAUSE_US 300000

struct arguments {
    struct remote_options remote;
    json_t *query; /* with the same members as in a report */
    bool csv, verify;
};

static int take_time(json_t *query, const char *name)
{
    struct err err;
    int64_t time_us;
    if (timeparse(optarg, clock_wall_us(), &time_us, &err)) {
        output_error("--%s: %s", name, err.message);
        return 2;
    }
    json_object_set_new(query, name, output_time(time_us));
    return -1;
}

static int take_format(struct arguments *a)
{
    a->csv = !strcmp(optarg, "csv");
    if (a->csv || !strcmp(optarg, "json"))
        return a->csv ? -1 : output_set_format(optarg);
    output_error("-o takes json or csv");
    return 2;
}

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    switch (option) {
    case 'f':
        return take_time(a->query, "from");
    case 't':
        return take_time(a->query, "to");
    case 'o':
        return take_format(a);
    case 'v':
        a->verify = true;
        return -1;
    default:
        json_object_set_new(a->query,
                            option == 'b'   ? "by"
                            : option == 'p' ? "prices"
                                            : "namespace",
                            output_string(optarg));
        return -1;
    }
}

static int ask(struct remote *remote, const char *what, const json_t *query, json_t **out, struct err *err)
{
    static const char *const names[] = {"from", "to", "by", "namespace", "prices"};
    buf_auto struct buf path = BUF_INIT;
    buf_printf(&path, "/katena/v1/billing/%s", what);
    for (size_t i = 0, count = 0; i < sizeof(names) / sizeof(*names); i++) {
        mem_auto char *value = remote_segment(json_str_or_empty(query, names[i]));
        if (*value)
            buf_printf(&path, "%c%s=%s", count++ ? '&' : '?', names[i], value);
    }
    int rc = remote_ask(remote, "GET", path.data, NULL, ASK_TIMEOUT_S, out, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc,
                       "this node runs an earlier release, which does not meter usage: ask an upgraded node");
    return rc;
}

static int show(struct remote *remote, const struct arguments *a, struct err *err)
{
    json_auto_t *report = NULL;
    buf_auto struct buf text = BUF_INIT;
    if (ask(remote, "usage", a->query, &report, err))
        return err->code;
    if (output_is_json())
        output_json(report);
    else
        (a->csv ? report_render_csv : report_render_table)(&text, report);
    fputs(buf_str(&text), stdout);
    return 0;
}

static int verify_file(struct remote *remote, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, err))
        return err->code;
    json_auto_t *saved = json_parse(buf_str(&text), text.len, NULL), *report = NULL;
    const char *field;
    json_t *value;
    if (!json_str(saved, "from") || !json_str(saved, "to"))
        return err_set(err, ERR_BAD_REQUEST, "%s is not the output of `katena usage -o json`", path);
    if (ask(remote, "usage", saved, &report, err))
        return err->code;
    if (!json_equal(json_at(saved, "from"), json_at(report, "from")) ||
        !json_equal(json_at(saved, "to"), json_at(report, "to")))
        return err_set(err, ERR_EXPIRED,
                       "%s cannot be verified: the nearest period that this node knows is %s to %s", path,
                       json_str_or_empty(report, "from"), json_str_or_empty(report, "to"));
    json_object_foreach(report, field, value)
    {
        if (!json_equal(value, json_object_get(saved, field)))
            return err_set(err, ERR_CONFLICT, "%s: the field %s does not match the cluster's history", path,
                           field);
    }
    output_result(json_pack("{s[]}", "differences"), "%s matches the cluster's history.", path);
    return 0;
}

/* Accounts follow a payment by a moment, so a difference only counts if it lasts. */
static int verify_cluster(struct remote *remote, struct err *err)
{
    json_t *result = NULL;
    for (int tries = 1;; tries++) {
        if (ask(remote, "verify", NULL, &result, err))
            return err->code;
        if (tries == VERIFY_TRIES || !json_array_size(json_at(result, "differences")))
            break;
        json_decref(result);
        usleep(VERIFY_PAUSE_US);
    }
    size_t count = json_array_size(json_at(result, "differences"));
    for (size_t i = 0; i < count && !output_is_json(); i++)
        output_colored(COLOR_BAD, "%s\n", json_or_empty_(json_array_get(json_at(result, "differences"), i)));
    output_result(result,
                  "Statements recomputed from blocks: %d\nOlder Statements checked against each other: "
                  "%d\nAccounts checked: %d\nDifferences: %zu",
                  (int)json_int_or(0, result, "recomputed"), (int)json_int_or(0, result, "linked"),
                  (int)json_int_or(0, result, "accounts"), count);
    return count ? err_set(err, ERR_CONFLICT,
                           "the verification failed; `katena chain log` shows who changed these objects")
                 : 0;
}

static int run(const struct arguments *a, const char *file, struct err *err)
{
    struct remote remote;
    if (remote_open_options(&remote, &a->remote, err))
        return err->code;
    int rc = !a->verify ? show(&remote, a, err)
             : file     ? verify_file(&remote, file, err)
                        : verify_cluster(&remote, err);
    remote_close(&remote);
    fflush(stdout);
    return rc;
}

int cmd_usage(int argc, char **argv)
{
    static const struct option own[] = {{"from", required_argument, NULL, 'f'},
                                        {"to", required_argument, NULL, 't'},
                                        {"by", required_argument, NULL, 'b'},
                                        {"namespace", required_argument, NULL, 'n'},
                                        {"prices", required_argument, NULL, 'p'},
                                        {"verify", no_argument, NULL, 'v'},
                                        {0}};
    static const struct command_options options = {&usage_help, "n:o:", own, take_option};
    json_auto_t *query = json_object();
    struct arguments a = {.query = query};
    struct err err;
    int status = command_options_read(&options, &a.remote, &a, argc, argv);
    if (status >= 0)
        return status;
    if (argc - optind > (a.verify ? 1 : 0))
        return help_exit(&usage_help, false);
    if (a.verify && (a.csv || json_object_size(query))) {
        output_error("--verify cannot be combined with the options of a report");
        return 2;
    }
    if (!run(&a, argv[optind], &err))
        return 0;
    output_error("%s", err.message);
    return 1;
}
