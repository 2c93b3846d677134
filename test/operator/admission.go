// What the mutating and the validating webhook say about a Banner.
package main

import (
	"context"

	"k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

type judge struct{}

func (judge) Default(_ context.Context, banner *Banner) error {
	if banner.Spec.Color == "" {
		banner.Spec.Color = "blue"
	}
	return nil
}

func (judge) ValidateCreate(_ context.Context, banner *Banner) (admission.Warnings, error) {
	if banner.Spec.Text == "" {
		return admission.Warnings{"the banner is empty"}, nil
	}
	return nil, nil
}

func (judge) ValidateUpdate(_ context.Context, old, banner *Banner) (admission.Warnings, error) {
	if old.Spec.Color == banner.Spec.Color {
		return nil, nil
	}
	faults := field.ErrorList{field.Forbidden(field.NewPath("spec", "color"), "it was painted "+old.Spec.Color)}
	return nil, errors.NewInvalid(v1.WithKind("Banner").GroupKind(), banner.Name, faults)
}

func (judge) ValidateDelete(context.Context, *Banner) (admission.Warnings, error) {
	return admission.Warnings{"the banner comes down"}, nil
}
