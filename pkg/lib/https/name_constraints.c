/* See name_constraints.h. */
#include "https/name_constraints.h"

#define PERMITTED_TAG 0xa0
#define EXCLUDED_TAG 0xa1

/* The minimum and maximum that may follow the name are unused, by the RFC. */
static bool take_subtree(struct der *subtrees, struct general_name *out)
{
    struct der subtree;
    return der_take_tagged(subtrees, DER_SEQUENCE, &subtree) && der_take(&subtree, &out->type, &out->value);
}

static bool check_subtrees(struct name_constraints *constraints, struct der subtrees)
{
    for (struct general_name subtree; subtrees.len; constraints->count++) {
        if (!take_subtree(&subtrees, &subtree))
            return false;
        if (!general_name_is_understood(&subtree))
            constraints->has_unknown = true;
        else if (!general_name_is_valid_subtree(&subtree))
            return false;
    }
    return true;
}

bool name_constraints_read(struct name_constraints *out, struct der extension)
{
    struct der members;
    *out = (struct name_constraints){0};
    if (!der_take_tagged(&extension, DER_SEQUENCE, &members) || extension.len)
        return false;
    der_take_tagged(&members, PERMITTED_TAG, &out->permitted);
    der_take_tagged(&members, EXCLUDED_TAG, &out->excluded);
    return !members.len && check_subtrees(out, out->permitted) && check_subtrees(out, out->excluded) &&
           out->count;
}

/* Without a permitted subtree of its type, any name is. IPv4 and IPv6 are one type. Beside a network of
 * IPv4-mapped addresses no address is, since Go then overlooks the networks that contain that one. */
static bool is_permitted(struct der subtrees, const struct general_name *name)
{
    bool restricted = false, within = false;
    for (struct general_name subtree; take_subtree(&subtrees, &subtree);) {
        if (subtree.type != name->type)
            continue;
        if (general_name_ends_in_mapped_ipv4(&subtree))
            return false;
        within |= general_name_is_within(name, &subtree);
        restricted = true;
    }
    return within || !restricted;
}

static bool is_excluded(struct der subtrees, const struct general_name *name)
{
    for (struct general_name subtree; take_subtree(&subtrees, &subtree);)
        if (subtree.type == name->type && general_name_overlaps(name, &subtree))
            return true;
    return false;
}

bool name_constraints_allow(const struct name_constraints *constraints, const struct general_name *name)
{
    return !general_name_is_understood(name) ||
           (general_name_is_comparable(name) && is_permitted(constraints->permitted, name) &&
            !is_excluded(constraints->excluded, name));
}

bool name_constraints_allow_all(const struct name_constraints *constraints, struct der alternative_names)
{
    struct der names;
    if (!der_take_tagged(&alternative_names, DER_SEQUENCE, &names))
        return false;
    for (size_t comparisons = constraints->count; names.len; comparisons += constraints->count) {
        struct general_name name;
        if (comparisons > NAME_CONSTRAINTS_COMPARISONS_MAX || !der_take(&names, &name.type, &name.value) ||
            !name_constraints_allow(constraints, &name))
            return false;
    }
    return true;
}
