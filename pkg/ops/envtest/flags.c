/* See flags.h. */
#include "envtest/flags.h"

#include "base/mem.h"
#include "base/trim.h"

#include <string.h>
#include <strings.h>

#define ADVICE ". To run without this flag, add %s to $" ENVTEST_IGNORE_VARIABLE

json_t *flags_split(const char *text)
{
    json_t *items = json_array();
    mem_auto char *copy = mem_strdup(text);
    for (char *rest = copy; rest;) {
        const char *item = trim(strsep(&rest, ","));
        if (*item)
            json_array_append_new(items, json_string_nocheck(item));
    }
    return items;
}

int flag_parse_bool(bool *out, const char *text, struct err *err)
{
    *out = !strcasecmp(text, "true") || !strcasecmp(text, "t") || !strcmp(text, "1");
    if (*out || !strcasecmp(text, "false") || !strcasecmp(text, "f") || !strcmp(text, "0"))
        return 0;
    return err_set(err, ERR_INVALID, "\"%s\" is neither true nor false", text);
}

int flag_take_text(const struct flag_value *value, struct err *err)
{
    (void)err;
    *(const char **)value->field = *value->text ? value->text : NULL;
    return 0;
}

int flag_take_only(const struct flag_value *value, struct err *err)
{
    const char *only = value->flag->only;
    bool given;
    if (!strcmp(value->text, only) ||
        (!flag_parse_bool(&given, value->text, NULL) && !strcmp(given ? "true" : "false", only)))
        return 0;
    return err_set(err, ERR_INVALID, "katena supports only \"%s\", not \"%s\"", only, value->text);
}

static bool is_ignored(const struct flags *flags, const char *name)
{
    json_auto_t *names = flags_split(flags->ignored);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *ignored = json_string_value(json_array_get(names, i));
        if (!strcmp(ignored + strspn(ignored, "-"), name))
            return true;
    }
    return false;
}

static int take_flag(const struct flags *flags, const char *name, const char *text, struct err *err)
{
    const struct flag *flag = flags->table;
    while (flag->name && strcmp(flag->name, name) != 0)
        flag++;
    if (!flag->name)
        return err_set(err, ERR_INVALID, "katena does not support it");
    json_t *items = flag->is_list ? flags_split(text) : json_pack("[o]", json_string_nocheck(text));
    json_array_append_new(flags->texts, items);
    int rc = 0;
    for (size_t i = 0; flag->take && !rc && i < json_array_size(items); i++)
        rc = flag->take(&(struct flag_value){flag, json_string_value(json_array_get(items, i)),
                                             (char *)flags->settings + flag->offset, flags->texts},
                        err);
    return rc;
}

int flags_parse(const struct flags *flags, const char *const *arguments, struct err *err)
{
    for (; *arguments; arguments++) {
        const char *word = *arguments;
        if (!*word) /* envtest's templates leave these */
            continue;
        if (*word != '-')
            return err_set(err, ERR_INVALID, "the argument \"%s\" is not a flag", word);
        word += strspn(word, "-");
        const char *equals = strchr(word, '=');
        mem_auto char *name = mem_strndup(word, strcspn(word, "="));
        const char *text = equals ? equals + 1 : arguments[1] && *arguments[1] != '-' ? *++arguments : "true";
        struct err why;
        if (!is_ignored(flags, name) && take_flag(flags, name, text, &why))
            return err_set(err, ERR_INVALID, "--%s: %s" ADVICE, name, why.message, name);
    }
    return 0;
}
