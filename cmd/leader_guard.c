/* katena leader-guard WORDS: see component/guard.h. */
#include "commands.h"

#include "component/guard.h"

#include <unistd.h>

int cmd_leader_guard(int argc, char **argv)
{
    return argc == 2 ? guard_run(STDIN_FILENO, STDOUT_FILENO, argv[1]) : 2;
}
