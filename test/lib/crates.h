/* A custom resource for tests: the Crate of test.katena.io. It is stored as v1, and served as v2, too. */
#ifndef KATENA_TEST_CRATES_H
#define KATENA_TEST_CRATES_H

#include "json_text.h"

#include "codec/json.h"
#include "object/custom/crd.h"
#include "object/custom/crd_status.h"

/* Its definition, in which both versions have these properties and further members; texts as for jq. */
static inline json_t *crates_definition(const char *properties, const char *more)
{
    json_t *definition =
        jq("{'apiVersion':'apiextensions.k8s.io/v1','kind':'CustomResourceDefinition',"
           "'metadata':{'name':'crates.test.katena.io'},"
           "'spec':{'group':'test.katena.io','scope':'Namespaced','versions':[],"
           "'names':{'plural':'crates','singular':'crate','kind':'Crate','listKind':'CrateList'}}}");
    for (int i = 1; i <= 2; i++)
        json_array_append_new(json_at(definition, "spec", "versions"),
                              jq("{'name':'v%d','served':true,'storage':%s,"
                                 "'schema':{'openAPIV3Schema':{'type':'object','properties':{%s}}}%s%s}",
                                 i, i == 1 ? "true" : "false", properties, *more ? "," : "", more));
    return definition;
}

/* The built-in kinds and such crates. The caller has the one reference. */
static inline const struct kind_set *crates_set_of(const char *properties)
{
    json_auto_t *definition = crates_definition(properties, "");
    crd_status_update(definition, kind_set_built_in(), 0);
    struct crd *crates = crd_new(definition, true);
    assert_non_null(crates);
    const struct kind_set *set = kind_set_new(&crates, 1);
    crd_release(crates); /* the set has it */
    return set;
}

static inline const struct kind_set *crates_set(void)
{
    return crates_set_of("'size':{'type':'integer'}");
}

#endif
