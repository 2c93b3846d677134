/* katena key: a user's signing keys. It needs no cluster. */
#include "commands.h"
#include "key_file.h"
#include "output.h"

#include "base/mem.h"
#include "codec/json.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>

const struct help key_help = {
    .name = "key",
    .summary = "Create and list your signing keys",
    .description =
        "Manage the keys to which `katena lock` locks objects. They stay on your machine, in "
        "~/.config/katena/keys. Other people refer to a key by its public identifier, did:key:....",
    .usage =
        HELP_LIST({"create [NAME|FILE]", "Create a key, and print its DID. The default name is \"default\"."},
                  {"list [FILE...]", "Show the DIDs of your keys, or of these files."}),
    .options = HELP_LIST(HELP_JSON),
    .notes = "A word with a slash or a dot is a file. An existing file is never overwritten.",
};

static json_t *describe(const char *word, const uint8_t key[TX_KEY_SIZE])
{
    mem_auto char *path = key_file_path(word);
    return json_pack("{so ss so}", "name", output_string(word), "did", did_of(key).text, "path",
                     output_string(path));
}

static int create(const char *word)
{
    user_key_auto struct user_key key = {0};
    mem_auto char *path = key_file_path(word);
    struct err err;
    if (key_file_create(&key, word, &err)) {
        output_error("%s", err.message);
        return 1;
    }
    fprintf(stderr, "Created %s. Back it up: the cluster has no copy.\n", path);
    output_result(describe(word, key.public_key), "%s", did_of(key.public_key).text);
    return 0;
}

static int add_key(json_t *items, const char *word)
{
    user_key_auto struct user_key key = {0};
    struct err err;
    if (key_file_read(&key, word, &err)) {
        output_error("%s", err.message);
        return 1;
    }
    json_array_append_new(items, describe(word, key.public_key));
    return 0;
}

static int add_directory(json_t *items)
{
    mem_auto char *directory = key_file_directory();
    mem_auto struct dirent **entries = NULL;
    int count = scandir(directory, &entries, NULL, alphasort), status = count < 0 && errno != ENOENT;
    if (status)
        output_error("cannot read %s: %s", directory, strerror(errno));
    for (int i = 0; i < count; i++) {
        char *name = entries[i]->d_name;
        if (!fnmatch("+([!.])" KEY_FILE_SUFFIX, name, FNM_EXTMATCH))
            status |= add_key(items, strsep(&name, "."));
        free(entries[i]);
    }
    return status;
}

static int list(int count, char **words)
{
    json_auto_t *result = json_pack("{s[]}", "items");
    json_t *items = json_at(result, "items"), *item;
    int status = count ? 0 : add_directory(items);
    size_t i;
    for (int k = 0; k < count; k++)
        status |= add_key(items, words[k]);
    if (output_is_json()) {
        output_json(result);
        return status;
    }
    printf("%-*s NAME\n", (int)sizeof(struct did), "DID");
    json_array_foreach(items, i, item)
        printf("%s  %s\n", json_str_or_empty(item, "did"), json_str_or_empty(item, "name"));
    return status;
}

int cmd_key(int argc, char **argv)
{
    int status = output_take_format(&argc, argv);
    if (status >= 0)
        return status;
    for (int i = 1; i < argc; i++)
        if (*argv[i] == '-')
            return help_exit(&key_help, help_is_option(argv[i]));
    if (argc >= 2 && !strcmp(argv[1], "list"))
        return list(argc - 2, argv + 2);
    if ((argc == 2 || argc == 3) && !strcmp(argv[1], "create"))
        return create(argc == 3 ? argv[2] : "default");
    return help_exit(&key_help, false);
}
