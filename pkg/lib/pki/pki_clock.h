/* The time by which GnuTLS verifies certificates in this process. Any thread. */
#ifndef KATENA_PKI_CLOCK_H
#define KATENA_PKI_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

/* From now on that is clock_wall_us. */
void pki_clock_install(void);

/* The time of the newest block. If the clock is behind it, a certificate may seem to be not yet valid. */
void pki_clock_note(int64_t chain_us);
/* This thread verifies by that time instead, or no longer does. */
void pki_clock_use_chain(bool use);

#endif
