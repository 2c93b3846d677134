/* See tls_warmup.h. */
#include "peer/tls_warmup.h"

#include "base/thread.h"

#include <openssl/decoder.h>
#include <openssl/ssl.h>

static void *warm(void *arg)
{
    EVP_PKEY *key = NULL;
    SSL_CTX_free(SSL_CTX_new(TLS_method()));
    OSSL_DECODER_CTX_free(OSSL_DECODER_CTX_new_for_pkey(&key, "PEM", NULL, NULL, 0, NULL, NULL));
    return arg;
}

void peers_warm_begin(struct peers_warmer *warmer)
{
    warmer->runs = !thread_start(&warmer->thread, THREAD("tls-warm-up"), warm, NULL, NULL);
}

void peers_warm_end(struct peers_warmer *warmer)
{
    if (warmer->runs)
        pthread_join(warmer->thread, NULL);
}
