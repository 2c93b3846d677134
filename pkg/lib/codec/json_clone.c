/* See json_clone.h. */
#include "codec/json_clone.h"

json_t *json_clone(const json_t *value)
{
    json_t *from = (json_t *)value, *to;
    if (json_is_array(from)) {
        to = json_array();
        for (size_t i = 0; i < json_array_size(from); i++)
            json_array_append_new(to, json_clone(json_array_get(from, i)));
        return to;
    }
    if (!json_is_object(from))
        return json_copy(from);
    to = json_object();
    for (void *at = json_object_iter(from); at; at = json_object_iter_next(from, at))
        json_object_setn_new_nocheck(to, json_object_iter_key(at), json_object_iter_key_len(at),
                                     json_clone(json_object_iter_value(at)));
    return to;
}
