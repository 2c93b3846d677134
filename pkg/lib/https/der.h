/* Reads DER values with one-byte tags and minimal lengths. Nothing is copied. Any thread. */
#ifndef KATENA_HTTPS_DER_H
#define KATENA_HTTPS_DER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DER_BIT_STRING 0x03
#define DER_SEQUENCE 0x30

/* Borrowed bytes. */
struct der {
    const uint8_t *bytes;
    size_t len;
};

/* Takes the first value off `from`. False when there is none or it is malformed; `from` is unchanged then. */
bool der_take(struct der *from, uint8_t *tag, struct der *content);
/* The same, but false too when the value has another tag. */
bool der_take_tagged(struct der *from, uint8_t tag, struct der *content);

#endif
