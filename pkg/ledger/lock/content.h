/*
 * The fields of an object that a lock protects, and their digest. All other fields are free: they can be
 * written without signatures. This is part of the consensus rules. Pure.
 *
 * The caller owns the returned values, which share their members with the arguments.
 */
#ifndef KATENA_LOCK_CONTENT_H
#define KATENA_LOCK_CONTENT_H

#include "lock/lock.h"

#define LOCK_SALT_SIZE 32

/* The object without its free fields. */
json_t *lock_protected(const json_t *object);
/* The protected fields of one object with the free fields of another. */
json_t *lock_combine(const json_t *protected_from, const json_t *free_from);
bool lock_same_protected(const json_t *a, const json_t *b);

/* salt NULL: zeros, as for all objects that are not encrypted. */
void lock_digest(uint8_t out[HASH_SIZE], const json_t *object, const uint8_t *salt);
bool lock_matches(const struct lock *lock, const json_t *object, const uint8_t *salt);

/* Parses the stored text of a locked object. NULL if readers could take it for different objects: it has
 * duplicate members, its metadata is out of order, or rv_offset is not at its resourceVersion. Also NULL if
 * it is being deleted. */
json_t *lock_parse(const void *text, size_t len, uint32_t rv_offset);

/* Whether the object differs from the old one only in having the storage version of its
 * CustomResourceDefinition, and that converts without a webhook. */
bool lock_is_migration(const json_t *old, const json_t *object, const json_t *definition);

/* Whether the key is that of a Namespace or a CustomResourceDefinition, and whether deleting it would delete
 * an object. */
bool lock_is_container(const struct resource_key *key);
bool lock_contains(const struct resource_key *container, const struct resource_key *object);
/* The key that an object's CustomResourceDefinition would have. It points into name. */
struct resource_key lock_definition_key(struct buf *name, const struct resource_key *object);

#endif
