/* The confined processes that parse packets. Each has a socket as its standard input. */
#include "commands.h"

#include "dns/dns_server.h"
#include "dns/mdns.h"
#include "peer/peer.h"
#include "sleep/sleep.h"

#include <unistd.h>

int cmd_dns_server(int argc, char **argv)
{
    (void)argv;
    if (argc != 1)
        return 2;
    dns_server_run(STDIN_FILENO, true);
    _exit(0); /* exit handlers may need what the sandbox refuses */
}

int cmd_mdns_reply(int argc, char **argv)
{
    (void)argv;
    if (argc != 1)
        return 2;
    mdns_run_helper();
}

int cmd_beacon_parser(int argc, char **argv)
{
    (void)argv;
    if (argc != 1)
        return 2;
    peers_run_beacon_parser();
}

int cmd_packet_parser(int argc, char **argv)
{
    (void)argv;
    if (argc != 1)
        return 2;
    sleeper_run_packet_parser();
}
