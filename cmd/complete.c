/*
 * katena __complete WORD...: the candidates for the last word of a command line, from the tables of help.h.
 *
 * The output follows the protocol of kubectl's hidden command of the same name, so that the same scripts
 * serve `katena kubectl`: a line "CANDIDATE<tab>DESCRIPTION" for each, then ":DIRECTIVE". The shell filters
 * them.
 */
#include "commands.h"
#include "remote.h"
#include "settings.h"

#include "base/mem.h"
#include "codec/json.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

#define SERVER_TIMEOUT_S 3

enum directive { OFFER_FILES = 0, OFFER_NO_FILES = 4, OFFER_DIRECTORIES = 16 };

/* What stands before the word that is completed. */
struct line {
    const struct help *help;
    struct remote_options remote;
    const char *namespace;
    const char *subcommand; /* the first argument that is not an option; NULL: none yet */
    size_t argument_count;
};

/* The description is the first sentence of text, which may be NULL. */
static void offer(const char *word, size_t len, const char *text)
{
    printf("%.*s", (int)len, word);
    if (text)
        printf("\t%.*s", (int)((strstr(text, ". ") ?: strchrnul(text, '\n')) - text), text);
    putchar('\n');
}

/* ---- values ---- */

static enum directive offer_commands(void)
{
    for (const struct command *command = commands; command->run; command++)
        if (command->help)
            offer(command->help->name, strlen(command->help->name), command->help->summary);
    return OFFER_NO_FILES;
}

static enum directive offer_objects(const struct line *line, const char *resource, bool namespaced,
                                    const char *prefix)
{
    struct remote remote;
    struct err err;
    json_auto_t *list = NULL;
    alarm(SERVER_TIMEOUT_S); /* a server that is down must not block the shell */
    if (remote_open_options(&remote, &line->remote, &err))
        return OFFER_NO_FILES;
    mem_auto char *namespace = remote_segment(remote_namespace(&remote, line->namespace));
    mem_auto char *path = namespaced ? mem_printf("/api/v1/namespaces/%s/%s", namespace, resource)
                                     : mem_printf("/api/v1/%s", resource);
    remote_ask(&remote, "GET", path, NULL, SERVER_TIMEOUT_S, &list, &err);
    remote_close(&remote);
    for (size_t i = 0; i < json_array_size(json_at(list, "items")); i++) {
        const char *name = json_str_or_empty(json_array_get(json_at(list, "items"), i), "metadata", "name");
        if (!name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.")]) /* it goes onto a command line */
            printf("%s%s\n", prefix, name);
    }
    return OFFER_NO_FILES;
}

static bool is_literal(const char *word, size_t len)
{
    return len > 1 && isalpha((unsigned char)*word) &&
           strspn(word + 1, "abcdefghijklmnopqrstuvwxyz-") >= len - 1;
}

/* argument is a word of a term, such as "memory|files|restart" or "[NODE]"; it ends at a space. */
static enum directive offer_values(const struct line *line, const char *argument, const char *text)
{
    enum directive directive = OFFER_NO_FILES;
    mem_auto char *copy = mem_strndup(argument, strcspn(argument, " "));
    char *rest = NULL;
    for (const char *one = strtok_r(copy, "|[],", &rest); one; one = strtok_r(NULL, "|[],", &rest)) {
        if (is_literal(one, strlen(one)))
            offer(one, strlen(one), text);
        else if (strstr(one, "FILE") || !strcmp(one, "KUBECONFIG") || !strcmp(one, "PATH"))
            directive = OFFER_FILES;
        else if (!strcmp(one, "DIR"))
            directive = OFFER_DIRECTORIES;
        else if (!strcmp(one, "COMMAND"))
            offer_commands();
        else if (!strcmp(one, "NODE"))
            offer_objects(line, "nodes", false, "");
        else if (!strcmp(one, "NAMESPACE"))
            offer_objects(line, "namespaces", false, "");
        else if (!strcmp(one, "pod/POD"))
            offer_objects(line, "pods", true, "pod/");
    }
    return directive;
}

/* ---- options ---- */

/* "--namespace NAMESPACE" of "-n, --namespace NAMESPACE" */
static const char *long_form(const struct help_entry *option)
{
    return strstr(option->term, "--") ?: option->term;
}

/* Whether the first word of a term is the beginning of text, up to len. */
static bool begins_with(const char *term, const char *text, size_t len)
{
    return strcspn(term, " ,") == len && !strncmp(term, text, len);
}

/* The argument of the option that a word names; NULL: it takes none, or there is no such option. */
static const char *argument_of(const struct help *help, const char *word)
{
    size_t len = strcspn(word, "=");
    for (; help; help = help->also_takes) {
        for (const struct help_entry *option = help->options; option && option->term; option++) {
            if (help_is_group(option))
                continue;
            const char *space = strchr(long_form(option), ' ');
            if (begins_with(option->term, word, len) || begins_with(long_form(option), word, len))
                return space ? space + 1 : NULL;
        }
    }
    return NULL;
}

static enum directive offer_options(const struct help *help)
{
    for (; help; help = help->also_takes)
        for (const struct help_entry *option = help->options; option && option->term; option++)
            if (!help_is_group(option))
                offer(long_form(option), strcspn(long_form(option), " "), option->text);
    offer("--help", strlen("--help"), "Show the help of this command.");
    return OFFER_NO_FILES;
}

static void note_option(struct line *line, const char *word, const char *value)
{
    size_t len = strcspn(word, "=");
    if (begins_with("--data-dir", word, len))
        line->remote.data_dir = settings_path_argument(value);
    else if (begins_with("--kubeconfig", word, len))
        line->remote.kubeconfig = settings_path_argument(value);
    else if (begins_with("--namespace", word, len) || begins_with("-n", word, len))
        line->namespace = value;
}

/* ---- arguments ---- */

/* The word at this index of a term; NULL: it has fewer. */
static const char *word_at(const char *term, size_t index)
{
    for (; term && index; index--)
        term = strchr(term, ' ') ? strchr(term, ' ') + 1 : NULL;
    return term;
}

static enum directive offer_arguments(const struct line *line)
{
    enum directive directive = OFFER_NO_FILES;
    const char *previous = "";
    for (const struct help_entry *usage = line->help->usage; usage->term; usage++) {
        const char *argument = word_at(usage->term, line->argument_count);
        bool applies = line->subcommand ? begins_with(usage->term, line->subcommand, strlen(line->subcommand))
                                        : !begins_with(previous, usage->term, strcspn(usage->term, " "));
        if (argument && applies)
            directive = offer_values(line, argument, line->subcommand ? NULL : usage->text);
        previous = usage->term;
    }
    return directive;
}

/* words follow the command; the last of them is completed. */
static enum directive offer_for_command(const struct help *help, int count, char **words)
{
    struct line line = {.help = help};
    const char *current = words[count - 1];
    for (int i = 0; i < count - 1; i++) {
        const char *word = words[i], *equals = strchr(word, '=');
        const char *argument = *word == '-' ? argument_of(help, word) : NULL;
        if (argument && !equals && i + 1 == count - 1)
            return offer_values(&line, argument, NULL);
        if (argument)
            note_option(&line, word, equals ? equals + 1 : words[++i]);
        else if (*word != '-' && !line.argument_count++)
            line.subcommand = word;
    }
    if (*current != '-')
        return offer_arguments(&line);
    return strchr(current, '=') ? offer_values(&line, argument_of(help, current) ?: "", NULL)
                                : offer_options(help);
}

int cmd_complete(int argc, char **argv)
{
    const struct command *command = argc > 2 ? command_find(argv[1]) : NULL;
    enum directive directive = OFFER_NO_FILES;
    if (command && command->help == &kubectl_help) {
        char *kubectl = argv[1];
        argv[1] = argv[0];
        argv[0] = kubectl;
        return cmd_kubectl(argc, argv);
    }
    if (argc <= 2)
        directive = offer_commands();
    else if (command && command->help)
        directive = offer_for_command(command->help, argc - 2, argv + 2);
    printf(":%d\n", directive);
    return 0;
}
