/* Index terms: the values by which the store indexes an object. See kind.h. */
#include "kind/kind.h"

#include "codec/json.h"

#include <stdio.h>
#include <string.h>

#define OWNERS_MAX (TX_INDEX_TERMS_MAX - 2) /* a kind's own terms have room, too */

void kind_terms_add(struct kind_terms *terms, const char *name, const char *value)
{
    if (*value && terms->count < TX_INDEX_TERMS_MAX)
        terms->items[terms->count++] = (struct tx_index_term){name, value};
}

void kind_terms_add_port(struct kind_terms *terms, const char *name, int64_t port)
{
    if (port <= 0 || port > 65535 || terms->count == TX_INDEX_TERMS_MAX)
        return;
    char *text = terms->numbers[terms->count];
    snprintf(text, sizeof(terms->numbers[0]), "%d", (int)port);
    for (size_t i = 0; i < terms->count; i++)
        if (!strcmp(terms->items[i].name, name) && !strcmp(terms->items[i].value, text))
            return;
    kind_terms_add(terms, name, text);
}

void kind_terms_collect(struct kind_terms *terms, const struct schema_kind *kind, const json_t *object)
{
    size_t i;
    const json_t *owner;
    terms->count = 0;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner)
    {
        if (terms->count < OWNERS_MAX)
            kind_terms_add(terms, "owner", json_str_or_empty(owner, "uid"));
    }
    if (kind_rules(kind)->terms)
        kind_rules(kind)->terms(terms, object);
}
