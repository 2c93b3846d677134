/* See listener.h. /proc gives the inode of a socket, and the process that has it open. */
#include "base/listener.h"

#include "base/child.h"
#include "base/file.h"
#include "base/mem.h"

#include <glob.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <unistd.h>

#define BACKLOG 1024
#define LINK_MAX_LEN 48

int listener_open(int *out, const char *address, int port, struct err *err)
{
    char service[16];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV | AI_PASSIVE};
    struct addrinfo *info = NULL;
    *out = -1;
    snprintf(service, sizeof(service), "%d", port);
    if (getaddrinfo(address, service, &hints, &info) != 0)
        return err_set(err, ERR_BAD_REQUEST, "bind address \"%s\" is not an IP address", address);
    int code = 0;
    const int one = 1, zero = 0;
    int fd = socket(info->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && info->ai_family == AF_INET6) /* "::" is both families, whatever the host's default */
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &zero, sizeof(zero));
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)) != 0 ||
        bind(fd, info->ai_addr, info->ai_addrlen) != 0 || listen(fd, BACKLOG) != 0) {
        code = err_set_errno(err, "listen on %s port %d", address, port);
        if (fd >= 0)
            close(fd);
        fd = -1;
    }
    freeaddrinfo(info);
    *out = fd;
    return code;
}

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

/* Users know a node by its first process, and the ports belong to a child of that. */
static long main_process(long pid)
{
    static const char child[] = " (" CHILD_CONTROL_PLANE ") ";
    mem_auto char *path = mem_printf("/proc/%ld/stat", pid);
    buf_auto struct buf stat = BUF_INIT;
    const char *name = file_read(&stat, path, NULL) ? NULL : strstr(buf_str(&stat), child);
    return name ? strtol(name + strlen(child) + 1, NULL, 10) : pid; /* behind the state */
}

char *listener_of(int port)
{
    char link[LINK_MAX_LEN];
    if (!find_socket(link, "/proc/net/tcp", port) && !find_socket(link, "/proc/net/tcp6", port))
        return NULL;
    long pid = main_process(find_process(link));
    mem_auto char *path = mem_printf("/proc/%ld/comm", pid);
    buf_auto struct buf name = BUF_INIT;
    if (file_read(&name, path, NULL))
        return mem_strdup("another process");
    return mem_printf("%.*s (process %ld)", (int)strcspn(buf_str(&name), "\n"), buf_str(&name), pid);
}
