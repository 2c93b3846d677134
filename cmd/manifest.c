/* katena manifest: takes back what a file of the manifests folder has made. Its objects are found by their
 * marks, so also when the file is gone, or names them no more. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "settings.h"
#include "subcommand.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "manifest/manifest.h"
#include "manifest/plan.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

const struct help manifest_help = {
    .name = "manifest",
    .summary = "Delete the objects that a file in the manifests directory created",
    .description =
        "Delete the objects that were created from a file in the manifests directory of the local node.",
    .usage = HELP_LIST(
        {"delete NAME",
         "Delete the objects of the file NAME. If the file still exists, rename it to NAME.deleted."}),
    .options =
        HELP_LIST({"--dry-run", "Only list the objects that would be deleted."}, HELP_DATA_DIR, HELP_JSON),
};

#define ASK_TIMEOUT_S 60L

static const struct option own_options[] = {
    {"dry-run", no_argument, NULL, 'n'},
    {0},
};

struct manifest_arguments {
    struct remote_options remote;
    bool dry_run;
};

struct search {
    struct remote *remote;
    char label[FINGERPRINT_MAX];
    json_t *found;   /* by uid: {"path", "title", "namespaced", "object"} */
    json_t *deleted; /* the "object" of each */
    bool uncertain;  /* something could not be asked */
};

/* A group that does not answer must not hold back the others: its server may be what is to be deleted. */
static json_t *get(struct search *s, const char *path)
{
    json_t *answer = NULL;
    struct err err;
    if (remote_ask(s->remote, "GET", path, NULL, ASK_TIMEOUT_S, &answer, &err)) {
        output_error("%s: %s", path, err.message);
        s->uncertain = true;
    }
    return answer;
}

static void search_resource(struct search *s, const char *prefix, const json_t *resource)
{
    const char *plural = json_str_or_empty(resource, "name");
    mem_auto char *path = mem_printf("%s/%s?labelSelector=" MANIFEST_MARK "%%3D%s", prefix, plural, s->label);
    json_auto_t *list = get(s, path);
    size_t i;
    const json_t *item;
    json_array_foreach(json_at(list, "items"), i, item)
    {
        if (!kube_annotation(item, MANIFEST_MARK)) /* a controller has copied the label */
            continue;
        const char *namespace = kube_namespace(item);
        char key[KUBE_KEY_MAX];
        mem_auto char *name = remote_segment(kube_name(item));
        kube_key(key, item);
        json_t *own =
            json_sprintf("%s%s%s/%s/%s", prefix, *namespace ? "/namespaces/" : "", namespace, plural, name);
        json_t *title = json_sprintf("%s %s", json_str_or_empty(resource, "kind"), key);
        json_t *object = json_pack("{ss ss ss}", "kind", json_str_or_empty(resource, "kind"), "namespace",
                                   namespace, "name", kube_name(item));
        json_object_set_new(s->found, kube_uid(item),
                            json_pack("{so so sb so}", "path", own, "title", title, "namespaced", *namespace,
                                      "object", object));
    }
}

static void search_version(struct search *s, const char *prefix)
{
    progress_show("Searching %s", prefix);
    json_auto_t *version = get(s, prefix);
    size_t i, k;
    const json_t *resource, *verb;
    json_array_foreach(json_at(version, "resources"), i, resource)
    {
        int can = 0;
        json_array_foreach(json_at(resource, "verbs"), k, verb) can +=
            !strcmp(json_or_empty_(verb), "list") || !strcmp(json_or_empty_(verb), "delete");
        if (can == 2)
            search_resource(s, prefix, resource);
    }
}

static void search_groups(struct search *s, const json_t *groups)
{
    size_t i, k;
    const json_t *group, *version;
    search_version(s, "/api/v1");
    json_array_foreach(groups, i, group)
    {
        json_array_foreach(json_at(group, "versions"), k, version)
        {
            mem_auto char *prefix = mem_printf("/apis/%s", json_str_or_empty(version, "groupVersion"));
            search_version(s, prefix);
        }
    }
}

static void delete_found(struct search *s, bool namespaced, bool dry_run)
{
    const char *uid;
    const json_t *one;
    struct err err;
    json_object_foreach(s->found, uid, one)
    {
        if (json_bool_at(one, "namespaced") != namespaced)
            continue;
        json_auto_t *options =
            json_pack("{ss s{ss}}", "propagationPolicy", "Background", "preconditions", "uid", uid);
        int rc = dry_run ? 0
                         : remote_ask(s->remote, "DELETE", json_str(one, "path"), options, ASK_TIMEOUT_S,
                                      NULL, &err);
        if (rc && rc != ERR_NOT_FOUND) {
            output_error("%s: %s", json_str_or_empty(one, "title"), err.message);
            s->uncertain = true;
        } else if (output_is_json()) {
            json_array_append(s->deleted, json_at(one, "object"));
        } else {
            printf("%s %s\n", json_str_or_empty(one, "title"), dry_run ? "would be deleted" : "deleted");
        }
    }
}

/* A file is known by its path in the folder. NULL: it is not in there. */
static const char *name_in(const char *folder, const char *file)
{
    size_t len = strlen(folder);
    if (!strncmp(file, folder, len) && file[len] == '/')
        file += len + 1;
    else if (!strncmp(file, "./", 2))
        file += 2;
    return !*file || *file == '/' || *file == '.' || strstr(file, "/.") ? NULL : file;
}

/* The node may have read the file before it was renamed, and would create objects after the search. */
static void await_running_pass(const char *folder)
{
    flow_auto_fd int lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock >= 0)
        flock(lock, LOCK_EX);
}

static int delete_file(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct manifest_arguments *a = arguments;
    mem_auto char *folder = mem_printf("%s/" MANIFEST_FOLDER, a->remote.data_dir);
    const char *name = name_in(folder, word ?: "");
    if (!name || a->remote.kubeconfig)
        return err_set(err, ERR_INVALID,
                       "specify a file in %s; this command takes --data-dir, but not --kubeconfig", folder);
    json_auto_t *groups = NULL, *found = json_object();
    int rc = remote_ask(remote, "GET", "/apis", NULL, ASK_TIMEOUT_S, &groups, err);
    if (rc)
        return rc;
    mem_auto char *path = mem_printf("%s/%s", folder, name), *aside = mem_printf("%s.deleted", path);
    struct stat st;
    bool there = stat(path, &st) == 0 && S_ISREG(st.st_mode);
    if (there && !a->dry_run && rename(path, aside) != 0)
        return err_set_errno(err, "cannot rename %s", path);
    if (!a->dry_run)
        await_running_pass(folder);
    json_auto_t *result = json_pack("{sb s[]}", "dryRun", a->dry_run, "items");
    struct search s = {.remote = remote, .found = found, .deleted = json_at(result, "items")};
    fingerprint(s.label, name, strlen(name));
    search_groups(&s, json_at(groups, "groups"));
    progress_end();
    delete_found(&s, true, a->dry_run); /* before their namespaces and definitions */
    delete_found(&s, false, a->dry_run);
    if (output_is_json())
        output_json(result);
    if (s.uncertain)
        return err_set(err, ERR_UNAVAILABLE,
                       "some objects of %s may not have been deleted: run this command again", name);
    if (!there && !json_object_size(found))
        return err_set(err, ERR_NOT_FOUND, "there is no file %s, and no object was created from it", path);
    return 0;
}

static int take_option(void *arguments, int option)
{
    struct manifest_arguments *a = arguments;
    (void)option; /* --dry-run is the only one */
    a->dry_run = true;
    return -1;
}

int cmd_manifest(int argc, char **argv)
{
    static const struct subcommands all = {.options = {&manifest_help, "", own_options, take_option},
                                           .words_max = 1,
                                           .list = {{"delete", delete_file}}};
    struct manifest_arguments a = {.remote.data_dir = settings_data_dir()};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
