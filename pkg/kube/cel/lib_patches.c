/* What only the mutations of a policy have: the types Object and JSONPatch, and jsonpatch.escapeKey. */
#include "cel/compile_internal.h"

struct cel__patch_type {
    struct cel__patch_type *next;
    struct cel_type *type;
};

bool cel__is_patch_type(const char *name)
{
    return !strcmp(name, CEL__JSON_PATCH) || !strcmp(name, CEL__OBJECT) ||
           !strncmp(name, CEL__OBJECT ".", sizeof(CEL__OBJECT));
}

static struct cel_type *new_type(struct cel_unit *unit, const char *name)
{
    struct cel_type *type = cel_type_new_object(unit, name, 4);
    type->has_any_field = strcmp(name, CEL__JSON_PATCH) != 0;
    if (type->has_any_field)
        return type;
    cel_type_add_field(type, "op", T_STRING);
    cel_type_add_field(type, "path", T_STRING);
    cel_type_add_field(type, "from", T_STRING);
    cel_type_add_field(type, "value", CEL_T(DYN));
    return type;
}

const struct cel_type *cel__patch_type(struct cel__compiler *c, const char *name)
{
    for (const struct cel__patch_type *known = c->unit->patch_types; known; known = known->next) {
        cel__spend(c->run, 1);
        if (!strcmp(known->type->name, name))
            return known->type;
    }
    struct cel__patch_type *added = cel_unit_alloc(c->unit, sizeof(*added));
    *added = (struct cel__patch_type){c->unit->patch_types, new_type(c->unit, name)};
    c->unit->patch_types = added;
    return added->type;
}

/* As one segment of a JSON pointer (RFC 6901). */
static struct cel_value escape_key(const struct cel__call *call)
{
    struct cel_value key = call->args[0];
    cel__text(call->run);
    for (size_t i = 0; i < key.len; i++) {
        const char *escape = key.text[i] == '~' ? "~0" : key.text[i] == '/' ? "~1" : NULL;
        cel__put(call->run, escape ?: key.text + i, escape ? 2 : 1);
    }
    return cel__text_value(call->run);
}

const struct cel__overload cel__patches[] = {
    {"jsonpatch.escapeKey", {T_STRING}, T_STRING, escape_key, .price = PRICE_SCAN},
    {0},
};
