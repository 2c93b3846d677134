/* See listener.h. /proc gives the inode of a socket, and the process that has it open. */
#include "base/listener.h"

#include "base/file.h"
#include "base/mem.h"

#include <glob.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#define LINK_MAX_LEN 48

/* What the socket's links in /proc/PID/fd say. */
static bool find_socket(char link[LINK_MAX_LEN], const char *table, int port)
{
    FILE *file = fopen(table, "re");
    char line[256], own_port[8], state[4], inode[24];
    bool found = false;
    while (file && !found && fgets(line, sizeof(line), file))
        found = sscanf(line, "%*s %*[0-9A-F]:%7s %*s %3s %*s %*s %*s %*s %*s %23s", own_port, state, inode) ==
                    3 &&
                strtol(own_port, NULL, 16) == port && strtol(state, NULL, 16) == TCP_LISTEN;
    if (file)
        fclose(file);
    if (found)
        snprintf(link, LINK_MAX_LEN, "socket:[%s]", inode);
    return found;
}

static long find_process(const char *link)
{
    glob_t all = {0};
    long pid = 0;
    glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &all);
    for (size_t i = 0; i < all.gl_pathc && !pid; i++) {
        char target[LINK_MAX_LEN] = "";
        if (readlink(all.gl_pathv[i], target, sizeof(target) - 1) > 0 && !strcmp(target, link))
            pid = strtol(all.gl_pathv[i] + strlen("/proc/"), NULL, 10);
    }
    globfree(&all);
    return pid;
}

char *listener_of(int port)
{
    char link[LINK_MAX_LEN];
    if (!find_socket(link, "/proc/net/tcp", port) && !find_socket(link, "/proc/net/tcp6", port))
        return NULL;
    long pid = find_process(link);
    mem_auto char *path = mem_printf("/proc/%ld/comm", pid);
    buf_auto struct buf name = BUF_INIT;
    if (file_read(&name, path, NULL))
        return mem_strdup("another process");
    return mem_printf("%.*s (process %ld)", (int)strcspn(buf_str(&name), "\n"), buf_str(&name), pid);
}
