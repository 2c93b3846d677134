/*
 * counter MIB [WITNESS]: a program with something to lose, for tests of moving pods.
 *
 * It has MIB of memory, half of which can be compressed, and counts. Each number goes to two files that stay
 * open, in its own layer and in a volume, and as a datagram to port 9000 of WITNESS. It answers each line at
 * port 8080 with "LIFE COUNT", where LIFE is drawn at its start. A new life goes on after the files' last
 * line.
 *
 * With each number it changes a page. It checks all pages before it answers, and aborts if one is out of
 * date.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define SOCKETS 32
#define PAGE ((size_t)4096)

static volatile sig_atomic_t ending;
static char *memory;
static size_t pages, changes;

static void end(int signal)
{
    ending = signal;
}

/* How often a page was changed, plus its number. */
static size_t *stamp(size_t page)
{
    return (size_t *)(memory + page * PAGE) + 1;
}

static void fill_memory(size_t size)
{
    memory = malloc(size + 1);
    for (size_t at = 0; at < size; at += PAGE)
        if (!memory || getrandom(memory + at, at & PAGE ? PAGE : 1, 0) < 0)
            abort();
    for (; pages < size / PAGE; pages++)
        *stamp(pages) = pages;
}

static void change_memory(void)
{
    if (pages)
        ++*stamp(changes++ % pages);
}

static void check_memory(void)
{
    for (size_t page = 0; page < pages; page++)
        if (*stamp(page) != page + changes / pages + (page < changes % pages))
            abort();
}

static int listen_at(int port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(fd, (const struct sockaddr *)&address, sizeof(address)) || listen(fd, SOCKETS))
        abort();
    return fd;
}

static void serve(struct pollfd fds[SOCKETS], const char *answer, int len)
{
    char line[64];
    if (poll(fds, SOCKETS, 50) <= 0)
        return;
    check_memory();
    for (struct pollfd *client = fds + 1; client < fds + SOCKETS; client++) {
        if (client->fd < 0) {
            client->fd = accept(fds->fd, NULL, NULL);
        } else if (client->revents && (read(client->fd, line, sizeof(line)) <= 0 ||
                                       send(client->fd, answer, len, MSG_NOSIGNAL) < 0)) {
            close(client->fd);
            client->fd = -1;
        }
    }
}

int main(int argc, char **argv)
{
    FILE *own = fopen("/tmp/counts", "a+"), *volume = fopen("/volume/counts", "a");
    struct sockaddr_in witness = {.sin_family = AF_INET, .sin_port = htons(9000)};
    struct pollfd fds[SOCKETS];
    unsigned life, count = 0;
    char line[64];
    if (argc < 2 || !own || !volume || getrandom(&life, sizeof(life), 0) < 0)
        abort();
    signal(SIGTERM, end);
    fill_memory(strtoul(argv[1], NULL, 10) << 20);
    while (fgets(line, sizeof(line), own))
        count++;
    for (int i = 0; i < SOCKETS; i++)
        fds[i] = (struct pollfd){.fd = i ? -1 : listen_at(8080), .events = POLLIN};
    int datagrams = socket(AF_INET, SOCK_DGRAM, 0);
    while (!ending) {
        int len = snprintf(line, sizeof(line), "%u %u\n", life, ++count);
        dprintf(fileno(own), "%u\n", count);
        dprintf(fileno(volume), "%u\n", count);
        if (argc > 2 && inet_aton(argv[2], &witness.sin_addr))
            sendto(datagrams, line, len, 0, (const struct sockaddr *)&witness, sizeof(witness));
        change_memory();
        serve(fds, line, len);
    }
    return 0;
}
