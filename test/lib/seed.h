/* The seed of a test that draws random numbers. ./hack/test finds it in the output, and retries with it. */
#ifndef KATENA_TEST_SEED_H
#define KATENA_TEST_SEED_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

/* That of the variable SEED, else a new one. Call it once in a program: it prints the line "seed N". */
static inline uint32_t seed_draw(void)
{
    const char *given = getenv("SEED");
    uint32_t seed = 0;
    if (given && *given)
        seed = (uint32_t)strtoul(given, NULL, 10);
    else if (getrandom(&seed, sizeof(seed), 0) != sizeof(seed))
        abort();
    printf("seed %u\n", seed);
    fflush(stdout);
    return seed;
}

#endif
