/* find_bytes against memmem. */
#include "unit.h"

#include "base/find.h"
#include "base/mem.h"

static char *random_bytes(unsigned *seed, size_t len, int letters)
{
    char *bytes = mem_alloc(len);
    for (size_t i = 0; i < len; i++)
        bytes[i] = "a\xff\0\":b"[rand_r(seed) % letters];
    return bytes;
}

/* With few letters, much nearly fits. The part is put at each place, and at none. */
static void test_it_finds_what_memmem_finds(void **state)
{
    (void)state;
    static const size_t part_lens[] = {0, 1, 2, 3, 6, 15, 16, 17, 64, 65};
    unsigned seed = 1;
    for (size_t len = 0; len < 120; len++) {
        for (size_t p = 0; p < sizeof(part_lens) / sizeof(*part_lens); p++) {
            for (size_t at = 0, part_len = part_lens[p]; at <= len; at++) {
                int letters = 2 + rand_r(&seed) % 5;
                mem_auto char *text = random_bytes(&seed, len, letters);
                mem_auto char *part = random_bytes(&seed, part_len, letters);
                memcpy(text + at, part, part_len < len - at ? part_len : len - at);
                assert_ptr_equal(find_bytes(text, len, part, part_len), memmem(text, len, part, part_len));
            }
        }
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_it_finds_what_memmem_finds),
};

UNIT_MAIN(tests)
