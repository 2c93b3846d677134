/*
 * katena apply: client-side apply with signatures. The result is computed here too, so that a node or a
 * webhook cannot slip anything into what is signed. Server-side apply would depend on managedFields, which a
 * lock does not protect.
 */
#include "commands.h"
#include "signing.h"

#include "base/file.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "kind/semantics.h"
#include "object/encoding/decode.h"
#include "object/patch/patch.h"
#include "object/registry.h"

const struct help apply_help = {
    .name = "apply",
    .summary = "Apply manifests to locked objects",
    .description =
        "Apply manifests like `kubectl apply`, and sign the changes of locked objects. If the cluster would "
        "store "
        "anything that does not follow from the manifest, you are asked first. Objects that are new or "
        "not locked are applied without a signature, and stay unlocked.",
    .usage = HELP_LIST({"-f FILE --key KEY...", NULL}),
    .options =
        HELP_LIST({"-f, --filename FILE", "YAML or JSON manifests; - reads standard input. May be repeated."},
                  HELP_SIGNING_KEY, HELP_NAMESPACE("objects"), HELP_SIGNING_CHAIN, HELP_SIGNING_YES,
                  HELP_JSON, HELP_CONNECTION),
    .notes = HELP_SIGNING_PENDING,
};

/* Makes a merge patch remove the fields that `earlier` has and the patch lacks. */
static void add_removals(json_t *patch, const json_t *earlier)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)earlier, name, value)
    {
        if (json_object_get(patch, name))
            add_removals(json_object_get(patch, name), value);
        else
            json_object_set_new(patch, name, json_null());
    }
}

/* Removes what the server sets, and what a manifest from `kubectl get` has in addition. */
static void trim(json_t *manifest)
{
    static const char *const names[] = {"uid",           "resourceVersion", "generation", "creationTimestamp",
                                        "managedFields", "namespace"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        json_object_del(json_at(manifest, "metadata"), names[i]);
    json_object_del(json_at(manifest, "metadata", "annotations"), LAST_APPLIED);
}

/* live may be NULL. */
static json_t *patch_of(const json_t *manifest, const json_t *live)
{
    const char *last = json_str_or_empty(live, "metadata", "annotations", LAST_APPLIED);
    json_auto_t *earlier = json_parse(last, strlen(last), NULL);
    buf_auto struct buf text = BUF_INIT;
    json_t *patch = json_deep_copy(manifest), *metadata = json_at(patch, "metadata");
    trim(earlier);
    trim(patch);
    json_dump_buf(&text, patch);
    json_set_str(json_object_ensure(metadata, "annotations"), LAST_APPLIED, text.data);
    if (json_at(earlier, "metadata", "labels"))
        json_object_ensure(metadata, "labels"); /* other people's labels stay */
    add_removals(patch, earlier);
    return patch;
}

static void set_patch(struct change *change, json_t *patch)
{
    json_decref(change->patch);
    change->patch = patch;
}

/* Whether the proposal is the patched object with the defaults that this binary knows. */
static bool is_expected(const struct change *change)
{
    const struct resource_key key = target_key(change->target);
    const struct schema_kind *kind = registry_by_resource(key.group, NULL, key.resource);
    json_auto_t *patched = NULL, *decoded = NULL;
    struct err err;
    if (patch_merge(change->before.object, change->patch, &patched, &err))
        return false;
    if (!kind)
        return lock_same_protected(patched, change->after.object);
    json_auto_t *copy = json_deep_copy(patched);
    if (decode_json(kind->message, copy, &decoded, NULL, &err))
        return false;
    defaults_apply(kind, decoded);
    return lock_same_protected(decoded, change->after.object);
}

/* Puts what the cluster has chosen, such as a node port, into the patch. It could choose otherwise next time.
 */
static int pin_proposal(struct change *change, struct remote *remote, struct err *err)
{
    json_auto_t *before = lock_protected(change->before.object),
                *after = lock_protected(change->after.object);
    const json_t *version = json_at(change->patch, "apiVersion");
    if (!json_equal(version, json_at(before, "apiVersion")) ||
        !json_equal(version, json_at(after, "apiVersion")))
        return 0;
    set_patch(change, json_deep_copy(after));
    add_removals(change->patch, before);
    return change_propose(change, remote, err);
}

static void warn_of_free_fields(const struct change *change)
{
    static const char *const names[] = {"finalizers", "ownerReferences"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const json_t *wanted = json_at(change->patch, "metadata", names[i]);
        if (wanted && !json_equal(wanted, json_at(change->before.object, "metadata", names[i])))
            fprintf(stderr, "Warning: metadata.%s is not part of a signed change, and stays as it is.\n",
                    names[i]);
    }
}

static int apply_signed(struct signing *s, struct change *change, struct err *err)
{
    warn_of_free_fields(change);
    set_patch(change, lock_protected(change->patch));
    if (change_propose(change, &s->remote, err))
        return err->code;
    if (lock_same_protected(change->before.object, change->after.object)) {
        signing_report(s, change->target, "unchanged", NULL);
        return 0;
    }
    bool expected = is_expected(change);
    if (!expected && pin_proposal(change, &s->remote, err))
        return err->code;
    if (!expected)
        fputs("The cluster proposes values that do not follow from the manifest.\n", stderr);
    return signing_finish(s, change, expected, NULL, err);
}

static int apply_one(struct signing *s, const json_t *manifest, struct err *err)
{
    change_auto struct change change = {0};
    if (target_of_manifest(&change.target, &s->remote, s->namespace, manifest, err))
        return err->code;
    int rc = change_begin(&change, &s->remote, err);
    bool creates = rc == ERR_NOT_FOUND;
    if (rc && !creates)
        return rc;
    set_patch(&change, patch_of(manifest, change.before.object));
    if (change.before.locked)
        return apply_signed(s, &change, err);
    rc = target_ask(&s->remote, change.target, creates ? "POST" : "PATCH", NULL, change.patch, NULL, err);
    if (!rc)
        signing_report(s, change.target, creates ? "created (not locked)" : "configured (not locked)", NULL);
    return rc;
}

static int read_manifests(json_t *manifests, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_t *document;
    size_t i;
    if (file_read(&text, !strcmp(path, "-") ? "/dev/stdin" : path, err))
        return err->code;
    json_auto_t *documents = yaml_parse_all(buf_str(&text), text.len, err);
    json_array_foreach(documents, i, document)
    {
        if (!strcmp(json_str_or_empty(document, "kind"), "List"))
            json_array_extend(manifests, json_at(document, "items"));
        else
            json_array_append(manifests, document);
    }
    return documents ? 0 : err_wrap(err, "%s", path);
}

/* Before any manifest is sent. The uid selects no object. */
static int check_cluster(struct signing *s, struct err *err)
{
    json_auto_t *list = NULL;
    if (remote_ask(&s->remote, "GET", "/katena/v1/locks?uid=none", NULL, TARGET_TIMEOUT_S, &list, err))
        return err_wrap(err, "--chain");
    const char *chain = json_str_or_empty(list, "chainID");
    if (strcasecmp(s->chain, chain) != 0)
        return err_set(err, ERR_FORBIDDEN, "--chain: the cluster has the chain %s", chain);
    return 0;
}

static int run(struct signing *s, struct err *err)
{
    json_auto_t *manifests = json_array();
    int rc = 0;
    if (s->word_count || !s->files.count || !s->keys.count)
        return err_set(err, ERR_BAD_REQUEST, "specify manifests and a key: katena apply -f FILE --key KEY");
    for (size_t i = 0; !rc && i < s->files.count; i++)
        rc = read_manifests(manifests, s->files.items[i], err);
    if (!rc && !json_array_size(manifests))
        rc = err_set(err, ERR_BAD_REQUEST, "no objects passed to apply");
    if (!rc && s->chain)
        rc = check_cluster(s, err);
    for (size_t i = 0; !rc && i < json_array_size(manifests); i++)
        rc = apply_one(s, json_array_get(manifests, i), err);
    return rc;
}

int cmd_apply(int argc, char **argv)
{
    static const struct option options[] = {
        {"filename", required_argument, NULL, 'f'},
        {"key", required_argument, NULL, OPT_KEY},
        {"namespace", required_argument, NULL, 'n'},
        {"chain", required_argument, NULL, OPT_CHAIN},
        {"yes", no_argument, NULL, 'y'},
        {0},
    };
    return signing_main(&(struct signing_command){&apply_help, "f:n:y", options, run}, argc, argv);
}
