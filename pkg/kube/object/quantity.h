/* resource.Quantity ("500m", "1Gi", "1e3"): exact for what fits a node. Pure, no floats. */
#ifndef KATENA_OBJECT_QUANTITY_H
#define KATENA_OBJECT_QUANTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The value in thousandths, rounded up, saturating; false when text is no quantity. */
bool quantity_milli(const char *text, int64_t *milli);

/* The value in whole units, rounded up, saturating. */
bool quantity_value(const char *text, int64_t *value);

/* The sum of two amounts, neither below zero; saturating. */
int64_t quantity_sum(int64_t a, int64_t b);

/* Whether the value has parts below 10^exponent: "2.953513" has some below a thousandth. */
bool quantity_is_finer(const char *text, int exponent);

/* The canonical form: "0.5" becomes "500m", "1024Mi" "1Gi". Returns false when text is no quantity. */
bool quantity_canonical(char *out, size_t size, const char *text);

/* The value as digits * 10^exponent, for reckoning with quantities of any size. */
__extension__ typedef __int128 quantity_digits;
struct quantity_decimal {
    quantity_digits digits;
    int exponent;
    bool is_long; /* Kubernetes does not hold it in 64 bits, which it decides by the text */
};
/* Returns why text is no quantity, in Kubernetes' words, or NULL. */
const char *quantity_decimal(struct quantity_decimal *out, const char *text);

#endif
