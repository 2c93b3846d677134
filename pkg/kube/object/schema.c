/* See schema.h. */
#include "object/schema.h"

#include "object/custom/crd.h"

#include <stdlib.h>
#include <string.h>

const struct schema_member *schema_member_find(const struct schema_message *message, const char *name,
                                               size_t len)
{
    size_t low = 0, high = message->member_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        const struct schema_member *member = &message->members[message->index[middle]];
        int order =
            member->name_len != len ? (len < member->name_len ? -1 : 1) : memcmp(name, member->name, len);
        if (order == 0)
            return member;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

const struct schema_field *schema_field_by_name(const struct schema_message *message, const char *name)
{
    const struct schema_member *member = schema_member_find(message, name, strlen(name));
    return member ? member->field : NULL;
}

const struct schema_field *schema_field_by_number(const struct schema_message *message, unsigned number)
{
    size_t low = 0, high = message->field_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        const struct schema_field *field = &message->fields[message->numbers[middle]];
        if (field->number == number)
            return number ? field : NULL;
        if (number < field->number)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

bool schema_in_protobuf(const struct schema_message *message)
{
    size_t count = message->field_count;
    return count && message->fields[message->numbers[count - 1]].number;
}

bool schema_has_text(const char *const *list, const char *text)
{
    for (; list && *list; list++)
        if (!strcmp(*list, text))
            return true;
    return false;
}

const struct schema_subresource *schema_subresource_find(const struct schema_kind *kind, const char *name)
{
    for (size_t i = 0; i < kind->subresource_count; i++)
        if (!strcmp(kind->subresources[i].name, name))
            return &kind->subresources[i];
    return NULL;
}

const struct schema_kind *schema_storage(const struct schema_kind *kind)
{
    return kind->custom ? &kind->custom->crd->storage->kind : schema_stored(kind);
}

/* Takes a word and the number behind it. */
static bool take_numbered(const char **text, const char *word, long *number)
{
    size_t len = strlen(word);
    char *end;
    if (strncmp(*text, word, len) != 0 || !strspn(*text + len, "0123456789"))
        return false;
    *number = strtol(*text + len, &end, 10);
    *text = end;
    return true;
}

/* Stability, major and minor number; zeros for a name of another form. */
static void rank_version(long rank[3], const char *text)
{
    if (take_numbered(&text, "v", &rank[1]))
        rank[0] = take_numbered(&text, "alpha", &rank[2])  ? 1
                  : take_numbered(&text, "beta", &rank[2]) ? 2
                                                           : 3;
    if (*text)
        rank[0] = rank[1] = rank[2] = 0;
}

int schema_version_order(const char *a, const char *b)
{
    long x[3] = {0}, y[3] = {0};
    rank_version(x, a);
    rank_version(y, b);
    for (size_t i = 0; i < 3; i++)
        if (x[i] != y[i])
            return x[i] > y[i] ? -1 : 1;
    return strcmp(a, b);
}

const struct schema_field *schema_choose(const struct schema_message *choice, const json_t *value)
{
    for (size_t i = 0; i < choice->field_count; i++) {
        const struct schema_field *field = &choice->fields[i];
        if (field->shape == SCHEMA_LIST ? json_is_array(value)
                                        : field->type == SCHEMA_BOOL && json_is_boolean(value))
            return field;
    }
    return schema_field_by_name(choice, "schema");
}
