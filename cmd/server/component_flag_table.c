/* Every flag of Kubernetes' components, and every field of a KubeletConfiguration; see component_flags.h. */
#include "component_flags.h"

/* clang-format off */
#define API COMPONENT_API
#define KUBELET COMPONENT_KUBELET
#define CONTROLLERS COMPONENT_CONTROLLERS
#define SCHEDULER COMPONENT_SCHEDULER
#define PROXY COMPONENT_PROXY
#define ALL (API | KUBELET | CONTROLLERS | SCHEDULER | PROXY)

#define PARSED(components, names, parser, ...) {components, FLAG_IMPLEMENTED, names, .parse = (parser), __VA_ARGS__}
#define AS(components, names, own, ...) {components, FLAG_IMPLEMENTED, names, .option = (own), __VA_ARGS__}
#define INTO(member) .offset = offsetof(struct server_arguments, node.member)
#define TEXT(name, member) PARSED(API, name, flag_parse_once, INTO(member))
#define TRUE_IF(components, names, these, why) {components, FLAG_ALREADY_TRUE, names, .values = (these), .note = (why)}
#define IGNORED_IF(components, names, these, why) {components, FLAG_IGNORED, names, .values = (these), .note = (why)}
#define REFUSED_IF(components, names, these, why) {components, FLAG_REFUSED, names, .values = (these), .note = (why)}
#define IGNORED(components, names, why) IGNORED_IF(components, names, NULL, why)
#define REFUSED(components, names, why) REFUSED_IF(components, names, NULL, why)

#define FIXED "katena has no such setting"
#define OWN_PORT "the metrics are at /metrics of the API server, and there is no other port"
#define OWN_CA "the cluster's own CA and keys are used"

const struct component_flag component_flags[] = {
    /* ---- All components ---- */
    PARSED(ALL, "feature-gates/featureGates", flag_parse_gates, .note = "a gate that katena does not already follow is ignored"),
    TRUE_IF(ALL, "profiling/enableProfilingHandler contention-profiling/enableContentionProfiling /enableDebugFlagsHandler",
            "false", "there is no such endpoint"),
    IGNORED(ALL, "profiling/enableProfilingHandler contention-profiling/enableContentionProfiling /enableDebugFlagsHandler "
            "debug-socket-path", "katena is not written in Go; use perf"),
    TRUE_IF(ALL, "v/logging.verbosity", "0", "it is the default"),
    IGNORED(ALL, "v/logging.verbosity vmodule logging-format log-* alsologtostderr logtostderr /logging.*",
            "use debug and log-format"),
    IGNORED(ALL, "allow-metric-labels* disabled-metrics show-hidden-metrics-for-version/showHiddenMetricsForVersion",
            "the metrics are fixed"),
    IGNORED(ALL, "emulated-version *emulation-forward-compatible min-compatibility-version help version write-config-to", FIXED),
    IGNORED(ALL & ~API, "kube-api-qps/kubeAPIQPS kube-api-burst/kubeAPIBurst kube-api-content-type/contentType kubeconfig master",
            "the component is a part of the node, and needs no client settings"),

    /* ---- TLS of the API server and the kubelet, which share it ---- */
    PARSED(API | KUBELET, "tls-cipher-suites/tlsCipherSuites", flag_parse_cipher_suites,
           .note = "for both the API and the kubelet's port, and also for TLS 1.3. The servers' setting holds for agents"),
    PARSED(API | KUBELET, "tls-min-version/tlsMinVersion", flag_parse_tls_version, .note = "likewise"),
    REFUSED(API | KUBELET, "tls-curve-preferences/tlsCurvePreferences", "the curves cannot be restricted"),
    IGNORED(API | KUBELET, "tls-cert-file/tlsCertFile tls-private-key-file/tlsPrivateKeyFile tls-sni-cert-key cert-dir",
            "use the options tls-cert-file and tls-private-key-file"),

    /* ---- The API server: serving ---- */
    AS(API, "advertise-address", "advertise-address", .yields = true),
    AS(API, "service-node-port-range", "service-node-port-range"),
    IGNORED(API, "bind-address secure-port", "in k3s this is an internal listener; use bind-address and https-listen-port"),
    TRUE_IF(API, "insecure-port", "0", "there is no such port"),
    TRUE_IF(API, "disable-http2-serving enable-priority-and-fairness enable-aggregator-routing allow-privileged", "true", "it is always so"),
    REFUSED(API, "allow-privileged", "enforce the Pod Security Standard baseline in admission-control-config-file"),
    TRUE_IF(API | CONTROLLERS, "enable-garbage-collector", "true", "it is always so"),
    REFUSED(API | CONTROLLERS, "enable-garbage-collector", "dependents are always deleted with their owner"),
    TRUE_IF(API, "enable-logs-handler", "false", "the API server has no /logs"),
    IGNORED(API, "max-requests-inflight max-mutating-requests-inflight max-connection-bytes-per-sec enable-priority-and-fairness",
            "use FlowSchemas and PriorityLevelConfigurations"),
    IGNORED(API, "request-timeout min-request-timeout kubelet-timeout livez-grace-period shutdown-* goaway-chance "
            "storage-initialization-timeout", "the timeouts are fixed"),
    IGNORED(API, "event-ttl", "Events are kept for an hour"),
    IGNORED(API, "cors-allowed-origins", "no other origin is allowed"),
    IGNORED(API, "strict-transport-security-directives external-hostname disable-http2-serving http2-* permit-*-sharing "
            "insecure-port enable-logs-handler enable-aggregator-routing delete-collection-workers endpoint-reconciler-type "
            "kubernetes-service-node-port coordinated-leadership-* peer-* tracing-config-file cloud-provider cloud-config", FIXED),
    TRUE_IF(API, "aggregator-reject-forwarding-redirect", "true", "redirects are not passed on"),
    IGNORED(API, "aggregator-reject-forwarding-redirect", "redirects are not passed on"),
    IGNORED(API | CONTROLLERS, "service-cluster-ip-range", "use service-cidr"),
    IGNORED(API, "kubelet-certificate-authority kubelet-client-* kubelet-preferred-address-types",
            "kubelets are reached over the nodes' own authenticated connections"),
    REFUSED(API, "egress-selector-config-file", "requests to webhooks and pods cannot be confined to a proxy"),
    PARSED(API, "runtime-config", flag_parse_apis, .note = "an API that katena lacks is ignored, and one that it serves cannot be turned off"),

    /* ---- The API server: storage ---- */
    REFUSED(API, "etcd-servers etcd-servers-overrides etcd-prefix", "the datastore is built in; use `katena import` for the data"),
    IGNORED(API, "etcd-* storage-backend storage-media-type watch-cache watch-cache-sizes lease-reuse-duration-seconds",
            "the datastore is built in"),
    REFUSED(API, "encryption-provider-config", "Secrets are always encrypted with the cluster's own key, and other kinds never"),
    IGNORED(API, "encryption-provider-config-automatic-reload", "use `katena node rotate-sealing-key`"),

    /* ---- The API server: authentication and authorization ---- */
    TEXT("token-auth-file", authn.token_file),
    TEXT("oidc-ca-file", authn.oidc.ca_file),
    TEXT("oidc-client-id", authn.oidc.client_id),
    TEXT("oidc-groups-claim", authn.oidc.groups_claim),
    TEXT("oidc-groups-prefix", authn.oidc.groups_prefix),
    TEXT("oidc-issuer-url", authn.oidc.issuer_url),
    TEXT("oidc-username-claim", authn.oidc.username_claim),
    TEXT("oidc-username-prefix", authn.oidc.username_prefix),
    PARSED(API, "oidc-required-claim", flag_parse_adding, INTO(authn.oidc.required_claims)),
    PARSED(API, "oidc-signing-algs", flag_parse_adding, INTO(authn.oidc.signing_algs)),
    PARSED(API, "service-account-issuer", flag_parse_issuer, .note = "tokens of the default issuer stay valid"),
    PARSED(API, "api-audiences", flag_parse_audiences, .note = "in addition to the default audience"),
    PARSED(API, "service-account-max-token-expiration", flag_parse_token_lifetime,
           .note = "as in Kubernetes, the default token of pods is still extended to a year, unless this is below 3607s"),
    PARSED(API, "service-account-extend-token-expiration", flag_parse_token_extension),
    TRUE_IF(API, "service-account-lookup enable-bootstrap-token-auth", "true", "it is always so"),
    IGNORED(API, "service-account-lookup", "a token is always checked against its service account"),
    REFUSED(API, "enable-bootstrap-token-auth", "bootstrap tokens are always accepted; delete their Secrets"),
    IGNORED(API, "service-account-jwks-uri", "the keys are at /openid/v1/jwks"),
    IGNORED(API, "anonymous-auth", "anonymous clients get only the health checks, /version, joining and the dashboard's static files"),
    REFUSED(API, "service-account-signing-* client-ca-file", OWN_CA),
    IGNORED(API, "service-account-key-file proxy-client-* requestheader-*", OWN_CA),
    REFUSED(API, "authentication-config", "use the flags oidc-*"),
    REFUSED(API, "authentication-token-webhook-config-file", "there is no webhook authentication; use the flags oidc-*"),
    TRUE_IF(API, "authorization-mode", "Node,RBAC|RBAC,Node|RBAC", "it is always so"),
    REFUSED(API, "authorization-mode authorization-config authorization-policy-file authorization-webhook-config-file",
            "the modes are always Node and RBAC"),
    IGNORED(API, "authentication-token-webhook-* authorization-webhook-*", "there are no such webhooks"),

    /* ---- The API server: admission and audit ---- */
    PARSED(API, "enable-admission-plugins disable-admission-plugins", flag_parse_plugins,
           .note = "a plugin that katena lacks, or cannot disable, is refused"),
    PARSED(API, "admission-control-config-file", flag_parse_admission_file, .note = "for PodSecurity and EventRateLimit"),
    REFUSED(API, "admission-control", "use enable-admission-plugins"),
    AS(API, NOT_READY_TOLERATION, NOT_READY_TOLERATION),
    AS(API, UNREACHABLE_TOLERATION, UNREACHABLE_TOLERATION),
    TEXT("audit-policy-file", audit.policy_file),
    TEXT("audit-log-path", audit.path),
    TEXT("audit-log-maxage", audit.max_age),
    TEXT("audit-log-maxbackup", audit.max_backup),
    TEXT("audit-log-maxsize", audit.max_size),
    TRUE_IF(API, "audit-log-format audit-log-mode audit-log-version", "json|blocking|audit.k8s.io/v1", "it is always so"),
    REFUSED_IF(API, "audit-log-mode", "blocking-strict", "a request does not fail when its event cannot be written"),
    IGNORED(API, "audit-log-*", "each event is written at once and whole, as JSON, and files are not compressed"),
    REFUSED(API, "audit-webhook-config-file", "events go only to audit-log-path; forward that file"),
    IGNORED(API, "audit-webhook-*", "there is no audit webhook"),

    /* ---- The kubelet: implemented settings ---- */
    PARSED(KUBELET, "config config-dir", NULL, .note = "a KubeletConfiguration, which flags and katena's options override"),
    PARSED(KUBELET, "max-pods/maxPods container-log-max-size/containerLogMaxSize container-log-max-files/containerLogMaxFiles "
           "image-gc-high-threshold/imageGCHighThresholdPercent image-gc-low-threshold/imageGCLowThresholdPercent "
           "eviction-soft/evictionSoft eviction-soft-grace-period/evictionSoftGracePeriod "
           "eviction-max-pod-grace-period/evictionMaxPodGracePeriod", flag_parse_kubelet_setting),
    PARSED(KUBELET, "pod-max-pids/podPidsLimit seccomp-default/seccompDefault", flag_parse_kubelet_setting,
           .note = "for pods that start afterwards"),
    PARSED(KUBELET, "system-reserved/systemReserved kube-reserved/kubeReserved", flag_parse_reserved, .note = "pid is ignored"),
    IGNORED_IF(KUBELET, "resolv-conf/resolvConf", "", "names are always forwarded to the resolvers of a file"),
    IGNORED_IF(KUBELET, "shutdown-grace-period/shutdownGracePeriod", "0|0s", "pods always get time to terminate"),
    AS(KUBELET, "allowed-unsafe-sysctls/allowedUnsafeSysctls", "allowed-unsafe-sysctls"),
    AS(KUBELET, "cluster-dns/clusterDNS", "cluster-dns"),
    AS(KUBELET, "container-runtime-endpoint/containerRuntimeEndpoint", "container-runtime-endpoint"),
    AS(KUBELET, "eviction-hard/evictionHard", "eviction-hard"),
    AS(KUBELET, "hostname-override", "node-name", .yields = true),
    AS(KUBELET, "node-ip", "node-ip"),
    AS(KUBELET, "node-labels", "node-label"),
    AS(KUBELET, "port/port", "kubelet-port"),
    AS(KUBELET, "protect-kernel-defaults/protectKernelDefaults", "protect-kernel-defaults"),
    AS(KUBELET, "register-with-taints/registerWithTaints", "node-taint"),
    AS(KUBELET, "resolv-conf/resolvConf", "resolv-conf"),
    AS(KUBELET, "root-dir", "kubelet-root-dir"),
    AS(KUBELET, "shutdown-grace-period/shutdownGracePeriod", "shutdown-grace-period"),

    /* ---- The kubelet: its API ---- */
    TRUE_IF(KUBELET, "anonymous-auth/authentication.anonymous.enabled /enableSystemLogQuery", "false", "it is always so"),
    TRUE_IF(KUBELET, "authentication-token-webhook/authentication.webhook.enabled enable-server/enableServer "
            "enable-debugging-handlers/enableDebuggingHandlers /enableSystemLogHandler", "true", "it is always so"),
    TRUE_IF(KUBELET, "authorization-mode/authorization.mode", "Webhook", "it is always so"),
    TRUE_IF(KUBELET, "read-only-port/readOnlyPort healthz-port/healthzPort", "0", "there is no such port"),
    TRUE_IF(KUBELET, "address/address", "0.0.0.0|::", "it is the default"),
    REFUSED(KUBELET, "address/address enable-server/enableServer", "use bind-address, or `kubelet-port: 0`"),
    REFUSED(KUBELET, "authentication-token-webhook/authentication.webhook.enabled enable-debugging-handlers/enableDebuggingHandlers "
            "/enableSystemLogHandler", "it cannot be turned off; withhold the permission with RBAC"),
    IGNORED(KUBELET, "anonymous-auth/authentication.anonymous.enabled authorization-mode/authorization.mode read-only-port/readOnlyPort "
            "healthz-port/healthzPort healthz-bind-address/healthzBindAddress authentication-token-webhook-cache-ttl "
            "authorization-webhook-cache-* /authentication.webhook.cacheTTL /authorization.webhook.*",
            "there is one port, at which the API server authenticates and authorizes each request"),
    TRUE_IF(KUBELET, "rotate-certificates/rotateCertificates", "true", "nodes renew their certificates"),
    IGNORED(KUBELET, "rotate-certificates/rotateCertificates rotate-server-certificates/serverTLSBootstrap bootstrap-kubeconfig "
            "client-ca-file/authentication.x509.clientCAFile", OWN_CA),
    TRUE_IF(KUBELET, "streaming-connection-idle-timeout/streamingConnectionIdleTimeout", NULL, "it has no effect in Kubernetes either"),

    /* ---- The kubelet: pods ---- */
    TRUE_IF(KUBELET, "cpu-manager-policy/cpuManagerPolicy memory-manager-policy/memoryManagerPolicy "
            "topology-manager-policy/topologyManagerPolicy /memoryReservationPolicy", "none", "it is always so"),
    IGNORED(KUBELET, "cpu-manager-* memory-manager-policy topology-manager-* reserved-cpus/reservedSystemCPUs "
            "reserved-memory/reservedMemory qos-reserved/qosReserved /cpuManager* /memoryManagerPolicy /topologyManager* "
            "/memoryReservationPolicy /memoryThrottlingFactor", "no processors or memory are set aside for single pods"),
    TRUE_IF(KUBELET, "cpu-cfs-quota/cpuCFSQuota enable-controller-attach-detach/enableControllerAttachDetach "
            "local-storage-capacity-isolation/localStorageCapacityIsolation register-node/registerNode "
            "make-iptables-util-chains/makeIPTablesUtilChains", "true", "it is always so, or needs nothing"),
    TRUE_IF(KUBELET, "fail-swap-on/failSwapOn fail-cgroupv1/failCgroupV1 runonce/runOnce", "false", "it is always so"),
    TRUE_IF(KUBELET, "cgroup-driver/cgroupDriver", "cgroupfs", "it is so with the node's own containerd"),
    IGNORED(KUBELET, "cgroup-driver/cgroupDriver", "the kubelet uses the cgroup driver of the runtime"),
    IGNORED(KUBELET, "cgroup-root/cgroupRoot cgroups-per-qos/cgroupsPerQOS kubelet-cgroups/kubeletCgroups "
            "system-cgroups/systemCgroups runtime-cgroups kube-reserved-cgroup/kubeReservedCgroup "
            "system-reserved-cgroup/systemReservedCgroup enforce-node-allocatable/enforceNodeAllocatable "
            "cpu-cfs-quota/cpuCFSQuota cpu-cfs-quota-period/cpuCFSQuotaPeriod /singleProcessOOMKill /memorySwap.swapBehavior",
            "pods are in the cgroup /katena or katena.slice, with the limits of their specs"),
    IGNORED(KUBELET, "eviction-minimum-reclaim/evictionMinimumReclaim /mergeDefaultEvictionSettings "
            "eviction-pressure-transition-period/evictionPressureTransitionPeriod kernel-memcg-notification/kernelMemcgNotification "
            "experimental-allocatable-ignore-eviction", "only the thresholds and their grace periods can be set"),
    IGNORED(KUBELET, "pod-manifest-path/staticPodPath manifest-url/staticPodURL manifest-url-header /staticPodURLHeader*",
            "static pods are read from pod-manifests in the data directory"),
    IGNORED(KUBELET, "/shutdownGracePeriodCriticalPods /shutdownGracePeriodByPodPriority", "shutdown-grace-period is for all pods"),
    IGNORED(KUBELET, "cluster-domain/clusterDomain", "use cluster-domain on the servers"),
    IGNORED(KUBELET, "/podLogsDir", "use host-log-dir"),
    REFUSED(KUBELET, "/defaultPodSysctls*", "set them in the pods, or with a MutatingAdmissionPolicy"),
    TRUE_IF(KUBELET, "/imagePullCredentialsVerificationPolicy", "NeverVerifyPreloadedImages", "it is always so"),
    IGNORED_IF(KUBELET, "/imagePullCredentialsVerificationPolicy", "NeverVerify", "credentials are verified, except for imported images"),
    REFUSED(KUBELET, "/imagePullCredentialsVerificationPolicy", "use the admission plugin AlwaysPullImages"),
    IGNORED(KUBELET, "image-credential-provider-*", "there are no credential provider plugins; use imagePullSecrets"),
    IGNORED(KUBELET, "image-service-endpoint/imageServiceEndpoint registry-qps/registryPullQPS registry-burst/registryBurst "
            "serialize-image-pulls/serializeImagePulls /maxParallelImagePulls /preloadedImagesVerificationAllowlist "
            "pod-infra-container-image minimum-image-ttl-duration/imageMinimumGCAge /imageMaximumGCAge",
            "of images, only the registries and the thresholds of garbage collection can be set"),
    IGNORED(KUBELET, "node-status-update-frequency/nodeStatusUpdateFrequency /nodeStatusReportFrequency /nodeLeaseDurationSeconds "
            "sync-frequency/syncFrequency file-check-frequency/fileCheckFrequency http-check-frequency/httpCheckFrequency "
            "/configMapAndSecretChangeDetectionStrategy /containerLogMonitorInterval /containerLogMaxWorkers "
            "volume-stats-agg-period/volumeStatsAggPeriod *housekeeping-interval", "the kubelet acts on events, and its timers are fixed"),
    IGNORED(KUBELET, "application-metrics-count-limit container-hints containerd containerd-namespace enable-load-reader "
            "event-storage-* storage-driver-*", "there is no cAdvisor"),
    IGNORED(KUBELET, "cloud-provider cloud-config provider-id/providerID", "there is no cloud controller manager"),
    IGNORED(KUBELET, "enable-controller-attach-detach/enableControllerAttachDetach register-node/registerNode runonce/runOnce "
            "local-storage-capacity-isolation/localStorageCapacityIsolation fail-swap-on/failSwapOn fail-cgroupv1/failCgroupV1 "
            "event-qps/eventRecordQPS event-burst/eventBurst exit-on-lock-contention lock-file experimental-mounter-path "
            "max-open-files/maxOpenFiles maximum-dead-containers* minimum-container-ttl-duration pods-per-core/podsPerCore "
            "node-status-max-images/nodeStatusMaxImages runtime-request-timeout/runtimeRequestTimeout "
            "volume-plugin-dir/volumePluginDir /enableSystemLogQuery /crashLoopBackOff.* /userNamespaces.* /tracing.*", FIXED),
    IGNORED(KUBELET, "hairpin-mode/hairpinMode pod-cidr/podCIDR make-iptables-util-chains/makeIPTablesUtilChains "
            "/iptablesMasqueradeBit /iptablesDropBit", "the pod network is built in"),
    IGNORED(KUBELET | PROXY, "boot-id-file machine-id-file oom-score-adj/oomScoreAdj", FIXED),

    /* ---- The controllers and the scheduler ---- */
    AS(CONTROLLERS, "node-monitor-grace-period", "node-monitor-grace-period", .yields = true),
    PARSED(CONTROLLERS, "terminated-pod-gc-threshold", flag_parse_ended_pods),
    TRUE_IF(CONTROLLERS | SCHEDULER, "bind-address", NULL, OWN_PORT),
    TRUE_IF(CONTROLLERS | SCHEDULER, "leader-elect", NULL, "all nodes share the work, without leader election"),
    IGNORED(CONTROLLERS | SCHEDULER, "leader-* enable-leader-migration", "all nodes share the work, without leader election"),
    IGNORED(CONTROLLERS | SCHEDULER, "address port secure-port cert-dir tls-* client-ca-file requestheader-* authentication-* "
            "authorization-* disable-http2-serving http2-* permit-*-sharing", OWN_PORT),
    TRUE_IF(CONTROLLERS, "node-monitor-period", NULL, "nodes are watched through their connections, and not polled"),
    TRUE_IF(CONTROLLERS, "allocate-node-cidrs use-service-account-credentials enable-dynamic-provisioning "
            "disable-force-detach-on-timeout", "true", "it is always so"),
    REFUSED_IF(CONTROLLERS, "controllers", "-*|*,-*", "no controller can be turned off, except by the option disable"),
    TRUE_IF(CONTROLLERS, "cluster-signing-duration", "8760h|8760h0m0s", "it is always so"),
    REFUSED(CONTROLLERS, "cluster-signing-duration", "certificates last a year, unless their request has expirationSeconds"),
    REFUSED(CONTROLLERS, "cluster-signing-*-file service-account-private-key-file root-ca-file", OWN_CA),
    IGNORED(CONTROLLERS, "allocate-node-cidrs cidr-allocator-type node-cidr-mask-size*", "each node takes its own pod CIDR"),
    IGNORED(CONTROLLERS | PROXY, "cluster-cidr", "use cluster-cidr"),
    IGNORED(CONTROLLERS, "pod-eviction-timeout", "use " NOT_READY_TOLERATION " and " UNREACHABLE_TOLERATION),
    IGNORED(CONTROLLERS, "horizontal-pod-autoscaler-*", "use the field behavior of each autoscaler"),
    IGNORED(CONTROLLERS, "cloud-* cluster-name configure-cloud-routes external-cloud-volume-plugin route-reconciliation-period",
            "there is no cloud controller manager"),
    IGNORED(CONTROLLERS, "*concurrent-* *-sync-period *-batch-period min-resync-period controller-start-interval",
            "the controllers act on events, and share their workers"),
    IGNORED(CONTROLLERS, "controllers use-service-account-credentials enable-dynamic-provisioning enable-hostpath-provisioner "
            "disable-attach-detach-reconcile-sync disable-force-detach-on-timeout flex-volume-plugin-dir pv-recycler-* "
            "*max-endpoints-per-* legacy-service-account-token-clean-up-period large-cluster-size-threshold "
            "*node-eviction-rate node-startup-grace-period unhealthy-zone-threshold", FIXED),
    IGNORED(SCHEDULER, "config pod-max-in-unschedulable-pods-duration", "the scheduler has one profile; run a second scheduler for another"),

    /* ---- The service proxy ---- */
    TRUE_IF(PROXY, "proxy-mode", "nftables", "it is always so"),
    TRUE_IF(PROXY, "bind-address metrics-bind-address", NULL, "the service proxy has no port"),
    TRUE_IF(PROXY, "nodeport-addresses", "0.0.0.0/0|0.0.0.0/0,::/0", "it is always so"),
    REFUSED(PROXY, "nodeport-addresses", "node ports are open at all addresses of the node; restrict them in the host's firewall"),
    REFUSED(PROXY, "config", "it may restrict the node ports; pass its settings as flags"),
    IGNORED(PROXY, "conntrack-*", "set the kernel parameters net.netfilter.nf_conntrack_* on the host"),
    IGNORED(PROXY, "proxy-mode iptables-* ipvs-* masquerade-all detect-local-mode pod-bridge-interface pod-interface-name-prefix",
            "the service proxy uses nftables, and has no such setting"),
    IGNORED(PROXY, "bind-address-hard-fail healthz-bind-address cleanup init-only config-sync-period hostname-override", FIXED),
    {0},
};
/* clang-format on */
