/* JSON arrays of strings. */
#ifndef KATENA_CODEC_JSON_TEXTS_H
#define KATENA_CODEC_JSON_TEXTS_H

#include "codec/json.h"

/* The list may be NULL. */
static inline bool json_has_text(const json_t *list, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_or_empty_(json_array_get(list, i)), text))
            return true;
    return false;
}

#endif
