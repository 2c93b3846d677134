/* The features that extend the API server, for api_options. */
#ifndef KATENA_FEATURES_FEATURES_H
#define KATENA_FEATURES_FEATURES_H

#include "http/extension.h"

extern const struct api_extension *const api_features[];

#endif
