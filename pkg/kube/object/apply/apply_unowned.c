/* The apply configurations of mutating admission policies; see apply.h. */
#include "object/apply/apply.h"

#include "codec/json.h"
#include "object/apply/field_check.h"
#include "object/apply/field_place.h"
#include "object/apply/field_walk.h"

/* Leaves the path of the first atomic list, map or struct of a value in path. */
static bool find_atomic(struct field_place place, const json_t *value, struct buf *path)
{
    size_t len = path->len, index;
    const char *name;
    json_t *part;
    if (place.shape == FIELD_LEAF)
        return json_is_array(value) || json_is_object(value);
    json_array_foreach(value, index, part)
    {
        path->len = len;
        buf_printf(path, "[%zu]", index);
        if (find_atomic(field_place_item(place), part, path))
            return true;
    }
    json_object_foreach((json_t *)value, name, part)
    {
        struct field_place member;
        path->len = len;
        buf_printf(path, ".%s", name);
        if (field_place_declares(place, name) && field_place_member(place, name, &member) &&
            find_atomic(member, part, path))
            return true;
    }
    return false;
}

int apply_without_owner(const struct schema_message *message, const json_t *object, const json_t *config,
                        json_t **out, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    if (field_check(message, config, err))
        return err_wrap(err, "invalid ApplyConfiguration");
    if (find_atomic(field_place_of_message(message), config, &path))
        return err_set(err, ERR_UNCLASSIFIED,
                       "invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: %s",
                       buf_str(&path));
    *out = field_walk_merge(message, object, config);
    return 0;
}
