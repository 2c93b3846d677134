/*
 * The size of a JSON value, for code that copies or multiplies it and must enforce a limit. Pure; any thread.
 */
#ifndef KATENA_CODEC_JSON_SIZE_H
#define KATENA_CODEC_JSON_SIZE_H

#include <jansson.h>
#include <stddef.h>

/* List items that are objects or lists, in one request. Each takes two or three bytes there, and up to a
 * thousand in memory once it has its defaults. */
#define JSON_ITEMS_MAX 100000
#define JSON_ITEMS_EXCEEDED "more than 100000 list items that are objects or lists"

struct json_size {
    size_t values;
    size_t items;  /* those that JSON_ITEMS_MAX counts */
    size_t text;   /* bytes of strings and member names */
    size_t memory; /* bytes of the heap that a deep copy takes, roughly */
    size_t depth;  /* 1 for a scalar */
};

/* All zero for NULL. */
struct json_size json_size_of(const json_t *value);

#endif
