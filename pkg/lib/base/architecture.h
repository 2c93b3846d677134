/* The CPU architecture that this program was built for, by the name that Kubernetes and images use. */
#ifndef KATENA_BASE_ARCHITECTURE_H
#define KATENA_BASE_ARCHITECTURE_H

#if defined(__x86_64__)
#define ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define ARCHITECTURE "arm64"
#else
#error "katena supports amd64 and arm64"
#endif

#endif
