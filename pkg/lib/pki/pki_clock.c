/* See pki_clock.h. */
#include "pki/pki_clock.h"

#include "base/clock.h"

#include <gnutls/gnutls.h>
#include <pthread.h>
#include <stdatomic.h>

static _Atomic int64_t newest_us;
static _Thread_local bool by_chain;

static time_t read_time(time_t *out)
{
    time_t now = (time_t)((by_chain ? newest_us : clock_wall_us()) / 1000000);
    if (out)
        *out = now;
    return now;
}

static void install(void)
{
    gnutls_global_set_time_function(read_time);
}

void pki_clock_install(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install);
}

void pki_clock_note(int64_t chain_us)
{
    newest_us = chain_us;
}

void pki_clock_use_chain(bool use)
{
    by_chain = use;
}
