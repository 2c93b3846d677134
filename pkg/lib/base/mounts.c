/* See mounts.h; the kernel's list is described in proc_pid_mountinfo(5). */
#include "base/mounts.h"

#include "base/file.h"
#include "base/mem.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#define POINT_FIELD 4 /* behind this many others */

static bool is_octal(const char *p)
{
    return p[0] == '\\' && p[1] >= '0' && p[1] <= '3' && p[2] >= '0' && p[2] <= '7' && p[3] >= '0' &&
           p[3] <= '7';
}

/* The kernel writes space, tab, newline and backslash as a backslash and three octal digits. */
static void unescape(char *text)
{
    char *out = text;
    for (const char *p = text; *p; out++) {
        bool octal = is_octal(p);
        *out = octal ? (char)((p[1] - '0') << 6 | (p[2] - '0') << 3 | (p[3] - '0')) : *p;
        p += octal ? 4 : 1;
    }
    *out = '\0';
}

/* Where a line of the list says that something is mounted; NULL: it is no such line. */
static char *point_of(char *line)
{
    char *rest = NULL, *field = strtok_r(line, " \n", &rest);
    for (int i = 0; field && i < POINT_FIELD; i++)
        field = strtok_r(NULL, " \n", &rest);
    if (field)
        unescape(field);
    return field;
}

void mounts_detach_below(const char *dir)
{
    mounts_detach_chosen(dir, NULL);
}

void mounts_detach_chosen(const char *dir, bool (*chosen)(const char *point, const char *relative))
{
    FILE *list = fopen("/proc/self/mountinfo", "re");
    size_t prefix = strlen(dir), count = 0, cap = 0;
    char **points = NULL;
    mem_auto char *line = NULL;
    while (list && getline(&line, &cap, list) >= 0) {
        const char *point = point_of(line);
        if (!point || strncmp(point, dir, prefix) != 0 || point[prefix] != '/' ||
            (chosen && !chosen(point, point + prefix + 1)))
            continue;
        points = mem_reallocarray(points, count + 1, sizeof(*points));
        points[count++] = mem_strdup(point);
    }
    if (list)
        fclose(list);
    while (count > 0) {
        umount2(points[--count], MNT_DETACH | UMOUNT_NOFOLLOW);
        free(points[count]);
    }
    free(points);
}

void mounts_detach_binds(const char *root, bool (*chosen)(const char *point))
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, "/proc/self/mountinfo", NULL) || !strstr(buf_str(&text), root))
        return;
    for (char *rest = (char *)text.data, *line; (line = strsep(&rest, "\n")) && *line;) {
        const char *field = line;
        for (int i = 0; field && i < POINT_FIELD - 1; i++)
            field = strchr(field + 1, ' ');
        const char *point = field && !strncmp(field + 1, root, strlen(root)) ? point_of(line) : NULL;
        if (point && chosen(point))
            umount2(point, MNT_DETACH | UMOUNT_NOFOLLOW);
    }
}

/* The length of the point of the mount that path lies in. */
static size_t find_holder(const char *path, bool *shared)
{
    FILE *list = fopen("/proc/self/mountinfo", "re");
    size_t longest = 0, cap = 0;
    mem_auto char *line = NULL;
    *shared = false;
    while (list && getline(&line, &cap, list) >= 0) {
        bool in_group = strstr(line, " shared:");
        const char *point = point_of(line);
        size_t len = point ? strlen(point) : 0;
        if (!len || len < longest || strncmp(point, path, len) != 0 ||
            (len > 1 && path[len] && path[len] != '/'))
            continue;
        longest = len;
        *shared = in_group;
    }
    if (list)
        fclose(list);
    return longest;
}

bool mounts_has(const char *path)
{
    const char *last = strrchr(path, '/');
    mem_auto char *parent = mem_strndup(path, last ? (size_t)(last - path) : 0),
                  *real = realpath(parent, NULL);
    mem_auto char *point = real && last ? mem_printf("%s%s", real, last) : mem_strdup(path);
    bool shared;
    return find_holder(point, &shared) == strlen(point);
}

bool mounts_share(const char *dir)
{
    mem_auto char *real = realpath(dir, NULL);
    bool shared;
    if (!real)
        return false;
    bool own = find_holder(real, &shared) == strlen(real);
    return shared || ((own || mount(real, real, NULL, MS_BIND | MS_REC, NULL) == 0) &&
                      mount(NULL, real, NULL, MS_SHARED | MS_REC, NULL) == 0);
}

bool mounts_tmpfs(const char *path, unsigned long flags, const char *options)
{
    mem_auto char *unswapped = mem_printf("%s%snoswap", options, *options ? "," : "");
    return mount("tmpfs", path, "tmpfs", flags, unswapped) == 0 ||
           (errno == EINVAL && mount("tmpfs", path, "tmpfs", flags, options) == 0);
}
