/* Commands that ask a node: the options that all of them take, and those of which each does one of several
 * things, such as `katena node list`. */
#ifndef KATENA_CMD_SUBCOMMAND_H
#define KATENA_CMD_SUBCOMMAND_H

#include "help.h"
#include "remote.h"

#include <getopt.h>

struct command_options {
    const struct help *help;
    const char *letters;        /* of its own options, as getopt has them */
    const struct option *table; /* of its own, at most eight, with an empty one at the end */
    /* Takes one of its own, whose value is optarg. Returns -1 to go on, else the exit status. */
    int (*take)(void *arguments, int option);
};

/* Reads these and --data-dir, --kubeconfig, --help and, unless it is one of its own, -o json; optind is then
 * where the words begin. Returns -1 to go on, else the exit status. */
int command_options_read(const struct command_options *options, struct remote_options *remote,
                         void *arguments, int argc, char **argv);

struct subcommand {
    const char *name; /* one word, or two: "trash list" */
    /* arguments are the command's own; word is what stands behind the name, NULL: nothing. */
    int (*run)(struct remote *remote, const void *arguments, const char *word, struct err *err);
};

struct subcommands {
    struct command_options options;
    int words_max;              /* behind the name */
    struct subcommand list[12]; /* with an empty one at the end */
};

/* Reads the command line, runs the one that it names, and says what went wrong. remote is part of arguments.
 * Returns the exit status. */
int subcommand_run(const struct subcommands *all, struct remote_options *remote, void *arguments, int argc,
                   char **argv);

#endif
