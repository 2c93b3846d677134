/* Validation and display code that PersistentVolumes, their claims and their classes share. */
#ifndef KATENA_KIND_VALIDATE_STORAGE_H
#define KATENA_KIND_VALIDATE_STORAGE_H

#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

/* spec.accessModes; required says what is missing where there are none. */
void check_access_modes(struct field_errors *errors, const struct where *at, const json_t *modes,
                        const char *required);
/* The spec of a claim, which may be a template. */
void check_claim_spec(struct field_errors *errors, const struct where *at, const json_t *spec);
/* What it is filled from, and the class of its attributes: what is asked of a new one alone. */
void check_new_claim_spec(struct field_errors *errors, const struct where *at, const json_t *spec);
void warn_of_claim_spec(json_t *out, const struct where *at, const json_t *spec);
/* An amount that there must be more than nothing of. */
void check_amount(struct field_errors *errors, const struct where *at, const json_t *amount);
/* A status without a phase is Pending. */
void default_storage_phase(json_t *object);
/* The source of a PersistentVolume; sources that a Pod has, too, are checked as there. */
void check_persistent_source(struct field_errors *errors, const struct where *at, const json_t *spec);
/* Its iscsi or fc, or that of a Pod's volume. Stored objects may have these wrong. */
void check_disk(struct field_errors *errors, const struct where *at, const json_t *volume);

/* Of classes: who is asked, with which settings, and that the members (NULL-terminated) stay as they are. */
void check_provisioner(struct field_errors *errors, const struct where *at, const char *provisioner);
void check_parameters(struct field_errors *errors, const struct where *at, const json_t *parameters);
void check_class_unchanged(struct field_errors *errors, const json_t *class, const json_t *old,
                           const char *const *names);
/* The name of a CSI driver. */
void check_driver_name(struct field_errors *errors, const struct where *at, const char *name);

/* The annotations of object/storage_trash.h, where they are new or changed: on a claim, class or volume; on a
 * namespace. */
void check_trash_annotation(struct field_errors *errors, const json_t *object, const json_t *old);
void check_trash_retention(struct field_errors *errors, const json_t *namespace, const json_t *old);

/* "RWO,ROX" */
json_t *table__access_modes(const json_t *modes);
/* status.phase, or that the object is being deleted. */
json_t *table__storage_phase(const struct table__call *call);
json_t *table__storage_class(const struct table__call *call);
json_t *table__volume_mode(const struct table__call *call);
json_t *table__attributes_class(const struct table__call *call);

#endif
