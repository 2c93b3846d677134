// The kind Banner in its two versions, and how one becomes the other.
package main

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/conversion"
)

var (
	v1      = schema.GroupVersion{Group: "operator.example.com", Version: "v1"}
	v1beta1 = schema.GroupVersion{Group: v1.Group, Version: "v1beta1"}
)

func addKinds(scheme *runtime.Scheme) {
	scheme.AddKnownTypes(v1, &Banner{}, &BannerList{})
	scheme.AddKnownTypeWithName(v1beta1.WithKind("Banner"), &OldBanner{})
	metav1.AddToGroupVersion(scheme, v1)
}

type Status struct {
	Operator   string             `json:"operator,omitempty"`
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

type Banner struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Text  string `json:"text,omitempty"`
		Color string `json:"color,omitempty"`
	} `json:"spec"`
	Status Status `json:"status,omitzero"`
}

// OldBanner has another name for the text.
type OldBanner struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              struct {
		Message string `json:"message,omitempty"`
		Color   string `json:"color,omitempty"`
	} `json:"spec"`
	Status Status `json:"status,omitzero"`
}

type BannerList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []Banner `json:"items"`
}

func (*Banner) Hub() {}

func (old *OldBanner) ConvertTo(hub conversion.Hub) error {
	banner := hub.(*Banner)
	banner.ObjectMeta, banner.Status = old.ObjectMeta, old.Status
	banner.Spec.Text, banner.Spec.Color = old.Spec.Message, old.Spec.Color
	return nil
}

func (old *OldBanner) ConvertFrom(hub conversion.Hub) error {
	banner := hub.(*Banner)
	old.ObjectMeta, old.Status = banner.ObjectMeta, banner.Status
	old.Spec.Message, old.Spec.Color = banner.Spec.Text, banner.Spec.Color
	return nil
}

func (banner *Banner) DeepCopy() *Banner {
	out := *banner
	out.ObjectMeta = *banner.ObjectMeta.DeepCopy()
	out.Status.Conditions = slices.Clone(banner.Status.Conditions)
	return &out
}

func (banner *Banner) DeepCopyObject() runtime.Object { return banner.DeepCopy() }

func (old *OldBanner) DeepCopyObject() runtime.Object {
	out := *old
	out.ObjectMeta = *old.ObjectMeta.DeepCopy()
	out.Status.Conditions = slices.Clone(old.Status.Conditions)
	return &out
}

func (list *BannerList) DeepCopyObject() runtime.Object {
	out := BannerList{TypeMeta: list.TypeMeta, ListMeta: *list.ListMeta.DeepCopy()}
	for i := range list.Items {
		out.Items = append(out.Items, *list.Items[i].DeepCopy())
	}
	return &out
}
