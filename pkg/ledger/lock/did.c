/* See did.h. An identifier is the multicodec type and the key, as one number in base 58. */
#include "lock/did.h"

#include <sodium.h>

#define BASE 58

static const char alphabet[] = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
static const uint8_t multicodec[] = {0xed, 0x01};

struct did did_of(const uint8_t key[TX_KEY_SIZE])
{
    struct did did = {DID_PREFIX};
    uint8_t number[sizeof(multicodec) + TX_KEY_SIZE];
    memcpy(mempcpy(number, multicodec, sizeof(multicodec)), key, TX_KEY_SIZE);
    for (size_t digit = DID_DIGITS; digit-- > 0;) {
        unsigned rest = 0;
        for (size_t i = 0; i < sizeof(number); i++) {
            rest = rest << 8 | number[i];
            number[i] = (uint8_t)(rest / BASE);
            rest %= BASE;
        }
        did.text[strlen(DID_PREFIX) + digit] = alphabet[rest];
    }
    return did;
}

bool did_parse(uint8_t key[TX_KEY_SIZE], const char *text)
{
    uint8_t number[sizeof(multicodec) + TX_KEY_SIZE] = {0};
    if (strlen(text) != strlen(DID_PREFIX) + DID_DIGITS)
        return false;
    for (const char *digit = text + strlen(DID_PREFIX); *digit; digit++) {
        unsigned carry = (unsigned)(strchrnul(alphabet, *digit) - alphabet);
        for (size_t i = sizeof(number); i-- > 0; carry >>= 8) {
            carry += (unsigned)number[i] * BASE;
            number[i] = (uint8_t)carry;
        }
    }
    memcpy(key, number + sizeof(multicodec), TX_KEY_SIZE);
    /* Encoding it again reveals a wrong prefix, type or digit, and an overflow. */
    return !strcmp(did_of(key).text, text) && crypto_core_ed25519_is_valid_point(key);
}
