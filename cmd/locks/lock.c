/* katena lock and unlock. */
#include "commands.h"
#include "key_file.h"
#include "signing.h"
#include "void.h"

#include "base/mem.h"
#include "codec/json.h"

#define RECOVERY_KEY "recovery"
#define CHOOSE_RECOVERY "choose --recovery KEY, --recovery admin or --recovery none"
#define NO_WAY_OUT "one lost key would lock the object forever: " CHOOSE_RECOVERY

const struct help lock_help = {
    .name = "lock",
    .summary = "Lock an object to signing keys",
    .description =
        "Lock an object, so that changing or deleting it needs signatures in addition to RBAC. Every node "
        "enforces this, also against administrators and other nodes. The command waits until the lock is "
        "final.",
    .usage = HELP_LIST(
        {"KIND/NAME --key KEY...", "Lock the object. If it is locked, sign a change of its lock."},
        {"KIND/NAME", "Show its lock."}, {"--list", "List the locked objects of all namespaces, or of one."}),
    .options = HELP_LIST(
        {"--key KEY", "A key of the new lock: its name, its file or its DID. For a locked object: a key to "
                      "sign with. May be repeated."},
        {"--threshold M", "Number of keys that have to sign a change (default 1)."},
        {"--recovery KEY",
         "Who can unlock the object if keys are lost: a key, \"admin\" for all who may lock it, or \"none\". "
         "The default is your key \"" RECOVERY_KEY
         "\" for a lock with one key, and \"none\" for a lock with spare keys."},
        {"--to KEY", "Replace the keys of a locked object with these. May be repeated."},
        {"--list", "List locked objects."}, HELP_NAMESPACE("object"), HELP_SIGNING_CHAIN, HELP_SIGNING_YES,
        HELP_JSON, HELP_CONNECTION),
    .notes = HELP_SIGNING_PENDING,
};

const struct help unlock_help = {
    .name = "unlock",
    .summary = "Unlock or delete a locked object",
    .description = "Remove the lock of an object, with the signatures of its keys or of its recovery key.",
    .usage = HELP_LIST({"KIND/NAME --key KEY...", NULL}, {"KIND/NAME --recover", NULL}),
    .options =
        HELP_LIST(HELP_SIGNING_KEY, {"--delete", "Delete the object in the same step."},
                  {"--recover", "Use no key, for an object that was locked with --recovery admin. After "
                                "`katena node remove --compromised`, this also voids a lock that the thief "
                                "may have made: run it as root on every server."},
                  HELP_NAMESPACE("object"), HELP_SIGNING_CHAIN, HELP_SIGNING_YES, HELP_JSON, HELP_CONNECTION),
    .notes = HELP_SIGNING_PENDING,
};

/* ---- the policy ---- */

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, TX_KEY_SIZE);
}

static int read_keys(struct lock_policy *policy, const struct signing_words *words, struct err *err)
{
    memset(policy->keys, 0, sizeof(policy->keys));
    policy->key_count = (uint8_t)words->count;
    for (size_t i = 0; i < words->count; i++)
        if (key_file_public(policy->keys[i], words->items[i], err))
            return err->code;
    qsort(policy->keys, words->count, TX_KEY_SIZE, compare_keys);
    for (size_t i = 1; i < words->count; i++)
        if (!compare_keys(policy->keys[i - 1], policy->keys[i]))
            return err_set(err, ERR_BAD_REQUEST, "%s is given twice", did_of(policy->keys[i]).text);
    return 0;
}

static int read_threshold(struct lock_policy *policy, const char *text, struct err *err)
{
    char *end = NULL;
    long threshold = text ? strtol(text, &end, 10) : policy->threshold ?: 1;
    if ((end && *end) || threshold < 1 || threshold > policy->key_count)
        return err_set(err, ERR_BAD_REQUEST, "--threshold must be between 1 and the number of keys, %u",
                       policy->key_count);
    policy->threshold = (uint8_t)threshold;
    return 0;
}

static int read_recovery(struct lock_policy *policy, const char *word, struct err *err)
{
    memset(policy->recovery_key, 0, TX_KEY_SIZE);
    policy->recovery = !strcmp(word, "none")    ? LOCK_RECOVERY_NONE
                       : !strcmp(word, "admin") ? LOCK_RECOVERY_ADMIN
                                                : LOCK_RECOVERY_KEY;
    if (policy->recovery != LOCK_RECOVERY_KEY)
        return 0;
    if (key_file_public(policy->recovery_key, word, err))
        return err_wrap(err, "--recovery");
    if (lock_may_sign(policy, LOCK_CHANGE, policy->recovery_key))
        return err_set(err, ERR_BAD_REQUEST, "--recovery must not be one of the lock's keys");
    return 0;
}

/* A recovery key overrides all others, so it is never added unasked to a lock with other people's keys. */
static int default_recovery(const struct signing *s, struct lock_policy *policy, struct err *err)
{
    user_key_auto struct user_key key = {0};
    mem_auto char *path = key_file_path(RECOVERY_KEY);
    if (policy->threshold < policy->key_count)
        return 0;
    if (policy->key_count > 1 || did_parse(key.public_key, s->keys.items[0]))
        return err_set(err, ERR_BAD_REQUEST, NO_WAY_OUT);
    int rc = key_file_create(&key, RECOVERY_KEY, err);
    if (rc && rc != ERR_EXISTS)
        return err_wrap(err, "--recovery");
    fprintf(stderr, "If your key is lost, %s can unlock the object. Keep a copy of it in another place.\n",
            path);
    return read_recovery(policy, RECOVERY_KEY, err);
}

/* The recovery that was chosen for other keys may not suit the new ones. */
static int keep_recovery(const struct lock_policy *policy, const struct lock_policy *old, struct err *err)
{
    if (!memcmp(policy, old, sizeof(*policy)))
        return 0;
    if (policy->recovery == LOCK_RECOVERY_KEY)
        return err_set(err, ERR_BAD_REQUEST, "%s alone could still unlock the object: " CHOOSE_RECOVERY,
                       did_of(policy->recovery_key).text);
    if (policy->recovery == LOCK_RECOVERY_NONE && policy->threshold == policy->key_count)
        return err_set(err, ERR_BAD_REQUEST, NO_WAY_OUT);
    return 0;
}

/* ---- lock ---- */

static int create_lock(struct signing *s, struct change *change, struct err *err)
{
    struct lock_policy *policy = &change->authorization.policy;
    change_auto struct change result = {.target = json_incref(change->target)};
    change->authorization.action = LOCK_CREATE;
    if (s->to.count)
        return err_set(err, ERR_BAD_REQUEST,
                       "--to: the object is not locked; name the keys of a new lock with --key");
    if (read_keys(policy, &s->keys, err))
        return err_wrap(err, "--key");
    if (signing_check_chain(s, change, err) || read_threshold(policy, s->threshold, err) ||
        (s->recovery ? read_recovery(policy, s->recovery, err) : default_recovery(s, policy, err)))
        return err->code;
    int rc = change_submit(change, &s->remote, err);
    if (rc == ERR_TIMEOUT)
        return err_wrap(err, "the lock does not bind other nodes yet");
    if (rc || change_begin(&result, &s->remote, err))
        return err->code;
    if (memcmp(policy, &result.before.lock.policy, sizeof(*policy)) != 0)
        return err_set(err, ERR_CONFLICT, "the object does not have the requested lock");
    if (!lock_same_protected(change->before.object, result.before.object))
        fputs("Warning: the object changed while it was being locked. Check its content.\n", stderr);
    signing_report(s, change->target, "locked", lock_policy_json(policy));
    return 0;
}

static int change_lock(struct signing *s, struct change *change, struct err *err)
{
    struct lock_policy *policy = &change->authorization.policy;
    if (s->to.count && read_keys(policy, &s->to, err))
        return err_wrap(err, "--to");
    if (read_threshold(policy, s->threshold, err) ||
        (s->recovery ? read_recovery(policy, s->recovery, err)
                     : keep_recovery(policy, &change->before.lock.policy, err)) ||
        change_propose(change, &s->remote, err))
        return err->code;
    return signing_finish(s, change, lock_same_protected(change->before.object, change->after.object), NULL,
                          err);
}

static int list_locks(struct signing *s, struct err *err)
{
    buf_auto struct buf url = BUF_INIT;
    json_auto_t *list = NULL;
    json_t *item;
    size_t i;
    if (s->word_count || s->keys.count)
        return err_set(err, ERR_BAD_REQUEST, "--list takes no object and no key");
    buf_puts(&url, "/katena/v1/locks");
    if (s->namespace)
        https_url_add(&url, "namespace", s->namespace);
    if (remote_ask(&s->remote, "GET", url.data, NULL, TARGET_TIMEOUT_S, &list, err))
        return err->code;
    json_array_foreach(json_at(list, "items"), i, item) signing_report(s, item, "locked", json_incref(item));
    if (!i)
        fputs("None of the objects that you may list is locked.\n", stderr);
    return 0;
}

static int read_object(struct signing *s, struct change *change, struct err *err)
{
    return target_of_words(&change->target, &s->remote, s->namespace, s->word_count, s->words, err)
               ?: change_begin(change, &s->remote, err);
}

static int run_lock(struct signing *s, struct err *err)
{
    change_auto struct change change = {0};
    if (!s->keys.count && (s->to.count || s->threshold || s->recovery))
        return err_set(err, ERR_BAD_REQUEST, "--key is required");
    if (s->list)
        return list_locks(s, err);
    if (read_object(s, &change, err))
        return err->code;
    if (s->keys.count)
        return change.before.locked ? change_lock(s, &change, err) : create_lock(s, &change, err);
    if (!change.before.locked)
        return err_set(err, ERR_NOT_FOUND, "the object is not locked; add --key to lock it");
    signing_report(s, change.target, "locked", lock_policy_json(&change.before.lock.policy));
    return 0;
}

int cmd_lock(int argc, char **argv)
{
    static const struct option options[] = {
        {"key", required_argument, NULL, OPT_KEY},
        {"to", required_argument, NULL, OPT_TO},
        {"threshold", required_argument, NULL, OPT_THRESHOLD},
        {"recovery", required_argument, NULL, OPT_RECOVERY},
        {"list", no_argument, NULL, OPT_LIST},
        {"namespace", required_argument, NULL, 'n'},
        {"chain", required_argument, NULL, OPT_CHAIN},
        {"yes", no_argument, NULL, 'y'},
        {0},
    };
    return signing_main(&(struct signing_command){&lock_help, "n:y", options, run_lock}, argc, argv);
}

/* ---- unlock ---- */

static int run_unlock(struct signing *s, struct err *err)
{
    change_auto struct change change = {0};
    if (s->recover == (s->keys.count > 0))
        return err_set(err, ERR_BAD_REQUEST, "specify either --key or --recover");
    if (read_object(s, &change, err))
        return err->code;
    if (!change.before.locked)
        return err_set(err, ERR_CONFLICT, "the object is not locked");
    change.authorization.action = s->deletes ? LOCK_DELETE : LOCK_UNLOCK;
    if (!s->deletes && signing_confirm_owners(s, change.before.object, err))
        return err->code;
    if (!s->recover)
        return signing_finish(s, &change, true, NULL, err);
    int rc = signing_check_chain(s, &change, err);
    if (!rc && change.before.lock.policy.recovery != LOCK_RECOVERY_ADMIN)
        rc = void_confirm(s, &change, err);
    if (rc || s->pending)
        return rc;
    rc = change_submit(&change, &s->remote, err);
    if (!rc)
        signing_report(s, change.target, s->deletes ? "deleted" : "unlocked", NULL);
    return rc;
}

int cmd_unlock(int argc, char **argv)
{
    static const struct option options[] = {
        {"key", required_argument, NULL, OPT_KEY},
        {"delete", no_argument, NULL, OPT_DELETE},
        {"recover", no_argument, NULL, OPT_RECOVER},
        {"namespace", required_argument, NULL, 'n'},
        {"chain", required_argument, NULL, OPT_CHAIN},
        {"yes", no_argument, NULL, 'y'},
        {0},
    };
    return signing_main(&(struct signing_command){&unlock_help, "n:y", options, run_unlock}, argc, argv);
}
