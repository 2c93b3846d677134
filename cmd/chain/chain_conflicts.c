/*
 * katena chain conflicts: changes that lost, in part or as a whole, when histories were merged
 * (docs/internals/replay.md). They are objects of the cluster, kind Conflict, read here from the
 * state.
 */
#include "chain.h"
#include "output.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

/* Values stand there as JSON, and whoever wrote them chose them. */
static void print_line(const char *label, const char *text)
{
    buf_auto struct buf line = BUF_INIT;
    chain_print_json(&line, text);
    printf("%s%s\n", label, buf_str(&line));
}

static void print_loss(const json_t *loss)
{
    const char *winner = json_str(loss, "winner");
    const char *loser = json_str(loss, "loser");
    print_line("    ", json_str_or_empty(loss, "path"));
    print_line("        kept   ", winner ? winner : "(absent)");
    print_line("        lost   ", loser ? loser : "(removed)");
}

static void print_conflict(const json_t *conflict)
{
    const char *namespace = json_str_or_empty(conflict, "object", "namespace");
    const char *subresource = json_str_or_empty(conflict, "subresource");
    const char *reason = json_str_or_empty(conflict, "reason");
    buf_auto struct buf name = BUF_INIT, user = BUF_INIT;
    chain_print_name(&name, json_str_or_empty(conflict, "object", "name"));
    chain_print_name(&user, json_str_or_empty(conflict, "user"));
    printf("%s  %s %s%s%s\n", json_str_or_empty(conflict, "time"),
           json_str_or_empty(conflict, "object", "kind"), namespace, *namespace ? "/" : "", buf_str(&name));
    /* No transaction has lost, and the data is still there. */
    if (!strncmp(json_str_or_empty(conflict, "metadata", "name"), STORAGE_CONFLICT_PREFIX,
                 strlen(STORAGE_CONFLICT_PREFIX))) {
        print_line("    ", reason);
        return;
    }
    printf("    %s%s%s by %s, transaction %.*s: %s\n", json_str_or_empty(conflict, "verb"),
           *subresource ? " of " : "", subresource, buf_str(&user), CHAIN_SHORT_ID,
           json_str_or_empty(conflict, "transaction"),
           strcmp(json_str_or_empty(conflict, "outcome"), "Merged") != 0 ? "the whole change was dropped"
           : json_object_get(conflict, "losses")                         ? "merged, except for these fields"
                                                                         : "merged");
    mem_auto char *why = mem_printf("(%s)", reason);
    if (*reason)
        print_line("    ", why);
    size_t i;
    json_t *loss;
    json_array_foreach(json_object_get(conflict, "losses"), i, loss)
    {
        print_loss(loss);
    }
}

int chain_conflicts(struct blockstore *store, const struct chain_arguments *a)
{
    json_auto_t *found = chain_records(store, "conflicts", a->namespace, "time");
    if (output_is_json()) {
        chain_print_records("ConflictList", found);
        return 0;
    }
    if (!json_array_size(found))
        puts("No conflicts.");
    for (size_t i = 0; i < json_array_size(found); i++) {
        if (i)
            putchar('\n');
        print_conflict(json_array_get(found, i));
    }
    return 0;
}
