/* katena backup list: the namespaces, objects, volumes and files in a backup. */
#include "backup.h"
#include "chain/chain.h"
#include "output.h"
#include "progress.h"
#include "settings.h"

#include "codec/json.h"

#include <sys/param.h>

#define COLUMNS_MAX 4

void backup_print_table(FILE *out, const json_t *rows)
{
    size_t widths[COLUMNS_MAX] = {0}, r, c;
    const json_t *row, *cell;
    json_array_foreach(rows, r, row)
    {
        json_array_foreach(row, c, cell) widths[c] = MAX(widths[c], json_string_length(cell));
    }
    json_array_foreach(rows, r, row)
    {
        json_array_foreach(row, c, cell)
        {
            buf_auto struct buf text = BUF_INIT;
            bool last = c + 1 == json_array_size(row);
            chain_print_json(&text, json_or_empty_(cell));
            fprintf(out, "%-*s%s", last ? 0 : (int)widths[c], buf_str(&text), last ? "\n" : "  ");
        }
    }
}

void backup_print_origin(FILE *out, const json_t *answer)
{
    progress_end();
    fprintf(out, "Backup of node %s as of %s%s\n", json_str_or_empty(answer, "node"),
            json_str_or_empty(answer, "time"),
            json_bool_at(answer, "resumed")   ? ", the time of the interrupted restore"
            : json_bool_at(answer, "deleted") ? ", just before the deletion"
                                              : "");
    if (json_str(answer, "warning"))
        fprintf(out, "warning: %s\n", json_str_or_empty(answer, "warning"));
}

static json_t *namespace_row(const json_t *item)
{
    return json_pack("[so]", json_str_or_empty(item, "name"),
                     json_sprintf("%lld", (long long)json_int_or(0, item, "objects")));
}

static json_t *object_row(const json_t *item)
{
    return json_pack("[s++]", json_str_or_empty(item, "resource"), "/", json_str_or_empty(item, "name"));
}

static json_t *volume_row(const json_t *item)
{
    return json_pack("[ssss+]", json_str_or_empty(item, "namespace"), json_str_or_empty(item, "claim"),
                     json_str(item, "node") ?: "-",
                     json_str(item, "time") ?: "none: ", json_str_or_empty(item, "missing"));
}

static json_t *copy_row(const json_t *time)
{
    return json_pack("[O]", time);
}

static json_t *file_row(const json_t *item)
{
    return json_pack("[soos]", json_str_or_empty(item, "type"),
                     json_sprintf("%lld", (long long)json_int_or(0, item, "size")),
                     json_sprintf("%.19sZ", json_str_or_empty(item, "modified")),
                     json_str_or_empty(item, "path"));
}

static const struct {
    const char *member, *titles[COLUMNS_MAX];
    json_t *(*row)(const json_t *item);
} tables[] = {
    {"namespaces", {"NAMESPACE", "OBJECTS"}, namespace_row},         {"objects", {"OBJECT"}, object_row},
    {"volumes", {"NAMESPACE", "CLAIM", "NODE", "COPY"}, volume_row}, {"copies", {"RECENT COPIES"}, copy_row},
    {"files", {"TYPE", "BYTES", "MODIFIED", "PATH"}, file_row},
};

static void print_contents(const json_t *answer)
{
    backup_print_origin(stdout, answer);
    printf("It reaches back to %s\n", json_str_or_empty(answer, "oldest"));
    for (size_t t = 0; t < sizeof(tables) / sizeof(*tables); t++) {
        const char *const *titles = tables[t].titles;
        const json_t *items = json_object_get(answer, tables[t].member);
        if (!json_array_size(items))
            continue;
        json_auto_t *rows = json_pack("[[s s* s* s*]]", titles[0], titles[1], titles[2], titles[3]);
        for (size_t i = 0; i < json_array_size(items); i++)
            json_array_append_new(rows, tables[t].row(json_array_get(items, i)));
        putchar('\n');
        backup_print_table(stdout, rows);
    }
    if (json_int_or(0, answer, "omittedFiles"))
        printf("and %lld more\n", (long long)json_int_or(0, answer, "omittedFiles"));
}

static int list(const struct partial_options *o, struct err *err)
{
    json_auto_t *answer = NULL,
                *question = json_pack("{ss ss* ss* ss* ss* ss*}", "action", "list", "namespace", o->namespace,
                                      "kind", o->kind, "name", o->name, "at", o->at, "path", o->file);
    progress_show("Reading the backup");
    if (partial_query(&o->source, question, &answer, err))
        return err->code;
    if (output_is_json())
        output_json(answer);
    else
        print_contents(answer);
    return 0;
}

static int list_directly(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    backup_request_auto struct backup_request request;
    (void)at_us;
    return backup_request_open(&request, settings, vault, false, err) ?: list(&request.options, err);
}

/* Running nodes are preferred, because each may have a target of its own. */
int backup_list(const json_t *settings, struct err *err)
{
    if (settings_from_command_line(settings, "backup"))
        return backup_with_repository(settings, list_directly, err);
    backup_request_auto struct backup_request request;
    bool connected = !backup_request_open(&request, settings, NULL, true, err);
    if (connected && !list(&request.options, err))
        return 0;
    bool has_own = settings_last(settings, "backup") && !settings_last(settings, "kubeconfig");
    return has_own && (!connected || err->code == ERR_UNAVAILABLE)
               ? backup_with_repository(settings, list_directly, err)
               : err->code;
}
