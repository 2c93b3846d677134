/*
 * YAML as Kubernetes reads and writes it (sigs.k8s.io/yaml): a document becomes the JSON value that it
 * stands for. Plain scalars resolve by YAML 1.1 with Go's number syntax (`yes` is true, `0x10` is 16, `~` is
 * null; dates stay text), merge keys are followed, keys become text. Of duplicate keys the last one counts,
 * whether it is written or comes by `<<`. More than JSON_DEPTH_MAX levels and aliases that would blow a
 * document up are refused. A text may begin with a byte-order mark, that of UTF-16 included.
 *
 * Errors are ERR_BAD_REQUEST with Kubernetes' words: `error converting YAML to JSON: yaml: line 3: …`.
 */
#ifndef KATENA_CODEC_YAML_H
#define KATENA_CODEC_YAML_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* The first document; null for a text without one. The caller owns the result; NULL on error. */
json_t *yaml_parse(const void *text, size_t len, struct err *err);

/* The same; each key that was there before is noted in duplicates, a json array: `line 3: key "a" already set
 * in map` (json_note). */
json_t *yaml_parse_reporting(const void *text, size_t len, json_t *duplicates, struct err *err);

/* The same, but numbers and booleans stay the texts that they were written as. */
json_t *yaml_parse_texts(const void *text, size_t len, json_t *duplicates, struct err *err);

/* All documents that are not empty, as an array. The caller owns the result; NULL on error. */
json_t *yaml_parse_all(const void *text, size_t len, struct err *err);

/* Appends a value as one YAML document; members keep their order. */
void yaml_dump(struct buf *out, const json_t *value);

#endif
