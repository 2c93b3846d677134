/* katena volume list and diff. */
#include "base/disk_size.h"
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "chain/chain.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <sys/param.h>

#define COLUMNS_MAX 11

void volume_print_table(const json_t *rows)
{
    int widths[COLUMNS_MAX] = {0};
    const json_t *row, *cell;
    size_t i, k;
    json_array_foreach(rows, i, row)
    {
        json_array_foreach(row, k, cell) widths[k] = MAX(widths[k], (int)json_string_length(cell));
    }
    json_array_foreach(rows, i, row)
    {
        json_array_foreach(row, k, cell)
        {
            bool last = k + 1 == json_array_size(row);
            output_colored(i ? COLOR_RESET : COLOR_BOLD, "%-*s%s", last ? 0 : widths[k],
                           json_string_value(cell), last ? "\n" : "  ");
        }
    }
}

static json_t *size_cell(const json_t *bytes)
{
    char text[32];
    if (!json_is_integer(bytes))
        return json_string("-");
    disk_size_text(text, json_integer_value(bytes));
    return json_string(text);
}

json_t *volume_text_cell(const char *text)
{
    buf_auto struct buf out = BUF_INIT;
    chain_print_name(&out, text && *text ? text : "-");
    return json_string(buf_str(&out));
}

/* ---- list ---- */

static json_t *describe_retained(const json_t *volume)
{
    json_auto_t *record = retained_record(volume);
    const char *state = !storage_awaits_decision(volume)         ? "Discarding"
                        : kube_annotation(volume, RETAINED_SWAP) ? "Swapping"
                                                                 : "Retained";
    return json_pack("{ss* ss ss sO* ss ss ss ss sO* sO* sO* sb}", "claim",
                     retained_has_claim(volume) ? json_str(volume, "spec", "claimRef", "name") : NULL,
                     "volume", kube_name(volume), "node", local_volume_node(volume), "capacity",
                     json_at(volume, "spec", "capacity", "storage"), "state", state, "reason",
                     json_str_or_empty(record, "reason"), "message", retained_explanation(record), "time",
                     json_str_or_empty(record, "time"), "bytes", json_at(record, "bytes"), "changedBytes",
                     json_at(record, "changedBytes"), "volumeChangedBytes",
                     json_at(record, "volumeChangedBytes"), "swapped", json_bool_at(record, "swapped"));
}

static json_t *describe_current(const json_t *volume)
{
    json_auto_t *state = kept_state(volume);
    return json_pack("{ss ss ss sO* ss sb sO*}", "volume", kube_name(volume), "node",
                     local_volume_node(volume), "class", storage_class(volume), "capacity",
                     json_at(volume, "spec", "capacity", "storage"), "state",
                     json_str_or_empty(volume, "status", "phase"), "kept", storage_is_kept(volume),
                     "lastCopy", json_at(kept_newest_copy(&(struct kept_view){.state = state}), "time"));
}

/* One item for each claim name. A volume that its claim has left has one of its own. */
static void add_volume(json_t *by_key, const json_t *volume)
{
    json_auto_t *record = retained_is(volume) ? retained_record(volume) : NULL;
    const char *namespace = json_str_or_empty(volume, "spec", "claimRef", "namespace");
    const char *claim =
        record ? json_str_or_empty(record, "claim") : json_str_or_empty(volume, "spec", "claimRef", "name");
    bool bound = !strcmp(json_str_or_empty(volume, "status", "phase"), "Bound");
    mem_auto char *key = mem_printf("%s %s %s", namespace, claim, record || bound ? "" : kube_name(volume));
    if (!json_object_get(by_key, key))
        json_object_set_new(by_key, key,
                            json_pack("{ss ss s[]}", "namespace", namespace, "claim", claim, "retained"));
    json_t *item = json_object_get(by_key, key);
    if (record)
        json_array_append_new(json_object_get(item, "retained"), describe_retained(volume));
    else
        json_object_update_new(item, describe_current(volume));
}

/* The claim of a retained volume is listed with that. */
static void add_claim(json_t *by_key, const json_t *volumes, json_t *claim)
{
    const json_t *volume;
    size_t i;
    json_array_foreach(volumes, i, volume)
    {
        if (retained_is(volume) && !strcmp(kube_name(volume), json_str_or_empty(claim, "volume")))
            return;
    }
    mem_auto char *key =
        mem_printf("%s %s ", json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "claim"));
    json_t *item = json_object_ensure(by_key, key);
    json_array_ensure(item, "retained");
    json_object_update_missing(item, claim);
}

static json_t *gather(const json_t *volumes, const json_t *claims, const char *namespace)
{
    json_auto_t *by_key = json_object();
    json_t *items = json_array(), *volume;
    size_t i, count;
    json_array_foreach(volumes, i, volume)
    {
        if ((retained_is(volume) || storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY))) &&
            (!namespace || !strcmp(namespace, json_str_or_empty(volume, "spec", "claimRef", "namespace"))))
            add_volume(by_key, volume);
    }
    for (i = 0; i < json_array_size(claims); i++)
        add_claim(by_key, volumes, json_array_get(claims, i));
    mem_auto const char **keys = json_sorted_keys(by_key, &count);
    for (i = 0; i < count; i++)
        json_array_append(items, json_object_get(by_key, keys[i]));
    return items;
}

/* An agent writes the time in it. */
static json_t *loss_cell(const char *message)
{
    mem_auto char *text = mem_strdup(message ?: "-");
    for (char *c = text; *c; c++)
        *c = *c < ' ' || *c > '~' ? '?' : *c;
    return json_string(text);
}

static json_t *list_row(const json_t *item, const json_t *one, json_t *name, const json_t *changed)
{
    return json_pack("[o o o o o o o o o o o]", volume_text_cell(json_str(item, "namespace")), name,
                     volume_text_cell(json_str(one, "node")), volume_text_cell(json_str(one, "state") ?: "Gone"),
                     volume_text_cell(json_str(one, "capacity")), size_cell(json_at(one, "bytes")), size_cell(changed),
                     json_string(json_str(one, "time") ?: json_str(one, "lastCopy") ?: "-"),
                     volume_text_cell(json_str(one, "reason")), volume_text_cell(json_str(one, "volume")), loss_cell(json_str(one, "ifNodeDies", "message")));
}

int volume_list(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    json_auto_t *all = NULL, *claims = NULL;
    mem_auto char *namespace = remote_segment(a->namespace ?: "");
    mem_auto char *path = mem_printf("/katena/v1/ui/claims?namespace=%s", namespace);
    json_t *item, *retained;
    size_t i, k;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    if (volume_refuse_class_and_as(a, err))
        return err->code;
    if (remote_ask(remote, "GET", "/api/v1/persistentvolumes", NULL, VOLUME_ASK_TIMEOUT_S, &all, err))
        return err->code;
    int rc = remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &claims, err);
    if (rc && rc != ERR_NOT_FOUND) /* a server before 0.11.0 lacks that path */
        return rc;
    json_auto_t *result =
        json_pack("{so}", "items", gather(json_at(all, "items"), json_at(claims, "items"), a->namespace));
    json_auto_t *rows =
        json_pack("[[sssssssssss]]", "NAMESPACE", "CLAIM", "NODE", "STATE", "CAPACITY", "SIZE", "CHANGED",
                  "COPIED/RETAINED", "REASON", "VOLUME", "LOST IF ITS NODE DIES");
    json_array_foreach(json_at(result, "items"), i, item)
    {
        const json_t *first = json_array_get(json_at(item, "retained"), 0);
        json_array_append_new(rows, list_row(item, item, volume_text_cell(json_str(item, "claim")),
                                             json_at(first, "volumeChangedBytes")));
        json_array_foreach(json_at(item, "retained"), k, retained)
        {
            json_t *name = json_sprintf("  %s", json_str(retained, "claim") ?: "(no claim)");
            json_array_append_new(rows, list_row(item, retained, name, json_at(retained, "changedBytes")));
        }
    }
    if (output_is_json())
        output_json(result);
    else
        volume_print_table(rows);
    return 0;
}

/* ---- diff ---- */

static void add_side(json_t *row, const json_t *side)
{
    const char *type = json_str(side, "type") ?: "-";
    json_array_append_new(row, strcmp(type, "file") != 0
                                   ? volume_text_cell(type)
                                   : json_sprintf("%lld", (long long)json_int_or(0, side, "size")));
    json_array_append_new(row, json_string(json_str(side, "modified") ?: "-"));
}

int volume_diff(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    json_auto_t *volume = NULL, *result = NULL;
    json_t *file;
    size_t i;
    progress_show("Comparing the volumes");
    if (volume_find(remote, a, word, true, &volume, err) ||
        volume_compare(remote, volume, false, &result, err))
        return err->code;
    progress_end();
    if (output_is_json()) {
        output_json(result);
        return 0;
    }
    json_auto_t *rows =
        json_pack("[[ssssss]]", "CHANGE", "CURRENT", "MODIFIED", "RETAINED", "MODIFIED", "PATH");
    json_array_foreach(json_at(result, "files"), i, file)
    {
        json_t *row = json_pack("[o]", volume_text_cell(json_str(file, "change")));
        add_side(row, json_at(file, "current"));
        add_side(row, json_at(file, "retained"));
        json_array_append_new(row, volume_text_cell(json_str(file, "path")));
        json_array_append_new(rows, row);
    }
    if (json_array_size(rows) > 1)
        volume_print_table(rows);
    printf("%lld added (only retained), %lld removed (only current), %lld changed",
           (long long)json_int_or(0, result, "added"), (long long)json_int_or(0, result, "removed"),
           (long long)json_int_or(0, result, "changed"));
    if (json_bool_at(result, "truncated"))
        printf("; the first %zu are listed", json_array_size(rows) - 1);
    putchar('\n');
    return 0;
}
