/* katena dns-server: see dns/dns_server.h. The channel is its standard input. */
#include "commands.h"

#include "dns/dns_server.h"

#include <unistd.h>

int cmd_dns_server(int argc, char **argv)
{
    (void)argv;
    if (argc != 1)
        return 2;
    dns_server_run(STDIN_FILENO, true);
    _exit(0); /* exit handlers may need what the sandbox refuses */
}
