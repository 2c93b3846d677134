/* See partition_log.h. */
#include "dashboard/partition_log.h"

#include "base/clock.h"
#include "base/mem.h"
#include "context/node_events.h"
#include "validator/registry.h"

#define ENTRIES_MAX 64

struct partition_log {
    struct api_server *server;
    pthread_mutex_t lock;
    json_t *entries;
    json_t *live; /* by the name of each member that has been reached: whether it is now */
};

static void note(struct partition_log *cuts, const char *node, const char *what)
{
    if (json_array_size(cuts->entries) == ENTRIES_MAX)
        json_array_remove(cuts->entries, 0);
    json_array_append_new(cuts->entries, json_pack("{s:I, s:s, s:s}", "timeUs", (json_int_t)clock_wall_us(),
                                                   "node", node, "what", what));
}

/* ledger_validators would wait for the core, which this thread has. Every live node lacks a kind without a
 * name. */
static bool is_live(struct ledger *ledger, const char *node)
{
    return ledger_node_lacks(ledger, node, &(struct ledger_kind){"", ""});
}

static void note_members(struct partition_log *cuts)
{
    struct ledger *ledger = api_ledger(cuts->server);
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    mem_auto struct registry_validator *members = NULL;
    size_t count = registry_load(&members, ops, snapshot);
    ops->snapshot_end(snapshot);
    json_auto_t *before = cuts->live;
    cuts->live = json_object();
    for (size_t i = 0; i < count; i++) {
        const json_t *was = json_object_get(before, members[i].name);
        bool live = is_live(ledger, members[i].name);
        if (was && json_is_true(was) != live)
            note(cuts, members[i].name, live ? "back" : "cut");
        if (was || live)
            json_object_set_new(cuts->live, members[i].name, json_boolean(live));
    }
}

static void on_event(void *arg, enum ledger_event event)
{
    struct partition_log *cuts = arg;
    pthread_mutex_lock(&cuts->lock);
    if (event == LEDGER_EVENT_MEMBERS)
        note_members(cuts);
    if (event == LEDGER_EVENT_ORPHANS)
        note(cuts, api_node_name(cuts->server), "merged");
    pthread_mutex_unlock(&cuts->lock);
}

void *partition_log_start(struct api_server *server)
{
    struct partition_log *cuts = mem_alloc(sizeof(*cuts));
    *cuts = (struct partition_log){.server = server, .entries = json_array()};
    pthread_mutex_init(&cuts->lock, NULL);
    note_members(cuts);
    api_events_add(server, on_event, cuts);
    return cuts;
}

void partition_log_stop(void *log)
{
    struct partition_log *cuts = log;
    api_events_remove(cuts->server, on_event, cuts);
    json_decref(cuts->entries);
    json_decref(cuts->live);
    pthread_mutex_destroy(&cuts->lock);
    free(cuts);
}

json_t *partition_log_read(struct partition_log *cuts)
{
    pthread_mutex_lock(&cuts->lock);
    json_t *entries = json_deep_copy(cuts->entries);
    pthread_mutex_unlock(&cuts->lock);
    return entries;
}
