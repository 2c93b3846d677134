/* The options of katena server from all of their sources: see settings.h. */
#include "output.h"
#include "server.h"
#include "settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>
#include <strings.h>

#define USAGE_STATUS 2

/* They say what to do this one time. */
static const char *const commands[] = {"cleanup", "cluster-reset", "config", "help", NULL};
static const char *const for_joining[] = {"join", "token", "token-file", "replace", NULL};
/* With other values the next program would be another node, or would not start. */
static const char *const lasting[] = {"data-dir", "node-name", "cluster-cidr", "service-cidr", NULL};
static const char *const of_the_port[] = {"bind-address", "https-listen-port", NULL};

static bool is_among(const char *text, const char *const *list)
{
    while (*list && strcasecmp(*list, text) != 0)
        list++;
    return *list;
}

/* ---- reading ---- */

/* Abbreviations that earlier releases accepted, and that options of later ones have made ambiguous. */
static const struct {
    const char *longest, *name;
    size_t shortest;
} abbreviations[] = {
    {"de", "debug", 2}, {"re", "retention", 1}, {"se", "service-cidr", 1}, {"tls-", "tls-san", 2}};

/* The word with such an abbreviation written out. The caller frees it. */
static char *written_out(const char *word)
{
    size_t len = strncmp(word, "--", 2) != 0 ? 0 : strcspn(word + 2, "=");
    for (size_t i = 0; i < sizeof(abbreviations) / sizeof(*abbreviations); i++)
        if (len >= abbreviations[i].shortest && !strncmp(word + 2, abbreviations[i].longest, len))
            return mem_printf("--%s%s", abbreviations[i].name, word + 2 + len);
    return mem_strdup(word);
}

static bool read_words(json_t *given, const struct option *table, int argc, char **argv)
{
    optind = 0;
    for (int c, index = 0; (c = getopt_long(argc, argv, "", table, &index)) != -1;) {
        if (c == '?') {
            fprintf(stderr, "Run 'katena %s --help' for usage.\n", argv[0]);
            return false;
        }
        settings_add(given, table[index].name, optarg ?: "true", NULL);
    }
    if (optind < argc)
        output_error("unexpected argument \"%s\"", argv[optind]);
    return optind == argc;
}

static bool read_command_line(json_t *given, const struct option *table, int argc, char **argv)
{
    mem_auto char **words = mem_calloc((size_t)argc + 1, sizeof(*words));
    for (int i = 0; i < argc; i++)
        words[i] = written_out(argv[i]);
    bool valid = read_words(given, table, argc, words);
    for (int i = 0; i < argc; i++)
        free(words[i]);
    return valid;
}

static void read_environment(json_t *settings, const struct option *table, const json_t *given)
{
    for (; table->name; table++)
        if (!is_among(table->name, commands) && strcmp(table->name, "token") != 0)
            settings_read_variable(settings, table->name);
    /* The same environment may be that of the first node and of those that join it. */
    if (json_object_get(settings, "join") || json_object_get(given, "join"))
        settings_read_variable(settings, "token");
}

json_t *server_settings_read(const struct option *table, int argc, char **argv)
{
    json_auto_t *given = json_object(), *settings = json_object();
    struct err err;
    if (!read_command_line(given, table, argc, argv))
        return NULL;
    if (json_object_get(given, "help"))
        return json_incref(given);
    if (settings_read_files(settings, settings_last(given, "config"), &err)) {
        output_error("%s", err.message);
        return NULL;
    }
    read_environment(settings, table, given);
    if (json_object_get(given, "cleanup") || json_object_get(given, "cluster-reset"))
        for (const char *const *name = for_joining; *name; name++)
            json_object_del(settings, *name);
    const char *name;
    json_t *values;
    json_object_foreach(given, name, values) json_object_del(settings, name); /* so that they come last */
    json_object_update(settings, given);
    return server_forms_apply(settings);
}

/* ---- taking ---- */

static int refuse(const json_t *setting, const char *name, const char *text)
{
    output_error("%s: %s %s", json_str_or_empty(setting, "where"), name, text);
    return USAGE_STATUS;
}

/* How the options are taken. */
struct taker {
    server_take_fn take;
    void *arg;
    bool checks_forms; /* a node that is only to be cleaned up or reset uses none of these values */
};

static int take_one(const struct option *option, const json_t *setting, const struct taker *taker)
{
    const char *value = json_str_or_empty(setting, "value"), *where = json_str(setting, "where");
    if (option->has_arg == no_argument && !settings_means(value, true))
        return settings_means(value, false) ? -1 : refuse(setting, option->name, "takes true or false");
    optarg = (char *)(uintptr_t)value;
    int status = taker->checks_forms && !server_form_fits(option->name, value)
                     ? USAGE_STATUS
                     : taker->take(taker->arg, option->val);
    if (status > 0 && where)
        output_error("%s: %s is set here", where, option->name);
    return status;
}

static int take_values(const struct option *option, const json_t *values, const struct taker *taker)
{
    const json_t *first = json_array_get(values, 0);
    if (json_str(first, "where") && is_among(option->name, commands))
        return refuse(first, option->name, "can be set only on the command line");
    if (json_str(first, "where") && json_array_size(values) > 1 && server_form_is_single(option->name))
        return refuse(json_array_get(values, 1), option->name, "takes one value, not a list");
    int status = -1;
    for (size_t i = 0; status < 0 && i < json_array_size(values); i++)
        status = take_one(option, json_array_get(values, i), taker);
    return status;
}

int server_settings_take(json_t *settings, const struct option *table, server_take_fn take, void *arg)
{
    const struct taker taker = {take, arg,
                                !json_at(settings, "cleanup") && !json_at(settings, "cluster-reset")};
    const char *name;
    json_t *values;
    json_object_foreach(settings, name, values)
    {
        const struct option *option = table;
        while (option->name && strcmp(option->name, name) != 0)
            option++;
        int status = option->name ? take_values(option, values, &taker)
                                  : refuse(json_array_get(values, 0), name,
                                           "is not a known option; `katena server --help` lists the options");
        if (status >= 0)
            return status;
    }
    return -1;
}

/* ---- changes ---- */

static char *with_commas(const json_t *values)
{
    struct buf text = BUF_INIT;
    size_t i;
    const json_t *setting;
    json_array_foreach(values, i, setting)
        buf_printf(&text, "%s%s", i ? "," : "", json_str(setting, "value"));
    return buf_steal(&text) ?: mem_strdup("");
}

static const char *first_changed(const json_t *before, const json_t *now, const char *const *names)
{
    for (; *names; names++) {
        mem_auto char *old = with_commas(json_object_get(before, *names));
        mem_auto char *new = with_commas(json_object_get(now, *names));
        if (strcmp(old, new) != 0)
            break;
    }
    return *names;
}

enum server_next server_settings_allow(enum server_next next, const json_t *before, const json_t *now)
{
    const char *name = first_changed(before, now, lasting);
    if (name) {
        log_error("server", "%s cannot be changed while the node runs, so the reload is refused", name);
        return SERVER_NEXT_NONE;
    }
    return first_changed(before, now, of_the_port) ? SERVER_NEXT_LISTENS : next;
}
