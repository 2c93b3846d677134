/* What is given for a revocation: a serial number or a certificate. A serial number has one spelling. */
#include "base/mem.h"
#include "pki/client_cert.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    mem_auto char *text = mem_strndup(size ? (const char *)data : "", size);
    struct client_cert cert;
    if (client_cert_parse_serial(cert.serial, text) || !client_cert_read(&cert, text, NULL, NULL))
        assert(*cert.serial && !cert.serial[strspn(cert.serial, "0123456789abcdef")]);
    return 0;
}
