/* katena fencing-watchdog DATA-DIR: see kubelet/partition/fence_watchdog.h. */
#include "commands.h"

#include "kubelet/partition/fence_watchdog.h"

int cmd_fencing_watchdog(int argc, char **argv)
{
    if (argc != 2)
        return 2;
    fence_watchdog_run(argv[1]);
    return 0;
}
