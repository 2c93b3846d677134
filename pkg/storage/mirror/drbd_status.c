/* See drbd_status.h. A line is "exists OBJECT name:RESOURCE KEY:VALUE...". */
#include "mirror/drbd_status.h"

#include "base/mem.h"

#include <string.h>

static bool has(const char *line, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = line; (at = strstr(at, word)); at += len)
        if (at > line && at[-1] == ' ' && (!at[len] || at[len] == ' '))
            return true;
    return false;
}

static bool has_value(const char *line, const char *key, const char *value)
{
    mem_auto char *word = mem_printf("%s:%s", key, value);
    return has(line, word);
}

/* A state that is not listed is transient, and its data must not be relied on. */
static enum drbd_disk disk_of(const char *line, const char *key)
{
    if (has_value(line, key, "UpToDate"))
        return DRBD_UP_TO_DATE;
    if (has_value(line, key, "Consistent"))
        return DRBD_CONSISTENT;
    if (has_value(line, key, "Diskless") || has_value(line, key, "Failed"))
        return DRBD_DISKLESS;
    if (has_value(line, key, "Outdated"))
        return DRBD_OUTDATED;
    return has_value(line, key, "DUnknown") ? DRBD_NO_DISK : DRBD_INCONSISTENT;
}

static void parse_line(struct drbd_status *out, const char *line)
{
    if (has(line, "resource")) {
        out->disk = DRBD_DISKLESS;
        out->primary = has(line, "role:Primary");
        out->suspended = !has(line, "suspended:no");
    } else if (has(line, "device")) {
        out->disk = disk_of(line, "disk");
    } else if (has(line, "connection")) {
        out->link = has(line, "connection:StandAlone")  ? DRBD_STANDALONE
                    : has(line, "connection:Connected") ? DRBD_CONNECTED
                                                        : DRBD_CONNECTING;
        out->peer_primary = has(line, "role:Primary");
    } else if (has(line, "peer-device")) {
        out->peer_disk = disk_of(line, "peer-disk");
        out->replicated = has(line, "replication:Established") && has(line, "peer-disk:UpToDate");
    }
}

struct drbd_status drbd_status_parse(const char *text, const char *resource)
{
    struct drbd_status status = {0};
    mem_auto char *lines = mem_strdup(text);
    for (char *rest = lines, *line; (line = strsep(&rest, "\n"));)
        if (has_value(line, "name", resource))
            parse_line(&status, line);
    if (status.link != DRBD_CONNECTED) {
        status.peer_disk = DRBD_NO_DISK;
        status.peer_primary = status.replicated = false;
    }
    return status;
}
