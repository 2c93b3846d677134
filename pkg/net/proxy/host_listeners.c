/* See host_listeners.h. */
#include "proxy/host_listeners.h"

#include "base/mem.h"
#include "codec/json.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#define WORD_DIGITS 8

/* /proc shows an address as words of 32 bits in the host's order. */
static bool covers_loopback(const char *digits)
{
    static const char mapped[] = "0000000000000000FFFF0000";
    size_t len = strlen(digits);
    if (strspn(digits, "0") == len)
        return true;
    if (len != WORD_DIGITS && strncmp(digits, mapped, sizeof(mapped) - 1) != 0)
        return false;
    return ntohl((uint32_t)strtoul(digits + len - WORD_DIGITS, NULL, 16)) >> 24 == IN_LOOPBACKNET;
}

static void read_table(json_t *out, const char *protocol, const char *suffix)
{
    mem_auto char *path = mem_printf("/proc/thread-self/net/%s%s", protocol, suffix);
    FILE *file = fopen(path, "re");
    bool stream = !strcmp(protocol, "tcp");
    char line[256], address[33], port[5], state[3], key[16];
    while (file && fgets(line, sizeof(line), file)) {
        if (sscanf(line, "%*s %32[0-9A-F]:%4[0-9A-F] %*s %2s", address, port, state) != 3)
            continue;
        bool listens = strtol(state, NULL, 16) == (stream ? TCP_LISTEN : TCP_CLOSE);
        if (!listens && stream) /* listeners come first, and connections may be many */
            break;
        snprintf(key, sizeof(key), "%.3s . %u", protocol, (uint16_t)strtol(port, NULL, 16));
        if (listens && !json_bool_at(out, key))
            json_object_set_new(out, key, json_boolean(covers_loopback(address)));
    }
    if (file)
        fclose(file);
}

json_t *host_listeners(void)
{
    json_t *all = json_object();
    read_table(all, "tcp", "");
    read_table(all, "tcp", "6");
    read_table(all, "udp", "");
    read_table(all, "udp", "6");
    return all;
}
