/*
 * Paths and liveness. A link counts only if both ends list it, so nobody can claim a link to a member that
 * does not have it, or take away the links of others.
 */
#include "gossip/gossip_internal.h"

#include "base/mem.h"

#include <stdio.h>
#include <string.h>

/* For a member that has lost all its links: it may notice a heartbeat later than others, and has to dial. */
#define GRACE_HEARTBEATS 2.5

/* ---- paths ---- */

static void graph_build(struct gossip *g)
{
    struct graph *graph = &g->graph;
    uint32_t listed = 0, count = 0;
    for (uint32_t i = 0; i < g->count; i++)
        listed += g->members[i].record ? g->members[i].record->link_count : 0;
    graph->count = g->count;
    graph->first = mem_reallocarray(graph->first, g->count + 1, sizeof(*graph->first));
    graph->edges = mem_reallocarray(graph->edges, listed + 1, sizeof(*graph->edges));
    for (uint32_t i = 0; i < g->count; i++) {
        const struct record *record = g->members[i].record;
        graph->first[i] = count;
        for (uint32_t k = 0; record && k < record->link_count; k++) {
            const struct record_link *link = &record->links[k];
            const struct record *other = link->member == NOBODY ? NULL : g->members[link->member].record;
            const struct record_link *back = gossip_record_find(other, i);
            if (!other || !back || link->instance != other->instance || back->instance != record->instance)
                continue;
            uint8_t flags = link->flags & back->flags & GOSSIP_LINK_NEAR;
            if ((link->flags | back->flags) & GOSSIP_LINK_METERED || record->metered || other->metered)
                flags |= GOSSIP_LINK_METERED;
            graph->edges[count++] = (struct edge){link->member, flags};
        }
    }
    graph->first[g->count] = count;
}

static void attach(struct tree *tree, uint32_t member, uint32_t parent)
{
    if (tree->parent[member] != NOBODY)
        return;
    tree->parent[member] = parent;
    tree->order[tree->count++] = member;
}

/* A breadth-first search that takes a metered edge only when it has run out of others. Edges are visited in
 * the order of the records, so all members that have the same records compute the same tree. */
struct tree gossip_tree(const struct gossip *g, uint32_t root, edge_filter filter, uint64_t arg)
{
    const struct graph *graph = &g->graph;
    size_t size = graph->count * sizeof(uint32_t);
    struct tree tree = {memset(mem_alloc(size), 0xff, size), mem_alloc(size), 0};
    mem_auto struct deferred {
        uint32_t from, to;
    } *deferred = mem_alloc((graph->first[graph->count] + 1) * sizeof(*deferred));
    uint32_t deferred_count = 0, taken = 0;
    attach(&tree, root, root);
    for (uint32_t next = 0; next < tree.count;) {
        uint32_t from = tree.order[next++];
        for (uint32_t i = graph->first[from]; i < graph->first[from + 1]; i++) {
            struct edge edge = graph->edges[i];
            if (tree.parent[edge.to] != NOBODY || (filter && !filter(g, from, edge, arg)))
                continue;
            if (edge.flags & GOSSIP_LINK_METERED)
                deferred[deferred_count++] = (struct deferred){from, edge.to};
            else
                attach(&tree, edge.to, from);
        }
        for (; next == tree.count && taken < deferred_count; taken++)
            attach(&tree, deferred[taken].to, deferred[taken].from);
    }
    return tree;
}

void gossip_tree_free(struct tree *tree)
{
    free(tree->parent);
    free(tree->order);
}

void gossip_graph_update(struct gossip *g)
{
    graph_build(g);
    gossip_tree_free(&g->routes);
    g->routes = gossip_tree(g, SELF, NULL, 0);
    for (uint32_t i = 0; i < g->count; i++) {
        struct member *m = &g->members[i];
        bool has_path = g->routes.parent[i] != NOBODY;
        if (has_path && !m->has_path)
            m->attempts = 0;
        m->has_path = has_path;
    }
}

static bool path_is_metered(const struct gossip *g, uint32_t member)
{
    const struct graph *graph = &g->graph;
    for (uint32_t at = member; at != SELF; at = g->routes.parent[at])
        for (uint32_t i = graph->first[at]; i < graph->first[at + 1]; i++)
            if (graph->edges[i].to == g->routes.parent[at] && graph->edges[i].flags & GOSSIP_LINK_METERED)
                return true;
    return false;
}

bool gossip_route(const struct gossip *g, const uint8_t *key, struct gossip_route *out)
{
    uint32_t at = gossip_find(g, key);
    if (at == NOBODY || at == SELF || !g->members[at].has_path)
        return false;
    out->instance = g->members[at].record->instance;
    snprintf(out->address, sizeof(out->address), "%s", g->members[at].record->address);
    out->metered = path_is_metered(g, at);
    out->votes = g->members[at].votes;
    for (out->hops = 1; g->routes.parent[at] != SELF; out->hops++)
        at = g->routes.parent[at];
    memcpy(out->next_hop, g->members[at].key, GOSSIP_KEY_SIZE);
    return true;
}

/* ---- liveness ---- */

/* Whether a reachable member has just lost its own link to this one. Otherwise it may only be that the
 * members between have failed. */
static bool was_seen_to_fail(const struct gossip *g, const struct member *m)
{
    return m->dropped_us && g->now.mono_us - m->dropped_us < heartbeats(g, GRACE_HEARTBEATS) &&
           g->members[m->dropped_by].has_path && gossip_record_find(m->record, m->dropped_by);
}

static void judge(struct gossip *g, uint32_t member)
{
    struct member *m = &g->members[member];
    if (m->has_path && !m->banned) {
        gossip_set_state(g, member, GOSSIP_INDIRECT, m->record->instance);
        return;
    }
    if (m->state == GOSSIP_DOWN)
        return;
    if (!m->grace_until_us)
        m->grace_until_us = g->now.mono_us + heartbeats(g, GRACE_HEARTBEATS);
    if (!m->registered || m->banned || was_seen_to_fail(g, m) || gossip_is_due(g, m->grace_until_us))
        gossip_set_state(g, member, GOSSIP_DOWN, 0);
}

static bool is_near(const struct gossip *g, uint32_t from, struct edge edge, uint64_t arg)
{
    (void)g, (void)from, (void)arg;
    return edge.flags & GOSSIP_LINK_NEAR;
}

void gossip_liveness_update(struct gossip *g)
{
    for (uint32_t i = SELF + 1; i < g->count; i++)
        if (!g->members[i].linked)
            judge(g, i);
    tree_auto struct tree near = gossip_tree(g, SELF, is_near, 0);
    for (uint32_t i = 1; i < near.count; i++) {
        struct member *m = &g->members[near.order[i]];
        if (m->banned)
            continue;
        if (!m->near)
            gossip_emit(g, GOSSIP_NEAR, near.order[i]);
        m->near = true;
    }
}
