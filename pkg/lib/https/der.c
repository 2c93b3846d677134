/* See der.h. */
#include "https/der.h"

#define LONG_TAG 0x1f
#define LONG_LENGTH 0x80

bool der_take(struct der *from, uint8_t *tag, struct der *content)
{
    if (from->len < 2 || (from->bytes[0] & LONG_TAG) == LONG_TAG)
        return false;
    size_t head = 2, len = from->bytes[1];
    if (len >= LONG_LENGTH) {
        head += len - LONG_LENGTH;
        if (head == 2 || head > 6 || head > from->len || !from->bytes[2])
            return false;
        len = 0;
        for (size_t i = 2; i < head; i++)
            len = len << 8 | from->bytes[i];
        if (len < LONG_LENGTH)
            return false;
    }
    if (len > from->len - head)
        return false;
    *tag = from->bytes[0];
    *content = (struct der){from->bytes + head, len};
    *from = (struct der){from->bytes + head + len, from->len - head - len};
    return true;
}

bool der_take_tagged(struct der *from, uint8_t tag, struct der *content)
{
    uint8_t found;
    return from->len && from->bytes[0] == tag && der_take(from, &found, content);
}
