/* Derives a node's name from its host, and addresses from its networks. */
#include "node/node_internal.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

void node_default_name(char out[NODE_NAME_MAX])
{
    char host[NODE_NAME_MAX] = "";
    gethostname(host, sizeof(host) - 1);
    size_t n = 0;
    for (const char *p = host; *p; p++) {
        char c = (char)tolower((unsigned char)*p);
        bool inner = n > 0 && (c == '-' || c == '.');
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || inner)
            out[n++] = c;
    }
    while (n && (out[n - 1] == '-' || out[n - 1] == '.'))
        n--;
    out[n] = '\0';
    if (!n)
        snprintf(out, NODE_NAME_MAX, "node");
}

bool node_service_address(char out[NODE_ADDRESS_MAX], const char *cidr, uint32_t number)
{
    struct ip_pair networks;
    if (!ip_pair_parse_networks(&networks, cidr))
        return false;
    int bits = ip_family_bits(networks.items[0].family);
    const struct ip address = ip_part(&networks.items[0], bits, number);
    return number < ip_part_count(&networks.items[0], bits) - 1 && ip_print(out, &address);
}
