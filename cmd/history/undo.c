/* katena undo: gets a plan from the node, shows it, has the node carry it out, and waits for the workloads.
 */
#include "chain/chain.h"
#include "commands.h"
#include "output.h"
#include "past.h"
#include "progress.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "base/timeparse.h"
#include "codec/json.h"

#include <string.h>
#include <unistd.h>

const struct help undo_help = {
    .name = "undo",
    .summary = "Undo a change, with everything that followed from it",
    .description =
        "Undo a change: one request, one kubectl run or one Helm revision, with everything that was "
        "deleted because of it. The plan is shown first. Later changes stay. Pods that keep the change are "
        "replaced, and the command waits until the workloads are ready.",
    .usage = HELP_LIST({"", "Undo your last change. After an undo, that is the undo itself."},
                       {"ID", "Undo the change of a transaction from `katena chain log`."},
                       {"KIND/NAME", "Undo the last change that a user made to an object."},
                       {"--namespace NAMESPACE --to TIME", "Undo all changes in a namespace since a time."}),
    .options = HELP_LIST(
        {"--to TIME", "A time such as " TIMEPARSE_EXAMPLES "."},
        {"-n, --namespace NAMESPACE", "Namespace to take back with --to, or that of KIND/NAME."},
        {"--dry-run", "Only show the plan."}, {"-y, --yes", "Do not ask for confirmation."},
        {"--timeout DURATION",
         "How long to wait for a deletion to finish, and for workloads that make no progress (default 2m)."},
        HELP_JSON, HELP_CONNECTION),
    .notes = "The exit status is 1 if a part of the change could not be undone, or a workload has not "
             "recovered. Repeat an interrupted undo to finish it.",
};

#define UNDO_PATH "/katena/v1/undo/"
#define DEFAULT_TIMEOUT_US 120000000
#define POLL_US 200000
#define POLL_MAX_US 2000000
#define REQUEST_TIMEOUT_S 600

enum { OPT_TO = 256, OPT_DRY_RUN, OPT_TIMEOUT };

static const struct option own_options[] = {
    {"to", required_argument, NULL, OPT_TO},           {"namespace", required_argument, NULL, 'n'},
    {"dry-run", no_argument, NULL, OPT_DRY_RUN},       {"yes", no_argument, NULL, 'y'},
    {"timeout", required_argument, NULL, OPT_TIMEOUT}, {0},
};

struct arguments {
    struct past_question target; /* a resource without a name is a transaction ID */
    char to[TIMEFMT_MAX];        /* "": not given */
    int64_t timeout_us;
    bool relative; /* --to depends on the present time */
    bool dry_run, yes;
};

/* ---- printing ---- */

static void put_object(struct buf *line, const json_t *item)
{
    buf_puts(line, json_str(item, "kind") ?: json_str_or_empty(item, "resource"));
    if (!json_at(item, "name")) /* the user may not read it */
        return;
    buf_puts(line, " ");
    if (*json_str_or_empty(item, "namespace"))
        buf_printf(line, "%s/", json_str(item, "namespace"));
    chain_print_name(line, json_str_or_empty(item, "name"));
}

static void print_step(const json_t *step, const char *action, const char *text)
{
    bool bad = strstr("conflict lost failed stale unready", action) ||
               !strcmp(json_str_or_empty(step, "volume"), "gone");
    bool good = strstr("create revert bind", action);
    buf_auto struct buf line = BUF_INIT;
    put_object(&line, step);
    buf_puts(&line, *text ? ": " : "");
    chain_print_json(&line, text);
    output_colored(bad ? COLOR_BAD : good ? COLOR_GOOD : COLOR_WARNING, "  %-9s", action);
    puts(buf_str(&line));
}

static void print_title(const json_t *plan)
{
    const json_t *change = json_at(plan, "change");
    const char *verb = json_str_or_empty(change, "verb");
    buf_auto struct buf line = BUF_INIT;
    buf_puts(&line, json_bool_at(plan, "resumed") ? "Finish the undo of " : "Undo ");
    if (!change) {
        printf("%sthe changes in the namespace %s since %.19sZ:\n", buf_str(&line),
               json_str_or_empty(plan, "request", "namespace"), json_str_or_empty(plan, "request", "to"));
        return;
    }
    buf_printf(&line, "%.*s (", CHAIN_SHORT_ID, json_str_or_empty(change, "transaction"));
    if (!strcmp(verb, "undo")) {
        buf_puts(&line, "an undo");
    } else {
        buf_printf(&line, "%s ", verb);
        put_object(&line, change);
    }
    if (json_str(change, "user")) {
        buf_puts(&line, " by ");
        chain_print_name(&line, json_str(change, "user"));
    }
    printf("%s at %s):\n", buf_str(&line), json_str_or_empty(change, "time"));
}

static void print_plan(const json_t *plan)
{
    buf_auto struct buf derived = BUF_INIT;
    const json_t *step, *count;
    const char *kind;
    size_t i;
    print_title(plan);
    json_auto_t *steps = json_copy(json_at(plan, "steps"));
    json_array_extend(steps, json_at(plan, "pods"));
    json_array_foreach(steps, i, step)
        print_step(step, json_str_or_empty(step, "action"), json_str_or_empty(step, "message"));
    json_object_foreach(json_at(plan, "derived"), kind, count)
        buf_printf(&derived, "%s%s (%lld)", derived.len ? ", " : "", kind, json_integer_value(count));
    if (json_bool_at(plan, "waiting"))
        return;
    if (derived.len)
        printf("Left to their controllers: %s\n", buf_str(&derived));
    if (json_str(plan, "warning"))
        output_colored(COLOR_WARNING, "Warning: %s.\n", json_str(plan, "warning"));
    if (!json_bool_at(plan, "writes"))
        puts(json_array_size(steps) ? "Nothing can be undone." : "There is nothing to undo.");
}

/* `recovered` is absent if there was no workload to check. */
static bool has_recovered(const json_t *result)
{
    return !json_is_false(json_at(result, "recovered"));
}

static void print_verdict(const json_t *result)
{
    const json_t *workloads = json_at(result, "workloads"), *workload;
    size_t i;
    json_array_foreach(workloads, i, workload)
    {
        const char *state = json_str_or_empty(workload, "state");
        print_step(workload,
                   !strcmp(state, "waiting")  ? "unready"
                   : !strcmp(state, "failed") ? state
                                              : "note",
                   json_str_or_empty(workload, "message"));
    }
    if (json_at(result, "error"))
        printf("The objects are written, but the workloads could not be checked: %s.",
               json_str(result, "error"));
    else if (!has_recovered(result))
        fputs("The objects are written, but these workloads have not recovered.", stdout);
    else if (!json_bool_at(result, "complete"))
        fputs("Undone, except for what the plan names.", stdout);
    else
        fputs(workloads && !json_array_size(workloads) ? "Undone. The affected workloads are ready."
                                                       : "Undone.",
              stdout);
    if (*json_str_or_empty(result, "transaction"))
        printf(" To take this back: katena undo %.*s", CHAIN_SHORT_ID, json_str(result, "transaction"));
    putchar('\n');
}

/* Returns how many steps have failed. */
static size_t print_result(const json_t *result)
{
    const json_t *step;
    size_t i, failed = 0;
    progress_end();
    json_array_foreach(json_at(result, "steps"), i, step)
    {
        const char *error = json_str(step, "error"), *text = error ?: json_str(step, "note");
        failed += error != NULL;
        if (text && !output_is_json())
            print_step(step, error ? "failed" : "note", text);
    }
    if (output_is_json())
        output_json(result);
    else if (!failed)
        print_verdict(result);
    fflush(stdout);
    return failed;
}

/* ---- asking the node ---- */

static int get_plan(struct remote *remote, const struct arguments *a, const json_t *target, json_t **plan,
                    struct err *err)
{
    int64_t deadline_us = clock_mono_us() + a->timeout_us;
    useconds_t pause_us = 0;
    progress_show("Reading the history");
    int rc = remote_ask(remote, "POST", UNDO_PATH "plan", target, REQUEST_TIMEOUT_S, plan, err);
    while (!rc && json_bool_at(*plan, "waiting") && clock_mono_us() < deadline_us) {
        json_auto_t *earlier = *plan;
        buf_auto struct buf object = BUF_INIT;
        put_object(&object, json_array_get(json_at(earlier, "steps"), 0));
        progress_show("Waiting until %s is deleted", buf_str(&object));
        pause_us += pause_us < POLL_MAX_US ? POLL_US : 0;
        usleep(pause_us);
        *plan = NULL;
        rc = remote_ask(remote, "POST", UNDO_PATH "plan", json_at(earlier, "request"), REQUEST_TIMEOUT_S,
                        plan, err);
    }
    progress_end();
    if (rc && (strstr(err->message, "could not find the requested resource") ||
               strstr(err->message, "cannot post path")))
        return err_set(err, rc, "undo needs a node of 0.7.0 or later");
    return rc;
}

static bool is_confirmed(const struct arguments *a)
{
    char answer[16];
    if (a->yes)
        return true;
    if (!isatty(STDIN_FILENO) || output_is_json()) {
        output_error("nothing was changed; pass --yes to carry out this plan");
        return false;
    }
    fputs("Carry out this plan? [y/N] ", stderr);
    if (fgets(answer, sizeof(answer), stdin) && (!strcasecmp(answer, "y\n") || !strcasecmp(answer, "yes\n")))
        return true;
    output_error("nothing was changed");
    return false;
}

static void show_recovery(const json_t *result)
{
    buf_auto struct buf line = BUF_INIT;
    const json_t *workload;
    size_t i;
    json_array_foreach(json_at(result, "workloads"), i, workload)
    {
        if (line.len || strcmp(json_str_or_empty(workload, "state"), "waiting") != 0)
            continue;
        put_object(&line, workload);
        buf_puts(&line, ": ");
        chain_print_json(&line, json_str_or_empty(workload, "message"));
    }
    progress_show("Waiting for %s", line.len ? buf_str(&line) : "the workloads");
}

/* Updates the result until the workloads have recovered, or have made no progress within the timeout. */
static void await_recovery(struct remote *remote, const struct arguments *a, json_t *result)
{
    int64_t progress_us = clock_mono_us(), least = INT64_MAX;
    for (useconds_t pause_us = 0; json_bool_at(result, "recovering");
         pause_us += pause_us < POLL_MAX_US ? POLL_US : 0) {
        json_auto_t *round = NULL;
        struct err err;
        show_recovery(result);
        usleep(pause_us);
        int rc = remote_ask(remote, "POST", UNDO_PATH "recover", json_at(result, "request"),
                            REQUEST_TIMEOUT_S, &round, &err);
        if (rc)
            round = json_pack("{sb so}", "recovered", false, "error", output_string(err.message));
        json_object_del(result, "error");
        json_object_update(result, round);
        if (json_int_or(least, round, "remaining") < least) {
            least = json_int_or(0, round, "remaining");
            progress_us = clock_mono_us();
        }
        if (rc == ERR_FORBIDDEN || rc == ERR_NOT_FOUND || clock_mono_us() - progress_us >= a->timeout_us)
            return;
    }
}

static int apply(struct remote *remote, const struct arguments *a, const json_t *plan)
{
    json_auto_t *result = NULL;
    struct err err;
    progress_show("Undoing");
    int rc = remote_ask(remote, "POST", UNDO_PATH "apply", json_at(plan, "request"), REQUEST_TIMEOUT_S,
                        &result, &err);
    if (rc == ERR_CONFLICT || rc == ERR_FORBIDDEN || rc == ERR_TOO_MANY)
        return chain_fail(&err);
    if (rc) {
        output_error("%s\nThe undo may be incomplete. Repeat the command, at any node, to finish it.",
                     err.message);
        return 1;
    }
    await_recovery(remote, a, result);
    size_t failed = print_result(result);
    if (failed) {
        output_error("%zu of the steps failed. Fix the cause, and repeat the command to finish the undo",
                     failed);
        return 1;
    }
    if (!has_recovered(result)) {
        output_error(
            "the undo is not finished. `katena diagnose` looks for causes; repeat the command to continue");
        return 1;
    }
    json_auto_t *finish = json_pack("{sO}", "session", json_at(result, "session"));
    if (remote_ask(remote, "POST", UNDO_PATH "finish", finish, REQUEST_TIMEOUT_S, NULL, &err))
        output_error("the undo is complete, but that could not be recorded: %s", err.message);
    return json_bool_at(result, "complete") ? 0 : 1;
}

static int run(struct remote *remote, const struct arguments *a, const json_t *target)
{
    json_auto_t *plan = NULL;
    struct err err;
    if (get_plan(remote, a, target, &plan, &err))
        return chain_fail(&err);
    bool applies = json_bool_at(plan, "writes") && !a->dry_run;
    if (!output_is_json())
        print_plan(plan);
    else if (!applies || !a->yes)
        output_json(plan);
    fflush(stdout);
    if (json_bool_at(plan, "waiting"))
        output_error("a deletion cannot be stopped; repeat the command when these objects are gone");
    if (!applies)
        return json_bool_at(plan, "complete") ? 0 : 1;
    return is_confirmed(a) ? apply(remote, a, plan) : 1;
}

/* ---- the command line ---- */

static json_t *target_of(const struct remote *remote, const struct arguments *a)
{
    const struct past_question *named = &a->target;
    if (*a->to)
        return json_pack("{so ss sb}", "namespace", output_string(named->namespace), "to", a->to, "relative",
                         a->relative);
    if (!named->name)
        return json_pack("{so*}", "transaction", named->resource ? output_string(named->resource) : NULL);
    return json_pack("{s{so so so}}", "object", "resource", output_string(named->resource), "name",
                     output_string(named->name), "namespace",
                     output_string(remote_namespace(remote, named->namespace)));
}

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    struct err err;
    int64_t now_us = clock_wall_us(), to_us, later_us;
    switch (option) {
    case 'n':
        a->target.namespace = optarg;
        return -1;
    case 'y':
        a->yes = true;
        return -1;
    case OPT_DRY_RUN:
        a->dry_run = true;
        return -1;
    case OPT_TO:
        if (timeparse(optarg, now_us, &to_us, &err) || timeparse(optarg, now_us + 1, &later_us, &err)) {
            output_error("--to: %s", err.message);
            return 2;
        }
        timefmt_micro(a->to, to_us);
        a->relative = later_us != to_us;
        return -1;
    default:
        if (timefmt_duration(optarg, &a->timeout_us))
            return -1;
        output_error("--timeout takes a duration, not \"%s\"", optarg);
        return 2;
    }
}

int cmd_undo(int argc, char **argv)
{
    static const struct command_options options = {&undo_help, "n:y", own_options, take_option};
    struct arguments a = {.timeout_us = DEFAULT_TIMEOUT_US};
    struct remote remote;
    struct err err;
    int status = command_options_read(&options, &a.target.remote, &a, argc, argv);
    if (status < 0)
        status = past_take_words(&a.target, argc - optind, argv + optind);
    if (status >= 0)
        return status;
    if (*a.to ? !a.target.namespace || a.target.resource : a.target.namespace && !a.target.name) {
        output_error("to take a namespace back, pass --namespace and --to, and no other argument");
        return 2;
    }
    if (remote_open_options(&remote, &a.target.remote, &err))
        return chain_fail(&err);
    json_auto_t *target = target_of(&remote, &a);
    status = run(&remote, &a, target);
    remote_close(&remote);
    return status;
}
