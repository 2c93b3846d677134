/* katena libraries: the functions that are loaded late, each behind its library. The program's ELF headers do
 * not name them, and a package has to depend on them. */
#include "commands.h"

#include "base/deferred.h"

#include <stdio.h>

int cmd_libraries(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    for (const struct deferred_function *function = deferred_functions; function->name; function++)
        printf("%s %s\n", function->library, function->name);
    return 0;
}
