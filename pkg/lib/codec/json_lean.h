/*
 * Parses objects without managedFields, for the node's own components, none of which needs field ownership.
 */
#ifndef KATENA_CODEC_JSON_LEAN_H
#define KATENA_CODEC_JSON_LEAN_H

#include "codec/json.h"

/* As json_parse_stored, without metadata.managedFields, which are half of a pod's values. An update that has
 * none keeps those of the object. The caller owns the result; NULL: the text is no JSON, as far as it was
 * read. */
json_t *json_parse_lean(const void *text, size_t len);

/* The same without the lists that are members of spec, too: a pod's containers and volumes are two thirds of
 * the rest. For counting and selecting; it must not be written back. */
json_t *json_parse_outline(const void *text, size_t len);

#endif
