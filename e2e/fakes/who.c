/*
 * who MILLISECONDS: a server for the tests of scale to zero, which takes that long to start.
 *
 * It answers HTTP with keep-alive at TCP port 8080, and datagrams at UDP port 8081, with "CLIENT LIFE": the
 * client's address, and a number that is drawn at its start.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#define SOCKETS 256
#define TEXT_MAX 2048

static unsigned life;

static void end(int number)
{
    (void)number;
    _exit(0);
}

static int open_port(int type, uint16_t port)
{
    const struct sockaddr_in6 address = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) ||
        (type == SOCK_STREAM && listen(fd, SOCKETS)))
        abort();
    return fd;
}

static int describe(char out[TEXT_MAX], const struct sockaddr_in6 *client)
{
    char address[INET6_ADDRSTRLEN];
    inet_ntop(AF_INET6, &client->sin6_addr, address, sizeof(address));
    return snprintf(out, TEXT_MAX, "%s %u\n", address + (strchr(address, '.') ? strlen("::ffff:") : 0), life);
}

static void answer_datagram(int fd)
{
    struct sockaddr_in6 client;
    char text[TEXT_MAX];
    if (recvfrom(fd, text, sizeof(text), 0, (struct sockaddr *)&client, &(socklen_t){sizeof(client)}) > 0)
        sendto(fd, text, describe(text, &client), 0, (struct sockaddr *)&client, sizeof(client));
}

static void answer_request(int *fd)
{
    struct sockaddr_in6 client;
    char text[TEXT_MAX];
    if (read(*fd, text, sizeof(text)) <= 0 ||
        getpeername(*fd, (struct sockaddr *)&client, &(socklen_t){sizeof(client)})) {
        close(*fd);
        *fd = -1;
        return;
    }
    int len = describe(text, &client);
    dprintf(*fd, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len, text);
}

int main(int argc, char **argv)
{
    struct pollfd fds[SOCKETS];
    if (argc != 2 || getrandom(&life, sizeof(life), 0) < 0)
        abort();
    signal(SIGTERM, end);
    signal(SIGPIPE, SIG_IGN);
    poll(NULL, 0, (int)strtol(argv[1], NULL, 10));
    for (int i = 0; i < SOCKETS; i++)
        fds[i] = (struct pollfd){.fd = -1, .events = POLLIN};
    fds[0].fd = open_port(SOCK_STREAM, 8080);
    fds[1].fd = open_port(SOCK_DGRAM, 8081);
    for (;;) {
        if (poll(fds, SOCKETS, -1) <= 0)
            continue;
        answer_datagram(fds[1].fd);
        for (struct pollfd *client = fds + 2; client < fds + SOCKETS; client++) {
            if (client->fd < 0)
                client->fd = accept(fds[0].fd, NULL, NULL);
            else if (client->revents)
                answer_request(&client->fd);
        }
    }
}
