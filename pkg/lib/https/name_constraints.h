/*
 * The name constraints of a CA (RFC 5280, 4.2.1.10), by the rules of Go's crypto/x509. GnuTLS has other
 * rules: it compares domains case-sensitively, and accepts URIs, and addresses of a family, that no subtree
 * mentions. Pure; any thread.
 */
#ifndef KATENA_HTTPS_NAME_CONSTRAINTS_H
#define KATENA_HTTPS_NAME_CONSTRAINTS_H

#include "https/general_name.h"

#define NAME_CONSTRAINTS_COMPARISONS_MAX 250000 /* subtrees times names; more are refused */

/* Points into the extension that it was read from. */
struct name_constraints {
    struct der permitted, excluded;
    size_t count;     /* of the subtrees in both */
    bool has_unknown; /* a subtree is of a type that is not understood */
};

/* False when the extension, or a subtree of an understood type, is malformed. */
bool name_constraints_read(struct name_constraints *out, struct der extension);

/* Names of types that are not understood are allowed. */
bool name_constraints_allow(const struct name_constraints *constraints, const struct general_name *name);
/* All names of a subjectAltName extension; false when that is malformed. */
bool name_constraints_allow_all(const struct name_constraints *constraints, struct der alternative_names);

#endif
