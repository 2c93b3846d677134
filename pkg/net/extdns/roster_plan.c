/* See roster_plan.h. */
#include "extdns/roster_plan.h"

#include "base/mem.h"
#include "codec/json.h"

#include <inttypes.h>
#include <stdio.h>

#define HEARTBEAT "alive"
#define TOMBSTONE "removed"
#define TOMBSTONES_MAX 32

struct entry {
    char kind[sizeof(TOMBSTONE)], node[TXT_STRING_SIZE];
};

static bool parse(struct entry *out, const char *data)
{
    return sscanf(data, "\"time=%*[0-9]\" \"%7[a-z]\" \"%255[^\"]", out->kind, out->node) == 2;
}

static const char *find(json_t *records, const char *kind, const char *node)
{
    set_foreach (records, data) {
        struct entry entry;
        if (parse(&entry, data) && !strcmp(entry.kind, kind) && !strcmp(entry.node, node))
            return data;
    }
    return NULL;
}

char *roster_name(const struct zone_view *view)
{
    return mem_printf("_katena-%s-nodes.%s", view->tags.index, view->domain);
}

bool roster_excludes(const struct zone_view *view, json_t *records)
{
    return !view->quorum && find(records, TOMBSTONE, view->node);
}

json_t *roster_silent(const struct zone_view *view, json_t *records, json_t *seen, int64_t now_us,
                      int64_t timeout_us)
{
    json_auto_t *before = json_copy(seen);
    json_t *silent = json_object();
    json_object_clear(seen);
    set_foreach (view->members, member) {
        if (json_bool_at(view->members, member))
            continue;
        const char *heartbeat = find(records, HEARTBEAT, member) ?: "none";
        int64_t since_us = json_int_or(now_us, before, member, heartbeat);
        json_set_int(json_object_ensure(seen, member), heartbeat, since_us);
        if (now_us - since_us >= timeout_us)
            set_add(silent, member);
    }
    return silent;
}

static bool writes_pins(const struct zone_view *view)
{
    return view->goal == ZONE_PUBLISH && view->coordinates && !view->quorum;
}

static bool is_obsolete(const struct zone_view *view, const struct entry *entry, bool renew)
{
    bool cleans = view->coordinates && view->quorum, member = set_has(view->members, entry->node);
    if (view->goal == ZONE_PURGE)
        return true;
    if (!strcmp(entry->kind, TOMBSTONE))
        return cleans && member;
    if (!strcmp(entry->node, view->node))
        return renew || !writes_pins(view);
    return cleans && !member;
}

static void add(struct dns_update *update, const char *at, const char *kind, const char *node, int64_t wall_s)
{
    mem_auto char *data = mem_printf("\"time=%" PRId64 "\" \"%s\" \"%s\"", wall_s, kind, node);
    dns_update_add(update, at, "TXT", data, TXT_TTL);
}

struct dns_update roster_plan(const struct zone_view *view, json_t *records, json_t *strangers, bool renew,
                              int64_t wall_s)
{
    mem_auto char *at = roster_name(view);
    json_auto_t *by_time = set_sorted(records);
    struct dns_update update = {0};
    size_t tombstones = 0;
    set_foreach (strangers, node) {
        if (!find(records, TOMBSTONE, node) && tombstones++ < TOMBSTONES_MAX)
            add(&update, at, TOMBSTONE, node, wall_s);
    }
    for (size_t i = json_array_size(by_time); i-- > 0;) {
        const char *data = json_string_value(json_array_get(by_time, i));
        struct entry entry;
        if (parse(&entry, data) && (is_obsolete(view, &entry, renew) ||
                                    (!strcmp(entry.kind, TOMBSTONE) && tombstones++ >= TOMBSTONES_MAX)))
            dns_update_delete(&update, at, "TXT", data);
    }
    if (renew && writes_pins(view))
        add(&update, at, HEARTBEAT, view->node, wall_s);
    return update;
}
