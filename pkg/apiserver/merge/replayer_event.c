/*
 * Writes the Event of a Conflict, for users who look at the object. Its name is derived from the Conflict's,
 * so that a node that crashed between the two writes can complete them, and nothing is reported twice. It has
 * the newer form (eventTime), which may be in another namespace than its object, whose namespace may be gone.
 *
 * It contains no values: those who may read Events may not be allowed to read the object, or its Conflict.
 */
#include "merge/replayer_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/event.h"
#include "client/kube.h"
#include "object/registry.h"

#include <stdio.h>

#define MESSAGE_MAX 1024 /* as the API has it */
#define HINT ". For details, run: katena chain conflicts"

int orphan_reason_summary_len(const char *reason)
{
    const char *detail = strstr(reason, ": ");
    return (int)(detail ? (size_t)(detail - reason) : strlen(reason));
}

/* A path ends at its first list, since it names list items by their values: .spec.hosts[="a"]. */
static void put_first_loss(struct buf *out, const json_t *loss, const char *separator)
{
    const char *path = json_str_or_empty(loss, "path");
    size_t len = strcspn(path, "[");
    buf_printf(out, "%s%s%.*s keeps its value", separator, path[len] ? "an item of " : "", (int)len, path);
}

static void write_message(struct buf *out, const json_t *conflict)
{
    const char *reason = json_str_or_empty(conflict, "reason");
    int reason_len = orphan_reason_summary_len(reason);
    const json_t *losses = json_object_get(conflict, "losses");
    size_t count = json_array_size(losses);
    bool merged = !strcmp(json_str_or_empty(conflict, "outcome"), "Merged");
    buf_printf(out, "A change by %s (%s) conflicted with others when a partition was merged: ",
               json_str_or_empty(conflict, "user"), json_str_or_empty(conflict, "verb"));
    if (!merged)
        buf_printf(out, "nothing of it was kept: %.*s", reason_len, reason);
    if (count > 0)
        put_first_loss(out, json_array_get(losses, 0), merged ? "" : "; ");
    if (count > 1)
        buf_printf(out, ", and %zu more", count - 1);
    if (merged && *reason)
        buf_printf(out, count ? " (%.*s)" : "%.*s", reason_len, reason);
    size_t len = MESSAGE_MAX - strlen(HINT);
    if (out->len > len) {
        while (len > 0 && ((unsigned char)out->data[len] & 0xc0) == 0x80)
            len--; /* not inside of a character */
        out->len = len;
    }
    buf_puts(out, HINT);
}

static json_t *involved_object(const json_t *object, const struct schema_kind *kind)
{
    char api_version[256];
    registry_api_version(api_version, sizeof(api_version), kind);
    json_t *out = json_pack("{s:s, s:s, s:s, s:s}", "kind", kind->kind, "apiVersion", api_version, "name",
                            kube_name(object), "uid", kube_uid(object));
    if (*kube_namespace(object))
        json_set_str(out, "namespace", kube_namespace(object));
    return out;
}

json_t *orphan_event(const json_t *conflict, const json_t *object, const struct schema_kind *kind,
                     const char *node)
{
    char now[TIMEFMT_MAX];
    buf_auto struct buf message = BUF_INIT;
    const char *digits = strchr(json_str_or_empty(conflict, "metadata", "name"), '.');
    mem_auto char *name = mem_printf("%.200s%s", kube_name(object), digits ? digits : "");
    timefmt_micro(now, clock_wall_us());
    write_message(&message, conflict);
    return json_pack("{s:s, s:s, s:{s:s, s:s}, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "apiVersion", "v1",
                     "kind", "Event", "metadata", "name", name, "namespace",
                     *kube_namespace(object) ? kube_namespace(object) : "default", "involvedObject",
                     involved_object(object, kind), "reason", "ReplayConflict", "message", buf_str(&message),
                     "type", EVENT_WARNING, "eventTime", now, "action", "Replay", "reportingComponent",
                     "replay", "reportingInstance", node);
}
