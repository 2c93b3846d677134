/* katena wait: until a change is in a durable block, or irreversible. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "status_words.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const struct help wait_help = {
    .name = "wait",
    .summary = "Wait until a change is irreversible",
    .description =
        "Wait until a change is irreversible: a quorum has confirmed it, so it can never be rolled back.",
    .usage = HELP_LIST({"ID", "Wait for a transaction. Its ID is in the Katena-Tx header of an API response, "
                              "and in `katena chain log`."},
                       {"KIND/NAME", "Wait for the latest change of an object."}),
    .options = HELP_LIST({"--for irreversible|included", "Commit level to wait for (default irreversible)."},
                         HELP_NAMESPACE("object"),
                         {"--timeout DURATION", "How long to wait, at most 1h (default 30s)."}, HELP_JSON,
                         HELP_CONNECTION),
};

#define DEFAULT_TIMEOUT_US 30000000
#define LOOK_US 50000
#define ASK_TIMEOUT_S 60L

enum { OPT_FOR = 256, OPT_TIMEOUT };

static const struct option own_options[] = {
    {"for", required_argument, NULL, OPT_FOR},
    {"namespace", required_argument, NULL, 'n'},
    {"timeout", required_argument, NULL, OPT_TIMEOUT},
    {0},
};

struct arguments {
    struct remote_options remote;
    struct chain_arguments chain;
    int64_t timeout_us;
    bool included; /* is enough */
};

static bool reached(const struct arguments *a, const char *level)
{
    return !strcmp(level, "irreversible") || (a->included && !strcmp(level, "included"));
}

/* Asks so that the node answers when it is final; for an inclusion, which is a matter of milliseconds, it is
 * asked again and again. */
static int ask_until(struct remote *remote, const struct arguments *a, const char *path, json_t **status,
                     struct err *err)
{
    buf_auto struct buf url = BUF_INIT;
    int64_t until_us = clock_mono_us() + a->timeout_us;
    char timeout[32];
    buf_puts(&url, path);
    if (!a->included) {
        snprintf(timeout, sizeof(timeout), "%lldms", (long long)a->timeout_us / 1000);
        https_url_add(&url, "wait", "irreversible");
        https_url_add(&url, "timeout", timeout);
    }
    progress_show("Waiting until the change is %s", a->included ? "included" : "irreversible");
    for (;;) {
        json_decref(*status);
        *status = NULL;
        int code = remote_ask(remote, "GET", buf_str(&url), NULL,
                              (long)(a->timeout_us / 1000000) + ASK_TIMEOUT_S, status, err);
        const char *level = json_str_or_empty(*status, "level");
        if (code || reached(a, level) || !strcmp(level, "rejected") || clock_mono_us() >= until_us)
            return code;
        usleep(LOOK_US);
    }
}

static int judge(const struct arguments *a, const json_t *status, struct err *err)
{
    const char *level = json_str_or_empty(status, "level");
    if (reached(a, level))
        return 0;
    if (!strcmp(level, "rejected"))
        return err_set(err, ERR_CONFLICT, "the transaction was rejected: %s",
                       json_str_or_empty(status, "reason"));
    if (!strcmp(level, "unknown"))
        return err_set(err, ERR_NOT_FOUND, "the node does not know this transaction");
    return err_set(err, ERR_TIMEOUT,
                   "the transaction is %s, and did not become %s before the timeout: not enough nodes have "
                   "confirmed it yet. They may still do so; check with `katena chain status`",
                   level, a->included ? "included" : "irreversible");
}

static int run(const struct arguments *a)
{
    struct remote remote;
    struct err err;
    buf_auto struct buf path = BUF_INIT;
    json_auto_t *status = NULL;
    if (remote_open_options(&remote, &a->remote, &err))
        return chain_fail(&err);
    bool named = status_path(&path, &remote, &a->chain);
    int code = named ? ask_until(&remote, a, buf_str(&path), &status, &err) : 0;
    remote_close(&remote);
    progress_end();
    if (!named)
        return 2;
    if (!code && status)
        status_print(status);
    if (!code)
        code = judge(a, status, &err);
    return code ? chain_fail(&err) : 0;
}

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    switch (option) {
    case OPT_FOR:
        a->included = strcmp(optarg, "included") == 0;
        if (a->included || strcmp(optarg, "irreversible") == 0)
            return -1;
        output_error("--for takes irreversible or included, not \"%s\"", optarg);
        return 2;
    case 'n':
        a->chain.namespace = optarg;
        return -1;
    default: /* --timeout */
        if (timefmt_duration(optarg, &a->timeout_us) && a->timeout_us <= 3600000000LL)
            return -1;
        output_error("--timeout takes a duration of at most one hour, not \"%s\"", optarg);
        return 2;
    }
}

int cmd_wait(int argc, char **argv)
{
    static const struct command_options options = {&wait_help, "n:", own_options, take_option};
    struct arguments a = {.timeout_us = DEFAULT_TIMEOUT_US};
    int status = command_options_read(&options, &a.remote, &a, argc, argv);
    if (status >= 0)
        return status;
    if (optind == argc)
        return help_exit(&wait_help, false);
    a.chain.words = argv + optind;
    a.chain.word_count = argc - optind;
    return run(&a);
}
