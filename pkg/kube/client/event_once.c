/* See event_once.h. */
#include "client/event_once.h"

#include "base/clock.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/utf8.h"

#include <inttypes.h>

#define MESSAGE_MAX 1000
#define NAME_PART_MAX 200

static char *name_of(const struct event_once *about, const char *message)
{
    const char *name = kube_name(about->object);
    const char *const parts[] = {about->kind, name, kube_uid(about->object), about->reason, message};
    uint64_t hash = FNV64_START;
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        hash = fnv64(hash, parts[i], strlen(parts[i]) + 1);
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");
    len = len < NAME_PART_MAX ? len : NAME_PART_MAX;
    while (len && strchr("-.", name[len - 1]))
        len--;
    return mem_printf("%.*s%s%" PRIx64, (int)len, name, len ? "." : "", hash);
}

json_t *event_once_new(const struct event_once *about, const char *message, int64_t now_us)
{
    const char *namespace = kube_namespace(about->object);
    struct buf text buf_auto = BUF_INIT;
    char now[TIMEFMT_MAX];
    utf8_append_mended(&text, message, strnlen(message, MESSAGE_MAX));
    timefmt_seconds(now, now_us / 1000000);
    mem_auto char *name = name_of(about, buf_str(&text));
    json_t *involved = json_pack("{ss ss ss* ss ss}", "apiVersion", about->api_version, "kind", about->kind,
                                 "namespace", *namespace ? namespace : NULL, "name", kube_name(about->object),
                                 "uid", kube_uid(about->object));
    return json_pack("{ss ss s{ss ss} so ss ss ss s{ss} ss ss ss si}", "apiVersion", "v1", "kind", "Event",
                     "metadata", "name", name, "namespace", *namespace ? namespace : "default",
                     "involvedObject", involved, "type", EVENT_WARNING, "reason", about->reason, "message",
                     buf_str(&text), "source", "component", about->component, "reportingComponent",
                     about->component, "firstTimestamp", now, "lastTimestamp", now, "count", 1);
}

int event_once_record(struct client *client, const struct event_once *about, const char *message,
                      struct err *err)
{
    json_auto_t *event = event_once_new(about, message, clock_wall_us()), *found = NULL;
    int rc = client_get(client, &kube_events, kube_namespace(event), kube_name(event), &found, err);
    if (rc == ERR_FORBIDDEN) /* an agent may not read the one that another node has recorded */
        return 0;
    if (rc == ERR_NOT_FOUND)
        rc = client_create(client, &kube_events, kube_namespace(event), event, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}
