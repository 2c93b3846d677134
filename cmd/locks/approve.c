/* katena approve: adds signatures to a change that another key holder has begun. */
#include "commands.h"
#include "signing.h"

const struct help approve_help = {
    .name = "approve",
    .summary = "Add your signature to a change of a locked object",
    .description =
        "Verify and show a change that `katena apply`, `lock` or `unlock` has saved, and sign it. With the "
        "last signature, the change is submitted with your permissions.",
    .usage = HELP_LIST({"FILE --key KEY...", NULL}),
    .options = HELP_LIST(HELP_SIGNING_KEY, HELP_SIGNING_CHAIN, HELP_SIGNING_YES, HELP_JSON, HELP_CONNECTION),
    .notes = "If more signatures are needed, yours is added to the file, and the exit status is 3.",
};

static int run(struct signing *s, struct err *err)
{
    change_auto struct change change = {0}, current = {0};
    if (s->word_count != 1)
        return err_set(err, ERR_BAD_REQUEST, "specify one file: katena approve FILE --key KEY");
    if (change_load(&change, s->words[0], err))
        return err->code;
    current.target = json_incref(change.target);
    if (change_begin(&current, &s->remote, err))
        return err->code;
    if (memcmp(current.before.chain_id, change.before.chain_id, TX_ID_SIZE) != 0)
        return err_set(err, ERR_CONFLICT,
                       "the change is for another cluster, or from before a reset or restore");
    if (memcmp(current.authorization.base, change.authorization.base, HASH_SIZE) != 0)
        return err_set(err, ERR_CONFLICT, "the object or its lock has changed since this change was signed");
    if (change.authorization.action == LOCK_UNLOCK && signing_confirm_owners(s, current.before.object, err))
        return err->code;
    return signing_finish(s, &change, false, s->words[0], err);
}

int cmd_approve(int argc, char **argv)
{
    static const struct option options[] = {
        {"key", required_argument, NULL, OPT_KEY},
        {"chain", required_argument, NULL, OPT_CHAIN},
        {"yes", no_argument, NULL, 'y'},
        {0},
    };
    return signing_main(&(struct signing_command){&approve_help, "y", options, run}, argc, argv);
}
