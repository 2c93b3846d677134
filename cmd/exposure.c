/* See exposure.h. */
#include "exposure.h"

#include "output.h"
#include "progress.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "base/timeparse.h"
#include "codec/json.h"

#include <string.h>

int exposure_since(int64_t *out_us, const char *text, struct err *err)
{
    int64_t now_us = clock_wall_us();
    if (timeparse(text, now_us, out_us, err))
        return err_wrap(err, "--since");
    return *out_us > 0 && *out_us <= now_us
               ? 0
               : err_set(err, ERR_INVALID, "--since takes a time between 1970 and now");
}

int exposure_gather(struct remote *remote, const char *node, int64_t since_us, json_t **out, struct err *err)
{
    char since[TIMEFMT_MAX] = "";
    if (since_us)
        timefmt_micro(since, since_us);
    mem_auto char *segment = remote_segment(node);
    mem_auto char *path = mem_printf("/katena/v1/exposure/%s%s%s", segment, since_us ? "?since=" : "", since);
    progress_show("Reading the history");
    int code = remote_ask(remote, "GET", path, NULL, 0, out, err);
    progress_end();
    return code == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release without that report") : code;
}

void exposure_attach(json_t *result, struct remote *remote, const char *node, int64_t since_us)
{
    json_auto_t *report = NULL;
    struct err err;
    if (exposure_gather(remote, node, since_us, &report, &err))
        output_error("warning: cannot list the exposed Secrets: %s. Run: katena node exposure %s",
                     err.message, node);
    else
        json_object_set(result, "exposure", report);
}

static void print_change(const json_t *item)
{
    const char *change = json_str_or_empty(item, "change"), *namespace = json_str_or_empty(item, "namespace");
    const char *node = json_str_or_empty(item, "node"), *user = json_str(item, "user");
    bool gone = json_bool_at(item, "deleted") && strcmp(change, "deleted") != 0;
    output_line("    %-7s  %-20s  %s %s%s%s%s%s%s%s%s", change, json_str(item, "time") ?: "-",
                json_str_or_empty(item, "resource"), namespace, *namespace ? "/" : "",
                json_str_or_empty(item, "name"), gone ? " (deleted)" : "", *node ? ", at " : "", node,
                user ? ", by " : "", user ?: "");
}

static void print_changes(const json_t *report)
{
    const char *category = "";
    const json_t *item;
    size_t i;
    output_colored(COLOR_BOLD, "\nChanges since %s (%zu). Review each, since user names can be forged:\n",
                   json_str_or_empty(report, "since"), json_array_size(json_at(report, "changes")));
    json_array_foreach(json_at(report, "changes"), i, item)
    {
        if (strcmp(category, json_str_or_empty(item, "category")) != 0)
            output_line("  %s", json_str_or_empty(item, "category"));
        category = json_str_or_empty(item, "category");
        print_change(item);
    }
}

static void print_locks(const json_t *locks)
{
    const json_t *item;
    size_t i;
    if (!json_array_size(locks))
        return;
    output_colored(COLOR_BOLD, "\nNew locks (%zu). Check that you know their keys:\n",
                   json_array_size(locks));
    json_array_foreach(locks, i, item)
    {
        const char *namespace = json_str_or_empty(item, "namespace");
        const json_t *keys = json_at(item, "keys");
        output_line(
            "  %-20s  %s %s%s%s%s", json_str(item, "time") ?: "-", json_str_or_empty(item, "resource"),
            namespace, *namespace ? "/" : "", json_str_or_empty(item, "name"),
            json_at(item, "time") ? ""
                                  : " (perhaps older: it precedes feature level 8, and cannot be voided)");
        for (size_t k = 0; k < json_array_size(keys); k++)
            output_line("    locked by %s", json_or_empty_(json_array_get(keys, k)));
    }
    puts("To void a lock after the removal, run as root on every server: katena unlock KIND/NAME --recover");
}

void exposure_print(const json_t *report)
{
    const char *node = json_str_or_empty(report, "node");
    const json_t *item;
    size_t i;
    if (!report || output_is_json())
        return;
    output_colored(COLOR_BOLD, "\nSecrets that the %s %s could read (%zu). Change what they contain:\n",
                   json_str_or_empty(report, "role"), node, json_array_size(json_at(report, "secrets")));
    json_array_foreach(json_at(report, "secrets"), i, item)
        output_line("  %s/%s%s", json_str_or_empty(item, "namespace"), json_str_or_empty(item, "name"),
                    json_bool_at(item, "deleted") ? " (deleted)" : "");
    if (json_array_size(json_at(report, "serviceAccounts")))
        output_colored(COLOR_BOLD, "\nIt could also use the permissions of these service accounts:\n");
    json_array_foreach(json_at(report, "serviceAccounts"), i, item) output_line("  %s", json_or_empty_(item));
    output_colored(COLOR_BOLD, "\nOther credentials, if the node had them:\n");
    json_array_foreach(json_at(report, "credentials"), i, item)
        output_line("  %s: %s", json_str_or_empty(item, "name"), json_str_or_empty(item, "remedy"));
    if (json_at(report, "changes"))
        print_changes(report);
    else
        printf("\nTo see what was changed since the theft, run: katena node exposure %s --since TIME\n",
               node);
    print_locks(json_at(report, "locks"));
    json_array_foreach(json_at(report, "warnings"), i, item)
    {
        putchar('\n');
        output_line("Warning: %s", json_or_empty_(item));
    }
}
