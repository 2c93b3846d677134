/* See component_flags.h. */
#include "component_flags.h"

#include "settings.h"

#include "base/mem.h"
#include "codec/json.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

static const struct component_option {
    const char *name, *program;
    enum component component;
} options[] = {
    {"kube-apiserver-arg", "kube-apiserver", COMPONENT_API},
    {"kubelet-arg", "kubelet", COMPONENT_KUBELET},
    {"kube-controller-manager-arg", "kube-controller-manager", COMPONENT_CONTROLLERS},
    {"kube-scheduler-arg", "kube-scheduler", COMPONENT_SCHEDULER},
    {"kube-proxy-arg", "kube-proxy", COMPONENT_PROXY},
    {"kube-controller-arg", "kube-controller-manager",
     COMPONENT_CONTROLLERS}, /* an older name, so the last */
};
#define OPTION_COUNT (sizeof(options) / sizeof(*options))

/* One flag or field, as it was given. */
struct given {
    const struct component_option *option;
    const char *name, *text;
    const char *where; /* NULL: on the command line */
    bool is_field;
};

struct parsing {
    struct server_arguments *arguments;
    json_t *mistakes;
    size_t unreadable;
};

static const struct component_option *option_named(const char *name)
{
    for (size_t i = 0; i < OPTION_COUNT; i++)
        if (!strcmp(options[i].name, name))
            return &options[i];
    return NULL;
}

bool component_flags_are_in(const char *option)
{
    return option_named(option);
}

/* ---- finding the row ---- */

/* The name of the flag that the row has for it, the caller's; NULL: the row is for others. */
static char *flag_in(const struct component_flag *row, const struct given *given)
{
    mem_auto char *names = mem_strdup(row->names);
    for (char *rest = names, *field; (field = strsep(&rest, " "));) {
        const char *flag = strsep(&field, "/"), *pattern = given->is_field ? field : flag;
        if (pattern && *pattern && !fnmatch(pattern, given->name, 0))
            return mem_strdup(given->is_field ? flag : given->name);
    }
    return NULL;
}

static bool takes_value(const struct component_flag *row, const char *text)
{
    mem_auto char *values = mem_strdup(row->values ?: "*");
    if (!strcmp(values, "true") || !strcmp(values, "false"))
        return settings_means(text, *values == 't');
    for (char *rest = values, *value; (value = strsep(&rest, "|"));)
        if (!fnmatch(value, text, FNM_CASEFOLD))
            return true;
    return false;
}

/* Sets *flag as flag_in does. */
static const struct component_flag *row_for(const struct given *given, char **flag)
{
    for (const struct component_flag *row = component_flags; row->names; row++)
        if (row->components & given->option->component && takes_value(row, given->text) &&
            (*flag = flag_in(row, given)))
            return row;
    return NULL;
}

/* ---- applying it ---- */

/* The value is not repeated, since it may be a secret. */
static void report(json_t *lines, const struct given *given, const char *text)
{
    if (given->is_field)
        settings_mistake(lines, "%s: %s %s", given->where, given->name, text);
    else
        settings_mistake(lines, "%s%s%s %s %s", given->where ?: "", given->where ? ": " : "--",
                         given->option->name, given->name, text);
}

void component_flag_ignore(const struct option_value *value, const char *item, const char *why)
{
    settings_mistake(value->arguments->warnings, "%s: %s is ignored: %s", value->name, item, why);
}

static int implement(const struct parsing *p, const struct component_flag *row, const struct given *given,
                     const char *flag, struct err *err)
{
    struct server_arguments *a = p->arguments;
    const char *text = server_keep(a, mem_strdup(given->text));
    const struct option_value value = {a, &a->node, flag, text, (char *)a + row->offset};
    if (!row->option)
        return row->parse ? row->parse(&value, err) : 0;
    bool yields = (row->yields || given->is_field) && settings_last(a->settings, row->option);
    return yields ? 0 : server_parse_as(row->option, &value, text, err);
}

/* An empty value is the default in Kubernetes, and asks for nothing. */
static void apply(struct parsing *p, const struct given *given)
{
    mem_auto char *flag = NULL;
    const struct component_flag *row = row_for(given, &flag);
    struct err err = {0};
    if (!row) {
        err_set(&err, ERR_INVALID, "is not a %s of %s", given->is_field ? "field" : "flag",
                given->is_field ? "KubeletConfiguration" : given->option->program);
    } else if (row->verdict == FLAG_IMPLEMENTED) {
        err.code = implement(p, row, given, flag, &err);
    } else if (row->verdict == FLAG_REFUSED && *given->text) {
        err_set(&err, ERR_INVALID, "cannot be used: %s", row->note);
    } else if (row->verdict == FLAG_IGNORED && (*given->text || row->values)) {
        mem_auto char *text = mem_printf("is ignored: %s", row->note);
        report(p->arguments->warnings, given, text);
    }
    if (err.code)
        report(p->mistakes, given, err.message);
    p->unreadable += err.code == ERR_IO;
}

/* As in k3s, a name alone is true, and "NAME+=" and "NAME-=" add to a list. Returns the name, the caller's.
 */
static char *split(struct given *out, const struct component_option *option, const json_t *setting)
{
    const char *text = json_str_or_empty(setting, "value");
    const char *start = text + strspn(text, "- "), *equals = strchrnul(start, '=');
    size_t len = (size_t)(equals - start);
    char *name = mem_strndup(start, len - (len && *equals && strchr("+-", equals[-1])));
    *out = (struct given){option, name, *equals ? equals + 1 : "true", json_str(setting, "where"), false};
    return name;
}

/* The file comes before the directory, whatever the order of their flags. */
static void apply_kubelet_config(struct parsing *p, const struct component_option *option,
                                 const json_t *values)
{
    json_auto_t *fields = json_object();
    for (size_t i = 0, count = json_array_size(values); i < 2 * count; i++) {
        struct given given;
        struct err err;
        mem_auto char *name = split(&given, option, json_array_get(values, i < count ? i : i - count));
        mem_auto char *path = settings_path(given.text);
        if (strcmp(name, i < count ? "config" : "config-dir") != 0 || !*path ||
            !kubelet_config_read(fields, path, i >= count, &err))
            continue;
        mem_auto char *text = mem_printf("is unusable: %s", err.message);
        report(p->mistakes, &given, text);
        p->unreadable += err.code == ERR_IO;
    }
    const char *field;
    json_t *entry;
    json_object_foreach(fields, field, entry)
    {
        mem_auto char *text = kubelet_config_text(field, json_at(entry, "value"));
        if (*text || json_is_string(json_at(entry, "value")))
            apply(p, &(struct given){option, field, text, json_str(entry, "where"), true});
    }
}

size_t component_flags_parse(struct server_arguments *arguments, const char *name, json_t *mistakes)
{
    const struct component_option *option = option_named(name);
    const json_t *values = json_object_get(arguments->settings, name);
    struct parsing p = {arguments, mistakes, 0};
    if (option->component == COMPONENT_KUBELET)
        apply_kubelet_config(&p, option, values);
    for (size_t i = 0; i < json_array_size(values); i++) {
        struct given given;
        mem_auto char *flag = split(&given, option, json_array_get(values, i));
        if (*flag)
            apply(&p, &given);
    }
    return p.unreadable;
}

/* ---- the reference ---- */

static void print_row(const struct component_option *option, const struct component_flag *row)
{
    static const char *const verdicts[] = {"implemented", "already true", "ignored", "refused"};
    mem_auto char *names = mem_strdup(row->names);
    mem_auto char *note = row->option ? mem_printf("the same as the option %s", row->option) : NULL;
    for (char *rest = names, *field; (field = strsep(&rest, " "));) {
        const char *flag = strsep(&field, "/");
        field = option->component == COMPONENT_KUBELET ? field : NULL;
        if (*flag || field)
            printf("%s\t%s\t%s\t%s\t%s\t%s\n", option->program, flag, field ?: "",
                   row->values && !*row->values ? "\"\"" : row->values ?: "", verdicts[row->verdict],
                   note ?: row->note ?: "");
    }
}

void component_flags_print(void)
{
    for (size_t i = 0; i + 1 < OPTION_COUNT; i++)
        for (const struct component_flag *row = component_flags; row->names; row++)
            if (row->components & options[i].component)
                print_row(&options[i], row);
}
