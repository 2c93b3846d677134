/* What katena lock, unlock, apply and approve share: their options, the review of a change, and their output.
 */
#ifndef KATENA_CMD_LOCKS_SIGNING_H
#define KATENA_CMD_LOCKS_SIGNING_H

#include "change.h"
#include "subcommand.h"

/* clang-format off */
#define HELP_SIGNING_KEY {"--key KEY", "Sign with this key: its name or its file. May be repeated."}
#define HELP_SIGNING_CHAIN {"--chain ID", "Sign only for the cluster with this chain ID (see `katena chain status`)."}
#define HELP_SIGNING_YES {"-y, --yes", "Sign what is shown without asking."}
#define HELP_SIGNING_PENDING "If more signatures are needed, the change is saved in a file for `katena approve`, and " \
                             "the exit status is 3."
/* clang-format on */

enum { OPT_KEY = 256, OPT_TO, OPT_CHAIN, OPT_THRESHOLD, OPT_RECOVERY, OPT_LIST, OPT_DELETE, OPT_RECOVER };

struct signing_words {
    const char *items[LOCK_KEYS_MAX];
    size_t count;
};

struct signing {
    struct remote_options connection;
    struct remote remote;
    struct signing_words keys, to, files;
    const char *namespace, *chain, *threshold, *recovery; /* NULL: not given */
    bool yes, list, deletes, recover;
    int word_count;
    char **words;
    json_t *results;
    bool pending;
};

struct signing_command {
    const struct help *help;
    const char *letters;
    const struct option *options;
    int (*run)(struct signing *s, struct err *err);
};

/* Returns the exit status. */
int signing_main(const struct signing_command *command, int argc, char **argv);

/* Fails if --chain names another cluster. */
int signing_check_chain(const struct signing *s, const struct change *change, struct err *err);

/* Asks before an object with owners is unlocked: anybody may have added one, to have it garbage collected. */
int signing_confirm_owners(const struct signing *s, const json_t *object, struct err *err);

/* Shows the change, and signs it. Then submits it, or saves it in path (NULL: a new file). expected: it is
 * exactly what the user asked for, so it needs no confirmation. */
int signing_finish(struct signing *s, struct change *change, bool expected, const char *path,
                   struct err *err);

/* Reports a result. details (may be NULL) is taken, and gives -o json further members. */
void signing_report(struct signing *s, const json_t *target, const char *result, json_t *details);

#endif
