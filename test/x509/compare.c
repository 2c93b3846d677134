/* Reads the lines of chains.go. No chain that Go refuses may be accepted, and no usual one that it accepts
 * refused. */
#include "base/mem.h"
#include "https/x509_verify.h"

#include <assert.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define NOW_S 1800000000

enum { VERDICT, FORM, HOST, ROOT, INTERMEDIATE, LEAF, FIELDS };

static gnutls_datum_t from_hex(char *text)
{
    gnutls_datum_t der;
    int rc = gnutls_hex_decode2(&(gnutls_datum_t){(unsigned char *)text, (unsigned)strlen(text)}, &der);
    assert(!rc);
    return der;
}

static bool is_accepted(char *const *fields, struct err *err)
{
    gnutls_datum_t root = from_hex(fields[ROOT]), pem;
    gnutls_datum_t shown[] = {from_hex(fields[LEAF]), from_hex(fields[INTERMEDIATE])};
    int rc = gnutls_pem_base64_encode2("CERTIFICATE", &root, &pem);
    assert(!rc);
    rc = x509_check_server(shown, 2, &(struct x509_terms){(char *)pem.data, fields[HOST], NOW_S, false}, err);
    gnutls_free(root.data);
    gnutls_free(pem.data);
    gnutls_free(shown[0].data);
    gnutls_free(shown[1].data);
    return !rc;
}

int main(void)
{
    mem_auto char *line = NULL;
    size_t size = 0, accepted = 0, refused = 0, stricter = 0, wrong = 0;
    while (getline(&line, &size, stdin) > 0) {
        mem_auto char *copy = mem_strdup(line);
        char *fields[FIELDS], *rest = copy;
        for (int i = 0; i < FIELDS; i++) {
            fields[i] = strsep(&rest, " \n");
            assert(fields[i]);
        }
        struct err err = {0};
        bool by_go = !strcmp(fields[VERDICT], "accepted"), by_us = is_accepted(fields, &err);
        if (by_go == by_us)
            ++*(by_us ? &accepted : &refused);
        else if (by_go && !strcmp(fields[FORM], "odd"))
            stricter++;
        else if (++wrong <= 10)
            printf("%s: %s", by_us ? "accepted" : err.message, line);
    }
    printf("both accept %zu and refuse %zu; only Go accepts %zu odd ones; %zu wrong\n", accepted, refused,
           stricter, wrong);
    return wrong || !accepted || !refused;
}
