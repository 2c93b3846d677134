/*
 * Finds Helm's writes among the rolled-back transactions (orphans). Every Helm command that changes a release
 * writes its records, whose names identify the release. Its other writes have the same user, and the field
 * manager of the records or "helm"; their objects are annotated with the release, or are hooks that a record
 * lists.
 */
#include "merge/release/release_internal.h"

#include "base/fingerprint.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "helm/helm.h"
#include "merge/survey.h"

#include <stdio.h>

#define MANAGER "helm"
#define REVISION_DIGITS 9
#define WORD_MAX 100

/* ---- records ---- */

bool release_record_of(struct release_record *out, const struct resource_key *key)
{
    if (strncmp(key->name, HELM_RECORD_PREFIX, strlen(HELM_RECORD_PREFIX)) != 0 || *key->group ||
        (strcmp(key->resource, "secrets") != 0 && strcmp(key->resource, "configmaps") != 0))
        return false;
    const char *name = key->name + strlen(HELM_RECORD_PREFIX), *dot = strrchr(name, '.');
    if (!dot || dot == name || dot[1] != 'v')
        return false;
    size_t digits = strspn(dot + 2, "0123456789");
    if (!digits || digits > REVISION_DIGITS || dot[2 + digits])
        return false;
    snprintf(out->release, sizeof(out->release), "%.*s", (int)(dot - name), name);
    out->revision = strtoll(dot + 2, NULL, 10);
    return true;
}

json_t *release_record_data(const json_t *record)
{
    char digest[FINGERPRINT_MAX];
    const char *data = json_str(record, "data", "release");
    if (!data)
        return NULL;
    fingerprint(digest, data, strlen(data));
    return json_string(digest);
}

/* Whoever wrote a record chose its texts, and they end up in a command that users copy. NULL: unsafe. */
static const char *plain_word(const json_t *summary, const char *name)
{
    const char *text = json_str_or_empty(summary, name);
    size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.+_-");
    return len && len <= WORD_MAX && !text[len] ? text : NULL;
}

static char *describe(int64_t revision, const json_t *record, const json_t *summary, const struct tx *tx)
{
    struct buf text = BUF_INIT;
    const char *chart = plain_word(summary, "chart"), *version = plain_word(summary, "version");
    buf_printf(&text, "revision %lld (%s", (long long)revision, kube_label(record, "status") ?: "unknown");
    if (chart && version)
        buf_printf(&text, ", chart %s-%s", chart, version);
    buf_putc(&text, ')');
    if (tx) {
        char when[TIMEFMT_MAX];
        struct orphan_writer writer;
        orphan_writer_of(&writer, tx);
        timefmt_seconds(when, writer.time_us / 1000000);
        buf_printf(&text, " by %s at %s", tx->user, when);
    }
    return buf_steal(&text);
}

char *release_describe(const struct resource_key *key, const json_t *record, const struct tx *tx)
{
    struct release_record name = {0};
    json_auto_t *summary = helm_record_summary(key->resource, record);
    release_record_of(&name, key);
    return describe(name.revision, record, summary, tx);
}

static char *command_for(const struct release_unit *unit, const char *status, const json_t *summary)
{
    const char *version = plain_word(summary, "version");
    if (!strncmp(status, "uninstall", strlen("uninstall")))
        return mem_printf("helm uninstall %s -n %s", unit->release, unit->namespace);
    return mem_printf("helm upgrade --install %s CHART%s%s -n %s, with its values", unit->release,
                      version ? " --version " : "", version ?: "", unit->namespace);
}

/* ---- units ---- */

static json_t *id_text(const uint8_t id[TX_ID_SIZE])
{
    char text[2 * TX_ID_SIZE + 1];
    hex_encode(text, id, TX_ID_SIZE);
    return json_string(text);
}

static void node_of(char out[2 * TX_KEY_SIZE + 1], const struct tx *tx)
{
    struct orphan_writer writer;
    orphan_writer_of(&writer, tx);
    hex_encode(out, writer.node, TX_KEY_SIZE);
}

bool release_unit_has_node(const struct release_unit *unit, const struct tx *tx)
{
    char node[2 * TX_KEY_SIZE + 1];
    node_of(node, tx);
    return json_at(unit->nodes, node);
}

static bool is_for(const struct release_unit *unit, const char *namespace, const char *release)
{
    return !strcmp(unit->release, release) && !strcmp(unit->namespace, namespace);
}

/* Whether a write saw its record as the unit left it. After two switches, orphans are of several branches. */
static bool continues(const struct release_unit *unit, const struct orphan_part *part)
{
    const json_t *record = json_at(unit->records, part->output->key.name), *left = json_at(record, "left");
    const struct tx_input *input = orphan_direct_input(part->tx, &part->output->key);
    json_auto_t *found = input ? id_text(input->tx_id) : NULL;
    return !record || (!left && !found) || json_equal(left, found);
}

static struct release_unit *unit_add(struct release_units *units, const struct orphan_part *part,
                                     const char *release, uint64_t number)
{
    units->items = mem_reallocarray(units->items, units->count + 1, sizeof(*units->items));
    struct release_unit *unit = &units->items[units->count++];
    *unit = (struct release_unit){
        .namespace = mem_strdup(part->output->key.namespace),
        .release = mem_strdup(release),
        .first = number,
        .fork_rv = ledger_orphan_fork(units->server->ledger, number, part->tx->time_us),
        .nodes = json_object(),
        .writers = json_object(),
        .hooks = json_object(),
        .records = json_object(),
        .kept = json_object(),
    };
    memcpy(unit->first_id, part->tx->id, TX_ID_SIZE);
    unit->command = command_for(unit, "uninstalled", NULL);
    return unit;
}

static struct release_unit *unit_for_record(struct release_units *units, const struct orphan_part *part,
                                            const char *release, uint64_t number)
{
    struct release_unit *last = NULL;
    for (struct release_unit *unit = units->items; unit < units->items + units->count; unit++) {
        if (!is_for(unit, part->output->key.namespace, release))
            continue;
        if (release_unit_has_node(unit, part->tx))
            return unit;
        last = unit;
    }
    return last && continues(last, part) ? last : unit_add(units, part, release, number);
}

static void note_writer(struct release_unit *unit, const struct tx *tx)
{
    char node[2 * TX_KEY_SIZE + 1];
    struct orphan_writer writer;
    orphan_writer_of(&writer, tx);
    node_of(node, tx);
    json_object_set_new(unit->nodes, node, json_true());
    if (!json_at(unit->writers, tx->user))
        json_object_set_new_nocheck(unit->writers, tx->user, json_pack("{sb}", MANAGER, true));
    json_object_set_new(json_at(unit->writers, tx->user), writer.manager, json_true());
}

static void note_versions(struct release_unit *unit, const struct orphan_part *part, int64_t revision)
{
    const char *name = part->output->key.name;
    const struct tx_input *input = orphan_direct_input(part->tx, &part->output->key);
    if (!json_at(unit->records, name))
        json_object_set_new(unit->records, name,
                            json_pack("{so* so*}", "found", input ? id_text(input->tx_id) : NULL, "data",
                                      release_record_data(part->base)));
    if (part->orphan)
        json_object_set_new(json_at(unit->records, name), "left", id_text(part->tx->id));
    else
        json_object_del(json_at(unit->records, name), "left");
    if (!input && (!unit->lowest_created || revision < unit->lowest_created))
        unit->lowest_created = revision;
    if (revision > unit->highest)
        unit->highest = revision;
}

static void note_content(struct release_unit *unit, const struct orphan_part *part, int64_t revision)
{
    const char *status = kube_label(part->orphan, "status") ?: "";
    json_auto_t *summary = helm_record_summary(part->output->key.resource, part->orphan);
    json_object_update(unit->hooks, json_at(summary, "hooks"));
    if (!strcmp(status, "superseded"))
        return;
    free(unit->result);
    free(unit->command);
    unit->result = describe(revision, part->orphan, summary, part->tx);
    unit->command = command_for(unit, status, summary);
    json_decref(unit->record);
    unit->record = strncmp(status, "uninstall", strlen("uninstall")) != 0 ? json_incref(part->orphan) : NULL;
}

/* Not so a new label, nor what the cluster's components do. */
static bool changes_release(const struct orphan_part *part)
{
    const json_t *data = json_at(part->orphan, "data", "release");
    return part->policy == ORPHAN_MERGE &&
           (!part->orphan || (data && !json_equal(data, json_at(part->base, "data", "release"))));
}

static void note_orphan(void *arg, uint64_t number, const struct tx *tx)
{
    struct release_units *units = arg;
    const struct resource_key *key = &tx->outputs[0].key;
    struct release_record record;
    struct orphan_part part;
    if (!strcmp(key->resource, "persistentvolumeclaims") && !orphan_direct_input(tx, key))
        json_object_set_new(units->with_claims, key->namespace, json_true());
    if (!release_record_of(&record, key))
        return;
    orphan_part_open(units->server, &part, tx, 0);
    if (changes_release(&part)) {
        struct release_unit *unit = unit_for_record(units, &part, record.release, number);
        note_writer(unit, tx);
        note_versions(unit, &part, record.revision);
        if (part.orphan)
            note_content(unit, &part, record.revision);
    }
    orphan_part_close(&part);
}

int release_units_read(struct release_units *units, uint64_t until, struct err *err)
{
    units->with_claims = json_object();
    return replayer_each(units->server, 0, until, note_orphan, units, err);
}

void release_units_free(struct release_units *units)
{
    for (struct release_unit *unit = units->items; unit < units->items + units->count; unit++) {
        free(unit->namespace);
        free(unit->release);
        free(unit->result);
        free(unit->command);
        free(unit->rival);
        json_decref(unit->nodes);
        json_decref(unit->writers);
        json_decref(unit->hooks);
        json_decref(unit->records);
        json_decref(unit->kept);
        json_decref(unit->record);
    }
    free(units->items);
    json_decref(units->with_claims);
}

/* ---- the other writes of a run ---- */

enum match { MATCH_NONE, MATCH_HOOK_ELSEWHERE, MATCH_SURE };

/* The HelmChart controller records what it has deployed or removed. Without that it runs Helm again. */
static bool is_chart_of(const struct release_unit *unit, const struct orphan_part *part, const json_t *chart)
{
    const struct resource_key *key = &part->output->key;
    return !strcmp(key->resource, "helmcharts") && !strcmp(part->tx->user, HELM_USER) &&
           is_for(unit, json_str(chart, "spec", "targetNamespace") ?: key->namespace, key->name);
}

static enum match match_object(const struct release_unit *unit, const struct orphan_part *part,
                               const json_t *object)
{
    const struct resource_key *key = &part->output->key;
    const char *release = kube_annotation(object, "meta.helm.sh/release-name");
    struct release_record record;
    if (release_record_of(&record, key))
        return is_for(unit, key->namespace, record.release) ? MATCH_SURE : MATCH_NONE;
    if (is_chart_of(unit, part, object) ||
        (release && is_for(unit, kube_annotation(object, "meta.helm.sh/release-namespace") ?: "", release)))
        return MATCH_SURE;
    mem_auto char *hook = mem_printf("%s/%s", part->kind->kind, key->name);
    if (!kube_annotation(object, "helm.sh/hook") || !json_at(unit->hooks, hook))
        return MATCH_NONE;
    return strcmp(key->namespace, unit->namespace) != 0 ? MATCH_HOOK_ELSEWHERE : MATCH_SURE;
}

struct release_unit *release_unit_of(const struct release_units *units, const struct orphan_part *part,
                                     const json_t *object)
{
    struct release_unit *best = NULL;
    unsigned best_score = 0;
    struct orphan_writer writer;
    orphan_writer_of(&writer, part->tx);
    for (struct release_unit *unit = units->items; unit < units->items + units->count; unit++) {
        enum match match = json_at(unit->writers, part->tx->user, writer.manager)
                               ? match_object(unit, part, object)
                               : MATCH_NONE;
        /* Behind a load balancer, one run may reach several nodes. */
        unsigned score = match == MATCH_NONE ? 0 : 2 * match + release_unit_has_node(unit, part->tx);
        if (score > best_score) {
            best = unit;
            best_score = score;
        }
    }
    return best;
}
