/* See drbd_status.h. A line is "exists OBJECT name:RESOURCE KEY:VALUE...". */
#include "mirror/drbd_status.h"

#include "base/mem.h"

#include <stdlib.h>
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

/* key: with the space before it and the colon after it. The numbers are in KiB. */
static uint64_t bytes_of(const char *line, const char *key)
{
    const char *at = strstr(line, key);
    return at ? strtoull(at + strlen(key), NULL, 10) << 10 : 0;
}

static bool is_verifying(const char *line)
{
    return has(line, "replication:VerifyS") || has(line, "replication:VerifyT");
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
        out->size = bytes_of(line, " size:");
        out->read = bytes_of(line, " read:");
        out->disk_is_busy = strstr(line, " lower-pending:") && !has(line, "lower-pending:0");
    } else if (has(line, "connection")) {
        out->link = has(line, "connection:StandAlone")  ? DRBD_STANDALONE
                    : has(line, "connection:Connected") ? DRBD_CONNECTED
                                                        : DRBD_CONNECTING;
        out->peer_primary = has(line, "role:Primary");
    } else if (has(line, "peer-device")) {
        out->peer_disk = disk_of(line, "peer-disk");
        out->verifying = is_verifying(line);
        out->replicated =
            (has(line, "replication:Established") || out->verifying) && has(line, "peer-disk:UpToDate");
        out->differs = out->replicated && bytes_of(line, " out-of-sync:") > 0;
    }
}

struct drbd_status drbd_status_parse(const char *text, const char *resource)
{
    struct drbd_status status = {0};
    mem_auto char *lines = mem_strdup(text);
    for (char *rest = lines, *line; (line = strsep(&rest, "\n"));) {
        status.host_is_verifying |= is_verifying(line);
        if (has_value(line, "name", resource))
            parse_line(&status, line);
    }
    if (status.link != DRBD_CONNECTED) {
        status.peer_disk = DRBD_NO_DISK;
        status.peer_primary = status.replicated = status.differs = false;
    }
    return status;
}
