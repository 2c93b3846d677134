/*
 * Records in a journal what a report needs of a rolled-back transaction (orphan), whose body is gone when
 * replay is over. The journal has no values of any object.
 *
 *   steps     by the transaction's id, with ".N" for further outputs: a MergeStep without its outcome, and
 *             "uid", "node" (a key), "original", and the flags "routine", "creates", "removes"
 *   facts     see side_facts_note
 *   reports   the MergeReports that the branch wrote, by name
 */
#include "merge/report/report_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "request/verbs_unreachable.h"
#include "validator/registry.h"

#include <sodium.h>

#define STEPS_MAX 20000
#define ROUTINE_STEPS_MAX 15000 /* the rest is for users' */
#define USER_MAX 256

json_t *report_text(const char *text, size_t len, size_t max)
{
    if (len > max)
        for (len = max; len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80;)
            len--;
    return json_stringn(text, len) ?: json_string("");
}

void report_writer_of(char node[2 * TX_KEY_SIZE + 1], int64_t *time_us, const struct tx *tx)
{
    struct orphan_writer writer = {.time_us = tx->time_us};
    memcpy(writer.node, tx->node_key, TX_KEY_SIZE);
    if (!sodium_is_zero(tx->original, TX_ID_SIZE)) /* spares reading the intent of all others */
        orphan_writer_of(&writer, tx);
    hex_encode(node, writer.node, TX_KEY_SIZE);
    *time_us = writer.time_us;
}

bool report_has_step(const json_t *journal, const uint8_t id[TX_ID_SIZE])
{
    char text[2 * TX_ID_SIZE + 1];
    hex_encode(text, id, TX_ID_SIZE);
    return json_at(journal, "steps", text);
}

void report_note_facts(struct api_server *server, json_t *facts, const struct tx *tx, int64_t time_us)
{
    for (size_t i = 0; i < tx->output_count; i++) {
        struct orphan_part part;
        if (!side_facts_want(&tx->outputs[i].key))
            continue;
        orphan_part_open(server, &part, tx, i);
        /* The eviction before it is what counts. Without one the pod was fenced, or had never started. */
        if (part.orphan || !unreachable_wrote(tx))
            side_facts_note(facts, &part, time_us);
        orphan_part_close(&part);
    }
}

/* It follows from what was seen, and is written again where it still holds. */
static bool is_routine(const struct tx *tx)
{
    static const char *const prefixes[] = {"system:node:", "system:kube-", "system:apiserver"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
        if (!strncmp(tx->user, prefixes[i], strlen(prefixes[i])))
            return true;
    return orphan_is_by_controller(tx) || !strcmp(tx->subresource, "status");
}

static json_t *step_of(const struct tx *tx, const struct tx_output *output, const char *kind)
{
    char node[2 * TX_KEY_SIZE + 1], original[2 * TX_ID_SIZE + 1], when[TIMEFMT_MAX];
    int64_t time_us;
    report_writer_of(node, &time_us, tx);
    json_t *step = json_pack("{ss ss ss ss}", "kind", kind, "namespace", output->key.namespace, "uid",
                             output->uid, "node", node);
    hex_encode(original, tx->original, TX_ID_SIZE);
    if (!sodium_is_zero(tx->original, TX_ID_SIZE))
        json_set_str(step, "original", original);
    if (!orphan_direct_input(tx, &output->key))
        json_object_set_new(step, "creates", json_true());
    if (output->op == TX_OUTPUT_DELETE)
        json_object_set_new(step, "removes", json_true());
    if (is_routine(tx)) {
        json_object_set_new(step, "routine", json_true());
        return step;
    }
    timefmt_micro(when, time_us);
    json_set_str(step, "name", output->key.name);
    json_set_str(step, "verb", tx->verb);
    json_set_str(step, "subresource", orphan_subresource(tx));
    json_object_set_new(step, "user", report_text(tx->user, strlen(tx->user), USER_MAX));
    json_set_str(step, "time", when);
    return step;
}

static void note_output(struct api_server *server, json_t *journal, const struct tx *tx, size_t index)
{
    const struct tx_output *output = &tx->outputs[index];
    const struct resource_key *key = &output->key;
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    const struct schema_kind *kind = kind_set_by_resource(kinds, key->group, NULL, key->resource);
    json_t *steps = json_object_ensure(journal, "steps");
    char id[2 * TX_ID_SIZE + 1];
    if (!strcmp(key->group, report_resource.group) && !strcmp(key->resource, report_resource.resource) &&
        output->op == TX_OUTPUT_PUT)
        json_object_set_new(json_object_ensure(journal, "reports"), key->name,
                            orphan_content(server, output));
    /* Renewals and Events would crowd out the rest; the chain's own objects are no part of the API. */
    if (orphan_is_quota(tx, output) || !strcmp(tx->user, REGISTRY_USER) ||
        (kind &&
         (kind->after_partition == SCHEMA_AFTER_HEARTBEAT || kind->after_partition == SCHEMA_AFTER_RECORD)))
        return;
    if (json_object_size(steps) >= (is_routine(tx) ? ROUTINE_STEPS_MAX : STEPS_MAX)) {
        json_object_set_new(journal, "incomplete", json_true());
        return;
    }
    hex_encode(id, tx->id, TX_ID_SIZE);
    mem_auto char *name = index ? mem_printf("%s.%zu", id, index) : mem_strdup(id);
    /* Its definition may be among the orphans, too. */
    json_object_set_new(steps, name, step_of(tx, output, kind ? kind->kind : key->resource));
}

void report_note_orphan(struct api_server *server, json_t *journal, const struct tx *tx)
{
    char node[2 * TX_KEY_SIZE + 1];
    int64_t time_us;
    report_writer_of(node, &time_us, tx);
    if (time_us > json_int_or(0, journal, "end") || report_has_step(journal, tx->id) ||
        report_has_step(journal, tx->original))
        return;
    json_object_set_new(json_object_ensure(journal, "signers"), node, json_true());
    report_note_facts(server, json_object_ensure(journal, "facts"), tx, time_us);
    for (size_t i = 0; i < tx->output_count; i++)
        note_output(server, journal, tx, i);
}
