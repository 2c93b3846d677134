/* The certificates that a server presents: DER, one after the other. The last one is the bundle. */
#include "https/x509_verify.h"
#include "https/certificate.h"
#include "https/der.h"

#include <assert.h>

#define CHAIN_MAX 4
#define HOST "hook.bank.example"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A changed issuer fails at its signature, so its constraints are applied by themselves as well. */
static void apply_constraints(const gnutls_datum_t *chain, unsigned count)
{
    struct certificates list = {0};
    for (unsigned i = 0; i < count; i++)
        certificates_add_der(&list, &chain[i]);
    for (size_t i = 1; i < list.count; i++)
        certificate_permits(&list.items[i], &list.items[0], HOST);
    certificates_free(&list);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    gnutls_datum_t chain[CHAIN_MAX], pem;
    unsigned count = 0;
    for (struct der rest = {data, size}, content; count < CHAIN_MAX; count++) {
        const uint8_t *start = rest.bytes;
        if (!der_take_tagged(&rest, DER_SEQUENCE, &content))
            break;
        chain[count] = (gnutls_datum_t){(unsigned char *)start, (unsigned)(rest.bytes - start)};
    }
    if (!count || gnutls_pem_base64_encode2("CERTIFICATE", &chain[count - 1], &pem))
        return 0;
    struct x509_terms terms = {(const char *)pem.data, HOST, 1800000000, false};
    int rc = x509_check_server(chain, count, &terms, NULL);
    assert(!rc || rc == ERR_UNAVAILABLE);
    assert(rc || !x509_check_name_constraints(chain, count, &terms, NULL));
    apply_constraints(chain, count);
    gnutls_free(pem.data);
    return 0;
}
