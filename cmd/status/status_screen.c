/* See status.h. */
#include "status/status.h"

#include "output.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>

#define NAMES_MAX 5
#define LOSSES_MAX 3
#define PROBLEMS_MAX 4
#define NEXT_MAX 3
#define DETAIL_MAX 220

/* Prints the text as a row of the table, and clears it. */
static void print_row(const char *label, struct buf *text)
{
    output_line("%-12s%s", label, buf_str(text));
    buf_clear(text);
}

static void put_names(struct buf *text, const char *before, const json_t *names)
{
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count && i < NAMES_MAX; i++)
        buf_printf(text, "%s%s", i ? ", " : before, json_or_empty_(json_array_get(names, i)));
    if (count > NAMES_MAX)
        buf_printf(text, " and %zu more", count - NAMES_MAX);
}

static void print_nodes(const char *label, const json_t *nodes)
{
    buf_auto struct buf text = BUF_INIT;
    if (!json_int_or(0, nodes, "all"))
        return;
    buf_printf(&text, "%lld of %lld up", (long long)json_int_or(0, nodes, "up"),
               (long long)json_int_or(0, nodes, "all"));
    put_names(&text, "; down: ", json_at(nodes, "down"));
    print_row(label, &text);
}

static void print_majority(const json_t *status)
{
    buf_auto struct buf text = BUF_INIT;
    if (!json_at(status, "majority"))
        return;
    buf_puts(&text, !json_bool_at(status, "majority") ? "no: this server takes over no stateful workloads"
                    : json_bool_at(status, "quorum")  ? "yes"
                                                      : "yes, but without a quorum of the servers");
    print_row("Majority:", &text);
}

static void print_backup(const json_t *backup)
{
    buf_auto struct buf text = BUF_INIT;
    char age[TIMEFMT_MAX];
    bool has_any = json_array_size(json_at(backup, "on"));
    if (!backup)
        return;
    timefmt_age(age, json_int_or(0, backup, "ageSeconds"));
    if (json_at(backup, "ageSeconds"))
        buf_printf(&text, "volumes copied %s ago", age);
    else if (has_any)
        buf_puts(&text, "no copy of the volumes since the server's start");
    else if (json_array_size(json_at(backup, "unknown")))
        buf_puts(&text, "none found");
    else
        buf_puts(&text, "none; set the server options backup and backup-key");
    put_names(&text, "; overdue on ", json_at(backup, "late"));
    put_names(&text, "; none on ", has_any ? json_at(backup, "without") : NULL);
    put_names(&text, "; unknown on ", json_at(backup, "unknown"));
    print_row("Backup:", &text);
}

static void print_losses(const json_t *losses, bool is_partial)
{
    buf_auto struct buf text = BUF_INIT;
    size_t count = json_array_size(losses);
    if (!losses)
        return;
    buf_puts(&text, count        ? "if a node died now, this would be lost:"
                    : is_partial ? "unknown; nothing that could be read would be lost if a node died now"
                                 : "nothing would be lost if a node died now");
    print_row("Data:", &text);
    for (size_t i = 0; i < count && i < LOSSES_MAX; i++) {
        const json_t *loss = json_array_get(losses, i);
        buf_printf(&text, "%s: ", json_str(loss, "node") ?: "its node");
        if (json_at(loss, "claim"))
            buf_printf(&text, "of claim %s/%s, ", json_str_or_empty(loss, "namespace"),
                       json_str_or_empty(loss, "claim"));
        buf_puts(&text, json_str_or_empty(loss, "message"));
        print_row("", &text);
    }
    if (count > LOSSES_MAX)
        output_line("%-12sand %zu more: katena volume list", "", count - LOSSES_MAX);
}

/* A long one ends after a sentence if it can, so that no part of a command is shown. */
static void print_detail(const char *detail)
{
    size_t len = strnlen(detail, DETAIL_MAX);
    while (len && (detail[len] & 0xc0) == 0x80)
        len--;
    size_t sentences = detail[len] ? len : 0;
    while (sentences && strncmp(detail + sentences - 1, ". ", 2) != 0)
        sentences--;
    output_line("    %.*s%s", (int)(sentences ?: len), detail, detail[len] ? " ..." : "");
}

/* Returns how many it has printed. */
static size_t print_problems(const char *title, enum color color, const json_t *problems, size_t room)
{
    size_t count = json_array_size(problems), shown = count < room ? count : room;
    if (count)
        output_colored(color, "\n%s\n", title);
    for (size_t i = 0; i < shown; i++) {
        const json_t *problem = json_array_get(problems, i);
        output_line("  %s", json_str_or_empty(problem, "message"));
        if (json_str(problem, "detail"))
            print_detail(json_str(problem, "detail"));
    }
    if (count > shown)
        printf("  %s%zu%s\n", shown ? "and " : "", count - shown, shown ? " more" : ", listed by -o json");
    return shown;
}

static void print_headline(const json_t *status)
{
    const char *state = json_str_or_empty(status, "state"), *node = json_str(status, "node");
    const json_t *agent = json_at(status, "agent");
    printf("%-12s", agent ? "Agent:" : "Cluster:");
    output_colored(!strcmp(state, "Healthy")   ? COLOR_GOOD
                   : !strcmp(state, "Unknown") ? COLOR_WARNING
                                               : COLOR_BAD,
                   "%s", state);
    if (json_str(agent, "server"))
        output_line(", connected to %s. For the cluster, run this on a server", json_str(agent, "server"));
    else
        output_line("%s%s", node ? ", as seen from " : "", node ?: "");
}

void status_screen_print(const json_t *status)
{
    const json_t *next = json_at(status, "next");
    const char *part;
    json_t *why;
    print_headline(status);
    print_nodes("Servers:", json_at(status, "servers"));
    print_nodes("Agents:", json_at(status, "agents"));
    print_majority(status);
    print_backup(json_at(status, "backup"));
    print_losses(json_at(status, "ifNodeDies"), json_object_size(json_at(status, "unknown")));
    json_object_foreach(json_at(status, "unknown"), part, why)
        output_line("%-12s%s: %s", "Unknown:", part, json_or_empty_(why));
    size_t shown = print_problems("Problems:", COLOR_BAD, json_at(status, "problems"), PROBLEMS_MAX);
    print_problems("Warnings:", COLOR_WARNING, json_at(status, "warnings"), PROBLEMS_MAX - shown);
    for (size_t i = 0; i < json_array_size(next) && i < NEXT_MAX; i++) {
        fputs(i ? "" : "\n", stdout);
        output_line("%-12s%s", i ? "" : "Next:", json_or_empty_(json_array_get(next, i)));
    }
}
