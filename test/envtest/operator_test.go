// Tests of test/operator as its author would write them with envtest, for e2e/tests/api/long/envtest.sh. They cover what
// controller-runtime's own suites leave out: conversion, users, garbage collection and a restart.
package main

import (
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	extensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

func init() {
	ctrl.SetLogger(klog.Background())
	addKinds(scheme.Scheme)
	metav1.AddToGroupVersion(scheme.Scheme, v1beta1)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if wait.PollUntilContextTimeout(t.Context(), 20*time.Millisecond, 2*time.Minute, true,
		func(context.Context) (bool, error) { return holds(), nil }) != nil {
		t.Fatal("not in time:", what)
	}
}

func connect(t *testing.T, config *rest.Config) client.Client {
	c, err := client.New(config, client.Options{})
	check(t, err)
	return c
}

func start(t *testing.T, env *envtest.Environment) client.Client {
	config, err := env.Start()
	check(t, err)
	t.Cleanup(func() { check(t, env.Stop()) })
	return connect(t, config)
}

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "default", Name: name}
}

func definition() *extensionsv1.CustomResourceDefinition {
	schema := &extensionsv1.CustomResourceValidation{
		OpenAPIV3Schema: &extensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: &[]bool{true}[0]}}
	return &extensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: "banners." + v1.Group},
		Spec: extensionsv1.CustomResourceDefinitionSpec{
			Group: v1.Group,
			Scope: extensionsv1.NamespaceScoped,
			Names: extensionsv1.CustomResourceDefinitionNames{Plural: "banners", Kind: "Banner"},
			Versions: []extensionsv1.CustomResourceDefinitionVersion{
				{Name: v1.Version, Served: true, Storage: true, Schema: schema},
				{Name: v1beta1.Version, Served: true, Schema: schema}}}}
}

func defaulter() *admissionv1.MutatingWebhookConfiguration {
	path, none := "/mutate-operator-example-com-v1-banner", admissionv1.SideEffectClassNone
	return &admissionv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "banners"},
		Webhooks: []admissionv1.MutatingWebhook{{
			Name:         "mutate." + v1.Group,
			ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Path: &path}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule:       admissionv1.Rule{APIGroups: []string{v1.Group}, APIVersions: []string{v1.Version}, Resources: []string{"banners"}}}},
			SideEffects:             &none,
			AdmissionReviewVersions: []string{"v1"}}}}
}

func TestWebhooksAndConversion(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://127.0.0.1:1") // not for the loopback
	env := &envtest.Environment{CRDs: []*extensionsv1.CustomResourceDefinition{definition()}}
	hooks := &env.WebhookInstallOptions
	hooks.MutatingWebhooks = append(hooks.MutatingWebhooks, defaulter())
	c := start(t, env)
	server := webhook.NewServer(webhook.Options{Host: hooks.LocalServingHost, Port: hooks.LocalServingPort, CertDir: hooks.LocalServingCertDir})
	manager, err := ctrl.NewManager(env.Config, ctrl.Options{Metrics: metrics.Options{BindAddress: "0"}, WebhookServer: server})
	check(t, err)
	check(t, ctrl.NewWebhookManagedBy(manager, &Banner{}).WithDefaulter(judge{}).Complete())
	go func() { must(manager.Start(t.Context())) }()
	await(t, "the webhook server", func() bool { return server.StartedChecker()(nil) == nil })

	old := &OldBanner{ObjectMeta: named("sale")}
	old.Spec.Message = "half price"
	check(t, c.Create(t.Context(), old))
	var banner Banner
	check(t, c.Get(t.Context(), client.ObjectKeyFromObject(old), &banner))
	if banner.Spec.Text != "half price" || banner.Spec.Color != "blue" {
		t.Fatalf("not converted and defaulted: %+v", banner.Spec)
	}
}

func TestAuthorizationModes(t *testing.T) {
	for mode, allowed := range map[string]bool{"RBAC": false, "AlwaysAllow": true} {
		env := &envtest.Environment{}
		env.ControlPlane.GetAPIServer().Configure().Set("authorization-mode", mode)
		start(t, env)
		user, err := env.AddUser(envtest.User{Name: "ada", Groups: []string{"authors"}}, nil)
		check(t, err)
		err = connect(t, user.Config()).Create(t.Context(), &corev1.ConfigMap{ObjectMeta: named("notes")})
		if allowed && err != nil || !allowed && !errors.IsForbidden(err) {
			t.Fatalf("%s: %v", mode, err)
		}
	}
}

func TestGarbageCollection(t *testing.T) {
	t.Setenv("KATENA_ENVTEST_CONTROLLERS", "gc")
	c := start(t, &envtest.Environment{})
	owner, child := &corev1.Secret{ObjectMeta: named("owner")}, &corev1.ConfigMap{ObjectMeta: named("child")}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "short"}}
	check(t, c.Create(t.Context(), owner))
	check(t, ctrl.SetControllerReference(owner, child, scheme.Scheme))
	check(t, c.Create(t.Context(), child))
	check(t, c.Create(t.Context(), namespace))
	check(t, c.Delete(t.Context(), owner))
	check(t, c.Delete(t.Context(), namespace))
	for _, object := range []client.Object{child, namespace} {
		await(t, "the deletion of "+object.GetName(), func() bool {
			return errors.IsNotFound(c.Get(t.Context(), client.ObjectKeyFromObject(object), object))
		})
	}
}

func TestRestartOfTheAPIServer(t *testing.T) {
	env := &envtest.Environment{}
	notes := &corev1.Secret{ObjectMeta: named("notes")}
	check(t, start(t, env).Create(t.Context(), notes))
	check(t, env.ControlPlane.APIServer.Stop())
	check(t, env.ControlPlane.APIServer.Start())
	user, err := env.AddUser(envtest.User{Name: "ada", Groups: []string{"system:masters"}}, nil)
	check(t, err)
	check(t, connect(t, user.Config()).Get(t.Context(), client.ObjectKeyFromObject(notes), notes))
}

// start-ms is the time of Start, MiB what both processes have resident after it, and cpu-ms what they use until Stop.
func BenchmarkEnvironment(b *testing.B) {
	var starting time.Duration
	var kib int
	for b.Loop() {
		env, begun := &envtest.Environment{}, time.Now()
		_, err := env.Start()
		must(err)
		starting += time.Since(begun)
		sizes, err := exec.Command("ps", "-o", "rss=,comm=", "--ppid", strconv.Itoa(os.Getpid())).Output()
		must(err)
		for line := range strings.Lines(string(sizes)) {
			if fields := strings.Fields(line); fields[1] != "ps" {
				size, _ := strconv.Atoi(fields[0])
				kib += size
			}
		}
		must(env.Stop())
	}
	b.ReportMetric(float64(starting.Milliseconds())/float64(b.N), "start-ms")
	b.ReportMetric(float64(kib)/1024/float64(b.N), "MiB")
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage))
	b.ReportMetric(float64(usage.Utime.Nano()+usage.Stime.Nano())/1e6/float64(b.N), "cpu-ms")
}
