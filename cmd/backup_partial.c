/* katena restore with a namespace or an object: shows the plan, asks, and restores into the running cluster.
 */
#include "backup.h"
#include "chain/chain.h"
#include "output.h"
#include "progress.h"
#include "settings.h"

#include "base/mem.h"
#include "codec/json.h"

#include <unistd.h>

struct approval {
    bool dry_run, yes, declined;
};

/* Steps or findings, by the names of their first and last members. */
static void print_items(FILE *out, const json_t *items, const char *first, const char *last)
{
    json_auto_t *rows = json_array();
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        const char *word = json_str_or_empty(item, first), *namespace = json_str_or_empty(item, "namespace");
        if (strcmp(word, "unchanged") != 0)
            json_array_append_new(rows,
                                  json_pack("[s+ s s++ s*]", "  ", word, json_str_or_empty(item, "resource"),
                                            namespace, *namespace ? "/" : "", json_str_or_empty(item, "name"),
                                            json_str(item, last)));
    }
    progress_end();
    backup_print_table(out, rows);
    fflush(out);
}

/* A message can contain the name of a tenant's file. */
static void escape_message(struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto char *lines = mem_strdup(err->message);
    for (char *rest = lines; rest;) {
        chain_print_json(&text, strsep(&rest, "\n"));
        buf_puts(&text, rest ? "\n" : "");
    }
    err_set(err, err->code, "%s", buf_str(&text));
}

static bool confirm(void)
{
    char answer[16] = "";
    if (!isatty(STDIN_FILENO))
        return false;
    fputs("Restore this? [y/N] ", stderr);
    return fgets(answer, sizeof(answer), stdin) &&
           (!strcasecmp(answer, "y\n") || !strcasecmp(answer, "yes\n"));
}

static bool approves(void *arg, const json_t *plan)
{
    struct approval *a = arg;
    FILE *out = output_is_json() ? stderr : stdout;
    backup_print_origin(out, plan);
    print_items(out, json_at(plan, "steps"), "action", "note");
    if (a->dry_run || json_bool_at(plan, "blocked") ||
        (!json_int_or(0, plan, "changes") && !json_bool_at(plan, "resumed")))
        return false;
    a->declined = !a->yes && !confirm();
    return !a->declined;
}

static void print_outcome(const json_t *result)
{
    if (json_str(result, "previous"))
        printf("The previous one is now named %s. Remove it unless you need it.\n",
               json_str(result, "previous"));
    if (json_bool_at(result, "done"))
        puts("Restored.");
    else
        puts(json_int_or(0, result, "changes") ? "This was a dry run: nothing was changed."
                                               : "There is nothing to restore.");
}

static int check_options(const struct partial_options *o, struct err *err)
{
    if (!o->file && (o->to_claim || o->to_dir))
        return err_set(err, ERR_INVALID, "--to-claim and --to-dir require --file");
    if (o->file && (o->to_node || o->allow_missing_data))
        return err_set(err, ERR_INVALID, "--to-node and --allow-missing-data do not apply to --file");
    if ((o->to_dir && (o->to_claim || o->to_namespace)) || (!o->kind && o->as && o->to_namespace))
        return err_set(err, ERR_INVALID, "the options name two destinations: choose one");
    return 0;
}

static int restore(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    struct approval approval = {.dry_run = settings_is_on(settings, "dry-run"),
                                .yes = settings_is_on(settings, "yes")};
    mem_auto char *to_dir =
        settings_last(settings, "to-dir") ? settings_path(settings_last(settings, "to-dir")) : NULL;
    backup_request_auto struct backup_request request;
    struct partial_options *o = &request.options;
    (void)at_us;
    if (backup_request_open(&request, settings, vault, !to_dir, err))
        return err->code;
    o->as = settings_last(settings, "as");
    o->to_namespace = settings_last(settings, "to-namespace");
    o->to_claim = settings_last(settings, "to-claim");
    o->to_node = settings_last(settings, "to-node");
    o->to_dir = to_dir;
    o->overwrite = settings_is_on(settings, "overwrite");
    o->allow_missing_data = settings_is_on(settings, "allow-missing-data");
    o->approves = approves;
    o->arg = &approval;
    if (check_options(o, err))
        return err->code;
    json_auto_t *result = json_pack("{sb sb}", "dryRun", approval.dry_run, "done", false);
    int rc = o->file ? partial_restore_file(o, result, err) : partial_restore(o, result, err);
    print_items(stderr, json_at(result, "findings"), "outcome", "message");
    if (rc)
        escape_message(err);
    if (approval.declined)
        rc = err_set(err, ERR_INVALID, "nothing was restored: confirm the plan, or pass --yes");
    if (output_is_json() && json_at(result, "steps"))
        output_json(result);
    else if (!rc)
        print_outcome(result);
    return rc;
}

int backup_restore_partial(const json_t *settings, struct err *err)
{
    bool reads_here = settings_from_command_line(settings, "backup") || settings_last(settings, "to-dir");
    return reads_here ? backup_with_repository(settings, restore, err) : restore(NULL, 0, settings, err);
}
