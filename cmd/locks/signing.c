/* See signing.h. */
#include "signing.h"

#include "chain/chain.h"
#include "history/past.h"
#include "output.h"

#include "base/hex.h"
#include "base/line_diff.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "lock/did.h"

#include <sodium.h>
#include <unistd.h>

#define EXIT_PENDING 3
#define SUFFIX_LEN 8

/* ---- the command line ---- */

static int add_word(struct signing_words *words, const char *option)
{
    if (words->count == LOCK_KEYS_MAX) {
        output_error("%s may be given at most %d times", option, LOCK_KEYS_MAX);
        return 2;
    }
    words->items[words->count++] = optarg;
    return -1;
}

static int take_option(void *arguments, int option)
{
    struct signing *s = arguments;
    switch (option) {
    case OPT_KEY:
        return add_word(&s->keys, "--key");
    case OPT_TO:
        return add_word(&s->to, "--to");
    case 'f':
        return add_word(&s->files, "--filename");
    case 'n':
        s->namespace = optarg;
        break;
    case OPT_CHAIN:
        s->chain = optarg;
        break;
    case OPT_THRESHOLD:
        s->threshold = optarg;
        break;
    case OPT_RECOVERY:
        s->recovery = optarg;
        break;
    default:
        s->yes |= option == 'y';
        s->list |= option == OPT_LIST;
        s->deletes |= option == OPT_DELETE;
        s->recover |= option == OPT_RECOVER;
    }
    return -1;
}

/* Escapes what a terminal would obey. */
static void print_lines(FILE *out, const char *text)
{
    mem_auto char *copy = mem_strdup(text);
    for (char *rest = copy; rest && *rest;) {
        buf_auto struct buf line = BUF_INIT;
        chain_print_json(&line, strsep(&rest, "\n"));
        fprintf(out, "%s\n", buf_str(&line));
    }
    fflush(out);
}

int signing_main(const struct signing_command *command, int argc, char **argv)
{
    const struct command_options options = {command->help, command->letters, command->options, take_option};
    json_auto_t *output = json_pack("{s[]}", "items");
    struct signing s = {.results = json_at(output, "items")};
    struct err err;
    int status = argc < 2 ? help_exit(command->help, false)
                          : command_options_read(&options, &s.connection, &s, argc, argv);
    if (status >= 0)
        return status;
    s.word_count = argc - optind;
    s.words = argv + optind;
    int rc = remote_open_options(&s.remote, &s.connection, &err) ?: command->run(&s, &err);
    remote_close(&s.remote);
    if (output_is_json() && (!rc || json_array_size(s.results)))
        output_json(output);
    if (!rc)
        return past_flush() ?: s.pending ? EXIT_PENDING : 0;
    err_wrap(&err, "katena");
    print_lines(stderr, err.message);
    return 1;
}

/* ---- output ---- */

static void describe_policy(struct buf *out, const json_t *policy)
{
    const json_t *keys = json_at(policy, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++)
        buf_printf(out, "  key:       %s\n", json_or_empty_(json_array_get(keys, i)));
    if (keys)
        buf_printf(out, "  threshold: %d of %zu\n  recovery:  %s\n", (int)json_int_or(0, policy, "threshold"),
                   json_array_size(keys), json_str_or_empty(policy, "recovery"));
}

void signing_report(struct signing *s, const json_t *target, const char *result, json_t *details)
{
    const struct resource_key key = target_key(target);
    buf_auto struct buf text = BUF_INIT;
    json_t *item = chain_json_key(&key);
    json_set_str(item, "result", result);
    json_object_update_new(item, details);
    json_array_append_new(s->results, item);
    chain_print_key(&text, &key);
    buf_printf(&text, " %s\n", result);
    describe_policy(&text, item);
    if (json_str(item, "path"))
        buf_printf(&text,
                   "It has %zu of %d signatures. Send the file to another key holder, who runs:\n  katena "
                   "approve %s --key KEY\n",
                   json_array_size(json_at(item, "signers")), (int)json_int_or(0, item, "threshold"),
                   json_str(item, "path"));
    const json_t *missing = json_at(item, "missing");
    for (size_t i = 0; i < json_array_size(missing); i++)
        buf_printf(&text, "%s%s%s", i ? ", " : "To void the lock, run the same command as root on: ",
                   json_or_empty_(json_array_get(missing, i)), i + 1 == json_array_size(missing) ? "\n" : "");
    if (!output_is_json())
        print_lines(stdout, text.data);
}

/* ---- the review ---- */

/* Replaces the values of a Secret with whether they differ from the old ones. */
static void hide_values(json_t *fields, const json_t *old)
{
    json_t *hidden = json_object(), *value;
    const char *name;
    json_object_foreach(json_at(fields, "data"), name, value)
    {
        json_set_str(hidden, name, json_equal(value, json_at(old, "data", name)) ? "(hidden)" : "(changed)");
    }
    json_object_set_new(fields, "data", hidden);
    json_object_del(fields, "stringData");
}

static void describe_side(struct buf *out, const struct change_side *side, const json_t *old, bool brief,
                          bool hides)
{
    json_auto_t *fields = lock_protected(side->object), *policy = lock_policy_json(&side->lock.policy);
    if (brief || hides)
        json_object_del(json_at(fields, "metadata", "annotations"), LAST_APPLIED);
    if (hides)
        hide_values(fields, old);
    json_auto_t *shown = lock_protected(fields); /* without empty annotations */
    past_yaml(out, shown);
    buf_puts(out, "--- # the lock\n");
    describe_policy(out, policy);
}

/* brief: the user has written the change. The values of a Secret are shown only for a question on a terminal.
 */
static void show(const struct change *change, bool brief, bool asks)
{
    const struct lock_authorization *authorization = &change->authorization;
    const struct resource_key key = target_key(change->target);
    buf_auto struct buf text = BUF_INIT, before = BUF_INIT, after = BUF_INIT;
    buf_printf(&text, "To be signed: %s ", lock_action_name(authorization->action));
    chain_print_key(&text, &key);
    buf_printf(&text, " in the chain %s\n", chain_short_id(change->before.chain_id));
    for (size_t i = 0; i < authorization->signature_count; i++)
        buf_printf(&text, "Signed by %s\n", did_of(authorization->signatures[i].key).text);
    if (authorization->action == LOCK_CHANGE) {
        bool hides = !sodium_is_zero(change->before.lock.ciphertext, HASH_SIZE) &&
                     !(asks && isatty(STDIN_FILENO) && isatty(STDERR_FILENO));
        describe_side(&before, &change->before, change->before.object, brief, hides);
        describe_side(&after, &change->after, change->before.object, brief, hides);
        line_diff(&text, before.data, after.data);
    }
    print_lines(stderr, text.data);
}

static int confirm(struct err *err)
{
    char answer[16];
    if (!isatty(STDIN_FILENO))
        return err_set(err, ERR_FORBIDDEN,
                       "nothing was signed; review the change, and pass --yes to sign it");
    fputs("Sign this change? [y/N] ", stderr);
    if (fgets(answer, sizeof(answer), stdin) && (!strcasecmp(answer, "y\n") || !strcasecmp(answer, "yes\n")))
        return 0;
    return err_set(err, ERR_FORBIDDEN, "nothing was signed");
}

int signing_confirm_owners(const struct signing *s, const json_t *object, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *owner;
    size_t i;
    buf_puts(&text, "Once it is unlocked, the object is deleted if none of its owners exists:\n");
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner)
    {
        buf_printf(&text, "  %s/%s (uid %s)\n", json_str_or_empty(owner, "kind"),
                   json_str_or_empty(owner, "name"), json_str_or_empty(owner, "uid"));
    }
    if (!i)
        return 0;
    print_lines(stderr, text.data);
    return s->yes ? 0 : confirm(err);
}

int signing_check_chain(const struct signing *s, const struct change *change, struct err *err)
{
    char digits[2 * TX_ID_SIZE + 1];
    hex_encode(digits, change->before.chain_id, TX_ID_SIZE);
    if (s->chain && strcasecmp(s->chain, digits) != 0)
        return err_set(err, ERR_FORBIDDEN, "--chain: the change is for the chain %s", digits);
    return 0;
}

static int save(struct signing *s, const struct change *change, const char *path, struct err *err)
{
    char suffix[SUFFIX_LEN + 1];
    rand_suffix(suffix, SUFFIX_LEN);
    mem_auto char *name = remote_segment(json_str_or_empty(change->target, "name"));
    mem_auto char *file = path ? mem_strdup(path) : mem_printf("%.100s-%s.change", name, suffix);
    if (change_save(change, file, err))
        return err->code;
    s->pending = true;
    signing_report(s, change->target, "pending",
                   json_pack("{so so si}", "path", output_string(file), "signers",
                             lock_signers_json(&change->authorization), "threshold",
                             change->before.lock.policy.threshold));
    return 0;
}

int signing_finish(struct signing *s, struct change *change, bool expected, const char *path, struct err *err)
{
    static const char *const results[] = {
        [LOCK_CHANGE] = "configured", [LOCK_UNLOCK] = "unlocked", [LOCK_DELETE] = "deleted"};
    int rc = s->keys.count ? signing_check_chain(s, change, err)
                           : err_set(err, ERR_BAD_REQUEST, "--key is required");
    if (rc)
        return rc;
    /* Otherwise only the node says that this is the object that the user means. */
    bool identified = change->before.object && !json_at(change->target, "shortName");
    bool asks = !(expected && identified) && !s->yes;
    show(change, expected, asks);
    if (asks)
        rc = confirm(err);
    for (size_t i = 0; !rc && i < s->keys.count; i++)
        rc = change_sign(change, s->keys.items[i], err);
    if (rc)
        return rc;
    if (!lock_is_satisfied(&change->before.lock.policy, &change->authorization))
        return save(s, change, path, err);
    rc = change_submit(change, &s->remote, err);
    if (!rc)
        signing_report(s, change->target, results[change->authorization.action],
                       json_pack("{so}", "signers", lock_signers_json(&change->authorization)));
    return rc;
}
