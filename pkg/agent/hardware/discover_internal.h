/* What the sources of labels share. Paths are relative to the host's root. */
#ifndef KATENA_HARDWARE_DISCOVER_INTERNAL_H
#define KATENA_HARDWARE_DISCOVER_INTERNAL_H

#include "hardware/discover.h"

#include <glob.h>
#include <stdbool.h>

#define SYSFS_CPU "/sys/devices/system/cpu"

struct hardware_scan {
    const struct hardware_host *host;
    json_t *labels;
    bool *failed;
};

/* After a file could not be opened: fails the scan if errno does not tell whether the file exists. */
void hardware_note_errno(const struct hardware_scan *scan);

/* Adds a label, unless its name or value is invalid. */
void hardware_put(const struct hardware_scan *scan, const char *value, const char *name_format, ...)
    __attribute__((format(printf, 3, 4)));
void hardware_put_number(const struct hardware_scan *scan, uint32_t value, const char *name);
void hardware_put_if(const struct hardware_scan *scan, bool present, const char *name);

/* Replaces each character that a label cannot have with an underscore. */
void hardware_sanitize(char *text);

/* The first line of a file; empty if there is none. */
struct hardware_line {
    char text[128];
};
struct hardware_line hardware_read(const struct hardware_scan *scan, const char *dir, const char *file);

/* The paths that match a pattern. */
#define hardware_paths_auto __attribute__((cleanup(globfree)))
glob_t hardware_find(const struct hardware_scan *scan, const char *pattern);
size_t hardware_count(const struct hardware_scan *scan, const char *pattern);
/* Whether the first line of any such file matches a pattern of fnmatch. */
bool hardware_any(const struct hardware_scan *scan, const char *pattern, const char *line_pattern);

void hardware_scan_amd64(const struct hardware_scan *scan);
void hardware_scan_arm64(const struct hardware_scan *scan);
void hardware_scan_devices(const struct hardware_scan *scan);
void hardware_scan_system(const struct hardware_scan *scan);

#endif
