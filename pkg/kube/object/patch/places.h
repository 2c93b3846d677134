/*
 * A hash index of the positions of list elements, for strategic merge patches, so that lists of thousands of
 * elements are merged and ordered in linear time.
 */
#ifndef KATENA_OBJECT_PLACES_H
#define KATENA_OBJECT_PLACES_H

#include <jansson.h>

/* An element is known by the value of its merge key, or by its own without one. */
struct places {
    json_t *index;
    const char *merge_key; /* NULL: none */
};

/* The places of all elements of list; the first counts of those that are equal. merge_key has to stay. */
void places_of(struct places *out, const json_t *list, const char *merge_key);
void places_free(struct places *places);

/* Notes an element that was put at the end of the list. */
void places_add(struct places *places, const json_t *item, size_t at);

/* The index of the element that equals item; -1 when there is none. */
long places_find(const struct places *places, const json_t *item);

/* Takes out of list what equals an element of items. */
void places_subtract(json_t *list, const json_t *items, const char *merge_key);

/*
 * merged in its final order, as a new list: the elements that wanted has in that order, the others as in
 * live; one of those stands before the first of the others that follows it in live. Elements that live does
 * not have go in front, each new one before the last, as they do upstream, where the comparison answers true
 * for them.
 */
json_t *places_order(const json_t *merged, const json_t *wanted, const json_t *live, const char *merge_key);

#endif
