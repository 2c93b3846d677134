/* See view_graphs.h. */
#include "dashboard/view_graphs.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "history/history.h"

#define POINTS_MAX 40000 /* in all series of a response: 110 nodes or pods for an hour */
#define MARKS_MAX 100
#define SCANNED_MAX 200000

/* A tenant learns only the names of the nodes that ran its pods. */
static json_t *describe_sources(const struct usage_result *result, enum usage_subject subject,
                                bool sees_nodes)
{
    json_t *sources = json_array();
    for (size_t i = 0; i < result->source_count; i++) {
        json_t *source = usage_source_to_json(&result->sources[i]);
        bool named = sees_nodes;
        for (size_t k = 0; !named && k < result->count; k++)
            named = !strcmp(result->series[k].node, result->sources[i].node);
        if (!named)
            json_set_str(source, "node", "");
        if (subject != USAGE_OF_NODES)
            json_object_del(source, "capacity");
        json_array_append_new(sources, source);
    }
    return sources;
}

json_t *view_usage(struct api_server *server, const struct api_user *user, struct usage_query query,
                   struct err *err)
{
    const struct usage_window *window = &query.window;
    if (usage_authorize(server, user, &query, err))
        return NULL;
    struct usage_result result = usage_fetch(server, &query);
    if (query.subject == USAGE_OF_PODS && result.count * window->points > POINTS_MAX) {
        usage_result_free(&result);
        err_set(err, ERR_BAD_REQUEST, "too many series: select fewer pods or a shorter span, or use of=sum");
        return NULL;
    }
    bool sees_nodes = query.subject == USAGE_OF_NODES ||
                      !usage_authorize(server, user, &(struct usage_query){.subject = USAGE_OF_NODES}, NULL);
    json_t *sources = describe_sources(&result, query.subject, sees_nodes), *series = json_array();
    for (size_t i = 0; i < result.count; i++)
        json_array_append_new(series, usage_series_to_json(&result.series[i], window->points));
    usage_result_free(&result);
    return json_pack("{sI sI sI so so}", "start", (json_int_t)window->start_s, "step",
                     (json_int_t)window->step_s, "points", (json_int_t)window->points, "sources", sources,
                     "series", series);
}

struct marks {
    struct history *history;
    const struct api_user *user;
    const char *namespace;
    const char *objects; /* with a comma at both ends */
    bool with_users, full;
    size_t scanned;
    json_t *items;
};

static bool is_selected(const struct marks *m, const struct resource_key *key)
{
    if (m->namespace && strcmp(m->namespace, key->namespace) != 0)
        return false;
    mem_auto char *name = mem_printf(",%s/%s,", key->resource, key->name);
    return !m->objects || strstr(m->objects, name);
}

/* A version that cannot be read leaves the mark without a summary. */
static json_t *mark_of(const struct marks *m, const struct history_entry *entry)
{
    const struct tx *tx = entry->tx;
    const struct resource_key *key = &tx->outputs[0].key;
    json_auto_t *before = NULL, *after = NULL;
    buf_auto struct buf summary = BUF_INIT;
    char id[2 * TX_ID_SIZE + 1];
    struct err err;
    hex_encode(id, tx->id, TX_ID_SIZE);
    if (strcmp(tx->verb, "delete") != 0 && !history_before(m->history, entry, 0, &before, &err) && before &&
        !history_after(m->history, entry, 0, &after, &err))
        history_summarize(&summary, before, after);
    return json_pack("{ss sI ss* ss ss ss ss ss ss ss sb}", "id", id, "time",
                     (json_int_t)(entry->time_us / 1000), "user",
                     m->with_users || !strcmp(tx->user, m->user->name) ? tx->user : NULL, "verb",
                     history_input_of(tx, 0) ? tx->verb : "create", "subresource", tx->subresource, "group",
                     key->group, "resource", key->resource, "namespace", key->namespace, "name", key->name,
                     "summary", buf_str(&summary), "automatic", history_actor_of(tx) != HISTORY_PERSON);
}

/* The first output is the object of the request. */
static bool visit(void *marks, const struct history_entry *entry)
{
    struct marks *m = marks;
    const struct tx *tx = entry->tx;
    bool wanted = tx->output_count &&
                  (history_actor_of(tx) != HISTORY_CONTROLLER || !strcmp(tx->subresource, "scale")) &&
                  is_selected(m, &tx->outputs[0].key) &&
                  history_may_read(m->history, m->user, &tx->outputs[0].key, entry->rv);
    m->full = ++m->scanned > SCANNED_MAX || (wanted && json_array_size(m->items) == MARKS_MAX);
    if (wanted && !m->full)
        json_array_append_new(m->items, mark_of(m, entry));
    return !m->full;
}

json_t *view_marks(struct api_server *server, const struct api_user *user, const struct marks_query *query)
{
    history_auto struct history *history = history_open(server);
    mem_auto char *objects = query->objects ? mem_printf(",%s,", query->objects) : NULL;
    struct marks m = {.history = history,
                      .user = user,
                      .namespace = query->namespace,
                      .objects = objects,
                      .with_users = history_may_see_users(history, user),
                      .items = json_array()};
    struct err err;
    int rc = history_walk(history, query->since_us, visit, &m, &err);
    const char *incomplete = rc ? err.message : m.full ? "there are too many" : NULL;
    return json_pack("{so ss*}", "items", m.items, "incomplete", incomplete);
}
