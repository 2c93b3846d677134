/* katena diff: how the objects differ from what they were at an earlier time. */
#include "chain/chain.h"
#include "commands.h"
#include "output.h"
#include "past.h"
#include "subcommand.h"

#include "base/line_diff.h"
#include "base/timeparse.h"
#include "codec/json.h"

const struct help diff_help = {
    .name = "diff",
    .summary = "Show what has changed since an earlier time",
    .description = "Show how the objects that you may read differ from what they were at an earlier time. "
                   "The values of Secrets are masked.",
    .usage = HELP_LIST({"[KIND[/NAME]] --since TIME", NULL}),
    .options = HELP_LIST({"--since TIME", "The time, such as " TIMEPARSE_EXAMPLES "."},
                         {"-n, --namespace NAMESPACE", "Show only this namespace (default: all; for a named "
                                                       "object, the namespace of the current context)."},
                         {"-A, --all-namespaces", "Show all namespaces, also for a named object."},
                         {"--all", "Also show statuses, Events, and objects that only controllers changed."},
                         {"--oneline", "Print one line per object."}, HELP_JSON, HELP_CONNECTION),
};

enum { OPT_SINCE = 256, OPT_ALL, OPT_ONELINE };

static const struct option own_options[] = {
    {"since", required_argument, NULL, OPT_SINCE}, {"namespace", required_argument, NULL, 'n'},
    {"all-namespaces", no_argument, NULL, 'A'},    {"all", no_argument, NULL, OPT_ALL},
    {"oneline", no_argument, NULL, OPT_ONELINE},   {0},
};

struct arguments {
    struct past_question question;
    bool oneline;
    bool terminal;
};

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    if (option == OPT_SINCE)
        return past_take_time(&a->question, "since", optarg);
    if (option == 'n' || option == 'A')
        a->question.namespace = option == 'n' ? optarg : "";
    else
        https_url_add(&a->question.url, option == OPT_ALL ? "all" : "summary", "true");
    a->oneline |= option == OPT_ONELINE;
    return -1;
}

static void print_line(const struct arguments *a, enum color color, const char *text)
{
    buf_auto struct buf line = BUF_INIT;
    chain_print_json(&line, text);
    if (a->terminal && color != COLOR_RESET)
        output_colored(color, "%s", buf_str(&line));
    else
        fputs(buf_str(&line), stdout);
    putchar('\n');
}

static void print_hunks(const struct arguments *a, const json_t *item)
{
    buf_auto struct buf before = BUF_INIT, after = BUF_INIT, hunks = BUF_INIT;
    past_yaml(&before, json_at(item, "before"));
    past_yaml(&after, json_at(item, "after"));
    line_diff(&hunks, buf_str(&before), buf_str(&after));
    for (char *rest = hunks.data; rest;) { /* the last one is empty */
        const char *line = strsep(&rest, "\n");
        print_line(a, *line == '+' ? COLOR_GOOD : *line == '-' ? COLOR_BAD : COLOR_RESET, line);
    }
}

static void print_item(const struct arguments *a, const json_t *item)
{
    const struct resource_key key = {json_str_or_empty(item, "group"), json_str_or_empty(item, "resource"),
                                     json_str_or_empty(item, "namespace"), json_str_or_empty(item, "name")};
    const char *user = json_str(item, "user"), *detail = json_str(item, "error") ?: json_str(item, "summary");
    const bool whole = json_at(item, "before");
    buf_auto struct buf line = BUF_INIT;
    buf_printf(&line, "%s ", json_str_or_empty(item, "change"));
    chain_print_key(&line, &key);
    buf_printf(&line, " (%.*s %.19sZ%s", CHAIN_SHORT_ID, json_str_or_empty(item, "transaction"),
               json_str_or_empty(item, "time"), user ? " " : "");
    if (user)
        chain_print_name(&line, user);
    buf_putc(&line, ')');
    if (detail && !whole)
        buf_printf(&line, ": %s", detail);
    print_line(a, whole ? COLOR_BOLD : COLOR_RESET, buf_str(&line));
    if (whole)
        print_hunks(a, item);
}

/* Says on standard error what the output lacks. Returns the exit status. */
static int print_notes(const struct arguments *a, const json_t *answer)
{
    const json_t *items = json_at(answer, "items");
    size_t failed = 0, shortened = 0;
    for (size_t i = 0; i < json_array_size(items); i++) {
        if (json_at(json_array_get(items, i), "error"))
            failed++;
        else if (!a->oneline && !json_at(json_array_get(items, i), "before"))
            shortened++;
    }
    if (json_str(answer, "clusterCreated"))
        fprintf(stderr, "The history begins at %s, when the cluster was created.\n",
                json_str(answer, "clusterCreated"));
    if (!json_array_size(items))
        fputs("No changes were found in the objects that you may read.\n", stderr);
    if (shortened)
        fprintf(stderr,
                "The diff is large, so %zu objects have only a summary. Name a namespace or a kind to see "
                "more.\n",
                shortened);
    if (failed)
        output_error("%zu of the objects could not be compared", failed);
    return failed > 0;
}

static int run(struct arguments *a)
{
    if (!a->question.has_time) {
        output_error("specify a time: katena diff --since TIME");
        return 2;
    }
    json_auto_t *answer = past_ask(&a->question);
    if (!answer)
        return 1;
    const json_t *items = json_at(answer, "items");
    if (output_is_json())
        output_json(answer);
    for (size_t i = 0; !output_is_json() && i < json_array_size(items); i++)
        print_item(a, json_array_get(items, i));
    return past_flush() ?: print_notes(a, answer);
}

int cmd_diff(int argc, char **argv)
{
    static const struct command_options options = {&diff_help, "n:A", own_options, take_option};
    struct arguments a = {.terminal = output_is_terminal(stdout)};
    buf_puts(&a.question.url, "/katena/v1/history/diff");
    int status = command_options_read(&options, &a.question.remote, &a, argc, argv);
    if (status < 0)
        status = past_take_words(&a.question, argc - optind, argv + optind);
    if (status < 0)
        status = run(&a);
    buf_free(&a.question.url);
    return status;
}
