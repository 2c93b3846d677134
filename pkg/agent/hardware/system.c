/* The labels of the kernel and the operating system. */
#include "hardware/discover_internal.h"

#include "base/mem.h"

#include <fnmatch.h>
#include <string.h>
#include <zlib.h>

typedef void line_fn(const struct hardware_scan *scan, char *line);

/* The file may be compressed. False: it cannot be opened. */
static bool each_line(const struct hardware_scan *scan, const char *path, line_fn *fn)
{
    char line[512];
    mem_auto char *absolute = mem_printf("%s%s", scan->host->root, path);
    gzFile file = gzopen(absolute, "re");
    if (!file) {
        hardware_note_errno(scan);
        return false;
    }
    while (gzgets(file, line, sizeof(line)))
        fn(scan, line);
    gzclose(file);
    return true;
}

static char *trim(char *text, const char *characters)
{
    for (size_t len = strlen(text); len && strchr(characters, text[len - 1]);)
        text[--len] = '\0';
    return text + strspn(text, characters);
}

static void scan_kernel_version(const struct hardware_scan *scan, struct hardware_line release)
{
    static const char *const parts[] = {"major", "minor", "revision"};
    hardware_sanitize(release.text);
    char *rest = trim(release.text, "-_.");
    if (*rest)
        hardware_put(scan, rest, "kernel-version.full");
    rest[strcspn(rest, "-")] = '\0';
    if (fnmatch("+([0-9])?(.+([0-9]))?(.+([0-9]))", rest, FNM_EXTMATCH) != 0)
        return;
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        hardware_put(scan, strsep(&rest, ".") ?: "", "kernel-version.%s", parts[i]);
}

static void take_kernel_option(const struct hardware_scan *scan, char *line)
{
    static const char *const options[] = {"CONFIG_NO_HZ", "CONFIG_NO_HZ_FULL", "CONFIG_NO_HZ_IDLE",
                                          "CONFIG_PREEMPT"};
    const char *name = strsep(&line, "=");
    for (size_t i = 0; line && *line == 'y' && i < sizeof(options) / sizeof(*options); i++)
        if (!strcmp(name, options[i]))
            hardware_put(scan, "true", "kernel-config.%s", name + strlen("CONFIG_"));
}

static void scan_kernel_config(const struct hardware_scan *scan, const char *release)
{
    /* The parts of a path before and after the release. */
    static const char *const paths[][2] = {
        {"/boot/config-", ""},
        {"/usr/lib/modules/", "/config"},
        {"/usr/lib/kernel/config-", ""},
        {"/usr/lib/ostree-boot/config-", ""},
        {"/lib/modules/", "/build/.config"},
    };
    bool found = each_line(scan, "/proc/config.gz", take_kernel_option);
    for (size_t i = 0; !found && i < sizeof(paths) / sizeof(*paths); i++) {
        mem_auto char *path = mem_printf("%s%s%s", paths[i][0], release, paths[i][1]);
        found = each_line(scan, path, take_kernel_option);
    }
}

static void take_os_release(const struct hardware_scan *scan, char *line)
{
    static const char *const parts[] = {"major", "minor"};
    const char *name = strsep(&line, "=");
    bool is_version = !strcmp(name, "VERSION_ID");
    if (!line || (!is_version && strcmp(name, "ID") != 0))
        return;
    char *rest = trim(line, "\"'\n");
    hardware_put(scan, rest, "system-os_release.%s", name);
    for (size_t i = 0; is_version && rest && i < sizeof(parts) / sizeof(*parts); i++) {
        const char *number = strsep(&rest, ".");
        if (!*number || number[strspn(number, "0123456789")])
            return;
        hardware_put(scan, number, "system-os_release.VERSION_ID.%s", parts[i]);
    }
}

/* Each line after the heading begins with a path. */
static void take_swap_area(const struct hardware_scan *scan, char *line)
{
    hardware_put_if(scan, *trim(line, " ") == '/', "memory-swap");
}

void hardware_scan_system(const struct hardware_scan *scan)
{
    struct hardware_line release = hardware_read(scan, "/proc/sys/kernel", "osrelease");
    scan_kernel_version(scan, release);
    scan_kernel_config(scan, release.text);
    hardware_put_if(scan, hardware_any(scan, "/sys/fs/selinux/enforce", "1"), "kernel-selinux.enabled");
    each_line(scan, "/etc/os-release", take_os_release);
    each_line(scan, "/proc/swaps", take_swap_area);
}
