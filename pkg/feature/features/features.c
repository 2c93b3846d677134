/* See features.h. */
#include "features/features.h"

extern const struct api_extension billing_extension, dashboard_extension, diagnosis_extension,
    health_extension, history_extension, links_extension, undo_extension;

const struct api_extension *const api_features[] = {
    &history_extension,   &undo_extension,      &health_extension, &billing_extension,
    &diagnosis_extension, &dashboard_extension, &links_extension,  NULL};
