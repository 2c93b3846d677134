/* The parts of a distinguished name. Pure. */
#ifndef KATENA_PKI_DN_H
#define KATENA_PKI_DN_H

#include <stdbool.h>
#include <stddef.h>

/* GnuTLS gives a part as RFC 4514 writes it, "Doe\, Jane"; this makes it the text that it is, in place. len
 * is as GnuTLS has told. False: it is no text, or has a NUL. */
bool dn_unescape(char *part, size_t len);
/* The same for a part in DER, of the types that hold UTF-8 or less. */
bool dn_decode(char *part, size_t len);

#endif
