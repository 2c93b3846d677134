/* katena leader-guard TEXT: see leader_election/guard.h. */
#include "commands.h"

#include "leader_election/guard.h"
#include "leader_election/lease_release.h"

#include <unistd.h>

int cmd_leader_guard(int argc, char **argv)
{
    buf_auto struct buf release = BUF_INIT;
    int status = argc == 2 ? guard_run(STDIN_FILENO, STDOUT_FILENO, argv[1], &release) : 2;
    if (release.len)
        lease_release_send(&release);
    return status;
}
