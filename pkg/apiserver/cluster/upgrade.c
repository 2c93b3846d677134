/* See upgrade.h. */
#include "cluster/upgrade.h"

#include "base/mem.h"
#include "context/feature_level.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "validator/program.h"

#include <string.h>

/* Beside what the first release serves. */
static const char *kinds_of(const json_t *node)
{
    return json_str_or_empty(node, "program", "kinds");
}

static int64_t level_of(const json_t *node)
{
    return json_int_or(0, node, "program", "level");
}

struct lacking {
    const char *kinds;
    json_t *names; /* a set, so that each is named once */
};

static void note_lacking(void *arg, const char *group, const char *resource)
{
    struct lacking *lacking = arg;
    mem_auto char *name = mem_printf("%s%s%s", resource, *group ? "." : "", group);
    if (!program_serves(lacking->kinds, group, resource))
        json_object_set_new(lacking->names, name, json_true());
}

/* The kinds that some other node serves. */
static json_t *lacks(const json_t *nodes, const json_t *node)
{
    struct lacking lacking = {kinds_of(node), json_object()};
    json_t *list = json_array();
    const json_t *other;
    const char *name;
    json_t *value;
    size_t i;
    json_array_foreach(nodes, i, other) program_each_kind(kinds_of(other), note_lacking, &lacking);
    json_object_foreach(lacking.names, name, value) json_array_append_new(list, json_string(name));
    json_decref(lacking.names);
    return list;
}

/* 0.1.0 reports nothing, and 0.2.0 calls itself 0.1.0. Empty for a node that has not reported yet. */
static const char *release_of(const json_t *node)
{
    const char *version = json_str_or_empty(node, "program", "version");
    if (!level_of(node))
        return strcmp(json_str_or_empty(node, "phase"), "Joining") != 0 ? "0.1.0" : "";
    return !strcmp(version, "0.1.0") && level_of(node) >= PROGRAM_LEVEL_LOST ? "0.2.0" : version;
}

static json_t *describe(const json_t *nodes, const json_t *node)
{
    bool here = json_bool_at(node, "self"), live = json_bool_at(node, "live");
    return json_pack("{s:s, s:s, s:s, s:s, s:I, s:o}", "name", json_str_or_empty(node, "name"), "phase",
                     json_str_or_empty(node, "phase"), "state",
                     here   ? "here"
                     : live ? "live"
                            : "down",
                     "version", release_of(node), "level", (json_int_t)level_of(node), "lacks",
                     lacks(nodes, node));
}

json_t *upgrade_status(struct api_server *server)
{
    json_auto_t *list = nodes_list(server);
    const json_t *nodes = json_object_get(list, "items"), *node;
    json_t *described = json_array(), *waits = json_array();
    int64_t next = 0;
    size_t i;
    json_array_foreach(nodes, i, node) next = level_of(node) > next ? level_of(node) : next;
    json_array_foreach(nodes, i, node)
    {
        json_array_append_new(described, describe(nodes, node));
        if (level_of(node) < next)
            json_array_append_new(waits, json_string(json_str_or_empty(node, "name")));
    }
    return json_pack("{s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:b}", "kind", "UpgradeStatus", "apiVersion",
                     "katena.io/v1", "level", (json_int_t)ledger_level(server->ledger), "available",
                     (json_int_t)ledger_available_level(server->ledger), "next", (json_int_t)next, "waitsFor",
                     waits, "nodes", described, "hasReleaseKey", server->has_release_key);
}

/* A feature may have raised the level before a script that was written for an earlier release asks for it. */
static bool has_always_run(struct api_server *server, uint32_t level)
{
    json_auto_t *list = nodes_list(server);
    const json_t *node;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        if (json_int_or(-1, node, "program", "lowestLevel") != level)
            return false;
    }
    return true;
}

int upgrade_finish(struct api_server *server, struct err *err)
{
    json_auto_t *status = upgrade_status(server);
    const json_t *node;
    buf_auto struct buf names = BUF_INIT;
    size_t i;
    json_array_foreach(json_at(status, "nodes"), i, node)
    {
        const char *release = json_str_or_empty(node, "version");
        if (json_int_or(0, node, "level") < json_int_or(0, status, "next"))
            buf_printf(&names, "%s%s (%s)", names.len ? ", " : "", json_str_or_empty(node, "name"),
                       *release ? release : "joining");
    }
    if (names.len)
        return err_set(
            err, ERR_CONFLICT,
            "an earlier release runs on %s: upgrade it, or remove the node if it is permanently gone",
            buf_str(&names));
    uint32_t next = (uint32_t)json_int_or(0, status, "next");
    if (has_always_run(server, next))
        return feature_level_require(server, next, "`katena upgrade finish`", err);
    return feature_level_raise(server, next, err);
}

bool upgrade_all_serve(struct api_server *server, const char *group, const char *resource)
{
    json_auto_t *list = nodes_list(server);
    const json_t *node;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        if (!json_bool_at(node, "self") && !program_serves(kinds_of(node), group, resource))
            return false;
    }
    return true;
}
