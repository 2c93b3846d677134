/* TCP ports for servers that a test starts later, or stops and starts again. */
#ifndef KATENA_TEST_RESERVED_PORT_H
#define KATENA_TEST_RESERVED_PORT_H

#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>

/* A port of 127.0.0.1 that the kernel assigns to nobody else until the process ends, since a socket stays
 * bound to it. That socket does not listen, so a server with SO_REUSEADDR can. */
static inline int reserve_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
        bind(fd, (struct sockaddr *)&address, len) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &len) != 0)
        abort();
    return ntohs(address.sin_port);
}

#endif
