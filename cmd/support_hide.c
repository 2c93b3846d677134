/* See support_hide.h. */
#include "support_hide.h"

#include "server/server_options.h"

#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"

#define HIDDEN "(hidden)"
#define NOTED_MIN 6 /* shorter texts are parts of too many words */
#define NOTED_MAX 8192

/* "value" is that of variables and headers; the last four are of volumes. */
static const char *const delicate_fields[] = {
    "annotations",  "args",    "command",    "httpGet",          "value",
    "mountOptions", "options", "repository", "volumeAttributes", NULL};

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcmp(*names, name) != 0)
        names++;
    return *names;
}

/* As it is, and as JSON has it. */
static void note(json_t *secrets, const char *text)
{
    size_t len = strlen(text);
    while (len && text[len - 1] == '\n')
        len--;
    json_auto_t *value = len >= NOTED_MIN && len <= NOTED_MAX ? json_stringn(text, len) : NULL;
    buf_auto struct buf quoted = BUF_INIT;
    if (!value)
        return;
    json_dump_buf(&quoted, value);
    json_object_setn_new(secrets, text, len, json_true());
    json_object_setn_new(secrets, quoted.data + 1, quoted.len - 2, json_true());
}

void hide_settings(json_t *settings, json_t *secrets)
{
    const char *name;
    json_t *values;
    json_object_foreach(settings, name, values)
    {
        const struct server_option *option = server_option_find(name);
        bool is_public = option && option->traits & OPTION_PUBLIC;
        for (size_t i = 0; !is_public && i < json_array_size(values); i++) {
            note(secrets, json_str_or_empty(json_array_get(values, i), "value"));
            json_set_str(json_array_get(values, i), "value", HIDDEN);
        }
    }
}

void hide_note_secrets(const json_t *list, json_t *secrets)
{
    const json_t *secret, *digits;
    const char *key;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, secret)
    {
        json_object_foreach(json_object_get(secret, "data"), key, digits)
        {
            buf_auto struct buf text = BUF_INIT;
            if (!strcmp(key, "namespace") || !base64_decode(&text, json_or_empty_(digits)))
                continue;
            note(secrets, json_or_empty_(digits));
            note(secrets, buf_str(&text));
        }
    }
}

/* In a ReplayConflict Event that release 0.2.0 or an earlier one wrote, field values follow these words. */
static void hide_conflict_values(json_t *text)
{
    static const char words[] = " met others when histories were merged: ";
    const char *message = json_or_empty_(text), *found = strstr(message, words);
    if (!found)
        return;
    mem_auto char *hidden = mem_printf("%.*s%s" HIDDEN, (int)(found - message), message, words);
    json_string_set(text, hidden);
}

void hide_fields(json_t *value)
{
    const char *name;
    json_t *member;
    hide_conflict_values(value);
    json_object_del(value, "managedFields");
    json_object_del(json_object_get(value, "terminated"), "message"); /* may be the end of its log */
    for (size_t i = 0; i < json_array_size(value); i++)
        hide_fields(json_array_get(value, i));
    json_object_foreach(value, name, member)
    {
        if (is_among(name, delicate_fields))
            json_set_str(value, name, HIDDEN);
        else
            hide_fields(member);
    }
}

/* All are looked for in the text as it was, since one may be a part of another. */
void hide_noted(struct buf *text, json_t *secrets)
{
    buf_auto struct buf original = BUF_INIT, marked = *text;
    const char *secret;
    const json_t *unused;
    buf_append(&original, buf_str(&marked), marked.len);
    json_object_foreach(secrets, secret, unused)
    {
        const char *all = buf_str(&original), *end = all + original.len;
        size_t len = strlen(secret);
        for (const char *at = all; (at = memmem(at, (size_t)(end - at), secret, len)); at++)
            memset(marked.data + (at - all), 0, len);
    }
    *text = (struct buf)BUF_INIT;
    for (size_t i = 0; i < marked.len; i++) {
        if (marked.data[i])
            buf_putc(text, marked.data[i]);
        else if (!i || marked.data[i - 1])
            buf_puts(text, HIDDEN);
    }
}
