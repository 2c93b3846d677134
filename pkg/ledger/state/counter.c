/* See counter.h. */
#include "state/counter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_word(const char *text)
{
    return *text && !strchr(text, ' ');
}

bool counter_claim_write(char out[TX_TERM_VALUE_MAX + 1], const struct counter_claim *claim)
{
    char limit[24] = "";
    if (claim->limit >= 0)
        snprintf(limit, sizeof(limit), " %" PRId64, claim->limit);
    int len = snprintf(out, TX_TERM_VALUE_MAX + 1, "%s %s %" PRId64 "%s", claim->counter, claim->name,
                       claim->amount, limit);
    return len <= TX_TERM_VALUE_MAX && is_word(claim->counter) && is_word(claim->name) && claim->amount > 0;
}

/* Returns where the next one begins. */
static const char *word_read(char out[TX_TERM_VALUE_MAX + 1], const char *text)
{
    size_t len = strcspn(text, " ");
    snprintf(out, TX_TERM_VALUE_MAX + 1, "%.*s", (int)len, text);
    return text + len + (text[len] == ' ');
}

bool counter_claim_read(struct counter_claim *out, const struct tx_index_term *term)
{
    char again[TX_TERM_VALUE_MAX + 1], *rest;
    if (strcmp(term->name, COUNTER_AMOUNT_TERM) != 0)
        return false;
    out->amount = strtoll(word_read(out->name, word_read(out->counter, term->value)), &rest, 10);
    out->limit = *rest ? strtoll(rest, NULL, 10) : COUNTER_NO_LIMIT;
    return counter_claim_write(again, out) && strcmp(again, term->value) == 0;
}

void counter_add_term(int64_t *sum, const struct counter_claim *of, const struct tx_index_term *term)
{
    struct counter_claim claim;
    if (counter_claim_read(&claim, term) && !strcmp(claim.counter, of->counter) &&
        !strcmp(claim.name, of->name))
        *sum = claim.amount > INT64_MAX - *sum ? INT64_MAX : *sum + claim.amount;
}

void counter_add_object(int64_t *sum, const struct counter_claim *of, const struct state_object *object)
{
    struct tx_index_term term;
    for (size_t at = 0; state_term_next(object, &at, &term);)
        counter_add_term(sum, of, &term);
}

struct count {
    const struct counter_claim *of;
    const struct resource_key *but;
    int64_t sum;
};

static void count_holder(void *arg, const struct state_object *object)
{
    struct count *count = arg;
    if (key_compare(&object->key, count->but) != 0)
        counter_add_object(&count->sum, count->of, object);
}

int64_t counter_held(struct state_view *view, const struct counter_claim *of, const struct resource_key *but)
{
    struct count count = {.of = of, .but = but};
    state_view_each(view, &(struct tx_index_term){COUNTER_TERM, of->counter}, count_holder, &count);
    return count.sum;
}
