/*
 * Shared by the validation code: the current field path, the wording of errors, and the checks that many
 * kinds share. Each error is worded like apimachinery's field.Error.
 */
#ifndef KATENA_KIND_VALIDATE_INTERNAL_H
#define KATENA_KIND_VALIDATE_INTERNAL_H

#include "kind/kind.h"
#include "object/selector/selector.h"

#include <stdint.h>

/* A place in an object, as a list that starts at the innermost member. It becomes a text only in a finding.
 */
struct where {
    const struct where *parent;
    const char *name; /* a member; NULL for an index or a key */
    size_t index;
    const char *key; /* of a map; NULL for an index */
};
#define AT(parent, name) (&(struct where){(parent), (name), 0, NULL})
#define AT_INDEX(parent, index) (&(struct where){(parent), NULL, (index), NULL})
#define AT_KEY(parent, key) (&(struct where){(parent), NULL, 0, (key)})

void where_append(struct buf *out, const struct where *at);

/* One finding each; detail may be "". Values are shown as Go's %q (texts) or as JSON. */
void error_required(struct field_errors *errors, const struct where *at, const char *detail);
void error_forbidden(struct field_errors *errors, const struct where *at, const char *detail);
/* Adds the members that differ, which says more than that something does. */
void error_changed(struct field_errors *errors, const struct where *at, const char *detail, const json_t *now,
                   const json_t *before);
void error_invalid(struct field_errors *errors, const struct where *at, const json_t *value,
                   const char *detail);
void error_invalid_text(struct field_errors *errors, const struct where *at, const char *value,
                        const char *detail);
void error_invalid_int(struct field_errors *errors, const struct where *at, int64_t value,
                       const char *detail);
void error_duplicate(struct field_errors *errors, const struct where *at, const json_t *value);
void error_duplicate_text(struct field_errors *errors, const struct where *at, const char *value);
void error_not_found(struct field_errors *errors, const struct where *at, const char *value);
void error_too_long(struct field_errors *errors, const struct where *at, int max);
void error_too_many(struct field_errors *errors, const struct where *at, size_t count, int max);
/* supported is NULL-terminated. */
void error_not_supported(struct field_errors *errors, const struct where *at, const char *value,
                         const char *const *supported);

/* Checks of one value. The value may be NULL or of another type: then it counts as absent or zero. */
bool check_name(struct field_errors *errors, const struct where *at, const char *value, name_check *check);
void check_required_name(struct field_errors *errors, const struct where *at, const char *value,
                         name_check *check);
void check_not_negative(struct field_errors *errors, const struct where *at, const json_t *value);
void check_range(struct field_errors *errors, const struct where *at, int64_t value, int64_t low,
                 int64_t high);
void check_port(struct field_errors *errors, const struct where *at, int64_t port);
void check_port_or_name(struct field_errors *errors, const struct where *at, const json_t *port);
/* An absent value is required, one that is not supported is named. */
void check_enum(struct field_errors *errors, const struct where *at, const char *value,
                const char *const *supported);
void check_immutable(struct field_errors *errors, const struct where *at, const json_t *value,
                     const json_t *old, const char *detail);
void check_ip(struct field_errors *errors, const struct where *at, const char *value);
void check_cidr(struct field_errors *errors, const struct where *at, const char *value);
bool is_ip(const char *text);
bool is_one_of(const char *value, const char *const *list);
/* Whether seen, an object that keeps them, had this pair of texts before. */
bool pair_occurs(json_t *seen, const char *first, const char *second);
/* The member as texts, never NULL; as a number, 0 when absent. */
const char *text_at(const json_t *object, const char *name);
int64_t int_at(const json_t *object, const char *name);

/* Sets a text that is absent or empty. */
void default_text(json_t *object, const char *name, const char *value);
/* Amounts of resources are kept in thousandths at the finest, rounded up. */
void round_resources(json_t *list);

/* Warnings: adds one about a place in the object, which may be NULL. */
void warn_at(json_t *out, const struct where *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void warn_of_new_pod(json_t *out, const json_t *pod);
/* Of what makes Pods from spec.template, when it is new or its spec has changed; the first also of its name.
 */
void warn_of_template(json_t *out, const json_t *object, const json_t *old);
void warn_of_template_alone(json_t *out, const json_t *object, const json_t *old);
/* The same of what makes them from spec.jobTemplate. */
void warn_of_job_template(json_t *out, const json_t *object, const json_t *old);
/* An amount of bytes that is not whole. */
void warn_of_fraction(json_t *out, const struct where *at, const char *amount);
void warn_of_template_at(json_t *out, const struct where *at, const json_t *template);

/* Labels, label selectors and metadata. */
void check_labels(struct field_errors *errors, const struct where *at, const json_t *labels);
/* The values that the operator takes; false when it is none of In, NotIn, Exists and DoesNotExist. */
bool check_operands(struct field_errors *errors, const struct where *at, const json_t *requirement);
void check_label_selector(struct field_errors *errors, const struct where *at, const json_t *selector);
void check_node_selector(struct field_errors *errors, const struct where *at, const json_t *selector);
void check_node_selector_term(struct field_errors *errors, const struct where *at, const json_t *term,
                              bool lax_values);
void check_metadata(struct field_errors *errors, const struct schema_kind *kind, const json_t *object,
                    name_check *name);
void check_metadata_update(struct field_errors *errors, const json_t *object, const json_t *old);
/* Of an object within a custom one, which need not have a name. */
void check_embedded_metadata(struct field_errors *errors, const struct where *at, const json_t *metadata);
/* What most kinds ask of finalizers: a domain and a slash, unless they are Kubernetes' own. */
bool is_qualified_finalizer(const char *name);
void check_finalizers_qualified(struct field_errors *errors, const json_t *object);
void check_template_metadata(struct field_errors *errors, const struct where *at, const json_t *metadata);

/* Pods, and the templates of pods in other kinds. */
void check_pod_spec(struct field_errors *errors, const struct where *at, const json_t *spec, bool is_pod);
void check_pod_template(struct field_errors *errors, const struct where *at, const json_t *template);
/* The template of what keeps Pods running: they restart always, and have no end. kind is for the texts. */
void check_kept_template(struct field_errors *errors, const struct where *at, const json_t *template,
                         const char *kind);
/* Whether the selector finds the Pods of the template, at at. */
void check_selected(struct field_errors *errors, const struct where *at, const json_t *template,
                    const struct selector *selector);
/* The selector and the template of Deployments and ReplicaSets; at is the spec. */
void check_selector_and_template(struct field_errors *errors, const struct where *at, const json_t *spec);
/* A number of Pods, or a percentage of them as text. The number in "25%", -1 when it is none; in either. */
void check_share(struct field_errors *errors, const struct where *at, const json_t *value);
long share_percent(const json_t *value);
long share_number(const json_t *value);
/* Its status: names are counters, and parts those that are part of status.replicas. Both end with NULL. */
void check_counts(struct field_errors *errors, const json_t *status, const char *const *names,
                  const char *const *parts);
/* Of ReplicaSets and ReplicationControllers: an update of the status, and that of a new object. */
void check_replicas_status(struct field_errors *errors, const json_t *object, const json_t *old);
void begin_without_replicas(json_t *object, int64_t now_us);
/* Files in a volume may not begin as those do that the kubelet puts there. */
void check_file_path(struct field_errors *errors, const struct where *at, const char *path);
/* Returns the volumes without findings by their names, for the containers; the caller owns the object. */
json_t *check_volumes(struct field_errors *errors, const struct where *at, const json_t *volumes);
void check_containers(struct field_errors *errors, const struct where *at, const json_t *spec,
                      const json_t *volumes);
/* Of one container; at is the list. */
void check_mounts(struct field_errors *errors, const struct where *at, const json_t *container,
                  const json_t *volumes);
void check_devices(struct field_errors *errors, const struct where *at, const json_t *container,
                   const json_t *volumes);
void check_restart(struct field_errors *errors, const struct where *at, const json_t *container, bool init);
void check_resize(struct field_errors *errors, const struct where *at, const json_t *policy_list,
                  const char *pod_restart);
void check_container_security(struct field_errors *errors, const struct where *at, const json_t *context,
                              bool host_users);
/* at is spec.securityContext. */
void check_pod_security(struct field_errors *errors, const struct where *at, const json_t *spec);
void check_host_ports(struct field_errors *errors, const struct where *at, const json_t *spec, bool is_pod);
void check_field_ref(struct field_errors *errors, const struct where *at, const json_t *ref, bool in_volume);
void check_resource_field_ref(struct field_errors *errors, const struct where *at, const json_t *ref,
                              bool in_volume);
/* The name of a resource that a container has, or that anything has. */
void check_resource_name(struct field_errors *errors, const struct where *at, const char *name,
                         bool of_container);
/* Only what Kubernetes knows itself may be promised more often than it is there. */
bool may_overcommit(const char *name);
/* Of a container, or of the whole Pod. */
void check_resources(struct field_errors *errors, const struct where *at, const json_t *resources,
                     bool of_container);
void check_affinity(struct field_errors *errors, const struct where *at, const json_t *affinity);
void check_spread(struct field_errors *errors, const struct where *at, const json_t *constraints);
void check_tolerations(struct field_errors *errors, const struct where *at, const json_t *tolerations);
void check_taint_effect(struct field_errors *errors, const struct where *at, const char *effect,
                        bool may_be_empty);
void check_relative_path(struct field_errors *errors, const struct where *at, const char *path);
/* Whether a part of the path is "..". */
bool steps_back(const char *path);

/* The data of ConfigMaps and Secrets: their size together, and what must stay once `immutable` is set. */
#define DATA_SIZE_MAX (1024 * 1024)
size_t check_data(struct field_errors *errors, const struct where *at, const json_t *data, bool encoded);
void check_sealed(struct field_errors *errors, const json_t *object, const json_t *old);

/* Ports and addresses of Services and their endpoints; at is the port, or the address itself. */
void check_protocol(struct field_errors *errors, const struct where *at, const json_t *port);
void check_endpoint_ip(struct field_errors *errors, const struct where *at, const char *text);
void check_legacy_ip(struct field_errors *errors, const struct where *at, const char *text);
/* Whether an earlier item had the same values of these members, which seen keeps. second may be NULL. */
bool occurs_before(json_t *seen, const json_t *item, const char *first, const char *second);

#endif
