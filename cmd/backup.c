/* katena backup and katena restore. Both read the node's configuration, so a place is named once. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "server.h"
#include "settings.h"

#include "backup/backup.h"
#include "backup/point.h"
#include "backup/restore.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "node/node_record.h"
#include "node/node_reset.h"

#include <getopt.h>
#include <ctype.h>

/* clang-format off */
#define SHARED_OPTIONS \
    {"--at TIME", "Point in time, such as 2027-01-31T09:30:00+01:00 (default: the latest)."}, \
    {"--node-name NAME", "Node whose backup is used (default: the local node, or the only node in the backup)."}, \
    {"--backup DIR|URL", "Location of the backup: a directory, or s3://BUCKET/PREFIX."}, \
    HELP_BACKUP_ACCESS, \
    {"--config FILE", "Configuration file of the node (default " SETTINGS_FILE ")."}, \
    HELP_DATA_DIR, \
    HELP_JSON
/* clang-format on */
#define SHARED_NOTES                                                                                        \
    "The --backup options are those of `katena server`, and are also read from its configuration file and " \
    "from the environment."

const struct help backup_help = {
    .name = "backup",
    .summary = "Inspect, verify and trigger backups",
    .description = "Manage the continuous backup of a node.",
    .usage = HELP_LIST(
        {"key", "Generate an encryption key for the option backup-key."},
        {"now", "Back up the volumes and images of the local node now, and wait until that is complete."},
        {"status", "Show what a restore would recover."},
        {"verify", "Show the status, and check that all data of the backup can be read."}),
    .options = HELP_LIST(SHARED_OPTIONS),
    .notes = SHARED_NOTES,
};

const struct help restore_help = {
    .name = "restore",
    .summary = "Restore a node from its backup",
    .description = "Restore the objects, keys, volumes and images of a node from its backup into an empty "
                   "data directory.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options =
        HELP_LIST({"--data-only", "Restore only volumes and images, for a node that will join a cluster. If "
                                  "that cluster was restored too, the same point in time is used."},
                  {"--any-moment", "With --data-only: use --at, or the latest backup, even if the cluster "
                                   "was restored to a different point in time."},
                  SHARED_OPTIONS),
    .notes = SHARED_NOTES,
};

#define ENTRY(name, member) {name, required_argument, NULL, 1},
static const struct option table[] = {
    {"at", required_argument, NULL, 1},     {"node-name", required_argument, NULL, 1},
    {"config", required_argument, NULL, 1}, {"data-dir", required_argument, NULL, 1},
    {"data-only", no_argument, NULL, 1},    {RESTORED_OVERRIDE, no_argument, NULL, 1},
    {"help", no_argument, NULL, 1},         BACKUP_OPTIONS(ENTRY){0},
};

int server_take_backup(struct backup_options *out, const json_t *settings, struct err *err)
{
#define TAKE(name, member) out->member = settings_last(settings, name);
    BACKUP_OPTIONS(TAKE)
    out->by_helper = true;
    return backup_options_check(out, err);
}

static const char *data_dir_of(const json_t *settings)
{
    return settings_last(settings, "data-dir") ?: DEFAULT_DATA_DIR;
}

/* ---- what is done with a backup ---- */

typedef int (*backup_fn)(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err);

/* *out is the caller's, and is what -o json prints. */
static int describe(struct repository *vault, int64_t at_us, json_t **point, json_t **out, struct err *err)
{
    moment_auto struct moment moment;
    numbers_auto struct numbers runs = {0};
    int64_t point_us;
    const char *name;
    json_t *each;
    progress_show("Reading the backup of %s", vault->node);
    if (moment_load(&moment, vault, at_us, err) || repository_numbers(vault, RUN_HEADS, &runs, err) ||
        point_load_restored(vault, at_us, json_at(moment.head, "restored"), point, &point_us, err))
        return err->code;
    *out = json_pack("{so sI sI so so s[]}", "node", output_string(vault->node), "objects",
                     (json_int_t)json_object_size(moment.records), "images",
                     (json_int_t)json_object_size(json_at(*point, "images")), "oldest",
                     output_time(runs.at[0]), "lastChange", output_time(moment.time_us), "volumes");
    json_object_foreach(json_at(*point, "volumes"), name, each)
    {
        json_array_append_new(json_at(*out, "volumes"),
                              json_pack("{ss so}", "claim", json_str_or_empty(each, "claim"), "time",
                                        output_time(json_int_or(0, each, "time"))));
    }
    return 0;
}

static void print_description(const json_t *backup)
{
    size_t i;
    json_t *volume;
    progress_end();
    printf("node %s: objects %lld, volumes %zu, images %lld\n", json_str_or_empty(backup, "node"),
           (long long)json_int_or(0, backup, "objects"), json_array_size(json_at(backup, "volumes")),
           (long long)json_int_or(0, backup, "images"));
    printf("%s  oldest restore point\n", json_str_or_empty(backup, "oldest"));
    printf("%s  latest change of objects\n", json_str_or_empty(backup, "lastChange"));
    json_array_foreach(json_at(backup, "volumes"), i, volume)
        printf("%s  volume of %s\n", json_str_or_empty(volume, "time"), json_str_or_empty(volume, "claim"));
}

static int status(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    json_auto_t *point = NULL, *backup = NULL;
    (void)settings;
    if (describe(vault, at_us, &point, &backup, err))
        return err->code;
    if (output_is_json())
        output_json(backup);
    else
        print_description(backup);
    return 0;
}

static int verify(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    json_auto_t *point = NULL, *backup = NULL;
    (void)settings;
    if (describe(vault, at_us, &point, &backup, err))
        return err->code;
    if (!output_is_json())
        print_description(backup);
    progress_show("Verifying the volumes and images of %s", vault->node);
    if (point_verify(vault, point, err))
        return err->code;
    json_object_set_new(backup, "verified", json_true());
    output_result(json_incref(backup), "All data of the backup can be read.");
    return 0;
}

/* For a shell. */
static void put_quoted(struct buf *out, const char *text)
{
    buf_puts(out, " '");
    for (; *text; text++) {
        if (*text == '\'')
            buf_puts(out, "'\\'");
        buf_putc(out, *text);
    }
    buf_putc(out, '\'');
}

/* A new array with the command that restores each of the cluster's other nodes. */
static json_t *other_nodes(const struct restore *r, const json_t *settings)
{
    const char *place = settings_from_command_line(settings, "backup");
    size_t count;
    mem_auto const char **nodes = json_sorted_keys(json_at(r->cluster, "nodes"), &count);
    json_t *others = json_array();
    for (size_t i = 0; i < count; i++) {
        buf_auto struct buf command = BUF_INIT;
        restored_put_command(&command, nodes[i], r->at_us);
        if (place) {
            buf_puts(&command, " --backup");
            put_quoted(&command, place);
        }
        json_array_append_new(others,
                              json_pack("{ss so}", "node", nodes[i], "command", output_string(command.data)));
    }
    return others;
}

static void print_result(const struct restore *r, const json_t *settings)
{
    const char *node = r->vault->node;
    json_t *result = json_pack("{so sb}", "node", output_string(node), "dataOnly", r->joins);
    if (r->joins) {
        output_result(result,
                      "The data of %s is restored. Start the node with --join, a token and --replace %s.",
                      node, node);
        return;
    }
    json_auto_t *others = other_nodes(r, settings), *time = output_time(r->moment.time_us);
    json_object_set(result, "time", time);
    json_object_set(result, "otherNodes", others);
    output_result(result,
                  "%s is restored as the only member of its cluster, with the objects as of %s. Start it "
                  "now; the other nodes must join again.",
                  node, json_string_value(time));
    if (output_is_json() || !json_array_size(others))
        return;
    puts("Before they join, restore their data into empty data directories. Run on each node, with its "
         "backup options:");
    for (size_t i = 0; i < json_array_size(others); i++)
        printf("    %s\n", json_str_or_empty(json_array_get(others, i), "command"));
}

static int restore(struct repository *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    struct restore r = {.vault = vault,
                        .data_dir = data_dir_of(settings),
                        .at_us = at_us,
                        .joins = settings_is_on(settings, "data-only"),
                        .any_moment = settings_is_on(settings, RESTORED_OVERRIDE),
                        .report = progress_stream(output_is_json() ? stderr : stdout)};
    uint8_t chain_id[HASH_SIZE];
    progress_show("Restoring the volumes and images of %s", vault->node);
    int rc = restore_data(&r, err);
    progress_show("Restoring the objects and keys of %s", vault->node);
    if (!rc && !r.joins)
        rc = restore_cluster(&r, chain_id, err) ?: node_reset_record(r.data_dir, chain_id, err);
    if (!rc)
        rc = restore_finish(&r, err);
    if (!rc)
        print_result(&r, settings);
    restore_free(&r);
    vault->patient = NULL;
    fclose(r.report);
    return rc;
}

/* ---- which backup ---- */

/* The name that a node started here would have. The caller frees it. */
static char *own_name(const char *data_dir)
{
    struct node_record record;
    char host[REGISTRY_NAME_MAX];
    node_default_name(host);
    char *name = mem_strdup(
        node_record_load(&record, data_dir, &(struct err){0}) || !*record.name ? host : record.name);
    node_record_free(&record);
    return name;
}

/* This node's, or the only one that the place has. The caller frees it. */
static char *find_node(struct repository *vault, const json_t *settings, struct err *err)
{
    json_auto_t *names = json_object();
    mem_auto char *own = own_name(data_dir_of(settings));
    buf_auto struct buf all = BUF_INIT;
    const char *name;
    json_t *value;
    if (repository_nodes(vault, names, err))
        return NULL;
    if (json_object_get(names, own))
        return mem_strdup(own);
    json_object_foreach(names, name, value) buf_printf(&all, "%s%s", all.len ? ", " : "", name);
    if (json_object_size(names) == 1)
        return buf_steal(&all);
    if (all.len)
        err_set(err, ERR_INVALID, "the backup has several nodes; choose one with --node-name: %s", all.data);
    else
        err_set(err, ERR_NOT_FOUND, "there is no backup in %s", settings_last(settings, "backup"));
    return NULL;
}

/* As the node takes the option: capitals become small. The caller frees it. */
static char *named_node(const json_t *settings)
{
    char *name = mem_strdup(settings_last(settings, "node-name") ?: settings_last(settings, "replace"));
    for (char *p = name; p && *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return name;
}

static int with_backup(const json_t *settings, backup_fn fn, struct err *err)
{
    const char *at = settings_last(settings, "at");
    struct backup_options options;
    struct repository vault;
    int64_t at_us = RESTORED_NEWEST;
    if (at && !timefmt_parse(at, &at_us))
        return err_set(err, ERR_INVALID, "--at takes a time such as 2027-01-31T09:30:00+01:00, not \"%s\"",
                       at);
    mem_auto char *named = named_node(settings);
    if (named && (!*named || *named == '.' || strchr(named, '/')))
        return err_set(err, ERR_INVALID, "\"%s\" is not a valid node name", named);
    if (server_take_backup(&options, settings, err))
        return err->code;
    if (!options.target)
        return err_set(err, ERR_INVALID, "no backup is configured: specify its location with --backup");
    repository_open(&vault, &options, NULL, NULL);
    mem_auto char *node = mem_strdup(named) ?: find_node(&vault, settings, err);
    vault.node = node;
    int rc = node ? fn(&vault, at_us, settings, err) : err->code;
    repository_close(&vault);
    return rc;
}

static int back_up_now(const json_t *settings, struct err *err)
{
    progress_show("Waiting for the node to back up its volumes and images");
    int rc = backup_now(data_dir_of(settings), err);
    if (!rc)
        output_result(json_pack("{sb}", "upToDate", true), "The backup is up to date.");
    return rc;
}

/* The command line over the node's configuration, the caller's. NULL after a mistake, which is printed. */
static json_t *read_settings(int argc, char **argv)
{
    json_auto_t *given = json_object(), *mistakes = json_array();
    settings_read_variable(given, "at");
    settings_read_variable(given, "data-only");
    optind = 0;
    for (int c, index = 0; (c = getopt_long(argc, argv, "", table, &index)) != -1;) {
        if (c == '?') {
            fprintf(stderr, "Run 'katena %s --help' for usage.\n", argv[0]);
            return NULL;
        }
        settings_add(given, table[index].name, optarg ?: "true", NULL);
    }
    if (optind < argc)
        settings_mistake(mistakes, "unexpected argument \"%s\"", argv[optind]);
    json_auto_t *settings = server_settings_complete(given, mistakes);
    return settings_print_mistakes(mistakes) ? NULL : json_incref(settings);
}

/* fn NULL: katena backup now. */
static int run(int argc, char **argv, const struct help *help, backup_fn fn)
{
    json_auto_t *settings = read_settings(argc, argv);
    struct err err;
    if (!settings)
        return 2;
    if (settings_last(settings, "help"))
        return help_exit(help, true);
    int rc = fn ? with_backup(settings, fn, &err) : back_up_now(settings, &err);
    if (rc)
        output_error("%s", err.message);
    return rc ? 1 : 0;
}

static int print_key(void)
{
    uint8_t key[BACKUP_KEY_SIZE];
    char digits[2 * sizeof(key) + 1];
    rand_bytes(key, sizeof(key));
    hex_encode(digits, key, sizeof(key));
    fputs("Store a copy of this key outside the cluster: the backup cannot be read without it.\n", stderr);
    output_result(json_pack("{ss}", "key", digits), "%s", digits);
    return fflush(stdout) != 0;
}

int cmd_backup(int argc, char **argv)
{
    static const struct {
        const char *name;
        backup_fn fn;
    } all[] = {{"now", NULL}, {"status", status}, {"verify", verify}};
    int code = output_take_format(&argc, argv);
    if (code >= 0)
        return code;
    const char *word = argc > 1 ? argv[1] : "";
    if (argc == 2 && !strcmp(word, "key"))
        return print_key();
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        if (strcmp(word, all[i].name) != 0)
            continue;
        argv[1] = argv[0];
        return run(argc - 1, argv + 1, &backup_help, all[i].fn);
    }
    return help_exit(&backup_help, help_is_option(argv[argc - 1]) || help_is_option(word));
}

int cmd_backup_folder(int argc, char **argv)
{
    if (argc == 2)
        target_helper_serve(argv[1]);
    return argc == 2 ? 0 : 2;
}

int cmd_restore(int argc, char **argv)
{
    int code = output_take_format(&argc, argv);
    return code >= 0 ? code : run(argc, argv, &restore_help, restore);
}
