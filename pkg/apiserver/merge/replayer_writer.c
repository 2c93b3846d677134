/*
 * Finds who wrote a value, and when. The writes that one node accepted from one user and field manager have
 * an order, whichever branches they went into and however often they were replayed. So they do not conflict
 * with each other: the last value stays. The writer of a field's current value is found by going back through
 * the object's transactions.
 */
#include "merge/replayer_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "merge/replayer_draft.h"

#include <sodium.h>

#define STEPS_MAX 4096 /* versions of an object that are gone back through */
#define STEPS_KEPT 8192
#define AHEAD_US 10000000 /* a time that is further ahead comes from a wrong clock */

/* ---- of a transaction ---- */

void orphan_writer_of(struct orphan_writer *out, const struct tx *tx)
{
    json_auto_t *intent = orphan_intent(tx);
    *out = (struct orphan_writer){.known = intent != NULL};
    snprintf(out->manager, sizeof(out->manager), "%s", json_str_or_empty(intent, "fieldManager"));
    out->time_us = json_int_or(tx->time_us, intent, "acceptedAt");
    if (!sodium_is_zero(tx->original, TX_ID_SIZE)) {
        out->known = hex_decode(out->node, TX_KEY_SIZE, json_str_or_empty(intent, "acceptedBy"));
        if (out->known)
            return;
    }
    memcpy(out->node, tx->node_key, TX_KEY_SIZE);
}

bool orphan_time_is_ahead(const struct api_server *server, int64_t time_us)
{
    return time_us > ledger_clock_us(server->ledger) + AHEAD_US;
}

void orphan_writer_pass_on(const struct orphan_writer *writer, struct tx *rebased)
{
    char node[2 * TX_KEY_SIZE + 1];
    buf_auto struct buf intent = BUF_INIT;
    if (!writer->known)
        return;
    hex_encode(node, writer->node, TX_KEY_SIZE);
    buf_append(&intent, rebased->intent, rebased->intent_len - 1); /* all but its closing brace */
    buf_printf(&intent, ",\"acceptedBy\":\"%s\",\"acceptedAt\":%lld}", node, (long long)writer->time_us);
    tx_set_intent(rebased, intent.data, intent.len);
}

/* The same for all transactions of one writer, and for no others. */
static json_t *writer_name(const struct orphan_writer *writer, const char *user)
{
    char node[2 * TX_KEY_SIZE + 1];
    hex_encode(node, writer->node, TX_KEY_SIZE);
    return writer->known ? json_pack("[s, s, s]", node, user, writer->manager) : NULL;
}

/* ---- a step in the life of an object ---- */

static json_t *changed_paths(const struct orphan_part *part)
{
    const struct replay_case c = {
        .kind = part->kind, .base = part->base, .orphan = part->orphan, .current = part->base};
    struct replay_decision all;
    json_t *paths = json_array();
    replay_lose(&all, &c, NULL);
    for (size_t i = 0; i < all.loss_count; i++)
        json_array_append_new(paths, json_string_nocheck(all.losses[i].path));
    replay_decision_free(&all);
    return paths;
}

/* Who changed which fields when, and the id of the step before. NULL: that cannot be told. */
static json_t *step_of(const struct orphan_part *part)
{
    char before[2 * TX_ID_SIZE + 1] = "";
    struct orphan_writer writer;
    const struct tx_input *input = orphan_direct_input(part->tx, &part->output->key);
    if (!part->orphan || (input && !part->base))
        return NULL;
    if (input)
        hex_encode(before, input->tx_id, TX_ID_SIZE);
    orphan_writer_of(&writer, part->tx);
    return json_pack("{s:o?, s:I, s:o, s:s}", "writer", writer_name(&writer, part->tx->user), "time",
                     (json_int_t)writer.time_us, "paths", changed_paths(part), "before", before);
}

static json_t *step_read(const struct orphan_history *history, const char *id_text)
{
    uint8_t id[TX_ID_SIZE];
    struct tx *tx;
    json_t *step = NULL;
    if (!hex_decode(id, TX_ID_SIZE, id_text) || orphan_tx_read(history->server, id, &tx))
        return NULL;
    for (size_t i = 0; i < tx->output_count && !tx->pruned && !step; i++) {
        struct orphan_part part;
        if (key_compare(&tx->outputs[i].key, &history->part->output->key) != 0)
            continue;
        orphan_part_open(history->server, &part, tx, i);
        step = step_of(&part);
        orphan_part_close(&part);
    }
    tx_free(tx);
    return step;
}

/* Many orphans of one object ask for the same steps. */
static const json_t *step_find(const struct orphan_history *history, const char *id_text)
{
    mem_auto char *name = mem_printf("%s%s", id_text, history->part->output->uid);
    json_t *step = json_object_get(history->steps, name);
    if (step)
        return step;
    step = step_read(history, id_text);
    if (step)
        json_object_set_new_nocheck(history->steps, name, step);
    return step;
}

/* ---- of a field ---- */

static bool is_inside(const char *inner, const char *outer)
{
    size_t len = strlen(outer);
    return !strncmp(inner, outer, len) && (inner[len] == '.' || inner[len] == '[');
}

enum touch { TOUCH_NOT, TOUCH_PARTLY, TOUCH_EXACTLY };

static enum touch touch_of(const json_t *step, const char *path)
{
    enum touch touch = TOUCH_NOT;
    const json_t *paths = json_object_get(step, "paths");
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *changed = json_string_value(json_array_get(paths, i));
        if (!strcmp(changed, path))
            return TOUCH_EXACTLY;
        if (is_inside(changed, path) || is_inside(path, changed))
            touch = TOUCH_PARTLY;
    }
    return touch;
}

static enum replay_author author_of(const struct orphan_history *history, const json_t *step)
{
    json_auto_t *name = writer_name(history->writer, history->part->tx->user);
    int64_t own_us = history->writer->time_us, other_us = json_int_or(0, step, "time");
    if (!json_equal(name, json_object_get(step, "writer")) || own_us == other_us ||
        orphan_time_is_ahead(history->server, own_us) || orphan_time_is_ahead(history->server, other_us))
        return REPLAY_BY_OTHER;
    return other_us < own_us ? REPLAY_BY_SAME_BEFORE : REPLAY_BY_SAME_AFTER;
}

enum replay_author orphan_history_author(void *arg, const char *path)
{
    const struct orphan_history *history = arg;
    char newest[2 * TX_ID_SIZE + 1];
    const char *id = newest;
    hex_encode(newest, history->newest, TX_ID_SIZE);
    if (json_object_size(history->steps) > STEPS_KEPT)
        json_object_clear(history->steps);
    for (int i = 0; i < STEPS_MAX && *id; i++) {
        const json_t *step = step_find(history, id);
        enum touch touch = step ? touch_of(step, path) : TOUCH_PARTLY;
        if (touch != TOUCH_NOT)
            return touch == TOUCH_EXACTLY ? author_of(history, step) : REPLAY_BY_OTHER;
        id = json_str_or_empty(step, "before");
    }
    return *id ? REPLAY_BY_OTHER : REPLAY_BY_NOBODY;
}
