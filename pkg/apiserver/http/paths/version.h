/* What /version and kubernetes_build_info report. */
#ifndef KATENA_HTTP_VERSION_H
#define KATENA_HTTP_VERSION_H

#include "base/architecture.h"
#include "katena_version.h"

#define KUBERNETES_VERSION ("v" KUBERNETES_RELEASE ".0+katena1")
#define VERSION_COMMIT ("katena-" KATENA_VERSION)
#define VERSION_TREE_STATE "clean"
#define VERSION_BUILD_DATE "1970-01-01T00:00:00Z"
#define VERSION_COMPILER "gcc"
#define VERSION_PLATFORM ("linux/" ARCHITECTURE)

#endif
