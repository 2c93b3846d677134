/* Types, their names, and the names of fields; see type.h. */
#include "cel/value_internal.h"

#define PLAIN(id, ...) [CEL_##id] = {.kind = CEL_##id, .name = __VA_ARGS__}

const struct cel_type cel_plain_types[CEL_PARAMETER] = {
    PLAIN(NULL, "null_type"),
    PLAIN(ERROR, "!error!"),
    PLAIN(BOOL, "bool", .json_len_min = 4),
    PLAIN(INT, "int", .json_len_min = 1),
    PLAIN(UINT, "uint"),
    PLAIN(DOUBLE, "double", .json_len_min = 1),
    PLAIN(STRING, "string"),
    PLAIN(BYTES, "bytes"),
    PLAIN(DURATION, "google.protobuf.Duration"),
    PLAIN(TIMESTAMP, "google.protobuf.Timestamp"),
    PLAIN(LIST, "list", .item = CEL_T(DYN)),
    PLAIN(MAP, "map", .key = CEL_T(DYN), .item = CEL_T(DYN)),
    PLAIN(TYPE, "type"),
    PLAIN(OPTIONAL, "optional_type", .item = CEL_T(DYN)),
    PLAIN(IP, "net.IP"),
    PLAIN(CIDR, "net.CIDR"),
    PLAIN(URL, "kubernetes.URL"),
    PLAIN(QUANTITY, "kubernetes.Quantity"),
    PLAIN(SEMVER, "kubernetes.Semver"),
    PLAIN(FORMAT, "kubernetes.NamedFormat"),
    PLAIN(AUTHORIZER, "kubernetes.authorization.Authorizer"),
    PLAIN(PATH_CHECK, "kubernetes.authorization.PathCheck"),
    PLAIN(GROUP_CHECK, "kubernetes.authorization.GroupCheck"),
    PLAIN(RESOURCE_CHECK, "kubernetes.authorization.ResourceCheck"),
    PLAIN(DECISION, "kubernetes.authorization.Decision"),
    PLAIN(OBJECT, "object"),
    PLAIN(DYN, "dyn"),
};

const char *cel__kind_name(enum cel_kind kind)
{
    return cel_plain_types[kind].name;
}

void cel_type_append(struct buf *out, const struct cel_type *type)
{
    static const char *const short_names[CEL_PARAMETER] = {
        [CEL_NULL] = "null", [CEL_DURATION] = "duration", [CEL_TIMESTAMP] = "timestamp"};
    const char *name = type->kind == CEL_OBJECT ? type->name : short_names[type->kind];
    buf_puts(out, name ? name : cel__kind_name(type->kind));
    if (!type->item || out->len > ERR_MESSAGE_MAX)
        return;
    buf_putc(out, '(');
    if (type->key) {
        cel_type_append(out, type->key);
        buf_puts(out, ", ");
    }
    cel_type_append(out, type->item);
    buf_putc(out, ')');
}

struct cel_type *cel_type_new(struct cel_unit *unit, enum cel_kind kind, const struct cel_type *key,
                              const struct cel_type *item)
{
    struct cel_type *type = cel_unit_alloc(unit, sizeof(*type));
    *type = (struct cel_type){.kind = kind, .key = key, .item = item, .json_len_min = 2};
    return type;
}

struct cel_type *cel_type_new_object(struct cel_unit *unit, const char *name, size_t fields_max)
{
    struct cel_type *type = cel_type_new(unit, CEL_OBJECT, NULL, NULL);
    type->name = cel_unit_strdup(unit, name);
    type->fields = cel_unit_alloc(unit, fields_max * sizeof(*type->fields));
    return type;
}

/* The index of the first field that does not come before the name. */
static size_t place_of(const struct cel_type *object, const char *name, size_t len)
{
    size_t low = 0, high = object->field_count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strncmp(object->fields[middle].name, name, len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* A field hides an earlier one of its name. */
void cel_type_add_field(struct cel_type *object, const char *name, const struct cel_type *type)
{
    size_t at = place_of(object, name, strlen(name));
    memmove(object->fields + at + 1, object->fields + at,
            (object->field_count - at) * sizeof(*object->fields));
    object->fields[at] = (struct cel_field){name, type, object->field_count++};
}

const struct cel_field *cel_type_field(const struct cel_type *object, const char *name, size_t len)
{
    size_t at = place_of(object, name, len);
    bool found = at < object->field_count && cel__is(cel__string(name, len), object->fields[at].name);
    return found ? &object->fields[at] : NULL;
}

bool cel_is_reserved(const char *word, size_t len)
{
    static const char words[][10] = {"as",   "break",     "const", "continue", "else",   "false",
                                     "for",  "function",  "if",    "import",   "in",     "let",
                                     "loop", "namespace", "null",  "package",  "return", "true",
                                     "var",  "void",      "while"};
    for (size_t i = 0; i < CEL__COUNT(words); i++)
        if (cel__is(cel__string(word, len), words[i]))
            return true;
    return false;
}

/* Puts the first character or escape of rest into the run's buffer, and returns its length. */
static size_t unescape_one(struct cel_run *run, const char *rest, size_t rest_len)
{
    static const char *const escapes[][2] = {
        {"__underscores__", "__"}, {"__dot__", "."}, {"__dash__", "-"}, {"__slash__", "/"}};
    for (size_t i = 0; i < CEL__COUNT(escapes); i++) {
        size_t len = strlen(escapes[i][0]);
        if (len <= rest_len && !memcmp(rest, escapes[i][0], len)) {
            cel__put(run, escapes[i][1], strlen(escapes[i][1]));
            return len;
        }
    }
    cel__put(run, rest, 1);
    return 1;
}

struct cel_value cel__unescape(struct cel_run *run, struct cel_value name)
{
    const char *first = memmem(name.text, name.len, "__", 2);
    if (!first)
        return name;
    if (first == name.text && name.len > 4 && !memcmp(name.text + name.len - 2, "__", 2) &&
        cel_is_reserved(name.text + 2, name.len - 4))
        return cel__string(name.text + 2, name.len - 4);
    cel__text(run);
    for (size_t at = 0; at < name.len;)
        at += unescape_one(run, name.text + at, name.len - at);
    return cel__text_value(run);
}
