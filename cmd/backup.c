/* katena backup and katena restore. Both read the node's configuration, so a place is named once. */
#include "commands.h"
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
#include "node/node_reset.h"

#define SHARED_USAGE                                                                                     \
    "  --at TIME             a moment, such as 2027-01-31T09:30:00+01:00 (default: the newest)\n"        \
    "  --node-name NAME      whose backup, where several nodes have one\n"                               \
    "  --backup PLACE        this and the other backup-* options are those of katena server, and come\n" \
    "                        from its configuration and the environment, too\n"                          \
    "  --config FILE         default " SETTINGS_FILE "\n"                                                \
    "  --data-dir DIR        default " DEFAULT_DATA_DIR "\n"

static const char backup_usage[] =
    "Look after the backup that a node makes all the time.\n\n"
    "Usage:\n"
    "  katena backup key      print a new key for the option backup-key\n"
    "  katena backup now      have this host's node copy volumes and images at once, and wait for it\n"
    "  katena backup status   what a restore would bring back\n"
    "  katena backup verify   the same, and read all of it\n\n"
    "Options:\n" SHARED_USAGE;

static const char restore_usage[] =
    "Bring a node back from its backup into an empty data directory: objects, keys, volumes and images.\n\n"
    "Usage:\n  katena restore [OPTION...]\n\n"
    "Options:\n"
    "  --data-only           volumes and images alone, for a node that then joins a cluster which "
    "lives\n" SHARED_USAGE;

#define ENTRY(name, member) {name, required_argument, NULL, 1},
static const struct option table[] = {
    {"at", required_argument, NULL, 1},
    {"node-name", required_argument, NULL, 1},
    {"config", required_argument, NULL, 1},
    {"data-dir", required_argument, NULL, 1},
    {"data-only", no_argument, NULL, 1},
    {"help", no_argument, NULL, 1},
    BACKUP_OPTIONS(ENTRY){0},
};

int server_take_backup(struct backup_options *out, const json_t *settings, struct err *err)
{
#define TAKE(name, member) out->member = settings_last(settings, name);
    BACKUP_OPTIONS(TAKE)
    return backup_options_check(out, err);
}

static const char *data_dir_of(const json_t *settings)
{
    return settings_last(settings, "data-dir") ?: DEFAULT_DATA_DIR;
}

/* ---- what is done with a backup ---- */

typedef int (*backup_fn)(struct vault *vault, int64_t at_us, const json_t *settings, struct err *err);

static void print_time(const char *what, const char *name, int64_t time_us)
{
    char time[TIMEFMT_MAX];
    timefmt_micro(time, time_us);
    printf("%s  %s%s\n", time, what, name);
}

static int describe(struct vault *vault, int64_t at_us, json_t **point, struct err *err)
{
    moment_auto struct moment moment;
    numbers_auto struct numbers runs = {0};
    int64_t point_us;
    const char *name;
    json_t *each;
    if (moment_load(&moment, vault, at_us, err) || vault_numbers(vault, RUN_HEADS, &runs, err) ||
        point_load(vault, at_us, point, &point_us, err))
        return err->code;
    printf("node %s: objects %zu, volumes %zu, images %zu\n", vault->node, json_object_size(moment.records),
           json_object_size(json_at(*point, "volumes")), json_object_size(json_at(*point, "images")));
    print_time("oldest moment", "", runs.at[0]);
    print_time("last change of objects", "", moment.time_us);
    json_object_foreach(json_at(*point, "volumes"), name, each)
        print_time("volume of ", json_str_or_empty(each, "claim"), json_int_or(0, each, "time"));
    return 0;
}

static int status(struct vault *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    json_auto_t *point = NULL;
    (void)settings;
    return describe(vault, at_us, &point, err);
}

static int verify(struct vault *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    json_auto_t *point = NULL;
    (void)settings;
    int rc = describe(vault, at_us, &point, err) ?: point_verify(vault, point, err);
    if (!rc)
        puts("All of it can be read.");
    return rc;
}

static int restore(struct vault *vault, int64_t at_us, const json_t *settings, struct err *err)
{
    struct restore r = {.vault = vault, .data_dir = data_dir_of(settings), .at_us = at_us, .report = stdout};
    bool whole = !settings_last(settings, "data-only");
    r.joins = !whole;
    uint8_t chain_id[HASH_SIZE];
    char time[TIMEFMT_MAX];
    int rc = restore_data(&r, err);
    if (!rc && whole)
        rc = restore_cluster(&r, chain_id, err) ?: node_reset_record(r.data_dir, chain_id, err);
    if (!rc)
        rc = restore_finish(&r, err);
    timefmt_micro(time, r.moment.time_us);
    restore_free(&r);
    if (!rc && whole)
        printf("%s is restored as the only member of its cluster, with the objects of %s. Start it; other "
               "nodes join anew.\n",
               vault->node, time);
    else if (!rc)
        printf("The data of %s is restored. Start it with --join, a token and --replace %s.\n", vault->node,
               vault->node);
    return rc;
}

/* ---- which backup ---- */

/* The only one that the place has. The caller frees it. */
static char *find_node(struct vault *vault, const char *place, struct err *err)
{
    json_auto_t *names = json_object();
    buf_auto struct buf all = BUF_INIT;
    const char *name;
    json_t *value;
    if (vault->target->list(vault->target, "", names, err))
        return NULL;
    json_object_del(names, "lost+found");
    json_object_foreach(names, name, value) buf_printf(&all, "%s%s", all.len ? ", " : "", name);
    if (json_object_size(names) == 1)
        return buf_steal(&all);
    if (all.len)
        err_set(err, ERR_INVALID, "say with --node-name whose backup is meant: %s", all.data);
    else
        err_set(err, ERR_NOT_FOUND, "there is no backup in %s", place);
    return NULL;
}

static int with_backup(const json_t *settings, backup_fn fn, struct err *err)
{
    const char *at = settings_last(settings, "at");
    struct backup_options options;
    struct vault vault;
    int64_t at_us = INT64_MAX;
    if (at && !timefmt_parse(at, &at_us))
        return err_set(err, ERR_INVALID, "--at takes a time such as 2027-01-31T09:30:00+01:00, not \"%s\"",
                       at);
    if (server_take_backup(&options, settings, err))
        return err->code;
    if (!options.target)
        return err_set(err, ERR_INVALID, "no backup is configured: name its place with --backup");
    vault_open(&vault, &options, NULL, NULL);
    mem_auto char *node =
        mem_strdup(settings_last(settings, "node-name")) ?: find_node(&vault, options.target, err);
    vault.node = node;
    int rc = node ? fn(&vault, at_us, settings, err) : err->code;
    vault_close(&vault);
    return rc;
}

/* fn NULL: the node is asked for a round. */
static int run(int argc, char **argv, const char *usage, backup_fn fn)
{
    json_auto_t *settings = server_settings_read(table, argc, argv);
    struct err err;
    if (!settings)
        return 2;
    if (settings_last(settings, "help"))
        return fputs(usage, stdout) < 0;
    int rc = fn ? with_backup(settings, fn, &err) : backup_now(data_dir_of(settings), &err);
    if (!rc && !fn)
        puts("The backup has everything up to now.");
    fflush(stdout);
    if (rc)
        fprintf(stderr, "katena: %s\n", err.message);
    return rc ? 1 : 0;
}

static int print_key(void)
{
    uint8_t key[BACKUP_KEY_SIZE];
    char digits[2 * sizeof(key) + 1];
    rand_bytes(key, sizeof(key));
    hex_encode(digits, key, sizeof(key));
    fputs("Keep this key elsewhere, too: without it nobody can read the backup.\n", stderr);
    return puts(digits) < 0;
}

int cmd_backup(int argc, char **argv)
{
    static const struct {
        const char *name;
        backup_fn fn;
    } all[] = {{"now", NULL}, {"status", status}, {"verify", verify}};
    const char *word = argc > 1 ? argv[1] : "";
    if (argc == 2 && !strcmp(word, "key"))
        return print_key();
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        if (strcmp(word, all[i].name) != 0)
            continue;
        argv[1] = argv[0];
        return run(argc - 1, argv + 1, backup_usage, all[i].fn);
    }
    bool asked = !strcmp(argv[argc - 1], "--help") || !strcmp(word, "-h");
    fputs(backup_usage, asked ? stdout : stderr);
    return asked ? 0 : 2;
}

int cmd_restore(int argc, char **argv)
{
    return run(argc, argv, restore_usage, restore);
}
