/*
 * Validates the openAPIV3Schema of a CustomResourceDefinition. It must be structural (every value has one
 * type, and alternatives only restrict values), must not use the parts of JSON Schema that Kubernetes leaves
 * out, and must have valid defaults. Pure.
 */
#ifndef KATENA_KIND_CRD_SCHEMA_H
#define KATENA_KIND_CRD_SCHEMA_H

#include "kind/custom/custom.h"

/* at is the schema, which is decoded. has_status: its version has that subresource. */
void crd_schema_check(struct field_errors *errors, const struct where *at, const json_t *schema,
                      bool has_status);

/* Adds a warning for each format of texts that is not known. */
void crd_schema_warn(json_t *out, const json_t *schema);

/* crd_schema_lists.c: the list type and the map type of one schema. */
void crd_schema__check_collection(struct field_errors *errors, const struct where *at, const json_t *schema);
/* A keyword that has to be this text. */
void crd_schema__expect(struct field_errors *errors, const struct where *at, const json_t *schema,
                        const char *keyword, const char *text, const char *detail);

#define AT_PROPERTY(at, name) AT_KEY(AT((at), "properties"), (name))

#endif
