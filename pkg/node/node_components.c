/* See node_components.h. */
#include "node/node_agent.h"

#include "base/mem.h"
#include "base/watchdog.h"
#include "ipc_client/ipc_client.h"
#include "node/node_env.h"
#include "node/node_processes.h"

#include <assert.h>

struct owned_client {
    struct client *client;
    size_t row;
};

struct row_state {
    struct row_env env;
    void *state; /* of its component */
    bool begun, runs;
};

struct node_components {
    const struct node_table *table;
    struct buf clients;          /* of struct owned_client */
    struct watchdog_probe probe; /* of the start or the stop of one component */
    pthread_mutex_t lock;        /* for changes of the rest, and for other threads */
    size_t current;              /* the row that is starting */
    struct row_state *rows;
};

static bool is_wanted(const struct node *node, const struct node_row *row)
{
    const struct node_options *o = &node->options;
    unsigned roles = (o->agent ? ROLE_UPLINK : ROLE_CONTROL_PLANE) | (o->control_plane_only ? 0 : ROLE_PODS);
    return !(row->needs & ~roles) && !(row->unless & o->disabled) &&
           (row->with_kubelet || !node->is_kubelet_process);
}

static bool is_elsewhere(const struct node *node, const struct node_row *row)
{
    return row->with_kubelet && node->options.kubelet_process;
}

struct client *node_local_client(struct node *node, const char *user, enum node_rights rights)
{
    const char *const groups[] = {rights == RIGHTS_OF_NODE ? "system:nodes" : "system:masters",
                                  "system:authenticated"};
    size_t first = rights == RIGHTS_OF_USER;
    return api_local_client(node->api, user, groups + first, 2 - first);
}

struct client *node_client(struct node *node, const char *user, enum node_rights rights)
{
    if (node->agent)
        return uplink_client(node->agent->uplink);
    mem_auto char *kubelet = rights == RIGHTS_OF_NODE ? mem_printf("system:node:%s", node->name) : NULL;
    const struct owned_client owned = {(node->is_kubelet_process
                                            ? kubelet_process_client
                                            : node_local_client)(node, kubelet ?: user, rights),
                                       node->components->current};
    buf_append(&node->components->clients, &owned, sizeof(owned));
    return owned.client;
}

static void free_clients(struct node *node, size_t row)
{
    struct buf *clients = &node->components->clients;
    struct owned_client *all = (void *)clients->data;
    size_t kept = 0;
    for (size_t i = 0; i < clients->len / sizeof(*all); i++) {
        if (all[i].row == row)
            (node->is_kubelet_process ? ipc_client_free : api_local_client_free)(all[i].client);
        else
            all[kept++] = all[i];
    }
    clients->len = kept * sizeof(*all);
}

static bool has_work(void *arg)
{
    (void)arg;
    return true;
}

/* Until watchdog_remove. */
static void probe_row(struct node_components *c, const struct node_row *row)
{
    c->probe = (struct watchdog_probe){.name = row->name, .lock = &c->lock, .has_work = has_work};
    watchdog_add(&c->probe);
}

static void set_runs(struct node_components *c, size_t row, bool runs)
{
    pthread_mutex_lock(&c->lock);
    c->rows[row].begun = true;
    c->rows[row].runs = runs;
    pthread_mutex_unlock(&c->lock);
}

/* Returns the previous one. */
static void *set_state(struct node_components *c, size_t row, void *state)
{
    pthread_mutex_lock(&c->lock);
    void *before = c->rows[row].state;
    c->rows[row].state = state;
    pthread_mutex_unlock(&c->lock);
    return before;
}

const struct node_row *node_row_of(const struct node *node, const struct node_component *component)
{
    const struct node_table *table = node->components->table;
    for (const struct node_row *row = table->rows; row < table->rows + table->count; row++)
        if (row->component == component)
            return row;
    return NULL;
}

void *node_state(struct node *node, const struct node_component *component)
{
    struct node_components *c = node->components;
    const struct node_row *row = node_row_of(node, component);
    pthread_mutex_lock(&c->lock);
    void *state = row ? c->rows[row - c->table->rows].state : NULL;
    pthread_mutex_unlock(&c->lock);
    return state;
}

static int start_here(struct node *node, size_t index, struct err *err)
{
    struct node_components *c = node->components;
    const struct node_row *row = &c->table->rows[index];
    const struct node_component *component = row->component;
    if (row->start)
        row->start(node);
    if (!component)
        return row->try_start ? row->try_start(node, err) : 0;
    struct row_env *e = &c->rows[index].env;
    node_env_init(e, node, row);
    void *state = component->start ? component->start(&e->env) : NULL;
    int rc = component->try_start ? component->try_start(&e->env, &state, err) : 0;
    set_state(c, index, state);
    return rc;
}

static int start_row(struct node *node, size_t index, struct err *err)
{
    struct node_components *c = node->components;
    const struct node_row *row = &c->table->rows[index];
    c->current = index;
    set_runs(c, index, false);
    bool elsewhere = is_elsewhere(node, row);
    if (!row->may_wait && !elsewhere)
        probe_row(c, row);
    int rc = elsewhere ? kubelet_link_start_row(node, index, err) : start_here(node, index, err);
    watchdog_remove(&c->probe);
    set_runs(c, index, !rc);
    return rc;
}

void node_components_init(struct node *node, const struct node_table *table)
{
    /* The kubelet's process stops answering when the first of its rows stops. */
    for (size_t i = 0; i < table->count; i++)
        assert(!table->rows[i].with_kubelet || table->rows[i].serves_requests);
    node->components = mem_alloc(sizeof(*node->components));
    *node->components = (struct node_components){.table = table,
                                                 .lock = PTHREAD_MUTEX_INITIALIZER,
                                                 .rows = mem_calloc(table->count, sizeof(struct row_state))};
}

static void stop_component(struct node_components *c, size_t index)
{
    const struct node_component *component = c->table->rows[index].component;
    void *state = component->free ? c->rows[index].state : set_state(c, index, NULL);
    if (state && component->stop)
        component->stop(state);
}

void node_components_stop_early(struct node *node, const struct node_component *component)
{
    assert(!component->free);
    stop_component(node->components, (size_t)(node_row_of(node, component) - node->components->table->rows));
}

static void stop_row(struct node *node, size_t index)
{
    struct node_components *c = node->components;
    const struct node_row *row = &c->table->rows[index];
    set_runs(c, index, false);
    if (is_elsewhere(node, row)) {
        kubelet_link_stop_row(node, index);
        return;
    }
    probe_row(c, row);
    if (row->stop)
        row->stop(node);
    if (row->component)
        stop_component(c, index);
    free_clients(node, index);
    watchdog_remove(&c->probe);
}

bool node_components_stop_from(struct node *node, size_t first)
{
    struct node_components *c = node->components;
    bool left = false;
    for (size_t i = c->table->count; i-- > 0;) {
        if (c->rows[i].begun && i >= first)
            stop_row(node, i);
        c->rows[i].begun &= i < first;
        left |= c->rows[i].begun;
    }
    return left;
}

int node_components_start_to(struct node *node, size_t last, struct err *err)
{
    struct node_components *c = node->components;
    int rc = 0;
    for (size_t i = 0; !rc && i <= last; i++) {
        if (c->rows[i].runs || !is_wanted(node, &c->table->rows[i]))
            continue;
        if (c->rows[i].begun) /* its start has failed */
            node_components_stop_from(node, i);
        rc = start_row(node, i, err);
    }
    return rc;
}

int node_components_start(struct node *node, const struct node_table *table, struct err *err)
{
    node_components_init(node, table);
    return node_components_start_to(node, table->count - 1, err);
}

static void stop_rows(struct node *node, bool serve_requests)
{
    struct node_components *c = node->components;
    for (size_t i = c->table->count; i-- > 0;)
        if (c->rows[i].begun && c->table->rows[i].serves_requests == serve_requests)
            stop_row(node, i);
}

/* Requests are answered to the last, so pods keep their tunnel and their names until then. The kubelet may
 * take long to end its work, and does so while connections are still let in. */
static void hand_over(struct node *node)
{
    bool listens = node->next && node->api;
    if (listens)
        api_server_drain(node->api);
    if (node->kubelet_context)
        node_take_step(node, STEP_RETIRE_KUBELET);
    if (listens) {
        node->next->listen_fd = api_server_hand_over(node->api);
        node->next->kubelet_fd = api_server_take_kubelet_port(node->api);
    }
}

static void interrupt_row(struct node *node, const struct node_row *row, void *state)
{
    if (row->interrupt)
        row->interrupt(node);
    if (state && row->component->interrupt)
        row->component->interrupt(state);
}

static void free_row(struct node *node, const struct node_row *row, void *state)
{
    if (row->free)
        row->free(node);
    if (state)
        row->component->free(state);
}

void node_components_stop(struct node *node)
{
    struct node_components *c = node->components;
    const struct node_row *rows = c->table->rows;
    for (size_t i = c->table->count; i-- > 0;)
        if (c->rows[i].begun)
            interrupt_row(node, &rows[i], c->rows[i].state);
    stop_rows(node, false);
    hand_over(node);
    stop_rows(node, true);
    for (size_t i = c->table->count; i-- > 0;)
        if (c->rows[i].begun)
            free_row(node, &rows[i], set_state(c, i, NULL));
    free(c->rows);
    buf_free(&c->clients);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

json_t *node_components_report(void *node)
{
    struct node_components *c = ((struct node *)node)->components;
    json_t *report = json_object();
    pthread_mutex_lock(&c->lock);
    for (size_t i = 0; i < c->table->count; i++) {
        const struct node_row *row = &c->table->rows[i];
        if (c->rows[i].begun && (row->component || row->start || row->try_start))
            json_object_set_new(report, row->name, json_boolean(c->rows[i].runs));
    }
    pthread_mutex_unlock(&c->lock);
    return report;
}
