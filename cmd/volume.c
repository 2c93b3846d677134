/* katena volume: its command line, and how a retained volume is named. */
#include "volume.h"

#include "commands.h"
#include "output.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <stdio.h>

const struct help volume_help = {
    .name = "volume",
    .summary = "List and convert volumes; manage the trash and data retained after a partition",
    .description = "List local volumes, change their class, restore deleted ones from the trash, and decide "
                   "what happens to data that "
                   "was retained after a network partition.",
    .usage = HELP_LIST(
        {"list",
         "List the claims: their volumes, what they would lose with their node, and their retained volumes."},
        {"diff NAME",
         "List the files that differ between a retained volume and the current volume of its claim."},
        {"swap NAME", "Exchange the retained or restored data with the current data, and restart their pods. "
                      "If the claim was "
                      "deleted, create it again with the retained data."},
        {"discard NAME", "Delete a retained volume and its data."},
        {"convert CLAIM",
         "Move a claim's data to a new volume of the class given by --class. Without that option, make its "
         "volume copy-on-write, so that copies hardly pause its pods. The pods are stopped "
         "while the data is copied."},
        {"promote CLAIM", "Continue a mirrored volume with its outdated replica, after its node is lost for "
                          "good. The writes that this replica lacks are lost."},
        {"trash list", "List the deleted volumes whose data can still be restored."},
        {"trash restore NAME",
         "Create a claim with the data of a deleted claim or PersistentVolume. If the claim exists again, "
         "the new one is named CLAIM-restored-..., and swap exchanges the two."},
        {"trash purge NAME", "Delete the data of a claim or PersistentVolume from the trash, for good."}),
    .options = HELP_LIST(
        {"-n, --namespace NAMESPACE", "Namespace of the claim (default: the namespace of the "
                                      "current context; for list and --all, all namespaces)."},
        {"--all", "For trash purge: all volumes, in place of NAME."},
        {"--class NAME", "For convert: the StorageClass of the new volume. It may be the present one."},
        {"--as CLAIM",
         "For trash restore: the claim that is to get the data (default: the one that had it)."},
        {"--timeout DURATION",
         "For swap, convert and promote: how long to wait (default 10m). They continue after a timeout."},
        HELP_JSON, HELP_CONNECTION),
    .notes = "For diff, swap and discard, NAME is a retained claim (CLAIM-left-...) or its PersistentVolume, "
             "and may start with "
             "NAMESPACE/. diff and swap also accept the original claim if it has only one retained volume. "
             "swap also accepts a claim that trash restore has created.",
};

#define SWAP_TIMEOUT_US INT64_C(600000000)

enum { OPT_TIMEOUT = 256, OPT_ALL, OPT_CLASS, OPT_AS };

static const struct option own_options[] = {
    {"namespace", required_argument, NULL, 'n'},       {"all", no_argument, NULL, OPT_ALL},
    {"class", required_argument, NULL, OPT_CLASS},     {"as", required_argument, NULL, OPT_AS},
    {"timeout", required_argument, NULL, OPT_TIMEOUT}, {0},
};

static int take_option(void *arguments, int option)
{
    struct volume_arguments *a = arguments;
    if (option == 'n') {
        a->namespace = optarg;
    } else if (option == OPT_ALL) {
        a->all = true;
    } else if (option == OPT_CLASS) {
        a->class = optarg;
    } else if (option == OPT_AS) {
        a->as = optarg;
    } else if (!timefmt_duration(optarg, &a->timeout_us)) {
        output_error("--timeout takes a duration such as 10m, not \"%s\"", optarg);
        return 2;
    }
    return -1;
}

int volume_get(struct remote *remote, const char *path, json_t **out, struct err *err)
{
    int rc = remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, out, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int volume_compare(struct remote *remote, const json_t *retained, bool probe, json_t **out, struct err *err)
{
    mem_auto char *node = remote_segment(local_volume_node(retained));
    mem_auto char *path =
        mem_printf("/katena/v1/volumes/%s?node=%s%s", kube_name(retained), node, probe ? "&probe=true" : "");
    if (!local_volume_is_here(retained, local_volume_node(retained)))
        return err_set(err, ERR_INVALID,
                       "%s is not one of katena's local volumes: mount it in a pod to see its files",
                       kube_name(retained));
    return remote_ask(remote, "GET", path, NULL, probe ? VOLUME_ASK_TIMEOUT_S : 0, out, err);
}

static void add_name(struct buf *names, const json_t *volume)
{
    buf_printf(names, "%s%s", names->len ? ", " : "",
               retained_has_claim(volume) ? json_str_or_empty(volume, "spec", "claimRef", "name")
                                          : kube_name(volume));
}

static int choose(const json_t *volumes, const char *namespace, const char *name, bool by_origin,
                  json_t **out, struct err *err)
{
    buf_auto struct buf names = BUF_INIT;
    json_t *volume, *of_claim = NULL;
    size_t i, count = 0;
    json_array_foreach(volumes, i, volume)
    {
        if (!retained_is(volume))
            continue;
        json_auto_t *record = retained_record(volume);
        const json_t *ref = json_at(volume, "spec", "claimRef");
        bool there = !strcmp(json_str_or_empty(ref, "namespace"), namespace);
        bool origin = there && !strcmp(json_str_or_empty(record, "claim"), name);
        if (!strcmp(kube_name(volume), name) ||
            (there && !origin && !strcmp(json_str_or_empty(ref, "name"), name))) {
            *out = json_incref(volume);
            return 0;
        }
        if (origin) {
            add_name(&names, volume);
            of_claim = volume;
            count++;
        }
    }
    if (!count)
        return err_set(err, ERR_NOT_FOUND, "\"%s\" is not retained in namespace %s: see `katena volume list`",
                       name, namespace);
    if (count > 1 || !by_origin)
        return err_set(err, ERR_INVALID,
                       "\"%s\" is not a retained volume. Specify one of its retained volumes: %s", name,
                       buf_str(&names));
    *out = json_incref(of_claim);
    return 0;
}

int volume_refuse_class_and_as(const struct volume_arguments *a, struct err *err)
{
    return a->class || a->as
               ? err_set(err, ERR_INVALID, "--class is only for convert, and --as for trash restore")
               : 0;
}

int volume_find(struct remote *remote, const struct volume_arguments *a, const char *word, bool by_origin,
                json_t **volume, struct err *err)
{
    json_auto_t *all = NULL;
    if (a->all)
        return err_set(err, ERR_INVALID, "--all is only for trash purge");
    if (volume_refuse_class_and_as(a, err))
        return err->code;
    if (!word)
        return err_set(err, ERR_INVALID, "specify a retained volume: see `katena volume list`");
    const char *slash = strchr(word, '/');
    mem_auto char *before = slash ? mem_strndup(word, (size_t)(slash - word)) : NULL;
    bool is_kind = before && (!strcmp(before, "pvc") || !strcmp(before, "pv"));
    const char *namespace = before && !is_kind ? before : remote_namespace(remote, a->namespace);
    return remote_ask(remote, "GET", "/api/v1/persistentvolumes", NULL, VOLUME_ASK_TIMEOUT_S, &all, err)
               ?: choose(json_at(all, "items"), namespace, slash ? slash + 1 : word, by_origin, volume, err);
}

int cmd_volume(int argc, char **argv)
{
    static const struct subcommands all = {
        .options = {&volume_help, "n:", own_options, take_option},
        .words_max = 1,
        .list = {{"list", volume_list},
                 {"diff", volume_diff},
                 {"swap", volume_swap},
                 {"discard", volume_discard},
                 {"convert", volume_convert},
                 {"promote", volume_promote},
                 {"trash list", volume_trash_list_run},
                 {"trash restore", volume_trash_restore_run},
                 {"trash purge", volume_trash_purge_run}},
    };
    struct volume_arguments a = {.timeout_us = SWAP_TIMEOUT_US};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
