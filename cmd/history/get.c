/* katena get: an object as it was at an earlier time. */
#include "chain/chain.h"
#include "commands.h"
#include "output.h"
#include "past.h"
#include "subcommand.h"

#include "base/timeparse.h"
#include "codec/json.h"

const struct help get_help = {
    .name = "get",
    .summary = "Print an object as it was at an earlier time",
    .description = "Print an object as it was at an earlier time, also if it has been deleted since.",
    .usage = HELP_LIST({"KIND/NAME --at TIME", NULL}),
    .options = HELP_LIST({"--at TIME", "The time, such as " TIMEPARSE_EXAMPLES "."}, HELP_NAMESPACE("object"),
                         {"-o, --output yaml|json", "Output format (default yaml)."},
                         {"--show-managed-fields", "Keep metadata.managedFields."}, HELP_CONNECTION),
    .notes = "You need permission to get the object, and to list or watch it.",
};

enum { OPT_AT = 256, OPT_MANAGED_FIELDS };

static const struct option own_options[] = {
    {"at", required_argument, NULL, OPT_AT},
    {"namespace", required_argument, NULL, 'n'},
    {"show-managed-fields", no_argument, NULL, OPT_MANAGED_FIELDS},
    {0},
};

struct arguments {
    struct past_question question;
    bool json, managed_fields;
};

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    switch (option) {
    case OPT_AT:
        return past_take_time(&a->question, "at", optarg);
    case OPT_MANAGED_FIELDS:
        a->managed_fields = true;
        return -1;
    case 'n':
        a->question.namespace = optarg;
        return -1;
    default: /* -o */
        a->json = !strcmp(optarg, "json");
        if (a->json || !strcmp(optarg, "yaml"))
            return -1;
        output_error("-o takes yaml or json, not \"%s\"", optarg);
        return 2;
    }
}

/* A file or a pipe gets the exact text. */
static void print_yaml(json_t *object)
{
    buf_auto struct buf text = BUF_INIT, shown = BUF_INIT;
    past_yaml(&text, object);
    bool terminal = output_is_terminal(stdout);
    for (char *rest = text.data; terminal && rest && *rest;) {
        chain_print_json(&shown, strsep(&rest, "\n"));
        buf_putc(&shown, '\n');
    }
    fputs(buf_str(terminal ? &shown : &text), stdout);
}

static int run(struct arguments *a)
{
    if (!a->question.name || !a->question.has_time) {
        output_error("specify an object and a time: katena get KIND/NAME --at TIME\n"
                     "For present objects, use `katena kubectl get`.");
        return 2;
    }
    json_auto_t *object = past_ask(&a->question);
    if (!object)
        return 1;
    if (!a->managed_fields)
        json_object_del(json_at(object, "metadata"), "managedFields");
    if (a->json)
        output_json(object);
    else
        print_yaml(object);
    return past_flush();
}

int cmd_get(int argc, char **argv)
{
    static const struct command_options options = {&get_help, "n:o:", own_options, take_option};
    struct arguments a = {0};
    buf_puts(&a.question.url, "/katena/v1/history/object");
    int status = command_options_read(&options, &a.question.remote, &a, argc, argv);
    if (status < 0)
        status = past_take_words(&a.question, argc - optind, argv + optind);
    if (status < 0)
        status = run(&a);
    buf_free(&a.question.url);
    return status;
}
